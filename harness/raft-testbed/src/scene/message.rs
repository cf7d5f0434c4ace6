//! A message as scenarios describe it: the fields of figures 2 and 13, without those that a solution adds.

use std::time::Duration;

use labrpc::{CallId, Envelope, Field, FieldValue, MessageId};
use serde::{Deserialize, Serialize};
use test_runner::events::{Content, Endpoint, is_pre_vote};

use crate::solution::solution;

/// The paper's kinds of messages, and the pre-vote of the thesis (section 9.6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    Vote,
    VoteReply,
    Append,
    AppendReply,
    Snapshot,
    SnapshotReply,
    PreVote,
    PreVoteReply,
    /// A solution's own kind. Only a scenario with a `pause` sees these.
    Other,
    OtherReply,
}

impl Kind {
    /// The names of the kinds in scenarios.
    pub const NAMES: [(&'static str, Kind); 10] = [
        ("vote", Kind::Vote),
        ("vote-reply", Kind::VoteReply),
        ("append", Kind::Append),
        ("append-reply", Kind::AppendReply),
        ("snapshot", Kind::Snapshot),
        ("snapshot-reply", Kind::SnapshotReply),
        ("pre-vote", Kind::PreVote),
        ("pre-vote-reply", Kind::PreVoteReply),
        ("other", Kind::Other),
        ("other-reply", Kind::OtherReply),
    ];

    pub(super) fn in_words(self) -> &'static str {
        match self {
            Kind::Vote => "RequestVote",
            Kind::VoteReply => "reply to a RequestVote",
            Kind::Append => "AppendEntries",
            Kind::AppendReply => "reply to an AppendEntries",
            Kind::Snapshot => "InstallSnapshot",
            Kind::SnapshotReply => "reply to an InstallSnapshot",
            Kind::PreVote => "pre-vote",
            Kind::PreVoteReply => "reply to a pre-vote",
            Kind::Other => "RPC of your own kind",
            Kind::OtherReply => "reply to an RPC of your own kind",
        }
    }

    pub fn is_request(self) -> bool {
        matches!(self, Kind::Vote | Kind::Append | Kind::Snapshot | Kind::PreVote | Kind::Other)
    }
}

/// Where a copy of a message is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// On its way.
    Sent,
    /// Put aside.
    Held,
    /// Handed to the receiver.
    Delivered,
    /// Lost: it will not arrive.
    Dropped,
}

/// One copy of a message between two servers.
#[derive(Clone, Debug)]
pub struct Message {
    pub id: MessageId,
    pub call: CallId,
    pub kind: Kind,
    pub from: usize,
    pub to: usize,
    /// The sender's term.
    pub term: u64,
    /// The term of the request. In a reply, the term of the request that it belongs to.
    pub asked_in: u64,
    /// `prev_log_index` and `prev_log_term` of an append. A reply has those of its request.
    pub prev: (u64, u64),
    /// Index and term of the last entry that the message concerns: the candidate's last entry, the last entry
    /// of an append, or the end of a snapshot. A reply has those of its request.
    pub last: (u64, u64),
    /// The commands of an append. A reply has those of its request.
    pub commands: Vec<Vec<u8>>,
    /// `leader_commit` of an append. A reply has that of its request.
    pub commit: u64,
    /// Whether the vote was granted, the append succeeded, or the snapshot was not from an earlier term.
    pub yes: bool,
    pub place: Place,
    /// When it was sent, by the run's clock.
    pub at: Duration,
}

impl Message {
    /// The sender and the receiver of its RPC's request.
    pub(super) fn ends_of_call(&self) -> [usize; 2] {
        if self.kind.is_request() { [self.from, self.to] } else { [self.to, self.from] }
    }

    /// The message in `envelope` without its content, if it is one between two servers.
    pub fn unread(envelope: &Envelope<'_>) -> Option<Message> {
        let number = |name| Endpoint::of(name).server();
        Some(Message {
            id: envelope.id,
            call: envelope.call,
            kind: if envelope.kind == labrpc::Kind::Request { Kind::Other } else { Kind::OtherReply },
            from: number(envelope.from)?,
            to: number(envelope.to)?,
            term: 0,
            asked_in: 0,
            prev: (0, 0),
            last: (0, 0),
            commands: Vec::new(),
            commit: 0,
            yes: false,
            place: Place::Sent,
            at: Duration::ZERO,
        })
    }

    /// Reads the message in `envelope`, if it is of a known kind. `request` finds the request of an RPC.
    pub fn read<'a>(
        envelope: &Envelope<'_>,
        request: impl FnOnce(CallId) -> Option<&'a Message>,
    ) -> Option<Message> {
        let mut message = Message::unread(envelope)?;
        let decoded = envelope.message()?;
        let asked = request(envelope.call).filter(|_| envelope.kind == labrpc::Kind::Reply);
        let may_be_pre_vote = !matches!(envelope.method.method, "append_entries" | "install_snapshot");
        let fields = if may_be_pre_vote { decoded.fields() } else { Vec::new() };
        if let Some(asked) = asked.filter(|asked| asked.kind == Kind::PreVote) {
            let yes =
                fields.iter().any(|it| it.value == FieldValue::Flag(true) && !it.name.ends_with("pre_vote"));
            let (kind, term) = (Kind::PreVoteReply, number_in(&fields, false, "term"));
            return Some(Message { kind, term, asked_in: asked.term, last: asked.last, yes, ..message });
        } else if envelope.kind == labrpc::Kind::Request && is_pre_vote(envelope.method, &fields) {
            (message.kind, message.term) = (Kind::PreVote, number_in(&fields, false, "term"));
            message.last = (number_in(&fields, true, "index"), number_in(&fields, true, "term"));
            return Some(Message { asked_in: message.term, ..message });
        }
        let reply = |message: Message, kind, term, yes| {
            let Message { term: asked_in, prev, last, commit, .. } = *asked?;
            let commands = asked?.commands.clone();
            Some(Message { kind, term, yes, asked_in, prev, last, commands, commit, ..message })
        };
        match test_runner::no_preempt(|| solution().decode(envelope.method, &*decoded)) {
            Content::RequestVote(args) => {
                (message.kind, message.term) = (Kind::Vote, args.term);
                message.last = (args.last_log_index, args.last_log_term);
            }
            Content::AppendEntries(args) => {
                (message.kind, message.term, message.commit) = (Kind::Append, args.term, args.leader_commit);
                message.prev = (args.prev_log_index, args.prev_log_term);
                let end = args.entries.last().map_or(args.prev_log_term, |entry| entry.term);
                message.last = (args.prev_log_index + args.entries.len() as u64, end);
                message.commands = solution().commands(&*decoded);
            }
            Content::InstallSnapshot(args) => {
                (message.kind, message.term) = (Kind::Snapshot, args.term);
                message.last = (args.last_included_index, args.last_included_term);
            }
            Content::RequestVoteReply(it) => return reply(message, Kind::VoteReply, it.term, it.granted),
            Content::AppendEntriesReply(it) => return reply(message, Kind::AppendReply, it.term, it.success),
            Content::InstallSnapshotReply { term, .. } => {
                return reply(message, Kind::SnapshotReply, term, term <= asked?.term);
            }
            _ => return None,
        }
        Some(Message { asked_in: message.term, ..message })
    }
}

/// A number in a pre-vote, which may have a struct of its own: the one whose name ends in `what`, and begins with
/// `last` if it is `of_last_entry`. Returns 0 unless there is exactly one.
fn number_in(fields: &[Field], of_last_entry: bool, what: &str) -> u64 {
    let is_it = |name: &str| {
        name.ends_with(what) && name.starts_with("last") == of_last_entry && !name.contains("commit")
    };
    match fields.iter().filter(|field| is_it(field.name)).collect::<Vec<_>>()[..] {
        [&Field { value: FieldValue::Number(number), .. }] => number,
        _ => 0,
    }
}
