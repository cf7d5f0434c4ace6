//! Finds submissions that are equal or fail in the same way, and causes of failures that many submissions
//! share.

use std::collections::{BTreeMap, BTreeSet};

use super::normalize_headline::without_numbers;
use super::{Class, Member};
use crate::class::roster::lists::{listed, part};
use crate::report::formats::markdown::plain;
use crate::runs::results::{GradedTest, TestStatus};

/// A failed test and the reason.
type TestAndReason = (String, Reason);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Rule(String),
    /// The name of a mistake that the harness has recognised, whatever its symptom.
    Diagnosis(String),
    /// The message without numbers. Two runs that go wrong in the same way seldom do so at the same index.
    Message(String),
}

impl Reason {
    fn of(test: &GradedTest) -> Reason {
        test.diagnosis
            .clone()
            .map_or_else(|| Reason::Message(without_numbers(&test.headline)), Reason::Diagnosis)
    }
}

/// The failures of a class that have one reason.
#[derive(Default)]
struct Group<'a> {
    /// The first message, which stands for all.
    message: String,
    tests: BTreeSet<&'a str>,
    /// The names of the submissions.
    names: BTreeSet<&'a str>,
    students: BTreeSet<usize>,
    /// The submissions without a student in the roster. Each counts as one student.
    unmatched: BTreeSet<&'a str>,
}

/// The minimum share of common causes for a pair of submissions to be listed.
const ALIKE: f64 = 0.6;
/// The minimum number of common causes. Fewer may be a coincidence.
const COMMON_MIN: usize = 3;
/// The beginning of the message that the standard library gives a `todo!`.
const UNWRITTEN: &str = "not yet implemented";

impl Member {
    /// The tests that ran and failed.
    fn failures(&self) -> impl Iterator<Item = &GradedTest> {
        let tests = self.results.iter().flat_map(|results| &results.tests);
        tests.filter(|test| test.status == TestStatus::Failed && test.known > 0)
    }

    /// Each broken rule with its test, and each failure without a rule. Early releases stored no rules.
    fn reasons(&self) -> impl Iterator<Item = (&GradedTest, Reason)> {
        let tests = self.results.iter().flat_map(|results| &results.tests);
        let rules = tests.flat_map(|test| {
            test.violations.iter().filter_map(move |it| Some((test, Reason::Rule(it.example.rule.clone()?))))
        });
        let lacks_rule = |test: &&GradedTest| {
            !test.violations.iter().any(|it| test.failed_by(&it.key) && it.example.rule.is_some())
        };
        rules.chain(self.failures().filter(lacks_rule).map(|test| (test, Reason::of(test))))
    }

    /// The causes of all failures, each with the seed that showed it.
    fn causes(&self) -> BTreeMap<TestAndReason, Option<u64>> {
        self.failures().map(|test| ((test.name.clone(), Reason::of(test)), test.seed)).collect()
    }

    /// The causes without unwritten code, because two students who have come equally far are not alike for
    /// that reason.
    fn mistakes(&self) -> BTreeMap<TestAndReason, Option<u64>> {
        let mut causes = self.causes();
        causes
            .retain(|(_, reason), _| !matches!(reason, Reason::Message(text) if text.starts_with(UNWRITTEN)));
        causes
    }
}

impl Class {
    /// Lists students whose submissions are equal.
    pub(super) fn same(&self) -> String {
        let mut of: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for member in &self.members {
            let likeness = member.results.iter().map(|it| it.likeness.as_str()).find(|it| !it.is_empty());
            likeness.into_iter().for_each(|likeness| of.entry(likeness).or_default().push(&member.name));
        }
        // A student may hand in the same work twice.
        let students = self.by_student();
        let by_one = |names: &Vec<&str>| {
            let mut submissions = students.iter().flat_map(|students| students.by.values());
            submissions
                .any(|theirs| names.iter().all(|name| theirs.iter().any(|member| member.name == *name)))
        };
        of.retain(|_, names| names.len() > 1 && !by_one(names));
        part(
            "Submissions that are the same",
            "The same code, except for comments, layout and what the course gave them. There may be good \
             reasons, such as work in pairs, so look at the submissions before you conclude anything.\n\n",
            of.values().map(|names| format!("- {}\n", listed(names.iter().copied()))),
        )
    }

    pub(super) fn common_causes(&self) -> String {
        // One mistake can fail many tests, so list them in one line.
        let mut of: BTreeMap<Reason, Group<'_>> = BTreeMap::new();
        for member in &self.members {
            for (test, reason) in member.reasons() {
                let message = match &reason {
                    Reason::Rule(rule) => format!("rule {rule}"),
                    _ => without_numbers(&test.headline),
                };
                let group = of.entry(reason).or_insert(Group { message, ..Group::default() });
                group.students.extend(&member.students);
                group.unmatched.extend(member.students.is_empty().then_some(&*member.name));
                group.tests.insert(test.short_name());
                group.names.insert(&member.name);
            }
        }
        let mut groups: Vec<_> = of.into_values().collect();
        let students = |group: &Group<'_>| group.students.len() + group.unmatched.len();
        groups.sort_by_key(|group| std::cmp::Reverse((students(group), group.tests.len())));
        part(
            "What failed, and for whom",
            "N stands for any number. Consider a word in class about failures that many share.\n\n\
             | students | rule, or failure without one | tests | submissions |\n|---|---|---|---|\n",
            groups.iter().map(|group @ Group { message, tests, names, .. }| {
                let (tests, of) = (listed(tests.iter().copied()), listed(names.iter().copied()));
                format!("| {} | {} | {tests} | {of} |\n", students(group), plain(message))
            }),
        )
    }

    pub(super) fn pairs(&self) -> String {
        let causes: Vec<_> = self.members.iter().map(|member| (&member.name, member.mistakes())).collect();
        let mut pairs = Vec::new();
        for (place, (one, theirs)) in causes.iter().enumerate() {
            for (other, others) in &causes[place + 1..] {
                let (share, common, seeds) = alike(theirs, others);
                if share >= ALIKE && common >= COMMON_MIN {
                    pairs.push((share, common, seeds, one, other));
                }
            }
        }
        pairs.sort_by(|a, b| b.0.total_cmp(&a.0).then(b.1.cmp(&a.1)).then((a.3, a.4).cmp(&(b.3, b.4))));
        part(
            "Submissions that fail alike",
            "The columns show the share of failures that both have, of all failures that either has, their \
             number, and how many of them the same seed showed first. Two students may make the same \
             mistake, so this proves nothing. It only says where to look.\n\n\
             | submission | submission | alike | failures in common | with the same seed |\n|---|---|---|---|---|\n",
            pairs.iter().map(|(share, common, seeds, one, other)| {
                let share = (share * 100.0).round();
                format!("| {} | {} | {share} % | {common} | {seeds} |\n", plain(one), plain(other))
            }),
        )
    }
}

/// Compares the causes of two submissions. Returns the share of causes that both have, the number of these
/// common causes, and how many of them have the same seed.
fn alike(
    one: &BTreeMap<TestAndReason, Option<u64>>,
    other: &BTreeMap<TestAndReason, Option<u64>>,
) -> (f64, usize, usize) {
    let common: Vec<_> = one.iter().filter_map(|(cause, seed)| Some((seed, other.get(cause)?))).collect();
    let either = one.len() + other.len() - common.len();
    let seeds = common.iter().filter(|(one, other)| one == other).count();
    (common.len() as f64 / either.max(1) as f64, common.len(), seeds)
}

#[cfg(test)]
mod tests {
    use super::super::tests::{class, failing, member};
    use super::*;
    use crate::class::roster;

    #[test]
    fn equal_code_of_different_students_is_listed() {
        let like =
            |name: &str, likeness: &str| member(name, |results| results.likeness = likeness.to_owned());
        let members = || {
            [
                like("amy.zip", "1"),
                like("amy-2.zip", "1"),
                like("bob.zip", "2"),
                like("eve.zip", "2"),
                like("x", ""),
                like("y", ""),
            ]
        };
        let text = class(members(), None).markdown();
        assert!(
            text.contains("\n- amy.zip, amy-2.zip\n- bob.zip, eve.zip\n") && !text.contains("- x, y"),
            "{text}"
        );
        let text = class(members(), Some(roster::tests::roster(&["amy", "bob", "eve"]))).markdown();
        assert!(
            !text.contains("\n- amy.zip, amy-2.zip\n") && text.contains("\n- bob.zip, eve.zip\n"),
            "{text}"
        );
    }

    /// Regression test: each wording of a rule's failure had its own row.
    #[test]
    fn a_rule_has_one_row_with_its_number_of_students() {
        let violation =
            r#"[{"key": "k", "seed": 1, "headline": "", "rule": "one-vote", "is_deducted": false}]"#;
        let mut members = ["amy-1", "amy-2", "bob"].map(|name| failing(name, name, 3));
        for test in members.iter_mut().flat_map(|it| &mut it.results).flat_map(|it| &mut it.tests) {
            (test.cause, test.violations) = (Some("k".into()), serde_json::from_str(violation).unwrap());
        }
        let text = class(members, Some(roster::tests::roster(&["amy", "bob"]))).common_causes();
        assert!(text.contains("| 2 | rule one-vote |") && !text.contains("at index"), "{text}");
    }

    #[test]
    fn submissions_with_the_same_failures_are_listed() {
        let [a, b, c] = [failing("a", "lost", 3), failing("b", "lost", 4), failing("c", "stuck", 3)];
        assert_eq!(alike(&a.causes(), &b.causes()), (1.0, 4, 0));
        assert_eq!(alike(&a.causes(), &c.causes()), (0.0, 0, 0));
        assert_eq!(alike(&a.causes(), &a.causes()), (1.0, 4, 4));
        // Two submissions without failures are not alike.
        let good = member("d", |results| {
            results.tests.iter_mut().for_each(|test| test.status = TestStatus::Passed);
        });
        assert_eq!(alike(&good.causes(), &good.causes()), (0.0, 0, 0));
        let text = class([a, b, c, good], None).markdown();
        assert!(text.contains("| a | b | 100 % | 4 | 0 |"), "{text}");
        assert!(
            !text.contains("| a | c |") && !text.contains("| b | c |") && !text.contains("| d |  |"),
            "{text}"
        );
        let tests = "backup_2B, basic_agree_2B, count_2B, secret_2B";
        assert!(text.contains(&format!("| 2 | lost N at index N | {tests} | a, b |")), "{text}");
        // A diagnosis counts, however the failure is worded.
        let diagnosed = |name, text| {
            let mut member = failing(name, text, 3);
            member
                .results
                .iter_mut()
                .flat_map(|it| &mut it.tests)
                .for_each(|it| it.diagnosis = Some("idle".into()));
            member.causes()
        };
        assert_eq!(alike(&diagnosed("a", "lost"), &diagnosed("c", "stuck")), (1.0, 4, 4));
        // Unwritten code is listed, but does not make submissions alike.
        let unwritten = || ["e", "f"].map(|name| failing(name, "not yet implemented: 2B", 3));
        let text = class(unwritten(), None).markdown();
        assert!(text.contains("not yet implemented") && !text.contains("| e | f |"), "{text}");
    }
}
