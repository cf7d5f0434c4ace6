//! [`Storms`]: finds a link on which far more RPCs are made than the work needs, in any lab and during any fault.
//! A storm is a warning. Waste fails only the tests that have a budget of their own.
//!
//! Each link is a leaky bucket. RPCs fill it, and time drains it at the rate that the link is allowed. An RPC is free
//! if it is progress:
//!
//! - Its caller was given work: a command, a request from outside its group, or an operation if it is a clerk.
//! - Or it is a request that the link has not carried yet, as when a leader backtracks or sends a snapshot in parts.
//!   This counts within a group, and for clients whose operations are not recorded. A request of the paper is compared
//!   by the paper's fields, and any other by its bytes.
//!
//! Snapshots have a smaller bucket of their own, because real ones are large. Each reply of the follower empties it.

use std::hash::BuildHasher;
use std::sync::Arc;
use std::time::Duration;

use labrpc::Step;
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

use crate::events::{Content, Event, EventKind, Events, MessageStep, Number, Party};

/// RPCs a second that a server may make to another of its group without progress, by its own clock. Heartbeats
/// and repeated RPCs need up to 30: the noisiest correct variant, `quick-timeouts`, sends one every 35 ms. This rate
/// also allows a pause of only 5 ms before each new attempt. A loop without a pause makes 500 RPCs a second if they
/// get replies, and at most 50 if they fail.
const GROUP_RATE: u32 = 200;

/// The same for any other link. A clerk that pauses for 10 ms after each round of the servers stays below it.
const CLIENT_RATE: u32 = 100;

/// RPCs beyond the rate that make a storm. The most that a correct variant was seen to need is 36: `plain` repeats
/// its entries for each of the replies that `stalled_answers_2B` releases together.
const BURST: u32 = 500;

/// Free RPCs on each of its links for each piece of work that a caller is given. A command needs two, one with the
/// entry and one with the commit index, and they may be large.
const CALLS_PER_WORK: u64 = 2 * WEIGHT_MAX as u64;

/// How many free RPCs a link may save up. Hundreds of clerks may ask at once, but old work must not excuse a storm.
const CREDIT_MAX: u64 = 4000;

/// A request counts once more for each so many bytes, up to [`WEIGHT_MAX`] times. Without that limit, a leader could
/// not repeat a large entry or a snapshot with each heartbeat.
const WEIGHT_BYTES: usize = 64 << 10;
const WEIGHT_MAX: u32 = 4;

/// How many different requests a link remembers. It then forgets them all, so a longer cycle is not noticed.
const REQUESTS_MAX: usize = 4096;

/// Snapshots a second that a follower may be sent while it does not reply, and how many more make a storm.
const SNAPSHOT_RATE: u32 = 2;
const SNAPSHOT_BURST: u32 = 25;

const SNAPSHOT_WARNING: &str = "a server keeps sending its snapshot to a follower from which no reply arrives; usual \
                                causes: the snapshot takes the place of every heartbeat (docs/rules/rpc-budget.md)";

/// The links of a run, by their callers.
#[derive(Default)]
pub(crate) struct Storms {
    servers: Vec<Caller>,
    clients: FxHashMap<Arc<str>, Caller>,
    /// The event that completed the first storm.
    first: Option<Number>,
    /// When the bucket for snapshots will be empty, by leader and follower.
    snapshots: FxHashMap<(usize, usize), Duration>,
    has_warned_of_snapshots: bool,
}

#[derive(Default)]
struct Caller {
    /// How many pieces of work it was given.
    work: u64,
    /// Whether many clerks share this name, so that the RPCs of one cannot be counted.
    is_crowd: bool,
    /// By how many times the right speed its clock is fast, rounded down.
    clock_excess: u32,
    /// The link to parties that are no servers, and then the link to each server.
    links: Vec<Link>,
}

#[derive(Default)]
struct Link {
    /// Digests of the requests that it has carried.
    requests: FxHashSet<u64>,
    /// The caller's work at the last RPC, and the free RPCs that are left of it.
    work: u64,
    credit: u64,
    /// When the bucket will be empty.
    empty_at: Duration,
    is_reported: bool,
}

impl Storms {
    /// Allows a server more RPCs while its clock is fast, because its timers are too.
    pub(crate) fn set_drift(&mut self, server: usize, ppm: i64) {
        slot(&mut self.servers, server).clock_excess = (ppm / 1_000_000).clamp(0, 1000) as u32;
    }

    /// Allows a client any number of RPCs, because it stands for many clerks.
    pub(crate) fn set_crowd(&mut self, client: &str) {
        self.clients.entry(client.into()).or_default().is_crowd = true;
    }

    /// The event that completed the first storm, if there was one.
    pub(crate) fn first(&self) -> Option<Number> {
        self.first
    }

    /// Looks at the latest event. `args` is the encoded request, if the event is a step of a message. Returns
    /// a warning if the event completes a storm.
    pub(crate) fn see(&mut self, event: &Event, args: &[u8], events: &Events) -> Option<String> {
        match &event.what {
            EventKind::Accept { life, .. } => slot(&mut self.servers, life.server).work += 1,
            EventKind::Call { client, .. } => {
                self.clients.entry(client.as_str().into()).or_default().work += 1
            }
            EventKind::Message(request) if !request.is_reply => match (request.step, request.to) {
                (Step::Sent, _) => {
                    let Some(warning) = self.call(event.at, request, args, events) else {
                        return self.snapshot(event.at, request);
                    };
                    self.first.get_or_insert(event.number);
                    return Some(warning);
                }
                (Step::Delivered, Party::Server(to)) if !is_in_group(request, events) => {
                    slot(&mut self.servers, to.server).work += 1;
                }
                _ => {}
            },
            EventKind::Message(reply) if reply.step == Step::Delivered && !self.snapshots.is_empty() => {
                self.snapshots.remove(&server_of(reply.to).zip(server_of(reply.from))?);
            }
            _ => {}
        }
        None
    }

    /// Counts a request if it is a snapshot. Returns a warning for the first bucket that overflows.
    fn snapshot(&mut self, at: Duration, request: &MessageStep) -> Option<String> {
        let is_snapshot = matches!(*request.content, Content::InstallSnapshot(_));
        let link = server_of(request.from)
            .zip(server_of(request.to))
            .filter(|_| is_snapshot && request.sender_lives)?;
        let interval =
            Duration::from_secs(1) / (SNAPSHOT_RATE * (1 + slot(&mut self.servers, link.0).clock_excess));
        let empty_at = self.snapshots.entry(link).or_default();
        *empty_at = at.max(*empty_at) + interval;
        let is_storm = *empty_at - at > SNAPSHOT_BURST * interval;
        (is_storm && !std::mem::replace(&mut self.has_warned_of_snapshots, true))
            .then(|| SNAPSHOT_WARNING.to_owned())
    }

    fn call(&mut self, at: Duration, request: &MessageStep, args: &[u8], events: &Events) -> Option<String> {
        let caller = match request.from {
            Party::Server(from) if request.sender_lives => slot(&mut self.servers, from.server),
            Party::Server(_) => return None,
            Party::Client => self.clients.entry(request.client_name.clone()?).or_default(),
        };
        if caller.is_crowd {
            return None;
        }
        let link = slot(&mut caller.links, server_of(request.to).map_or(0, |to| to + 1));
        let in_group = is_in_group(request, events);
        let is_unrecorded = request.from == Party::Client && caller.work == 0;
        if (in_group || is_unrecorded) && link.is_new(digest(request, args)) {
            return None;
        }
        let rate = if in_group { GROUP_RATE } else { CLIENT_RATE };
        let interval = Duration::from_secs(1) / (rate * (1 + caller.clock_excess));
        if !link.overflows(at, request.bytes, caller.work, interval) || link.is_reported {
            return None;
        }
        link.is_reported = true;
        Some(warning(request, rate))
    }
}

impl Link {
    fn is_new(&mut self, digest: u64) -> bool {
        if self.requests.len() >= REQUESTS_MAX {
            self.requests.clear();
        }
        self.requests.insert(digest)
    }

    /// Counts an RPC of a caller that has been given `work` so far, and may send one in each `interval`. Returns
    /// whether the bucket overflows.
    fn overflows(&mut self, at: Duration, bytes: usize, work: u64, interval: Duration) -> bool {
        let weight = (1 + bytes / WEIGHT_BYTES).min(WEIGHT_MAX as usize) as u32;
        self.credit = CREDIT_MAX.min(self.credit + (work - self.work) * CALLS_PER_WORK);
        self.work = work;
        if let Some(left) = self.credit.checked_sub(weight.into()) {
            self.credit = left;
            return false;
        }
        self.empty_at = self.empty_at.max(at) + weight * interval;
        self.empty_at - at > BURST * interval
    }
}

pub(super) fn slot<T: Default>(items: &mut Vec<T>, index: usize) -> &mut T {
    if items.len() <= index {
        items.resize_with(index + 1, T::default);
    }
    &mut items[index]
}

fn server_of(party: Party) -> Option<usize> {
    match party {
        Party::Server(life) => Some(life.server),
        Party::Client => None,
    }
}

fn is_in_group(message: &MessageStep, events: &Events) -> bool {
    let (Some(from), Some(to)) = (server_of(message.from), server_of(message.to)) else { return false };
    events.groups().is_none_or(|groups| groups.is_single() || groups.id_of(from) == groups.id_of(to))
}

/// A number that is equal for requests that say the same.
fn digest(request: &MessageStep, args: &[u8]) -> u64 {
    /// Only so many bytes at each end of a request are read, since it may have megabytes.
    const END: usize = 128;
    match &*request.content {
        Content::AppendEntries(it) => {
            FxBuildHasher.hash_one([it.term, it.prev_log_index, it.last_index(), it.leader_commit])
        }
        Content::RequestVote(it) => FxBuildHasher.hash_one(it.term),
        // The parts of a snapshot differ only in fields that the harness does not know.
        _ => {
            let end = END.min(args.len());
            FxBuildHasher.hash_one((request.method, args.len(), &args[..end], &args[args.len() - end..]))
        }
    }
}

/// The text has no number of the run, so that the warnings of all seeds are shown as one.
fn warning(request: &MessageStep, rate: u32) -> String {
    let caller = if request.from == Party::Client { "a clerk" } else { "a server" };
    format!(
        "{caller} calls `{}` of one server more than {rate} times a second and makes no progress; usual \
         causes: a retry without a pause (docs/rules/rpc-budget.md)",
        request.method
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::Groups;
    use crate::script::Script;

    const HEARTBEAT: &str = "0>1 append 1 after 0/0 lost\n";

    /// The warning about the first storm in a history of three servers. Events are
    /// 0.1 ms apart, and a `wait` is a tenth as long as it says.
    fn storm(history: &str) -> Option<String> {
        storm_in(Groups::single(3), Storms::default(), history)
    }

    fn storm_in(groups: Groups, mut storms: Storms, history: &str) -> Option<String> {
        let mut script = Script::of("servers 3");
        script.recorder.set_groups(groups);
        for line in history.lines() {
            let known = script.events.len();
            script.line(line);
            for event in &script.events[known..] {
                let warning =
                    storms.see(&Event { at: event.at / 10, ..event.clone() }, b"", &script.recorder);
                if warning.is_some() {
                    return warning;
                }
            }
        }
        None
    }

    fn numbered(times: usize, line: impl Fn(usize) -> String) -> String {
        (0..times).map(line).collect()
    }

    #[test]
    fn a_call_that_is_repeated_without_a_pause_is_a_storm() {
        let warning = storm(&HEARTBEAT.repeat(600)).unwrap();
        assert!(warning.starts_with("a server calls") && warning.contains("200 times a second"), "{warning}");
        assert_eq!(storm(&HEARTBEAT.repeat(500)), None);
        assert!(storm(&"0>1 vote 1 last 0/0 no\n".repeat(600)).is_some());
        assert!(storm(&"0>1 other lost\n".repeat(600)).is_some());
        let cycle = numbered(700, |it| format!("0>1 append 1 after {}/1 no\n", it % 50));
        assert!(storm(&cycle).is_some());
    }

    #[test]
    fn calls_with_pauses_or_progress_are_no_storm() {
        assert_eq!(storm(&format!("{HEARTBEAT}wait 50\n").repeat(2000)), None);
        assert_eq!(storm(&numbered(2000, |it| format!("0>1 append 1 after {it}/1 no\n"))), None);
        assert_eq!(storm(&format!("{HEARTBEAT}accept 0 1/1 a\n").repeat(2000)), None);
        assert_eq!(storm(&("clerk1>0\n".repeat(300) + &HEARTBEAT.repeat(2000))), None);
    }

    #[test]
    fn a_silent_follower_must_not_get_a_snapshot_with_each_heartbeat() {
        let snapshots =
            |between: &str| storm(&format!("0>1 snapshot 1 upto 5/1 lost\n{between}\n").repeat(100));
        assert_eq!(snapshots("wait 1000").as_deref(), Some(SNAPSHOT_WARNING));
        assert_eq!(snapshots("wait 10000"), None);
        assert_eq!(snapshots("wait 1000\n0>1 append 1 after 5/1 no"), None);
    }

    #[test]
    fn a_server_with_a_fast_clock_may_call_more_often() {
        let is_storm = |ppm| {
            let mut storms = Storms::default();
            storms.set_drift(0, ppm);
            storm_in(Groups::single(3), storms, &format!("{HEARTBEAT}wait 20\n").repeat(2000)).is_some()
        };
        assert_eq!([-500_000, 0, 2_000_000].map(is_storm), [true, true, false]);
    }

    #[test]
    fn old_work_and_the_work_of_others_excuse_no_storm() {
        assert!(storm(&("accept 0 1/1 a\n".repeat(2000) + &HEARTBEAT.repeat(5000))).is_some());
        assert!(storm(&format!("{HEARTBEAT}accept 2 1/1 a\n").repeat(600)).is_some());
    }

    #[test]
    fn large_requests_count_more_but_may_go_with_each_heartbeat() {
        let overflows = |bytes, pause_ms: u64| {
            let (mut link, interval) = (Link::default(), Duration::from_secs(1) / GROUP_RATE);
            (0..1000).any(|it| link.overflows(Duration::from_millis(it * pause_ms), bytes, 0, interval))
        };
        assert_eq!(
            [overflows(100, 10), overflows(1 << 20, 10), overflows(64 << 20, 30)],
            [false, true, false]
        );
    }

    #[test]
    fn clerks_and_links_between_groups_have_a_lower_rate() {
        let (asks, calls) = ("clerk1: get k\n", "clerk1>0 other other\n");
        let warning = storm(&(asks.to_owned() + &calls.repeat(600))).unwrap();
        assert!(warning.starts_with("a clerk calls `ask` of one server more than 100 times"), "{warning}");
        assert_eq!(storm(&format!("{asks}{calls}").repeat(2000)), None);
        let apart =
            storm_in(Groups::new(&[(0, 1), (100, 2)]), Storms::default(), &"0>1 other lost\n".repeat(600));
        assert!(apart.unwrap().contains("100 times a second"));
    }

    #[test]
    fn requests_that_cannot_be_decoded_are_compared_by_their_bytes() {
        let script = Script::of("servers 2\n0>1 other");
        let EventKind::Message(request) = &script.events[2].what else { panic!("no message") };
        let of = |head: u8, tail: u8| digest(request, &[&[head][..], &[0; 1000], &[tail]].concat());
        assert!(of(1, 1) == of(1, 1) && of(1, 1) != of(2, 1) && of(1, 1) != of(1, 2));
    }
}
