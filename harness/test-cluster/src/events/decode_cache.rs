//! [`DecodeCache`]: decodes each message only once.

use std::ptr;
use std::sync::Arc;

use labrpc::{AnyMessage, Envelope, Kind, Method};

use super::{Content, Extra, is_pre_vote};

/// How many messages are remembered. Nearly every message that comes again is among the last 12.
const KNOWN_MAX: usize = 12;
/// The longest message that is remembered, in bytes. It limits the memory for remembered messages.
const BYTES_MAX: usize = 1 << 20;

/// Decodes messages, and remembers the latest ones: a leader sends the same message to several followers, and again
/// after a loss, and most of the replies are alike.
pub(crate) struct DecodeCache {
    /// The latest messages, newest first.
    known: Vec<Read>,
    other: Arc<Content>,
}

/// A decoded message.
pub(crate) type Decoded = (Arc<Content>, Extra);

struct Read {
    method: &'static Method,
    kind: Kind,
    bytes: Vec<u8>,
    answers_pre_vote: bool,
    content: Decoded,
}

impl Default for DecodeCache {
    fn default() -> DecodeCache {
        DecodeCache { known: Vec::new(), other: Arc::new(Content::Other) }
    }
}

impl DecodeCache {
    /// The content of a message that is not to be decoded.
    pub(crate) fn opaque(&self) -> Decoded {
        (self.other.clone(), Extra::default())
    }

    /// Decodes a message; `neutral` converts it to the paper's terms. A pre-vote and its reply are opaque, even if
    /// they are sent as a RequestVote.
    pub(crate) fn read(
        &mut self,
        envelope: &Envelope<'_>,
        answers_pre_vote: bool,
        neutral: fn(&Method, &dyn AnyMessage) -> Content,
    ) -> Decoded {
        let Some(bytes) = envelope.bytes else { return self.opaque() };
        let (method, kind) = (envelope.method, envelope.kind);
        let is_it = |read: &Read| {
            ptr::eq(read.method, method)
                && (read.kind, read.answers_pre_vote) == (kind, answers_pre_vote)
                && read.bytes == bytes
        };
        if let Some(at) = self.known.iter().position(is_it) {
            self.known[..=at].rotate_right(1);
            return self.known[0].content.clone();
        }
        let Some(message) = envelope.message() else { return self.opaque() };
        let fields = message.fields();
        let pre_vote = answers_pre_vote || kind == Kind::Request && is_pre_vote(method, &fields);
        let content = if pre_vote { self.other.clone() } else { Arc::new(neutral(method, &*message)) };
        let extra = Extra::of(&content, &fields, pre_vote);
        let content = (content, extra);
        if bytes.len() > BYTES_MAX {
            return content;
        }
        let oldest = if self.known.len() < KNOWN_MAX { None } else { self.known.pop() };
        let mut its = oldest.map_or_else(Vec::new, |read| read.bytes);
        bytes.clone_into(&mut its);
        self.known.insert(0, Read { method, kind, bytes: its, answers_pre_vote, content: content.clone() });
        content
    }
}

#[cfg(test)]
mod tests {
    use labrpc::{CallId, MessageId};

    use super::*;

    static ONE: Method = Method::new::<u64, u64>("toy", "one");
    static LONG: Method = Method::new::<Vec<u8>, ()>("toy", "long");
    static OTHER: Method = Method::new::<u64, u64>("toy", "other");

    #[test]
    fn a_repeated_message_is_decoded_once_and_no_other_is_mistaken_for_it() {
        let mut reader = DecodeCache::default();
        let mut read = |method: &'static Method, kind, bytes: Option<&[u8]>| {
            let envelope = Envelope {
                id: MessageId(0),
                call: CallId(0),
                from: "",
                to: "",
                method,
                kind,
                args: &[],
                bytes,
            };
            reader
                .read(&envelope, false, |_, message| Content::InstallSnapshotReply {
                    term: message.downcast_ref::<u64>().copied().unwrap_or(0),
                    plain: true,
                })
                .0
        };
        let term = |content: &Content| match content {
            Content::InstallSnapshotReply { term, .. } => Some(*term),
            _ => None,
        };
        let (five, six) = (5_u64.to_le_bytes(), 6_u64.to_le_bytes());
        let first = read(&ONE, Kind::Request, Some(&five));
        assert!(Arc::ptr_eq(&first, &read(&ONE, Kind::Request, Some(&five))));
        assert!(!Arc::ptr_eq(&first, &read(&ONE, Kind::Reply, Some(&five))));
        assert!(!Arc::ptr_eq(&first, &read(&OTHER, Kind::Request, Some(&five))));
        for (bytes, expected) in [(&six[..], Some(6)), (&five, Some(5)), (&six[..3], None)] {
            assert_eq!(term(&read(&ONE, Kind::Request, Some(bytes))), expected);
        }
        assert_eq!(term(&read(&ONE, Kind::Request, None)), None);
        let long = [(BYTES_MAX as u64).to_le_bytes().to_vec(), vec![7; BYTES_MAX]].concat();
        let met = [(); 2].map(|()| read(&LONG, Kind::Request, Some(&long)));
        assert!(term(&met[0]) == Some(0) && !Arc::ptr_eq(&met[0], &met[1]));
    }
}
