//! Follows a write from group to group, for the report on a shard that is not served.
//!
//! The format of messages and snapshots is the student's own, but they contain the written texts as they are. A
//! [`Finding`] says only where a text was seen. The usual causes are on the rules' pages. No test fails because of it.

use std::collections::BTreeSet;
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
}

struct Write {
    key: String,
    text: String,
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
    /// The last message that contained it, if any.
    LastSent(Option<Way>),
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
            Finding::LastSent(Some(way)) => write!(f, "The last message with that write went {way}"),
            Finding::LastSent(None) => f.write_str("No message between groups has contained that write"),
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

    /// Records that a put or an append has returned.
    pub(super) fn written(&self, key: &str, text: &str) {
        observe(|| self.seen.lock().writes.push(Write { key: key.to_owned(), text: text.to_owned() }));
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
    /// When the last message between groups was sent.
    pub(super) fn last_sent(&self) -> Option<Duration> {
        self.messages.last().map(|message| message.way.sent)
    }

    fn intern(&mut self, bytes: &[u8]) -> Arc<[u8]> {
        let bytes = self.contents.get(bytes).cloned().unwrap_or_else(|| bytes.into());
        self.contents.insert(bytes.clone());
        bytes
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
    use super::*;

    /// A message that arrives at once, at this time in seconds.
    fn way(at: u64, from: u64, to: u64) -> Way {
        Way { from, to, sent: Duration::from_secs(at), arrived: Some(Duration::from_secs(at)) }
    }

    /// A record of these messages, and of writes to the key "k" in their order.
    fn seen(writes: &[&str], messages: &[(Way, &str)]) -> Seen {
        let mut seen = Seen::default();
        seen.writes.extend(writes.iter().map(|text| Write { key: "k".to_owned(), text: (*text).to_owned() }));
        for &(way, text) in messages {
            let bytes = seen.intern(text.as_bytes());
            seen.messages.push(Message { call: CallId(0), kind: Kind::Request, bytes, way });
        }
        seen
    }

    #[test]
    fn the_last_write_to_a_shard_is_located() {
        let seen = seen(&["first", "second"], &[(way(3, 100, 101), "first second")]);
        let (key, findings) = seen.of_shard(shard_of("k"), |id, text| id == 101 && text == "second").unwrap();
        assert_eq!(
            with_findings(&key, &findings),
            "k. The last message with that write went from group 100 to group 101 (sent at 3.000 s, arrived at \
             3.000 s). Only group 101 has it on most of its disks"
        );
        assert_eq!(seen.of_shard(shard_of("l"), |_, _| true), None);
    }
}
