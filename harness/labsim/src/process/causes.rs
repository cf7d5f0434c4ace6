//! Shows the failures of one test program by their causes: one report for each, and a list of all at the end.

use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use super::terminal::show;

/// The whole reports share this many lines. Beyond that, a new cause is only named.
const REPORT_LINES: usize = 90;
/// The list at the end must fit on a screen.
const LISTED: usize = 5;
/// The maximum length of a headline that is not part of a report, in characters.
const HEADLINE_MAX: usize = 160;

/// The facts that a harness has found about a failed run: see [`Test::finding`](crate::Test::finding).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Failures with the same symptom are reported once.
    pub symptom: String,
    /// The failure in one line.
    pub headline: String,
    /// The functions that were involved, the likeliest culprit first, each with words for its place. Failures are also
    /// reported once if they share the first function.
    pub places: Vec<(String, String)>,
    /// The command that the user should try next.
    pub next: Option<String>,
    /// A file and its contents, by which that command finds this failure without arguments. It is written if the list of
    /// causes ends with the command.
    pub bookmark: Option<(PathBuf, String)>,
    /// If this is set and the failure will be shown, the seed is run again, and [`repetition`](crate::repetition)
    /// returns this text there. If that run is the same, its report and its finding are shown.
    pub repeat_with: Option<String>,
}

/// The causes that this process has met.
#[derive(Debug)]
pub(super) struct Causes {
    all: Vec<Cause>,
    /// The number of lines in the reports that were shown.
    lines: usize,
}

#[derive(Debug)]
struct Cause {
    symptoms: Vec<String>,
    /// The first failure, and its test.
    finding: Finding,
    test: String,
    tests: usize,
    has_report: bool,
}

static CAUSES: Mutex<Causes> = Mutex::new(Causes { all: Vec::new(), lines: 0 });

/// Calls `f` with the causes of this process. Other tests that fail wait meanwhile.
pub(super) fn with_causes<T>(f: impl FnOnce(&mut Causes) -> T) -> T {
    extern "C" fn show_list() {
        // A thread that is ending the process may hold the lock.
        let Ok(causes) = CAUSES.try_lock() else { return };
        causes.list().iter().for_each(|list| show(list));
        if let Some((file, contents)) = causes.sorted().first().and_then(|it| it.finding.bookmark.as_ref()) {
            let beside = file.with_extension(std::process::id().to_string());
            // Without the file, the command needs its arguments.
            if fs::write(&beside, contents).and_then(|()| fs::rename(&beside, file)).is_err() {
                let _ = fs::remove_file(beside);
            }
        }
    }
    let mut causes = CAUSES.lock().unwrap_or_else(PoisonError::into_inner);
    if causes.all.is_empty() {
        // The test harness has no other way to print after its own last line.
        // SAFETY: the function only prints. If it cannot be registered, the list is missing.
        unsafe { libc::atexit(show_list) };
    }
    f(&mut causes)
}

impl Causes {
    /// Counts a failure whose symptom is known already. Returns the line that stands for its report.
    pub(super) fn repeated(&mut self, seed: u64, finding: &Finding) -> Option<String> {
        let cause = self.all.iter_mut().find(|it| it.symptoms.contains(&finding.symptom))?;
        cause.tests += 1;
        Some(format!("FAILED with seed {seed}, like {}: {}", cause.test, headline(finding)))
    }

    /// Counts a failure with a new symptom. Returns the text that stands for its report, or `None` if the report, which
    /// has `lines` lines, is to be shown.
    pub(super) fn add(&mut self, test: &str, seed: u64, finding: &Finding, lines: usize) -> Option<String> {
        let culprit = |finding: &Finding| finding.places.first().map(|(function, _)| function.clone());
        let is_same = |it: &&mut Cause| culprit(finding).is_some_and(|one| Some(one) == culprit(&it.finding));
        if let Some(cause) = self.all.iter_mut().find(is_same) {
            cause.symptoms.push(finding.symptom.clone());
            return self.repeated(seed, finding);
        }
        let test = test.rsplit("::").next().unwrap_or(test).to_owned();
        let has_report = self.lines == 0 || self.lines + lines <= REPORT_LINES;
        self.all.push(Cause {
            symptoms: vec![finding.symptom.clone()],
            finding: finding.clone(),
            test,
            tests: 1,
            has_report,
        });
        if has_report {
            self.lines += lines;
            return None;
        }
        Some(format!("FAILED with seed {seed}: {}{}", headline(finding), place(finding, "\n  ")))
    }

    /// Those with a report come first, and among them the most frequent.
    fn sorted(&self) -> Vec<&Cause> {
        let mut causes = Vec::from_iter(&self.all);
        causes.sort_by_key(|cause| std::cmp::Reverse((cause.has_report, cause.tests)));
        causes
    }

    /// The last lines of the output. A single failure needs none, because its report is just above.
    fn list(&self) -> Option<String> {
        let tests: usize = self.all.iter().map(|cause| cause.tests).sum();
        let causes = self.sorted();
        let first = causes.first().filter(|_| tests > 1)?;
        let mut text = format!("{tests} tests failed, with {}:\n", counted(causes.len(), "cause"));
        for Cause { finding, test, tests, .. } in causes.iter().take(LISTED) {
            let (tests, place) = (counted(*tests, "test"), place(finding, "\n            "));
            let _ = writeln!(text, "{tests:>10}  {test}: {}{place}", headline(finding));
        }
        if let Some(more @ 1..) = causes.len().checked_sub(LISTED) {
            let _ = writeln!(text, "  and {more} more");
        }
        let next = first.finding.next.clone().unwrap_or_else(|| format!("cargo test {}", first.test));
        Some(format!("{text}next: {next}\n"))
    }
}

fn counted(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

fn headline(finding: &Finding) -> String {
    match finding.headline.char_indices().nth(HEADLINE_MAX) {
        Some((end, _)) => format!("{}...", &finding.headline[..end]),
        None => finding.headline.clone(),
    }
}

fn place(finding: &Finding, before: &str) -> String {
    finding.places.first().map_or_else(String::new, |(_, place)| format!("{before}{place}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(symptom: &str, function: &str) -> Finding {
        let places = [function].into_iter().filter(|it| !it.is_empty());
        Finding {
            symptom: symptom.into(),
            headline: format!("{symptom} is wrong"),
            places: places.map(|it| (it.to_owned(), format!("at src/a.rs:1:2 in `{it}`"))).collect(),
            next: Some(format!("explain {symptom}")),
            ..Finding::default()
        }
    }

    fn shown(causes: &mut Causes, test: &str, finding: Finding) -> String {
        let short = causes.repeated(7, &finding).or_else(|| causes.add(test, 7, &finding, 40));
        short.unwrap_or("the report".into())
    }

    #[test]
    fn failures_with_one_symptom_or_one_culprit_share_a_report() {
        let causes = &mut Causes { all: Vec::new(), lines: 0 };
        assert_eq!(shown(causes, "m::a", finding("term", "")), "the report");
        assert_eq!(causes.list(), None);
        assert_eq!(shown(causes, "m::b", finding("vote", "ask")), "the report");
        assert_eq!(shown(causes, "m::c", finding("vote", "")), "FAILED with seed 7, like b: vote is wrong");
        assert_eq!(
            shown(causes, "m::d", finding("lead", "ask")),
            "FAILED with seed 7, like b: lead is wrong"
        );
        let list = "4 tests failed, with 2 causes:
   3 tests  b: vote is wrong
            at src/a.rs:1:2 in `ask`
    1 test  a: term is wrong
next: explain vote
";
        assert_eq!(causes.list().unwrap(), list);
    }

    #[test]
    fn many_causes_do_not_fill_the_terminal() {
        let causes = &mut Causes { all: Vec::new(), lines: 0 };
        let all = Vec::from_iter(
            "abcdefg".chars().map(String::from).map(|it| shown(causes, &it, finding(&it, &it))),
        );
        assert_eq!(
            all[..3],
            ["the report", "the report", "FAILED with seed 7: c is wrong\n  at src/a.rs:1:2 in `c`"]
        );
        assert!(causes.list().unwrap().ends_with("`e`\n  and 2 more\nnext: explain a\n"));
    }
}
