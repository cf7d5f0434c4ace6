//! The staff's file for `--matches`: a row for each submission and one of its students.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use super::identity::Key;
use super::owners::stem;
use super::table::Table;
use super::{Roster, plain};
use crate::support::text::error_in;

/// The students by the index of their submission. An excluded submission has none.
pub(crate) type Settled = BTreeMap<usize, BTreeSet<usize>>;

/// The students by each text that identifies them, normalised by [`plain`].
pub(crate) type ByName = BTreeMap<String, BTreeSet<usize>>;

pub(crate) fn by_name(roster: &Roster, keys: &[Key]) -> ByName {
    let mut students = ByName::new();
    for (place, student) in roster.students.iter().enumerate() {
        for text in keys.iter().flat_map(|key| key.texts(roster, place)).chain([plain(&student.called)]) {
            students.entry(text).or_default().insert(place);
        }
    }
    students
}

/// The rows of the file: the number, the submission, the student, and the other cells.
#[derive(Default)]
pub(crate) struct Matches(Vec<(usize, String, String, Vec<String>)>);

impl Matches {
    pub(crate) fn of(table: &Table) -> Matches {
        let is_header = |row: &[String]| {
            let find = |title| row.iter().position(|cell| plain(cell) == title);
            find("submission").zip(find("student"))
        };
        let header = table.rows.iter().enumerate().find_map(|(at, row)| Some((at + 1, is_header(row)?)));
        let (first, (submission, student)) = header.unwrap_or((0, (0, 1)));
        let row = |at: usize| {
            let cell = |column| table.rows[at].get(column).map_or("", |it: &String| it.trim()).to_owned();
            let others = (0..table.rows[at].len()).filter(|it| ![submission, student].contains(it));
            (table.number_of(at), cell(submission), cell(student), others.map(cell).collect())
        };
        // A title above the header has only one cell.
        let is_match = |at: &usize| {
            *at >= first || at + 1 < first && table.rows[*at].iter().filter(|it| !it.is_empty()).count() > 1
        };
        Matches((0..table.rows.len()).filter(is_match).map(row).collect())
    }

    /// Finds each row's submission among `names`, and its student among `students`. Returns an
    /// error unless there is exactly one of each.
    pub(super) fn settle(&self, roster: &Roster, names: &[&str], students: &ByName) -> io::Result<Settled> {
        let mut settled = Settled::new();
        for (row, submission, student, others) in &self.0 {
            let path = roster.options.matches.as_deref().unwrap_or(Path::new(""));
            let error = |why: String| Err(error_in(path, format!("row {row}: {why}")));
            let place = match find(names, submission)[..] {
                [place] => place,
                [] => return error(format!("no submission is called {submission:?}")),
                _ => return error(format!("several submissions fit {submission:?}: write the whole name")),
            };
            if let Some(other) = others.iter().find(|it| !it.is_empty() && students.contains_key(&plain(it)))
            {
                return error(format!("{other:?} is in a further column: write a row for each student"));
            }
            let found = students.get(&plain(student)).filter(|_| !plain(student).is_empty());
            let owner = match (student.as_str(), &Vec::from_iter(found.into_iter().flatten())[..]) {
                ("-", _) => None,
                (_, [owner]) => Some(**owner),
                ("", _) => return error("write the student in the second column, or - for nobody".into()),
                (_, []) => {
                    return error(format!(
                        "no student of the roster has the name or login {student:?}. If it is in a column with an \
                         unusual title, name that with --identify-by"
                    ));
                }
                _ => return error(format!("several students are {student:?}: write a login or a number")),
            };
            if settled.get(&place).is_some_and(|others| others.is_empty() != owner.is_none()) {
                return error(format!("{submission:?} has a student in one row and - in another"));
            }
            settled.entry(place).or_default().extend(owner);
        }
        Ok(settled)
    }
}

/// The submissions with this name, or else with this name in another case or without its ending.
pub(crate) fn find(names: &[&str], name: &str) -> Vec<usize> {
    let fitting =
        |fits: &dyn Fn(&str) -> bool| Vec::from_iter((0..names.len()).filter(|at| fits(names[*at])));
    let (exact, loose) = (fitting(&|it| it == name), plain(name));
    if exact.is_empty() { fitting(&|it| plain(it) == loose || plain(stem(it)) == loose) } else { exact }
}
