//! The exact method: steps 1 to 3 of the [parent module](super).

use super::blocks::decode;
use super::flaw::Exact;
use super::op::Op;
use super::tokens::Tokens;
use super::{repeats, zones};

/// Applies the method to the operations of one key. `work` limits the cost of resolving repeated texts.
pub(super) fn decide(ops: &[Op<'_>], work: usize) -> Exact {
    let tokens = Tokens::new(ops);
    match decode(ops, &tokens).map(|mut blocks| repeats::decide(ops, &tokens, &mut blocks, work)) {
        Ok(Exact::Order(order)) => Exact::Order(zones::with_nothings(ops, order)),
        Ok(other) | Err(other) => other,
    }
}
