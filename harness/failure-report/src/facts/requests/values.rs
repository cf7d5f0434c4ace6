//! Compares the value of a read with the writes that the logs have committed.

use test_cluster::events::{Number, Outcome};

use super::key::{Followed, Key};
use super::logs::Entry;
use crate::facts::message_text::cut;
use crate::sort;

/// How many characters of a value a sentence shows.
const SHOWN: usize = 32;

/// A write, and the entry at which it had to take effect.
pub(crate) struct Write<'k, 'r, 'a> {
    pub(crate) followed: &'k Followed<'r, 'a>,
    pub(crate) entry: &'r Entry<'a>,
    pub(crate) text: &'a str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flaw {
    /// The write was committed and known to a clerk before the read began, and the value lacks it.
    Missing,
    /// The value has the write once more than it should.
    Repeated,
}

/// A wrong value, and the write that the report follows for it.
pub(crate) struct Mismatch<'k, 'r, 'a> {
    pub(crate) flaw: Flaw,
    pub(crate) write: Write<'k, 'r, 'a>,
    /// `returned "ab", but ..`, if the value does not show that the write was left out.
    pub(crate) comparison: Option<String>,
}

/// The writes to a key that no server has refused, in the order of the logs.
fn writes<'k, 'r, 'a>(key: &'k Key<'r, 'a>, until: Number) -> Vec<Write<'k, 'r, 'a>> {
    let write = |followed: &'k Followed<'r, 'a>| {
        let is_refused = matches!(followed.operation.outcome, Some(Outcome::Conflict | Outcome::Refused));
        // A group that lacks the shard commits the request too, but without an effect.
        let is_single = key.requests.groups.is_single();
        let mut copies = followed.committed().into_iter();
        let entry = copies.find(|copy| is_single || !followed.operation.goes_on_after(copy.attempt))?.entry;
        let text = followed.operation.value.filter(|_| !is_refused && entry.is_committed_before(until))?;
        Some(Write { followed, entry, text })
    };
    let mut writes = Vec::from_iter(key.operations.iter().filter_map(write));
    sort::by_key(&mut writes, |write| write.entry.order());
    writes
}

/// Whether a write has returned before this event, or a read has returned it. Until then, any read may lack it.
fn is_revealed(write: &Write<'_, '_, '_>, key: &Key<'_, '_>, event: Number) -> bool {
    let write = write.followed.operation;
    let mut earlier =
        key.operations.iter().map(|other| other.operation).filter(|other| other.has_returned_before(event));
    write.has_returned_before(event)
        || earlier.any(|read| read.result().is_some_and(|value| write.is_shown_by(value)))
}

/// The value after these writes.
fn value_after(writes: &[Write<'_, '_, '_>]) -> String {
    let last_put = writes.iter().rposition(|write| !write.followed.operation.is_append());
    writes[last_put.unwrap_or(0)..].iter().map(|write| write.text).collect()
}

/// Whether some of the writes, in their order and without the one at `skipped`, give exactly this value.
fn is_given_without(value: &str, writes: &[Write<'_, '_, '_>], skipped: usize) -> bool {
    // The lengths of the value's prefixes that the writes so far can give.
    let mut lengths = vec![0];
    for write in writes[..skipped].iter().chain(&writes[skipped + 1..]) {
        let starts = if write.followed.operation.is_append() { &lengths[..] } else { &[0] };
        let fitting = starts.iter().filter(|start| value[**start..].starts_with(write.text));
        let ends = fitting.map(|start| start + write.text.len());
        lengths.extend(Vec::from_iter(ends.filter(|end| !lengths.contains(end))));
    }
    lengths.contains(&value.len())
}

/// Sets a value against the result of these writes. A long beginning that both share is left out.
fn comparison(value: &str, writes: &[Write<'_, '_, '_>]) -> Option<String> {
    let (last, expected) = (writes.last()?.followed.operation, value_after(writes));
    let shared = value.chars().zip(expected.chars()).take_while(|(one, other)| one == other).count();
    let (dots, hidden) = if shared > SHOWN / 2 { ("...", shared - SHOWN / 4) } else { ("", 0) };
    let [value, expected] =
        [value, &expected].map(|text| format!("{dots}{}", cut(text.chars().skip(hidden).collect(), SHOWN)));
    Some(format!("returned {value:?}, but the committed writes up to {last} give {expected:?}"))
}

/// The write that a read between two events is wrong about. `value` is `None` if the read has found no key. Returns
/// `None` if the value is right, or if no single write explains it.
pub(crate) fn flaw<'k, 'r, 'a>(
    key: &'k Key<'r, 'a>,
    value: Option<&str>,
    [began, ended]: [Number; 2],
) -> Option<Mismatch<'k, 'r, 'a>> {
    let mut writes = writes(key, ended);
    let has_versions = !key.requests.needs_ids();
    let is_known = |write: &Write<'_, '_, '_>| {
        // A put without a certain result may have been refused for its version.
        let is_sure = write.followed.operation.is_done() || !has_versions;
        is_sure
            && write.entry.learned.is_some_and(|(_, learned)| learned.number < began)
            && is_revealed(write, key, began)
    };
    let due = writes.iter().rposition(is_known).map_or(0, |last| last + 1);
    let Some(value) = value else {
        let write = writes.swap_remove(due.checked_sub(1)?);
        return Some(Mismatch { flaw: Flaw::Missing, write, comparison: None });
    };
    if (due..=writes.len()).any(|count| value_after(&writes[..count]) == value) {
        return None;
    }
    let times = |text: &str| value.matches(text).count();
    let is_repeated = |write: &Write<'_, '_, '_>| {
        let mut copies = write.followed.committed();
        copies.retain(|copy| copy.entry.is_committed_before(ended));
        let last = copies.last().and_then(|copy| copy.entry.order());
        let later = &writes[writes.partition_point(|other| other.entry.order() <= last)..];
        let is_alike =
            |other: &&Followed<'_, '_>| other.operation.value.is_some_and(|its| its.contains(write.text));
        match write.followed.operation.is_append() {
            true => {
                let times = if write.text.is_empty() { 0 } else { times(write.text) };
                times > 1 && times > key.operations.iter().filter(is_alike).count()
            }
            // Its last copy has undone the writes before it.
            false => last > write.entry.order() && value == write.text.to_owned() + &value_after(later),
        }
    };
    if let Some(position) = writes.iter().rposition(is_repeated) {
        return Some(Mismatch {
            flaw: Flaw::Repeated,
            write: writes.swap_remove(position),
            comparison: None,
        });
    }
    // A put that may have come last explains the absence of all earlier writes.
    let is_base =
        |put: &Write<'_, '_, '_>| !put.followed.operation.is_append() && value.starts_with(put.text);
    if writes[due..].iter().any(is_base) {
        return None;
    }
    let last_put = writes[..due].iter().rposition(|write| !write.followed.operation.is_append());
    let is_absent = |position: &usize| match Some(*position) == last_put {
        true => !value.starts_with(writes[*position].text),
        false => times(writes[*position].text) == 0,
    };
    // Every value begins with an empty put, so that shows only in what it should have removed.
    let is_longer = value.len() > value_after(&writes).len();
    let emptying = last_put.filter(|put| writes[*put].text.is_empty() && is_longer);
    let position = (last_put.unwrap_or(0)..due).find(is_absent).or(emptying)?;
    // A value looks the same whether an empty put was left out or was appended.
    let is_left_out = !writes[position].text.is_empty() && is_given_without(value, &writes, position);
    let comparison = if is_left_out { None } else { comparison(value, &writes[..due]) };
    Some(Mismatch { flaw: Flaw::Missing, write: writes.swap_remove(position), comparison })
}
