//! Reads the names that course systems give to exported files: the student, the time, and the student's own
//! name for the file.
//!
//! | system | names | source |
//! |---|---|---|
//! | Canvas | `leeamy_LATE_1001_50001_raft-1.rs`, `leeamy_1001_text.html`, `anon_x7Yb2_50001_raft.rs` | `lib/content_zipper.rb` |
//! | Moodle | `Amy Lee_12345_assignsubmission_file`, or without folders `..._file_raft.rs`; `Team 7_88_assignsubmission_file` | `mod/assign/classes/downloader.php` |
//! | Moodle until 4.0 | `Team 7-Amy Lee_12345_assignsubmission_file_` | `mod/assign/locallib.php` |
//! | Blackboard | `Lab 2B_alee_attempt_2026-12-01-10-11-12_raft.rs`, and a `.txt` with the student's comment | "Assignment File Download" |
//! | Brightspace | `271836-442356 - Amy Lee - Dec 1, 2026 1011 AM`, or without folders `... AM - raft.rs` | downloads that teachers have published |
//!
//! Canvas and Moodle export only the last attempt. The others can export all of them.

use jiff::civil::DateTime;

/// A file or directory in the directory of a class.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ExportEntry {
    pub(crate) sender: Sender,
    /// The time of the attempt, in the time zone of the course system. Blackboard and Brightspace have it in the name.
    pub(crate) handed_in: Option<DateTime>,
    /// Canvas's mark `LATE`.
    pub(crate) is_late: bool,
    /// The student's own name for the file. `None` for a directory, and for a name in no known form.
    pub(crate) file: Option<String>,
    /// The student's comment or online text, which the course system exports beside the files.
    pub(super) is_comment: bool,
}

/// The sender of an entry, according to its name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sender {
    /// The name has the surname first, in lower case, without spaces and punctuation. For a group it is the
    /// group's name, with the ID of one member.
    Canvas { name: String, id: String },
    /// A student's full name and participant number, or a group's name and number.
    Moodle { name: String, id: String },
    /// The assignment's title, `_`, and a username or a group's name. Each part may contain `_` too.
    Blackboard { title_and_user: String },
    /// The full name, with the system's own numbers and the time as it is written.
    Brightspace { name: String, attempt: String },
    /// The whole name, if it does not come from a course system.
    Unknown(String),
}

impl Sender {
    /// The part of the entry's name that has the student in it.
    pub(crate) fn name(&self) -> &str {
        match self {
            Sender::Canvas { name, .. } | Sender::Moodle { name, .. } | Sender::Brightspace { name, .. } => {
                name
            }
            Sender::Blackboard { title_and_user: name } | Sender::Unknown(name) => name,
        }
    }
}

impl ExportEntry {
    pub(crate) fn of(name: &str, is_directory: bool) -> ExportEntry {
        let known = [brightspace, canvas, moodle, blackboard].into_iter().find_map(|system| system(name));
        let mut entry = known.unwrap_or(ExportEntry {
            sender: Sender::Unknown(name.to_owned()),
            handed_in: None,
            is_late: false,
            file: None,
            is_comment: false,
        });
        if is_directory {
            entry.file = None;
        }
        entry
    }
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit())
}

/// `name_[LATE_]userid_fileid_filename`. The first number is the user's ID, since Canvas removes `_12_` from names.
fn canvas(name: &str) -> Option<ExportEntry> {
    let parts: Vec<&str> = name.split('_').collect();
    let anonymous = parts.iter().take(2).position(|part| *part == "anon").map(|place| place + 1);
    let user = anonymous.or_else(|| parts.iter().position(|part| is_number(part)))?;
    let (before, id) = (&parts[..user], parts.get(user)?);
    let (file, is_comment) = match &parts[user + 1..] {
        ["text.html" | "link.html"] => (None, true),
        [file, called @ ..] if is_number(file) && !called.is_empty() => (Some(called.join("_")), false),
        _ => return None,
    };
    let is_late = before.contains(&"LATE");
    let name: String = before.iter().filter(|part| !matches!(**part, "LATE" | "anon")).copied().collect();
    let is_cleaned =
        name.chars().all(|c| c.is_alphanumeric() || unicode_normalization::char::is_combining_mark(c));
    if !is_cleaned || (name.is_empty() && anonymous.is_none()) {
        return None;
    }
    let sender = Sender::Canvas { name, id: (*id).to_owned() };
    Some(ExportEntry { sender, handed_in: None, is_late, file, is_comment })
}

/// `name_number_assignsubmission_kind`, followed by nothing, `_`, or `_filename`.
fn moodle(name: &str) -> Option<ExportEntry> {
    let (who, what) = name.split_once("_assignsubmission_")?;
    let (kind, called) = what.split_once('_').unwrap_or((what, ""));
    // Moodle's default group has no number.
    let (name, id) = who.rsplit_once('_').filter(|(_, id)| is_number(id)).unwrap_or((who, ""));
    Some(ExportEntry {
        sender: Sender::Moodle { name: name.to_owned(), id: id.to_owned() },
        handed_in: None,
        is_late: false,
        file: (!called.is_empty()).then(|| called.to_owned()),
        is_comment: kind != "file",
    })
}

/// `title_user_attempt_time`, followed by `.txt` or `_filename`.
fn blackboard(name: &str) -> Option<ExportEntry> {
    const TIME: &str = "2026-12-01-10-11-12";
    let (title_and_user, after) = name.rsplit_once("_attempt_")?;
    let (time, rest) = after.split_at_checked(TIME.len())?;
    let handed_in = DateTime::strptime("%Y-%m-%d-%H-%M-%S", time).ok()?;
    Some(ExportEntry {
        sender: Sender::Blackboard { title_and_user: title_and_user.to_owned() },
        handed_in: Some(handed_in),
        is_late: false,
        file: rest.strip_prefix('_').map(str::to_owned),
        is_comment: rest == ".txt",
    })
}

/// `user-assignment - name - time`, followed by nothing or ` - filename`. Only an English time is read.
fn brightspace(name: &str) -> Option<ExportEntry> {
    let parts: Vec<&str> = name.split(" - ").collect();
    parts[0].split_once('-').filter(|(user, assignment)| is_number(user) && is_number(assignment))?;
    let has_year =
        |part: &str| part.split([' ', ',']).any(|it| it.len() == 4 && it.starts_with("20") && is_number(it));
    let at = (2..parts.len()).find(|at| has_year(parts[*at]))?;
    let time = || {
        let [month, day, year, clock, half] = Vec::from_iter(parts[at].split_whitespace())[..] else {
            return None;
        };
        DateTime::strptime("%b %d, %Y %I%M %p", format!("{month} {day} {year} {clock:0>4} {half}")).ok()
    };
    Some(ExportEntry {
        sender: Sender::Brightspace {
            name: parts[1..at].join(" - "),
            attempt: format!("{} {}", parts[0], parts[at]),
        },
        handed_in: time(),
        is_late: false,
        file: (at + 1 < parts.len()).then(|| parts[at + 1..].join(" - ")),
        is_comment: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(name: &str) -> ExportEntry {
        ExportEntry::of(name, false)
    }

    #[test]
    fn canvas_names_contain_name_id_lateness_and_file() {
        let canvas = |name: &str, id: &str| Sender::Canvas { name: name.to_owned(), id: id.to_owned() };
        for (name, sender, is_late, called) in [
            ("leeamy_1001_50001_raft-1.rs", canvas("leeamy", "1001"), false, Some("raft-1.rs")),
            ("müllerzoé_LATE_1009_50010_my_raft.zip", canvas("müllerzoé", "1009"), true, Some("my_raft.zip")),
            ("王小明_1004_50005_12_3.rs", canvas("王小明", "1004"), false, Some("12_3.rs")),
            // A name may contain `_`.
            ("lee_amy_1001_50001_raft.rs", canvas("leeamy", "1001"), false, Some("raft.rs")),
            ("leeamy_1001_text.html", canvas("leeamy", "1001"), false, None),
            ("LATE_anon_x7Yb2_50001_raft.rs", canvas("", "x7Yb2"), true, Some("raft.rs")),
        ] {
            let entry = file(name);
            assert_eq!(
                (entry.sender, entry.is_late, entry.file.as_deref()),
                (sender, is_late, called),
                "{name}"
            );
        }
        assert!(file("leeamy_1001_text.html").is_comment);
        for name in ["fay_77_raft.rs", "lab-2_1_2_raft.rs", "1001_50001_raft.rs", "amy_1001_50001", "amy.zip"]
        {
            assert_eq!(file(name).sender, Sender::Unknown(name.to_owned()));
        }
    }

    #[test]
    fn moodle_names_contain_name_and_number() {
        let moodle = |name: &str, id: &str| Sender::Moodle { name: name.to_owned(), id: id.to_owned() };
        for (name, sender, called, is_comment) in [
            ("Amy Lee_12345_assignsubmission_file", moodle("Amy Lee", "12345"), None, false),
            ("Amy Lee_12345_assignsubmission_file_", moodle("Amy Lee", "12345"), None, false),
            (
                "Amy Lee_12345_assignsubmission_file_my_raft.rs",
                moodle("Amy Lee", "12345"),
                Some("my_raft.rs"),
                false,
            ),
            (
                "Amy Lee_12345_assignsubmission_onlinetext_onlinetext.html",
                moodle("Amy Lee", "12345"),
                Some("onlinetext.html"),
                true,
            ),
            ("Default group_assignsubmission_file", moodle("Default group", ""), None, false),
        ] {
            let entry = file(name);
            assert_eq!(
                (entry.sender, entry.file.as_deref(), entry.is_comment),
                (sender, called, is_comment),
                "{name}"
            );
        }
    }

    #[test]
    fn brightspace_names_contain_the_time() {
        for (clock, time) in [("1011 AM", "10:11"), ("905 PM", "21:05"), ("1205 AM", "00:05")] {
            let entry = file(&format!("271836-442356 - Amy Lee - Dec 1, 2026 {clock} - raft.rs"));
            assert_eq!(entry.handed_in.unwrap().to_string(), format!("2026-12-01T{time}:00"));
        }
    }

    #[test]
    fn blackboard_names_contain_the_time() {
        let first = file("Lab_2B_alee_attempt_2026-12-01-10-11-12_raft.rs");
        assert_eq!(first.sender, Sender::Blackboard { title_and_user: "Lab_2B_alee".into() });
        assert_eq!(first.handed_in.unwrap().to_string(), "2026-12-01T10:11:12");
        assert_eq!(first.file.as_deref(), Some("raft.rs"));
        let comment = file("Lab_2B_alee_attempt_2026-12-01-10-11-12.txt");
        assert!(comment.is_comment && (comment.sender, comment.handed_in) == (first.sender, first.handed_in));
        assert_eq!(file("my_attempt_2.rs").sender, Sender::Unknown("my_attempt_2.rs".into()));
    }
}
