//! [`Shards`]: the replicated state of a group. A group knows no configuration. It knows only which shards
//! controllers have brought and taken, and the number of each shard's last move.

use std::collections::BTreeMap;

use kvsingle::PutError;
use rsm::StateMachine;
use serde::{Deserialize, Serialize};

use crate::config::{FIRST_GROUP, Gid, SHARDS, shard_of};
use crate::messages::{Contents, Move, PutArgs, Reply};

/// The largest size of a shard: the bytes of its keys and values, and 32 more for each key. With the rest of
/// an install, it fits into one operation of the log.
pub const MAX_SHARD_BYTES: usize = rsm::MAX_OP_BYTES - 1000;

/// Room for the version of a key, and for the lengths of the key and its value.
const ENTRY_BYTES: usize = 32;

/// An operation in the log.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Op {
    Get(String),
    Put(PutArgs),
    Freeze(Move),
    Install(Move, Contents),
    Delete(Move),
}

/// All shards that a group has heard of, by their numbers.
pub(crate) struct Shards(BTreeMap<usize, Shard>);

#[derive(Default, Serialize, Deserialize)]
struct Shard {
    /// The number of the last move. It outlives the contents, so that late calls are still recognised.
    num: u64,
    status: Status,
    contents: Contents,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Status {
    #[default]
    Absent,
    Served,
    Frozen,
}

impl Shards {
    /// The state of the group `gid` before its first operation.
    pub(crate) fn new(gid: Gid) -> Shards {
        let served = |shard| (shard, Shard { num: 1, status: Status::Served, ..Shard::default() });
        Shards(if gid == FIRST_GROUP { (0..SHARDS).map(served).collect() } else { BTreeMap::new() })
    }

    fn shard(&mut self, shard: usize) -> &mut Shard {
        self.0.entry(shard).or_default()
    }
}

impl StateMachine for Shards {
    type Op = Op;
    type Reply = Reply;

    // The place in the log decides whether a shard is served: a put that arrives before a freeze may follow
    // it here.
    fn apply(&mut self, op: Op) -> Reply {
        match op {
            Op::Get(key) => self.shard(shard_of(&key)).get(&key),
            Op::Put(args) => self.shard(shard_of(&args.key)).put(&args),
            Op::Freeze(Move { shard, num }) => self.shard(shard).freeze(num),
            Op::Install(Move { shard, num }, contents) => self.shard(shard).install(num, contents),
            Op::Delete(Move { shard, num }) => self.shard(shard).delete(num),
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        labcodec::encode(&self.0).expect("twelve shards of limited size can be encoded")
    }

    fn restore(&mut self, snapshot: &[u8]) {
        self.0 = labcodec::decode(snapshot).expect("a server of this group has made the snapshot");
    }
}

impl Shard {
    fn get(&self, key: &str) -> Reply {
        match self.status {
            Status::Served => Reply::Value(self.contents.table.get(key)),
            Status::Absent | Status::Frozen => Reply::WrongGroup,
        }
    }

    fn put(&mut self, args: &PutArgs) -> Reply {
        match self.status {
            Status::Served => Reply::Put(self.contents.put(args)),
            Status::Absent | Status::Frozen => Reply::WrongGroup,
        }
    }

    fn freeze(&mut self, num: u64) -> Reply {
        match self.status {
            _ if num < self.num => Reply::Outdated,
            Status::Absent if num == self.num => Reply::Moved,
            Status::Absent => Reply::WrongGroup,
            Status::Served | Status::Frozen => {
                (self.num, self.status) = (num, Status::Frozen);
                Reply::Frozen(self.contents.clone())
            }
        }
    }

    /// A repeated install changes nothing, because clerks may have written to the shard since the first.
    fn install(&mut self, num: u64, contents: Contents) -> Reply {
        if num > self.num {
            *self = Shard { num, status: Status::Served, contents };
        }
        self.acknowledge(num)
    }

    /// A delete has the same number as its freeze.
    fn delete(&mut self, num: u64) -> Reply {
        if num == self.num && self.status == Status::Frozen {
            *self = Shard { num, status: Status::Absent, contents: Contents::default() };
        }
        self.acknowledge(num)
    }

    fn acknowledge(&self, num: u64) -> Reply {
        if num < self.num { Reply::Outdated } else { Reply::Done }
    }
}

impl Contents {
    /// Refuses a put after which the shard could not move any more.
    fn put(&mut self, PutArgs { key, value, version }: &PutArgs) -> Result<(), PutError> {
        let size = |value: &str| ENTRY_BYTES + key.len() + value.len();
        let (old_size, old_version) =
            self.table.get(key).map_or((0, 0), |(old, version)| (size(&old), version));
        // The count came with an install, so it may be wrong.
        let bytes = self.bytes.saturating_sub(old_size).saturating_add(size(value));
        // A copy of a put that has succeeded must get `Version`, however full the shard is by now.
        if *version == old_version && bytes > MAX_SHARD_BYTES {
            return Err(PutError::TooLarge);
        }
        self.table.put(key, value, *version)?;
        self.bytes = bytes;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_shard_refuses_to_grow_and_can_still_move() {
        let mut contents = Contents::default();
        let put = |key: usize, length, version| PutArgs {
            key: key.to_string(),
            value: "x".repeat(length),
            version,
        };
        let stored = (0..2000).take_while(|&key| contents.put(&put(key, 1000, 0)).is_ok()).count();
        assert_eq!(contents.put(&put(stored, 1000, 0)), Err(PutError::TooLarge));
        assert_eq!(contents.put(&put(0, 5000, 0)), Err(PutError::Version));
        let install = Op::Install(Move { shard: 0, num: u64::MAX }, contents.clone());
        assert!((900_000..=rsm::MAX_OP_BYTES).contains(&labcodec::encode(&install).unwrap().len()));
        for key in [0, 1] {
            assert_eq!(contents.put(&put(key, 0, 1)), Ok(()));
        }
        assert_eq!(contents.put(&put(stored, 1000, 0)), Ok(()));
    }

    /// These numbers overflowed in the applier.
    #[test]
    fn installed_contents_may_have_any_count_and_version() {
        let table = labcodec::encode(&BTreeMap::from([("k", ("", u64::MAX))])).unwrap();
        let put = PutArgs { key: "k".to_owned(), value: "v".to_owned(), version: u64::MAX };
        for (bytes, result) in [(0, Ok(())), (usize::MAX, Err(PutError::TooLarge))] {
            assert_eq!(Contents { table: labcodec::decode(&table).unwrap(), bytes }.put(&put), result);
        }
    }
}
