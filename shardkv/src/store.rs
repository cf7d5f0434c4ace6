//! [`Store`]: the replicated state of a group, and the effect of each command on it. All decisions about moving shards
//! are made here, in the order of the log, so all servers of the group make the same ones.

use std::collections::BTreeMap;

use kvraft::{MAX_OP_BYTES, Op, Request, StateMachine};
use serde::{Deserialize, Serialize};
use shardctrler::{Config, Machine, NOBODY, SHARDS};

use crate::messages::Parcel;

/// The replicated state of a group.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Store {
    /// This group's id.
    id: u64,
    /// The present configuration. A group enters all configurations, one after the other.
    config: Config,
    /// The last group that each shard belonged to, by the shard's number. That group has the shard or is about to get
    /// it. It keeps a shard that now belongs to no group, until there is a new owner. [`NOBODY`] means that the shard
    /// never had an owner.
    holders: [u64; SHARDS],
    /// The shards that this group has, by number.
    shards: BTreeMap<usize, StateMachine>,
    /// The shards to send to their new groups, by the number of the configuration in which they move and the shard's
    /// number. A shard stays here until its new group has it.
    outbox: BTreeMap<(u64, usize), Outgoing>,
}

/// A shard on its way to its new group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Outgoing {
    /// The names of the new group's servers.
    pub(crate) to: Vec<String>,
    pub(crate) parcel: Parcel,
}

/// A command in the group's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Command {
    /// Executes a clerk's write.
    Write(Request),
    /// Enters this configuration.
    Enter(Config),
    /// Installs a shard that another group has sent.
    Install(Parcel),
    /// Deletes a shard that moved in this configuration, because its new group has it.
    Discard { number: u64, shard: usize },
}

/// Whether a command took effect, now or before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Done,
    /// This group does not serve the shard, or is not in the right configuration.
    Refused,
}

/// The shard of a key.
pub(crate) fn shard_of(key: &str) -> usize {
    key.bytes().next().map_or(0, |first| usize::from(first) % SHARDS)
}

/// The key that an operation is about.
pub(crate) fn key_of(op: &Op) -> &str {
    match op {
        Op::Get { key } | Op::Put { key, .. } | Op::Append { key, .. } => key,
    }
}

impl Store {
    /// The initial state of a group.
    pub(crate) fn new(id: u64) -> Store {
        Store {
            id,
            config: Config::default(),
            holders: [NOBODY; SHARDS],
            shards: BTreeMap::new(),
            outbox: BTreeMap::new(),
        }
    }

    /// The shard of `key`, if this group serves it: the shard belongs to the group and has arrived.
    pub(crate) fn served(&self, key: &str) -> Option<&StateMachine> {
        let shard = shard_of(key);
        self.shards.get(&shard).filter(|_| self.config.shards[shard] == self.id)
    }

    /// The number of the next configuration, or `None` until all shards of the present one have arrived. The group must
    /// wait for them, because it may have to give them away in the next configuration.
    pub(crate) fn next_number(&self) -> Option<u64> {
        let all_here = (0..SHARDS).all(|shard| !self.awaits(shard));
        all_here.then_some(self.config.number + 1)
    }

    /// The shards to send to other groups.
    pub(crate) fn outbox(&self) -> impl Iterator<Item = &Outgoing> {
        self.outbox.values()
    }

    /// Whether a shard belongs to this group, but has not arrived yet.
    fn awaits(&self, shard: usize) -> bool {
        self.holders[shard] == self.id && !self.shards.contains_key(&shard)
    }

    fn write(&mut self, request: Request) -> Outcome {
        let key = key_of(&request.op);
        if self.served(key).is_none() {
            return Outcome::Refused;
        }
        let shard = self.shards.get_mut(&shard_of(key)).expect("it is served");
        shard.apply(request);
        Outcome::Done
    }

    /// Enters the next configuration. From then on the group does not serve the shards that it gives away.
    fn enter(&mut self, next: Config) -> Outcome {
        if self.next_number() != Some(next.number) {
            return Outcome::Refused;
        }
        for shard in 0..SHARDS {
            let (holder, owner) = (self.holders[shard], next.shards[shard]);
            if owner == holder || owner == NOBODY {
                continue;
            }
            self.holders[shard] = owner;
            if holder == self.id {
                let contents = self.shards.remove(&shard).expect("all that it holds is here");
                let parcel = Parcel { number: next.number, shard, contents };
                let to = next.groups.get(&owner).cloned().unwrap_or_default();
                self.outbox.insert((next.number, shard), Outgoing { to, parcel });
            } else if holder == NOBODY && owner == self.id {
                self.shards.insert(shard, StateMachine::default());
            }
        }
        self.config = next;
        Outcome::Done
    }

    /// Decides whether to install a shard. Returns `None` if it must be installed now, [`Outcome::Done`] if it was
    /// taken before, and [`Outcome::Refused`] if this group has not entered the shard's configuration yet.
    pub(crate) fn has_taken(&self, parcel: &Parcel) -> Option<Outcome> {
        if parcel.number > self.config.number {
            return Some(Outcome::Refused);
        }
        // The group left each earlier configuration only after all its shards had arrived.
        let is_awaited = parcel.number == self.config.number && self.awaits(parcel.shard);
        (!is_awaited).then_some(Outcome::Done)
    }

    fn install(&mut self, parcel: Parcel) -> Outcome {
        self.has_taken(&parcel).unwrap_or_else(|| {
            self.shards.insert(parcel.shard, parcel.contents);
            Outcome::Done
        })
    }
}

impl Machine for Store {
    type Command = Command;
    type Answer = Outcome;

    fn apply(&mut self, command: Command) -> Outcome {
        match command {
            Command::Write(request) => self.write(request),
            Command::Enter(config) => self.enter(config),
            Command::Install(parcel) => self.install(parcel),
            Command::Discard { number, shard } => {
                self.outbox.remove(&(number, shard));
                Outcome::Done
            }
        }
    }

    /// A shard must fit into one command, or it could never move again.
    fn has_room_for(&self, command: &Command) -> bool {
        let Command::Write(request) = command else { return true };
        let fits =
            |shard: &StateMachine| shard.has_executed(request) || shard.bytes_after(request) <= MAX_OP_BYTES;
        self.served(key_of(&request.op)).is_none_or(fits)
    }
}

#[cfg(test)]
mod tests {
    use kvraft::RequestId;

    use super::*;

    /// A configuration in which all shards belong to `owner`. The test's key "k" is in shard 7.
    fn config(number: u64, owner: u64) -> Config {
        let groups = [7, 8].map(|id| (id, vec![format!("server of {id}")])).into();
        Config { number, shards: [owner; SHARDS], groups }
    }

    fn append(store: &mut Store, seq: u64, value: &str) -> Outcome {
        let op = Op::Append { key: "k".to_owned(), value: value.to_owned() };
        store.apply(Command::Write(Request { id: RequestId { client: 1, seq }, op }))
    }

    fn value(store: &Store) -> Option<&str> {
        store.served("k").map(|shard| shard.get("k"))
    }

    /// The shards on their way, by number.
    fn parcels(store: &Store) -> Vec<Parcel> {
        store.outbox().map(|outgoing| outgoing.parcel.clone()).collect()
    }

    fn bring(from: &mut Store, to: &mut Store) {
        for parcel in parcels(from) {
            let (number, shard) = (parcel.number, parcel.shard);
            assert_eq!(to.apply(Command::Install(parcel)), Outcome::Done);
            from.apply(Command::Discard { number, shard });
        }
    }

    /// Groups 7 and 8 in configuration 1, in which 7 owns everything and has "a" under the key.
    fn two() -> (Store, Store) {
        let (mut one, mut other) = (Store::new(7), Store::new(8));
        for store in [&mut one, &mut other] {
            assert_eq!(store.apply(Command::Enter(config(1, 7))), Outcome::Done);
        }
        assert_eq!(append(&mut one, 1, "a"), Outcome::Done);
        (one, other)
    }

    #[test]
    fn a_shard_moves_with_what_was_executed() {
        let (mut one, mut other) = two();
        assert_eq!(append(&mut other, 1, "a"), Outcome::Refused);
        one.apply(Command::Enter(config(2, 8)));
        // A write that arrives before the move but is executed after it is refused: the order of the log decides.
        assert_eq!((append(&mut one, 2, "b"), value(&one)), (Outcome::Refused, None));
        other.apply(Command::Enter(config(2, 8)));
        assert_eq!(value(&other), None, "it has not come yet");
        bring(&mut one, &mut other);
        assert_eq!((append(&mut other, 1, "a"), append(&mut other, 2, "b")), (Outcome::Done, Outcome::Done));
        assert_eq!((value(&other), parcels(&one)), (Some("ab"), vec![]));
    }

    #[test]
    fn configurations_are_entered_one_by_one_and_only_when_all_has_come() {
        let (mut one, mut other) = two();
        assert_eq!(other.apply(Command::Enter(config(3, 7))), Outcome::Refused);
        other.apply(Command::Enter(config(2, 8)));
        assert_eq!(
            (other.next_number(), other.apply(Command::Enter(config(3, 7)))),
            (None, Outcome::Refused)
        );
        one.apply(Command::Enter(config(2, 8)));
        // The old group does not wait for the new one.
        assert_eq!(one.next_number(), Some(3));
        bring(&mut one, &mut other);
        assert_eq!(other.next_number(), Some(3));
    }

    #[test]
    fn what_comes_again_or_too_early_changes_nothing() {
        let (mut one, mut other) = two();
        one.apply(Command::Enter(config(2, 8)));
        let old = parcels(&one);
        for parcel in &old {
            assert_eq!(other.apply(Command::Install(parcel.clone())), Outcome::Refused);
        }
        other.apply(Command::Enter(config(2, 8)));
        bring(&mut one, &mut other);
        append(&mut other, 2, "b");
        let again = |store: &mut Store| {
            for parcel in &old {
                assert_eq!(store.apply(Command::Install(parcel.clone())), Outcome::Done);
            }
        };
        again(&mut other);
        assert_eq!(value(&other), Some("ab"));
        // The shard moves to the first group and back. The second group then waits for it again, but must refuse the
        // old copy.
        for (number, owner) in [(3, 7), (4, 8)] {
            one.apply(Command::Enter(config(number, owner)));
            other.apply(Command::Enter(config(number, owner)));
            if owner == 7 {
                bring(&mut other, &mut one);
            }
        }
        again(&mut other);
        assert_eq!(value(&other), None);
        bring(&mut one, &mut other);
        assert_eq!(value(&other), Some("ab"));
    }

    #[test]
    fn what_is_nobodys_is_kept_for_who_comes_next() {
        let (mut one, mut other) = two();
        for store in [&mut one, &mut other] {
            store.apply(Command::Enter(config(2, NOBODY)));
            assert_eq!(value(store), None);
            store.apply(Command::Enter(config(3, 8)));
        }
        assert_eq!(value(&other), None);
        bring(&mut one, &mut other);
        assert_eq!(value(&other), Some("a"));
    }

    #[test]
    fn a_snapshot_holds_what_is_on_its_way() {
        let (mut one, mut other) = two();
        for store in [&mut one, &mut other] {
            store.apply(Command::Enter(config(2, 8)));
            let restored: Store = labcodec::decode(&labcodec::encode(store).unwrap()).unwrap();
            assert_eq!(&restored, store);
        }
        assert_eq!((parcels(&one).len(), other.next_number()), (SHARDS, None));
    }

    /// Legal writes made a shard so large that its next group panicked.
    #[test]
    fn a_shard_does_not_outgrow_a_command() {
        let (mut one, _) = two();
        let (key, value) = ("k".to_owned(), "v".repeat(600_000));
        append(&mut one, 2, &value);
        let fits =
            |seq, op| one.has_room_for(&Command::Write(Request { id: RequestId { client: 1, seq }, op }));
        let more = Op::Append { key: key.clone(), value: value.clone() };
        assert!(fits(2, more.clone()), "a repeated write must succeed again");
        assert!(!fits(3, more));
        assert!(fits(3, Op::Put { key, value }));
    }
}
