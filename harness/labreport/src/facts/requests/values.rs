//! Finds the first read of a key whose value lacks a write, or has one twice.
//!
//! Tests write the same text more than once, and a copy in the log need not take effect. Wherever that leaves a doubt,
//! the read counts as right.

use std::collections::{BTreeMap, BTreeSet};

use labcluster::events::{Number, Outcome};

use super::key::{Followed, Key};
use super::{Operation, bytes};
use crate::sort;

/// The shortest text that is searched for in bytes without its key. A shorter one may occur by chance.
const TEXT_MIN: usize = 5;

/// A place among the committed entries of all groups.
type Order = (Number, u64);

/// A read whose value cannot be right. Both numbers are positions in [`Key::operations`].
#[derive(Clone, Copy)]
pub(crate) struct WrongRead {
    pub(crate) read: usize,
    pub(crate) write: usize,
    pub(crate) flaw: Flaw,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flaw {
    /// The write had taken effect before the read was called, and the value lacks it.
    Missing,
    /// The value has the write once more than it should.
    Repeated,
}

struct Write<'a> {
    position: usize,
    text: &'a str,
    is_append: bool,
    is_refused: bool,
    asked: Number,
    /// It may have taken effect between these places.
    earliest: Order,
    latest: Order,
    /// The place of its last copy, which may be one that came after it had returned.
    last_copy: Order,
    /// The number of its committed copies.
    copies: usize,
    /// The event from which on clerks know of its effect.
    known: Number,
}

/// The writes to one key.
pub(crate) struct Writes<'a> {
    all: Vec<Write<'a>>,
    /// The texts of the appends, and their lengths in bytes.
    appended: BTreeSet<&'a str>,
    lengths: BTreeSet<usize>,
}

impl<'a> Write<'a> {
    fn of(position: usize, followed: &Followed<'_, 'a>) -> Option<Write<'a>> {
        let operation = followed.operation;
        let (asked, returned) =
            (operation.asked.number, operation.returned.map_or(Number::MAX, |end| end.number));
        let places = Vec::from_iter(followed.committed().iter().filter_map(|copy| copy.entry.order()));
        let in_time = || places.iter().copied().filter(|(committed, _)| *committed < returned);
        let is_done = operation.is_done();
        let latest = if is_done { in_time().next_back() } else { places.last().copied() };
        Some(Write {
            position,
            text: operation.value?,
            is_append: operation.is_append(),
            is_refused: matches!(operation.outcome, Some(Outcome::Conflict | Outcome::Refused)),
            asked,
            earliest: in_time().next().unwrap_or((asked, 0)),
            latest: latest.unwrap_or((if is_done { returned } else { Number::MAX }, 0)),
            last_copy: places.last().copied().unwrap_or_default(),
            copies: places.len(),
            known: if is_done { returned } else { Number::MAX },
        })
    }
}

impl<'a> Writes<'a> {
    pub(crate) fn of(key: &Key<'_, 'a>) -> Writes<'a> {
        let operations = key.operations.iter().enumerate();
        let all = Vec::from_iter(operations.filter_map(|(position, followed)| Write::of(position, followed)));
        let appended = all.iter().filter(|write| write.is_append && !write.text.is_empty());
        let appended = BTreeSet::from_iter(appended.map(|write| write.text));
        Writes { all, lengths: appended.iter().map(|text| text.len()).collect(), appended }
    }

    /// The wrong read that returned first.
    pub(crate) fn first_wrong_read(&mut self, key: &Key<'_, 'a>) -> Option<WrongRead> {
        let reads = key.operations.iter().enumerate().filter_map(|(position, Followed { operation, .. })| {
            Some((operation.returned?.number, operation.asked.number, position, operation.result()?))
        });
        let mut reads = Vec::from_iter(reads);
        sort::by_key(&mut reads, |(returned, ..)| *returned);
        reads.into_iter().find_map(|(returned, asked, read, value)| {
            let (write, flaw) = self.judge(value, asked, returned)?;
            Some(WrongRead { read, write, flaw })
        })
    }

    /// Whether a read shows the write at this position. `None` if its value decides nothing: a put may have replaced
    /// the write, or the value is wrong in another way.
    pub(crate) fn is_read_by(
        &mut self,
        position: usize,
        read: &Operation<'_>,
        key: &Key<'_, 'a>,
    ) -> Option<bool> {
        // The earlier reads tell which writes have taken effect.
        self.first_wrong_read(key);
        let write = self.all.iter().find(|write| write.position == position)?;
        let replaces =
            |put: &Write<'_>| !put.is_append && put.position != position && put.latest >= write.earliest;
        let may_be_replaced = self.all.iter().any(replaces);
        match self.judge(read.result()?, read.asked.number, read.returned?.number) {
            None => (!may_be_replaced).then_some(true),
            Some((missing, Flaw::Missing)) if missing == position => Some(false),
            Some(_) => None,
        }
    }

    /// Returns the flaw of a value, with the position of its write. Otherwise notes the writes that the value shows.
    fn judge(&mut self, value: &str, asked: Number, returned: Number) -> Option<(usize, Flaw)> {
        let begun = &self.all[..self.all.partition_point(|write| write.asked < returned)];
        let counts = self.count(value);
        let times = |text: &str| counts.get(text).copied().unwrap_or(0);
        let bases = Vec::from_iter(begun.iter().filter(|put| self.is_base(put, value)));
        if !value.is_empty() && !bases.is_empty() && bases.iter().all(|put| put.is_refused) {
            // The read may be right, and the result of that put wrong.
            return None;
        }
        // A put of the value's beginning may have replaced all earlier writes. A finished put certainly has.
        let base = bases.iter().filter(|put| !put.is_refused).max_by_key(|put| put.latest);
        let is_due =
            |write: &&Write<'_>| write.known < asked && base.is_none_or(|put| put.latest < write.earliest);
        let finished =
            begun.iter().filter(|put| !put.is_append && put.known < asked).max_by_key(|put| put.earliest);
        let may_remain = |write: &&Write<'_>| finished.is_none_or(|put| write.latest >= put.earliest);

        let mut due = BTreeMap::<&str, usize>::new();
        // A write that a put has replaced is rightly absent. The value then lacks that put.
        for write in begun.iter().filter(is_due).filter(may_remain) {
            let required = due.entry(write.text).or_default();
            *required += 1;
            let is_missing = !write.is_append
                || !write.text.is_empty()
                    && times(write.text) < *required
                    && value.matches(write.text).count() < *required;
            if is_missing {
                let again = bases.iter().find(|put| put.last_copy > write.earliest);
                return Some(
                    again.map_or((write.position, Flaw::Missing), |put| (put.position, Flaw::Repeated)),
                );
            }
        }

        let mut allowed = BTreeMap::<&str, usize>::new();
        begun.iter().filter(may_remain).for_each(|write| *allowed.entry(write.text).or_default() += 1);
        for (text, times) in
            counts.iter().filter(|(text, times)| **times > allowed.get(*text).copied().unwrap_or(0))
        {
            // The text may also be a part of other texts, or consist of them.
            let others = || {
                begun.iter().filter(may_remain).filter(|other| other.text != *text && !other.text.is_empty())
            };
            if others().any(|other| other.text.contains(text) || text.contains(other.text)) {
                continue;
            }
            let Some(write) =
                begun.iter().filter(|write| write.text == *text).max_by_key(|write| write.last_copy)
            else {
                continue;
            };
            // Tests write the same text again after a put. If that put had no effect, the earlier text is still there.
            let written = begun.iter().filter(|other| other.text == *text).count();
            match finished.filter(|_| *times <= written) {
                Some(put) if write.copies <= 1 || write.last_copy < put.earliest => {
                    return Some((put.position, Flaw::Missing));
                }
                Some(put) if written > 1 && Self::may_have_failed(put, begun, &counts) => continue,
                _ => return Some((write.position, Flaw::Repeated)),
            }
        }

        let is_shown = |write: &&Write<'_>| {
            let is_in_value =
                if write.is_append { times(write.text) > 0 } else { self.is_base(write, value) };
            let is_clear =
                if write.is_append { allowed.get(write.text) == Some(&1) } else { bases.len() == 1 };
            is_in_value && is_clear && !write.text.is_empty() && may_remain(write)
        };
        let shown =
            Vec::from_iter(begun.iter().enumerate().filter(|(_, write)| is_shown(write)).map(|(at, _)| at));
        shown.into_iter().for_each(|at| self.all[at].known = self.all[at].known.min(returned));
        None
    }

    /// Whether a value with these `counts` still has every append from before a put, as if the put had had no effect.
    fn may_have_failed(put: &Write<'_>, begun: &[Write<'_>], counts: &BTreeMap<&str, usize>) -> bool {
        let is_earlier =
            |write: &&Write<'_>| write.is_append && !write.text.is_empty() && write.known < put.asked;
        begun.iter().filter(is_earlier).all(|write| counts.contains_key(write.text))
    }

    /// Whether the value may have begun with this put.
    fn is_base(&self, put: &Write<'_>, value: &str) -> bool {
        !put.is_append
            && if self.appended.is_empty() { value == put.text } else { value.starts_with(put.text) }
    }

    /// How often the text of each append is in a value, if it is cut into the longest ones. One pass is much faster
    /// than a search for each text.
    fn count(&self, value: &str) -> BTreeMap<&'a str, usize> {
        let (mut counts, mut rest) = (BTreeMap::new(), value);
        while let Some(first) = rest.chars().next().filter(|_| !self.appended.is_empty()) {
            let text = self.lengths.iter().rev().find_map(|length| self.appended.get(rest.get(..*length)?));
            text.into_iter().for_each(|text| *counts.entry(*text).or_default() += 1);
            rest = &rest[text.map_or(first.len_utf8(), |text| text.len())..];
        }
        counts
    }

    /// Whether a snapshot or a shard has the effect of a write, or of a put that may have replaced it. `None` if its
    /// bytes do not show that.
    pub(crate) fn is_kept(&self, position: usize, key: &str, state: &[u8]) -> Option<bool> {
        let write = self.all.iter().find(|write| write.position == position)?;
        let has_it = |value: &&str| {
            let replaces = |put: &Write<'_>| {
                put.latest >= write.earliest && (!put.text.is_empty() || put.known < write.known)
            };
            write.is_append && value.contains(write.text)
                || self.all.iter().any(|put| self.is_base(put, value) && !put.is_refused && replaces(put))
        };
        match &bytes::values_of(state, key)[..] {
            [] if write.text.len() >= TEXT_MIN => Some(bytes::rfind(state, write.text.as_bytes()).is_some()),
            [] => (!bytes::has_text(state, key)).then_some(false),
            values => Some(values.iter().any(has_it)),
        }
    }
}
