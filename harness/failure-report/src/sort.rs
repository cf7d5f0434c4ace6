//! Stable sorting that compiles fast. Each call of a slice's `sort_by` compiles the whole algorithm again, in every
//! student's first build. These functions share one copy, which sorts positions.

use std::cmp::Ordering;

pub(crate) fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    by(items, |one, other| key(one).cmp(&key(other)));
}

pub(crate) fn by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    let mut targets = ranks(items.len(), &|one, other| compare(&items[one], &items[other]));
    for at in 0..items.len() {
        while targets[at] != at {
            let target = targets[at];
            items.swap(at, target);
            targets.swap(at, target);
        }
    }
}

/// The different items in ascending order. Collecting them in a `BTreeSet` would compile a sort of its own.
pub(crate) fn distinct<T: Ord>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut items = Vec::from_iter(items);
    by(&mut items, T::cmp);
    items.dedup();
    items
}

/// The position that each item has after sorting.
fn ranks(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let (mut sorted, mut ranks) = (Vec::from_iter(0..len), vec![0; len]);
    sorted.sort_by(|one, other| compare(*one, *other));
    sorted.into_iter().enumerate().for_each(|(rank, at)| ranks[at] = rank);
    ranks
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_order_is_that_of_the_standard_library() {
        for len in 0..50 {
            let mut ours = Vec::from_iter(0..len);
            let mut expected = ours.clone();
            super::by_key(&mut ours, |it| it * 7 % 11);
            expected.sort_by_key(|it| it * 7 % 11);
            assert_eq!(ours, expected);
        }
    }
}
