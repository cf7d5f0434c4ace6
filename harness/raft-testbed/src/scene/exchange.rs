//! The move `exchange`: one server's RPCs to another, and their replies, up to a given message.
//!
//! Solutions need different numbers of RPCs for one purpose: one probes before it sends entries, and another sends them
//! only with its next heartbeat. A scenario that names only the last message suits them all.

use super::Scene;
use super::message::{Kind, Message, Place};
use super::pattern::Pattern;
use super::pause::Pause;

/// The most messages that one exchange delivers. Servers that need more are getting nowhere.
const MESSAGES_MAX: usize = 40;

/// How much of an exchange has happened.
pub(super) enum Exchanged {
    Nothing,
    /// Some messages were delivered, but not the last one.
    Part,
    Whole,
}

/// The RPCs that belong to an exchange.
struct Conversation {
    caller: usize,
    callee: usize,
    /// Whether they ask for a vote. Otherwise they come from a leader.
    is_election: bool,
}

impl Conversation {
    fn has(&self, message: &Message) -> bool {
        let is_of_purpose = is_custom(message.kind) || is_of_election(message.kind) == self.is_election;
        message.ends_of_call() == [self.caller, self.callee] && is_of_purpose
    }
}

/// A solution's own kinds of messages have no known term or purpose.
fn is_custom(kind: Kind) -> bool {
    matches!(kind, Kind::Other | Kind::OtherReply)
}

fn is_of_election(kind: Kind) -> bool {
    matches!(kind, Kind::Vote | Kind::VoteReply | Kind::PreVote | Kind::PreVoteReply)
}

impl Scene<'_> {
    /// Delivers messages until `last` selects one.
    pub(super) fn exchange(&self, pause: &Pause, last: &Pattern) -> Result<Exchanged, String> {
        let conversation = self.conversation(last)?;
        let mut has_delivered = false;
        for _ in 0..MESSAGES_MAX {
            let Some(message) = self.next_of(pause, &conversation) else { break };
            // Any of these messages may end the run with a failure.
            self.chronicler.iter().for_each(|chronicler| chronicler.move_acts_on(Some(message.id)));
            pause.run_clocks_of_preempted();
            self.cfg.network().release(message.id);
            has_delivered = true;
            if last.matches(&message, &self.names) {
                return Ok(Exchanged::Whole);
            }
            pause.settle();
        }
        Ok(if has_delivered { Exchanged::Part } else { Exchanged::Nothing })
    }

    fn conversation(&self, last: &Pattern) -> Result<Conversation, String> {
        let (kind, from, to) = last.exact().ok_or("expected one kind of message and two servers")?;
        let (from, to) = (self.server(from)?, self.server(to)?);
        let (caller, callee) = if kind.is_request() { (from, to) } else { (to, from) };
        Ok(Conversation { caller, callee, is_election: is_of_election(kind) })
    }

    /// The oldest message that waits and is not of an earlier term of the caller. Only a leader's clock may run until
    /// there is one, because any other server would start an election.
    fn next_of(&self, pause: &Pause, conversation: &Conversation) -> Option<Message> {
        let caller = conversation.caller;
        // The answer may have to wait for a thread that sleeps.
        pause.run_clocks(|server| server == caller);
        let state = self.cfg.state(caller);
        pause.run_clocks(|_| false);
        let state = state?;
        let find = || {
            let in_flight = Vec::from_iter(pause.in_flight());
            let is_next = |message: &Message| {
                let is_current = message.asked_in >= state.term || is_custom(message.kind);
                message.place == Place::Held
                    && in_flight.contains(&message.id)
                    && conversation.has(message)
                    && is_current
            };
            self.stage.messages(|message| is_next(message).then(|| message.clone())).into_iter().next()
        };
        let may_wait = state.is_leader && !conversation.is_election;
        find().or_else(|| may_wait.then(|| pause.wait_for(caller, find))?)
    }
}
