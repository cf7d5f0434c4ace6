//! Warns about a column that the grader ignores, although it looks as if it changed grades.

use super::columns::{EXTENSION_WORDS, TEAMS, mentions, title};
use super::lengths::{Unit, length};
use super::partners::PARTNER_WORDS;
use super::{Roster, plain};

/// What a column may hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Topic {
    Points,
    Times,
    Extensions,
    Teams,
}

/// The words of a title that suggest each topic. The first topic that fits counts, so `Extra credit` is about points
/// and `Extra time` about extensions.
const WORDS: [(Topic, &str); 8] = [
    (
        Topic::Points,
        "penalty penalties deduction deductions bonus credit adjustment adjustments excused exempt abzug 扣分 加分",
    ),
    (Topic::Extensions, EXTENSION_WORDS),
    (
        Topic::Extensions,
        "slip grace deadline due late tardy day days token tokens extra accommodation accommodations",
    ),
    (
        Topic::Extensions,
        "allowance waiver waived override latedays slipdays frist kulanz verspatung tage retard \
         retraso 迟交 宽限 截止",
    ),
    (Topic::Times, "submitted handed turned received timestamp lateness abgabe abgegeben 提交时间"),
    (Topic::Teams, TEAMS),
    (Topic::Teams, PARTNER_WORDS),
    (Topic::Teams, "pair"),
];

/// Whether a cell says more than "nothing".
pub(crate) fn is_entry(cell: &str) -> bool {
    !["", "no", "none", "na", "false"].contains(&plain(cell).trim_matches('0'))
}

impl Roster {
    /// The warning about a column that was not read, if it needs one.
    pub(crate) fn warning_about(&self, column: usize, has_deadline: bool) -> Option<String> {
        let advice = match self.topic(column)? {
            Topic::Points => "If it changes grades, put the changes into a table for --adjustments",
            // The times are known, or do not matter.
            Topic::Times if self.times.is_some() || !has_deadline => return None,
            Topic::Times => "If it has the times of submissions, name it with --times",
            Topic::Extensions if !has_deadline => "The policy has no deadline, so late work loses nothing",
            Topic::Extensions if self.extensions.is_some() => {
                "If it has extensions, add them to the column of extensions that was read"
            }
            Topic::Extensions => "If it has extensions, name it with --extensions",
            Topic::Teams if self.teams.is_some() => {
                "If it has teams or partners, put all of them into one column"
            }
            Topic::Teams => "If it has teams or partners, name it with --teams",
        };
        Some(format!("the column {} was not read. {advice}", self.titles([column])))
    }

    /// `None` if the column has no entries, or seems to have no effect on grades.
    fn topic(&self, column: usize) -> Option<Topic> {
        let cells = (0..self.students.len()).map(|student| self.cell(student, column));
        let entries = Vec::from_iter(cells.filter(|cell| is_entry(cell)));
        if entries.is_empty() || self.is_sum(column) {
            return None;
        }
        let header = self.header().get(column).map_or("", |header| header.trim());
        let words = with_spaces(title(header));
        let by_title = WORDS.iter().find(|(_, known)| mentions(&words, known)).map(|(topic, _)| *topic);
        // Staff keep late days in an assignment of the course system. But `Group project (7)` has only grades.
        if title(header) != header {
            return by_title.filter(|topic| *topic == Topic::Extensions && Unit::of_title(header).is_some());
        }
        let has_lengths = entries.iter().all(|cell| length(cell, None).is_some());
        let has_times = mentions(&words, "submission") && mentions(&words, "time date");
        by_title.or(has_lengths.then_some(Topic::Extensions)).or(has_times.then_some(Topic::Times))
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

    fn topic(title: &str, cell: &str) -> Option<Topic> {
        roster(&[&format!("Login|{title}"), &format!("amy|{cell}"), "bob|"]).topic(1)
    }

    #[test]
    fn a_title_suggests_what_its_column_holds() {
        for (expected, titles) in [
            (
                Some(Topic::Extensions),
                "Late days used|LateDaysUsed|late_days|Days late|Late days used (78)|Slip days",
            ),
            (
                Some(Topic::Extensions),
                "Late tokens|Free days|Extra time|Accommodation|New due date|Nachfrist|迟交天数",
            ),
            (Some(Topic::Points), "Late penalty|Extra credit|Bonus|Excused|Punktabzug"),
            (Some(Topic::Times), "Handed in|Submitted at|Submission date|Timestamp"),
            (Some(Topic::Teams), "Partner|Lab partner 2|Project team|Pair"),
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
        assert_eq!(topic("Notes", "48 h"), Some(Topic::Extensions));
        for cell in ["", "0", "0.00", "-", "No"] {
            assert_eq!(topic("Late days used", cell), None, "{cell}");
        }
    }
}
