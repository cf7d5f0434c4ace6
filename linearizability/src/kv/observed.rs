//! Step 4: a model of one key whose states are positions in the values that were read.
//!
//! For the general search, a value of several megabytes would be a costly state. But only one property of a
//! value matters: which of the values read start with it. So a state is a position in the sorted list of
//! values read: the first value that starts with the state, and the state's length. All states that are not a
//! prefix of any value read behave alike until the next put, so they are one state.

use crate::procedure::Slice;
use crate::search::{Machine, Search, SearchResult, Stuck};

use super::op::{Op, OpKind};
use super::zones::with_nothings;
use crate::general::kinds;

/// The value of the key, reduced to what matters for the reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Seen {
    /// The first `len` bytes of a value read. `value` is the first one in the list that starts with them.
    Prefix { value: u32, len: u32 },
    /// Not a prefix of any value read.
    Nowhere,
}

/// The operations on one key over the values read.
pub(super) struct Observed<'a> {
    all: Vec<Op<'a>>,
    /// Indices into `all` of the operations that matter, by the numbers of the search.
    ops: Vec<u32>,
    /// The distinct values read, sorted.
    values: Vec<&'a [u8]>,
    /// By the numbers of the search: for a get the state it requires, for a put the state it produces.
    targets: Vec<Seen>,
}

/// A search over the operations of one key.
pub(super) fn search<'a>(all: &[Op<'a>]) -> Search<Observed<'a>> {
    let mut values: Vec<&[u8]> = all.iter().filter(|op| op.kind == OpKind::Get).map(|op| op.text).collect();
    values.sort_unstable();
    values.dedup();
    let mut machine = Observed { all: all.to_vec(), ops: Vec::new(), values, targets: Vec::new() };
    for (index, op) in all.iter().enumerate() {
        let target = match op.kind {
            OpKind::Nothing => continue,
            OpKind::Get | OpKind::Put => machine.find(0, 0, op.text),
            OpKind::Append => Seen::Nowhere,
        };
        // A pending put whose value was never read need not have happened.
        if op.kind != OpKind::Put || op.returned() || target != Seen::Nowhere {
            machine.ops.push(index as u32);
            machine.targets.push(target);
        }
    }
    let intervals: Vec<_> = machine.ops.iter().map(|&op| all[op as usize].at).collect();
    let twins = kinds(machine.ops.iter().map(|&op| (all[op as usize].kind, all[op as usize].text)));
    Search::new(machine, &intervals, twins)
}

/// Whether these operations are linearizable, or `None` if the search needs more than this number of
/// configurations.
pub(super) fn is_linearizable(ops: &[Op<'_>], configurations: u64) -> Option<bool> {
    match search(ops).run(&mut Slice::new(configurations, None)) {
        SearchResult::Order(_) => Some(true),
        SearchResult::Stuck(_) => Some(false),
        SearchResult::Undecided => None,
    }
}

impl<'a> Observed<'a> {
    /// The state after the first `len` bytes of value number `value` and then `more`.
    fn find(&self, value: u32, len: usize, more: &[u8]) -> Seen {
        let from = value as usize;
        let Some(start) = self.values.get(from).map(|v| &v[..len]) else { return Seen::Nowhere };
        // The values with this prefix are neighbours, sorted by the text after it.
        let count = self.values[from..].partition_point(|v| v.starts_with(start));
        let family = &self.values[from..from + count];
        let at = family.partition_point(|v| &v[len..] < more);
        match family.get(at) {
            Some(v) if v[len..].starts_with(more) => {
                Seen::Prefix { value: (from + at) as u32, len: (len + more.len()) as u32 }
            }
            _ => Seen::Nowhere,
        }
    }

    /// Converts an order of the search to indices, and adds the operations that the search left out.
    pub(super) fn with_nothings(&self, order: &[u32]) -> Vec<u32> {
        with_nothings(&self.all, self.by_index(order))
    }

    /// Converts a dead end of the search to indices: the operation that could not be linearized, and the
    /// order before it.
    pub(super) fn stuck(&self, stuck: &Stuck) -> (u32, Vec<u32>) {
        (self.ops[stuck.at as usize], self.by_index(&stuck.partial))
    }

    fn by_index(&self, order: &[u32]) -> Vec<u32> {
        order.iter().map(|&op| self.ops[op as usize]).collect()
    }
}

impl Machine for Observed<'_> {
    type State = Seen;

    fn initial(&self) -> Seen {
        self.find(0, 0, b"")
    }

    fn step(&self, state: Seen, op: usize, next: &mut Vec<Seen>) {
        let target = self.targets[op];
        let all = &self.all[self.ops[op] as usize];
        match (all.kind, state) {
            (OpKind::Get, _) => {
                if state == target {
                    next.push(state);
                }
            }
            (OpKind::Put, _) => next.push(target),
            (_, Seen::Nowhere) => next.push(Seen::Nowhere),
            (_, Seen::Prefix { value, len }) => next.push(self.find(value, len as usize, all.text)),
        }
    }

    fn is_read(&self, op: usize) -> bool {
        self.all[self.ops[op] as usize].kind == OpKind::Get
    }
}
