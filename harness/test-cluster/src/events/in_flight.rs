//! [`InFlight`]: the RPCs that have not ended. For each it stores the decoded messages, so that they are decoded only
//! once, and the server and the event at which its handler began.

use labrpc::{CallId, Envelope, Kind, MessageId, Step};
use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use super::decode_cache::Decoded;
use super::{Answered, Number, Party};

/// RPCs that have a message on its way or a running handler.
#[derive(Default)]
pub(crate) struct InFlight {
    calls: FxHashMap<CallId, OpenRpc>,
}

struct OpenRpc {
    request: Decoded,
    /// The event by which the request was sent.
    began: Number,
    /// The server that handles the RPC, in the life in which its first handler started, and the event of that start.
    handled: Option<(Party, Number)>,
    /// How many messages are on their way and how many handlers are running, added up.
    under_way: u32,
    /// The contents of the replies. There are several if the request was duplicated.
    replies: SmallVec<[(MessageId, Decoded); 1]>,
}

/// The known facts about a message.
pub(crate) struct Known {
    pub(crate) content: Decoded,
    /// The event by which the request of its RPC was sent.
    pub(crate) call_began: Number,
    /// For a reply: the server that handled the request, and the request.
    pub(crate) answered: Option<(Party, Answered)>,
}

impl InFlight {
    /// The number of RPCs that have a message on its way or a running handler.
    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.calls.len()
    }

    /// Records a step of a message, at event `number`. `callee` is the called server in its present life, and `read`
    /// decodes the message, given whether it is the reply to a pre-vote. Returns `None` for a message that was sent
    /// before recording began.
    pub(crate) fn step(
        &mut self,
        number: Number,
        callee: Party,
        envelope: &Envelope<'_>,
        step: Step,
        read: impl FnOnce(bool) -> Decoded,
    ) -> Option<Known> {
        let is_request = envelope.kind == Kind::Request;
        if is_request && step == Step::Sent {
            let request = read(false);
            let call = OpenRpc {
                request: request.clone(),
                began: number,
                handled: None,
                under_way: 1,
                replies: SmallVec::new(),
            };
            self.calls.insert(envelope.call, call);
            return Some(Known { content: request, call_began: number, answered: None });
        }
        let call = self.calls.get_mut(&envelope.call)?;
        let content = if is_request {
            call.request.clone()
        } else {
            let reply = match step {
                Step::Sent => read(call.request.1.is_pre_vote),
                Step::Duplicated { of } => call.reply(of)?,
                _ => call.reply(envelope.id)?,
            };
            if matches!(step, Step::Sent | Step::Duplicated { .. }) {
                call.replies.push((envelope.id, reply.clone()));
            }
            reply
        };
        match (envelope.kind, step) {
            // A request, its handler and its reply follow each other, so together they count once in `under_way`.
            (Kind::Request, Step::Delivered) => {
                call.handled.get_or_insert((callee, number));
            }
            (Kind::Reply, Step::Sent) => {}
            (_, Step::Duplicated { .. }) => call.under_way += 1,
            (_, step) if step.is_end() => call.under_way = call.under_way.saturating_sub(1),
            _ => {}
        }
        let answered = match call.handled {
            Some((party, begun)) if !is_request => {
                Some((party, Answered { request: call.request.0.clone(), begun }))
            }
            _ => None,
        };
        let call_began = call.began;
        if call.under_way == 0 {
            self.calls.remove(&envelope.call);
        }
        Some(Known { content, call_began, answered })
    }
}

impl OpenRpc {
    fn reply(&self, id: MessageId) -> Option<Decoded> {
        self.replies.iter().find(|(its, _)| *its == id).map(|(_, content)| content.clone())
    }
}
