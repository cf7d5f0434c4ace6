//! The account of how points became grades: the meaning of each column of the roster, each deduction, and
//! each grade that replaces another. These lists are never cut, because the staff checks grades against them.

use std::collections::BTreeMap;

use super::super::results::number;
use super::Class;
use super::columns::{FIRST_NAMES, LAST_NAMES, is_one_of};
use super::owners::is_long;
use super::roster::{Roster, names_in, plain};

impl Class {
    /// The headings with their lines, in plain text. Leaves out a heading without lines.
    pub(in super::super) fn account(&self) -> Vec<(&'static str, Vec<String>)> {
        let columns = self.roster.as_ref().map(|roster| self.columns(roster));
        // A roster that gives no gradebook is reported when the gradebook is written.
        let changes = self.gradebook().ok().flatten().map(|gradebook| gradebook.changes);
        let parts = [
            ("Columns of the roster", columns.unwrap_or_default()),
            ("Deductions", self.deductions()),
            ("Changed grades", changes.unwrap_or_default()),
        ];
        parts.into_iter().filter(|(_, lines)| !lines.is_empty()).collect()
    }

    fn deductions(&self) -> Vec<String> {
        let lines = self.members.iter().filter(|member| member.is_judged()).filter_map(|member| {
            let [left, earned] = [member.points_that_count(), member.points()].map(number);
            Some(format!("{} keeps {left} of {earned} points: {}", member.name, member.deduction()?))
        });
        lines.collect()
    }

    fn columns(&self, roster: &Roster) -> Vec<String> {
        if roster.header.is_none() {
            return vec!["the roster has no titles, so its cells only identify students".to_owned()];
        }
        let meanings = self.meanings(roster);
        let (mut lines, mut ignored) = (Vec::new(), Vec::new());
        for (column, title) in roster.header().iter().enumerate() {
            let title =
                if title.is_empty() { format!("column {}", column + 1) } else { format!("{title:?}") };
            match meanings.get(&column) {
                Some(meaning) => lines.push(format!("{title}: {meaning}")),
                None if self.identifies(roster, column) => {
                    lines.push(format!("{title}: identifies students"))
                }
                None => ignored.push(title),
            }
        }
        lines.extend((!ignored.is_empty()).then(|| format!("ignored: {}", ignored.join(", "))));
        lines
    }

    /// The columns with a special meaning.
    fn meanings(&self, roster: &Roster) -> BTreeMap<usize, String> {
        let grades = self.assignment().and_then(|title| roster.column_for_grades(title).ok()?);
        let without_effect = roster.extensions.filter(|_| self.deadline.is_none());
        let meanings = [
            (grades, "grades"),
            (grades.and(roster.column_of_maximum()), "the maximum grade"),
            (roster.teams, "teams"),
            (without_effect, "ignored, because the policy has no deadline"),
        ];
        let meanings = meanings.into_iter().filter_map(|(column, text)| Some((column?, text.to_owned())));
        meanings.chain(self.time_columns.clone()).collect()
    }

    /// Whether a column has students' names, or a text that occurs in the name of a student's submission.
    fn identifies(&self, roster: &Roster, column: usize) -> bool {
        let is_half =
            [FIRST_NAMES, LAST_NAMES].iter().any(|known| is_one_of(known, &roster.header()[column]));
        let fits = |student: usize, submission: &str| {
            let cell = roster.cell(student, column);
            cell == roster.students[student].called
                || names_in(cell).any(|name| is_long(&name) && plain(submission).contains(&name))
        };
        is_half || self.members.iter().any(|it| it.students.iter().any(|student| fits(*student, &it.name)))
    }
}
