//! Recognises a column that the grader does not read, although it looks as if it changed grades.

use super::columns::{EXTENSION_WORDS, TEAMS, mentions, title};
use super::lengths::{Unit, length};
use super::partners::PARTNER_WORDS;
use super::{Roster, dates, plain};

/// What a column may hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ColumnTopic {
    Points,
    Times,
    Extensions,
    Teams,
}

/// The words of a title that suggest each topic. The first topic that fits counts, so `Extra credit` is about points
/// and `Extra time` about extensions.
const WORDS: [(ColumnTopic, &str); 8] = [
    (
        ColumnTopic::Points,
        "penalty penalties deduction deductions bonus credit adjustment adjustments excused exempt abzug 扣分 加分",
    ),
    (ColumnTopic::Extensions, EXTENSION_WORDS),
    (
        ColumnTopic::Extensions,
        "slip grace deadline due late tardy day days token tokens extra accommodation accommodations",
    ),
    (
        ColumnTopic::Extensions,
        "allowance waiver waived override latedays slipdays frist kulanz verspatung tage retard \
         retraso 迟交 宽限 截止",
    ),
    (ColumnTopic::Times, "submitted handed turned received timestamp lateness abgabe abgegeben 提交时间"),
    (ColumnTopic::Teams, TEAMS),
    (ColumnTopic::Teams, PARTNER_WORDS),
    (ColumnTopic::Teams, "pair"),
];

/// Whether a cell says more than "nothing".
pub(crate) fn is_entry(cell: &str) -> bool {
    !["", "no", "none", "na", "false"].contains(&plain(cell).trim_matches('0'))
}

impl Roster {
    /// The question for the staff about a column that was not read.
    pub(crate) fn question_about(&self, column: usize, topic: ColumnTopic) -> String {
        let title = self.titles([column]);
        let (content, remedy) = match topic {
            ColumnTopic::Points => {
                ("changes of points", "put them into a table for --adjustments, and ignore it".to_owned())
            }
            ColumnTopic::Times => ("the times of submissions", format!("add --times {title}")),
            ColumnTopic::Extensions if self.extensions.is_some() => {
                ("extensions", format!("move them into the column {}", self.titles(self.extensions)))
            }
            ColumnTopic::Extensions => ("extensions", format!("add --extensions {title}")),
            ColumnTopic::Teams if self.teams.is_some() => {
                ("teams or partners", format!("move them into the column {}", self.titles(self.teams)))
            }
            ColumnTopic::Teams => ("teams or partners", format!("add --teams {title}")),
        };
        format!(
            "The column {title} seems to have {content}, but is not read. If it does, {remedy}. To ignore it, add {}",
            self.option_to_ignore([column])
        )
    }

    /// The options with which the staff declare that these columns have no effect on grades.
    pub(crate) fn option_to_ignore(&self, columns: impl IntoIterator<Item = usize>) -> String {
        let option = |column: usize| match self.header().get(column).filter(|title| !plain(title).is_empty())
        {
            Some(title) => format!("--ignore-column {title:?}"),
            None => format!("--ignore-column \"column {}\"", column + 1),
        };
        Vec::from_iter(columns.into_iter().map(option)).join(" ")
    }

    /// `None` if the column has no entries, or seems to have no effect on grades, or the staff have said so.
    pub(crate) fn topic(&self, column: usize) -> Option<ColumnTopic> {
        let cells = (0..self.students.len()).map(|student| self.cell(student, column));
        let entries = Vec::from_iter(cells.filter(|cell| is_entry(cell)));
        if entries.is_empty() || self.is_sum(column) || self.ignored.contains(&column) {
            return None;
        }
        let header = self.header().get(column).map_or("", |header| header.trim());
        let words = with_spaces(title(header));
        let by_title = WORDS.iter().find(|(_, known)| mentions(&words, known)).map(|(topic, _)| *topic);
        // Staff keep late days in an assignment of the course system. But `Group project (7)` has only grades.
        if title(header) != header {
            return by_title
                .filter(|topic| *topic == ColumnTopic::Extensions && Unit::of_title(header).is_some());
        }
        let has_lengths = entries.iter().all(|cell| length(cell, None).is_some());
        let has_times = mentions(&words, "submission") && mentions(&words, "time date")
            || entries.iter().all(|cell| dates::has_time_of_day(cell));
        by_title
            .or(has_lengths.then_some(ColumnTopic::Extensions))
            .or(has_times.then_some(ColumnTopic::Times))
    }
}

/// Splits `LateDaysUsed` into its words.
fn with_spaces(title: &str) -> String {
    let mut words = String::new();
    for letter in title.chars() {
        if letter.is_uppercase() && words.ends_with(char::is_lowercase) {
            words.push(' ');
        }
        words.push(letter);
    }
    words
}

#[cfg(test)]
mod tests {
    use super::super::tests::roster;
    use super::*;

    fn topic(title: &str, cell: &str) -> Option<ColumnTopic> {
        roster(&[&format!("Login|{title}"), &format!("amy|{cell}"), "bob|"]).topic(1)
    }

    #[test]
    fn a_title_suggests_what_its_column_holds() {
        for (expected, titles) in [
            (
                Some(ColumnTopic::Extensions),
                "Late days used|LateDaysUsed|late_days|Days late|Late days used (78)|Slip days",
            ),
            (
                Some(ColumnTopic::Extensions),
                "Late tokens|Free days|Extra time|Accommodation|New due date|Nachfrist|迟交天数",
            ),
            (Some(ColumnTopic::Points), "Late penalty|Extra credit|Bonus|Excused|Punktabzug"),
            (Some(ColumnTopic::Times), "Handed in|Submitted at|Submission date|Timestamp"),
            (Some(ColumnTopic::Teams), "Partner|Lab partner 2|Project team|Pair"),
            (
                None,
                "Section|Template|Translated|Notes|Birthday|Group project (7)|Late policy quiz (9)|Essay (7)",
            ),
        ] {
            titles.split('|').for_each(|title| assert_eq!(topic(title, "2"), expected, "{title}"));
        }
    }

    #[test]
    fn the_cells_count_too() {
        assert_eq!(topic("Notes", "48 h"), Some(ColumnTopic::Extensions));
        assert_eq!(topic("At", "2026-12-26 23:59:30"), Some(ColumnTopic::Times));
        assert_eq!([topic("Born", "2006-12-26"), topic("Room", "46383")], [None, None]);
        for cell in ["", "0", "0.00", "-", "No"] {
            assert_eq!(topic("Late days used", cell), None, "{cell}");
        }
    }
}
