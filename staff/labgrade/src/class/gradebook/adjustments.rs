//! The staff's table for `--adjustments`: in each row a student, the points to add, and the reason.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{Class, Member};
use crate::class::roster::entry::Sender;
use crate::class::roster::identity::without_point;
use crate::class::roster::scale::decimal;
use crate::class::roster::{matches, plain, table};
use crate::runs::results::{Adjustment, GradebookTerms, Results, number};

/// The titles of the three columns, the preferred one first.
const TITLES: [&str; 3] = ["student login name submission team", "adjustment points", "reason comment"];
/// The beginning of a note about an adjustment that the team's total cannot include.
const FOR_ONE_MEMBER: &str = "Adjustment outside the team's total: ";

/// The table as it was last read. The results keep it, so that no later command needs the option.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Adjustments {
    pub(crate) file: PathBuf,
    rows: Vec<AdjustmentRow>,
    /// Whether this command has read the file. Otherwise the table is a stored copy.
    #[serde(skip)]
    is_from_file: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct AdjustmentRow {
    number: usize,
    student: String,
    pub(super) adjustment: Adjustment,
    /// Kept for a later command without the roster.
    found: Found,
    /// The submissions for which the row was made, each with the digest of its code once it is graded.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    made_for: BTreeMap<String, Option<String>>,
}

/// The meaning of a name that the staff have written.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Found {
    /// For each submission, whether all its students are meant.
    pub(crate) submissions: BTreeMap<String, bool>,
    is_by_roster: bool,
    #[serde(skip)]
    students: BTreeSet<usize>,
}

fn error(file: &Path, row: usize, why: &str) -> io::Error {
    io::Error::other(format!("{}: row {row}: {why}", file.display()))
}

/// Reads points with any minus sign. `1.500` has two meanings, and gives `None`.
fn points(cell: &str) -> Option<f64> {
    let is_plain = cell.split_once(['.', ',']).is_none_or(|(_, decimals)| decimals.len() != 3);
    decimal(&cell.trim_start_matches('\'').replace(['−', '–'], "-")).filter(|it| is_plain && it.abs() < 1e6)
}

impl Adjustments {
    pub(crate) fn read(file: &Path) -> io::Result<Adjustments> {
        let table = table::read(file)?;
        let header = table.rows.iter().enumerate().find_map(|(at, row)| {
            let only = |title| {
                let mut columns = (0..row.len()).filter(|it| plain(&row[*it]) == title);
                columns.next().filter(|_| columns.next().is_none())
            };
            let [student, points, reason] = TITLES.map(|titles| titles.split(' ').find_map(only));
            Some((at, [student?, points?, reason?]))
        });
        let why = "begin the table with the titles student, points and reason, each once";
        let (header, columns) = header.ok_or_else(|| error(file, table.number_of(0), why))?;
        let mut rows: Vec<AdjustmentRow> = Vec::new();
        for (at, cells) in table.rows.iter().enumerate() {
            let words = |column| cells.get(column).map_or("", String::as_str).split_whitespace();
            let [student, amount, reason] = columns.map(|it| Vec::from_iter(words(it)).join(" "));
            // There may be a title above the table.
            if *cells == table.rows[header] || at < header && points(&amount).is_none() {
                continue;
            }
            let number = table.number_of(at);
            let refused = |why: &str| Err(error(file, number, why));
            if cells.iter().skip(table.rows[header].len()).any(|it| !it.trim().is_empty()) {
                return refused(
                    "there are more cells than titles: put a cell with a comma in quotation marks",
                );
            }
            let Some(points) = points(&amount) else {
                return refused(&format!("{amount:?} is no clear number of points: write it as +2 or -1.25"));
            };
            if !reason.contains(char::is_alphabetic) {
                return refused("the reason is missing: write one for the student's report");
            }
            let adjustment = Adjustment { points, reason };
            rows.push(AdjustmentRow {
                number,
                student,
                adjustment,
                found: Found::default(),
                made_for: BTreeMap::new(),
            });
        }
        Ok(Adjustments { file: file.to_owned(), rows, is_from_file: true })
    }

    /// Notes the code for which each row was made, unless that is known. `results_of` finds a submission's results.
    pub(crate) fn note_code(&mut self, results_of: impl Fn(&str) -> Option<Results>) {
        self.rows.iter_mut().for_each(|row| row.note_code(&results_of));
    }

    /// Takes from the equal rows of an `earlier` table the code for which they were made.
    pub(crate) fn inherit(&mut self, earlier: &Adjustments) {
        for row in &mut self.rows {
            let is_equal = |other: &&AdjustmentRow| {
                (&other.student, &other.adjustment) == (&row.student, &row.adjustment)
            };
            let Some(AdjustmentRow { made_for, .. }) = earlier.rows.iter().find(is_equal) else { continue };
            if row.made_for.is_empty() {
                row.made_for.clone_from(made_for);
            }
            for (name, digest) in row.made_for.iter_mut().filter(|(_, digest)| digest.is_none()) {
                *digest = made_for.get(name).cloned().flatten();
            }
        }
    }

    /// Warnings about rows with one reason for one student. Returns an error if a row of the file repeats another,
    /// however it names the student. A stored table only gets the warning, because its grades must not change.
    fn check_repeats(&self) -> io::Result<Vec<String>> {
        let mut warnings = Vec::new();
        for (at, row) in self.rows.iter().enumerate() {
            let reason = plain(&row.adjustment.reason);
            let is_similar = |other: &&AdjustmentRow| {
                other.found.overlaps(&row.found) && plain(&other.adjustment.reason) == reason
            };
            for other in self.rows[..at].iter().filter(is_similar) {
                if self.is_from_file
                    && (&other.found, other.adjustment.points) == (&row.found, row.adjustment.points)
                {
                    let (first, student) = (other.number, &other.student);
                    let why =
                        format!("this repeats row {first} for {student}: delete it, or add up the points");
                    return Err(error(&self.file, row.number, &why));
                }
                let [one, other] = [other, row].map(AdjustmentRow::numbered_text);
                warnings.push(format!(
                    "two adjustments count for one student, with the same reason ({one}; {other})"
                ));
            }
        }
        Ok(warnings)
    }

    /// Whether this is a stored copy, and its file now has another table.
    pub(crate) fn file_has_changed(&self) -> bool {
        let is_same = || Adjustments::read(&self.file).is_ok_and(|present| !self.differs_from(&present));
        !self.is_from_file && self.file.exists() && !is_same()
    }

    pub(crate) fn differs_from(&self, other: &Adjustments) -> bool {
        let [one, other] = [self, other].map(|it| it.rows.iter().map(|row| (&row.student, &row.adjustment)));
        one.ne(other)
    }
}

impl Found {
    /// Whether some student is meant by both.
    fn overlaps(&self, other: &Found) -> bool {
        let mut shared =
            self.submissions.iter().filter_map(|(name, all)| Some((all, other.submissions.get(name)?)));
        !self.students.is_disjoint(&other.students) || shared.any(|(all, others_all)| *all || *others_all)
    }
}

impl AdjustmentRow {
    fn note_code(&mut self, results_of: impl Fn(&str) -> Option<Results>) {
        if self.made_for.is_empty() {
            self.made_for = self.found.submissions.keys().map(|name| (name.clone(), None)).collect();
        }
        for (name, digest) in self.made_for.iter_mut().filter(|(_, digest)| digest.is_none()) {
            *digest = results_of(name).map(|results| results.handed_in).filter(|digest| !digest.is_empty());
        }
    }

    /// Whether a submission has other code than the row was made for. A new attempt may have a new name.
    pub(super) fn is_outdated(&self, member: &Member) -> bool {
        let Some(Results { handed_in, .. }) = &member.results else { return false };
        let is_unknown = handed_in.is_empty() || self.made_for.get(&member.name) == Some(&None);
        !is_unknown && self.made_for.values().flatten().all(|digest| digest != handed_in)
    }

    pub(super) fn numbered_text(&self) -> String {
        format!("row {}, {}", self.number, self.text())
    }

    pub(super) fn text(&self) -> String {
        let Adjustment { points, reason } = &self.adjustment;
        format!("{} gets {}{}: {reason}", self.student, if *points < 0.0 { "" } else { "+" }, number(*points))
    }
}

impl Class {
    /// Finds a student or a team of the roster, or else a submission. Returns an error unless exactly one fits.
    pub(crate) fn find(&self, name: &str) -> Result<Found, String> {
        let key = plain(without_point(name));
        if key.is_empty() {
            return Err("the student is missing".to_owned());
        }
        let several =
            || Err(format!("several students fit {name:?}: write a login or a submission's whole name"));
        let mut students = self.by_name.get(&key).cloned().unwrap_or_default();
        let all = self.roster.iter().flat_map(|roster| roster.students.iter().enumerate());
        let team = BTreeSet::from_iter(all.filter(|(_, it)| it.teams.contains(&key)).map(|(at, _)| at));
        if students.len() > 1 || !students.is_empty() && !team.is_empty() && students != team {
            return several();
        }
        students.extend(team);
        let named = if students.is_empty() { self.submissions_called(name, &key) } else { Vec::new() };
        if named.iter().any(|it| it.entry.sender != named[0].entry.sender) {
            return several();
        }
        if students.is_empty() && named.is_empty() {
            return Err(match self.roster {
                Some(_) => format!("no student, team or submission is called {name:?}"),
                None => format!("no submission is called {name:?}: write its name, or add --roster"),
            });
        }
        students.extend(named.iter().flat_map(|it| &it.students));
        let is_meant = |student| students.contains(student);
        let theirs = self.members.iter().filter(|it| it.students.iter().any(is_meant)).chain(named);
        let submissions = theirs.map(|it| (it.name.clone(), it.students.iter().all(is_meant))).collect();
        Ok(Found { submissions, is_by_roster: self.roster.is_some(), students })
    }

    /// The submissions with this name, or else those in whose names a course system has put this sender.
    fn submissions_called(&self, name: &str, key: &str) -> Vec<&Member> {
        let named = matches::find(&Vec::from_iter(self.members.iter().map(|member| &*member.name)), name);
        let fits = |sender: &Sender| match named[..] {
            [] => plain(sender.name()) == key,
            _ => named.iter().any(|at| self.members[*at].entry.sender == *sender),
        };
        self.members.iter().filter(|it| fits(&it.entry.sender)).collect()
    }

    /// Gives each row to its submissions. A new row is taken to be made for their `earlier` results, which the staff
    /// have seen. Returns an error if its student is unknown or ambiguous, or if it repeats another row.
    pub(crate) fn adjust(
        &mut self,
        table: &mut Adjustments,
        earlier: impl Fn(&str) -> Option<Results>,
    ) -> io::Result<()> {
        for row in &mut table.rows {
            let is_there = |name: &String| self.members.iter().any(|it| it.name == *name);
            if self.roster.is_some() || !row.found.is_by_roster || !row.found.submissions.keys().all(is_there)
            {
                row.found = self.find(&row.student).map_err(|why| error(&table.file, row.number, &why))?;
            } else if row.found.submissions.is_empty() {
                // The student may have handed in since. If only the roster can tell, the warning below asks for it.
                row.found = self.find(&row.student).unwrap_or_else(|_| row.found.clone());
            }
            let present =
                |name: &str| self.members.iter().find(|member| member.name == name)?.results.clone();
            row.note_code(|name| earlier(name).or_else(|| present(name)));
            for member in self.members.iter_mut().filter(|it| row.found.submissions.contains_key(&it.name)) {
                member.adjustments.push(row.clone());
            }
            if row.found.submissions.is_empty() {
                self.doubtful_rows.push(format!(
                    "the adjustment of {} has no effect until --roster finds a submission",
                    row.student
                ));
            }
        }
        self.doubtful_rows.extend(table.check_repeats()?);
        Ok(())
    }
}

impl Member {
    /// Puts its lateness, adjustments and scale into results, in place of earlier ones.
    pub(crate) fn adjusted(&self, mut results: Results) -> Results {
        let (shared, others): (Vec<_>, _) = self.adjustments.iter().partition(|row| self.shares(row));
        results.adjustments = shared.iter().map(|row| row.adjustment.clone()).collect();
        let own_grades = BTreeSet::from_iter(others.iter().filter_map(|row| self.own_grade(row, &results)));
        let own_grades = Vec::from_iter(own_grades);
        results.gradebook = Some(GradebookTerms { own_grades, ..self.gradebook_terms(&results) });
        results.notes.retain(|note| !note.starts_with(FOR_ONE_MEMBER));
        results.notes.extend(others.iter().map(|row| format!("{FOR_ONE_MEMBER}{}", row.text())));
        results
    }

    fn shares(&self, row: &AdjustmentRow) -> bool {
        row.found.submissions[&self.name]
    }

    /// The adjustments of one of its students, or those that all of them get.
    pub(super) fn adjustments_of(&self, student: Option<usize>) -> impl Iterator<Item = &AdjustmentRow> {
        let is_own = move |row: &AdjustmentRow| student.is_some_and(|it| row.found.students.contains(&it));
        self.adjustments.iter().filter(move |row| self.shares(row) || is_own(row))
    }

    /// A sentence with the grade of the one team member that `row` adjusts. `None` without a roster.
    fn own_grade(&self, row: &AdjustmentRow, results: &Results) -> Option<String> {
        let student = row.found.students.iter().find(|student| self.students.contains(student));
        let student = student.filter(|_| results.is_final())?;
        let sum = self.sum_with(results, Some(*student));
        Some(format!("{} has {} points ({})", row.student, sum.total_text(), sum.formula()))
    }

    pub(super) fn adjustment_lines(&self) -> impl Iterator<Item = String> {
        self.adjustments.iter().map(|row| {
            if self.shares(row) {
                return row.text();
            }
            let grade = self
                .results
                .as_ref()
                .and_then(|results| Some(format!(". {}", self.own_grade(row, results)?)));
            format!("{} (not for the rest of the team){}", row.text(), grade.unwrap_or_default())
        })
    }
}
