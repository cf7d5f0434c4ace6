//! Warnings about the grades that a course system would skip when it imports the gradebook, and about drafts.
//!
//! The rules are those of Moodle's `mod/assign/feedback/offline/locallib.php` and Canvas's
//! `lib/gradebook_importer.rb`. Grades of 0 have a list of their own.

use std::collections::BTreeMap;

use super::{Class, Member};
use crate::class::roster::{Roster, plain};
use crate::runs::results::number;

/// The headline above [`Class::import_warnings`].
pub(crate) const IMPORT: &str = "Before you import the gradebook:";

/// The students with a grade, each with the submission that counts.
type Graded<'a> = [(usize, &'a Member)];

impl Class {
    /// The warnings, in plain text. The list is never cut.
    pub(crate) fn import_warnings(&self) -> Vec<String> {
        let (Some(roster), Some(students), Some(assignment)) =
            (&self.roster, self.by_student(), self.assignment())
        else {
            return Vec::new();
        };
        let graded = Vec::from_iter(students.all_counted());
        match (roster.column_for_grades(assignment), roster.is_moodles_worksheet()) {
            (Ok(Some(column)), true) => of_moodle(roster, &graded, column, roster.maximum(assignment).ok()),
            (Ok(Some(column)), false) if roster.is_canvas() => of_canvas(roster, &graded, column),
            (Ok(None), true) => vec![
                "the roster looks like Moodle's worksheet, but its column for grades was not found. Moodle ignores \
                 the new column: name the right one with --column"
                    .to_owned(),
            ],
            _ => Vec::new(),
        }
    }
}

fn of_canvas(roster: &Roster, graded: &Graded<'_>, column: usize) -> Vec<String> {
    let unassigned = graded.iter().filter(|(student, _)| roster.cell(*student, column) == "N/A");
    let warning = |(student, _): &(usize, &Member)| {
        let name = &roster.students[*student].called;
        format!(
            "{name} has N/A in the roster. Canvas skips the grade of a student who is not assigned the work"
        )
    };
    unassigned.map(warning).collect()
}

fn of_moodle(roster: &Roster, graded: &Graded<'_>, column: usize, maximum: Option<f64>) -> Vec<String> {
    let mut warnings = Vec::new();
    let name = |student: usize| &roster.students[student].called;
    for (student, member) in graded {
        let points = member.sum(Some(*student)).points;
        if let Some(maximum) = maximum.filter(|maximum| points > *maximum) {
            let (name, points, maximum) = (name(*student), number(points), number(maximum));
            warnings.push(format!(
                "Moodle skips the grade of {name}, because {points} is above its maximum of {maximum}"
            ));
        }
    }
    if maximum.is_none() {
        warnings.push(
            "the worksheet has no clear maximum. If the assignment has a scale, Moodle skips points".into(),
        );
    }
    if let Some(worksheet) = roster.worksheet {
        warnings.extend(LOCKED.warnings(roster, graded, worksheet.can_be_changed));
        warnings.extend(DRAFT.warnings(roster, graded, worksheet.status));
    }
    warnings.push(format!(
        "Moodle skips each grade in {} that has changed there since you downloaded the worksheet, as after an earlier \
         import. To replace those too, tick \"Allow updating records that have been modified more recently\"",
        roster.titles([column])
    ));
    warnings
}

/// A status without its remarks on lateness, grading and extensions.
fn first_part(cell: &str) -> &str {
    [" -", " –", "\n"].into_iter().fold(cell, |part, sign| part.split(sign).next().unwrap_or_default())
}

/// A state of a row that Moodle writes as a word in the teacher's language. The grader knows only the English words.
struct Mark {
    /// The beginning of the cell in a row without this state, and in one with it.
    without: &'static str,
    with: &'static str,
    consequence: &'static str,
}

const LOCKED: Mark = Mark {
    without: "yes",
    with: "no",
    consequence: "Moodle skips a grade that is locked or overridden in its gradebook",
};
const DRAFT: Mark = Mark {
    without: "submitted",
    with: "draft",
    consequence: "Moodle exports drafts too, and they are graded like other work",
};

impl Mark {
    /// A warning for each student with the mark, and one that lists the students by the words that are not known.
    fn warnings(&self, roster: &Roster, graded: &Graded<'_>, column: usize) -> Vec<String> {
        let (title, consequence) = (roster.titles([column]), self.consequence);
        let mut warnings = Vec::new();
        let mut unknown: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (student, _) in graded {
            let (name, cell) = (&roster.students[*student].called, first_part(roster.cell(*student, column)));
            let first_word = plain(cell.split_whitespace().next().unwrap_or_default());
            if first_word == self.with {
                warnings.push(format!("{name} has {cell:?} in the column {title}. {consequence}"));
            } else if first_word != self.without {
                unknown.entry(cell).or_default().push(name);
            }
        }
        let groups =
            unknown.iter().map(|(cell, names)| match names.len() * 2 > graded.len() && names.len() > 1 {
                // The teacher can tell who they are from the other groups.
                true => format!("{cell:?} for {} of {} students", names.len(), graded.len()),
                false => format!("{cell:?} for {}", names.join(", ")),
            });
        if !unknown.is_empty() {
            let groups = Vec::from_iter(groups).join("; ");
            warnings.push(format!(
                "check the column {title} yourself, because the grader does not know these words: {groups}. \
                 {consequence}"
            ));
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{class, member};
    use crate::class::roster::tests::roster;
    use crate::runs::results::GradeState;

    /// The gradebook and the warnings, if each of these submissions has 2 points.
    fn imported(rows: &[&str], names: &[&str]) -> (String, Vec<String>) {
        let members = names.iter().map(|name| member(name, |results| results.state = GradeState::Graded));
        let class = class(Vec::from_iter(members), Some(roster(rows)));
        assert!(!class.warnings().concat().contains("submissions of no student"));
        (class.gradebook().unwrap().unwrap().table, class.import_warnings())
    }

    const FROM_MOODLE: [&str; 3] =
        ["Amy Lee_1_assignsubmission_file", "Bo Li_2_assignsubmission_file", "Cy Wu_3_assignsubmission_file"];

    #[test]
    fn unknown_words_for_drafts_and_locks_are_listed_and_not_guessed() {
        let rows = [
            "Nummer|Fullt navn|Tilstand|Karakter|Høyeste|Kan endres|Levert|Vurdert",
            "Deltaker 1|Amy Lee|Levert -  - ||8,00|Nei|1.12.2026 10:00|-",
            "Deltaker 2|Bo Li|Levert - 2 timer for sent - ||8,00|Nei|2.12.2026 10:00|-",
            "Deltaker 3|Cy Wu|Utkast -  - ||8,00|Nei|1.12.2026 10:00|-",
        ];
        let (table, warnings) = imported(&rows, &FROM_MOODLE);
        assert!(table.contains("Vurdert\nDeltaker 1,Amy Lee,Levert -  - ,2,\"8,00\","), "{table}");
        let parts = [
            "\"Kan endres\" yourself, because the grader does not know these words: \"Nei\" for 3 of 3 students.",
            "\"Levert\" for 2 of 3 students; \"Utkast\" for Cy Wu.",
            "Moodle skips each grade in \"Karakter\"",
        ];
        assert_eq!(warnings.len(), parts.len(), "{warnings:?}");
        assert!(warnings.iter().zip(parts).all(|(warning, part)| warning.contains(part)), "{warnings:?}");
    }

    #[test]
    fn a_grade_above_moodles_maximum_is_named() {
        let warnings = |maximum: &str| {
            let row = format!("Participant 1|Amy Lee|Draft (not submitted)||{maximum}|Yes|-|-");
            let rows =
                ["Identifier|Full name|Status|Grade|Maximum grade|Can be changed|Modified|Graded", &row];
            imported(&rows, &FROM_MOODLE[..1]).1.join("\n")
        };
        assert!(warnings("1.50").starts_with("Moodle skips the grade of Amy Lee, because 2 is above"));
        assert!(warnings("2.00").starts_with("Amy Lee has \"Draft (not submitted)\""));
    }

    #[test]
    fn a_worksheet_of_unknown_form_gets_a_warning() {
        let rows = ["ID|Name|Status|Bewertung|Skala|Änderbar", "Teilnehmer/in1|Amy Lee|Abgegeben||gut|Ja"];
        assert!(imported(&rows, &FROM_MOODLE[..1]).1[0].ends_with("name the right one with --column"));
    }

    #[test]
    fn canvas_test_student_is_ignored_and_an_unassigned_one_is_named() {
        let hash = "0123456789abcdef0123456789abcdef01234567";
        for (titles, amy, test, login, sender) in [
            ("Student", "Lee, Amy", "Student, Test", "x", "studenttest"),
            ("LastName|FirstName", "Lee|Amy", "Student|Test", "x", "studenttest"),
            ("Student", "Lee, Amy", "Testteilnehmer", hash, "testteilnehmer"),
        ] {
            let rows = [
                format!("{titles}|ID|SIS Login ID|Grade"),
                format!("{amy}|1|amy|N/A"),
                format!("{}|2|bo|", amy.replace("Amy", "Bo")),
                format!("{test}|9|{login}|"),
            ];
            let names = ["leeamy_1_50_raft.rs", &format!("{sender}_9_51_raft.rs")];
            let (table, warnings) = imported(&rows.each_ref().map(String::as_str), &names);
            assert!(table.contains(",amy,2\n") && table.ends_with(&format!(",9,{login},\n")), "{table}");
            assert!(warnings.len() == 1 && warnings[0].contains("has N/A"), "{warnings:?}");
        }
    }
}
