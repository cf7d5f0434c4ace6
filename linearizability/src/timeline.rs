//! The operations in flight at each return: the part of a configuration that depends only on how far the
//! search got.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::bits::Bits;
use crate::history::{Interval, NEVER};

/// The bit that represents an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OperationBit {
    /// The operation returns: it has the bit of a slot from call to return.
    Slot(usize),
    /// The operation never returns: it has its own bit.
    Pending(usize),
}

/// The returns of a history, in order, and the operations in flight at each.
pub(crate) struct Timeline {
    intervals: Vec<Interval>,
    twins: Vec<u32>,
    bits: Vec<OperationBit>,
    /// Completed operations by return.
    returns: Vec<u32>,
    /// By index of a return: the completed operations in flight, and the number of operations called before
    /// it.
    in_flight: Vec<Vec<u32>>,
    called_before: Vec<u32>,
    /// Operations that never return, by call.
    never: Vec<u32>,
}

impl Timeline {
    /// Takes `intervals` in the order of the calls. `twins` numbers the kinds of operations.
    pub(crate) fn new(intervals: &[Interval], twins: Vec<u32>) -> Self {
        let count = intervals.len();
        let ret = |op: u32| intervals[op as usize].ret;
        let mut returns: Vec<u32> = (0..count as u32).filter(|&op| ret(op) != NEVER).collect();
        returns.sort_unstable_by_key(|&op| ret(op));
        let (mut in_flight, mut called_before) = (Vec::new(), Vec::new());
        let (mut bits, mut never) = (Vec::with_capacity(count), Vec::new());
        // The operation in each slot.
        let mut slots: Vec<Option<u32>> = Vec::new();
        for &returning in &returns {
            while bits.len() < count && intervals[bits.len()].call < ret(returning) {
                let op = bits.len() as u32;
                if ret(op) == NEVER {
                    never.push(op);
                    bits.push(OperationBit::Pending(never.len() - 1));
                } else {
                    let slot = slots.iter().position(Option::is_none).unwrap_or(slots.len());
                    slots.resize(slots.len().max(slot + 1), None);
                    slots[slot] = Some(op);
                    bits.push(OperationBit::Slot(slot));
                }
            }
            in_flight.push(slots.iter().flatten().copied().collect());
            called_before.push(bits.len() as u32);
            let OperationBit::Slot(slot) = bits[returning as usize] else { unreachable!("it returns") };
            slots[slot] = None;
        }
        // Operations called after the last return never return, and nothing observed them, so the search
        // ignores them.
        Timeline { intervals: intervals.to_vec(), twins, bits, returns, in_flight, called_before, never }
    }

    pub(crate) fn bit(&self, op: u32) -> OperationBit {
        self.bits[op as usize]
    }

    /// The slot of an operation that returns.
    pub(crate) fn slot(&self, op: u32) -> usize {
        match self.bit(op) {
            OperationBit::Slot(slot) => slot,
            OperationBit::Pending(_) => unreachable!("only operations that return have slots"),
        }
    }

    /// The operation of the return with this index, if there is one.
    pub(crate) fn returning(&self, index: u32) -> Option<u32> {
        self.returns.get(index as usize).copied()
    }

    /// The completed operations in flight at a return whose slots are not in `done`.
    pub(crate) fn in_flight(&self, index: u32, done: &Bits) -> Vec<u32> {
        let ops = self.in_flight.get(index as usize).into_iter().flatten().copied();
        ops.filter(|op| !done.contains(self.slot(*op))).collect()
    }

    /// The completed operations called between a return and the one before it.
    pub(crate) fn called_between(&self, index: u32) -> impl Iterator<Item = u32> + '_ {
        let (from, to) = (self.called_before.get(index as usize - 1), self.called_before.get(index as usize));
        let ops = to.map_or(0..0, |to| from.copied().unwrap_or(0)..*to);
        ops.filter(|op| matches!(self.bit(*op), OperationBit::Slot(_)))
    }

    /// The pending operations called before a return and not in `used`: the first one of each kind.
    pub(crate) fn pending(&self, index: u32, used: &Bits) -> Vec<u32> {
        let called = self.never.partition_point(|op| *op < self.called_before[index as usize]);
        let mut kinds = FxHashSet::default();
        let unused = self.never[..called].iter().enumerate().filter(|(bit, _)| !used.contains(*bit));
        unused.map(|(_, op)| *op).filter(|op| kinds.insert(self.twins[*op as usize])).collect()
    }

    /// Sorts the effects of operations in flight by their returns. Drops operations with a twin that was
    /// called and returns no later, because that twin goes first.
    pub(crate) fn drop_later_twins(&self, effects: &mut Vec<(u32, u32)>) {
        effects.sort_by_key(|&(op, _)| self.intervals[op as usize].ret);
        // By kind: the earliest-called operation among those that return before the next.
        let mut first = FxHashMap::default();
        effects.retain(|&(op, _)| {
            let first = first.entry(self.twins[op as usize]).or_insert(op);
            let is_first = op <= *first;
            *first = op.min(*first);
            is_first
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 0: [0, 3), 1: [1, never), 2: [2, 6), 3: [4, 5)
    fn timeline(twins: Vec<u32>) -> Timeline {
        let at = |call, ret| Interval { call, ret };
        Timeline::new(&[at(0, 3), at(1, NEVER), at(2, 6), at(4, 5)], twins)
    }

    #[test]
    fn slots_are_reused() {
        let t = timeline(vec![0, 1, 2, 3]);
        let at = |index: u32| (t.returning(index), t.in_flight(index, &Bits::default()));
        let expected = [(Some(0), vec![0, 2]), (Some(3), vec![3, 2]), (Some(2), vec![2]), (None, vec![])];
        assert_eq!([0, 1, 2, 3].map(at), expected);
        assert_eq!((t.called_between(1).collect::<Vec<_>>(), t.slot(3)), (vec![3], t.slot(0)));
        assert_eq!(t.pending(0, &Bits::default()), [1]);
    }

    #[test]
    fn the_earlier_twin_goes_first_unless_it_returns_later() {
        let t = timeline(vec![0, 1, 0, 0]);
        let mut effects = vec![(2, 9), (0, 7), (0, 8)];
        t.drop_later_twins(&mut effects);
        assert_eq!(effects, [(0, 7), (0, 8)], "both choices of the first twin stay");
        let mut effects = vec![(2, 9), (3, 9)];
        t.drop_later_twins(&mut effects);
        assert_eq!(
            effects,
            [(3, 9), (2, 9)],
            "called earlier but returning later: neither stands for the other"
        );
    }
}
