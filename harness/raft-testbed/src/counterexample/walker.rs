//! [`Walker`]: turns [`Move`]s into statements of the scenario language, and lets the scene make them.

use std::sync::Arc;
use std::time::Duration;

use labrpc::{CallId, MessageId};
use parking_lot::Mutex;
use suite_protocol::Sealed;
use test_runner::events::{Events, Number};

use super::moves::{Address, Move, MoveKind, RecordedMove};
use crate::scene::message::{Kind, Message};
use crate::scene::{Scene, standing};
use crate::testbed::Testbed;

/// Only the recovery begins later than this, so that a solution with long timeouts has time for it.
const LAST_MOVE: Duration = Duration::from_secs(60);

pub(super) struct Walker<'a> {
    cfg: &'a Testbed,
    scene: Scene<'a>,
    /// Only observers lock it. It is attached to the run at the end, because a failure unwinds the walk.
    made: Arc<Mutex<Vec<RecordedMove>>>,
    /// The messages that wait, oldest first, each with the move during which it was sent.
    waiting: Vec<(Message, u32)>,
    commands: usize,
    /// Whether a statement did not apply. It may have had effects all the same, so no scenario could go on from here.
    is_over: bool,
}

/// A message that waits.
#[derive(Clone, Copy)]
pub(super) struct Waiting {
    pub(super) address: Address,
    pub(super) call: CallId,
    /// Whether it is a request with entries or a snapshot.
    pub(super) has_data: bool,
}

impl<'a> Walker<'a> {
    pub(super) fn new(cfg: &'a Testbed, scene: Scene<'a>) -> Walker<'a> {
        let made: Arc<Mutex<Vec<RecordedMove>>> = Arc::default();
        let (run, result) = (cfg.clone(), made.clone());
        cfg.judge_afterwards(move || {
            run.attached(|attached| attached.chronicle.walked = Sealed::new(&*result.lock()));
            Ok(())
        });
        let mut walker = Walker { cfg, scene, made, waiting: Vec::new(), commands: 0, is_over: false };
        walker.note_messages(0);
        walker
    }

    /// The number of moves so far.
    pub(super) fn moves(&self) -> usize {
        test_runner::observe(|| self.made.lock().len())
    }

    pub(super) fn is_over(&self) -> bool {
        self.is_over
    }

    /// The term of a server, and whether it believes that it leads.
    pub(super) fn standing(&self, server: usize) -> (u64, bool) {
        self.cfg.events(|events| standing(events, server, Number::MAX))
    }

    /// Of the servers that believe that they lead, the one with the highest term.
    pub(super) fn newest_leader(&self) -> Option<usize> {
        self.cfg.all().filter(|server| self.standing(*server).1).max_by_key(|leader| self.standing(*leader).0)
    }

    pub(super) fn last_applied(&self, server: usize) -> u64 {
        self.cfg.last_applied(server)
    }

    /// The messages that wait, oldest first.
    pub(super) fn waiting(&self) -> impl DoubleEndedIterator<Item = Waiting> {
        self.waiting.iter().map(|&(Message { kind, from, to, call, ref commands, .. }, origin)| Waiting {
            address: Address { kind, from, to, origin },
            call,
            has_data: kind == Kind::Snapshot || !commands.is_empty(),
        })
    }

    /// Whether this RPC was an AppendEntries that a follower has accepted.
    pub(super) fn was_accepted(&self, call: CallId) -> bool {
        self.scene
            .has_message(|message| message.call == call && message.kind == Kind::AppendReply && message.yes)
    }

    /// Makes a new move. Returns whether it applied.
    pub(super) fn make(&mut self, move_kind: MoveKind) -> bool {
        let last = test_runner::observe(|| self.made.lock().last().map_or(0, |last| last.what.id));
        self.replay(Move { id: last + 1, kind: move_kind })
    }

    /// Ends all faults and demands progress, even if a statement did not apply. Otherwise a server that sends nothing
    /// would pass.
    pub(super) fn recover(&mut self) {
        self.is_over = false;
        self.make(MoveKind::Recover);
    }

    /// Makes a move if it applies, and returns whether it did.
    pub(super) fn replay(&mut self, Move { id, kind: move_kind }: Move) -> bool {
        let is_recovery = matches!(move_kind, MoveKind::Recover | MoveKind::RecoverAfterLoss);
        let has_time = is_recovery || self.cfg.elapsed() <= LAST_MOVE;
        let Some((move_kind, statement)) = self.resolve(move_kind).filter(|_| has_time && !self.is_over)
        else {
            return false;
        };
        let event = self.cfg.events(Events::next);
        test_runner::observe(|| {
            self.made.lock().push(RecordedMove {
                what: Move { id, kind: move_kind },
                statement: statement.clone(),
                event,
            });
            log::info!(target: "suite::scene", "move {id}: {statement}");
        });
        self.commands += usize::from(matches!(move_kind, MoveKind::Command(_) | MoveKind::Offer(_)));
        if move_kind == MoveKind::RecoverAfterLoss {
            self.lose_old_messages();
        }
        self.is_over = self.scene.make(&statement).is_err();
        if self.is_over {
            test_runner::observe(|| drop(self.made.lock().pop()));
        }
        self.note_messages(id);
        !self.is_over
    }

    /// Loses the messages that wait, and lets the newest leader send first, so that no deposed one sends again.
    fn lose_old_messages(&mut self) {
        self.scene.discard_now(self.waiting.iter().map(|(message, _)| message.id));
        if let Some(leader) = self.newest_leader() {
            // If it sends nothing, the recovery will show that.
            _ = self.scene.make(&format!("timeout {leader}"));
        }
    }

    /// The move with the exact address of its message, and its statement. `None` if it does not apply now.
    fn resolve(&self, move_kind: MoveKind) -> Option<(MoveKind, String)> {
        let on_message = |verb: &str, move_kind: fn(Address) -> MoveKind, address: Address| {
            let (message, origin) = self.find(address)?;
            Some((
                move_kind(Address { origin, ..address }),
                format!("{verb} {}", self.scene.words_for(message)?),
            ))
        };
        let statement = match move_kind {
            MoveKind::Deliver(address) => return on_message("deliver", MoveKind::Deliver, address),
            MoveKind::Discard(address) => return on_message("discard now", MoveKind::Discard, address),
            MoveKind::Duplicate(address) => return on_message("duplicate", MoveKind::Duplicate, address),
            MoveKind::Command(server) if !self.standing(server).1 => return None,
            MoveKind::Command(server) => format!("start {server} {}", command_name(self.commands)),
            MoveKind::Snapshot(server) if self.cfg.last_applied(server) == 0 => return None,
            MoveKind::Snapshot(server) => format!("snapshot {server}"),
            MoveKind::Timeout(server) => format!("timeout {server}"),
            MoveKind::Restart(server) => format!("restart {server}"),
            MoveKind::SlowService(server) => format!("busy {server}"),
            MoveKind::Offer(server) => format!("offer {server} {}", command_name(self.commands)),
            MoveKind::Preempt(server, nth) => format!("preempt {server} at {nth}"),
            MoveKind::Resume(server) => format!("resume {server}"),
            MoveKind::Recover | MoveKind::RecoverAfterLoss => "recover".to_owned(),
        };
        Some((move_kind, statement))
    }

    fn find(&self, Address { kind, from, to, origin }: Address) -> Option<(MessageId, u32)> {
        let is_alike =
            |(message, _): &&(Message, u32)| (message.kind, message.from, message.to) == (kind, from, to);
        let mut alike = self.waiting.iter().filter(is_alike);
        let found = alike.clone().rfind(|(_, sent_in)| *sent_in == origin).or_else(|| alike.next_back());
        found.map(|(message, origin)| (message.id, *origin))
    }

    /// Updates the waiting messages. The new ones were sent during this move.
    fn note_messages(&mut self, id: u32) {
        let origin = |message: &Message| {
            let known = self.waiting.iter().find(|(known, _)| known.id == message.id);
            known.map_or(id, |(_, origin)| *origin)
        };
        let with_origin = |message: Message| {
            let origin = origin(&message);
            (message, origin)
        };
        self.waiting = self.scene.held().into_iter().map(with_origin).collect();
    }
}

/// `a` to `z`, then `a2` to `z2`, and so on.
fn command_name(number: usize) -> String {
    let (round, letter) = (number / 26, char::from(b'a' + (number % 26) as u8));
    if round == 0 { letter.to_string() } else { format!("{letter}{}", round + 1) }
}
