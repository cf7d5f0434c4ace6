//! [`Shrinker`]: shortens a list of moves by delta debugging.

use std::ops::Range;

/// A scenario from which moves can be removed.
pub trait Moves: Clone {
    /// The number of moves.
    fn count(&self) -> usize;

    /// Removes the moves at these positions.
    fn remove(&mut self, positions: Range<usize>);
}

/// Keeps the smallest candidate that has the fault.
pub struct Shrinker<'a, C> {
    best: C,
    test: &'a mut dyn FnMut(&C) -> Option<C>,
}

impl<'a, C: Moves> Shrinker<'a, C> {
    /// `test` tries a candidate. If that still has the fault, it returns the candidate with the moves that applied.
    pub fn new(first: C, test: &'a mut dyn FnMut(&C) -> Option<C>) -> Shrinker<'a, C> {
        Shrinker { best: first, test }
    }

    /// Shrinks until no single move can go, and `simplify` returns `false` because it has had no candidate accepted.
    pub fn shrink(mut self, simplify: fn(&mut Self) -> bool) -> C {
        let mut size = self.best.count() / 2;
        while size > 1 {
            self.remove_series(size);
            size = size.min(self.best.count()) / 2;
        }
        // Moves that depend on a removed one do not apply, so they go with it.
        while self.remove_series(1) | simplify(&mut self) {}
        self.best
    }

    /// The last candidate that was accepted, or else the first.
    pub fn best(&self) -> &C {
        &self.best
    }

    /// Tries a candidate, and keeps it if it has the fault.
    pub fn accepts(&mut self, candidate: &C) -> bool {
        let Some(accepted) = (self.test)(candidate) else { return false };
        self.best = accepted;
        true
    }

    /// Tries to remove each series of `size` moves, from the end. Returns whether one could go.
    pub fn remove_series(&mut self, size: usize) -> bool {
        // The last move is mostly the one that goes wrong, so it is only tried alone.
        let spared = usize::from(size > 1);
        let (mut end, mut has_removed) = (self.best.count().saturating_sub(spared), false);
        while end > 0 {
            let start = end.saturating_sub(size);
            let mut candidate = self.best.clone();
            candidate.remove(start..end);
            has_removed |= self.accepts(&candidate);
            end = start.min(self.best.count().saturating_sub(spared));
        }
        has_removed
    }
}
