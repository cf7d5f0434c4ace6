//! [`Shards`]: what the results of a scenario's changes prove about the configuration.
//!
//! It has two uses. It checks those results, and it says which shards a correct store must serve during a fault.

use std::collections::{BTreeMap, BTreeSet};

use test_runner::{Rule, count, rules};

use super::lab::Lab;
use super::moves::Change;
use crate::shards::Configuration;

pub(super) struct Shards {
    lab: Lab,
    /// The newest configuration that a client has got.
    pub(super) latest: Configuration,
    /// The operations that have not returned, by their client.
    open: BTreeMap<char, OpenChange>,
    /// The number that the latest configuration has at least, by the changes that were accepted.
    accepted: u64,
    /// The number of changes that may have made a configuration, or may not.
    doubtful: u64,
    /// Each shard with each group that has ever owned it. `None` if a configuration was never seen.
    owned: Option<BTreeSet<(usize, u64)>>,
    /// The shards that have come back to an earlier owner. An answer of that group does not prove their arrival.
    returned: BTreeSet<usize>,
    /// The shards whose present owner has answered an operation.
    arrived: BTreeSet<usize>,
    /// The controllers that have had a rival or a successor.
    overtaken: BTreeSet<char>,
    clients: BTreeSet<char>,
    /// Whether a request of a controller may still arrive, long after its time.
    has_late_requests: bool,
}

struct OpenChange {
    /// `None` for a query.
    change: Option<Change>,
    /// The value of [`Shards::accepted`] at its beginning.
    accepted: u64,
    /// Whether another client may have changed the configuration without this one's knowledge.
    has_rival: bool,
    is_retired: bool,
    /// The controllers that had retired when this one was made. It finishes their changes.
    predecessors: Vec<char>,
}

type Broken = (&'static Rule, String);

impl Shards {
    pub(super) fn new(lab: Lab, first: Configuration) -> Shards {
        let (open, returned, arrived, overtaken, clients) = Default::default();
        Shards {
            lab,
            accepted: first.number,
            owned: Some(first.shards.iter().copied().enumerate().collect()),
            latest: first,
            open,
            doubtful: 0,
            returned,
            arrived,
            overtaken,
            clients,
            has_late_requests: false,
        }
    }

    /// Returns the reason if the latest configuration does not allow a change.
    pub(super) fn allows(&self, change: &Change) -> Result<(), String> {
        let is_member = |id: &&u64| self.latest.groups.contains_key(id);
        let needed = match change {
            Change::Join(ids) => {
                return ids
                    .iter()
                    .find(is_member)
                    .map_or(Ok(()), |id| Err(format!("group {id} has joined already")));
            }
            Change::Leave(ids) if self.lab.has_controllers() && self.latest.groups.keys().eq(ids) => {
                return Err("the last group cannot leave".to_owned());
            }
            Change::Leave(ids) => ids,
            Change::Move(_, id) => std::slice::from_ref(id),
        };
        let known = self.groups();
        let missing = needed.iter().find(|id| !known.contains(id));
        missing.map_or(Ok(()), |id| Err(format!("group {id} is not in the configuration")))
    }

    /// The groups that are in the configuration, or are about to join it.
    pub(super) fn groups(&self) -> Vec<u64> {
        let joining =
            self.changes().filter_map(|change| if let Change::Join(ids) = change { Some(ids) } else { None });
        self.latest.groups.keys().chain(joining.flatten()).copied().collect()
    }

    /// The changes that are not known to be finished.
    fn changes(&self) -> impl Iterator<Item = &Change> {
        self.open.values().filter_map(|open| open.change.as_ref())
    }

    pub(super) fn owner(&self, shard: usize) -> Option<u64> {
        self.latest.shards.get(shard).copied().filter(|owner| *owner != 0)
    }

    /// Whether a change that is not finished may move a shard.
    pub(super) fn may_move(&self, shard: usize) -> bool {
        self.changes().any(|change| !matches!(change, Change::Move(other, _) if *other != shard))
    }

    /// Whether a change that is not finished may leave the shards without any group.
    pub(super) fn may_lose_groups(&self) -> bool {
        self.changes().any(|change| matches!(change, Change::Leave(_)))
    }

    /// Whether the present owner of a shard is known to have it.
    pub(super) fn has_arrived(&self, shard: usize) -> bool {
        self.owned.is_some() && self.arrived.contains(&shard) && !self.returned.contains(&shard)
    }

    /// Notes that a group has answered an operation on a shard, which began in the configuration with this number. An
    /// earlier owner that lags behind may rightly answer too.
    pub(super) fn note_answer(&mut self, shard: usize, group: u64, began_in: u64) {
        if began_in == self.latest.number && !self.may_move(shard) && self.owner(shard) == Some(group) {
            self.arrived.insert(shard);
        }
    }

    /// A client begins a change, or a query. With `holds_requests`, one of them may arrive after it has returned.
    pub(super) fn begin(&mut self, client: char, change: Option<Change>, holds_requests: bool) {
        let is_new = self.clients.insert(client) && (client != 'X' || !self.lab.has_controllers());
        let retired = self.open.iter().filter(|(_, open)| open.is_retired).map(|(client, _)| *client);
        let predecessors = Vec::from_iter(retired.filter(|_| is_new && self.lab.has_controllers()));
        let mut has_rival = false;
        for (_, open) in self.open.iter_mut().filter(|(other, _)| !predecessors.contains(other)) {
            (open.has_rival, has_rival) = (true, true);
        }
        if self.lab.has_controllers() {
            // A controller may rely on what it has learned before another one acted.
            has_rival |= self.overtaken.contains(&client);
            let is_overtaken = |other: &&char| **other != client || has_rival;
            self.overtaken.extend(self.clients.iter().chain(&['X']).filter(is_overtaken));
            has_rival |= self.has_late_requests && self.clients.len() > 1
                || !predecessors.is_empty() && change.is_some();
            self.has_late_requests |= holds_requests;
        }
        self.open.insert(
            client,
            OpenChange { change, accepted: self.accepted, has_rival, is_retired: false, predecessors },
        );
    }

    pub(super) fn retire(&mut self, client: char) {
        self.open.get_mut(&client).into_iter().for_each(|open| open.is_retired = true);
    }

    /// A client's operation has returned, and it has then got the configuration `seen`. The error says why that cannot
    /// be right, as the end of a sentence about the operation.
    pub(super) fn end(
        &mut self,
        client: char,
        refusal: Option<&str>,
        seen: &Configuration,
    ) -> Result<(), Broken> {
        let Some(open) = self.open.remove(&client) else { return Ok(()) };
        self.open.retain(|other, _| !open.predecessors.contains(other));
        let is_accepted = open.change.is_some() && refusal.is_none();
        // The guide leaves it open whether a move to the present owner makes a configuration.
        let may_be_void = matches!(open.change, Some(Change::Move(shard, id))
            if open.has_rival || self.owner(shard) == Some(id));
        let made = u64::from(is_accepted && !may_be_void);
        self.accepted += made;
        self.doubtful += u64::from(is_accepted) - made;
        self.note(seen);
        let uncontested = open.change.filter(|_| !open.has_rival);
        if let Some(refusal) = refusal.filter(|_| uncontested.is_some()) {
            let rule =
                if self.lab.has_controllers() { &rules::CHANGES_FINISH } else { &rules::EXECUTED_ONCE };
            let why =
                format!("returned {refusal}, although it is valid and no other change competed with it");
            return Err((rule, why));
        }
        if !self.lab.has_controllers() {
            self.check_number(open.accepted + made, seen.number)?;
        }
        match uncontested {
            Some(change) if !has_effect(seen, &change) => {
                Err((&rules::LINEARIZABLE, format!("returned `Ok`, but the next query returned {seen}")))
            }
            _ => Ok(()),
        }
    }

    /// Each accepted change makes one configuration.
    fn check_number(&self, least: u64, number: u64) -> Result<(), Broken> {
        let most = self.accepted + self.doubtful + self.changes().count() as u64;
        let rule = match number {
            _ if number < least => &rules::LINEARIZABLE,
            _ if number > most => &rules::EXECUTED_ONCE,
            _ => return Ok(()),
        };
        let changes = match number < least {
            true => format!("{} had returned `Ok`", count(least as usize, "change")),
            false => format!("only {} can have been accepted", count(most as usize, "change")),
        };
        Err((rule, format!("ended with configuration {number} as the latest, although {changes}")))
    }

    fn note(&mut self, seen: &Configuration) {
        if seen.number <= self.latest.number {
            return;
        }
        if seen.number > self.latest.number + 1 {
            self.owned = None;
        }
        for (shard, &owner) in seen.shards.iter().enumerate() {
            if self.latest.shards.get(shard) == Some(&owner) {
                continue;
            }
            self.arrived.remove(&shard);
            if self.owned.as_mut().is_some_and(|owned| !owned.insert((shard, owner))) {
                self.returned.insert(shard);
            }
        }
        self.latest = seen.clone();
    }
}

fn has_effect(configuration: &Configuration, change: &Change) -> bool {
    let is_member = |id: &u64| configuration.groups.contains_key(id);
    match change {
        Change::Join(ids) => ids.iter().all(is_member),
        Change::Leave(ids) => !ids.iter().any(is_member),
        Change::Move(shard, id) => configuration.shards.get(*shard) == Some(id),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::play::test_labs::{LAB_4B, LAB_5C};

    /// A configuration of the groups 100 and 101 with two shards.
    fn configuration(number: u64, shards: [u64; 2]) -> Configuration {
        Configuration { number, shards: shards.into(), groups: [(100, Vec::new()), (101, Vec::new())].into() }
    }

    /// The rule that one move of shard 0 to group 101 breaks, with this result.
    fn broken(
        lab: Lab,
        has_rival: bool,
        refusal: Option<&str>,
        seen: &Configuration,
    ) -> Option<&'static str> {
        let mut shards = Shards::new(lab, configuration(1, [100, 100]));
        shards.begin('X', Some(Change::Move(0, 101)), false);
        if has_rival {
            shards.begin('Y', Some(Change::Move(0, 100)), false);
        }
        shards.end('X', refusal, seen).err().map(|(rule, _)| rule.id)
    }

    #[test]
    fn a_change_without_a_rival_makes_exactly_its_configuration() {
        assert_eq!(broken(LAB_4B, false, None, &configuration(2, [101, 100])), None);
        assert_eq!(broken(LAB_4B, false, None, &configuration(3, [101, 100])), Some("executed-once"));
        assert_eq!(broken(LAB_4B, false, None, &configuration(1, [100, 100])), Some("linearizable"));
        assert_eq!(broken(LAB_4B, false, None, &configuration(2, [100, 101])), Some("linearizable"));
        let unchanged = configuration(1, [100, 100]);
        assert_eq!(broken(LAB_5C, false, Some("Superseded(2)"), &unchanged), Some(rules::CHANGES_FINISH.id));
    }

    #[test]
    fn a_rival_may_win_or_undo_a_change() {
        assert_eq!(broken(LAB_4B, true, None, &configuration(3, [100, 100])), None);
        assert_eq!(broken(LAB_4B, true, None, &configuration(4, [100, 100])), Some("executed-once"));
        assert_eq!(broken(LAB_5C, true, Some("Superseded(2)"), &configuration(1, [100, 100])), None);
    }

    #[test]
    fn a_controller_that_had_a_successor_may_lose_every_later_change() {
        let unchanged = configuration(1, [100, 100]);
        let mut shards = Shards::new(LAB_5C, unchanged.clone());
        shards.begin('Y', None, false);
        shards.end('Y', None, &unchanged).unwrap();
        for (controller, may_lose) in [('Y', false), ('X', true), ('X', true)] {
            shards.begin(controller, Some(Change::Move(0, 101)), false);
            assert_eq!(shards.end(controller, Some("Superseded(2)"), &unchanged).is_ok(), may_lose);
        }
    }

    #[test]
    fn a_controller_that_began_beside_another_may_lose_a_later_change() {
        let unchanged = configuration(1, [100, 100]);
        let mut shards = Shards::new(LAB_5C, unchanged.clone());
        ['X', 'Y'].into_iter().for_each(|controller| shards.begin(controller, None, false));
        ['Y', 'X'].into_iter().for_each(|controller| shards.end(controller, None, &unchanged).unwrap());
        shards.begin('Y', Some(Change::Move(0, 101)), false);
        assert!(shards.end('Y', Some("Superseded(2)"), &unchanged).is_ok());
    }

    #[test]
    fn an_answer_proves_the_arrival_of_a_shard_only_at_a_new_owner() {
        let mut shards = Shards::new(LAB_4B, configuration(1, [100, 100]));
        for (number, owner, proves) in [(2, 101, true), (3, 100, false)] {
            shards.begin('X', Some(Change::Move(0, owner)), false);
            assert!(shards.may_move(0) && !shards.may_move(1));
            shards.end('X', None, &configuration(number, [owner, 100])).unwrap();
            shards.note_answer(0, owner, number - 1);
            assert!(!shards.has_arrived(0), "the operation is older than the move");
            shards.note_answer(0, 102, number);
            assert!(!shards.has_arrived(0), "a group that lags behind has answered");
            shards.note_answer(0, owner, number);
            assert_eq!(shards.has_arrived(0), proves);
        }
    }
}
