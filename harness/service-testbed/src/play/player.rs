//! [`Player`]: makes the moves of a scenario on a service, and demands that operations return.

use std::collections::BTreeSet;
use std::time::Duration;

use test_runner::events::{EventKind, Suspect};
use test_runner::{Violation, observe, rules};

use super::clients::{Begun, OperationResult, PlayedClients};
use super::lab::{CONTROLLER, Control, Lab, Service, Store};
use super::late_messages::LateMessages;
use super::moves::{
    Action, Change, Messages, Move, Operation, SNAPSHOT_BYTES, Submission, Trouble, TroubleKind,
};
use super::narrator::Narrator;
use super::sentences;
use super::servers::Servers;
use super::shards::Shards;
use super::wire::Wire;
use crate::limits::{LEADER, RAFT_STATE};
use crate::{AnyServer, PATIENCE, Testbed};

/// No move begins or sleeps later. It may take the time of an operation, and a run must end within 120 s.
const LAST_MOVE: Duration = Duration::from_secs(70);
/// The clerk whose writes fill the log for the move `snapshot`.
const FILLER: char = 'S';
/// How many writes fill the log once more, if one long value has not caused snapshots. A service may look at the size
/// of its log only after every few commands.
const SHORT_WRITES: usize = 25;
/// Time between two looks for leaders.
const TICK: Duration = Duration::from_millis(25);
/// Time for a heartbeat, by which followers learn of a leader and of its commit index.
const HEARTBEAT: Duration = Duration::from_millis(150);
/// How long an operation that need not return may take to find a leader.
const SEARCH_MAX: Duration = Duration::from_millis(1500);
/// The least and the most time for the hand-overs that a change causes. Groups poll about ten times a second.
const HAND_OVER: [Duration; 2] = [Duration::from_millis(400), Duration::from_secs(2)];

pub(super) struct Player<'a> {
    lab: Lab,
    testbed: &'a Testbed<AnyServer>,
    wire: Wire,
    pub(super) servers: Servers,
    clients: PlayedClients<'a>,
    shards: Shards,
    late: LateMessages<'a>,
    pub(super) narrator: Narrator,
    /// The time in which an operation must return.
    patience: Duration,
    /// The operations that need not have returned when their moves ended, and still need not. Some have returned all
    /// the same, but might not with other code.
    in_doubt: Vec<(char, Operation)>,
    /// The controller that began the last operation.
    controller: Option<char>,
}

/// An operation that has not returned, although nothing prevented it.
pub(super) struct Hang(char);

impl<'a> Player<'a> {
    /// Takes control of the network, and waits for the first leaders.
    pub(super) fn new(lab: Lab, service: &'a Service, patience: Duration) -> Player<'a> {
        let testbed = &service.testbed;
        // A server that was cut off cannot trim its log.
        testbed.expect_partitions();
        let wire = Wire::control(testbed, lab);
        let mut player = Player {
            lab,
            testbed,
            servers: Servers::new(testbed, &wire),
            clients: PlayedClients::new(lab, service),
            shards: Shards::new(lab, service.configuration.clone()),
            late: LateMessages::new(testbed, &wire),
            narrator: Narrator::new(testbed),
            wire,
            patience,
            in_doubt: Vec::new(),
            controller: None,
        };
        player.await_leaders();
        player.pass(if lab.groups_hand_over() { HAND_OVER[0] } else { HEARTBEAT });
        player
    }

    /// Lets the report and the page describe the moves.
    pub(super) fn publish_moves(&self) {
        self.narrator.publish(&self.wire);
    }

    /// The servers that a move acts on. The error says why the move cannot be made now. This does not affect the run.
    pub(super) fn resolve(&self, one: &Move) -> Result<Vec<usize>, String> {
        let servers = &self.servers;
        let sleep = if let Action::Sleep(time) = one.action { time } else { Duration::ZERO };
        let is_late = self.testbed.elapsed() + sleep + one.then.unwrap_or_default() > LAST_MOVE;
        observe(|| match one.action {
            _ if is_late => Err(format!("the moves may take at most {} s", LAST_MOVE.as_secs())),
            Action::Begin { client, ref operation, trouble } => {
                self.may_begin(client, operation)?;
                self.callee(operation, trouble.map(|trouble| trouble.kind))
            }
            Action::Cut(role, group) | Action::Crash(role, group) | Action::Restart(role, group) => {
                servers.with_role(role, servers.id(group))
            }
            Action::JoinAll => Ok(servers.cut()),
            Action::RestartDown => Ok(servers.down()),
            Action::Elect(group) => servers.next_leader(servers.id(group)).map(|server| vec![server]),
            Action::Snapshot(group) => {
                self.filler_key(servers.id(group)).map(|_| servers.healthy(servers.id(group)))
            }
            Action::Retire(client) if self.lab.control() == Some(Control::Single) && client == 'X' => {
                Err(format!("the controller of lab {} never dies", self.lab.name))
            }
            _ => Ok(Vec::new()),
        })
    }

    /// The server on which a `submit` is called. The clerk of a store chooses its servers itself.
    fn callee(&self, operation: &Operation, trouble: Option<TroubleKind>) -> Result<Vec<usize>, String> {
        match operation {
            Operation::Submit(_) => {
                Ok(vec![self.servers.for_submit(trouble == Some(TroubleKind::ReachMinority))?])
            }
            _ => Ok(Vec::new()),
        }
    }

    fn may_begin(&self, client: char, operation: &Operation) -> Result<(), String> {
        let name = |client| self.clients.thread(client);
        if self.clients.retired.contains(&client) {
            return Err(format!("{} has retired", name(client)));
        }
        if self.clients.busy.contains_key(&client) {
            return Err(format!("the last operation of {} has not returned", name(client)));
        }
        if self.lab.control() == Some(Control::Successive) && operation.key().is_none() {
            let running = self.controller.unwrap_or('X');
            if client != running && !self.clients.retired.contains(&running) {
                return Err(format!(
                    "lab {} has one controller at a time: first `retire {running}`",
                    self.lab.name
                ));
            }
        }
        operation.change(&self.lab).map_or(Ok(()), |change| self.shards.allows(&change))
    }

    /// Whether a move would do nothing, or might be impossible with other code. A walk leaves such moves out.
    pub(super) fn is_pointless(&self, action: &Action, servers: &[usize]) -> bool {
        observe(|| match action {
            Action::Begin { client, operation, .. } => {
                let stays = matches!(operation.change(&self.lab), Some(Change::Move(shard, id))
                    if self.shards.owner(shard) == Some(id));
                stays || self.in_doubt.iter().any(|(other, _)| other == client)
            }
            Action::JoinAll | Action::RestartDown => servers.is_empty(),
            Action::Release => !self.late.are_waiting(),
            Action::Retire(client) => !self.clients.exists(*client) && !self.lab.is_controller(*client),
            _ => false,
        })
    }

    /// Makes a move on the servers that [`resolve`](Player::resolve) has named.
    pub(super) fn make(&mut self, one: &Move, servers: &[usize]) -> Result<(), Hang> {
        let action = match &one.action {
            Action::Begin { client, operation, trouble } => Action::Begin {
                client: *client,
                operation: self.clients.completed(operation, servers),
                trouble: *trouble,
            },
            other => other.clone(),
        };
        observe(|| {
            let client = if let Action::Begin { client, .. } = action {
                Some(self.clients.endpoint(client))
            } else {
                None
            };
            self.narrator.move_begins(
                one,
                &action,
                client,
                sentences::of_move(&self.lab, &action, servers),
                servers,
            );
        });
        self.act(&action, servers, one.then.is_none())?;
        self.narrator.cut_links_are(|| self.servers.cut_links());
        match one.then {
            Some(time) => self.pass(time),
            None => self.settle(&action)?,
        }
        let doubts = std::mem::take(&mut self.in_doubt);
        self.in_doubt =
            doubts.into_iter().filter(|(client, operation)| !self.must_return(*client, operation)).collect();
        Ok(())
    }

    fn act(&mut self, action: &Action, servers: &[usize], settles: bool) -> Result<(), Hang> {
        match *action {
            Action::Begin { client, ref operation, trouble } => {
                self.begin(client, operation, trouble, settles)
            }
            Action::Cut(..) => self.servers.cut_off(servers),
            Action::JoinAll => self.servers.join_all(),
            Action::Crash(..) => self.servers.crash(servers),
            Action::Restart(..) => {
                self.servers.crash(servers);
                self.servers.start(servers);
            }
            Action::RestartDown => self.servers.start(servers),
            Action::Elect(group) => {
                self.testbed.note_fault();
                if !self.servers.elect(self.servers.id(group), servers[0]) {
                    self.narrator.add_effect(|| sentences::not_elected(servers[0]));
                }
            }
            Action::Snapshot(group) => return self.fill_log(self.servers.id(group), servers),
            Action::Filter(filter) => self.wire.with(|links| links.filters.push(filter)),
            Action::Calm(client) => {
                let client = client.map(|client| self.clients.endpoint(client));
                self.wire.with(|links| links.calm(client.as_deref()));
            }
            Action::Release => {
                let redirected = self.late.release(&self.servers);
                if !redirected.is_empty() {
                    self.narrator.add_effect(|| sentences::of_redirection(&redirected));
                }
            }
            Action::Retire(client) => {
                let endpoint = self.clients.endpoint(client);
                // An idle clerk may still say goodbye when it is dropped.
                self.clients.retire(client);
                self.shards.retire(client);
                self.wire.with(|links| links.retire(&endpoint));
            }
            Action::Sleep(time) => self.pass(time),
        }
        Ok(())
    }

    fn begin(&mut self, client: char, operation: &Operation, trouble: Option<Trouble>, settles: bool) {
        let (change, is_of_configuration) = (operation.change(&self.lab), operation.is_of_configuration());
        if let Operation::Join(ids) = operation {
            let is_new = |id: &&u64| self.lab.groups().contains(id) && !self.servers.is_started(**id);
            let new = Vec::from_iter(ids.iter().filter(is_new).flat_map(|id| self.servers.members(*id)));
            if !new.is_empty() {
                self.servers.start(&new);
                self.await_leaders();
            }
        }
        if is_of_configuration {
            self.shards.begin(client, change, trouble.is_some_and(|trouble| trouble.kind.holds()));
            self.controller = Some(client);
        }
        let (endpoint, number) = (self.clients.endpoint(client), self.narrator.number());
        if operation.key().is_none() {
            // This is no operation of the history, so the page learns of it as an activity.
            observe(|| self.testbed.begin_activity(&endpoint, &sentences::call(&self.lab, operation)));
        }
        self.wire.with(|links| links.begin(&endpoint, number, trouble, is_of_configuration));
        let may_be_cut_off = trouble.is_some_and(|trouble| trouble.kind.cuts_client_off());
        let is_alone = settles && !may_be_cut_off && self.must_return(client, operation);
        let configuration = self.shards.latest.number;
        self.clients.begin(client, Begun { operation: operation.clone(), configuration, is_alone });
        self.in_doubt.push((client, operation.clone()));
    }

    /// Writes a long value, and then short ones, until these servers have new snapshots. Fails the run if their logs
    /// outgrow the limit.
    fn fill_log(&mut self, id: u64, servers: &[usize]) -> Result<(), Hang> {
        let testbed = self.testbed;
        let snapshot = |server: &usize| testbed.cluster().disk(*server).shared_snapshot();
        let before = Vec::from_iter(servers.iter().map(snapshot));
        let key = self.filler_key(id).unwrap_or_default();
        for round in 0..=RAFT_STATE.amount() {
            let writes = if round == 0 { 1 } else { SHORT_WRITES };
            for write in 0..writes {
                let padding = SNAPSHOT_BYTES / writes;
                let operation = if self.lab.store == Store::Submissions {
                    Operation::Submit(Submission { padding, ..Submission::default() })
                } else {
                    let value = format!("{}.{round}.{write}{}", self.narrator.number(), "-".repeat(padding));
                    Operation::Put { key: key.clone(), value, version: None }
                };
                let Ok(callee) = self.callee(&operation, None) else { return Ok(()) };
                let operation = self.clients.completed(&operation, &callee);
                self.begin(
                    FILLER,
                    &operation,
                    Some(Trouble { kind: TroubleKind::ReachMajority, nth: 1 }),
                    true,
                );
                self.await_operations()?;
            }
            self.pass(2 * HEARTBEAT);
            if servers.iter().map(snapshot).zip(&before).all(|(now, before)| now != *before) {
                return Ok(());
            }
        }
        servers.iter().for_each(|server| testbed.check_log_trimmed(*server, Some(SNAPSHOT_BYTES)));
        Ok(())
    }

    /// A key that this group serves, for the writes that fill its log.
    fn filler_key(&self, id: u64) -> Result<String, String> {
        // One lab takes the shard from the first letter. The last letters are the rarest among the keys of scenarios.
        let mut keys =
            ('a'..='z').rev().flat_map(|first| (0..9).map(move |last| format!("{first}-fill-{last}")));
        let is_its =
            |key: &String| self.shard_of(key).is_none_or(|shard| self.shards.owner(shard) == Some(id));
        let key = keys.find(|key| is_its(key) && self.is_served(key));
        key.ok_or_else(|| "the group serves no key now, so nothing can fill its log".to_owned())
    }

    fn shard_of(&self, key: &str) -> Option<usize> {
        self.lab.sharding.map(|sharding| (sharding.shard_of)(key))
    }

    /// Whether a correct service answers this operation of a client, if the present faults last.
    fn must_return(&self, client: char, operation: &Operation) -> bool {
        if let Operation::Submit(Submission { server, .. }) = operation {
            return self.servers.all_have_majorities() && !self.servers.cut().contains(server);
        }
        let endpoint = self.clients.endpoint(client);
        let is_available = match operation.key() {
            Some(key) => self.is_served(key),
            // A group that has left may be switched off.
            None if self.lab.has_controllers() => {
                self.shards.groups().into_iter().all(|id| self.servers.has_majority(id))
            }
            None => self.servers.has_majority(CONTROLLER),
        };
        is_available && !self.wire.with(|links| links.blocks(&endpoint))
    }

    /// Whether the guide demands that a key is served now. Where that depends on the design, it is not demanded.
    pub(super) fn is_served(&self, key: &str) -> bool {
        let (servers, shards) = (&self.servers, &self.shards);
        let Some(shard) = self.shard_of(key) else { return servers.all_have_majorities() };
        let Some(owner) = shards.owner(shard) else { return false };
        let stays_at_owner = servers.has_majority(owner) && !shards.may_move(shard);
        if self.lab.has_controllers() {
            return stays_at_owner;
        }
        let stops = |messages: &[Messages]| self.wire.with(|links| links.stops(messages));
        let can_hand_over = servers.all_have_majorities()
            && !stops(&[Messages::Requests, Messages::Replies])
            && !shards.may_lose_groups();
        servers.has_majority(CONTROLLER)
            && !stops(&[Messages::Queries])
            && (can_hand_over || stays_at_owner && shards.has_arrived(shard))
    }

    /// Waits until the service has done all that it can do after a move.
    fn settle(&mut self, action: &Action) -> Result<(), Hang> {
        let configuration = self.shards.latest.number;
        self.await_leaders();
        self.await_operations()?;
        let is_unblocked =
            matches!(action, Action::Calm(None) | Action::JoinAll | Action::RestartDown | Action::Release);
        if self.lab.groups_hand_over() && (is_unblocked || self.shards.latest.number != configuration) {
            self.await_hand_overs();
        }
        match *action {
            Action::Begin { operation: Operation::Submit(_), .. } => self.pass(HEARTBEAT / 3),
            Action::Begin { client, .. } if self.clients.busy.contains_key(&client) => {
                let endpoint = self.clients.endpoint(client);
                self.wait(SEARCH_MAX, |player| player.wire.with(|links| links.has_asked_leader(&endpoint)));
                self.pass(HEARTBEAT / 3);
            }
            Action::Begin { .. } | Action::Snapshot(_) | Action::Filter(_) | Action::Sleep(_) => {}
            _ => self.pass(HEARTBEAT),
        }
        Ok(())
    }

    /// A group without a leader shows in the operations that wait for it.
    fn await_leaders(&mut self) {
        self.wait(LEADER.duration(), |Player { servers, .. }| {
            servers.groups().into_iter().all(|id| !servers.has_majority(id) || servers.leader(id).is_some())
        });
    }

    fn await_operations(&mut self) -> Result<(), Hang> {
        let due = |player: &Player<'_>| {
            let mut busy = player.clients.busy.iter();
            busy.find(|(client, busy)| player.must_return(**client, &busy.begun.operation))
                .map(|(client, _)| *client)
        };
        // The return of a change can make further operations due, so each gets its own time.
        while let Some(client) = due(self) {
            if !self.wait(self.patience, |player| due(player) != Some(client)) {
                return Err(Hang(client));
            }
        }
        Ok(())
    }

    fn await_hand_overs(&mut self) {
        let [least, most] = HAND_OVER;
        self.pass(least);
        self.wait(most - least, |player| {
            player.wire.with(|links| {
                links.stops(&[Messages::Requests, Messages::Replies])
                    || links.last_hand_over + 2 * HEARTBEAT < test_runner::now()
            })
        });
    }

    pub(super) fn pass(&mut self, time: Duration) {
        self.wait(time, |_| false);
    }

    /// Lets the service run until `is_done`, or for `limit`. Returns whether it is done.
    pub(super) fn wait(&mut self, limit: Duration, is_done: impl Fn(&Self) -> bool) -> bool {
        let end = self.testbed.elapsed() + limit;
        loop {
            // The suite's watchdog does not know which operations a fault keeps waiting, so it must not count.
            self.testbed.note_fault();
            self.servers.look_for_leaders();
            self.take_results();
            let (is_done, left) = (is_done(self), end.saturating_sub(self.testbed.elapsed()));
            if is_done || left.is_zero() {
                return is_done;
            }
            self.testbed.wait_until(left.min(TICK), || self.clients.has_finished().then_some(()));
        }
    }

    fn take_results(&mut self) {
        while let Some((client, Begun { operation, configuration, .. }, returned)) =
            self.clients.take_finished()
        {
            let endpoint = self.clients.endpoint(client);
            if operation.key().is_none() {
                observe(|| self.testbed.end_activity(&endpoint));
            }
            let name = || sentences::operation_of(&self.lab, client, &operation);
            match returned {
                OperationResult::OfKey(_) => {
                    let shard = operation.key().and_then(|key| self.shard_of(key));
                    let group = self.wire.with(|links| links.only_replier(&endpoint));
                    if let Some((shard, group)) = shard.zip(group) {
                        self.shards.note_answer(shard, group, configuration);
                    }
                }
                OperationResult::Submitted(_) if client == FILLER => {}
                OperationResult::Submitted(result) => {
                    self.narrator.add_effect(|| sentences::submit_ends(&name(), result.as_deref()));
                }
                OperationResult::OfConfiguration(refusal, seen) => {
                    let can_lose = self.lab.has_controllers() && !matches!(operation, Operation::Query);
                    let result = refusal.as_deref().or(can_lose.then_some("Ok"));
                    self.narrator.add_effect(|| sentences::change_returns(&name(), result, &seen));
                    if let Err((rule, why)) = self.shards.end(client, refusal.as_deref(), &seen) {
                        self.testbed.fail_under(rule, format!("{} {why}", name().english));
                    }
                }
            }
        }
    }

    /// Fails the run because of an operation that has not returned.
    pub(super) fn fail(&self, Hang(client): Hang) -> ! {
        let operation = &self.clients.busy[&client].begun.operation;
        let (rule, although) = match operation.key().map(|key| self.shard_of(key)) {
            _ if !self.lab.is_replicated => (&rules::CLERKS_ANSWERED, "it reaches the server".to_owned()),
            None if self.lab.store == Store::Submissions => {
                (&rules::CLERKS_ANSWERED, "its server reaches a majority".to_owned())
            }
            None if self.lab.has_controllers() => {
                (&rules::CHANGES_FINISH, "each group of the configuration has a majority".to_owned())
            }
            Some(Some(shard)) => {
                let rule =
                    if self.lab.has_controllers() { &rules::CLERKS_ANSWERED } else { &rules::SHARDS_SERVED };
                let (number, owner) =
                    (self.shards.latest.number, self.shards.owner(shard).unwrap_or_default());
                (
                    rule,
                    format!(
                        "configuration {number} gives shard {shard} to group {owner}, which has a majority"
                    ),
                )
            }
            None if !self.lab.groups().is_empty() => {
                (&rules::CLERKS_ANSWERED, "it reaches a majority of the controller's servers".to_owned())
            }
            _ => (&rules::CLERKS_ANSWERED, "it reaches a majority of the servers".to_owned()),
        };
        let (name, seconds) =
            (sentences::operation_of(&self.lab, client, operation).english, self.patience.as_secs());
        let mut text = format!("{name} has not returned within {seconds} s, although {although}");
        if self.patience < PATIENCE {
            // The search shows such a run only after one with the whole time has failed alike.
            text += &format!(". It also fails with the whole {} s", PATIENCE.as_secs());
        }
        let endpoint = self.clients.endpoint(client);
        let began = self.testbed.events(|events| {
            let is_its =
                |what: &EventKind| matches!(what, EventKind::Call { client, .. } if *client == endpoint);
            events.kept().rev().find(|event| is_its(&event.what)).map(|event| event.number)
        });
        self.testbed.suspect(&Suspect::Waiting(match operation {
            Operation::Submit(submission) => submission.thread(),
            _ => self.clients.thread(client),
        }));
        self.testbed.fail_under(rule, Violation::new(text).shown_by(began))
    }

    /// The servers, the configuration and the waiting operations, for the prompt of `cargo lab play`.
    pub(super) fn describe(&self) -> String {
        let (cut, down) = (self.servers.cut(), self.servers.down());
        let leaders: BTreeSet<usize> = self.wire.with(|links| links.leaders.clone());
        let server = |server: usize| {
            let role = match (down.contains(&server), leaders.contains(&server)) {
                (true, _) => "is down",
                (false, true) => "leads",
                (false, false) => "runs",
            };
            format!("server {server} {role}{}", if cut.contains(&server) { " (cut off)" } else { "" })
        };
        let mut lines = vec![format!("after {}:", test_runner::seconds(self.testbed.elapsed()))];
        for id in self.servers.groups() {
            let name = match id {
                _ if self.lab.groups().is_empty() => String::new(),
                CONTROLLER => "controller: ".to_owned(),
                _ => format!("group {id}: "),
            };
            lines
                .push(format!("  {name}{}", Vec::from_iter(self.servers.members(id).map(server)).join(", ")));
        }
        let configuration = || sentences::of_configuration(&self.shards.latest).english;
        lines.extend(self.lab.sharding.map(|_| format!("  {}", configuration())));
        for (client, busy) in &self.clients.busy {
            lines.push(format!(
                "  {} waits",
                sentences::operation_of(&self.lab, *client, &busy.begun.operation).english
            ));
        }
        lines.extend(self.late.are_waiting().then(|| "  messages are held until `release`".to_owned()));
        lines.into_iter().map(|line| line + "\n").collect()
    }
}
