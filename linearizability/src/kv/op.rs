//! [`Op`]: an operation on one key.

use crate::history::{Interval, NEVER};

/// One operation on one key, as this method represents it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Op<'a> {
    pub(super) kind: OpKind,
    pub(super) at: Interval,
    /// The text written, or the value read.
    pub(super) text: &'a [u8],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum OpKind {
    /// A get that returned.
    Get,
    Put,
    /// An append of at least one byte.
    Append,
    /// An operation without effect or answer: an append of an empty text, or a get that never returned.
    Nothing,
}

impl Op<'_> {
    pub(super) fn is_write(&self) -> bool {
        matches!(self.kind, OpKind::Put | OpKind::Append)
    }

    pub(super) fn returned(&self) -> bool {
        self.at.ret != NEVER
    }
}

/// Represents the initial value in place of a write.
pub(super) const INITIAL: u32 = u32::MAX;
