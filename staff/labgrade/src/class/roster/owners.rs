//! Finds the student or team of each submission in the roster.
//!
//! A name made by a course system identifies a student by the system's number and the full name, never by the
//! student's own file name. If the roster contains the numbers, both must match, because two students may
//! share a name, and a group may have the same number as a participant.
//!
//! Any other name, such as `alee.zip`, `lab-2-alee` or `raft-labs-team-rocket`, belongs to the only student
//! whose key is a part of it.

use std::collections::{BTreeMap, BTreeSet};

use lab_core::course::labs::Package;

use super::columns::is_one_of;
use super::entry::{ExportEntry, Sender};
use super::identity::{Key, without_point};
use super::{Roster, plain};
use crate::intake::unpack::ARCHIVES;

/// Words that occur in the names of many submissions, like the names of the graded crates. A login equal to one
/// of them counts only if it is the whole name, or follows the common beginning.
const WORDS: [&str; 4] = ["lab", "labs", "submission", "final"];

type Index = BTreeMap<String, Vec<usize>>;

/// The roster, with the conventions found in the names of all submissions.
pub(crate) struct Owners<'a> {
    roster: &'a Roster,
    /// The texts of each student's keys.
    names: Vec<BTreeSet<String>>,
    /// The students, as indices into the roster, by each of these texts, by team, by the course system's
    /// number, and by Gradescope's number of their submission.
    by_text: Index,
    by_team: Index,
    by_id: Index,
    by_submission: Index,
    /// The students by each name with its last words moved to the front, as in `leeamy`.
    by_turned: Index,
    /// The columns of the two numbers.
    ids: Option<usize>,
    submissions: Option<usize>,
    /// The common beginning of Blackboard's names, which is the title of the assignment.
    title: String,
    /// The common beginning of repository names, such as `raft-labs-`.
    repository: String,
}

impl<'a> Owners<'a> {
    /// Only the columns of `keys` identify students.
    pub(crate) fn new(roster: &'a Roster, entries: &[&ExportEntry], keys: &[Key]) -> Owners<'a> {
        let students = 0..roster.students.len();
        let index = |texts: &dyn Fn(usize) -> BTreeSet<String>| {
            let mut index = Index::new();
            for place in students.clone() {
                texts(place).into_iter().for_each(|text| index.entry(text).or_default().push(place));
            }
            index
        };
        let names =
            students.clone().map(|place| keys.iter().flat_map(|key| key.texts(roster, place)).collect());
        let names: Vec<BTreeSet<String>> = names.collect();
        let cells = |place| keys.iter().flat_map(|key| key.columns()).map(move |it| roster.cell(place, it));
        let numbers = |column: Option<usize>| {
            index(&|place| column.map(|column| roster.number_in(place, column)).into_iter().collect())
        };
        let submissions = roster.header().iter().position(|title| is_one_of("submissionid", title));
        let mut owners = Owners {
            roster,
            by_text: index(&|place| names[place].clone()),
            by_team: index(&|place| roster.students[place].teams.clone()),
            by_id: Index::new(),
            by_submission: numbers(submissions),
            by_turned: index(&|place| cells(place).flat_map(turns).collect()),
            names,
            ids: None,
            submissions,
            title: String::new(),
            repository: String::new(),
        };
        owners.ids = owners.column_of_ids(entries);
        owners.by_id = numbers(owners.ids);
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
    pub(crate) fn of(&self, entry: &ExportEntry) -> Vec<usize> {
        match &entry.sender {
            Sender::Canvas { name, id } => self.by_name_and_id(name, id, true),
            Sender::Moodle { name, id } => self.by_name_and_id(name, id, false),
            Sender::Blackboard { title_and_user } => self.by_end(title_and_user, '_', &self.title),
            Sender::Brightspace { name, .. } => self.by_parts(name),
            Sender::Unknown(name) => {
                if let Some(number) = self.of_gradescope(name) {
                    return found(&self.by_submission, number);
                }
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

    /// The column in which these students have the number that the course system has put into the entry's name.
    pub(super) fn column_of_number(&self, entry: &ExportEntry, students: &[usize]) -> Option<usize> {
        let (column, number) = match &entry.sender {
            Sender::Canvas { id, .. } | Sender::Moodle { id, .. } => (self.ids?, id.as_str()),
            Sender::Unknown(name) => (self.submissions?, self.of_gradescope(name)?),
            _ => return None,
        };
        let has_it = |student: &usize| self.roster.number_in(*student, column) == number;
        (!students.is_empty() && students.iter().all(has_it)).then_some(column)
    }

    /// The number of a folder in Gradescope's export, if the roster has such numbers. A team's rows share it.
    fn of_gradescope<'n>(&self, name: &'n str) -> Option<&'n str> {
        let number = self.submissions.and(stem(name).strip_prefix("submission_"));
        number.filter(|it| !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit()))
    }

    /// Finds the owner of Brightspace's `Amy Lee`, `alee Amy Lee` or `Team 7 - Amy Lee`. Its numbers are in no
    /// exported roster, so two students with the same name are not told apart.
    fn by_parts(&self, name: &str) -> Vec<usize> {
        let team = name.split(" - ").map(|part| found(&self.by_team, &plain(part))).find(|it| !it.is_empty());
        let name = name.rsplit(" - ").next().unwrap_or(name);
        let with_login = || {
            let (login, rest) = name.split_once(' ')?;
            self.known(&plain(login)).filter(|student| self.names[*student].contains(&plain(rest)))
        };
        team.unwrap_or_else(|| self.known(&plain(name)).or_else(with_login).into_iter().collect())
    }

    /// Whether a name such as `alee-blee` also contains a student outside the owner's team.
    fn names_another(&self, name: &str, owner: usize) -> bool {
        let (own, owner) = (&self.names[owner], &self.roster.students[owner]);
        // The `lee` of `Amy Lee` may be another student's login.
        let words = name.split([' ', '-', '_']).filter(|it| !own.iter().any(|own| own.contains(&plain(it))));
        let mut others = words.flat_map(|word| self.by_words(word));
        others.any(|other| self.roster.students[other].teams.is_disjoint(&owner.teams))
    }

    /// The students to whom a course system gives this name. `id` matters for hidden names: `Participant 12346`.
    fn named(&self, name: &str, id: &str) -> Vec<usize> {
        let name = plain(name);
        let hidden = format!("{name}{}", plain(id));
        let hidden = if id.is_empty() { Vec::new() } else { found(&self.by_text, &hidden) };
        found(&self.by_text, &name).into_iter().chain(hidden).collect()
    }

    /// Finds the column whose numbers match those of the entries, for most students with the same name.
    /// Returns `None` if the roster comes from another system, or from another assignment in Moodle.
    fn column_of_ids(&self, entries: &[&ExportEntry]) -> Option<usize> {
        let students = 0..self.roster.students.len();
        // The number of each entry, with the students who have its name.
        let mut named: Vec<(&str, Vec<usize>)> = Vec::new();
        for entry in entries {
            let (Sender::Canvas { name, id } | Sender::Moodle { name, id }) = &entry.sender else { continue };
            named.push((id, self.named(name, id)));
        }
        named.retain(|(_, places)| !places.is_empty());
        let agreeing = |column: usize| {
            let agrees = |(id, places): &&(&str, Vec<usize>)| {
                places.iter().any(|place| self.roster.number_in(*place, column) == *id)
            };
            named.iter().filter(agrees).count()
        };
        let tells_apart = |column: &usize| {
            let numbers = students
                .clone()
                .map(|student| self.roster.number_in(student, *column))
                .filter(|it| !it.is_empty());
            numbers.clone().collect::<BTreeSet<_>>().len() == numbers.count()
        };
        let columns = (0..self.roster.width()).rev().filter(|column| agreeing(*column) * 2 > named.len());
        let column = columns.filter(tells_apart).max_by_key(|column| agreeing(*column));
        // If all entries come from groups, no name matches. Canvas's header is `ID` in every language.
        let is_canvas = entries.iter().any(|entry| matches!(entry.sender, Sender::Canvas { .. }));
        let header = self.roster.header.filter(|_| is_canvas).map(|row| &self.roster.table.rows[row]);
        let by_header = || header?.iter().position(|cell| cell == "ID").filter(|_| named.is_empty());
        column.or_else(by_header)
    }

    /// Finds the students of a submission by its name and number. Set `by_id_alone` for Canvas, which gives a
    /// group's file the ID of one member. Moodle gives it the group's number, which a student may have too.
    fn by_name_and_id(&self, name: &str, id: &str, by_id_alone: bool) -> Vec<usize> {
        let with_id = if id.is_empty() { Vec::new() } else { found(&self.by_id, id) };
        let named = self.named(name, id);
        if let [one] = with_id[..]
            && (named.contains(&one) || self.is_behind_team(one, name))
        {
            return with_id;
        }
        let team = found(&self.by_team, &plain(name));
        if !team.is_empty() {
            return team;
        }
        if by_id_alone && with_id.len() == 1 {
            return with_id;
        }
        // Canvas puts the surname first. A roster from elsewhere may put the first name first.
        let named = match named.is_empty() && by_id_alone && self.by_id.is_empty() {
            true => found(&self.by_turned, &plain(name)),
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

    /// The students that are identified by words of the name. Neighbouring words come first, as in `lab-2 amy lee`.
    fn by_words(&self, name: &str) -> impl Iterator<Item = usize> {
        const WORDS_MAX: usize = 4;
        let words = Vec::from_iter(name.split([' ', '-', '_']).map(plain));
        let joined = (1..=WORDS_MAX).rev().flat_map(|count| words.windows(count).map(<[String]>::concat));
        let parts = Vec::from_iter(name.split('_').map(plain).chain(joined));
        parts.into_iter().filter(|part| is_identifying(part)).filter_map(|part| self.known(&part))
    }

    /// Whether the name consists of a team's name and this student's, as in `Team 7-Amy Lee`. Moodle named
    /// team submissions this way until 4.0.
    fn is_behind_team(&self, student: usize, name: &str) -> bool {
        name.match_indices('-').any(|(at, _)| self.names[student].contains(&plain(&name[at + 1..])))
    }

    /// The only student who has this text in a key.
    fn known(&self, name: &str) -> Option<usize> {
        let [one] = self.by_text.get(name)?[..] else { return None };
        is_long(name).then_some(one)
    }
}

fn found(index: &Index, text: &str) -> Vec<usize> {
    index.get(text).cloned().unwrap_or_default()
}

/// Whether a text is long enough to identify a student. Shorter texts occur in many names and rows by chance.
fn is_long(name: &str) -> bool {
    name.chars().count() > if name.bytes().all(|it| it.is_ascii_digit()) { 3 } else { 1 }
}

/// Whether a part of a name can identify a student.
pub(super) fn is_identifying(part: &str) -> bool {
    is_long(part)
        && !WORDS.contains(&part)
        && !Package::named(part).is_some_and(|it| it.written_in().is_graded())
}

/// A name with its last words moved to the front, in each possible way.
fn turns(name: &str) -> impl Iterator<Item = String> {
    name.match_indices(' ').map(|(at, _)| plain(&name[at..]) + &plain(&name[..at]))
}

impl Roster {
    /// The number at the end of a cell, as in `Participant 12346`.
    fn number_in(&self, student: usize, column: usize) -> String {
        plain(without_point(self.cell(student, column)).trim_start_matches(|c: char| !c.is_ascii_digit()))
    }
}

/// The name without endings such as `.zip`, `.tar.gz` and `.rs`.
pub(crate) fn stem(mut name: &str) -> &str {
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
    use super::super::matching::{Matching, Named};
    use super::super::tests::{canvas, moodle, roster};
    use super::*;

    /// The owners of all submissions of a class.
    fn owners(roster: &Roster, names: &[&str]) -> Vec<Vec<usize>> {
        let entries = Vec::from_iter(names.iter().map(|name| ExportEntry::of(name, false)));
        let members = Vec::from_iter(names.iter().zip(&entries).map(|(name, entry)| Named { name, entry }));
        Matching::of(roster, &members).unwrap().senders.into_iter().map(|(students, _)| students).collect()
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
