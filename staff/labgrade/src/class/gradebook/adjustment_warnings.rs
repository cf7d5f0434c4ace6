//! Warnings about adjustments that count, but may be mistakes. Each names its student.

use super::adjustments::AdjustmentRow;
use super::{Class, Member};
use crate::record::sum::TermKind;
use crate::runs::results::number;

impl Class {
    pub(super) fn adjustment_warnings(&self) -> Vec<String> {
        let sizes = self.about_each_grade(|member, student| Vec::from_iter(member.doubtful_size(student)));
        let outdated = self.about_each_grade(|member, student| member.outdated_rows(student).collect());
        [self.doubtful_rows.clone(), sizes, outdated].concat()
    }

    /// A line for each adjustment in the gradebook that was made for other code than the one that counts.
    pub(crate) fn outdated_adjustments(&self) -> Vec<String> {
        self.about_each_grade(|member, student| match student {
            Some(_) => member.outdated_rows(student).collect(),
            None => Vec::new(),
        })
    }

    /// The `doubts` about each final grade, with the name of its student.
    fn about_each_grade(&self, doubts: impl Fn(&Member, Option<usize>) -> Vec<String>) -> Vec<String> {
        let alone = |member| (None, member);
        let graded = match self.by_student() {
            Some(students) => {
                let counted = students.all_counted().map(|(student, member)| (Some(student), member));
                Vec::from_iter(counted.chain(students.unmatched.iter().copied().map(alone)))
            }
            None => self.members.iter().map(alone).collect(),
        };
        let mut warnings = Vec::new();
        for (student, member) in graded.into_iter().filter(|(_, member)| member.is_judged()) {
            let who = match self.roster.as_ref().zip(student) {
                Some((roster, student)) => format!("{} ({})", roster.students[student].called, member.name),
                None => member.name.clone(),
            };
            warnings.extend(doubts(member, student).iter().map(|doubt| format!("{who}: {doubt}")));
        }
        warnings
    }
}

impl Member {
    /// Says why the points of a student's adjustments look like a typing error, such as 750 for 7.5.
    fn doubtful_size(&self, student: Option<usize>) -> Option<String> {
        let (sum, rows) = (self.sum(student), Vec::from_iter(self.adjustments_of(student)));
        let is_large = |points: f64| points.abs() > self.points_max() / 2.0;
        let doubt = if sum.points > sum.points_max {
            format!("the adjustments raise the grade above the maximum, to {} points", sum.total_text())
        } else if sum.term(TermKind::Floor).is_some() {
            "the adjustments take more points than are left, so the grade is 0".to_owned()
        } else if is_large(sum.points_of(TermKind::Adjustment)) {
            format!("the adjustments are worth more than half of the {} points", number(self.points_max()))
        } else if rows.iter().any(|row| is_large(row.adjustment.points)) {
            format!("an adjustment is worth more than half of the {} points", number(self.points_max()))
        } else {
            return None;
        };
        Some(format!(
            "{doubt} ({})",
            Vec::from_iter(rows.into_iter().map(AdjustmentRow::numbered_text)).join("; ")
        ))
    }

    /// A line for each adjustment that was made for other code.
    fn outdated_rows(&self, student: Option<usize>) -> impl Iterator<Item = String> {
        // Without a roster, the members of a team cannot be told apart.
        let rows = match student {
            Some(_) => Vec::from_iter(self.adjustments_of(student)),
            None => Vec::from_iter(&self.adjustments),
        };
        rows.into_iter().filter(|row| row.is_outdated(self)).map(|row| {
            format!(
                "the submission has changed since its adjustment ({}). Delete the row, or \
                 reword its reason to confirm it",
                row.numbered_text()
            )
        })
    }
}
