//! Turns samples of a thread's stack into hashes by which its loop is [recognised](crate::platform::runaway) in other
//! runs. A stack is a list of positions in the code, innermost first. A hash stands for a position in the loop, with
//! the nearest callers of its function.

use std::collections::BTreeSet;

/// The number of callers that belong to a hash. With none, a loop that spends nearly all its time in one call, such as
/// `println!`, would stand for every use of that call. With all, a loop in a function that the tests call would be
/// another one in each test.
const CALLERS: usize = 2;

/// The hashes of the loop in which a thread had these stacks. The looping function is the outermost one in which they
/// differ.
pub(super) fn of_loop(stacks: &[&[u32]]) -> Vec<u64> {
    let Some(first) = stacks.first() else { return Vec::new() };
    let shared_with_first = |stack: &&[u32]| {
        let pairs = stack.iter().rev().zip(first.iter().rev());
        pairs.take_while(|(one, other)| one == other).count().min(stack.len().saturating_sub(1))
    };
    let callers = stacks.iter().map(shared_with_first).min().unwrap_or(0);
    let in_loop =
        |stack: &&[u32]| of_each_call(&stack[..stack.len() - callers.saturating_sub(CALLERS)]).last();
    Vec::from_iter(BTreeSet::from_iter(stacks.iter().filter_map(in_loop)))
}

/// A hash for each position with its callers. A stack is in a loop that has one of them.
pub(super) fn of_each_call(stack: &[u32]) -> impl Iterator<Item = u64> {
    let add = |hash: u64, position: &u32| {
        (hash.rotate_left(23) ^ u64::from(*position)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    };
    stack.windows(1 + CALLERS).map(move |positions| positions.iter().fold(0, add))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_in(samples: &[&[u32]], stack: &[u32]) -> bool {
        of_each_call(stack).any(|hash| of_loop(samples).contains(&hash))
    }

    #[test]
    fn a_loop_is_recognised_in_any_test_but_other_uses_of_its_callees_are_not() {
        // The loop is at 20 and 21, and calls a function at 10 and 11. The test is at 50.
        let samples: [&[u32]; 2] = [&[10, 20, 30, 40, 50], &[21, 30, 40, 50]];
        assert!(is_in(&samples, &[11, 20, 30, 40, 51, 60]) && is_in(&samples, &[21, 30, 40, 52]));
        let others: [&[u32]; 4] = [&[10, 25, 30, 40, 50], &[25, 30, 40, 50], &[21, 31, 40, 50], &[]];
        assert!(!others.iter().any(|stack| is_in(&samples, stack)));
    }

    #[test]
    fn equal_samples_keep_their_callers() {
        let samples: [&[u32]; 2] = [&[10, 20, 30, 40]; 2];
        assert!(is_in(&samples, &[10, 20, 30, 41]) && !is_in(&samples, &[10, 20, 31, 40]));
        assert!(of_loop(&[]).is_empty() && of_loop(&[&[]]).is_empty());
    }
}
