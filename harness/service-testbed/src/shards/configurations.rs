//! The record of all configurations that clerks received, and the rules that hold between them.
//!
//! It uses only the answers of a solution. A configuration is the same in all answers, and follows from the
//! one before it by a join, a leave or a move.

use std::collections::BTreeMap;
use std::fmt;

use parking_lot::Mutex;
use test_cluster::wording::machine_name;
use test_runner::events::Suspect;
use test_runner::{Rule, Run, count, no_preempt, rules};

use crate::play::tell_wrong_answer;

/// The fields of a configuration that the controller's contract names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Configuration {
    /// Its number. Configuration 0 has no groups.
    pub number: u64,
    /// The id of the group that serves each shard, or 0 for none.
    pub shards: Vec<u64>,
    /// The names of each group's servers, by the group's id.
    pub groups: BTreeMap<u64, Vec<String>>,
}

/// A configuration in a few words: its number, the group of each shard, and the ids of the groups.
impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ids: Vec<String> = self.groups.keys().map(u64::to_string).collect();
        write!(f, "{{{}: shards of {:?}, groups {}}}", self.number, self.shards, ids.join(" "))
    }
}

/// The configurations that clerks received in a run.
pub struct Configurations {
    pub(super) run: Run,
    seen: Mutex<BTreeMap<u64, Configuration>>,
    /// Whether each configuration must follow from the one before it.
    checks_changes: bool,
}

/// A rule that was broken, and a description.
type Broken = (&'static Rule, String);

impl Configurations {
    /// Makes an empty record.
    pub fn new(run: &Run) -> Configurations {
        Configurations { run: run.clone(), seen: Mutex::default(), checks_changes: true }
    }

    /// Makes an empty record that only compares the answers for the same number. It is for MIT's tests, which accept
    /// needless moves, and any owners in a configuration without groups.
    pub fn comparing_only(run: &Run) -> Configurations {
        Configurations { checks_changes: false, ..Configurations::new(run) }
    }

    /// Records an answer to the clerk with this name on the network. Fails the run if `config` cannot be right.
    #[track_caller]
    pub(super) fn check_and_add(&self, clerk: &str, config: &Configuration) {
        let broken = no_preempt(|| {
            let mut seen = self.seen.lock();
            let is_judged = self.checks_changes || seen.contains_key(&config.number);
            let violation = violation(&seen, config).filter(|_| is_judged);
            if violation.is_some() && config.number > 0 {
                self.run.suspect(&Suspect::Executor(change_behind(&seen, config)));
            }
            if seen.keys().next_back().is_none_or(|&latest| latest < config.number) {
                self.run.begin_activity(&"configuration", &config.number);
                show_owners(&self.run, &config.shards);
            }
            seen.entry(config.number).or_insert_with(|| config.clone());
            violation
        });
        if let Some((rule, text)) = broken {
            self.run.end_activity(&clerk);
            tell_wrong_answer(&self.run, &machine_name(clerk), "query", None, config);
            self.run.fail_under(rule, text);
        }
    }

    /// The lowest number whose configuration is not known.
    pub(super) fn first_unknown(&self) -> u64 {
        no_preempt(|| {
            let seen = self.seen.lock();
            (0..).find(|number| !seen.contains_key(number)).unwrap_or_default()
        })
    }

    /// All configurations that are known.
    pub fn all(&self) -> BTreeMap<u64, Configuration> {
        no_preempt(|| self.seen.lock().clone())
    }
}

/// Shows in the timeline which group owns each shard, according to the latest configuration that the test knows. An
/// owner of 0 means that the shard has no group.
pub fn show_owners(run: &Run, owners: &[u64]) {
    for (shard, &group) in owners.iter().enumerate() {
        match group {
            0 => run.end_activity(&format_args!("shard {shard}")),
            _ => run.begin_activity(
                &format_args!("shard {shard}"),
                &format_args!("reported as assigned to group {group}"),
            ),
        }
    }
}

/// The kind of request that has made a configuration. Without the one before it, that is most likely a join.
fn change_behind(seen: &BTreeMap<u64, Configuration>, config: &Configuration) -> &'static str {
    match seen.range(..config.number).next_back() {
        Some((_, before)) if before.groups.len() > config.groups.len() => "leave",
        Some((_, before)) if before.groups == config.groups => "move",
        _ => "join",
    }
}

/// The violation in `config`, if it contradicts the known configurations.
fn violation(seen: &BTreeMap<u64, Configuration>, config: &Configuration) -> Option<Broken> {
    if let Some(earlier) = seen.get(&config.number) {
        return (earlier != config).then(|| {
            let next = seen.get(&(config.number + 1));
            let why = if earlier.groups != config.groups
                && next.is_some_and(|next| [&earlier.groups, &config.groups].contains(&&next.groups))
            {
                "one answer has the groups of the next configuration"
            } else if earlier.groups == config.groups {
                "the groups are the same, but their shards differ"
            } else {
                "the groups differ"
            };
            let text = format!(
                "two different answers for configuration {}: {earlier} and {config}; {why}",
                config.number
            );
            (&rules::SAME_CONFIGURATION, text)
        });
    }
    if config.number == 0 {
        return (!config.groups.is_empty() || config.shards.iter().any(|&id| id != 0)).then(|| {
            let text = format!("configuration 0 is {config}, expected no groups, and all shards of group 0");
            (&rules::SAME_CONFIGURATION, text)
        });
    }
    if let Some(&owner) = config
        .shards
        .iter()
        .find(|&id| !(*id == 0 && config.groups.is_empty() || config.groups.contains_key(id)))
    {
        let mut text = format!("in {config}, a shard belongs to group {owner}, which does not exist");
        if config.groups.is_empty() {
            text += ": if no group remains, every shard belongs to group 0";
        }
        return Some((&rules::SHARDS_BALANCED, text));
    }
    let neighbour = |number: u64| seen.get(&number);
    neighbour(config.number - 1)
        .and_then(|before| step_violation(before, config))
        .or_else(|| neighbour(config.number + 1).and_then(|after| step_violation(config, after)))
}

/// The violation in a configuration, given the one before it.
fn step_violation(before: &Configuration, after: &Configuration) -> Option<Broken> {
    let moves = || before.shards.iter().zip(&after.shards).filter(|(from, to)| from != to);
    let (shards, moved) = (after.shards.len(), moves().count());
    let step = || format!("{before} became {after}");
    if before.groups == after.groups {
        let text =
            || format!("{}: no group joined or left, so at most one shard may move, by a `move`", step());
        return (moved > 1).then(|| (&rules::SHARDS_BALANCED, text()));
    }
    if after.groups.is_empty() {
        return None;
    }
    let loads = |config: &Configuration| -> Vec<usize> {
        let load = |id: &u64| config.shards.iter().filter(|&owner| owner == id).count();
        after.groups.keys().map(load).collect()
    };
    let now = loads(after);
    let (most, least) = (now.iter().max().copied()?, now.iter().min().copied()?);
    if most > least + 1 {
        let rule = match after.groups.len() < before.groups.len() {
            true => "A leave must even out all shards among all groups that stay.",
            false => "A join must even out all shards among all groups.",
        };
        let (step, most) = (step(), count(most, "shard"));
        let text = format!("{step}: one group has {most}, but another only {least}\nrule: {rule}");
        return Some((&rules::SHARDS_BALANCED, text));
    }
    // Groups keep the most shards if the largest shares go to the groups that had the most.
    let mut had = loads(before);
    had.sort_unstable_by(|one, other| other.cmp(one));
    let (each, larger) = (shards / had.len(), shards % had.len());
    let kept: usize =
        had.iter().enumerate().map(|(place, &had)| had.min(each + usize::from(place < larger))).sum();
    (moved > shards - kept).then(|| {
        let why = match moves().find(|(from, _)| moves().any(|(_, to)| to == *from)) {
            Some((id, _)) => format!("Group {id} both lost and got a shard."),
            None => "The larger shares did not go to the groups that had the most shards.".to_owned(),
        };
        let text = format!(
            "{}: {} moved, but {} would have been enough. {why}",
            step(),
            count(moved, "shard"),
            shards - kept
        );
        (&rules::SHARDS_BALANCED, text)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHARDS: usize = 10;

    fn config(number: u64, shards: [u64; SHARDS], groups: &[u64]) -> Configuration {
        let groups = groups.iter().map(|&id| (id, vec![format!("server of {id}")])).collect();
        Configuration { number, shards: shards.into(), groups }
    }

    /// The rule that is broken when clerks receive `configs` one after the other.
    fn broken(configs: &[Configuration]) -> Option<&'static str> {
        let mut seen = BTreeMap::new();
        configs.iter().find_map(|config| {
            let violation = violation(&seen, config);
            seen.insert(config.number, config.clone());
            violation.map(|(rule, _)| rule.id)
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
        let why = |shards| step_violation(&two, &config(3, shards, &[7, 8, 9])).unwrap().1;
        assert!(why([7, 7, 7, 7, 8, 8, 8, 9, 9, 9]).contains("Group 8 both lost and got a shard"));
        assert!(why([7, 7, 7, 9, 9, 8, 8, 8, 9, 9]).contains("The larger shares"));
    }

    #[test]
    fn uneven_shares_are_blamed_on_the_join_or_the_leave() {
        let why =
            |groups| step_violation(&config(2, [7; SHARDS], &[7, 8, 9]), &config(3, [7; SHARDS], groups));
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
            // The last group has left, and keeps its shards.
            (vec![config(2, [7; SHARDS], &[])], balance),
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
