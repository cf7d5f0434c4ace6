//! Groups failures by their causes, and chooses the one that stands for each cause.
//!
//! The result does not depend on the order in which the tests have ended.

use std::cmp::Reverse;

use super::failure::Failure;

/// Further causes get one line each, so that the output fits on a screen or two.
pub(super) const DETAILED_MAX: usize = 4;

/// Failures that are reported once.
#[derive(Debug)]
pub(super) struct Cause {
    /// The shortest of the runs about which most is known.
    pub(super) example: Failure,
    /// The number of failed tests.
    pub(super) tests: usize,
    /// The circumstances of their runs, as far as they are known.
    pub(super) circumstances: Vec<u64>,
    /// The symptoms of these tests, and those that their diagnoses explain.
    symptoms: Vec<String>,
}

/// How much a failure says about the mistake, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Root,
    DiagnosisWithLocation,
    Diagnosis,
    Place,
    Symptom,
}

/// The causes of these failures, the most useful first. `examine` completes the finding of one failure. It is called
/// at most once for each symptom, because it repeats the run. A long run is left as it is if a shorter one has already
/// shown a mistake: it is most likely a consequence, and the user would wait for it.
///
/// The cause with the most tests is always among the first [`DETAILED_MAX`]. Those after them are ordered by size.
pub(super) fn of(mut failures: Vec<Failure>, mut examine: impl FnMut(&mut Failure)) -> Vec<Cause> {
    failures.sort_by(|one, other| one.length().cmp(&other.length()));
    let mut symptoms = merge(failures.into_iter().map(Cause::new), Cause::has_same_symptom);
    let mut has_root = false;
    for cause in &mut symptoms {
        if !(has_root && cause.example.is_long() && !cause.example.finding().is_root) {
            examine(&mut cause.example);
        }
        has_root |= cause.example.finding().is_root;
        cause.note_symptoms();
    }
    // The sort is stable, so the shortest run still comes first within each rank.
    symptoms.sort_by_key(Cause::rank);
    let mut causes = merge(symptoms.into_iter(), Cause::includes);
    causes.sort_by_key(|cause| (cause.rank(), Reverse(cause.tests)));
    bring_largest_forward(&mut causes);
    causes
}

fn bring_largest_forward(causes: &mut [Cause]) {
    let Some((detailed, others)) = causes.split_at_checked(DETAILED_MAX) else { return };
    let largest = |causes: &[Cause]| causes.iter().map(|cause| cause.tests).max();
    let kept = DETAILED_MAX - usize::from(largest(others) > largest(detailed));
    causes[kept..].sort_by_key(|cause| Reverse(cause.tests));
}

/// Adds each cause to the first earlier one to which it `belongs`.
fn merge(all: impl Iterator<Item = Cause>, belongs: fn(&Cause, &Cause) -> bool) -> Vec<Cause> {
    let mut merged: Vec<Cause> = Vec::new();
    for cause in all {
        match merged.iter_mut().find(|earlier| belongs(earlier, &cause)) {
            Some(earlier) => {
                earlier.tests += cause.tests;
                earlier.circumstances.extend(cause.circumstances);
                earlier.symptoms.extend(cause.symptoms);
            }
            None => merged.push(cause),
        }
    }
    merged
}

impl Cause {
    fn new(example: Failure) -> Cause {
        let circumstances = Vec::from_iter(example.circumstances());
        let mut cause = Cause { example, tests: 1, circumstances, symptoms: Vec::new() };
        cause.note_symptoms();
        cause
    }

    fn note_symptoms(&mut self) {
        let finding = self.example.finding();
        self.symptoms.push(finding.symptom.clone());
        self.symptoms.extend(finding.explains.clone());
    }

    fn has_same_symptom(&self, other: &Cause) -> bool {
        self.example.finding().symptom == other.example.finding().symptom
    }

    /// Whether `other` has the same location, or a symptom that this cause has or explains.
    fn includes(&self, other: &Cause) -> bool {
        let (own, other) = (self.example.finding(), other.example.finding());
        let places = own.places.first().zip(other.places.first());
        places.is_some_and(|((own, _), (other, _))| own == other) || self.symptoms.contains(&other.symptom)
    }

    fn rank(&self) -> Rank {
        let finding = self.example.finding();
        match (finding.explains.is_some(), !finding.places.is_empty()) {
            _ if finding.is_root => Rank::Root,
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
    use crate::process::finding::Finding;

    /// The failure of a run with this many switches. An empty `function` stands for no location.
    pub(in crate::process) fn failure(test: &str, switches: u64, symptom: &str, function: &str) -> Failure {
        let places = [function].into_iter().filter(|function| !function.is_empty());
        let finding = Finding {
            symptom: symptom.into(),
            headline: format!("{symptom} is wrong"),
            places: places.map(|name| (name.to_owned(), format!("at src/a.rs:1:2 in `{name}`"))).collect(),
            next: Some(format!("explain {test}")),
            ..Finding::default()
        };
        Failure::invented(test, switches, finding)
    }

    /// Gives a failure a first wrong action as its diagnosis.
    pub(in crate::process) fn with_root(mut failure: Failure, root: &str) -> Failure {
        let finding = failure.finding_mut();
        finding.explains = Some(std::mem::replace(&mut finding.symptom, root.into()));
        finding.is_root = true;
        failure
    }

    /// The example and the number of tests of each cause, which must be the same in each rotation and its reverse.
    fn causes(mut failures: Vec<Failure>) -> Vec<(String, usize)> {
        let once = |failures: &[Failure]| -> Vec<(String, usize)> {
            of(failures.to_vec(), |_| {}).into_iter().map(|cause| (cause.example.test, cause.tests)).collect()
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
        assert_eq!(causes(failures), [("d".into(), 3), ("b".into(), 1)]);
    }

    #[test]
    fn two_mistakes_with_one_symptom_are_two_causes() {
        let failures = vec![
            with_root(failure("a", 30, "no leader", "vote"), "vote withheld"),
            with_root(failure("b", 20, "no leader", "tick"), "timer"),
            with_root(failure("c", 10, "no leader", "vote"), "vote withheld"),
        ];
        assert_eq!(causes(failures), [("c".into(), 2), ("b".into(), 1)]);
    }

    #[test]
    fn a_shorter_run_without_a_diagnosis_is_only_counted() {
        let failures = vec![
            failure("a", 10, "no leader", ""),
            with_root(failure("b", 20, "no leader", "tick"), "timer"),
        ];
        assert_eq!(causes(failures), [("b".into(), 2)]);
    }

    #[test]
    fn a_long_run_is_repeated_only_if_no_mistake_is_known() {
        let examined = |failures: Vec<Failure>| {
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
