//! Groups failures into kinds, chooses the one that stands for each kind, and puts the clearest first.
//!
//! The failures of a kind share a symptom or a location. That does not show how many mistakes there are: one mistake
//! can fail in several ways, and two can fail alike.
//!
//! The result does not depend on the order in which the tests have ended.

use std::cmp::Reverse;

use super::failed_test::FailedTest;

/// For how many kinds a counterexample may be sought. The user waits for each search.
const SEARCHED_MAX: usize = 3;

/// The result of a search for a counterexample.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Search {
    SameFailure,
    OtherFailure,
    Nothing,
}

/// Failures that are reported once.
#[derive(Debug)]
pub(super) struct FailureKind {
    /// The shortest of the runs about which most is known.
    pub(super) example: FailedTest,
    /// The number of failed tests.
    pub(super) tests: usize,
    /// The symptoms of these tests, and those that their diagnoses explain.
    symptoms: Vec<String>,
}

/// How much a failure says about the mistake, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    RootWithCause,
    Cause,
    Root,
    DiagnosisWithLocation,
    Diagnosis,
    Place,
    Symptom,
}

/// The kinds of these failures, the most useful first. `examine` completes the summary of one failure. It is called
/// at most once for each symptom, because it repeats the run. A long run is left as it is if a shorter one has already
/// shown a mistake, because the user would wait for it.
pub(super) fn of(
    mut failures: Vec<FailedTest>,
    mut examine: impl FnMut(&mut FailedTest),
) -> Vec<FailureKind> {
    failures.sort_by(|one, other| one.length().cmp(&other.length()));
    let mut symptoms = merge(failures.into_iter().map(FailureKind::new), FailureKind::has_same_symptom);
    let mut has_root = false;
    for kind in &mut symptoms {
        if !(has_root && kind.example.is_long() && !kind.example.summary().is_root) {
            examine(&mut kind.example);
        }
        has_root |= kind.example.summary().is_root;
        kind.note_symptoms();
    }
    // The sort is stable, so the shortest run still comes first within each rank.
    symptoms.sort_by_key(FailureKind::rank);
    let mut kinds = merge(symptoms.into_iter(), FailureKind::includes);
    kinds.sort_by_key(|kind| (kind.rank(), Reverse(kind.tests)));
    kinds
}

/// Moves a kind with a counterexample to the front, unless the first one has a cause. `search` looks for the
/// counterexample of one failure, and returns `None` if it is not of a sort that can have one.
pub(super) fn lead_with_clearest(
    kinds: &mut [FailureKind],
    mut search: impl FnMut(&mut FailedTest) -> Option<Search>,
) {
    for position in 0..kinds.len().min(SEARCHED_MAX) {
        match search(&mut kinds[position].example) {
            Some(Search::SameFailure) => return kinds[..=position].rotate_right(1),
            // The next search would try nearly the same moves.
            Some(Search::Nothing) => return,
            Some(Search::OtherFailure) | None if kinds[0].example.summary().has_cause => return,
            Some(Search::OtherFailure) | None => {}
        }
    }
}

/// Adds each kind to the first earlier one to which it `belongs`.
fn merge(
    all: impl Iterator<Item = FailureKind>,
    belongs: fn(&FailureKind, &FailureKind) -> bool,
) -> Vec<FailureKind> {
    let mut merged: Vec<FailureKind> = Vec::new();
    for kind in all {
        match merged.iter_mut().find(|earlier| belongs(earlier, &kind)) {
            Some(earlier) => {
                earlier.tests += kind.tests;
                earlier.symptoms.extend(kind.symptoms);
            }
            None => merged.push(kind),
        }
    }
    merged
}

impl FailureKind {
    fn new(example: FailedTest) -> FailureKind {
        let mut kind = FailureKind { example, tests: 1, symptoms: Vec::new() };
        kind.note_symptoms();
        kind
    }

    fn note_symptoms(&mut self) {
        let summary = self.example.summary();
        self.symptoms.push(summary.symptom.clone());
        self.symptoms.extend(summary.explains.clone());
    }

    fn has_same_symptom(&self, other: &FailureKind) -> bool {
        self.example.summary().symptom == other.example.summary().symptom
    }

    /// Whether `other` has the same location, or a symptom that this kind has or explains.
    fn includes(&self, other: &FailureKind) -> bool {
        let (own, other) = (self.example.summary(), other.example.summary());
        own.has_location_of(other) || self.symptoms.contains(&other.symptom)
    }

    fn rank(&self) -> Rank {
        let summary = self.example.summary();
        match (summary.explains.is_some(), !summary.places.is_empty()) {
            _ if self.example.summary().has_cause && summary.is_root => Rank::RootWithCause,
            _ if self.example.summary().has_cause => Rank::Cause,
            _ if summary.is_root => Rank::Root,
            (true, true) => Rank::DiagnosisWithLocation,
            (true, false) => Rank::Diagnosis,
            (false, true) => Rank::Place,
            (false, false) => Rank::Symptom,
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use suite_protocol::FailureSummary;

    /// The failure of a run with this many switches. An empty `function` stands for no location.
    pub(in crate::process) fn failure(
        test: &str,
        switches: u64,
        symptom: &str,
        function: &str,
    ) -> FailedTest {
        let places = [function].into_iter().filter(|function| !function.is_empty());
        let summary = FailureSummary {
            symptom: symptom.into(),
            headline: format!("{symptom} is wrong"),
            places: places.map(|name| (name.to_owned(), format!("at src/a.rs:1:2 in `{name}`"))).collect(),
            next: Some(format!("explain {test}")),
            ..FailureSummary::default()
        };
        FailedTest::invented(test, switches, summary)
    }

    /// Gives a failure a first wrong action as its diagnosis.
    pub(in crate::process) fn with_root(mut failure: FailedTest, root: &str) -> FailedTest {
        let summary = failure.summary_mut();
        summary.explains = Some(std::mem::replace(&mut summary.symptom, root.into()));
        summary.is_root = true;
        failure
    }

    /// The example and the number of tests of each kind, which must be the same in each rotation and its reverse.
    fn kinds(mut failures: Vec<FailedTest>) -> Vec<(String, usize)> {
        let once = |failures: &[FailedTest]| -> Vec<(String, usize)> {
            of(failures.to_vec(), |_| {}).into_iter().map(|kind| (kind.example.test, kind.tests)).collect()
        };
        let first = once(&failures);
        for turn in 0..2 * failures.len() {
            if turn == failures.len() {
                failures.reverse();
            }
            failures.rotate_left(1);
            assert_eq!(once(&failures), first, "the order of the tests matters");
        }
        first
    }

    #[test]
    fn the_shortest_run_stands_for_failures_with_one_symptom_or_one_location() {
        let failures = vec![
            failure("a_load_test", 9000, "vote", "ask"),
            failure("b", 50, "term", ""),
            failure("c", 300, "vote", "ask"),
            failure("d", 200, "lead", "ask"),
        ];
        assert_eq!(kinds(failures), [("d".into(), 3), ("b".into(), 1)]);
    }

    #[test]
    fn two_mistakes_with_one_symptom_are_two_kinds() {
        let failures = vec![
            with_root(failure("a", 30, "no leader", "vote"), "vote withheld"),
            with_root(failure("b", 20, "no leader", "tick"), "timer"),
            with_root(failure("c", 10, "no leader", "vote"), "vote withheld"),
        ];
        assert_eq!(kinds(failures), [("c".into(), 2), ("b".into(), 1)]);
    }

    #[test]
    fn a_failure_with_a_cause_comes_before_more_frequent_ones() {
        let wrong_result = |test| with_root(failure(test, 1, "no leader", "tick"), "timer");
        let with_cause = failure("c", 9, "vote", "ask").with_cause();
        assert_eq!(
            kinds(vec![wrong_result("a"), wrong_result("b"), with_cause]),
            [("c".into(), 1), ("a".into(), 2)]
        );
    }

    #[test]
    fn a_failure_with_a_counterexample_leads_unless_the_first_has_a_cause() {
        use Search::{Nothing, OtherFailure, SameFailure};
        // Returns the order of the kinds, and the kinds that were searched.
        let order = |has_cause: bool, results: &[Option<Search>]| {
            let mut failures = Vec::from(["a", "b", "c", "d"].map(|name| failure(name, 1, name, name)));
            if has_cause {
                failures[0] = failures[0].clone().with_cause();
            }
            let (mut kinds, mut searched) = (of(failures, |_| {}), String::new());
            lead_with_clearest(&mut kinds, |failure| {
                searched += &failure.test;
                results[searched.len() - 1]
            });
            format!("{} {searched}", String::from_iter(kinds.into_iter().map(|kind| kind.example.test)))
        };
        assert_eq!(order(false, &[Some(SameFailure)]), "abcd a");
        assert_eq!(order(false, &[None, Some(OtherFailure), Some(SameFailure)]), "cabd abc");
        assert_eq!(order(false, &[Some(OtherFailure); 4]), "abcd abc");
        assert_eq!(order(false, &[Some(Nothing), Some(SameFailure)]), "abcd a");
        assert_eq!(order(true, &[Some(OtherFailure), Some(SameFailure)]), "abcd a");
    }

    #[test]
    fn a_shorter_run_without_a_diagnosis_is_only_counted() {
        let failures = vec![
            failure("a", 10, "no leader", ""),
            with_root(failure("b", 20, "no leader", "tick"), "timer"),
        ];
        assert_eq!(kinds(failures), [("b".into(), 2)]);
    }

    #[test]
    fn a_long_run_is_repeated_only_if_no_mistake_is_known() {
        let examined = |failures: Vec<FailedTest>| {
            let mut tests = Vec::new();
            of(failures, |failure| tests.push(failure.test.clone()));
            tests
        };
        let (short, long) = (failure("short", 10, "vote", ""), failure("long", 1_000_000, "storm", ""));
        assert_eq!(examined(vec![short.clone(), long.clone()]), ["short", "long"]);
        assert_eq!(examined(vec![with_root(short, "timer"), long]), ["short"]);
    }

    #[test]
    fn only_the_shortest_run_of_each_symptom_is_repeated() {
        let failures = [("a", 30, "vote"), ("b", 20, "vote"), ("c", 40, "term")];
        let failures = failures.map(|(test, switches, symptom)| failure(test, switches, symptom, ""));
        let mut examined = Vec::new();
        of(failures.into(), |failure| examined.push(failure.test.clone()));
        assert_eq!(examined, ["b", "c"]);
    }
}
