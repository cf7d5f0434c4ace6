//! Chooses the moves of a walk.
//!
//! Each walk has its own random half of the kinds of moves, as in swarm testing: a rare mistake often needs one kind
//! several times, and no other in between. Early walks of a search are short, because they are cheap and shrink
//! quickly. The walk of a test joins several such *legs*.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use suite_protocol::counterexample::Ingredients;
use test_runner::scenario::SEED;

use crate::play::lab::CONTROLLER;
use crate::play::moves::{
    Action, Filter, Group, Messages, Move, Operation, Role, Scenario, Snapshots, Submission, Trouble,
    TroubleKind, Verb,
};
use crate::play::{Control, Lab, Store};

/// They are in different shards, in both sharded stores.
pub(super) const KEYS: [&str; 2] = ["k", "m"];
/// The first values. Each write has one of its own, so that a wrong read shows which one is missing.
const VALUES: &str = "xyzuvwabcdefghijlnopqrst";
/// The clerk that reads at the end. It has had no other operation.
const READER: char = 'H';
/// The number of episodes in the first walk, and in the longest ones.
const EPISODES: [u32; 2] = [4, 16];
/// The times after which a move may follow an unfinished one, in milliseconds. A message takes about one.
const HASTE_MS: &[u64] = &[0, 1, 2, 2, 3, 3, 5, 30, 80, 150];
/// A version that no key reaches.
const FAR_VERSION: u64 = 99;

const ALL: Ingredients = Ingredients {
    message_faults: true,
    leader_changes: true,
    restarts: true,
    snapshots: true,
    servers: 0,
    commands: false,
    stalls: false,
    promises: false,
};

/// A few moves that belong together.
type Episode = fn(&mut Walk);

struct Walk {
    lab: Lab,
    random: StdRng,
    snapshots: Snapshots,
    moves: Vec<Move>,
    keys: &'static [&'static str],
    /// The number of values that have been used.
    values: usize,
    /// The clerks that the walk uses, and the clients that change the configuration.
    clerks: Vec<char>,
    administrators: Vec<char>,
    /// The clients that a trouble keeps waiting.
    blocked: Vec<char>,
    /// The groups that the walk uses, those that have ever joined, and those that are in the configuration.
    groups: &'static [u64],
    started: Vec<u64>,
    members: Vec<u64>,
    /// The group that got the last shard which was moved. It probably has that shard still.
    last_target: Option<u64>,
    troubles: Vec<TroubleKind>,
    /// The faults that may hit the servers of a group during a hand-over.
    faults: Vec<Episode>,
    /// The probability of a move that does not wait.
    haste: f64,
    /// The moves that end the present faults.
    repairs: Vec<Action>,
}

/// The walk with this number. It has only the kinds of fault that the failed run `had`.
pub(super) fn draw(lab: Lab, had: Ingredients, number: u32) -> Scenario {
    let had = possible_in(lab, had);
    let mut walk = Walk::new(lab, had, number.into());
    let episodes = walk.episodes(had);
    let [least, most] = EPISODES;
    walk.operate();
    for _ in 0..walk.random.random_range(least..=most.min(least + number / 4)) {
        walk.one_of(&episodes)(&mut walk);
    }
    walk.finish(had.leader_changes || had.restarts);
    walk.into_scenario()
}

/// The walk of a test with this seed. It has all kinds of fault that the lab must survive.
pub(crate) fn draw_for_test(lab: Lab, legs: u32, seed: u64) -> Scenario {
    let all = possible_in(lab, ALL);
    let mut walk = Walk::new(lab, all, seed);
    if lab.has_snapshots && walk.snapshots == Snapshots::Never {
        walk.snapshots = Snapshots::AtLimit;
    }
    let [least, most] = EPISODES;
    for _ in 0..legs {
        (walk.troubles, walk.haste) = (some_troubles(all, &mut walk.random), some_haste(&mut walk.random));
        let episodes = walk.episodes(all);
        if lab.is_replicated && walk.random.random() {
            walk.rivals_from_the_start();
        }
        for _ in 0..walk.random.random_range(least..=most) {
            walk.one_of(&episodes)(&mut walk);
        }
        walk.finish(lab.is_replicated);
    }
    walk.into_scenario()
}

/// A single server never fails.
fn possible_in(lab: Lab, had: Ingredients) -> Ingredients {
    match lab.is_replicated {
        true => had,
        false => Ingredients { message_faults: had != Ingredients::default(), ..Ingredients::default() },
    }
}

/// `x`, `y`, `z` and so on, and then the same letters with a number.
pub(super) fn nth_value(number: usize) -> String {
    let (round, letter) = (number / VALUES.len(), char::from(VALUES.as_bytes()[number % VALUES.len()]));
    if round == 0 { letter.to_string() } else { format!("{letter}{}", round + 1) }
}

fn some_troubles(had: Ingredients, random: &mut StdRng) -> Vec<TroubleKind> {
    use TroubleKind::{CopyRequests, DropLink, DropReply, DropRequest, DropRequests, HoldReply, HoldRequest};
    // Any fault makes clerks repeat their requests.
    let has_faults = had.message_faults || had.leader_changes || had.restarts;
    let mut troubles = vec![
        DropRequest,
        DropReply,
        DropReply,
        HoldRequest,
        HoldReply,
        CopyRequests,
        DropRequests,
        DropLink,
        DropLink,
    ];
    troubles.retain(|_| has_faults && random.random());
    troubles
}

fn some_haste(random: &mut StdRng) -> f64 {
    if random.random_ratio(1, 3) { 0.3 } else { 0.0 }
}

impl Walk {
    fn new(lab: Lab, had: Ingredients, seed: u64) -> Walk {
        let mut random = StdRng::seed_from_u64(seed);
        let troubles = some_troubles(had, &mut random);
        let snapshots = [Snapshots::Never, Snapshots::AtLimit, Snapshots::AtLimit, Snapshots::Always];
        let snapshots = snapshots.choose(&mut random).filter(|_| lab.has_snapshots && had.snapshots);
        let snapshots = snapshots.copied().unwrap_or(Snapshots::Never);
        let all_groups = lab.sharding.map_or(&[][..], |sharding| sharding.groups);
        let first = Vec::from_iter(lab.groups().first().copied());
        let administrators = match lab.control() {
            Some(Control::Concurrent) => 3,
            Some(Control::Replicated) if lab.store == Store::None => random.random_range(1..=3),
            _ => 1,
        };
        Walk {
            lab,
            snapshots,
            moves: Vec::new(),
            keys: &KEYS[..random.random_range(1..=KEYS.len())],
            values: 0,
            clerks: lab.clerks().chars().take(random.random_range(1..=3)).collect(),
            administrators: lab.administrators().chars().take(administrators).collect(),
            blocked: Vec::new(),
            groups: &all_groups[..all_groups.len().min(random.random_range(2..=all_groups.len().max(2)))],
            started: first.clone(),
            members: first,
            last_target: None,
            troubles,
            faults: Vec::new(),
            haste: some_haste(&mut random),
            repairs: Vec::new(),
            random,
        }
    }

    fn into_scenario(self) -> Scenario {
        Scenario { lab: self.lab, snapshots: self.snapshots, seed: SEED, moves: self.moves }
    }

    /// The kinds of episode for this walk. One that is listed twice is twice as likely.
    fn episodes(&mut self, had: Ingredients) -> Vec<Episode> {
        let (lab, snapshots) = (self.lab, self.snapshots);
        let has_faults = had.message_faults || had.leader_changes || had.restarts;
        let has_successors = matches!(lab.control(), Some(Control::Successive | Control::Concurrent));
        let faults: [(Episode, bool); 5] = [
            (Walk::partition, had.leader_changes),
            (Walk::elect, had.leader_changes),
            (Walk::crash, had.restarts),
            (Walk::restart, had.restarts),
            (Walk::restart, had.restarts),
        ];
        let others: [(Episode, bool); 7] = [
            (Walk::promote_laggard, had.leader_changes && snapshots != Snapshots::Never),
            (Walk::overlap, true),
            (Walk::repeat, lab.store == Store::Appends && self.random.random()),
            (Walk::filter, has_faults && lab.groups_hand_over()),
            (Walk::replace_controller, has_successors),
            (Walk::sleep, true),
            (Walk::replace_clerk, lab.store.has_keys() && self.random.random()),
        ];
        self.faults = self.half_of(&faults);
        if snapshots == Snapshots::AtLimit {
            self.faults.extend([Walk::snapshot as Episode; 2]);
        }
        let mut episodes: Vec<Episode> = vec![Walk::operate, Walk::operate, Walk::operate, Walk::repair];
        episodes.extend(self.half_of(&others));
        episodes.extend(&self.faults);
        if !lab.groups().is_empty() {
            episodes.extend([Walk::change as Episode; 3]);
            episodes.extend([Walk::interrupt_change as Episode; 2].into_iter().filter(|_| has_faults));
        }
        episodes
    }

    fn half_of(&mut self, episodes: &[(Episode, bool)]) -> Vec<Episode> {
        let chosen = episodes.iter().filter(|(_, is_possible)| *is_possible && self.random.random());
        chosen.map(|(episode, _)| *episode).collect()
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices.choose(&mut self.random).expect("there is a choice")
    }

    fn add(&mut self, action: Action) {
        let is_hasty = self.random.random_bool(self.haste);
        let then = is_hasty.then(|| Duration::from_millis(self.one_of(HASTE_MS)));
        self.moves.push(Move { action, then });
    }

    /// Adds a fault, and notes the move that ends it.
    fn add_fault(&mut self, fault: Action, repair: Action) {
        self.add(fault);
        self.note_repair(repair);
    }

    fn note_repair(&mut self, repair: Action) {
        if !self.repairs.contains(&repair) {
            self.repairs.push(repair);
        }
    }

    fn repair(&mut self) {
        if let Some(repair) = self.repairs.choose(&mut self.random).cloned() {
            self.end_fault(&repair);
        }
    }

    fn end_fault(&mut self, repair: &Action) {
        self.repairs.retain(|other| other != repair);
        if *repair == Action::Calm(None) {
            self.blocked.clear();
        }
        self.add(repair.clone());
    }

    /// The group for a fault of servers.
    fn group(&mut self) -> Group {
        let is_controller = self.lab.groups_hand_over() && self.random.random_ratio(1, 8);
        if is_controller { Some(CONTROLLER) } else { self.started.choose(&mut self.random).copied() }
    }

    fn trouble(&mut self) -> Option<TroubleKind> {
        self.troubles.choose(&mut self.random).copied().filter(|_| self.random.random_ratio(2, 5))
    }

    /// An operation on a key, or a change if the service has no keys.
    fn operate(&mut self) {
        let trouble = self.trouble();
        self.operate_with(trouble);
    }

    fn operate_with(&mut self, trouble: Option<TroubleKind>) {
        if self.lab.store == Store::None {
            return self.change_with(trouble);
        }
        let operation = self.operation();
        let trouble = trouble.filter(|kind| kind.why_impossible(&operation, &self.lab).is_none());
        // A clerk that waits is replaced by one that the walk has not used.
        let free = Vec::from_iter(self.clerks.iter().copied().filter(|clerk| !self.blocked.contains(clerk)));
        if let Some(clerk) = free.choose(&mut self.random).copied().or_else(|| self.new_clerk()) {
            self.begin(clerk, operation, trouble.map(|kind| Trouble { kind, nth: 1 }));
        }
    }

    fn new_clerk(&mut self) -> Option<char> {
        let last = self.clerks.iter().copied().max()?;
        let next = self.lab.clerks().chars().find(|letter| *letter > last && *letter != READER)?;
        self.clerks.push(next);
        Some(next)
    }

    fn operation(&mut self) -> Operation {
        if self.lab.store == Store::Submissions {
            return Operation::Submit(Submission::default());
        }
        let key = self.one_of(self.keys).to_owned();
        if !self.random.random_ratio(2, 3) {
            return Operation::Get { key };
        }
        let value = nth_value(self.values);
        self.values += 1;
        match (self.lab.store, self.random.random_range(0..12)) {
            (_, 0) => Operation::Put { key, value: String::new(), version: None },
            (Store::Appends, 4..) => Operation::Append { key, value },
            (Store::Versions, 1 | 2) => {
                Operation::Put { key, value, version: Some(self.one_of(&[0, FAR_VERSION])) }
            }
            _ => Operation::Put { key, value, version: None },
        }
    }

    fn begin(&mut self, client: char, operation: Operation, trouble: Option<Trouble>) {
        match trouble.map(|trouble| trouble.kind) {
            Some(kind) if kind.cuts_client_off() => {
                self.blocked.push(client);
                self.note_repair(Action::Calm(None));
            }
            Some(kind) if kind.holds() => self.note_repair(Action::Release),
            _ => {}
        }
        self.add(Action::Begin { client, operation, trouble });
    }

    /// Lets the last move end after a few messages.
    fn interrupt(&mut self) {
        let time = Duration::from_millis(self.one_of(HASTE_MS));
        self.moves.last_mut().into_iter().for_each(|last| last.then = Some(time));
    }

    /// Runs `more`, which must not use the client of the last move.
    fn beside_last(&mut self, more: impl FnOnce(&mut Walk)) {
        let last = self.moves.last().map(|last| &last.action);
        let Some(&Action::Begin { client, .. }) = last else { return more(self) };
        self.blocked.push(client);
        more(self);
        let position = self.blocked.iter().rposition(|other| *other == client);
        position.into_iter().for_each(|position| _ = self.blocked.remove(position));
    }

    /// Two operations at once, or an operation during a change.
    fn overlap(&mut self) {
        if !self.lab.groups().is_empty() && self.random.random() {
            self.change_with(None);
        } else {
            self.operate_with(None);
        }
        self.interrupt();
        self.beside_last(Walk::operate);
    }

    /// A server is cut off, and clerks work on both sides.
    fn partition(&mut self) {
        let (role, group) = (self.one_of(&[Role::Leader, Role::Leader, Role::Follower]), self.group());
        if self.random.random_ratio(1, 4) {
            self.operate_with(None);
            self.interrupt();
        }
        self.add_fault(Action::Cut(role, group), Action::JoinAll);
        let mut sides = [TroubleKind::ReachMinority, TroubleKind::ReachMajority];
        if self.random.random() {
            sides.reverse();
        }
        for side in sides {
            if self.random.random_ratio(3, 4) {
                self.beside_last(|walk| walk.operate_with(Some(side)));
            }
        }
        if self.random.random() {
            self.end_fault(&Action::JoinAll);
        }
    }

    /// Two leaders each get the first operation since their start. Numbers that a server keeps in memory, such as the
    /// ids of its commands, are then the same on both.
    fn rivals_from_the_start(&mut self) {
        let group = self.group();
        if !self.moves.is_empty() {
            self.moves.push(Action::Restart(Role::All, group).into());
        }
        self.moves.push(Action::Cut(Role::Leader, group).into());
        self.operate_with(Some(TroubleKind::ReachMinority));
        self.beside_last(|walk| walk.operate_with(Some(TroubleKind::ReachMajority)));
        self.add(Action::JoinAll);
    }

    /// A follower misses an operation and gets it in a snapshot. It then leads, so clerks see what it has restored.
    fn promote_laggard(&mut self) {
        let group = self.members.choose(&mut self.random).copied();
        if group.is_none() && !self.lab.groups().is_empty() {
            return;
        }
        self.add_fault(Action::Cut(Role::Follower, group), Action::JoinAll);
        let trouble = self.one_of(&[None, Some(TroubleKind::DropLink)]);
        self.operate_with(trouble);
        if self.snapshots == Snapshots::AtLimit {
            self.moves.push(Action::Snapshot(group).into());
        }
        self.end_fault(&Action::JoinAll);
        self.add(Action::Elect(group));
    }

    fn elect(&mut self) {
        let group = self.group();
        self.add(Action::Elect(group));
    }

    fn crash(&mut self) {
        let (role, group) =
            (self.one_of(&[Role::Leader, Role::Follower, Role::Follower, Role::All]), self.group());
        self.add_fault(Action::Crash(role, group), Action::RestartDown);
    }

    fn restart(&mut self) {
        let (role, group) = (self.one_of(&[Role::Leader, Role::All, Role::All]), self.group());
        self.add(Action::Restart(role, group));
    }

    fn snapshot(&mut self) {
        let group = self.members.choose(&mut self.random).copied();
        if group.is_some() || self.lab.groups().is_empty() {
            self.moves.push(Action::Snapshot(group).into());
        }
    }

    fn sleep(&mut self) {
        let ms = self.one_of(&[200, 1000, 3000]);
        self.moves.push(Action::Sleep(Duration::from_millis(ms)).into());
    }

    /// A filter for the calls of groups, and a change that needs those calls.
    fn filter(&mut self) {
        use Messages::{Queries, Replies, Requests};
        let messages = self.one_of(&[Requests, Requests, Replies, Replies, Queries]);
        let verb =
            if messages == Queries { Verb::Drop } else { self.one_of(&[Verb::Drop, Verb::Hold, Verb::Copy]) };
        let is_for_one = messages == Queries || self.random.random_ratio(1, 3);
        let caller = is_for_one.then(|| self.one_of(self.groups));
        self.add_fault(Action::Filter(Filter { verb, messages, caller }), Action::Calm(None));
        if verb != Verb::Drop {
            self.note_repair(Action::Release);
        }
        self.change_with(None);
    }

    /// A change stops halfway, because its messages do not arrive. Clerks and faults then meet it in that state.
    fn interrupt_change(&mut self) {
        if self.random.random_ratio(1, 3) {
            self.operate_with(Some(TroubleKind::DropLink));
        }
        if self.lab.has_controllers() {
            let kind = self.one_of(&[TroubleKind::DropRequests, TroubleKind::DropLink]);
            self.change_with(Some(kind));
        } else {
            self.filter();
        }
        let meanwhile = [&self.faults[..], &[Walk::operate, Walk::change]].concat();
        for _ in 0..self.random.random_range(1..=3) {
            self.one_of(&meanwhile)(self);
        }
        if self.random.random_ratio(2, 3) {
            self.end_fault(&Action::Calm(None));
        }
    }

    /// The last operation once more, by the same clerk and with the same value.
    fn repeat(&mut self) {
        self.operate_with(None);
        self.moves.extend(self.moves.last().cloned());
    }

    fn replace_clerk(&mut self) {
        let position = self.random.random_range(0..self.clerks.len());
        if self.new_clerk().is_some() {
            let old = self.clerks.remove(position);
            self.add(Action::Retire(old));
        }
    }

    /// A controller is cut off during a change, and another one takes over.
    fn replace_controller(&mut self) {
        let kind = self.one_of(&[TroubleKind::DropRequests, TroubleKind::DropLink]);
        self.change_with(Some(kind));
        if self.lab.control() == Some(Control::Successive) {
            let letters = self.lab.administrators();
            let Some(next) = letters.chars().skip_while(|letter| *letter != self.administrators[0]).nth(1)
            else {
                return;
            };
            let old = std::mem::replace(&mut self.administrators[0], next);
            self.moves.push(Action::Retire(old).into());
        }
        match (self.random.random(), self.administrator()) {
            (true, Some(successor)) => self.begin(successor, Operation::Query, None),
            _ => self.change(),
        }
    }

    fn administrator(&mut self) -> Option<char> {
        let free =
            Vec::from_iter(self.administrators.iter().copied().filter(|one| !self.blocked.contains(one)));
        // A new controller finishes the change of another, so the order of their first operations matters.
        if self.random.random() { free.first().copied() } else { free.choose(&mut self.random).copied() }
    }

    fn change(&mut self) {
        // Only the controllers of lab 5 and the clerks of lab 4A are what their lab is about.
        let trouble = self.trouble().filter(|_| !self.lab.groups_hand_over());
        self.change_with(trouble);
    }

    fn change_with(&mut self, trouble: Option<TroubleKind>) {
        let Some(client) = self.administrator() else { return };
        let operation = self.next_change();
        let calls = match operation {
            _ if !self.lab.has_controllers() => 1,
            Operation::MoveShard { .. } => 10,
            _ => self.one_of(&[8, 24]),
        };
        let nth =
            if trouble == Some(TroubleKind::CopyRequests) { 1 } else { self.random.random_range(1..=calls) };
        self.begin(client, operation, trouble.map(|kind| Trouble { kind, nth }));
    }

    fn next_change(&mut self) -> Operation {
        let has_keys = self.lab.store != Store::None;
        let outsiders = Vec::from_iter(self.groups.iter().copied().filter(|id| !self.members.contains(id)));
        let may_leave = self.members.len() > usize::from(self.lab.has_controllers());
        // A shard can only move between two groups.
        let (joins, leaves) = match self.members.len() {
            0 => (12, 0),
            1 => (10, 2),
            _ if has_keys => (2, 3),
            _ => (5, 4),
        };
        let choice = self.random.random_range(0..12);
        if !has_keys && self.random.random_ratio(1, 6) {
            Operation::Query
        } else if !outsiders.is_empty() && (choice < joins || !may_leave) {
            let ids = self.some_of(&outsiders);
            self.members.extend(&ids);
            self.started
                .extend(Vec::from_iter(ids.iter().filter(|id| has_keys && !self.started.contains(id))));
            self.last_target = None;
            Operation::Join(ids)
        } else if may_leave && choice < joins + leaves {
            let ids = self.some_of(&self.members.clone());
            self.members.retain(|id| !ids.contains(id));
            self.last_target = None;
            Operation::Leave(ids)
        } else {
            let shard = if has_keys {
                self.one_of(self.keys).to_owned()
            } else {
                self.one_of(&[0, 4, 9]).to_string()
            };
            let others =
                Vec::from_iter(self.members.iter().copied().filter(|id| Some(*id) != self.last_target));
            let group = others.choose(&mut self.random).copied().unwrap_or(self.members[0]);
            self.last_target = Some(group);
            Operation::MoveShard { shard, group }
        }
    }

    /// One of these groups, or several if the lab allows that.
    fn some_of(&mut self, ids: &[u64]) -> Vec<u64> {
        let is_one = self.lab.has_controllers() || self.random.random_ratio(2, 3);
        let count = if is_one { 1 } else { self.random.random_range(1..=ids.len()) };
        let mut chosen = Vec::from_iter(ids.sample(&mut self.random, count).copied());
        chosen.sort_unstable();
        chosen
    }

    /// Ends all faults, and reads the state from one leader, or from two.
    fn finish(&mut self, may_elect: bool) {
        self.haste = 0.0;
        self.repairs.sort_by_key(|repair| *repair == Action::Release);
        let repairs = std::mem::take(&mut self.repairs);
        self.moves.extend(repairs.into_iter().map(Move::from));
        self.blocked.clear();
        if self.members.is_empty() && !self.lab.groups().is_empty() {
            self.change_with(None);
        }
        self.read_all();
        if may_elect && self.random.random() {
            let groups = if self.started.is_empty() {
                vec![None]
            } else {
                self.members.iter().copied().map(Some).collect()
            };
            groups.into_iter().for_each(|group| self.add(Action::Elect(group)));
            self.read_all();
        }
    }

    fn read_all(&mut self) {
        let reads = match self.lab.store {
            Store::None => vec![Operation::Query],
            Store::Submissions => vec![Operation::Submit(Submission::default())],
            _ => self.keys.iter().map(|key| Operation::Get { key: (*key).to_owned() }).collect(),
        };
        reads.into_iter().for_each(|read| self.begin(READER, read, None));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::play::language::Script;
    use crate::play::test_labs::{LAB_3A, LAB_4A, LAB_4B, LAB_5C, LAB_KV2, LAB_RSM4};

    #[test]
    fn the_text_of_every_walk_is_read_as_the_same_moves() {
        for lab in [LAB_3A, LAB_4A, LAB_4B, LAB_5C, LAB_KV2, LAB_RSM4] {
            let of_tests = (0..100).map(|seed| draw_for_test(lab, 6, seed));
            for walk in (0..500).map(|number| draw(lab, ALL, number)).chain(of_tests) {
                let text = walk.text("");
                let read = Script::parse("walk", &text, &[lab])
                    .unwrap_or_else(|why| panic!("{why}\n{text}"))
                    .scenario;
                assert_eq!((read.snapshots, read.moves), (walk.snapshots, walk.moves));
            }
        }
    }

    #[test]
    fn some_walks_of_a_test_begin_with_a_fault_and_some_with_an_operation() {
        let begins =
            |word| (0..20).any(|seed| draw_for_test(LAB_3A, 1, seed).moves[0].to_string().starts_with(word));
        assert!(begins("cut leader") && begins("append"));
    }

    /// A student who has not written snapshots or persistence yet must not be shown those.
    #[test]
    fn a_walk_has_only_the_faults_of_the_failed_run() {
        let has = |had, word| (0..200).any(|number| draw(LAB_4B, had, number).text("").contains(word));
        for word in ["snapshot", "restart", "crash", "cut", "elect", "drop", "hold", "copy"] {
            assert!(has(ALL, word) && !has(Ingredients::default(), word), "{word}");
        }
    }
}
