//! A test program's output about its failures: the first one at once, and at the end a line for each kind of failure,
//! with the report of the clearest.
//!
//! A terminal shows the last lines, so that report comes last.

use std::fmt::Write as _;
use std::io::Write as _;
use std::sync::{Mutex, MutexGuard, Once, PoisonError};
use std::{fs, io, mem};

use labsim::process::summary;
use labsim::process::terminal::{interrupts_line_of_test, show};
use labsim::process::{NOT_JUDGED, at_exit};
use suite_protocol::{FailureSummary, Notes};

use super::failed_test::FailedTest;
use super::kinds::{self, FailureKind};
use super::unchecked::{Remedy, Unchecked};

/// Whether a process can always print after the last line of the test harness. On Windows, it can only if all tests
/// have passed: after a failure, the harness ends it without calling back.
pub(super) const IS_POSSIBLE: bool = cfg!(unix);

/// How many kinds get a line of their own. The others share one line.
const LISTED_MAX: usize = 6;
/// How many lines are shown from the end of a run's own output.
const OUTPUT_LINES_MAX: usize = 12;
/// The maximum length of a headline that is not part of a report, or of a line of output, in characters.
const LINE_MAX: usize = 240;

/// The facts that the tests have left for the end.
struct Collected {
    failures: Vec<FailedTest>,
    /// Notes that matter only to a solution that passes.
    notes: Vec<String>,
    /// `None` in virtual time.
    unchecked: Option<Unchecked>,
    /// The symptoms that were considered for an announcement.
    symptoms: Vec<String>,
    announced: Announced,
    /// The text of the test that has ended the process because it could not be judged.
    undecided: Option<String>,
}

/// The best failure that was announced while the tests ran.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Announced {
    None,
    WithoutLocation,
    WithLocation,
}

static COLLECTED: Mutex<Collected> = Mutex::new(Collected {
    failures: Vec::new(),
    notes: Vec::new(),
    unchecked: None,
    symptoms: Vec::new(),
    announced: Announced::None,
    undecided: None,
});

fn collected() -> MutexGuard<'static, Collected> {
    static AT_EXIT: Once = Once::new();
    // The test harness has no other way to print after its own last line.
    // If `close` cannot be registered, only the announcement is shown.
    AT_EXIT.call_once(|| _ = at_exit(close));
    COLLECTED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Shows a note at the end, unless tests have failed.
pub(super) fn add_note(note: String) {
    collected().notes.push(note);
}

/// Keeps the checks that a run in real time has left out. They are listed at the end, where that is possible.
pub(super) fn add_unchecked(notes: &Notes, remedy: Option<&Remedy>) {
    collected().unchecked.get_or_insert_default().add(notes, remedy);
}

/// Ends the process because a test could not be judged. The test harness knows only "ok" and "FAILED", and both would
/// be false. The failures of other tests are reported first, and `text` last.
pub(super) fn end_undecided(text: &str) -> ! {
    if IS_POSSIBLE {
        collected().undecided.get_or_insert_with(|| text.to_owned());
    } else {
        show(text);
    }
    std::process::exit(NOT_JUDGED)
}

/// Whether a test of this process has failed, and has left its report to the end.
pub(crate) fn has_failure() -> bool {
    !COLLECTED.lock().unwrap_or_else(PoisonError::into_inner).symptoms.is_empty()
}

/// Whether this process meets the symptom for the first time.
pub(super) fn is_new_symptom(summary: &FailureSummary) -> bool {
    let mut collected = collected();
    let is_new = !collected.symptoms.contains(&summary.symptom);
    collected.symptoms.push(summary.symptom.clone());
    is_new
}

/// Keeps a failure for the end. Announces it if it is the first, or the first with a location. Blocks while it repeats
/// the run for that.
pub(super) fn add_failure(failure: FailedTest) {
    if is_new_symptom(failure.summary()) && collected().announced < Announced::WithLocation {
        // Examine a copy: the reports at the end must not depend on which test failed first.
        let mut first = failure.clone();
        first.examine();
        announce(&first);
    }
    collected().failures.push(failure);
}

fn announce(failure: &FailedTest) {
    let has_location = !failure.summary().places.is_empty();
    let announced = if has_location { Announced::WithLocation } else { Announced::WithoutLocation };
    let mut collected = collected();
    if collected.announced < announced {
        let hint =
            if collected.announced == Announced::None { "  (reports follow the last test)\n" } else { "" };
        collected.announced = announced;
        // The test harness may have begun a line.
        show(format!("\n{}{hint}", outline(failure)).trim_end());
        if interrupts_line_of_test() {
            // Begin that line again, so that the verdict follows the test's name.
            let _ = write!(io::stderr(), "test {} ... ", failure.test);
        }
    }
}

/// The test, the summary and the location.
fn outline(failure: &FailedTest) -> String {
    let summary = failure.summary();
    let place = summary.places.first().map_or_else(String::new, |(_, place)| format!("  {place}\n"));
    format!("{} FAILED: {}\n{place}", failure.short_name(), headline(summary))
}

pub(super) fn headline(summary: &FailureSummary) -> String {
    cut(summary.headline.lines().next().unwrap_or_default())
}

fn cut(line: &str) -> String {
    match line.char_indices().nth(LINE_MAX) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line.to_owned(),
    }
}

extern "C" fn close() {
    // A thread that is ending the process may hold the lock.
    let Ok(mut collected) = COLLECTED.try_lock() else { return };
    let (failures, notes) = (mem::take(&mut collected.failures), mem::take(&mut collected.notes));
    let (unchecked, undecided) = (collected.unchecked.take(), collected.undecided.take());
    drop(collected);
    let has_failures = !failures.is_empty();
    if has_failures {
        show_reports(failures);
    }
    if let Some(text) = undecided {
        return show(&format!(
            "\n{text}The tests end here: those without a result above were not judged either."
        ));
    }
    match unchecked {
        // This names the rules of the notes too.
        Some(unchecked) => show(&format!("{}{}", if has_failures { "\n" } else { "" }, unchecked.text())),
        None if has_failures => {}
        None => notes.iter().for_each(|note| show(note)),
    }
}

fn show_reports(failures: Vec<FailedTest>) {
    let mut kinds = kinds::of(failures, FailedTest::examine);
    kinds::lead_with_clearest(&mut kinds, FailedTest::search);
    kinds[0].example.write_report();
    write_bookmark(kinds[0].example.summary());
    // An error cannot be reported anywhere.
    let mut out = io::stdout();
    let _ = out.write_all(text(&kinds).as_bytes()).and_then(|()| out.flush());
}

/// The last lines of the output. `kinds` begins with the most useful one.
fn text(kinds: &[FailureKind]) -> String {
    let FailureKind { example, tests, .. } = &kinds[0];
    let all_tests = kinds.iter().map(|kind| kind.tests).sum();
    let overview = if all_tests == 1 {
        String::new()
    } else {
        let (all_tests, all_kinds) = (counted(all_tests, "test"), counted(kinds.len(), "kind"));
        let (others, own) = (other_kinds(kinds), counted(*tests, "test"));
        format!("{all_tests} failed, with {all_kinds} of failure\n{others}\n==== kind 1, in {own} ====\n")
    };
    let (output, report) =
        (output_of(example), summary::failure(&example.test, example.seed, example.excerpt()));
    format!("{output}{overview}{report}next: {}\n", example.next_command())
}

/// The lines for all kinds but the first, so that every failed test is counted somewhere.
fn other_kinds(kinds: &[FailureKind]) -> String {
    let mut text = String::new();
    let (named, rest) = kinds.split_at(kinds.len().min(LISTED_MAX));
    if !rest.is_empty() {
        let tests = rest.iter().map(|kind| kind.tests).sum();
        let _ = writeln!(text, "{}, in {}", counted(rest.len(), "more kind"), counted(tests, "test"));
    }
    for (position, FailureKind { example, tests, .. }) in named.iter().enumerate().skip(1).rev() {
        let (tests, name) = (counted(*tests, "test"), example.short_name());
        let _ = writeln!(text, "kind {}, in {tests}: {name}: {}", position + 1, headline(example.summary()));
    }
    text
}

/// The end of a run's output with a heading, unless it is empty.
fn output_of(failure: &FailedTest) -> String {
    match end_of(&failure.output).as_str() {
        "" => String::new(),
        end => format!("---- output of {}, seed {} ----\n{end}\n", failure.short_name(), failure.seed),
    }
}

/// The last lines of a run's output. Code that prints at each message would otherwise bury the reports.
pub(super) fn end_of(output: &str) -> String {
    let lines = output.trim_end().lines();
    let hidden = lines.clone().count().saturating_sub(OUTPUT_LINES_MAX);
    let gap = (hidden > 0).then(|| format!("[{}: add `-- --nocapture`]", counted(hidden, "earlier line")));
    gap.into_iter().chain(lines.skip(hidden).map(cut)).map(|line| line + "\n").collect()
}

fn counted(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Notes that this failure is the last one that was shown.
pub(super) fn write_bookmark(summary: &FailureSummary) {
    let Some((file, contents)) = &summary.bookmark else { return };
    let beside = file.with_extension(std::process::id().to_string());
    // Without the file, the command needs its arguments.
    if fs::write(&beside, contents).and_then(|()| fs::rename(&beside, file)).is_err() {
        let _ = fs::remove_file(beside);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process::kinds::tests::{failure, with_root};

    fn closing(failures: Vec<FailedTest>) -> String {
        text(&kinds::of(failures, |_| {}))
    }

    #[test]
    fn the_clearest_kind_gets_a_report_and_the_others_a_line() {
        let failures = vec![
            failure("m::a", 1, "term", "count"),
            with_root(failure("m::b", 2, "two leaders", "tick"), "timer"),
            with_root(failure("m::c", 3, "no leader", "vote"), "vote withheld"),
            with_root(failure("m::d", 4, "no leader", "vote"), "vote withheld"),
        ];
        let expected = "4 tests failed, with 3 kinds of failure
kind 3, in 1 test: a: term is wrong
kind 2, in 1 test: b: two leaders is wrong

==== kind 1, in 2 tests ====
m::c: FAILED with seed 7
the report of m::c
next: explain m::c
";
        assert_eq!(closing(failures), expected);
    }

    #[test]
    fn many_kinds_account_for_all_tests_and_do_not_fill_the_terminal() {
        let names = ('a'..='z').map(String::from);
        let text = closing(names.map(|name| failure(&name, 1, &name, &name)).collect());
        let counts =
            text.split(", in ").skip(1).filter_map(|rest| rest.split_once(" test")?.0.parse::<usize>().ok());
        assert_eq!(Vec::from_iter(counts), [&[20][..], &[1; LISTED_MAX]].concat(), "{text}");
    }

    #[test]
    fn only_the_end_of_a_long_output_is_shown() {
        let mut talks = failure("a", 1, "term", "");
        talks.output = "printed\n".repeat(9000) + &"ä".repeat(9000) + "\nthe last line";
        let text = closing(vec![talks]);
        assert!(text.len() < 1000, "{} bytes", text.len());
        assert!(text.contains("[8990 earlier lines") && text.contains("the last line\n"), "{text}");
    }

    #[test]
    fn the_output_of_a_run_comes_before_all_reports() {
        let mut talks = failure("a", 1, "term", "");
        talks.output = "printed".into();
        let output = "---- output of a, seed 7 ----\nprinted\n\n";
        let single = closing(vec![talks.clone()]);
        let whole_report = "a: FAILED with seed 7\nthe report of a\nnext: ";
        assert!(single.starts_with(&format!("{output}{whole_report}")), "{single}");
        let several = closing(vec![talks, failure("b", 2, "vote", "")]);
        assert!(several.starts_with(&format!("{output}2 tests failed")), "{several}");
    }
}
