//! The work of clerks in most tests.

use std::time::Duration;

use kvsharded::{Gid, SHARDS, shard_of};
use labtest::{Task, rules};

use crate::config::{Config, Tally, TestClerk, Workers, keep_writing};

/// Keys of this shard that begin with `prefix`.
pub(crate) fn keys_in(shard: usize, prefix: &str) -> impl Iterator<Item = String> {
    (0..).map(move |number| format!("{prefix}{number}")).filter(move |key| shard_of(key) == shard)
}

/// Keys that the test writes one after the other, so that it knows their values and versions.
#[derive(Clone)]
pub(crate) struct Keys {
    keys: Vec<String>,
    /// The version of each key.
    version: u64,
    /// The least length of a value, in bytes.
    length: usize,
}

impl Keys {
    /// Creates sixty keys, five in each shard.
    #[track_caller]
    pub(crate) fn sixty(clerk: &mut TestClerk, length: usize) -> Keys {
        let keys = (0..SHARDS).flat_map(|shard| keys_in(shard, "k").take(5)).collect();
        let mut keys = Keys { keys, version: 0, length };
        keys.write(clerk);
        keys
    }

    /// Creates one key in each of these shards.
    #[track_caller]
    pub(crate) fn in_shards(clerk: &mut TestClerk, shards: impl IntoIterator<Item = usize>) -> Keys {
        let mut keys = Keys { keys: shards.into_iter().map(Keys::first_of).collect(), version: 0, length: 0 };
        keys.write(clerk);
        keys
    }

    /// The first key that these functions create in a shard.
    pub(crate) fn first_of(shard: usize) -> String {
        keys_in(shard, "k").next().expect("the keys never end")
    }

    /// Those of the keys whose shards `selects` accepts.
    pub(crate) fn select(&self, selects: impl Fn(usize) -> bool) -> Keys {
        Keys { keys: self.keys.iter().filter(|key| selects(shard_of(key))).cloned().collect(), ..*self }
    }

    /// The keys except the first of each shard.
    pub(crate) fn without_first(mut self) -> Keys {
        self.keys.retain(|key| *key != Keys::first_of(shard_of(key)));
        self
    }

    pub(crate) fn len(&self) -> usize {
        self.keys.len()
    }

    fn value(&self, key: &str, version: u64) -> String {
        format!("{:.<1$}", format!("{key} v{version}"), self.length)
    }

    /// Gives each key its next value.
    #[track_caller]
    pub(crate) fn write(&mut self, clerk: &mut TestClerk) {
        for key in &self.keys {
            clerk.write(key, &self.value(key, self.version + 1), self.version);
        }
        self.version += 1;
    }

    /// Fails unless each key has the right value and version.
    #[track_caller]
    pub(crate) fn check(&self, clerk: &mut TestClerk) {
        for key in &self.keys {
            let why = format!("that is the last write to this key, which is in shard {}", shard_of(key));
            clerk.check_get(key, Some((&self.value(key, self.version), self.version)), &why);
        }
    }

    /// Checks the keys, and writes them again.
    #[track_caller]
    pub(crate) fn check_and_write(&mut self, clerk: &mut TestClerk) {
        self.check(clerk);
        self.write(clerk);
    }

    /// Shuts a group down. Fails unless its shards are then unavailable and the others are not, and unless
    /// all keys are right once it is back.
    #[track_caller]
    pub(crate) fn check_outage(&self, cfg: &Config, down: Gid) {
        cfg.phase(format!("group {down} is down: its shards must wait, and the others are served"));
        let owners = cfg.latest().shards;
        let readers = self.read_during_outage(cfg, down).into_iter().enumerate();
        let (waiting, served): (Vec<_>, Vec<_>) = readers.partition(|(shard, _)| owners[*shard] == down);
        served.into_iter().for_each(|(_, reader)| reader.join());
        for (shard, reader) in &waiting {
            cfg.check_under(&rules::ONE_OWNER, !reader.is_done_within(Duration::ZERO), || {
                format!("shard {shard} was read while its group {down} was down")
            });
        }
        cfg.phase(format!("group {down} is back"));
        cfg.start_group(down);
        waiting.into_iter().for_each(|(_, reader)| reader.join());
    }

    /// MIT's milder form of [`check_outage`](Keys::check_outage): some shard must be unavailable, and all keys must
    /// be right once the group is back.
    #[track_caller]
    pub(crate) fn check_is_sharded(&self, cfg: &Config, down: Gid) {
        cfg.phase(format!("group {down} is down, so some shards must wait"));
        let readers = self.read_during_outage(cfg, down);
        let are_all_read = readers.iter().all(|reader| reader.is_done_within(Duration::ZERO));
        cfg.check_under(&rules::ONE_OWNER, !are_all_read, || {
            format!("every shard was read while group {down} was down, although some belong to that group")
        });
        cfg.phase(format!("group {down} is back"));
        cfg.start_group(down);
        readers.into_iter().for_each(Task::join);
    }

    /// Shuts a group down, and lets a new clerk for each shard check its keys. Returns these readers after 2 s.
    fn read_during_outage(&self, cfg: &Config, down: Gid) -> Vec<Task<()>> {
        cfg.shut_down_group(down);
        let read = |shard: usize| {
            let keys = self.select(|other| other == shard);
            cfg.spawn(format!("reader of shard {shard}"), move |cfg| keys.check(&mut cfg.clerk()))
        };
        let readers = (0..SHARDS).map(read).collect();
        cfg.sleep_ms(2000);
        readers
    }
}

/// The shard of the writers' key. Like that of MIT's key, it stays in group 1 when a second group joins, and moves
/// three times when eight groups join and leave.
const WRITTEN_SHARD: usize = 2;

/// Clerks that compete for a single key, as at MIT. The tests with mixed faults write to several shards.
pub(crate) struct Writers(Workers<Tally>);

impl Writers {
    pub(crate) fn start(cfg: &Config, clerks: usize) -> Writers {
        let keys = Vec::from_iter(keys_in(WRITTEN_SHARD, "w").take(1));
        let clone = cfg.clone();
        Writers(Workers::start(cfg, "writer", clerks, move |_, stop| {
            keep_writing(&mut clone.clerk(), &keys, stop)
        }))
    }

    /// Stops the clerks. Fails unless the version of the key fits the results of its puts.
    #[track_caller]
    pub(crate) fn stop(self, cfg: &Config) {
        cfg.phase("the clerks end, and the key's version counts its puts");
        self.0.finish().into_iter().sum::<Tally>().check(&mut cfg.clerk());
    }
}
