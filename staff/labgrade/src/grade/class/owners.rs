//! Finds the student or team of each submission in the roster.
//!
//! A name made by a course system identifies a student by the system's number and the full name, never by the
//! student's own file name. If the roster contains the numbers, both must match, because two students may
//! share a name, and a group may have the same number as a participant.
//!
//! Any other name, such as `alee.zip`, `lab-2-alee` or `raft-labs-team-rocket`, belongs to the student whose row alone contains a part of it.

use std::collections::{BTreeMap, BTreeSet};

use lab::course::labs::Package;

use super::super::unpack::ARCHIVES;
use super::entry::{Entry, Sender};
use super::roster::{Roster, Student, plain};

/// Words that occur in the names of many submissions, like the names of the graded crates. A login equal to one
/// of them counts only if it is the whole name, or follows the common beginning.
const WORDS: [&str; 4] = ["lab", "labs", "submission", "final"];

type Index<'a> = BTreeMap<&'a str, Vec<usize>>;

/// The roster, with the conventions found in the names of all submissions.
pub(super) struct Owners<'a> {
    roster: &'a Roster,
    /// The students, as indices into the roster, by every text in their rows, by team, and by the course
    /// system's number.
    by_text: Index<'a>,
    by_team: Index<'a>,
    by_id: Index<'a>,
    /// The common beginning of Blackboard's names, which is the title of the assignment.
    title: String,
    /// The common beginning of repository names, such as `raft-labs-`.
    repository: String,
}

impl<'a> Owners<'a> {
    pub(super) fn new(roster: &'a Roster, entries: &[&Entry]) -> Owners<'a> {
        let mut owners = Owners {
            roster,
            by_text: Index::new(),
            by_team: Index::new(),
            by_id: Index::new(),
            title: String::new(),
            repository: String::new(),
        };
        for (place, student) in roster.students.iter().enumerate() {
            student.names.iter().for_each(|name| owners.by_text.entry(name).or_default().push(place));
            student.teams.iter().for_each(|team| owners.by_team.entry(team).or_default().push(place));
        }
        if let Some(column) = owners.column_of_ids(entries) {
            for (place, student) in roster.students.iter().enumerate() {
                owners.by_id.entry(student.number_in(column)).or_default().push(place);
            }
        }
        let titles = entries.iter().filter_map(|entry| match &entry.sender {
            Sender::Blackboard { title_and_user } => Some(title_and_user.as_str()),
            _ => None,
        });
        owners.title = beginning(titles, '_');
        let repositories = entries.iter().filter_map(|entry| match &entry.sender {
            Sender::Unknown(name) => Some(stem(name)),
            _ => None,
        });
        let repository = beginning(repositories, '-');
        // `alee-1` and `alee-2` share a student's login, not an assignment's name.
        if owners.by_words(&repository).next().is_none() {
            owners.repository = repository;
        }
        owners
    }

    /// The students who handed in an entry, as indices into the roster. For a team these are all its members.
    /// Empty if the name matches no row or several.
    pub(super) fn of(&self, entry: &Entry) -> Vec<usize> {
        match &entry.sender {
            Sender::Canvas { name, id } => self.by_name_and_id(name, id, true),
            Sender::Moodle { name, id } => self.by_name_and_id(name, id, false),
            Sender::Blackboard { title_and_user } => self.by_end(title_and_user, '_', &self.title),
            Sender::Unknown(name) => {
                let name = stem(name);
                let rest = name.strip_prefix(&self.repository).filter(|_| !self.repository.is_empty());
                let owners = match (self.by_end(name, '-', &self.repository), rest) {
                    (owners, _) if !owners.is_empty() => owners,
                    // For example `alee-final` after the common beginning.
                    (_, Some(rest)) => self.by_start(rest),
                    (_, None) => self.by_words(name).take(1).collect(),
                };
                match owners[..] {
                    [owner] if self.names_another(rest.unwrap_or(name), owner) => Vec::new(),
                    _ => owners,
                }
            }
        }
    }

    /// Whether a name such as `alee-blee` also contains a student outside the owner's team.
    fn names_another(&self, name: &str, owner: usize) -> bool {
        let owner = &self.roster.students[owner];
        // The `lee` of `Amy Lee` may be another student's login.
        let words =
            name.split([' ', '-', '_']).filter(|it| !owner.names.iter().any(|own| own.contains(&plain(it))));
        let mut others = words.flat_map(|word| self.by_words(word));
        others.any(|other| self.roster.students[other].teams.is_disjoint(&owner.teams))
    }

    /// The students to whom a course system gives this name. `id` matters for hidden names: `Participant 12346`.
    fn named(&self, name: &str, id: &str) -> Vec<usize> {
        let name = plain(name);
        let hidden = format!("{name}{}", plain(id));
        let is_hidden =
            |place: &usize| !id.is_empty() && self.roster.students[*place].cells.contains(&hidden);
        let hidden = found(&self.by_text, &hidden).into_iter().filter(is_hidden);
        found(&self.by_text, &name).into_iter().chain(hidden).collect()
    }

    /// Finds the column whose numbers match those of the entries, for most students with the same name.
    /// Returns `None` if the roster comes from another system, or from another assignment in Moodle.
    fn column_of_ids(&self, entries: &[&Entry]) -> Option<usize> {
        let students = &self.roster.students;
        // The number of each entry, with the students who have its name.
        let mut named: Vec<(&str, Vec<usize>)> = Vec::new();
        for entry in entries {
            let (Sender::Canvas { name, id } | Sender::Moodle { name, id }) = &entry.sender else { continue };
            named.push((id, self.named(name, id)));
        }
        named.retain(|(_, places)| !places.is_empty());
        let agreeing = |column: usize| {
            let agrees = |(id, places): &&(&str, Vec<usize>)| {
                places.iter().any(|place| students[*place].number_in(column) == *id)
            };
            named.iter().filter(agrees).count()
        };
        let tells_apart = |column: &usize| {
            let numbers =
                students.iter().map(|student| student.number_in(*column)).filter(|it| !it.is_empty());
            numbers.clone().collect::<BTreeSet<_>>().len() == numbers.count()
        };
        let columns = 0..students.iter().map(|student| student.cells.len()).max().unwrap_or_default();
        let column = columns.rev().filter(tells_apart).max_by_key(|column| agreeing(*column));
        // If all entries come from groups, no name matches. Canvas's header is `ID` in every language.
        let is_canvas = entries.iter().any(|entry| matches!(entry.sender, Sender::Canvas { .. }));
        let header = self.roster.header.filter(|_| is_canvas).map(|row| &self.roster.table.rows[row]);
        let by_header = || header?.iter().position(|cell| cell == "ID").filter(|_| named.is_empty());
        column.filter(|column| agreeing(*column) * 2 > named.len()).or_else(by_header)
    }

    /// Finds the students of a submission by its name and number. Set `by_id_alone` for Canvas, which gives a
    /// group's file the ID of one member. Moodle gives it the group's number, which a student may have too.
    fn by_name_and_id(&self, name: &str, id: &str, by_id_alone: bool) -> Vec<usize> {
        let with_id = if id.is_empty() { Vec::new() } else { found(&self.by_id, id) };
        let named = self.named(name, id);
        if let [one] = with_id[..] {
            if named.contains(&one) || self.roster.students[one].is_behind_team(name) {
                return with_id;
            }
        }
        let team = found(&self.by_team, &plain(name));
        if !team.is_empty() {
            return team;
        }
        if by_id_alone && with_id.len() == 1 {
            return with_id;
        }
        // Canvas puts the surname first. A roster from elsewhere may put the first name first.
        let turned = |student: &Student| self.by_id.is_empty() && student.turned.contains(&plain(name));
        let named = match named.is_empty() && by_id_alone {
            true => (0..self.roster.students.len()).filter(|it| turned(&self.roster.students[*it])).collect(),
            false => named,
        };
        // A student with another number only has the same name.
        let without_id = found(&self.by_id, "");
        let named: Vec<usize> =
            named.into_iter().filter(|place| self.by_id.is_empty() || without_id.contains(place)).collect();
        if named.len() == 1 { named } else { Vec::new() }
    }

    /// Finds the owner by the end of a name, starting after any `sign`, and tries the longest end first. If
    /// the name starts with the common `beginning`, the shortest end tried is the whole rest of the name.
    fn by_end(&self, name: &str, sign: char, beginning: &str) -> Vec<usize> {
        let latest =
            if beginning.is_empty() || !name.starts_with(beginning) { None } else { Some(beginning.len()) };
        let ends = [0].into_iter().chain(name.match_indices(sign).map(|(at, _)| at + 1));
        for at in ends.filter(|at| latest.is_none_or(|latest| *at <= latest)) {
            let end = plain(&name[at..]);
            // A short number may count attempts.
            let is_certain = at == 0 || latest == Some(at);
            let team =
                if is_certain || is_identifying(&end) { found(&self.by_team, &end) } else { Vec::new() };
            if !team.is_empty() {
                // A column of partners has the logins of other students in place of the names of teams.
                return if self.known(&end).is_none_or(|student| team.contains(&student)) {
                    team
                } else {
                    Vec::new()
                };
            }
            if let Some(owner) = self.known(&end).filter(|_| is_certain || is_identifying(&end)) {
                return vec![owner];
            }
        }
        Vec::new()
    }

    /// Finds the owner by the start of a name, up to any sign, trying the longest start first.
    fn by_start(&self, name: &str) -> Vec<usize> {
        let starts = name.rmatch_indices([' ', '-', '_']).map(|(at, _)| plain(&name[..at]));
        starts
            .filter(|start| is_identifying(start))
            .find_map(|start| self.known(&start))
            .into_iter()
            .collect()
    }

    /// The students whom single words of the name identify.
    fn by_words(&self, name: &str) -> impl Iterator<Item = usize> {
        let parts = name.split('_').chain(name.split([' ', '-', '_'])).map(plain);
        parts.filter(|part| is_identifying(part)).filter_map(|part| self.known(&part))
    }

    /// The only student whose row contains this text.
    fn known(&self, name: &str) -> Option<usize> {
        let [one] = self.by_text.get(name)?[..] else { return None };
        is_long(name).then_some(one)
    }
}

fn found(index: &Index<'_>, text: &str) -> Vec<usize> {
    index.get(text).cloned().unwrap_or_default()
}

/// Whether a text is long enough to identify a student. Shorter texts occur in many names and rows by chance.
pub(super) fn is_long(name: &str) -> bool {
    name.chars().count() > if name.bytes().all(|it| it.is_ascii_digit()) { 3 } else { 1 }
}

/// Whether a part of a name can identify a student.
fn is_identifying(part: &str) -> bool {
    is_long(part)
        && !WORDS.contains(&part)
        && !Package::named(part).is_some_and(|it| it.written_in().is_graded())
}

impl Student {
    /// The number at the end of a cell, as in `Participant 12346`.
    fn number_in(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", |cell| cell.trim_start_matches(|c: char| !c.is_ascii_digit()))
    }

    /// Whether the name consists of a team's name and this student's, as in `Team 7-Amy Lee`. Moodle named
    /// team submissions this way until 4.0.
    fn is_behind_team(&self, name: &str) -> bool {
        name.match_indices('-').any(|(at, _)| self.names.contains(&plain(&name[at + 1..])))
    }
}

/// The name without endings such as `.zip`, `.tar.gz` and `.rs`.
fn stem(mut name: &str) -> &str {
    while let Some((before, ending)) = name.rsplit_once('.') {
        let ending = ending.to_lowercase();
        if !ARCHIVES.contains(&ending.as_str()) && !["rs", "git"].contains(&ending.as_str()) {
            break;
        }
        name = before;
    }
    name
}

/// The longest beginning that ends with `sign` and is common to most names. Empty if there is none.
fn beginning<'a>(names: impl Iterator<Item = &'a str>, sign: char) -> String {
    let names: BTreeSet<&str> = names.collect();
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for name in &names {
        for (at, _) in name.match_indices(sign) {
            *counts.entry(&name[..=at]).or_default() += 1;
        }
    }
    let common = counts.into_iter().filter(|(_, count)| *count > 1 && *count * 2 > names.len());
    common.map(|(beginning, _)| beginning).max_by_key(|it| it.len()).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::super::roster::tests::{canvas, moodle, roster};
    use super::*;

    /// The owners of all submissions of a class.
    fn owners(roster: &Roster, names: &[&str]) -> Vec<Vec<usize>> {
        let entries: Vec<_> = names.iter().map(|name| Entry::of(name, false)).collect();
        let entries: Vec<_> = entries.iter().collect();
        let owners = Owners::new(roster, &entries);
        entries.iter().map(|entry| owners.of(entry)).collect()
    }

    #[test]
    fn names_identify_students() {
        for (roster, names) in [
            (
                canvas(),
                [
                    "leeamy_LATE_1234_777_raft.zip",
                    "leebo_1235_778_raft-1.tar.gz",
                    "müllerzoë_1236_779_raft.rs",
                ],
            ),
            (
                moodle(),
                [
                    "Amy Lee_12346_assignsubmission_file_",
                    "Bo Lee_12347_assignsubmission_file_",
                    "Zoe\u{308} Mu\u{308}ller_1_x",
                ],
            ),
            (moodle(), ["alee.ZIP", "lab-2-blee", "zoe muller.7z"]),
            (roster(&["李雷", "韩梅梅", "bo"]), ["李雷.zip", "韩梅梅_2", "bo"]),
        ] {
            assert_eq!(owners(&roster, &names), [[0], [1], [2]], "{names:?}");
            for name in ["lee.zip", "raft.zip", "10_8_90", "Submitted", "x"] {
                assert_eq!(owners(&roster, &[name]), [[0; 0]; 1], "{name}");
            }
        }
        let german = roster(&["Kennung|Name", "TeilnehmerIn77123|Amy Lee"]);
        assert_eq!(owners(&german, &["Amy Lee_77123_assignsubmission_file_"]), [[0]]);
        assert_eq!(owners(&german, &["TeilnehmerIn_77123_assignsubmission_file"]), [[0]]);
    }

    /// Regression test: points went to the wrong student, because of the same first name or a login that
    /// occurred in the file's name.
    #[test]
    fn file_names_never_identify_students_in_exports() {
        let canvas = roster(&[
            "Student|ID|SIS Login ID|Section",
            "Lee, Amy|1001|alee|Raft",
            "Lee, Amy|1011|alee2|Raft",
            "Raft, Theo|1008|raft|Raft",
        ]);
        let names = [
            "leeamy_1001_50001_raft.rs",
            "leeamy_LATE_1011_50002_raft.rs",
            "strangerxan_1077_50020_my-raft.rs",
            "leeamy_1012_50003_alee.rs",
            // A student who has changed the name keeps the number.
            "novaktheo_1008_50004_x.rs",
        ];
        assert_eq!(owners(&canvas, &names), [vec![0], vec![1], vec![], vec![], vec![2]]);
        let moodle = roster(&["First name|Last name|ID number", "Amy|Lee|s1001", "Bo|Li|s1002"]);
        let names = ["Amy Zhu_12399_assignsubmission_file", "Bo Li_1001_assignsubmission_file", "amy.zip"];
        assert_eq!(owners(&moodle, &names), [vec![], vec![1], vec![]]);
    }

    #[test]
    fn canvas_names_fit_a_roster_with_first_names_first() {
        let list = roster(&["Name|Email", "Ana María García Márquez|a@x.org", "Bo Li|b@x.org"]);
        let names = ["garcíamárquezanamaría_1002_50003_x.rs", "libo_1005_50006_x.rs", "li_1006_50007_x.rs"];
        assert_eq!(owners(&list, &names), [vec![0], vec![1], vec![]]);
        // Two students have this name if the order of its parts is changed.
        let list = roster(&["Name|Email", "Bo Li Bo|b@x.org", "Li Bo Bo|l@x.org"]);
        assert_eq!(owners(&list, &["boboli_1005_50006_x.rs"]), [[0; 0]]);
    }

    #[test]
    fn ids_saved_as_decimals_are_recognised() {
        let ids = roster(&["Student|ID", "Lee, Amy|1001.0", "Lee, Amy|1011.0"]);
        assert_eq!(owners(&ids, &["leeamy_1011_50001_x.rs", "leeamy_1001_50002_x.rs"]), [[1], [0]]);
    }

    #[test]
    fn a_worksheet_of_another_assignment_has_other_numbers() {
        let names = ["Amy Lee_7_assignsubmission_file", "Bo Lee_8_assignsubmission_file"];
        assert_eq!(owners(&moodle(), &names), [[0], [1]]);
    }

    #[test]
    fn a_teams_submission_belongs_to_each_member() {
        let teams = roster(&[
            "Identifier|Full name|Username|Group",
            "Participant 41|Amy Lee|alee|Team Rocket",
            "Participant 42|Bo Novak|bnovak|Team Rocket",
            "Participant 43|Clara Odal|codal|Comet",
        ]);
        for (name, whose) in [
            // A group may have the same number as a participant.
            ("Team Rocket_43_assignsubmission_file", vec![0, 1]),
            ("Comet_41_assignsubmission_file", vec![2]),
            ("Default group_assignsubmission_file", vec![]),
            ("Other_43_assignsubmission_file", vec![]),
            // Moodle exported these names until 4.0, one for each member.
            ("Team Rocket-Bo Novak_42_assignsubmission_file_", vec![1]),
            ("Lab 2_Team Rocket_attempt_2026-12-01-10-11-12_raft.rs", vec![0, 1]),
            ("raft-labs-team-rocket", vec![0, 1]),
            ("comet.zip", vec![2]),
        ] {
            let all = [name, "Clara Odal_43_assignsubmission_file"];
            assert_eq!(owners(&teams, &all), [whose, vec![2]], "{name}");
        }
        let canvas = roster(&["Student|ID|Team", "Lee, Amy|1001|A", "Li, Bo|1002|A", "Wu, Cy|1003|"]);
        assert_eq!(
            owners(&canvas, &["a_1002_50001_raft.rs", "solo_1003_50001_raft.rs"]),
            [vec![0, 1], vec![2]]
        );
    }

    /// Regression test: one of the two students got the points, and the other had "handed in nothing".
    #[test]
    fn a_name_with_two_students_belongs_to_neither() {
        let rows = ["Name|Login|Team", "Amy Lee|alee|1", "Bo Li|bli|1", "Cy Wu|cwu|", "Di Lee|lee|"];
        for (name, whose) in [
            ("alee_cwu.zip", vec![]),
            ("alee-cwu", vec![]),
            ("alee_bli.zip", vec![0]),
            ("amy lee.zip", vec![0]),
        ] {
            assert_eq!(owners(&roster(&rows), &[name]), [whose], "{name}");
        }
    }

    /// Regression test: the two students got each other's grades.
    #[test]
    fn a_team_with_the_login_of_a_stranger_is_not_the_owner() {
        let partners = roster(&["Login|Team", "amy|bob", "bob|amy"]);
        assert_eq!(owners(&partners, &["amy", "bob"]), [[0], [1]]);
    }

    #[test]
    fn the_common_beginning_of_names_identifies_no_student() {
        let logins = roster(&["Name|Login", "Theo Raft|raft", "Amy Lee|lee", "Cy Wu|c_wu"]);
        let names = ["raft-labs-raft", "raft-labs-lee", "raft-labs-xan", "raft-labs-ann-lee"];
        assert_eq!(owners(&logins, &names), [vec![0], vec![1], vec![], vec![]]);
        let names = ["lab-2-lee-final.zip", "lab-2-c_wu my raft.zip", "lab-2-ann-lee.zip"];
        assert_eq!(owners(&logins, &names), [vec![1], vec![2], vec![]]);
        assert_eq!(owners(&logins, &["my-raft.zip", "raft lab 2.zip"]), [[0; 0]; 2]);
        assert_eq!(owners(&logins, &["lee-1.zip", "lee-2.zip"]), [[1], [1]]);
        let time = "attempt_2026-12-01-10-11-12_raft.rs";
        let names =
            ["Lab_2_c_wu", "Lab_2_lee", "Lab_2_ann_lee", "Lab_2_raft"].map(|name| format!("{name}_{time}"));
        let names = names.each_ref().map(String::as_str);
        assert_eq!(owners(&logins, &names), [vec![2], vec![1], vec![], vec![0]]);
    }
}
