//! Checks whether the group that answered a write can have owned the shard at that time.
//!
//! The configurations name the owners of a shard, one group after the other. A group that answers a write has
//! executed it, in a configuration in which it owned the shard. These configurations must have the same order
//! as the writes. If a write has returned that a group executed in configuration 5, no write that is called
//! later can have been executed in configuration 4.
//!
//! The check does not look into messages. If a clerk hears from several groups during one operation, any of
//! them may have executed it.
//!
//! If a read is wrong, the record also shows whether the shard has moved since the write that is missing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use labrpc::{Event, Kind, Network, Observer, Step};
use labtest::{Run, observe, rules};
use parking_lot::Mutex;
use service_testbed::clerk_name;
use service_testbed::shards::Configuration;

use super::{End, Letter, shard_of};

/// The writes of a run.
#[derive(Default)]
pub(super) struct Owners(Mutex<Writes>);

#[derive(Default)]
struct Writes {
    /// The writes that have returned or may still return, in the order in which they were called.
    all: Vec<KeyWrite>,
    /// A logical clock, which advances at each call, each return and each change of the configuration.
    clock: u64,
    /// By clerk: its write that has not returned.
    under_way: BTreeMap<usize, usize>,
    /// By clerk: the group that answered it last.
    last_group: BTreeMap<usize, u64>,
    /// The owners of all shards after each change, with the time of the change.
    changes: Vec<(u64, Vec<u64>)>,
}

struct KeyWrite {
    clerk: usize,
    key: String,
    /// The text that was written.
    text: String,
    /// The group that has answered.
    by: Option<u64>,
    called: u64,
    returned: Option<u64>,
    /// The groups that answered the clerk meanwhile.
    answered: BTreeSet<u64>,
}

impl Observer for Owners {
    fn observe(&self, event: &Event<'_>) {
        if (event.envelope.kind, event.step) != (Kind::Reply, Step::Delivered) {
            return;
        }
        let Letter { from: End::Member(id, _), to: End::Clerk(clerk), .. } = Letter::of(&event.envelope)
        else {
            return;
        };
        observe(|| {
            let mut writes = self.0.lock();
            writes.last_group.insert(clerk, id);
            if let Some(&place) = writes.under_way.get(&clerk) {
                writes.all[place].answered.insert(id);
            }
        });
    }
}

impl Owners {
    pub(super) fn watch(network: &Network) -> Arc<Owners> {
        let owners = Arc::new(Owners::default());
        network.observe(owners.clone());
        owners
    }

    pub(super) fn begin(&self, clerk: usize, key: &str, text: &str) {
        observe(|| {
            let mut writes = self.0.lock();
            writes.clock += 1;
            let (called, place) = (writes.clock, writes.all.len());
            let (key, text, answered) = (key.to_owned(), text.to_owned(), BTreeSet::new());
            writes.all.push(KeyWrite { clerk, key, text, by: None, called, returned: None, answered });
            writes.under_way.insert(clerk, place);
        });
    }

    pub(super) fn end(&self, clerk: usize) {
        observe(|| {
            let mut writes = self.0.lock();
            writes.clock += 1;
            let now = writes.clock;
            if let Some(place) = writes.under_way.remove(&clerk) {
                writes.all[place].returned = Some(now);
                writes.all[place].by = writes.last_group.get(&clerk).copied();
            }
        });
    }

    /// The text that was last written to `key`, if `value` ends with it.
    pub(super) fn last_of(&self, key: &str, value: &str) -> String {
        observe(|| {
            let writes = self.0.lock();
            let last = writes.all.iter().rfind(|write| write.key == key && write.returned.is_some());
            last.filter(|write| value.ends_with(&write.text))
                .map(|write| write.text.clone())
                .unwrap_or_default()
        })
    }

    /// The group that answered the last write to `key`.
    pub(super) fn last_writer(&self, key: &str) -> Option<u64> {
        observe(|| self.0.lock().all.iter().rfind(|write| write.key == key)?.by)
    }

    /// Finds a text that was written to `key` once but is in `value` several times. Returns the text and its
    /// count.
    pub(super) fn repeated(&self, key: &str, value: &str) -> Option<(String, usize)> {
        observe(|| {
            let writes = self.0.lock();
            let texts = || writes.all.iter().filter(|write| write.key == key).map(|write| &write.text);
            texts().find_map(|text| {
                let times = if text.is_empty() { 0 } else { value.matches(text.as_str()).count() };
                let is_own = texts().filter(|other| other.contains(text.as_str())).count() == 1;
                (times > 1 && is_own).then(|| (text.clone(), times))
            })
        })
    }

    /// Records a change of the configuration.
    pub(super) fn changed(&self, config: &Configuration) {
        observe(|| {
            let mut writes = self.0.lock();
            writes.clock += 1;
            let now = writes.clock;
            writes.changes.push((now, config.shards.clone()));
        });
    }

    /// Whether a shard belonged to no group, because all had left, and no write to it has returned since.
    pub(super) fn was_unassigned(&self, shard: usize) -> bool {
        observe(|| was_unassigned(&self.0.lock(), shard))
    }

    /// Whether a write to a shard has ever returned.
    pub(super) fn was_served(&self, shard: usize) -> bool {
        observe(|| {
            let writes = self.0.lock();
            writes.all.iter().any(|write| write.returned.is_some() && shard_of(&write.key) == shard)
        })
    }

    /// Tells whether the shard of `key` has moved between the latest write of `text` to it and the last read
    /// of `clerk`. Returns the groups that executed the write and the read.
    pub(super) fn moved(&self, clerk: usize, key: &str, text: &str) -> Option<(u64, u64)> {
        observe(|| moved(&self.0.lock(), clerk, key, text))
    }

    /// Fails the run if a write was answered by a group that cannot have owned its shard at that time.
    #[track_caller]
    pub(super) fn check(&self, run: &Run, configurations: &BTreeMap<u64, Configuration>) {
        if let Some(text) = observe(|| violation(&self.0.lock().all, configurations)) {
            run.fail_under(&rules::ONE_OWNER, text);
        }
    }
}

fn was_unassigned(writes: &Writes, shard: usize) -> bool {
    let Some((since, _)) = writes.changes.iter().rfind(|(_, owners)| owners[shard] == 0) else {
        return false;
    };
    !writes
        .all
        .iter()
        .any(|write| shard_of(&write.key) == shard && write.called > *since && write.returned.is_some())
}

fn moved(writes: &Writes, clerk: usize, key: &str, text: &str) -> Option<(u64, u64)> {
    let is_meant = |write: &&KeyWrite| write.key == key && write.text == text && write.by.is_some();
    let write = writes.all.iter().rfind(is_meant)?;
    let (from, to) = (write.by?, *writes.last_group.get(&clerk)?);
    let shard = shard_of(key);
    let has_left = |(at, owners): &(u64, Vec<u64>)| *at > write.called && owners[shard] != from;
    (from != to || writes.changes.iter().any(has_left)).then_some((from, to))
}

fn violation(writes: &[KeyWrite], configurations: &BTreeMap<u64, Configuration>) -> Option<String> {
    // Calls and returns in their order. At its call, a write gets a lower limit: the latest configuration in
    // which an earlier write must have been executed.
    let mut steps: Vec<(u64, usize, bool)> = Vec::new();
    for (place, write) in writes.iter().enumerate() {
        if let Some(returned) = write.returned {
            steps.push((write.called, place, false));
            steps.push((returned, place, true));
        }
    }
    steps.sort_unstable();
    let mut at_least: BTreeMap<usize, (u64, usize)> = BTreeMap::new();
    let mut bound: BTreeMap<usize, (u64, usize)> = BTreeMap::new();
    for (_, place, returns) in steps {
        let write = &writes[place];
        let shard = shard_of(&write.key);
        let latest = at_least.get(&shard).copied().unwrap_or((0, place));
        if !returns {
            bound.insert(place, latest);
            continue;
        }
        let (from, because) = bound[&place];
        let owned = |config: &&Configuration| write.answered.contains(&config.shards[shard]);
        let Some(first) = configurations.range(from..).map(|(_, config)| config).find(owned) else {
            let other = &writes[because];
            return Some(format!(
                "a write of {:?} by {} was answered by group {:?}, which does not own shard {shard} in \
                 configuration {from} or later. That configuration was already in use: a write of {:?} by {} \
                 had been answered by group {:?}.",
                write.key,
                clerk_name(write.clerk),
                write.answered,
                other.key,
                clerk_name(other.clerk),
                other.answered
            ));
        };
        if first.number > latest.0 {
            at_least.insert(shard, (first.number, place));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use shardctrler::SHARDS;

    use super::*;

    /// Shard 8, which has the key "0", belongs to group 7, then to group 8, then to group 7.
    fn configurations() -> BTreeMap<u64, Configuration> {
        let config = |number: u64, id: u64| Configuration {
            number,
            shards: vec![id; SHARDS],
            ..Configuration::default()
        };
        [(1, 7), (2, 8), (3, 7)].map(|(number, id)| (number, config(number, id))).into()
    }

    fn write(called: u64, returned: u64, answered: &[u64]) -> KeyWrite {
        let (by, answered) = (answered.last().copied(), answered.iter().copied().collect());
        KeyWrite {
            clerk: 0,
            key: "0".to_owned(),
            text: "x".to_owned(),
            by,
            called,
            returned: Some(returned),
            answered,
        }
    }

    #[test]
    fn a_move_between_write_and_read_is_reported() {
        let last_group = |id: u64| BTreeMap::from([(5, id)]);
        let all = || vec![write(2, 3, &[7])];
        let to = |at: u64, id: u64| vec![(1, vec![7; SHARDS]), (at, vec![id; SHARDS])];
        let moved = |changes, id| {
            moved(
                &Writes { all: all(), last_group: last_group(id), changes, ..Writes::default() },
                5,
                "0",
                "x",
            )
        };
        assert_eq!(moved(to(4, 8), 8), Some((7, 8)));
        // The shard moved there and back; it moved before the write; it stayed in its group.
        assert_eq!((moved(to(4, 8), 7), moved(to(1, 8), 7), moved(to(4, 7), 7)), (Some((7, 7)), None, None));
    }

    #[test]
    fn a_shard_was_unassigned_until_the_next_write() {
        let after = |all: Vec<KeyWrite>| {
            let changes = vec![(1, vec![7; SHARDS]), (4, vec![0; SHARDS]), (5, vec![8; SHARDS])];
            was_unassigned(&Writes { all, changes, ..Writes::default() }, 8)
        };
        assert!(after(vec![write(2, 3, &[7])]));
        assert!(!after(vec![write(2, 3, &[7]), write(6, 7, &[8])]));
        assert!(!was_unassigned(&Writes { changes: vec![(1, vec![7; SHARDS])], ..Writes::default() }, 8));
    }

    #[test]
    fn a_text_that_was_written_once_and_occurs_twice_is_reported() {
        let of = |texts: &[&str], value: &str| {
            let all = texts.iter().map(|text| KeyWrite { text: text.to_string(), ..write(2, 3, &[7]) });
            let owners = Owners(Mutex::new(Writes { all: all.collect(), ..Writes::default() }));
            owners.repeated("0", value)
        };
        assert_eq!(of(&["ab", "cd"], "abcdcd"), Some(("cd".to_owned(), 2)));
        assert_eq!(of(&["ab", "cd"], "ab"), None, "missing");
        assert_eq!(of(&["ab", "ab"], "abab"), None, "written twice");
    }

    #[test]
    fn owners_follow_each_other_as_the_configurations_say() {
        let right = [write(1, 2, &[7]), write(3, 4, &[8]), write(5, 6, &[7]), write(7, 8, &[7, 8])];
        assert_eq!(violation(&right, &configurations()), None);
        // Writes at the same time may have been executed in either order.
        let overlap = [write(1, 6, &[8]), write(2, 3, &[7]), write(4, 5, &[7]), write(7, 8, &[7])];
        assert_eq!(violation(&overlap, &configurations()), None);
    }

    #[test]
    fn a_group_that_answers_after_the_next_owner_is_named() {
        let wrong = [write(1, 2, &[7]), write(3, 4, &[8]), write(5, 6, &[7]), write(7, 8, &[8])];
        let text = violation(&wrong, &configurations()).unwrap();
        assert!(
            text.contains("answered by group {8}") && text.contains("configuration 3 or later"),
            "{text}"
        );
        assert!(violation(&[write(1, 2, &[9])], &configurations()).is_some());
    }
}
