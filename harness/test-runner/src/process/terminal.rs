//! Runs a test for the user, and shows one result for all its seeds.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use labsim::process::summary::{failure_with_command, success, undecided};
use labsim::process::terminal::{is_captured, is_new, print_output, show, show_wait};
use labsim::process::{Setup, Verdict, build_difference};
use suite_protocol::{Notes, Platform, Warning, WarningKind};
use test_cluster::order::platform;

use super::closing;
use super::failed_test::FailedTest;
use super::runs::{Ran, Runs};
use super::unchecked::Remedy;

/// A test that has not passed, with the text that it prints.
pub(super) enum NotPassed {
    Failed(String),
    Undecided(String),
}

/// Which failures get a whole report.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reports {
    All,
    /// One of each kind of failure.
    ByKind,
}

impl Reports {
    /// Whether reports and notes are left to the end of the process.
    pub(super) fn come_last(self) -> bool {
        self == Reports::ByKind && closing::IS_POSSIBLE
    }
}

/// Whether the output of each test is read by itself: that of a test which is selected by its exact name, as nextest
/// and editors do, or in a format for programs.
pub(super) fn is_read_alone() -> bool {
    std::env::args().any(|word| matches!(word.trim_start_matches("--format="), "--exact" | "json" | "junit"))
}

pub(super) fn not_judged(test: &str, ran: &Ran) -> NotPassed {
    NotPassed::Undecided(undecided(test, &ran.finished.text))
}

/// Runs every seed in its own process. Shows the output of the first one, or of the first that failed.
pub(super) fn run(
    Setup { name, real, vars, .. }: &Setup,
    runs: &Runs,
    seeds: &[u64],
    reports: Reports,
    remedy: Option<&Remedy>,
) -> Result<(), NotPassed> {
    if let Some((seed, Some(origin))) = &vars.seed {
        let note = match Platform::parse(origin) {
            Some(theirs) => theirs.difference(*seed, &platform()),
            None => build_difference(*seed, origin),
        };
        note.iter().for_each(|note| println!("{note}"));
    }
    let mut results = results(runs, seeds, reports);
    for ran in results.iter().filter(|_| *real && reports == Reports::ByKind) {
        closing::add_unchecked(&ran.outcome.notes, remedy);
    }
    // A failure stands, whatever became of other seeds.
    let chosen = results.iter_mut().min_by_key(|Ran { finished, outcome, .. }| {
        (!finished.has_failed(), finished.has_passed(), outcome.seed.wrapping_sub(seeds[0]))
    });
    let ran = chosen.expect("a test has a seed");
    match ran.finished.verdict {
        Verdict::Passed => check_not_skipped(name, ran)?,
        Verdict::Failed => return Err(NotPassed::Failed(report_failure(runs, ran, reports))),
        Verdict::Undecided(_) => return Err(not_judged(name, ran)),
    }
    print_output(&ran.outcome.output);
    println!("{}", success(name, ran.outcome.seed, seeds.len(), &ran.finished));
    let results = Vec::from_iter(results.iter().map(|ran| (&ran.outcome.notes, &*ran.outcome.output)));
    warnings(name, &results).iter().for_each(|line| show(line));
    Ok(())
}

/// Every seed before the first failing one is run, so the failure that is shown has the smallest seed.
fn results(runs: &Runs, seeds: &[u64], reports: Reports) -> Vec<Ran> {
    let results = Mutex::new(Vec::new());
    let locked = || results.lock().unwrap_or_else(PoisonError::into_inner);
    let take = |ran: Ran| {
        let has_passed = ran.finished.has_passed();
        show_limitations(&ran, reports);
        locked().push(ran);
        has_passed
    };
    // After a failure, this test will probably fail at its first seed too, and runs beside that one would be wasted.
    let (first, rest) = seeds.split_at(if closing::has_failure() { 1 } else { seeds.len() });
    runs.for_each(first, &take, &show_wait);
    if !rest.is_empty() && locked().iter().all(|ran| ran.finished.has_passed()) {
        runs.for_each(rest, &take, &show_wait);
    }
    std::mem::take(&mut *locked())
}

/// Shows the result of a run that had no process of its own.
pub(super) fn conclude_in_process(
    Setup { name, real, .. }: &Setup,
    ran: Ran,
    only_warns: bool,
) -> Result<(), NotPassed> {
    let (seed, failure) = (ran.outcome.seed, failure_with_command);
    ran.finished.abort_if_ending(|| failure(name, seed, *real, &ran.finished.text));
    let ran = if only_warns { ran.into_warning() } else { ran };
    show_limitations(&ran, Reports::All);
    match ran.finished.verdict {
        Verdict::Passed => check_not_skipped(name, &ran)?,
        Verdict::Failed => return Err(NotPassed::Failed(failure(name, seed, *real, &ran.finished.text))),
        Verdict::Undecided(_) => return Err(not_judged(name, &ran)),
    }
    println!("{}", success(name, seed, 1, &ran.finished));
    warnings(name, &[(&ran.outcome.notes, "")]).iter().filter(|_| only_warns).for_each(|line| show(line));
    Ok(())
}

/// Keeps a test from ending as `ok` if it has found out only in its run that it is skipped.
fn check_not_skipped(test: &str, ran: &Ran) -> Result<(), NotPassed> {
    match ran.outcome.notes.warnings.iter().find(|warning| warning.kind == WarningKind::Skipped) {
        Some(Warning { text, .. }) => Err(NotPassed::Failed(format!(
            "{test}: NOT RUN: {text}\nThis says nothing about your code. `-- --skip {test}` leaves the test out.\n"
        ))),
        None => Ok(()),
    }
}

/// Returns the text that a failed test prints itself. It is empty if the end of the process will speak for the test.
fn report_failure(runs: &Runs, ran: &mut Ran, reports: Reports) -> String {
    let (test, seed, output) =
        (&runs.children.test, ran.outcome.seed, std::mem::take(&mut ran.outcome.output));
    // Two mistakes may have the same symptom, until a repetition tells them apart. A root already names its mistake.
    runs.repeat(ran, |summary| summary.is_provisional && !summary.is_root);
    let mut failure = FailedTest::new(runs.clone(), ran.clone());
    // A user who asks for output gets all of it, from every test.
    let wants_output = reports == Reports::All || !is_captured() || std::env::var_os("LAB_LOG").is_some();
    if wants_output {
        print_output(&output);
    } else if closing::IS_POSSIBLE {
        failure.output = output;
    } else {
        print_output(&closing::end_of(&output));
    }
    if reports == Reports::All || !closing::IS_POSSIBLE && closing::is_new_symptom(failure.summary()) {
        runs.complete_report(ran);
        ran.outcome.summary.iter().for_each(closing::write_bookmark);
        return failure_with_command(test, seed, runs.children.real, &ran.finished.text);
    }
    let line = format!("{test}: FAILED with seed {seed}: {}", closing::headline(failure.summary()));
    if closing::IS_POSSIBLE {
        closing::add_failure(failure);
    }
    if wants_output || !closing::IS_POSSIBLE { line } else { String::new() }
}

/// The warnings of the runs of a test that passed, each only once: those in their notes, and the lines of
/// their output that start with `warning: `, which is how any code under test can show one. A noted text is left
/// out if another test has shown it, because one mistake gives the same warning in many tests.
fn warnings(test: &str, runs: &[(&Notes, &str)]) -> Vec<String> {
    let name = test.rsplit("::").next().unwrap_or(test);
    let noted = runs.iter().flat_map(|(notes, _)| &notes.warnings);
    // A run also prints the warnings that it notes.
    let echoes = BTreeSet::from_iter(noted.clone().map(|warning| Warning::line(name, &warning.text)));
    let noted = noted.filter(|warning| is_new(&warning.text));
    let noted = noted.map(|warning| Warning::line(name, &warning.text));
    let printed =
        runs.iter().flat_map(|(_, output)| output.lines()).filter(|line| line.starts_with("warning: "));
    let printed = printed.filter(|line| !echoes.contains(*line));
    let mut lines = Vec::from_iter(BTreeSet::from_iter(noted.chain(printed.map(str::to_owned))));
    let missed = |(notes, _): &(&Notes, &str)| {
        notes.warnings.iter().any(|warning| warning.kind == WarningKind::NotExercised)
    };
    const UNTRIED: &str = "it passed, but no run met the test's precondition. Other such tests are not named";
    if runs.iter().all(missed) && is_new(UNTRIED) {
        lines.push(Warning::line(name, UNTRIED));
    }
    lines
}

/// Shows each limitation and each relaxed check once per process, because it is the same for most tests.
fn show_limitations(ran: &Ran, reports: Reports) {
    let relaxed = ran.outcome.notes.relaxed.iter();
    for note in relaxed.map(|check| format!("note: {check}")).filter(|note| is_new(note)) {
        // A mistake often keeps a check from meeting its precondition. The note is then no help.
        if reports.come_last() { closing::add_note(note) } else { show(&note) }
    }
    let limitations = ran.finished.limitations.iter().map(|text| format!("note: {text}"));
    limitations.filter(|note| is_new(note)).for_each(|note| show(&note));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_whose_runs_all_missed_their_precondition_says_so() {
        let (none, mut notes) = (Notes::default(), Notes::default());
        notes.warn(WarningKind::NotExercised, "no luck");
        let (missed, plain) = ((&notes, ""), (&none, "a line\n"));
        assert_eq!(warnings("m::a", &[plain]), [""; 0]);
        assert_eq!(warnings("m::a", &[missed, plain, missed]), ["warning: a: no luck"]);
        assert_eq!(
            warnings("m::b", &[(missed.0, "warning: b: no luck"), plain]),
            [""; 0],
            "another test has shown it"
        );
        assert!(warnings("m::c", &[missed, missed])[0].contains("no run met the test's precondition"));
    }
}
