//! Turns samples of a thread's stack into hashes by which its loop is [recognised](crate::platform::runaway) in other
//! runs. A stack is a list of positions in the code, innermost first.

use std::collections::BTreeMap;

/// The number of callers of the looping function that belong to a hash. With none, a loop that spends nearly all its
/// time in one call, such as `println!`, would stand for every use of that call. With all, a loop in a function that
/// the tests call would be another one in each test.
const CALLERS: usize = 2;
/// The number of hashes for one loop. The rarest stacks are left out.
const HASHES_MAX: usize = 128;

/// The hashes of the loop in which a thread had these stacks. The looping function is the outermost one in which they
/// differ.
pub(super) fn of_loop(stacks: &[&[u32]]) -> Vec<u64> {
    let Some(first) = stacks.first() else { return Vec::new() };
    let shared_with_first = |stack: &&[u32]| {
        let pairs = stack.iter().rev().zip(first.iter().rev());
        pairs.take_while(|(one, other)| one == other).count().min(stack.len().saturating_sub(1))
    };
    let callers = stacks.iter().map(shared_with_first).min().unwrap_or(0);
    let left_out = callers.saturating_sub(CALLERS);
    let mut counts: BTreeMap<u64, usize> = BTreeMap::new();
    for hash in stacks.iter().filter_map(|stack| of_inner_parts(&stack[..stack.len() - left_out]).last()) {
        *counts.entry(hash).or_default() += 1;
    }
    let mut hashes = Vec::from_iter(counts.keys().copied());
    hashes.sort_by_key(|hash| std::cmp::Reverse(counts[hash]));
    hashes.truncate(HASHES_MAX);
    hashes
}

/// The hashes of the innermost call, of the innermost two, and so on. A stack is in a loop that has one of them.
pub(super) fn of_inner_parts(stack: &[u32]) -> impl Iterator<Item = u64> {
    stack.iter().scan(0_u64, |hash, position| {
        *hash = (hash.rotate_left(23) ^ u64::from(*position)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        Some(*hash)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_in(samples: &[&[u32]], stack: &[u32]) -> bool {
        of_inner_parts(stack).any(|hash| of_loop(samples).contains(&hash))
    }

    #[test]
    fn a_loop_is_recognised_in_any_test_but_its_callees_are_not() {
        // The loop is at 20 and 21, and calls a function at 10. The test is at 50.
        let samples: [&[u32]; 2] = [&[10, 20, 30, 40, 50], &[21, 30, 40, 50]];
        assert!(is_in(&samples, &[10, 20, 30, 40, 51, 60]) && is_in(&samples, &[21, 30, 40, 52]));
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
