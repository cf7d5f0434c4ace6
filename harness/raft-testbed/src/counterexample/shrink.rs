//! Shrinks a walk of Raft, until no single move and no server can go.

use std::ops::Range;

use test_runner::scenario::{Moves, Shrinker};

use super::moves::Move;

/// The smallest cluster of a scenario.
const SERVERS_MIN: usize = 2;

/// Moves for a cluster of some size.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Candidate {
    pub(super) servers: usize,
    pub(super) moves: Vec<Move>,
}

/// Tries a candidate. If it still has the fault, returns the moves that applied.
pub(super) type Test<'a> = dyn FnMut(&Candidate) -> Option<Vec<Move>> + 'a;

impl Moves for Candidate {
    fn count(&self) -> usize {
        self.moves.len()
    }

    fn remove(&mut self, positions: Range<usize>) {
        self.moves.drain(positions);
    }
}

/// The shrunk candidate. It is the last one that `test` has accepted, or else the first.
pub(super) fn shrink(first: Candidate, test: &mut Test<'_>) -> Candidate {
    let mut accepted = |candidate: &Candidate| Some(Candidate { moves: test(candidate)?, ..*candidate });
    Shrinker::new(first, &mut accepted).shrink(remove_servers)
}

/// Tries to remove two servers, which makes a majority smaller by one, or else one. Returns whether that worked.
fn remove_servers(shrinker: &mut Shrinker<'_, Candidate>) -> bool {
    let Candidate { servers, moves } = shrinker.best().clone();
    let pairs = (0..servers).flat_map(|one| (0..one).map(move |other| vec![one, other]));
    let groups =
        pairs.chain((0..servers).map(|one| vec![one])).filter(|gone| servers - gone.len() >= SERVERS_MIN);
    for gone in groups {
        let new = |server: usize| {
            (!gone.contains(&server)).then(|| server - gone.iter().filter(|other| **other < server).count())
        };
        let keeps_last = moves.last().is_some_and(|last| last.renumbered(&new).is_some());
        let moves = moves.iter().filter_map(|one| one.renumbered(&new)).collect();
        if keeps_last && shrinker.accepts(&Candidate { servers: servers - gone.len(), moves }) {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::counterexample::moves::MoveKind;

    /// The fault needs the moves with these ids, and the run ends with the last of them.
    fn shrunk(needed: &[u32], servers_min: usize) -> Candidate {
        let moves = (1..=40).map(|id| Move { id, kind: MoveKind::Timeout(id as usize % 5) }).collect();
        shrink(Candidate { servers: 5, moves }, &mut |candidate| {
            let position = |id: &u32| candidate.moves.iter().position(|one| one.id == *id);
            let positions: Vec<usize> = needed.iter().map(position).collect::<Option<_>>()?;
            (candidate.servers >= servers_min)
                .then(|| candidate.moves[..=positions[needed.len() - 1]].to_vec())
        })
    }

    #[test]
    fn only_the_moves_and_the_servers_that_the_fault_needs_are_left() {
        let Candidate { servers, moves } = shrunk(&[4, 9, 21, 40], 2);
        let expected = [(4, 2), (9, 2), (21, 1), (40, 0)]
            .map(|(id, server)| Move { id, kind: MoveKind::Timeout(server) });
        assert_eq!((servers, moves), (3, expected.to_vec()));
    }

    #[test]
    fn a_server_without_a_move_stays_if_the_fault_needs_it() {
        let Candidate { servers, moves } = shrunk(&[40], 4);
        assert_eq!((servers, moves.len()), (4, 1));
    }
}
