//! The record of all configurations that clerks received, and the rules that hold between them.
//!
//! It uses only the answers of a solution. A configuration is the same in all answers, and follows from the
//! one before it by a join, a leave or a move.

use std::collections::BTreeMap;

use labtest::{Rule, Run, count, no_preempt, rules};
use parking_lot::Mutex;
use shardctrler::{Config, SHARDS};

/// The configurations that clerks received in a run.
pub(crate) struct Configurations {
    run: Run,
    seen: Mutex<BTreeMap<u64, Config>>,
}

/// A rule that was broken, and a description.
type Broken = (&'static Rule, String);

impl Configurations {
    pub(crate) fn new(run: &Run) -> Configurations {
        Configurations { run: run.clone(), seen: Mutex::default() }
    }

    /// Records an answer to a clerk. Fails the run if `config` cannot be right.
    #[track_caller]
    pub(crate) fn see(&self, config: &Config) {
        let broken = no_preempt(|| {
            let mut seen = self.seen.lock();
            let objection = objection(&seen, config);
            seen.entry(config.number).or_insert_with(|| config.clone());
            objection
        });
        if let Some((rule, text)) = broken {
            self.run.fail_under(rule, text);
        }
    }

    /// The lowest number whose configuration is not known.
    pub(crate) fn known_up_to(&self) -> u64 {
        no_preempt(|| {
            let seen = self.seen.lock();
            (0..).find(|number| !seen.contains_key(number)).unwrap_or_default()
        })
    }

    /// All configurations that are known.
    #[allow(dead_code)] // The suite of lab 4B asks for them.
    pub(crate) fn all(&self) -> BTreeMap<u64, Config> {
        no_preempt(|| self.seen.lock().clone())
    }
}

/// The objection to `config`, if it contradicts the known configurations.
fn objection(seen: &BTreeMap<u64, Config>, config: &Config) -> Option<Broken> {
    if let Some(earlier) = seen.get(&config.number) {
        return (earlier != config).then(|| {
            let next = seen.get(&(config.number + 1));
            let why = if earlier.groups != config.groups
                && next.is_some_and(|next| [&earlier.groups, &config.groups].contains(&&next.groups))
            {
                "one answer has the groups of the next configuration. A change must copy the previous \
                 configuration and not modify it."
            } else if earlier.groups == config.groups
                && next.is_none_or(|next| ![earlier.shards, config.shards].contains(&next.shards))
            {
                "the groups are the same, but their shards differ. All replicas must compute the same \
                 configurations: does yours depend on the order of a `HashMap`, or on something random?"
            } else if earlier.groups == config.groups {
                "the groups are the same, but their shards differ. Does the assignment depend on something random, or on \
                 the order of a `HashMap`? Or did the next change modify this configuration?"
            } else {
                "all replicas must compute the same configurations, and never change one. Did a later change \
                 modify it, or does it depend on the order of a `HashMap` or on something random?"
            };
            let text = format!(
                "two different answers for configuration {}: {} and {}; {why}",
                config.number,
                shown(earlier),
                shown(config)
            );
            (&rules::SAME_CONFIGURATION, text)
        });
    }
    if config.number == 0 {
        return (!config.groups.is_empty() || config.shards != [0; SHARDS]).then(|| {
            let text = format!(
                "configuration 0 is {}, expected no groups, and all shards of group 0",
                shown(config)
            );
            (&rules::SAME_CONFIGURATION, text)
        });
    }
    if let Some(&owner) = config
        .shards
        .iter()
        .find(|&id| !(*id == 0 && config.groups.is_empty() || config.groups.contains_key(id)))
    {
        let text = format!("in {}, a shard belongs to group {owner}, which does not exist", shown(config));
        return Some((&rules::SHARDS_BALANCED, text));
    }
    let neighbour = |number: u64| seen.get(&number);
    neighbour(config.number - 1)
        .and_then(|before| step_objection(before, config))
        .or_else(|| neighbour(config.number + 1).and_then(|after| step_objection(config, after)))
}

/// The objection to a configuration, given the one before it.
fn step_objection(before: &Config, after: &Config) -> Option<Broken> {
    let moved = (0..SHARDS).filter(|&shard| before.shards[shard] != after.shards[shard]).count();
    let told = || format!("{} became {}", shown(before), shown(after));
    if before.groups == after.groups {
        let text =
            || format!("{}: no group joined or left, so at most one shard may move, by a `move`", told());
        return (moved > 1).then(|| (&rules::SHARDS_BALANCED, text()));
    }
    if after.groups.is_empty() {
        return None;
    }
    let loads = |config: &Config| -> Vec<usize> {
        let load = |id: &u64| config.shards.iter().filter(|&owner| owner == id).count();
        after.groups.keys().map(load).collect()
    };
    let now = loads(after);
    let (most, least) = (now.iter().max().copied()?, now.iter().min().copied()?);
    if most > least + 1 {
        let why = match after.groups.len() < before.groups.len() {
            true => {
                "A leave must even out all shards, not only those of the groups that leave, among \
                 all groups that stay, also those without a shard."
            }
            false => "A join must even out all shards among all groups, also those without a shard.",
        };
        let text =
            format!("{}: one group has {}, but another only {least}. {why}", told(), count(most, "shard"));
        return Some((&rules::SHARDS_BALANCED, text));
    }
    // Groups keep the most shards if the largest shares go to the groups that had the most.
    let mut had = loads(before);
    had.sort_unstable_by(|one, other| other.cmp(one));
    let (each, larger) = (SHARDS / had.len(), SHARDS % had.len());
    let kept: usize =
        had.iter().enumerate().map(|(place, &had)| had.min(each + usize::from(place < larger))).sum();
    (moved > SHARDS - kept).then(|| {
        let moves = || before.shards.into_iter().zip(after.shards).filter(|(from, to)| from != to);
        let why = match moves().find(|(from, _)| moves().any(|(_, to)| to == *from)) {
            Some((id, _)) => format!("Group {id} both lost and got a shard: start from the previous owners."),
            None => "The larger shares must go to the groups that have the most shards.".to_owned(),
        };
        let text = format!(
            "{}: {} moved, but {} would have been enough. {why}",
            told(),
            count(moved, "shard"),
            SHARDS - kept
        );
        (&rules::SHARDS_BALANCED, text)
    })
}

/// Describes a configuration in a few words: its number, the group of each shard, and the ids of the groups.
pub(crate) fn shown(config: &Config) -> String {
    let ids: Vec<String> = config.groups.keys().map(u64::to_string).collect();
    format!("{{{}: shards of {:?}, groups {}}}", config.number, config.shards, ids.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(number: u64, shards: [u64; SHARDS], groups: &[u64]) -> Config {
        let groups = groups.iter().map(|&id| (id, vec![format!("server of {id}")])).collect();
        Config { number, shards, groups }
    }

    /// The rule that is broken when clerks receive `configs` one after the other.
    fn broken(configs: &[Config]) -> Option<&'static str> {
        let mut seen = BTreeMap::new();
        configs.iter().find_map(|config| {
            let objection = objection(&seen, config);
            seen.insert(config.number, config.clone());
            objection.map(|(rule, _)| rule.id)
        })
    }

    #[test]
    fn correct_configurations_are_accepted_in_any_order() {
        let all = [
            config(0, [0; SHARDS], &[]),
            config(1, [7; SHARDS], &[7]),
            config(2, [7, 7, 7, 7, 7, 8, 8, 8, 8, 8], &[7, 8]),
            config(3, [8, 7, 7, 7, 7, 8, 8, 8, 8, 8], &[7, 8]),
            config(4, [8, 7, 7, 7, 9, 9, 9, 8, 8, 8], &[7, 8, 9]),
            config(5, [0; SHARDS], &[]),
        ];
        assert_eq!(broken(&all), None);
        assert_eq!(broken(&[&all[3..], &all[..3], &all].concat()), None);
    }

    #[test]
    fn the_reason_for_needless_moves_is_named() {
        let two = config(2, [7, 7, 7, 7, 7, 8, 8, 8, 8, 8], &[7, 8]);
        let why = |shards| step_objection(&two, &config(3, shards, &[7, 8, 9])).unwrap().1;
        assert!(why([7, 7, 7, 7, 8, 8, 8, 9, 9, 9]).contains("Group 8 both lost and got a shard"));
        assert!(why([7, 7, 7, 9, 9, 8, 8, 8, 9, 9]).contains("The larger shares"));
    }

    #[test]
    fn uneven_shares_are_blamed_on_the_join_or_the_leave() {
        let why =
            |groups| step_objection(&config(2, [7; SHARDS], &[7, 8, 9]), &config(3, [7; SHARDS], groups));
        assert!(why(&[7, 8]).unwrap().1.contains("A leave must"));
        assert!(why(&[6, 7, 8, 9]).unwrap().1.contains("A join must"));
    }

    #[test]
    fn wrong_configurations_are_named() {
        let one = config(1, [7; SHARDS], &[7]);
        let two = config(2, [7, 7, 7, 7, 7, 8, 8, 8, 8, 8], &[7, 8]);
        let balance = Some("shards-balanced");
        for (wrong, rule) in [
            (vec![config(0, [0; SHARDS], &[1])], Some("same-configuration")),
            (
                vec![two.clone(), config(2, [8, 7, 7, 7, 7, 7, 8, 8, 8, 8], &[7, 8])],
                Some("same-configuration"),
            ),
            // A shard without a group, and one of a group that does not exist.
            (vec![config(1, [7, 7, 7, 7, 7, 0, 7, 7, 7, 7], &[7])], balance),
            (vec![config(1, [9; SHARDS], &[7])], balance),
            // Shards that are shared unevenly.
            (vec![one.clone(), config(2, [7, 7, 7, 7, 7, 7, 8, 8, 8, 8], &[7, 8])], balance),
            // Even shares, but all shards have moved without need; and two shards that moved where a `move`
            // moves one.
            (vec![two.clone(), config(3, [8, 8, 8, 9, 9, 9, 7, 7, 7, 7], &[7, 8, 9])], balance),
            (vec![two, config(3, [8, 8, 7, 7, 7, 8, 8, 8, 8, 8], &[7, 8])], balance),
        ] {
            assert_eq!(broken(&wrong), rule, "{wrong:?}");
        }
    }
}
