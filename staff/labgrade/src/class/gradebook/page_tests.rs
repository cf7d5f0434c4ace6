//! Reads the examples in the tables of `docs/staff/roster.md`, and tries each.

use super::{Class, Member};
use crate::class::deadlines::late::tests::deadline;
use crate::class::roster::RosterArgs;
use crate::class::roster::tests::{roster, roster_with};

/// The texts in backquotes in one column of the first table below a heading.
fn examples(heading: &str, column: usize) -> Vec<String> {
    let page =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/staff/roster.md")).unwrap();
    let lines = page.lines().skip_while(|line| !line.ends_with(&format!("# {heading}")));
    let rows = lines.skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    let cells = rows.map(|row| row.split('|').nth(column + 1).unwrap());
    let examples =
        Vec::from_iter(cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(str::to_owned));
    assert!(examples.len() > 3, "{heading}: {examples:?}");
    examples
}

#[test]
fn each_name_of_a_submission_finds_its_student() {
    for name in examples("Finding a student", 0) {
        let roster = roster(&[
            "Name|ID|Identifier|Login|Submission ID",
            "Bo Li|1002|Participant 12346|bli|778",
            "Amy Lee|1001|Participant 12345|alee|777",
        ]);
        let class = Class::new(vec![Member::new(&name, None)], Some(roster), None).unwrap();
        assert_eq!(class.members[0].students, [1], "{name}");
    }
}

/// Amy's submission, if the roster has this cell for her. The deadline is 2026-12-01 23:59.
fn with_cell(title: &str, cell: &str, set: impl FnOnce(&mut RosterArgs)) -> Member {
    let roster = roster_with(&[&format!("Login|{title}"), &format!("amy|{cell}")], set).unwrap();
    let class = Class::new(vec![Member::new("amy", None)], Some(roster), Some(deadline(1.0, None)));
    class.unwrap_or_else(|error| panic!("{error}")).members.remove(0)
}

#[test]
fn each_time_is_read() {
    for cell in examples("Times in the roster", 1) {
        let time = with_cell("Sent", &cell, |options| options.times = Some("Sent".into())).listed;
        let right = match &*cell {
            "-" => "",
            "27-Dec-26" => "2026-12-27 23:59",
            _ if cell.contains("p. m.") || cell.contains("下午") => "2026-12-27 22:00",
            _ => "2026-12-27 10:00",
        };
        assert_eq!(
            time.map_or(String::new(), |it| it.local().strftime("%F %R").to_string()),
            right,
            "{cell}"
        );
    }
}

#[test]
fn each_extension_is_read() {
    let ends = examples("Extensions", 0).into_iter().map(|cell| {
        with_cell("Extension", &cell, |_| {}).deadline.unwrap().due.local().strftime("%d %R").to_string()
    });
    assert_eq!(
        Vec::from_iter(ends),
        ["03 23:59", "03 23:59", "03 11:59", "08 23:59", "29 23:59", "29 12:00"]
    );
}
