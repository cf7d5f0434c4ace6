//! [`Packet`]: one copy of one message. [`Call`]: the data that all messages of a call share. They are plain
//! data and refer to sender and recipient by number. The network's [`State`](crate::state::State) looks these
//! up when a message arrives.

use std::sync::Arc;
use std::time::Instant;

use crate::draws::Seed;
use crate::error::Outcome;
use crate::message::Method;
use crate::observe::{CallId, Envelope, Kind, MessageId};

/// The connection from one client to its server.
pub(crate) struct Route {
    pub(crate) link: usize,
    pub(crate) host: usize,
    pub(crate) from: String,
    pub(crate) to: String,
    /// The random streams of the client's calls are derived from this seed.
    pub(crate) seed: Seed,
}

/// The request: arguments, recipient and time.
pub(crate) struct Call {
    pub(crate) id: CallId,
    pub(crate) route: Arc<Route>,
    /// The number of this call among those of its client.
    pub(crate) number: u64,
    /// The life of the server that the call is for: the name may have had earlier servers.
    pub(crate) life: u64,
    pub(crate) method: &'static Method,
    pub(crate) args: Vec<u8>,
    pub(crate) start: Instant,
}

/// One copy of one message on its way.
#[derive(Clone)]
pub(crate) struct Packet {
    pub(crate) id: MessageId,
    pub(crate) call: Arc<Call>,
    /// The number of this copy of the request, or of the copy that this reply answers.
    pub(crate) copy: u32,
    /// `None` for a request, whose arguments are in the call.
    pub(crate) reply: Option<Reply>,
}

#[derive(Clone)]
pub(crate) struct Reply {
    pub(crate) outcome: Outcome,
    /// The reply was held back by long reordering, so it arrives even after a cut or a crash.
    pub(crate) across: bool,
}

impl Packet {
    pub(crate) fn envelope(&self) -> Envelope<'_> {
        let Call { id: call, route, method, args, .. } = &*self.call;
        let (kind, from, to, bytes) = match &self.reply {
            None => (Kind::Request, &route.from, &route.to, Some(&args[..])),
            Some(reply) => (Kind::Reply, &route.to, &route.from, reply.outcome.as_deref().ok()),
        };
        Envelope { id: self.id, call: *call, from, to, method, kind, args, bytes }
    }
}
