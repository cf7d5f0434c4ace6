//! The roster: a table with a row for each student, usually the gradebook that a course system exports.
//!
//! Column names depend on the system and its language, so a student is found by the contents of any column.
//! Only the columns with a special meaning are found by their headers.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use unicode_normalization::UnicodeNormalization as _;

use super::super::table::{self, Table};
use super::columns::{self, EXTENSIONS, FIRST_NAMES, LAST_NAMES, TEAMS, TIMES};
use super::dates::Order;
use super::lengths::Unit;
use super::scale::parse_maximum;

/// The roster, the rules for grades in it, and the reports to hand back.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct RosterArgs {
    /// A table of all students, preferably the gradebook exported from Canvas, Moodle or Blackboard. The
    /// report then lists students without a submission, and gradebook.csv is the same table with grades,
    /// ready to import
    #[arg(long, value_name = "FILE")]
    roster: Option<PathBuf>,
    /// The roster's column for grades [default: the one with the title of the policy's assignment, or Grade,
    /// or a new one]
    #[arg(long, value_name = "NAME", requires = "roster")]
    pub(super) column: Option<String>,
    /// The roster's column for the team of each student [default: Team or Group, in several languages]
    #[arg(long, value_name = "NAME", requires = "roster")]
    pub(super) teams: Option<String>,
    /// The roster's column with the time of each submission [default: Moodle's "Last modified (submission)"]
    #[arg(long, value_name = "NAME", requires = "roster")]
    pub(super) times: Option<String>,
    /// The roster's column with extensions, each a number of days or a new deadline [default: Extension, or
    /// Moodle's "Due date"]
    #[arg(long, value_name = "NAME", requires = "roster")]
    pub(super) extensions: Option<String>,
    /// The unit of extensions that are bare numbers [default: the one in the column's title, or days]
    #[arg(long, value_name = "UNIT", requires = "roster")]
    pub(super) extension_unit: Option<Unit>,
    /// Scale the grades, so that full marks give the maximum that the roster has for the assignment
    #[arg(long, requires = "roster")]
    pub(super) scale: bool,
    /// Scale the grades, so that full marks give this number
    #[arg(long, value_name = "MAX", requires = "roster", conflicts_with = "scale")]
    #[arg(value_parser = parse_maximum)]
    pub(super) scale_to: Option<f64>,
    /// The order of the numbers in the roster's dates, if the dates themselves do not show it
    #[arg(long, value_name = "ORDER", requires = "roster")]
    pub(super) date_order: Option<Order>,
    /// Which submission counts if a student has several
    #[arg(long, value_name = "RULE", default_value = "best", requires = "roster")]
    pub(super) counts: Rule,
    /// The directory for reports to students: a folder for each submission that counts, without hidden tests
    /// and secret seeds
    #[arg(long, value_name = "DIR")]
    pub(in super::super) hand_back: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Rule {
    /// The submission with the most points
    #[default]
    Best,
    /// The last submission that contains Rust code, by the time in its name, or else by name
    Last,
}

pub(in super::super) struct Roster {
    pub(super) table: Table,
    /// The index of the row with the column names.
    pub(super) header: Option<usize>,
    pub(super) students: Vec<Student>,
    /// The columns with teams, with the times of submissions, and with extensions.
    pub(super) teams: Option<usize>,
    pub(super) times: Option<usize>,
    pub(super) extensions: Option<usize>,
    pub(super) options: RosterArgs,
}

/// A row of the roster. All texts except `called` have been normalised by [`plain`].
#[derive(Debug)]
pub(super) struct Student {
    pub(super) row: usize,
    /// The name to display.
    pub(super) called: String,
    /// The contents of each column. Empty for a first or last name, which does not identify a student alone.
    pub(super) cells: Vec<String>,
    /// The cells, the full name in both orders, and the login in an email address.
    pub(super) names: BTreeSet<String>,
    /// Each cell with several words, with the last words moved to the front, as in `leeamy`.
    pub(super) turned: BTreeSet<String>,
    pub(super) teams: BTreeSet<String>,
}

impl RosterArgs {
    pub(in super::super) fn is_at(&self, path: &Path) -> bool {
        let roster = self.roster.as_ref().and_then(|roster| roster.canonicalize().ok());
        roster.is_some_and(|roster| path.canonicalize().is_ok_and(|path| path == roster))
    }

    /// Returns an error if the reports for students would be among the staff's files in `out`.
    pub(in super::super) fn check_hand_back(&self, out: &Path) -> io::Result<()> {
        match &self.hand_back {
            Some(to) if std::path::absolute(to)? == std::path::absolute(out)? => Err(io::Error::other(
                "--hand-back needs another directory than --out, which holds files for the staff",
            )),
            _ => Ok(()),
        }
    }

    /// An error that names the roster's file.
    fn error(&self, why: &str) -> io::Error {
        io::Error::other(format!("{}: {why}", self.roster.as_deref().unwrap_or(Path::new("")).display()))
    }

    pub(in super::super) fn read(&self) -> io::Result<Option<Roster>> {
        self.roster.as_ref().map(|path| Roster::of(table::read(path)?, self.clone())).transpose()
    }
}

/// The letters and digits of a text, in lower case and without accents. Course systems drop different punctuation from names.
pub(super) fn plain(text: &str) -> String {
    text.nfkd().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Whether a row contains column names rather than a student. An example is `Email` in a column in which all
/// other cells contain `@`.
fn is_header(row: &[String], others: &[Vec<String>]) -> bool {
    const KNOWN: &str = "student name fullname firstname lastname surname email emailaddress id \
         identifier login username";
    let tells = |cell: &str| cell.contains('@') || cell.bytes().any(|it| it.is_ascii_digit());
    let differs = |(place, cell): (usize, &String)| {
        let below = others.iter().filter(|other| other.get(place).is_some_and(|cell| tells(cell))).count();
        !tells(cell) && below > others.len() / 2
    };
    row.iter().any(|cell| KNOWN.split(' ').any(|known| plain(cell) == known))
        || row.iter().enumerate().any(differs)
}

impl Roster {
    /// Returns an error unless each option names exactly one column.
    pub(super) fn of(table: Table, options: RosterArgs) -> io::Result<Roster> {
        let rows = &table.rows;
        // There may be a title above the table.
        let widest = rows.iter().map(Vec::len).max().unwrap_or_default();
        let first = rows.iter().position(|row| {
            row.len() == widest && row.iter().filter(|it| !it.is_empty()).count() * 2 > widest
        });
        let first = first.unwrap_or_default();
        let header = {
            // An option that names a column shows that there is a header.
            let named = [&options.column, &options.teams, &options.times, &options.extensions];
            let is_named =
                |cell: &String| named.iter().copied().flatten().any(|name| plain(name) == plain(cell));
            (rows[first].iter().any(is_named) || is_header(&rows[first], &rows[first + 1..])).then_some(first)
        };
        let titles = header.map_or(&[][..], |row| &rows[row]);
        let column = |known: &str| titles.iter().position(|title| columns::is_one_of(known, title));
        let halves = column(FIRST_NAMES).zip(column(LAST_NAMES));
        let find = |option, name: &Option<String>, known| {
            columns::find(titles, (option, name.as_deref()), known).map_err(|why| options.error(&why))
        };
        let teams = find("--teams", &options.teams, TEAMS)?;
        let times = find("--times", &options.times, TIMES)?;
        let extensions = find("--extensions", &options.extensions, EXTENSIONS)?;
        let is_student = |row: &Vec<String>| {
            // Skip Canvas's rows about assignments, and its test student.
            let first = row[0].trim();
            let about = |cell: &String| cell.trim().is_empty() || cell.trim().starts_with("Manual Posting");
            !(is_points_possible(row) || first == "Student, Test" || row.iter().all(about))
        };
        let students =
            (header.map_or(first, |header| header + 1)..rows.len()).filter(|row| is_student(&rows[*row]));
        let students = students.map(|row| Student::of(row, &rows[row], halves, teams)).collect();
        Ok(Roster { header, students, table, teams, times, extensions, options })
    }

    /// The titles of the columns. Empty if the roster has none.
    pub(super) fn header(&self) -> &[String] {
        self.header.map_or(&[], |row| &self.table.rows[row])
    }

    pub(super) fn cell(&self, student: usize, column: usize) -> &str {
        self.table.rows[self.students[student].row].get(column).map_or("", |cell| cell.trim())
    }

    pub(super) fn error(&self, why: &str) -> io::Error {
        self.options.error(why)
    }

    /// An error about a student's cell. `why` continues a sentence that begins with the cell.
    pub(super) fn error_in(&self, student: usize, column: usize, why: &str) -> io::Error {
        let row = self.table.number_of(self.students[student].row);
        let (title, cell) = (&self.header()[column], self.cell(student, column));
        self.error(&format!("row {row}, column {title:?}: {cell:?} {why}"))
    }
}

/// Whether this is Canvas's row with the maximum of each assignment.
pub(super) fn is_points_possible(row: &[String]) -> bool {
    let first = row.iter().find(|cell| cell.contains(char::is_alphabetic) && *cell != "(read only)");
    first.is_some_and(|cell| plain(cell).starts_with("pointspossible"))
}

/// Restores a whole number that a program has saved as `1001.0`.
fn without_point(cell: &str) -> &str {
    let number = cell.strip_suffix(".0").filter(|it| it.bytes().all(|it| it.is_ascii_digit()));
    number.filter(|it| !it.is_empty()).unwrap_or(cell)
}

/// The texts by which a cell may identify a student.
pub(super) fn names_in(cell: &str) -> impl Iterator<Item = String> {
    let cell = without_point(cell);
    let login = cell.split_once('@').map(|(login, _)| plain(login));
    // For names such as `Participant 12346`, in any language.
    let number = cell.chars().skip_while(|c| !c.is_ascii_digit()).collect();
    let turned = cell.split_once(',').map(|(surname, name)| plain(name) + &plain(surname));
    [plain(cell), number].into_iter().chain(login).chain(turned)
}

impl Student {
    /// `halves` are the columns of first and last names. `teams` is the column with teams.
    fn of(row: usize, cells: &[String], halves: Option<(usize, usize)>, teams: Option<usize>) -> Student {
        let cells: Vec<&str> = cells.iter().map(|cell| without_point(cell.trim())).collect();
        let cell = |place: usize| cells.get(place).copied().unwrap_or_default();
        let both = halves.map(|(first, last)| [cell(first), cell(last)]);
        let is_half = |place: usize| halves.is_some_and(|(first, last)| place == first || place == last);
        let is_name = |cell: &&&str| {
            !cell.trim().is_empty() && !cell.contains(|c: char| c == '@' || c.is_ascii_digit())
        };
        let called = both.map(|both| both.join(" ").trim().to_owned()).filter(|name| !name.is_empty());
        // Otherwise use the first cell without digits and `@`.
        let called = called.or_else(|| Some(cells.iter().find(is_name).or(cells.first())?.to_string()));
        let of_teams =
            teams.map_or("", cell).split([',', ';']).map(plain).filter(|team| !team.is_empty()).collect();
        let mut names = BTreeSet::new();
        let whole = cells.iter().enumerate().filter(|(place, _)| !is_half(*place) && teams != Some(*place));
        names.extend(whole.flat_map(|(_, cell)| names_in(cell)));
        // Without known headers, two neighbouring cells may be the first and last name.
        let pairs = cells.windows(2).map(|pair| [pair[0], pair[1]]);
        let pairs = pairs.filter(|pair| halves.is_none() && pair.iter().all(|cell| !cell.trim().is_empty()));
        for [one, other] in pairs.chain(both) {
            let [one, other] = [plain(one), plain(other)];
            names.extend([format!("{one}{other}"), format!("{other}{one}")]);
        }
        names.remove("");
        let turns = |cell: &&str| {
            let ends = cell.match_indices(' ').map(|(at, _)| plain(&cell[at..]) + &plain(&cell[..at]));
            ends.collect::<Vec<_>>()
        };
        let turned = cells.iter().flat_map(turns).collect();
        let plain_cells = cells
            .iter()
            .enumerate()
            .map(|(place, cell)| if is_half(place) { String::new() } else { plain(cell) });
        let called = called.unwrap_or_default();
        Student { row, called, cells: plain_cells.collect(), names, turned, teams: of_teams }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The roster with these rows, whose cells are separated by `|`.
    pub(in super::super) fn roster(rows: &[&str]) -> Roster {
        roster_with(rows, |_| {}).unwrap()
    }

    pub(in super::super) fn roster_with(
        rows: &[&str],
        set: impl FnOnce(&mut RosterArgs),
    ) -> io::Result<Roster> {
        let mut options = RosterArgs { roster: Some("roster.csv".into()), ..RosterArgs::default() };
        set(&mut options);
        Roster::of(table(rows), options)
    }

    fn table(rows: &[&str]) -> Table {
        let cells = |row: &&str| row.split('|').map(str::to_owned).collect();
        rows.iter().map(cells).collect::<Vec<Vec<String>>>().into()
    }

    /// A gradebook as Canvas exports it.
    pub(in super::super) fn canvas() -> Roster {
        roster(&[
            "Student|ID|SIS User ID|SIS Login ID|Section|Essay (7)|Lab 2B (8)|Final Score",
            "    Points Possible|||||10|8|(read only)",
            "Lee, Amy|1234|s01|alee|B|9||90",
            "Lee, Bo|1235|s02|blee|B|||",
            "Müller, Zoë|1236|s03|zmuller|B|8|7|",
            "Student, Test|1299||x1|B|||",
        ])
    }

    pub(in super::super) fn moodle() -> Roster {
        roster(&[
            "Identifier|Full name|Email address|Status|Grade|Maximum Grade|Last modified (grade)",
            "Participant 12346|Amy Lee|alee@example.org|Submitted||8|-",
            "Participant 12347|Bo Lee|blee@example.org|Submitted||8|-",
            "Participant 12348|Zoë Müller|zm@example.org|No submission|3|8|-",
        ])
    }

    #[test]
    fn headers_are_recognised_in_any_language() {
        let german = roster(&["Praktikum 2|", "Kennung|Vollständiger Name", "TeilnehmerIn77123|Amy Lee"]);
        assert_eq!((german.header, german.students[0].row), (Some(1), 2));
        assert_eq!(roster(&["amy", "bob"]).students.len(), 2);
        assert_eq!(roster(&["amy|Amy Lee", "bob|Bob Lee"]).students.len(), 2);
        assert_eq!((canvas().students.len(), moodle().students.len()), (3, 3));
        assert_eq!(roster(&["Lab (7)|Student", "10|Points\u{a0}Possible", "|Amy"]).students.len(), 1);
    }

    #[test]
    fn a_first_name_alone_does_not_identify_a_student() {
        let halves = roster(&["Vorname|Nachname|ID", "Amy|Lee|s1001"]);
        let student = &halves.students[0];
        assert_eq!(student.called, "Amy Lee");
        assert!(student.names.contains("amylee") && student.names.contains("leeamy"));
        assert!(!student.names.contains("amy") && !student.names.contains("lee"));
        // Without a column for last names, this column contains full names.
        assert!(roster(&["Nombre|ID", "Amy|s1001"]).students[0].names.contains("amy"));
    }

    #[test]
    fn the_column_of_teams_is_found_by_its_header_or_by_the_option() {
        let rows = ["Name|Gruppe|Pair", "Amy|A 1; B|7"];
        let teams = |name: Option<&str>| {
            let roster = roster_with(&rows, |options| options.teams = name.map(str::to_owned));
            roster.map(|roster| roster.students[0].teams.clone())
        };
        assert_eq!(teams(None).unwrap(), ["a1".to_owned(), "b".into()].into());
        assert_eq!(teams(Some("pair")).unwrap(), ["7".to_owned()].into());
        let error = teams(Some("Crew")).unwrap_err().to_string();
        assert_eq!(error, "roster.csv: the roster has no column \"Crew\", but Name, Gruppe, Pair");
    }
}
