//! Follows a write from group to group, for the report on a write that is missing, repeated or not served.
//!
//! The format of messages and snapshots is the student's own, but they contain the written texts as they are. A
//! [`Finding`] says only where a text was seen. The usual causes are on the rules' pages. No test fails because of it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use labrpc::{CallId, Event, Kind, Network, Observer, Step};
use labtest::{Run, observe, seconds};
use parking_lot::Mutex;

use super::{End, GROUPS, Letter, shard_of};

/// Minimum length of a text that we search for, in bytes. Shorter ones may occur by chance.
const TEXT_MIN: usize = 5;

/// Records the writes of a run, and the messages between its groups.
pub(super) struct ShardTrace {
    run: Run,
    seen: Mutex<Seen>,
}

#[derive(Default)]
pub(super) struct Seen {
    /// The writes, in the order in which they returned.
    writes: Vec<Write>,
    /// The messages between groups, in the order in which they were sent.
    messages: Vec<Message>,
    /// The contents of these messages, each stored once.
    contents: BTreeSet<Arc<[u8]>>,
    clerks: BTreeMap<usize, Clerk>,
}

/// The present operation of a clerk.
#[derive(Default)]
struct Clerk {
    /// The different requests that it has sent to groups.
    requests: BTreeSet<Vec<u8>>,
    /// The group that answered last.
    group: u64,
}

struct Write {
    key: String,
    text: String,
    /// The group that answered.
    group: u64,
    called: Duration,
    returned: Duration,
    /// Number of different requests that the clerk sent for this write.
    requests: usize,
}

struct Message {
    call: CallId,
    kind: Kind,
    bytes: Arc<[u8]>,
    way: Way,
}

/// The route and the timing of a message from one group to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Way {
    from: u64,
    to: u64,
    sent: Duration,
    /// When its last copy arrived.
    arrived: Option<Duration>,
}

/// A fact about a write.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// The clerk sent this number of different requests for it.
    Requests(usize),
    /// Its group answered before a message with the key's previous write had reached it from this other group.
    BeforePrevious(u64),
    /// It was in this message, while the clerk was still waiting for the answer of the receiver.
    MovedUnanswered(Way),
    /// The last message that contained it, if any.
    LastSent(Option<Way>),
    /// This message had earlier writes to the key but not this one, and arrived after the write had returned.
    OlderCopy(Way),
    /// Most servers of these groups have it on their disks.
    StoredBy(Vec<u64>),
}

impl fmt::Display for Way {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Way { from, to, sent, arrived } = *self;
        write!(f, "from group {from} to group {to} (sent at {}, ", seconds(sent))?;
        match arrived {
            Some(at) => write!(f, "arrived at {})", seconds(at)),
            None => f.write_str("not arrived)"),
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Finding::Requests(0 | 1) => f.write_str("All of the clerk's requests for that write were equal"),
            Finding::Requests(count) => write!(f, "The clerk sent {count} different requests for that write"),
            Finding::BeforePrevious(other) => write!(
                f,
                "Its group answered that write before it had received the key's previous write, which group {other} \
                 had answered"
            ),
            Finding::MovedUnanswered(way) => {
                write!(f, "That write went {way}, and group {} answered the clerk afterwards", way.to)
            }
            Finding::LastSent(Some(way)) => write!(f, "The last message with that write went {way}"),
            Finding::LastSent(None) => f.write_str("No message between groups has contained that write"),
            Finding::OlderCopy(way) => {
                write!(f, "A message with earlier writes to the key, but without that one, went {way}")
            }
            Finding::StoredBy(groups) => match &groups[..] {
                [] => f.write_str("No group has it on most of its disks"),
                [only] => write!(f, "Only group {only} has it on most of its disks"),
                _ => write!(f, "The groups {groups:?} have it on most of their disks"),
            },
        }
    }
}

/// Appends the findings to `text` as sentences. There is no full stop at the end.
pub(super) fn with_findings(text: &str, findings: &[Finding]) -> String {
    findings.iter().fold(text.to_owned(), |text, finding| format!("{text}. {finding}"))
}

impl Observer for ShardTrace {
    fn observe(&self, event: &Event<'_>) {
        let (call, kind, bytes) = (event.envelope.call, event.envelope.kind, event.envelope.bytes);
        if !matches!(event.step, Step::Sent | Step::Delivered) {
            return;
        }
        let Letter { from, to, .. } = Letter::of(&event.envelope);
        observe(|| {
            let (seen, bytes) = (&mut *self.seen.lock(), bytes.unwrap_or_default());
            match (from, to, event.step) {
                (End::Clerk(clerk), End::Member(..), Step::Sent) => {
                    seen.clerks.entry(clerk).or_default().requests.insert(bytes.to_vec());
                }
                (End::Member(id, _), End::Clerk(clerk), Step::Delivered) => {
                    seen.clerks.entry(clerk).or_default().group = id;
                }
                (End::Member(from, _), End::Member(to, _), Step::Sent) if from != to => {
                    let (bytes, way) =
                        (seen.intern(bytes), Way { from, to, sent: self.run.elapsed(), arrived: None });
                    seen.messages.push(Message { call, kind, bytes, way });
                }
                (End::Member(from, _), End::Member(to, _), _) if from != to => {
                    if let Some(message) =
                        seen.messages.iter_mut().rfind(|it| (it.call, it.kind) == (call, kind))
                    {
                        message.way.arrived = Some(self.run.elapsed());
                    }
                }
                _ => {}
            }
        });
    }
}

impl ShardTrace {
    pub(super) fn watch(run: &Run, network: &Network) -> Arc<ShardTrace> {
        let trace = Arc::new(ShardTrace { run: run.clone(), seen: Mutex::default() });
        network.observe(trace.clone());
        trace
    }

    /// Records that a clerk's operation has returned. `text` is the value of a put or an append.
    pub(super) fn returned(&self, clerk: usize, key: &str, text: Option<&str>, called: Duration) {
        observe(|| {
            let mut seen = self.seen.lock();
            let clerk = seen.clerks.entry(clerk).or_default();
            let (group, requests) = (clerk.group, std::mem::take(&mut clerk.requests).len());
            if let Some(text) = text {
                let (key, text, returned) = (key.to_owned(), text.to_owned(), self.run.elapsed());
                seen.writes.push(Write { key, text, group, called, returned, requests });
            }
        });
    }

    /// Calls `ask` with the record, without disturbing the run.
    pub(super) fn with<T>(&self, ask: impl FnOnce(&Seen) -> T) -> T {
        observe(|| ask(&self.seen.lock()))
    }
}

/// Whether `bytes` contain `text`. False for a text so short that it could occur by chance.
pub(super) fn contains(bytes: &[u8], text: &str) -> bool {
    text.len() >= TEXT_MIN && bytes.windows(text.len()).any(|window| window == text.as_bytes())
}

impl Seen {
    fn intern(&mut self, bytes: &[u8]) -> Arc<[u8]> {
        let bytes = self.contents.get(bytes).cloned().unwrap_or_else(|| bytes.into());
        self.contents.insert(bytes.clone());
        bytes
    }

    fn write(&self, key: &str, text: &str) -> Option<&Write> {
        self.writes.iter().rfind(|write| write.key == key && write.text == text)
    }

    /// The ways of the messages whose bytes `selects` accepts. It is asked once for each content.
    fn ways(&self, selects: impl Fn(&[u8]) -> bool) -> Vec<Way> {
        let contents: Vec<_> = self.contents.iter().filter(|bytes| selects(bytes)).collect();
        let is_selected = |it: &&Message| contents.iter().any(|bytes| Arc::ptr_eq(bytes, &it.bytes));
        self.messages.iter().filter(is_selected).map(|message| message.way).collect()
    }

    fn ways_of(&self, write: &Write) -> Vec<Way> {
        self.ways(|bytes| contains(bytes, &write.text))
    }

    /// The facts about a write of `text` to `key` that was executed twice.
    pub(super) fn of_repeated(&self, key: &str, text: &str) -> Vec<Finding> {
        let Some(write) = self.write(key, text) else { return Vec::new() };
        let is_during = |way: &Way| {
            way.to == write.group
                && write.called < way.sent
                && way.arrived.is_some_and(|at| at < write.returned)
        };
        let moved = self.ways_of(write).into_iter().find(is_during).map(Finding::MovedUnanswered);
        [Finding::Requests(write.requests)].into_iter().chain(moved).collect()
    }

    /// The facts about a write of `text` to `key` that is missing in an answer of the group `reader`.
    pub(super) fn of_missing(&self, key: &str, text: &str, reader: u64) -> Vec<Finding> {
        let Some(write) = self.write(key, text).filter(|_| text.len() >= TEXT_MIN) else { return Vec::new() };
        let is_earlier = |it: &&Write| it.key == key && it.text != text && it.returned <= write.called;
        let earlier: Vec<&Write> = self.writes.iter().filter(is_earlier).collect();
        let has_come =
            |way: &Way| way.to == write.group && way.arrived.is_some() && way.sent < write.returned;
        let previous = earlier.last().filter(|it| it.group != write.group && it.text.len() >= TEXT_MIN);
        let previous = previous.filter(|previous| !self.ways_of(previous).iter().any(has_come));
        let older =
            self.ways(|bytes| !contains(bytes, text) && earlier.iter().any(|it| contains(bytes, &it.text)));
        let older = older.into_iter().rfind(|way| way.to == reader && way.arrived > Some(write.returned));
        let findings = [
            previous.map(|previous| Finding::BeforePrevious(previous.group)),
            Some(Finding::LastSent(self.ways_of(write).pop())),
            older.map(Finding::OlderCopy),
        ];
        findings.into_iter().flatten().collect()
    }

    /// The key of the last write to a shard, and where that write is now. `stores` tells whether most servers of a
    /// group have a text on their disks. Returns `None` if there is no write that can be searched for.
    pub(super) fn of_shard(
        &self,
        shard: usize,
        stores: impl Fn(u64, &str) -> bool,
    ) -> Option<(String, [Finding; 2])> {
        let write = self.writes.iter().rfind(|write| shard_of(&write.key) == shard)?;
        (write.text.len() >= TEXT_MIN).then(|| {
            let stored_by = GROUPS.into_iter().filter(|&id| stores(id, &write.text)).collect();
            (write.key.clone(), [Finding::LastSent(self.ways_of(write).pop()), Finding::StoredBy(stored_by)])
        })
    }
}

#[cfg(test)]
mod tests {
    use Finding::*;

    use super::*;

    /// A message that arrives at once, at this time in seconds.
    fn way(at: u64, from: u64, to: u64) -> Way {
        Way { from, to, sent: Duration::from_secs(at), arrived: Some(Duration::from_secs(at)) }
    }

    /// A record of these messages, and of writes to the key "k", each with its time in seconds and its group.
    fn seen(writes: &[(u64, u64, &str)], messages: &[(Way, &str)]) -> Seen {
        let mut seen = Seen::default();
        for &(at, group, text) in writes {
            let (key, text, at) = ("k".to_owned(), text.to_owned(), Duration::from_secs(at));
            seen.writes.push(Write { key, text, group, called: at, returned: at, requests: 1 });
        }
        for &(way, text) in messages {
            let bytes = seen.intern(text.as_bytes());
            seen.messages.push(Message { call: CallId(0), kind: Kind::Request, bytes, way });
        }
        seen
    }

    #[test]
    fn a_missing_write_is_traced() {
        let found = |writer, messages: &[_]| {
            seen(&[(1, 7, "first"), (5, writer, "second")], messages).of_missing("k", "second", 8)
        };
        let (early, late) = (way(2, 7, 8), way(6, 7, 8));
        assert_eq!(found(8, &[]), [BeforePrevious(7), LastSent(None)]);
        assert_eq!(found(8, &[(early, "first")]), [LastSent(None)]);
        assert_eq!(found(8, &[(early, "first"), (late, "first")]), [LastSent(None), OlderCopy(late)]);
        assert_eq!(found(7, &[(late, "first second")]), [LastSent(Some(late))]);
        assert_eq!(found(7, &[(way(6, 7, 9), "first")]), [LastSent(None)], "that copy went to another group");
        assert_eq!(seen(&[(1, 7, "x")], &[]).of_missing("k", "x", 8), [], "too short to be searched for");
    }

    #[test]
    fn a_write_that_moved_before_its_answer_is_traced() {
        let found = |moved| {
            let mut seen = seen(&[(3, 8, "twice")], &[(moved, "twice")]);
            seen.writes[0].called = Duration::from_secs(1);
            seen.of_repeated("k", "twice")
        };
        assert_eq!(found(way(2, 7, 8)), [Requests(1), MovedUnanswered(way(2, 7, 8))]);
        assert_eq!(found(way(4, 7, 8)), [Requests(1)]);
    }

    #[test]
    fn the_last_write_to_a_shard_is_located() {
        let seen = seen(&[(1, 100, "first"), (2, 100, "second")], &[(way(3, 100, 101), "first second")]);
        let (key, findings) = seen.of_shard(shard_of("k"), |id, text| id == 101 && text == "second").unwrap();
        assert_eq!(
            with_findings(&key, &findings),
            "k. The last message with that write went from group 100 to group 101 (sent at 3.000 s, arrived at \
             3.000 s). Only group 101 has it on most of its disks"
        );
        assert_eq!(seen.of_shard(shard_of("l"), |_, _| true), None);
    }
}
