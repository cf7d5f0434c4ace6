//! Decides which columns find the students of a class, and keeps the reason for each match.
//!
//! A column counts if its title is known or the staff name it. Any other column may hold tutors or reviewers,
//! whose logins are among the submissions too. It counts only if it explains most of the class, and nothing that
//! is known speaks against it. Otherwise its matches are at most proposed.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::columns::terms;
use super::entry::{ExportEntry, Sender};
use super::identity::Key;
use super::matches::{ByName, by_name};
use super::owners::Owners;
use super::resemblance::Resemblance;
use super::{Roster, plain};

/// The students of each submission.
type Found = Vec<Vec<usize>>;

/// A column may go against this share of the submissions that it explains, because a login may resemble
/// another student's name by chance.
const CHANCE: usize = 5;

/// A submission, as far as its name tells.
pub(crate) struct Named<'a> {
    pub(crate) name: &'a str,
    pub(crate) entry: &'a ExportEntry,
}

#[derive(Default)]
pub(crate) struct Matching {
    /// For each submission, the students who handed it in, and the columns or the file that say so.
    pub(crate) senders: Vec<(Vec<usize>, String)>,
    /// How each column was used.
    pub(crate) columns: BTreeMap<usize, String>,
    /// The submissions that the staff have excluded, and that of Canvas's Test Student.
    pub(crate) excluded: BTreeSet<usize>,
    /// Weaker matches, which are not used.
    pub(crate) proposals: Vec<String>,
    pub(crate) by_name: ByName,
    pub(crate) warnings: Vec<String>,
    /// Guesses that could give a student another's grade, for the staff to confirm.
    pub(crate) questions: Vec<String>,
}

/// A column of unknown meaning that fits the names of some submissions.
struct Candidate {
    key: Key,
    found: Found,
    /// The number of submissions that it finds.
    explained: usize,
    is_contradicted: bool,
    /// Whether a name or a known login agrees with it.
    is_confirmed: bool,
}

struct Matcher<'a> {
    roster: &'a Roster,
    members: &'a [Named<'a>],
    resemblance: Resemblance,
}

impl Matching {
    /// Returns an error if the staff's file of matches has a mistake.
    pub(crate) fn of(roster: &Roster, members: &[Named<'_>]) -> io::Result<Matching> {
        let matcher = Matcher { roster, members, resemblance: Resemblance::new(roster) };
        let mut matching = Matching::default();
        let mut keys = roster.keys.clone();
        keys.iter().for_each(|key| matching.describe(*key, "identifies students"));
        let candidates = matcher.candidates();
        for candidate in &candidates {
            let Candidate { key, explained, .. } = *candidate;
            match matcher.problem(candidate, &candidates) {
                None => {
                    keys.push(key);
                    let share = format!("{explained} of {} submissions", members.len());
                    matching.describe(key, &format!("identifies students, because it explains {share}"));
                }
                Some(why) => matching.warnings.push(format!(
                    "{} fits submissions ({explained}), but was not used, because {why}. If it identifies \
                     students, name it with --identify-by",
                    roster.titles(key.columns())
                )),
            }
        }
        matching.senders = matcher.senders(&keys, &mut matching.columns);
        for at in (0..members.len()).filter(|at| roster.is_from_test_student(&members[*at].entry.sender)) {
            matching.senders[at].0.clear();
            matching.excluded.insert(at);
        }
        let same_names = matching.separate_same_names(members);
        let names = Vec::from_iter(members.iter().map(|member| member.name));
        matching.by_name = by_name(roster, &keys);
        for (member, students) in roster.matches.settle(roster, &names, &matching.by_name)? {
            matching.excluded.extend(students.is_empty().then_some(member));
            matching.senders[member] = (students.into_iter().collect(), "--matches".to_owned());
        }
        matching.proposals = matcher.proposals(&matching, &candidates);
        matching.warnings.extend(same_names);
        if matching.open().next().is_none() {
            matching.warnings.clear();
        }
        for Candidate { key, .. } in candidates.iter().filter(|it| keys.contains(&it.key) && !it.is_confirmed)
        {
            matching.questions.push(format!(
                "{} seems to have the students' own logins, but no name confirms that. If it does, name it with \
                 --identify-by. If it holds other people, add {}",
                roster.titles(key.columns()),
                roster.option_to_ignore(key.columns())
            ));
        }
        Ok(matching)
    }

    /// Takes a student's submissions away if Brightspace has them under several users. Returns a warning for each.
    fn separate_same_names(&mut self, members: &[Named<'_>]) -> Vec<String> {
        let mut users: BTreeMap<usize, BTreeSet<&str>> = BTreeMap::new();
        let user = |at: usize| match (&members[at].entry.sender, &self.senders[at].0[..]) {
            // The name of a team's submission has more parts.
            (Sender::Brightspace { name, attempt }, [student]) if !name.contains(" - ") => {
                Some((at, *student, attempt.split('-').next()?))
            }
            _ => None,
        };
        let found = Vec::from_iter((0..members.len()).filter_map(user));
        found.iter().for_each(|&(_, student, user)| _ = users.entry(student).or_default().insert(user));
        let separate = |&(at, ..): &(usize, usize, &str)| {
            self.senders[at].0.clear();
            format!(
                "{} is from one of several users with that name: settle it with --matches",
                members[at].name
            )
        };
        found.iter().filter(|(_, student, _)| users[student].len() > 1).map(separate).collect()
    }

    fn describe(&mut self, key: Key, text: &str) {
        for column in key.columns() {
            self.columns.entry(column).or_insert_with(|| text.to_owned());
        }
    }

    /// The submissions whose students are not known.
    fn open(&self) -> impl Iterator<Item = usize> {
        (0..self.senders.len()).filter(|at| self.senders[*at].0.is_empty() && !self.excluded.contains(at))
    }
}

impl Matcher<'_> {
    fn owners(&self, keys: &[Key]) -> Owners<'_> {
        Owners::new(self.roster, &Vec::from_iter(self.members.iter().map(|member| member.entry)), keys)
    }

    fn found(&self, keys: &[Key]) -> Found {
        let owners = self.owners(keys);
        self.members.iter().map(|member| owners.of(member.entry)).collect()
    }

    /// The columns that find a submission which the known ones do not find.
    fn candidates(&self) -> Vec<Candidate> {
        let known = self.found(&self.roster.keys);
        if !known.iter().any(Vec::is_empty) {
            return Vec::new();
        }
        // Teams are found whatever the key is.
        let always = self.found(&[]);
        let candidate = |key: Key| {
            let found = self.found(&[key]);
            found.iter().zip(&known).any(|(own, known)| !own.is_empty() && known.is_empty()).then_some(())?;
            let open = (0..found.len()).filter(|at| always[*at].is_empty());
            let explained = open.clone().filter(|at| !found[*at].is_empty()).count();
            let votes = Vec::from_iter(open.filter_map(|at| self.vote(at, key, &found[at], &known[at])));
            let against = votes.iter().filter(|is_for| !**is_for).count();
            let is_contradicted =
                differ(&found, &known) || against > votes.len() - against + explained / CHANCE;
            Some(Candidate { key, found, explained, is_contradicted, is_confirmed: votes.contains(&true) })
        };
        self.roster.possible_keys().into_iter().filter_map(candidate).collect()
    }

    /// Whether a submission speaks for a key or against it. The key has found `own`, the known keys `known`.
    fn vote(&self, member: usize, key: Key, own: &[usize], known: &[usize]) -> Option<bool> {
        match (own, known) {
            ([], []) => None,
            // The column has another text for this student than the login under which they handed in.
            ([], [student, ..]) => {
                let handed_in = plain(self.members[member].entry.sender.name());
                let called = &self.roster.students[*student].called;
                let is_name = called.contains(' ') || !called.is_ascii();
                let is_by_name = is_name && terms(called).iter().all(|it| handed_in.contains(it));
                (!is_by_name && !key.texts(self.roster, *student).is_empty()).then_some(false)
            }
            (_, [_, ..]) => Some(own == known),
            (_, []) => {
                let similar = self.resemblance.of(self.members[member].entry);
                (!similar.is_empty()).then(|| own.iter().any(|student| similar.contains(student)))
            }
        }
    }

    /// The reason not to use a column.
    fn problem(&self, candidate: &Candidate, all: &[Candidate]) -> Option<String> {
        let class = self.members.len().min(self.roster.students.len());
        let holds = |it: &&Candidate| !it.is_contradicted && it.explained * 2 > class;
        if candidate.is_contradicted {
            return Some("the students' names or logins contradict it".to_owned());
        }
        if !holds(&candidate) {
            return Some("it does not explain most of the class".to_owned());
        }
        let rival = all.iter().filter(holds).find(|other| differ(&other.found, &candidate.found))?;
        Some(format!("{} gives them to other students", self.roster.titles(rival.key.columns())))
    }

    /// The students of each submission, with the columns that found them. Adds those columns to `used`.
    fn senders(&self, keys: &[Key], used: &mut BTreeMap<usize, String>) -> Vec<(Vec<usize>, String)> {
        let (owners, always) = (self.owners(keys), self.found(&[]));
        let by_key = Vec::from_iter(keys.iter().map(|key| (key, self.found(&[*key]))));
        let sender = |(at, member): (usize, &Named<'_>)| {
            let students = owners.of(member.entry);
            let by_number = owners.column_of_number(member.entry, &students);
            used.extend(by_number.map(|column| (column, "identifies students".to_owned())));
            let alone = by_key.iter().find(|(_, found)| found[at] == students).map(|(key, _)| key.columns());
            let columns = match (by_number, alone) {
                (Some(column), _) => vec![column],
                _ if always[at] == students => self.roster.teams.into_iter().collect(),
                (None, Some(columns)) => columns,
                (None, None) => keys.iter().flat_map(|key| key.columns()).collect(),
            };
            (students, self.roster.titles(columns))
        };
        self.members.iter().enumerate().map(sender).collect()
    }

    /// A student without a submission for each open submission, if exactly one suggests itself.
    fn proposals(&self, matching: &Matching, candidates: &[Candidate]) -> Vec<String> {
        let served: BTreeSet<usize> =
            matching.senders.iter().flat_map(|(students, _)| students).copied().collect();
        let proposal = |at: usize| {
            let by_column = candidates.iter().filter(|it| !it.is_contradicted).flat_map(|it| {
                it.found[at].iter().map(|student| (*student, self.roster.titles(it.key.columns())))
            });
            let by_name = self.resemblance.of(self.members[at].entry).into_iter();
            let mut all: BTreeMap<usize, String> = by_column.filter(|it| !served.contains(&it.0)).collect();
            if all.is_empty() {
                all.extend(
                    by_name.filter(|it| !served.contains(it)).map(|it| (it, "a part of the name".into())),
                );
            }
            let (student, why) = all.pop_first().filter(|_| all.is_empty())?;
            Some(format!(
                "{} may be from {}, by {why}",
                self.members[at].name, self.roster.students[student].called
            ))
        };
        matching.open().filter_map(proposal).collect()
    }
}

/// Whether a submission has different students in the two.
fn differ(one: &Found, other: &Found) -> bool {
    one.iter().zip(other).any(|(one, other)| !one.is_empty() && !other.is_empty() && one != other)
}
