//! [`Payloads`]: the encoded messages of a run. They become text only if the run is shown.

use std::collections::VecDeque;

use labrpc::{AnyMessage, Envelope, Kind, Method};

use super::{Number, is_of_the_paper};

/// The memory for all payloads, in bytes. The oldest are forgotten first.
const TOTAL_MAX: usize = 8 << 20;
/// The largest message that is kept, in bytes.
const MESSAGE_MAX: usize = 64 << 10;
/// The same for the paper's messages, whose events have most of their content already. A leader may send its
/// whole log again and again.
const RAFT_MESSAGE_MAX: usize = 1 << 10;

/// The latest messages, oldest first.
#[derive(Default)]
pub(super) struct Payloads {
    kept: VecDeque<Payload>,
    memory: usize,
}

/// One encoded message.
pub struct Payload {
    sent: Number,
    kind: Kind,
    /// The procedure.
    pub method: &'static Method,
    /// `None` if the message is too large, or is an error.
    pub bytes: Option<Box<[u8]>>,
}

impl Payloads {
    pub(super) fn keep(&mut self, sent: Number, envelope: &Envelope<'_>) {
        let limit = if is_of_the_paper(envelope.method) { RAFT_MESSAGE_MAX } else { MESSAGE_MAX };
        let payload = Payload::of(sent, envelope, limit);
        self.memory += payload.memory();
        self.kept.push_back(payload);
        while self.memory > TOTAL_MAX {
            self.memory -= self.kept.pop_front().map_or(self.memory, |oldest| oldest.memory());
        }
    }

    pub(super) fn get(&self, sent: Number) -> Option<&Payload> {
        self.kept.get(self.kept.binary_search_by_key(&sent, |payload| payload.sent).ok()?)
    }
}

impl Payload {
    /// Copies a message, with its bytes if there are at most `limit`.
    pub(super) fn of(sent: Number, envelope: &Envelope<'_>, limit: usize) -> Payload {
        let Envelope { method, kind, bytes, .. } = *envelope;
        Payload { sent, kind, method, bytes: bytes.filter(|bytes| bytes.len() <= limit).map(Box::from) }
    }

    /// Decodes the message, which runs code under test.
    pub fn message(&self) -> Option<Box<dyn AnyMessage>> {
        let (id, call) = (labrpc::MessageId(0), labrpc::CallId(0));
        let (method, kind, bytes) = (self.method, self.kind, self.bytes.as_deref());
        Envelope { id, call, from: "", to: "", method, kind, args: &[], bytes }.message()
    }

    fn memory(&self) -> usize {
        size_of::<Payload>() + self.bytes.as_ref().map_or(0, |bytes| bytes.len())
    }
}
