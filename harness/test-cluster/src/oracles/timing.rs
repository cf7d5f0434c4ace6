//! **The timing of elections and heartbeats.** "If a follower receives no communication over a period of time called
//! the election timeout", it begins an election (section 5.2), and only then. A leader sends heartbeats "during idle
//! periods to prevent election timeouts" (figure 2, rules for leaders 1).
//!
//! These are the only two oracles that judge time.
//!
//! Harm:
//!
//! - A follower needs longer than its timeout to catch up, and gets only snapshots or entries that it rejects. If these
//!   do not restart its timer, it deposes each leader before it is done.
//! - On a slow network, a voter whose timer runs on deposes its own candidate before the first heartbeat arrives.
//! - A follower that gets no heartbeats deposes a working leader, or never learns of the last commit.
//!
//! Why they have no false positives:
//!
//! - A server that has replied to the leader of its own term, or granted its vote, waits for an election timeout. An
//!   election timeout is longer than the time between two heartbeats, which the oracle learns from the leaders of the
//!   same run (`Pauses`). If the server decided on the election just before the message came, the election follows at
//!   once, within `RACE`.
//! - A leader may wait for the reply to an RPC before it makes the next one, and an RPC that is lost without notice
//!   takes `CALL_TIMEOUT` to fail. The leader's silence counts only after that. It must be longer than a second, and
//!   three times as long as this solution's usual pause between heartbeats.
//! - A leader owes heartbeats only to its members. The target of a transfer may start an election at any later time.
//! - A server may also start one within a second after a custom RPC of its own, which may be a pre-vote, or after one
//!   of its leader, which may be a TimeoutNow.
//! - A server is not judged if its threads stall, its clock is wrong or its machine stood still. In real time no server
//!   is judged.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use labrpc::{CallId, Step};

use super::rules::{ELECTION_TIMEOUT, HEARTBEATS};
use super::{Habit, Judged, Observed, Warnings, Witness};
use crate::events::{
    AppendEntriesReply, Configurations, Content, CustomHeartbeats, Event, EventKind, Life, MessageStep,
    Number, Party, Request, RequestVoteReply,
};

/// The longest election timeout that we demand, even if heartbeats are less frequent.
const TIMEOUT_MIN: Duration = Duration::from_millis(90);

/// How long an election may take to begin once the server has decided on it.
const RACE: Duration = Duration::from_millis(5);

/// How long a leader may be silent, if its heartbeats are frequent enough.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// How long a leader may be silent while we don't know how often this solution sends heartbeats.
const FIRST_SILENCE_MAX: Duration = Duration::from_secs(5);

/// How long an RPC may take to fail.
const CALL_TIMEOUT: Duration = Duration::from_millis(7100);

/// How many arrivals we remember, to look up when the handler of a reply began.
const ARRIVALS: usize = 64;

/// The servers that are not judged because the test disturbs their threads or clocks: one bit per server. Clones share
/// them.
#[derive(Clone, Default)]
pub struct Uneven(Arc<AtomicU64>);

impl Uneven {
    /// Stops judging this server.
    pub(crate) fn add(&self, server: usize) {
        self.0.fetch_or(1 << server, Ordering::Relaxed);
    }

    fn has(&self, server: usize) -> bool {
        self.0.load(Ordering::Relaxed) & (1 << server) != 0
    }
}

/// Both oracles of one cluster.
pub(crate) struct Timing {
    servers: Vec<Server>,
    /// The event and time of the latest arrivals of requests, in a ring.
    arrivals: [(Number, Duration); ARRIVALS],
    arrived: usize,
    pauses: Pauses,
    custom_heartbeats: CustomHeartbeats,
    configurations: Configurations,
    uneven: Uneven,
    warnings: Warnings,
}

/// How long idle leaders pause between the end of one AppendEntries RPC and the next RPC to the same follower: the
/// number of pauses by length, in steps of [`Pauses::STEP`].
struct Pauses([u32; 300]);

impl Pauses {
    const STEP: Duration = Duration::from_millis(10);

    /// Number of pauses that we need before we estimate the heartbeat interval.
    const ENOUGH: u32 = 10;

    fn add(&mut self, pause: Duration) {
        let step = (pause.as_millis() / Self::STEP.as_millis()) as usize;
        // A message after a shorter pause is no heartbeat: it carries news, such as the commit index.
        if step > 0 {
            self.0[step.min(self.0.len() - 1)] += 1;
        }
    }

    /// The median pause, rounded down: the heartbeat interval minus the duration of an RPC. `None` for too few.
    fn median(&self) -> Option<Duration> {
        let count: u32 = self.0.iter().sum();
        let mut shorter = 0;
        let is_half = |pauses: &u32| {
            shorter += pauses;
            shorter > count / 2
        };
        let step = self.0.iter().position(is_half)?;
        (count >= Self::ENOUGH).then(|| Self::STEP * step as u32)
    }
}

/// A server in its present life, as far as its messages show it.
struct Server {
    life: Option<Life>,
    /// The group of servers that this one is connected with, or `None` if it is cut off.
    group: Option<usize>,
    /// The time since which its machine has run without a stall.
    runs_since: Duration,
    heard: Option<Heard>,
    /// The latest term in which it granted a vote or replied to a leader, in any life.
    answered_in: u64,
    /// The latest term in which it asked for votes.
    stood_in: u64,
    /// Whether a leader was ever asked to hand over to it.
    is_successor: bool,
    /// When the server last sent a custom message, which may be a pre-vote.
    opaque_at: Option<Duration>,
    /// When a leader may last have told it to start an election.
    ordered_at: Option<Duration>,
    /// When the server last accepted a command.
    accepted_at: Duration,
    /// The latest term that the server showed to lead, and when it first did.
    leads: (u64, Duration),
    /// The server's RPCs to each other server.
    calls: Vec<Calls>,
}

/// A reply after which the server must wait for an election timeout.
#[derive(Clone, Copy)]
struct Heard {
    term: u64,
    /// When the request arrived.
    begun: Duration,
    answered: Duration,
    reply: Observed,
}

/// The RPCs of one server to another.
#[derive(Default)]
struct Calls {
    /// The time since which the two servers can reach each other.
    open_since: Duration,
    /// When the last RPC was sent or got its reply.
    last: Duration,
    /// RPCs that have no reply yet, with the time of each RPC. A leader that repeats a failed RPC at once adds
    /// one with each attempt, so no event may search them all.
    pending: BTreeMap<CallId, Duration>,
    /// The term of the last AppendEntries.
    term: u64,
}

impl Timing {
    pub(crate) fn new(group: Range<usize>, uneven: Uneven, warnings: Warnings) -> Timing {
        let servers = group.end;
        let server = |_| Server {
            life: None,
            group: None,
            runs_since: Duration::ZERO,
            heard: None,
            answered_in: 0,
            stood_in: 0,
            is_successor: false,
            opaque_at: None,
            ordered_at: None,
            accepted_at: Duration::ZERO,
            leads: (0, Duration::ZERO),
            calls: (0..servers).map(|_| Calls::default()).collect(),
        };
        Timing {
            servers: (0..servers).map(server).collect(),
            arrivals: [(0, Duration::ZERO); ARRIVALS],
            arrived: 0,
            pauses: Pauses([0; 300]),
            custom_heartbeats: CustomHeartbeats::default(),
            configurations: Configurations::new(group),
            uneven,
            warnings,
        }
    }

    pub(crate) fn see(&mut self, event: &Event) -> Judged {
        self.configurations.see(event);
        if self.custom_heartbeats.see(event) {
            self.warnings.habit(Habit::CustomHeartbeats);
        }
        match &event.what {
            EventKind::Message(message) => return self.message(message, event),
            EventKind::State { life, term, is_leader: true, .. } => {
                return self.leads(*life, *term, event);
            }
            EventKind::Accept { life, term, .. } => {
                self.servers[life.server].accepted_at = event.at;
                return self.leads(*life, *term, event);
            }
            EventKind::Start { life, .. } => {
                let server = &mut self.servers[life.server];
                (server.life, server.heard, server.leads) = (Some(*life), None, (0, event.at));
                server.calls.iter_mut().for_each(|calls| calls.pending.clear());
                server.runs_since = event.at;
            }
            EventKind::Crash { life, .. } | EventKind::Freeze { life } => {
                self.servers[life.server].life = None
            }
            EventKind::Thaw { life } => {
                let server = &mut self.servers[life.server];
                (server.life, server.heard, server.runs_since) = (Some(*life), None, event.at);
            }
            EventKind::Links { groups } => self.link(groups, event.at),
            EventKind::Ask { life, request: Request::Add(other) } => {
                self.servers[life.server]
                    .calls
                    .get_mut(*other)
                    .into_iter()
                    .for_each(|it| it.open_since = event.at);
            }
            EventKind::Ask { request: Request::Transfer(target), .. } => {
                self.servers.get_mut(*target).into_iter().for_each(|it| it.is_successor = true);
            }
            _ => {}
        }
        Ok(())
    }

    fn link(&mut self, groups: &[Vec<usize>], at: Duration) {
        let group = |server| groups.iter().position(|group| group.contains(&server));
        for (one, server) in self.servers.iter_mut().enumerate() {
            server.group = group(one);
            for (other, calls) in server.calls.iter_mut().enumerate() {
                // A connection that was already open counts as new too. The oracle may then overlook a second
                // of silence on it, which is acceptable because the network changes rarely.
                if server.group.is_some() && server.group == group(other) {
                    calls.open_since = at;
                }
            }
        }
    }

    fn message(&mut self, message: &MessageStep, event: &Event) -> Judged {
        let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return Ok(()) };
        match (message.step, &message.answers) {
            (Step::Sent, None) => {
                if from.server != to.server {
                    let accepted_at = self.servers[from.server].accepted_at;
                    let calls = &mut self.servers[from.server].calls[to.server];
                    if let Content::AppendEntries(asked) = &*message.content {
                        let is_idle = calls.pending.is_empty() && accepted_at <= calls.last;
                        if is_idle && calls.term == asked.term {
                            self.pauses.add(event.at - calls.last);
                        }
                        calls.term = asked.term;
                    }
                    calls.last = event.at;
                    // Each new RPC removes one that has ended, which keeps the list short.
                    let is_over = |made: &Duration| event.at > *made + CALL_TIMEOUT + SILENCE_MAX;
                    if calls.pending.values().next().is_some_and(is_over) {
                        calls.pending.pop_first();
                    }
                    calls.pending.insert(message.call, event.at);
                }
                match &*message.content {
                    Content::RequestVote(asked) => self.stands(from, asked.term, event),
                    Content::Other => {
                        self.servers[from.server].opaque_at = Some(event.at);
                        Ok(())
                    }
                    _ => Ok(()),
                }
            }
            (Step::Delivered, None) => {
                self.arrivals[self.arrived % ARRIVALS] = (event.number, event.at);
                self.arrived += 1;
                let led = self.servers[from.server].calls[to.server].term;
                let server = &mut self.servers[to.server];
                if message.extra.may_order && server.heard.is_none_or(|heard| heard.term <= led) {
                    server.ordered_at = Some(event.at);
                }
                Ok(())
            }
            (Step::Sent, Some(answered)) => {
                // A vote that is repeated, or comes after the leader's first message, need not restart the timer.
                let is_first_in = |term| self.servers[from.server].answered_in < term;
                let term = match (&*answered.request, &*message.content) {
                    (
                        Content::AppendEntries(asked),
                        Content::AppendEntriesReply(AppendEntriesReply { term, success }),
                    ) if *term == asked.term || *success && *term < asked.term => asked.term,
                    (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { term, .. })
                        if *term == asked.term =>
                    {
                        *term
                    }
                    (
                        Content::RequestVote(asked),
                        Content::RequestVoteReply(RequestVoteReply { term, granted: true }),
                    ) if *term <= asked.term && is_first_in(asked.term) => asked.term,
                    _ => return Ok(()),
                };
                let answered_in = &mut self.servers[from.server].answered_in;
                *answered_in = term.max(*answered_in);
                let arrival = self.arrivals.iter().find(|(number, _)| *number == answered.begun);
                let Some(&(_, begun)) = arrival else { return Ok(()) };
                let reply = event.seen().observed();
                self.servers[from.server].heard = Some(Heard { term, begun, answered: event.at, reply });
                Ok(())
            }
            (Step::Delivered, Some(_)) => {
                let calls = &mut self.servers[to.server].calls[from.server];
                calls.pending.remove(&message.call);
                calls.last = event.at;
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Judges a server that asks for votes.
    fn stands(&mut self, life: Life, term: u64, event: &Event) -> Judged {
        let (server, at) = (&mut self.servers[life.server], event.at);
        if term <= server.stood_in {
            return Ok(());
        }
        server.stood_in = term;
        let Some(heard) = server.heard.filter(|heard| heard.term < term) else { return Ok(()) };
        let is_early = at >= heard.answered + RACE
            && at < heard.begun + self.pauses.median().map_or(Duration::ZERO, |pause| pause.min(TIMEOUT_MIN));
        let may_know_more = at < server.runs_since + SILENCE_MAX
            || server.is_successor
            || server.life != Some(life)
            || self.uneven.has(life.server);
        let is_prompted =
            server.opaque_at.max(server.ordered_at).is_some_and(|since| at < since + SILENCE_MAX);
        let reason = "a reason for an early election";
        if !is_early || may_know_more || self.warnings.relax(is_prompted, &ELECTION_TIMEOUT, reason) {
            return Ok(());
        }
        Witness::of(event.seen().observed())
            .against(heard.reply)
            .with(format_args!("the request had arrived only {} ms earlier", (at - heard.begun).as_millis()))
            .involving(heard.reply.caller())
            .term(term)
            .breaks(&ELECTION_TIMEOUT)
    }

    /// Judges a server that says it leads a term. It has led the term since it first said so.
    fn leads(&mut self, life: Life, term: u64, event: &Event) -> Judged {
        let (one, at) = (life.server, event.at);
        if self.servers[one].leads.0 != term {
            self.servers[one].leads = (term, at);
            return Ok(());
        }
        let server = &self.servers[one];
        let since = server.leads.1.max(server.runs_since);
        if at < since + SILENCE_MAX || server.life != Some(life) || self.uneven.has(one) {
            return Ok(());
        }
        let silence_max = self.pauses.median().map_or(FIRST_SILENCE_MAX, |pause| SILENCE_MAX.max(3 * pause));
        let members = self.configurations.of_leader(term).unwrap_or_default();
        for (other, calls) in
            server.calls.iter().enumerate().filter(|(it, _)| *it != one && members.contains(*it))
        {
            let its = &self.servers[other];
            let is_reached = its.life.is_some() && its.group.is_some() && its.group == server.group;
            let silent_since = since.max(calls.open_since).max(calls.last).max(its.runs_since);
            // Whether the last RPC may still be waiting to fail.
            let waits = calls
                .pending
                .values()
                .next_back()
                .is_some_and(|made| at < *made + CALL_TIMEOUT + SILENCE_MAX);
            if is_reached && !waits && at > silent_since + silence_max {
                let silence = (at - silent_since).as_millis();
                return Witness::of(event.seen().observed())
                    .although(format_args!("it had sent server {other} nothing in the last {silence} ms"))
                    .involving([other])
                    .note(Some(
                        "The two servers were connected, and no recent RPC awaited its reply".to_owned(),
                    ))
                    .term(term)
                    .breaks(&HEARTBEATS);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::Script;

    /// The verdict on a history of three servers that can reach each other, in the language of [`Script`].
    fn judge(history: &str) -> Judged {
        judge_with(Uneven::default(), history)
    }

    fn judge_with(uneven: Uneven, history: &str) -> Judged {
        let script = Script::of(&format!("servers 3\nlinks 0,1,2\n{history}"));
        let mut timing = Timing::new(0..3, uneven, Warnings::default());
        script.events.iter().try_for_each(|event| timing.see(event))
    }

    /// Server 0, the leader of term 1, calls server 1, which rejects. The RPC takes 4 ms, and the request arrives
    /// after the first.
    const CALL: &str = "0>1 append 1 after 0/0 no\n";

    /// Server 0 has led term 1 for more than a second and sent heartbeats at this interval, in milliseconds.
    fn heartbeats(interval: usize) -> String {
        format!("{CALL}wait {}\n", interval - 4).repeat(1100 / interval)
    }

    /// Server 1 replies to the leader, and asks for votes `ms` milliseconds after the leader's request arrived.
    fn election_after(ms: u64) -> String {
        format!("{CALL}wait {}\n1>2 vote 2 last 0/0 sent\n", ms - 3)
    }

    #[test]
    fn an_election_just_after_the_leader_was_answered_is_an_error() {
        let violation = judge(&(heartbeats(100) + &election_after(30))).unwrap_err();
        assert_eq!(violation.rule, Some(&ELECTION_TIMEOUT));
        let said = "server 1 sent RequestVote with term 2 to server 2, although it had rejected server 0's \
            AppendEntries of term 1 (the request had arrived only 30 ms earlier)";
        assert_eq!((violation.text.as_str(), violation.servers), (said, vec![1, 0]));
        for answered in ["0>1 snapshot 1 upto 1/1 yes\n", "0>1 append 1 after 0/0 yes 0\n"] {
            let history = heartbeats(100) + &election_after(30).replace(CALL, answered);
            assert!(judge(&history).is_err(), "{answered}");
        }
    }

    #[test]
    fn only_the_first_vote_of_a_term_must_restart_the_timer() {
        let after = |votes| judge(&format!("{}{votes}\nwait 30\n1>2 vote 3 last 0/0 sent", heartbeats(100)));
        assert!(after("2>1 vote 2 last 0/0 yes").is_err() && after("2>1 vote 2 last 0/0 yes 1").is_err());
        after("2>1 vote 2 last 0/0 yes\nwait 300\n2>1 vote 2 last 0/0 yes").unwrap();
    }

    #[test]
    fn an_election_is_right_after_a_timeout_or_if_it_was_decided_on_before() {
        for late in [3, 5, 90, 300] {
            judge(&(heartbeats(100) + &election_after(late))).unwrap();
        }
    }

    /// Regression test: a removed leader sent TimeoutNow without a call of `transfer`, and its heir's election was a
    /// false positive.
    #[test]
    fn only_a_recent_custom_call_of_the_leader_excuses_an_election() {
        let after = |lines: &str| judge(&(heartbeats(100) + lines + &election_after(30)));
        after("0>1 other\n").unwrap();
        assert!(after("2>1 other\n").is_err() && after("0>1 other\nwait 1000\n").is_err());
    }

    #[test]
    fn short_timeouts_are_right_with_frequent_heartbeats() {
        for (late, is_right) in [(20, false), (50, true)] {
            assert_eq!(judge(&(heartbeats(35) + &election_after(late))).is_ok(), is_right);
        }
        // The heartbeat interval of this leader is not known yet.
        judge(&format!("wait 2000\n{}", election_after(30))).unwrap();
    }

    #[test]
    fn repeated_requests_and_disturbed_servers_are_not_judged() {
        judge(&(heartbeats(100) + "1>2 vote 2 last 0/0 sent\n" + &election_after(30))).unwrap();
        let uneven = Uneven::default();
        uneven.add(1);
        judge_with(uneven, &(heartbeats(100) + &election_after(30))).unwrap();
    }

    #[test]
    fn a_leader_that_is_silent_towards_one_server_is_an_error() {
        let heartbeat = format!("{CALL}wait 95\nstate 0 1 leader\n");
        judge(&heartbeat.repeat(11)).unwrap();
        let violation = judge(&heartbeat.repeat(12)).unwrap_err();
        assert_eq!(violation.rule, Some(&HEARTBEATS));
        assert!(violation.text.contains("sent server 2 nothing"), "{violation:?}");
    }

    #[test]
    fn rare_heartbeats_are_right() {
        let rare = format!("state 0 1 leader\n{CALL}wait 1195\n").repeat(11);
        let then = |wait| judge(&format!("links 0,1\n{rare}wait {wait}\nstate 0 1 leader"));
        assert!(then(2000).is_ok() && then(2800).is_err());
    }

    #[test]
    fn a_leader_may_be_silent_towards_a_disconnected_server_or_during_a_call() {
        let silent = "state 0 1 leader\nlinks 0,1\n0>1 append 1 after 0/0 sent\nwait 8000\nstate 0 1 leader\n\
            links 0,1,2";
        let then = |wait| judge(&format!("{}{silent}\nwait {wait}\nstate 0 1 leader", heartbeats(100)));
        assert!(then(900).is_ok() && then(1100).is_err());
    }
}
