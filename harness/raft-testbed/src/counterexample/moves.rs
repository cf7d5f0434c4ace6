//! [`Move`]: a move in a form that still has a meaning when earlier moves are removed.
//!
//! A statement names a message by its term and its content, and both change if an earlier election or command is
//! left out. A [`Move`] names it by the move during which it was sent.

use serde::{Deserialize, Serialize};
use suite_protocol::counterexample::Ingredients;

use crate::scene::message::Kind;

/// The moves that a walk is to make.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Plan {
    Draw(Recipe),
    /// These moves, as far as they apply.
    Replay(Vec<Move>),
    /// These moves, then the beginning of a recovery as single moves, and then [`MoveKind::RecoverAfterLoss`].
    SpellOut(Vec<Move>),
}

/// The ingredients of a random walk.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Recipe {
    /// Seeds the choice of moves.
    pub(super) number: u32,
    pub(super) needs: Ingredients,
    /// Whether the walk ends with [`MoveKind::Recover`].
    pub(super) recovers: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Move {
    /// Its position in the walk that drew it, from 1. It stays when other moves are removed.
    pub(super) id: u32,
    pub(super) kind: MoveKind,
}

/// One statement. The numbers are servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum MoveKind {
    Timeout(usize),
    Command(usize),
    Restart(usize),
    Snapshot(usize),
    SlowService(usize),
    /// A command for a server that does not lead.
    Offer(usize),
    /// The second number counts releases of locks.
    Preempt(usize, u32),
    Resume(usize),
    Deliver(Address),
    Discard(Address),
    Duplicate(Address),
    Recover,
    /// A recovery in which the messages that wait are lost, so that none of them can act unseen. No counterexample has
    /// it.
    RecoverAfterLoss,
}

/// Selects a waiting message: the one that was sent during the move `origin`, or else the newest of its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Address {
    pub(super) kind: Kind,
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) origin: u32,
}

/// A move that a walk has made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecordedMove {
    pub(super) what: Move,
    pub(super) statement: String,
    /// The number of its first event.
    pub(super) event: u64,
}

impl Move {
    /// This move with new numbers for its servers. `None` if it involves a server that was removed.
    pub(super) fn renumbered(self, new: &dyn Fn(usize) -> Option<usize>) -> Option<Move> {
        let address = |old: Address| {
            Some(Address { from: new(old.from)?, to: new(old.to)?, ..old }).filter(|new| new.from != new.to)
        };
        let move_kind = match self.kind {
            MoveKind::Timeout(server) => MoveKind::Timeout(new(server)?),
            MoveKind::Command(server) => MoveKind::Command(new(server)?),
            MoveKind::Restart(server) => MoveKind::Restart(new(server)?),
            MoveKind::Snapshot(server) => MoveKind::Snapshot(new(server)?),
            MoveKind::SlowService(server) => MoveKind::SlowService(new(server)?),
            MoveKind::Offer(server) => MoveKind::Offer(new(server)?),
            MoveKind::Preempt(server, nth) => MoveKind::Preempt(new(server)?, nth),
            MoveKind::Resume(server) => MoveKind::Resume(new(server)?),
            MoveKind::Deliver(old) => MoveKind::Deliver(address(old)?),
            MoveKind::Discard(old) => MoveKind::Discard(address(old)?),
            MoveKind::Duplicate(old) => MoveKind::Duplicate(address(old)?),
            MoveKind::Recover | MoveKind::RecoverAfterLoss => self.kind,
        };
        Some(Move { kind: move_kind, ..self })
    }
}
