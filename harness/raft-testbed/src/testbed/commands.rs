//! Gives commands to servers, and waits until they are applied.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::time::Duration;

use labnode::{NotLeader, Start, State};
use test_runner::events::{Content, Number};
use test_runner::{Applied, Violation, count, rules, servers, show};

use super::{Net, Testbed};
use crate::limits::{AGREE, APPLY, RECOVERY};

/// A leader that has accepted four attempts has led for 8 s of the 10 s of [`AGREE`].
const STEADY_ATTEMPTS: usize = 4;

/// A command that was not applied within [`AGREE`].
struct NoAgreement {
    text: String,
    /// The leader and the term of each attempt.
    attempts: Vec<(usize, u64)>,
}

/// How far the servers are with one command.
#[derive(Clone, Debug)]
pub(crate) struct ApplyProgress {
    /// The running servers that have applied the command since they started.
    pub(crate) appliers: Vec<usize>,
    /// The last index that each server has applied since it started. `None` for a crashed server.
    pub(crate) last_applied: Vec<Option<u64>>,
}

impl Testbed {
    /// Gives a command to a server. For a crashed server the answer is `NotLeader`.
    #[track_caller]
    pub fn start(&self, server: usize, command: impl Display) -> Result<Start, NotLeader> {
        self.start_bytes(server, command.to_string().as_bytes())
    }

    /// Like [`start`](Testbed::start), for a command that need not be text.
    #[track_caller]
    pub fn start_bytes(&self, server: usize, command: &[u8]) -> Result<Start, NotLeader> {
        self.base.check_on();
        let (node, incarnation) = self.cluster().node(server).ok_or(NotLeader)?;
        let start = self.cluster().offer(&incarnation, command, || node.raft.start(command.to_vec()))?;
        self.check_under(&rules::START_AND_STATE, start.index > 0, || {
            let shown = show(command);
            Violation::new(format!(
                "server {server} put {shown} at index 0, but the first index is 1 (figure 2, log[])"
            ))
            .server(server)
        });
        // Ignore answers from threads of a server that has crashed.
        if incarnation.is_alive() {
            self.note_leader(server, start.term);
        }
        Ok(start)
    }

    /// Gives a command to the leader, for a test that needs the leader to keep its term. Returns an error if
    /// it is no longer the leader. Fails if its answer contradicts its own state just before and after.
    #[track_caller]
    pub fn start_steadily(&self, leader: usize, command: impl Display) -> Result<Start, String> {
        let before = self.state(leader);
        let answer = self.start(leader, command);
        let after = self.state(leader);
        if let (Some(before), Some(after)) = (before, after) {
            if let Some(contradiction) = contradiction(leader, before, answer, after) {
                let violation = Violation::new(contradiction).server(leader).term(after.term);
                self.fail_under(&rules::START_AND_STATE, violation);
            }
        }
        answer.map_err(|NotLeader| format!("server {leader} is no longer the leader"))
    }

    /// Gives a command to the leader. Fails if the leader does not accept it.
    #[track_caller]
    pub fn start_on_leader(&self, leader: usize, command: impl Display) -> Start {
        let command = command.to_string();
        match self.start(leader, &command) {
            Ok(start) => start,
            Err(NotLeader) => {
                if !test_runner::is_simulated() {
                    // The answer shows whether the leader has stepped down, which a busy machine can explain.
                    self.state(leader);
                }
                let text =
                    format!("server {leader} had just said that it leads, but `start` refused `{command}`");
                self.fail(Violation::new(text).server(leader))
            }
        }
    }

    /// Gives a command to the current leader and waits until `expected` living servers have applied it.
    /// Returns its index. Fails if an accepted command is not applied within [`APPLY`], or if no server accepts it
    /// within [`AGREE`].
    ///
    /// The first demand lapses with the leader's term, if the test has caused a fault or the first election was not
    /// over yet. The next leader then gets the command again. So compare later indexes with
    /// [`index_of_command`](Testbed::index_of_command).
    #[track_caller]
    pub fn one(&self, command: impl Display, expected: usize) -> u64 {
        self.agree(&command.to_string(), expected, false)
    }

    /// Like [`one`](Testbed::one), but repeats a command that was accepted and not applied, within [`AGREE`].
    /// For phases in which leaders may be deposed. The command may be applied more than once.
    #[track_caller]
    pub fn one_retry(&self, command: impl Display, expected: usize) -> u64 {
        self.agree(&command.to_string(), expected, true)
    }

    /// Like [`one_retry`](Testbed::one_retry), on a network that is bad enough to depose correct leaders. The demand
    /// lapses unless one leader has kept its term, and has still not found where a follower's log matches. From there
    /// on, our delays set the pace of a leader that sends small batches. After a lapse the run warns, and demands the
    /// agreement on a reliable network.
    ///
    /// A solution can cause the lapse by itself. So after it, `instead` checks on the reliable network what the
    /// agreement was to show.
    #[track_caller]
    pub fn one_despite_faults_or(
        &self,
        command: impl Display,
        expected: usize,
        instead: impl FnOnce(),
    ) -> u64 {
        let command = command.to_string();
        let NoAgreement { text, attempts } = match self.try_agree(&command, expected, true) {
            Ok(index) => return index,
            Err(no_agreement) => no_agreement,
        };
        let is_steady = attempts.last().is_some_and(|&(leader, term)| {
            attempts.ends_with(&[(leader, term); STEADY_ATTEMPTS]) && self.leads_term(leader, term)
        });
        let is_catching_up = attempts.last().is_some_and(|&(leader, _)| self.has_matched_all(leader));
        self.check_under(&rules::NO_AGREEMENT, !is_steady || is_catching_up, || text);
        self.phase("the faults have prevented an agreement, so the network becomes reliable");
        self.set_net(Net::Reliable);
        let index = self.agree(&command, expected, true);
        instead();
        let (reason, advice) = match is_steady {
            true => (
                "the followers caught up too slowly",
                "few entries in a message, or late replies that are ignored",
            ),
            false => ("no leader lasted long enough", "no heartbeats while a reply is late"),
        };
        self.warn(format!(
            "on a bad network, {reason} for an agreement within {AGREE}, which fails MIT's own test. Usual cause: \
             {advice}"
        ));
        index
    }

    /// Whether every other server has acknowledged entries to this leader in its term.
    fn has_matched_all(&self, leader: usize) -> bool {
        let matched = self.events(|events| {
            let cluster_state = events.cluster_state();
            let progress = cluster_state.servers.get(leader).into_iter().flat_map(|server| &server.progress);
            progress.filter(|follower| follower.matched > 0).count()
        });
        matched + 1 >= self.all().count()
    }

    /// The index for the test's next command, if that is number `number`, counted from 1. The two are equal unless
    /// [`one`](Testbed::one) has repeated a command, and the log has kept both entries.
    pub fn index_of_command(&self, number: u64) -> u64 {
        number + *self.repeats.lock()
    }

    /// Like [`one`](Testbed::one), and fails if the command is not at `index`, not counting repeated commands.
    #[track_caller]
    pub fn one_at(&self, index: u64, command: impl Display, expected: usize) {
        let command = command.to_string();
        let got = self.one(&command, expected);
        let index = self.index_of_command(index);
        self.check_under(&rules::START_AND_STATE, got == index, || {
            format!(
                "{} was applied at index {got}, expected index {index}\n\
                 this test is about: the log contains only the commands given to `start`, from index 1 on",
                show(command.as_bytes())
            )
        });
    }

    #[track_caller]
    fn agree(&self, command: &str, expected: usize, retry: bool) -> u64 {
        match self.try_agree(command, expected, retry) {
            Ok(index) => index,
            Err(NoAgreement { text, .. }) => self.fail_under(&rules::NO_AGREEMENT, text),
        }
    }

    /// Without `retry`, this fails the run if an attempt does not succeed although its term has lasted.
    #[track_caller]
    fn try_agree(&self, command: &str, expected: usize, retry: bool) -> Result<u64, NoAgreement> {
        let shown = show(command.as_bytes());
        let agreement = self.demand(AGREE);
        let mut server = 0;
        let (mut attempts, mut lapsed) = (Vec::new(), Vec::new());
        let mut last_attempt = "every connected server said that it was not the leader".to_string();
        while !agreement.is_overdue() {
            let offered = self.events(|events| events.next());
            let Some((leader, start)) = self.offer(&mut server, command) else {
                self.sleep(Duration::from_millis(50));
                continue;
            };
            let accepted =
                format!("server {leader} accepted it at index {} in term {}", start.index, start.term);
            let applied = || {
                let applied = self.cluster().applied().lock();
                match applied.command(start.index) {
                    Some(other) if other != command.as_bytes() => (!retry).then_some(false),
                    _ => (applied.living(start.index).len() >= expected).then_some(true),
                }
            };
            let outcome = if retry {
                self.base.wait_until(APPLY.duration(), applied)
            } else {
                let demand = self.demand(APPLY);
                demand.wait_until(applied).inspect(|_| demand.met())
            };
            if outcome == Some(true) {
                agreement.met();
                self.count_repeats(command, &lapsed, start.index);
                self.look_if_calm(start.index);
                return Ok(start.index);
            }
            let fate = fate(&self.cluster().applied().lock(), start.index, command.as_bytes());
            attempts.push((leader, start.term));
            last_attempt = format!("{accepted}, but {fate}");
            if retry {
                continue;
            }
            let has_lapsed = self.connected_states().iter().any(|(_, state)| state.term > start.term);
            self.check_under(&rules::NO_AGREEMENT, has_lapsed, || {
                let what = match outcome {
                    Some(_) => "was not applied at its index".to_owned(),
                    None => format!("was not applied by {} within {APPLY}", count(expected, "server")),
                };
                // The report selects its events by the leader, the index and the term.
                let violation = Violation::new(format!("{shown} {what}: {last_attempt}"));
                violation.server(leader).index(start.index).term(start.term)
            });
            let is_disturbed = self.elections.lock().is_disturbed();
            if !is_disturbed && self.was_followed_by_all(start.term, offered) {
                let text = format!(
                    "`state` returned a later term although nothing failed, and all servers had accepted the leader's \
                     AppendEntries. {shown} was not applied by {}: {last_attempt}",
                    count(expected, "server")
                );
                self.fail_if_virtual(
                    &rules::ELECTION_TIMEOUT,
                    Violation::new(text).server(leader).term(start.term),
                );
            }
            lapsed.push(start.index);
        }
        let text = format!(
            "{shown} was not applied by {} within {AGREE} (accepted {}): {last_attempt}",
            count(expected, "server"),
            count(attempts.len(), "time")
        );
        Err(NoAgreement { text, attempts })
    }

    /// Whether every follower had accepted an AppendEntries of `term` before the event `before`. Until then, a correct
    /// server's election timeout may still expire.
    fn was_followed_by_all(&self, term: u64, before: Number) -> bool {
        let followers = self.events(|events| {
            let earlier = events.kept().take_while(|event| event.number < before);
            let answers = earlier.filter_map(|event| event.seen().answer);
            let accepted = answers.filter(|answer| match (answer.request, answer.reply) {
                (Content::AppendEntries(request), Content::AppendEntriesReply(reply)) => {
                    request.term == term && reply.success
                }
                _ => false,
            });
            BTreeSet::from_iter(accepted.map(|answer| answer.from.server)).len()
        });
        followers + 1 >= self.servers()
    }

    /// Counts the indexes of `lapsed` attempts at which `command` was applied after all, before the index `last`.
    fn count_repeats(&self, command: &str, lapsed: &[u64], last: u64) {
        for (position, &index) in lapsed.iter().enumerate() {
            let is_additional = index < last && !lapsed[..position].contains(&index);
            if is_additional && self.applied_anywhere(index).as_deref() == Some(command) {
                *self.repeats.lock() += 1;
            }
        }
    }

    /// Offers a command to the connected servers, beginning with the one after `last`, until a server accepts
    /// it.
    #[track_caller]
    fn offer(&self, last: &mut usize, command: &str) -> Option<(usize, Start)> {
        for _ in self.all() {
            *last = self.after(*last, 1);
            if self.is_connected(*last) {
                if let Ok(start) = self.start(*last, command) {
                    return Some((*last, start));
                }
            }
        }
        None
    }

    /// Once all servers have applied `index`, records their terms for the check against needless elections.
    #[track_caller]
    fn look_if_calm(&self, index: u64) {
        let by_all = self.cluster().applied().lock().living(index).len() == self.servers();
        if by_all && self.elections.lock().wants_look() {
            let states = self.connected_states();
            self.elections.lock().look(&states);
        }
    }

    /// The command that any server, dead or alive, has applied at `index`.
    pub fn applied_anywhere(&self, index: u64) -> Option<String> {
        let applied = self.cluster().applied().lock();
        applied.command(index).map(|command| String::from_utf8_lossy(command).into_owned())
    }

    /// Whether any server has ever applied this command.
    pub fn was_applied(&self, command: &[u8]) -> bool {
        self.cluster().applied().lock().index_of(command).is_some()
    }

    /// The living servers that have applied this command.
    pub fn appliers_of(&self, command: &[u8]) -> Vec<usize> {
        self.apply_progress(command).appliers
    }

    pub(crate) fn apply_progress(&self, command: &[u8]) -> ApplyProgress {
        let servers = self.all();
        let applied = self.cluster().applied().lock();
        ApplyProgress {
            appliers: applied.index_of(command).map_or(Vec::new(), |index| applied.living(index)),
            last_applied: servers.map(|server| applied.last(server)).collect(),
        }
    }

    /// The highest index that any server has ever applied.
    pub fn highest_applied(&self) -> u64 {
        self.cluster().applied().lock().highest()
    }

    /// Fails if any server, dead or alive, connected or not, has ever applied `index`.
    #[track_caller]
    pub fn check_applied_nowhere(&self, index: u64) {
        let violation = too_early(&self.cluster().applied().lock(), index);
        if let Some(violation) = violation {
            self.fail_under(&rules::COMMIT, Violation::new(violation).index(index));
        }
    }

    /// Waits until `expected` living servers have applied `index`, and returns the command there. Fails after
    /// [`RECOVERY`].
    #[track_caller]
    pub fn wait(&self, index: u64, expected: usize) -> String {
        match self.wait_while(index, expected, || Ok(())) {
            Ok(command) => command,
            Err(why) => self.fail(why),
        }
    }

    /// Like [`wait`](Testbed::wait), but returns an error when a living server is in a later term than `term`.
    /// The error names that server.
    #[track_caller]
    pub fn wait_in_term(&self, index: u64, expected: usize, term: u64) -> Result<String, String> {
        self.wait_while(index, expected, || {
            let states = self.all().filter_map(|server| Some((server, self.state(server)?)));
            match states.max_by_key(|(_, state)| state.term).filter(|(_, state)| state.term > term) {
                None => Ok(()),
                Some((server, state)) => Err(format!(
                    "server {server} moved on to term {} before {} had applied index {index} from term {term}",
                    state.term,
                    count(expected, "server")
                )),
            }
        })
    }

    #[track_caller]
    fn wait_while(
        &self,
        index: u64,
        expected: usize,
        go_on: impl Fn() -> Result<(), String>,
    ) -> Result<String, String> {
        self.check(index > 0, || "the test waits for index 0, but the first index is 1".to_string());
        let living = || self.cluster().applied().lock().living(index);
        let mut pause = Duration::from_millis(10);
        let demand = self.demand(RECOVERY);
        while !demand.is_overdue() {
            let enough = || self.applied_anywhere(index).filter(|_| living().len() >= expected);
            if let Some(command) = self.base.wait_until(pause, enough) {
                demand.met();
                return Ok(command);
            }
            go_on()?;
            if pause < Duration::from_secs(1) {
                pause *= 2;
            }
        }
        self.fail_under(
            &rules::NO_AGREEMENT,
            Violation::new(format!(
                "index {index} was not applied by {} within {RECOVERY}. Running servers that applied it: {}",
                count(expected, "server"),
                servers(&living())
            ))
            .index(index),
        )
    }
}

/// Describes the contradiction between the answer of `leader` to `start` and its state just before and after,
/// if there is one.
fn contradiction(
    leader: usize,
    before: State,
    answer: Result<Start, NotLeader>,
    after: State,
) -> Option<String> {
    match answer {
        // The leader's term cannot decrease between the two calls.
        Ok(start) if !(before.term..=after.term).contains(&start.term) => Some(format!(
            "`start` on server {leader} returned term {}, but `state` returned term {} just before and term {} just \
             after: `start` must return the leader's current term",
            start.term, before.term, after.term
        )),
        // A leader that steps down does not lead again in the same term.
        Err(NotLeader) if before == after && before.is_leader => Some(format!(
            "`start` on server {leader} returned `NotLeader`, but `state` said just before and just after \
             that it leads term {}",
            before.term
        )),
        _ => None,
    }
}

/// Describes what happened to a command that was accepted at `index`.
fn fate(applied: &Applied, index: u64, command: &[u8]) -> String {
    let there = match applied.command(index) {
        Some(it) if it == command => {
            return match &applied.living(index)[..] {
                [] => "no running server has applied it".to_string(),
                some => format!("only {} applied it", servers(some)),
            };
        }
        None => format!("no server has applied index {index}"),
        Some(other) => format!("{} was applied there by {}", show(other), servers(&applied.ever(index))),
    };
    match applied.index_of(command) {
        None => there,
        Some(other) => {
            format!("{there}, and it was applied at index {other} by {}", servers(&applied.ever(other)))
        }
    }
}

/// The failure message if a server has applied `index`. The caller knows that no server may have done so yet.
fn too_early(applied: &Applied, index: u64) -> Option<String> {
    const NO_OP: &str =
        "this test is about: the log has only the commands given to `start`, and no leader's no-op";
    let command = applied.command(index)?;
    let why = match applied.given_at(index) {
        Some(given) => format!("although the test has kept it from a majority. {given}"),
        None if applied.given_anything() => {
            format!("although `start` never returned this index\n{NO_OP}")
        }
        None => format!("although the test has given no commands yet\n{NO_OP}"),
    };
    Some(format!("{} applied {} at index {index} {why}", servers(&applied.ever(index)), show(command)))
}

#[cfg(test)]
mod tests {
    use labnode::ApplyMsg;

    use super::*;

    /// Three servers. Server 0 has applied `100` at index 1 and `200` at index 2; server 1 has applied `100`.
    fn applied() -> Applied {
        let mut applied = Applied::new(3);
        (0..3).for_each(|server| applied.begin(server, b"").unwrap());
        for (server, index, command) in [(0, 1, "100"), (0, 2, "200"), (1, 1, "100")] {
            let command = command.as_bytes().to_vec();
            applied.apply(server, &ApplyMsg::Command { index, command }).unwrap();
        }
        applied
    }

    #[track_caller]
    fn assert_says(text: &str, parts: &[&str]) {
        for part in parts {
            assert!(text.contains(part), "{part:?} is missing in: {text}");
        }
    }

    #[test]
    fn a_command_applied_elsewhere_is_found() {
        assert_says(&fate(&applied(), 1, b"100"), &["only servers 0 and 1 applied it"]);
        assert_eq!(fate(&applied(), 3, b"300"), "no server has applied index 3");
        assert_eq!(fate(&applied(), 2, b"300"), "`200` was applied there by server 0");
        let elsewhere = fate(&applied(), 2, b"100");
        assert_says(&elsewhere, &["`200` was applied there", "it was applied at index 1 by servers 0 and 1"]);
        assert_says(&fate(&applied(), 3, b"200"), &["index 3, and it was applied at index 2 by server 0"]);
    }

    #[test]
    fn commands_applied_too_early_are_distinguished_from_a_no_op() {
        let mut applied = applied();
        assert_eq!(too_early(&applied, 3), None);
        let violation = too_early(&applied, 1).unwrap();
        assert_says(&violation, &["servers 0 and 1 applied `100` at index 1", "no commands yet", "no-op"]);
        applied.given(2, Start { index: 1, term: 4 }, b"100");
        assert_says(&too_early(&applied, 1).unwrap(), &["from a majority", "`100` by server 2 in term 4"]);
        assert_says(&too_early(&applied, 2).unwrap(), &["never returned this index", "no-op"]);
    }

    #[test]
    fn start_and_state_must_agree() {
        let leads = |term| State { term, is_leader: true };
        let follows = |term| State { term, is_leader: false };
        let accepted = |term| Ok(Start { index: 1, term });
        for (before, term, after) in [(leads(2), 2, leads(2)), (follows(1), 3, follows(4))] {
            assert_eq!(contradiction(0, before, accepted(term), after), None);
        }
        for term in [0, 1, 3] {
            let violation = contradiction(0, leads(2), accepted(term), leads(2)).unwrap();
            assert_says(
                &violation,
                &["server 0", &format!("returned term {term}, but"), "returned term 2 just"],
            );
        }
        for (before, after) in [(leads(2), follows(2)), (leads(2), leads(4)), (follows(2), leads(2))] {
            assert_eq!(contradiction(0, before, Err(NotLeader), after), None);
        }
        let violation = contradiction(0, leads(2), Err(NotLeader), leads(2)).unwrap();
        assert_says(&violation, &["server 0", "NotLeader", "leads term 2"]);
    }
}
