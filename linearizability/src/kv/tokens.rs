//! Finds the writes of a text.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use super::op::{Op, OpKind};

/// The writes of one kind.
pub(super) struct Writes<'a> {
    /// By text: the operations that wrote it, in the order of their calls.
    by_text: FxHashMap<&'a [u8], SmallVec<[u32; 2]>>,
    /// The lengths of the texts, ascending.
    lengths: Vec<usize>,
}

/// The texts written to a key.
pub(super) struct Tokens<'a> {
    pub(super) puts: Writes<'a>,
    pub(super) appends: Writes<'a>,
}

/// The tokens with which a value may continue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Match<'w> {
    None,
    /// One text: its length, and the operations that wrote it.
    One(usize, &'w [u32]),
    /// Texts of different lengths.
    Several,
}

impl<'a> Tokens<'a> {
    pub(super) fn new(ops: &[Op<'a>]) -> Self {
        Tokens { puts: Writes::new(ops, OpKind::Put), appends: Writes::new(ops, OpKind::Append) }
    }
}

impl<'a> Writes<'a> {
    fn new(ops: &[Op<'a>], kind: OpKind) -> Self {
        let mut by_text: FxHashMap<&[u8], SmallVec<[u32; 2]>> = FxHashMap::default();
        for (index, op) in ops.iter().enumerate().filter(|(_, op)| op.kind == kind) {
            by_text.entry(op.text).or_default().push(index as u32);
        }
        let lengths: BTreeSet<usize> = by_text.keys().map(|text| text.len()).collect();
        Writes { by_text, lengths: lengths.into_iter().collect() }
    }

    /// The non-empty token at the start of `rest`.
    pub(super) fn at_start_of(&self, rest: &[u8]) -> Match<'_> {
        let mut found = Match::None;
        for &len in self.lengths.iter().filter(|&&len| len > 0 && len <= rest.len()) {
            if let Some(writes) = self.by_text.get(&rest[..len]) {
                if found != Match::None {
                    return Match::Several;
                }
                found = Match::One(len, writes);
            }
        }
        found
    }

    /// The lengths of the texts, ascending.
    pub(super) fn lengths(&self) -> impl Iterator<Item = usize> + '_ {
        self.lengths.iter().copied()
    }

    /// The operations that wrote this text, in the order of their calls.
    pub(super) fn of(&self, text: &[u8]) -> &[u32] {
        self.by_text.get(text).map_or(&[], |writes| writes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Interval;

    #[test]
    fn texts_are_found_by_prefix() {
        let texts = [
            (OpKind::Put, "a"),
            (OpKind::Append, "bc"),
            (OpKind::Append, "bc"),
            (OpKind::Append, "b"),
            (OpKind::Put, ""),
        ];
        let ops: Vec<Op<'_>> = (0..)
            .zip(texts)
            .map(|(i, (kind, text))| Op { kind, at: Interval { call: i, ret: i }, text: text.as_bytes() })
            .collect();
        let tokens = Tokens::new(&ops);
        assert_eq!(tokens.puts.at_start_of(b"abc"), Match::One(1, &[0]));
        assert_eq!(tokens.puts.at_start_of(b"bc"), Match::None, "the empty text says nothing");
        assert_eq!(tokens.appends.at_start_of(b"bcd"), Match::Several);
        assert_eq!(tokens.appends.at_start_of(b"b"), Match::One(1, &[3]));
        assert_eq!((tokens.appends.of(b"bc"), tokens.puts.of(b"")), (&[1, 2][..], &[4][..]));
    }
}
