//! Makes a class of thirty in the form in which course systems export it: the files, the
//! roster, and the right cell for each student.
//!
//! The class includes students with the same name, a team, late work, several uploads, online texts and
//! resubmissions. The points are in the text of each submission.

use std::collections::BTreeMap;
use std::path::Path;

use crate::support::packing::zip;

/// The graded tests of the small course, with their points.
pub(super) const TESTS: [(&str, f64); 2] = [("a_2A", 1.0), ("b_2B", 2.0)];
pub(super) const DEADLINE: &str =
    "[deadline]\ndue = 2026-12-01T23:59:00+01:00\npoints_per_day = 0.5\ndays_max = 2\n";
const POINTS_PER_DAY: f64 = 0.5;

pub(super) struct Export {
    /// The gradebook of the course system.
    pub(super) roster: String,
    /// The title of the column for grades.
    pub(super) column: &'static str,
    /// The right cell for each student, by the cell that identifies the row.
    pub(super) cells: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum System {
    Canvas,
    Moodle,
    /// Moodle without a folder for each student.
    MoodleFlat,
    Blackboard,
    Brightspace,
    Gradescope,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    /// `lib.rs`, `raft.rs` and `messages.rs`, uploaded one by one.
    Files,
    Archive,
    /// The three files, uploaded for the second time.
    Again,
    Late,
    /// A text in the browser instead of files.
    TextOnly,
    Nothing,
}

const WAYS: [Way; 6] = [Way::Files, Way::Archive, Way::Again, Way::Late, Way::TextOnly, Way::Nothing];
/// These two students hand in together.
const TEAM: [usize; 2] = [25, 26];
const TEAM_NAME: &str = "Team Rocket";

struct Student {
    first: &'static str,
    last: &'static str,
    login: String,
    id: usize,
    way: Way,
    team: &'static str,
    /// The tests of [`TESTS`] that pass, as bits.
    passes: usize,
}

fn students() -> Vec<Student> {
    const FIRST: [&str; 6] = ["Amy", "Zoë", "Ana María", "Seán", "李", "Jean-Luc"];
    const LAST: [&str; 5] = ["Lee", "O'Neill", "van der Berg", "Müller", "Lee_2"];
    let student = |place: usize| {
        // The last student has the same name as the first.
        let name = if place == 29 { 0 } else { place };
        Student {
            first: FIRST[name % 6],
            last: LAST[name / 6],
            login: format!("user{place}"),
            id: 4000 + place,
            way: if place == 29 || TEAM.contains(&place) {
                Way::Files
            } else {
                WAYS[(place + place / 6) % 6]
            },
            team: if TEAM.contains(&place) { TEAM_NAME } else { "" },
            passes: if TEAM.contains(&place) { 1 } else { 1 + (place * 7 + place / 4) % 3 },
        }
    };
    (0..30).map(student).collect()
}

/// The graded tests that a student passes.
fn passed(passes: usize) -> impl Iterator<Item = (&'static str, f64)> {
    TESTS.into_iter().enumerate().filter(move |(place, _)| passes >> place & 1 == 1).map(|(_, test)| test)
}

/// The source files of a student who passes these tests. `raft.rs` contains their names.
fn sources(passes: usize) -> [(&'static str, String); 3] {
    let names: Vec<_> = passed(passes).map(|(name, _)| name).collect();
    [("lib.rs", "mod raft;\n".into()), ("raft.rs", format!("{names:?}")), ("messages.rs", String::new())]
}

fn archive(passes: usize) -> Vec<u8> {
    zip(&sources(passes).map(|(name, text)| (format!("my-raft/raft/src/{name}"), text)))
}

/// Writes a system's export of the class into `class`.
pub(super) fn export(system: System, class: &Path) -> Export {
    let put =
        |name: String, bytes: &[u8]| lab_core::system::files::write_whole(&class.join(name), bytes).unwrap();
    let students = students();
    let mut cells = BTreeMap::new();
    for (place, student) in students.iter().enumerate() {
        let is_late = student.way == Way::Late;
        let deducted = if is_late && system != System::Canvas { POINTS_PER_DAY } else { 0.0 };
        let cell = match student.way {
            Way::Nothing | Way::TextOnly => String::new(),
            _ => format!(
                "{}",
                (passed(student.passes).map(|(_, points)| points).sum::<f64>() - deducted).max(0.0)
            ),
        };
        let key = match system {
            System::Canvas => student.id.to_string(),
            System::Moodle | System::MoodleFlat => format!("Participant {}", student.id),
            System::Blackboard => student.login.clone(),
            System::Brightspace => format!("#{}", student.login),
            System::Gradescope => format!("{}@example.org", student.login),
        };
        // Brightspace's export does not tell apart two students of one name.
        let is_unclear = system == System::Brightspace && [0, 29].contains(&place);
        cells.insert(key, if is_unclear { String::new() } else { cell });
        // The files of the team are exported once.
        if student.way == Way::Nothing || place == TEAM[1] {
            continue;
        }
        // The student's own names for the files.
        let mut files: Vec<(String, Vec<u8>)> = match student.way {
            Way::Archive | Way::Late => vec![("my_raft.zip".to_owned(), archive(student.passes))],
            Way::TextOnly | Way::Nothing => Vec::new(),
            Way::Files | Way::Again => {
                sources(student.passes).map(|(name, text)| (name.to_owned(), text.into_bytes())).into()
            }
        };
        match system {
            System::Canvas => {
                let name = if student.team.is_empty() {
                    format!("{}{}", student.last, student.first)
                } else {
                    student.team.to_owned()
                };
                let name: String = name.chars().filter(|c| c.is_alphanumeric() || *c == '_').collect();
                let late = if is_late { "LATE_" } else { "" };
                let begin = format!("{}_{late}{}", name.to_lowercase(), student.id);
                if student.way == Way::TextOnly {
                    put(format!("{begin}_text.html"), b"<p>Not yet.</p>");
                }
                for (number, (file, bytes)) in files.iter().enumerate() {
                    // The second `raft.rs` of a student becomes `raft-1.rs`.
                    let again = if student.way == Way::Again { "-1.rs" } else { ".rs" };
                    let file = file.replace(".rs", again);
                    put(format!("{begin}_{}_{file}", 90_000 + place * 10 + number), bytes);
                }
            }
            System::Moodle | System::MoodleFlat => {
                let who = if student.team.is_empty() {
                    format!("{} {}_{}", student.first, student.last.replace('_', " "), student.id)
                } else {
                    // The number belongs to the group, and to another student too.
                    format!("{}_{}", student.team, students[0].id)
                };
                let behind = if system == System::Moodle { "/" } else { "_" };
                files.push(("onlinetext.html".to_owned(), b"<p>Here it is.</p>".into()));
                for (file, bytes) in files {
                    let kind = if file == "onlinetext.html" { "onlinetext" } else { "file" };
                    put(format!("{who}_assignsubmission_{kind}{behind}{file}"), &bytes);
                }
            }
            System::Blackboard => {
                let user = if student.team.is_empty() { &student.login } else { student.team };
                let day = if is_late { 2 } else { 1 };
                let begin = format!("Lab_2_{user}_attempt_2026-12-0{day}-10-11-12");
                put(format!("{begin}.txt"), b"Name: somebody\nComments:\nThere are no student comments.\n");
                for (file, bytes) in files {
                    put(format!("{begin}_{file}"), &bytes);
                }
                if student.way == Way::Again {
                    // An earlier attempt that passes no test.
                    let begin = format!("Lab_2_{user}_attempt_2026-11-30-10-11-12");
                    put(format!("{begin}.txt"), b"Name: somebody\n");
                    put(format!("{begin}_my_raft.zip"), &archive(0));
                }
            }
            System::Brightspace => {
                let begin = format!("{}-77 - {} {} - Dec", 270_000 + place, student.first, student.last);
                files.push(("notes - final.txt".to_owned(), b"Here it is.".into()));
                for (file, bytes) in files {
                    put(format!("{begin} {}, 2026 954 PM - {file}", if is_late { 2 } else { 1 }), &bytes);
                }
                if student.way == Way::Again {
                    put(format!("{begin} 1, 2026 1011 AM/my_raft.zip"), &archive(0));
                }
                put("index.html".to_owned(), b"<table></table>");
            }
            System::Gradescope => {
                files.push(("notes.txt".to_owned(), b"Here it is.".into()));
                for (file, bytes) in files {
                    put(format!("submission_{}/{file}", submission_id(student)), &bytes);
                }
                put("submission_metadata.yml".to_owned(), b"---");
            }
        }
    }
    let (roster, column) = roster(system, &students);
    Export { roster, column, cells }
}

/// Gradescope's number of a submission. It is another student's ID, and a team shares it.
fn submission_id(student: &Student) -> usize {
    if student.team.is_empty() { student.id + 1 } else { 4000 }
}

/// The gradebook in the form in which the system exports it.
fn roster(system: System, students: &[Student]) -> (String, &'static str) {
    let row = |student: &Student| {
        let Student { first, last, login, id, team, way, .. } = student;
        match system {
            System::Canvas => format!("\"{last}, {first}\",{id},{login},Section 1,{team},\n"),
            System::Moodle | System::MoodleFlat => {
                let day = if *way == Way::Late { "Wednesday, 2" } else { "Tuesday, 1" };
                format!(
                    "Participant {id},{first} {last},{login}@example.org,Submitted,{team},,3.00,\
                     \"{day} December 2026, 10:11 AM\",-\n"
                )
            }
            System::Blackboard => format!("\"{last}\",\"{first}\",\"{login}\",\"{team}\",\"\"\n"),
            System::Brightspace => format!("#0{id},#{login},{last},{first},{team},,#\n"),
            System::Gradescope if *way == Way::Nothing => {
                format!("{first},{last},{id},{login}@example.org,,3.0,Missing,,,\n")
            }
            System::Gradescope => {
                let (number, day) = (submission_id(student), if *way == Way::Late { 2 } else { 1 });
                let time = format!("2026-12-0{day} 17:22:13 -0500");
                format!("{first},{last},{id},{login}@example.org,1.0,3.0,Graded,{number},{time},00:00:00\n")
            }
        }
    };
    let (header, column) = match system {
        System::Canvas => (
            "Student,ID,SIS Login ID,Section,Team,Raft labs (77)\n,,,,,Manual Posting\n    Points Possible,,,,,3\n",
            "Raft labs (77)",
        ),
        System::Moodle | System::MoodleFlat => (
            "Identifier,Full name,Email address,Status,Group,Grade,Maximum Grade,Last modified (submission),\
             Last modified (grade)\n",
            "Grade",
        ),
        System::Blackboard => (
            "\"Last Name\",\"First Name\",\"Username\",\"Group\",\"Raft labs [Total Pts: 3 Score] |99\"\n",
            "Raft labs [Total Pts: 3 Score] |99",
        ),
        System::Brightspace => (
            "OrgDefinedId,Username,Last Name,First Name,Team,Raft labs Points Grade <Numeric MaxPoints:3>,\
             End-of-Line Indicator\n",
            "Raft labs Points Grade <Numeric MaxPoints:3>",
        ),
        System::Gradescope => (
            "First Name,Last Name,SID,Email,Total Score,Max Points,Status,Submission ID,Submission Time,\
             Lateness (H:M:S)\n",
            "raft labs",
        ),
    };
    (header.to_owned() + &students.iter().map(row).collect::<String>(), column)
}

impl Export {
    /// Compares a gradebook with the right grades and returns the mistakes.
    pub(super) fn mistakes(&self, gradebook: &str) -> Vec<String> {
        let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(gradebook.as_bytes());
        // Without `flexible`, the reader returns an error if rows differ in length.
        let rows: Vec<csv::StringRecord> = reader.records().map(|row| row.unwrap()).collect();
        let column = rows[0].iter().position(|cell| cell == self.column).unwrap();
        let cell = |key: &str| {
            let row = rows.iter().find(|row| row.iter().any(|cell| cell == key));
            row.map_or("no row", |row| &row[column]).to_owned()
        };
        let wrong = self.cells.iter().filter(|(key, right)| cell(key) != **right);
        wrong.map(|(key, right)| format!("{key} has {:?} instead of {right:?}", cell(key))).collect()
    }
}
