//! [`Resemblance`]: the students whose names occur in the name of a submission. That is a hint, not a match.

use std::collections::{BTreeMap, BTreeSet};

use super::Roster;
use super::columns::terms;
use super::entry::ExportEntry;
use super::owners::is_identifying;

/// Shorter parts of names occur in logins by chance.
const LETTERS_MIN: usize = 3;

/// The students by each word of their names.
pub(crate) struct Resemblance(BTreeMap<String, BTreeSet<usize>>);

impl Resemblance {
    pub(crate) fn new(roster: &Roster) -> Resemblance {
        let mut students: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
        for (place, student) in roster.students.iter().enumerate() {
            for word in terms(&student.called) {
                if word.chars().filter(|c| c.is_alphabetic()).count() >= LETTERS_MIN {
                    students.entry(word).or_default().insert(place);
                }
            }
        }
        Resemblance(students)
    }

    /// The students with the most words at the beginning or the end of the entry's words, as Amy Lee for `alee`.
    pub(crate) fn of(&self, entry: &ExportEntry) -> Vec<usize> {
        let words = terms(entry.sender.name());
        let mut parts = BTreeSet::new();
        for word in words.iter().filter(|word| is_identifying(word)) {
            parts.extend(word.char_indices().flat_map(|(at, _)| [&word[..at], &word[at..]]));
        }
        let mut counts: BTreeMap<usize, usize> = BTreeMap::new();
        for student in parts.into_iter().filter_map(|part| self.0.get(part)).flatten() {
            *counts.entry(*student).or_default() += 1;
        }
        let most = counts.values().max().copied();
        counts.into_iter().filter(|(_, count)| Some(*count) == most).map(|(student, _)| student).collect()
    }
}
