//! Shows the failures of one test program by their causes: one report for each, and a list of all at the end.
//!
//! The list does not depend on the order in which the tests end.

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;
use std::sync::{Mutex, Once, PoisonError};

use serde::{Deserialize, Serialize};

use super::terminal::show;

/// The whole reports share this many lines. Beyond that, a new cause is only named.
const REPORT_LINES: usize = 90;
/// The list at the end must fit on a screen.
const LISTED: usize = 5;
/// The maximum length of a headline that is not part of a report, in characters.
const HEADLINE_MAX: usize = 240;

/// The facts that a harness has found about a failed run: see [`Test::finding`](crate::Test::finding).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Failures with the same symptom are reported once.
    pub symptom: String,
    /// The failure in one line.
    pub headline: String,
    /// The places in the code, the best first, each as a key and in words. Failures are also reported once if they share
    /// the first key.
    pub places: Vec<(String, String)>,
    /// The command that the user should try next.
    pub next: Option<String>,
    /// A file and its contents, by which that command finds this failure without arguments. It is written if the list of
    /// causes ends with the command.
    pub bookmark: Option<(PathBuf, String)>,
    /// If this is set and the failure will be shown, the seed is run again, and [`repetition`](crate::repetition)
    /// returns this text there. If that run is the same, its report and its finding are shown.
    pub repeat_with: Option<String>,
    /// The text for another attempt, if that run differs.
    pub fallback: Option<String>,
    /// Whether that run may give another symptom, so that it is needed even if this one is known.
    pub is_provisional: bool,
    /// Whether this is the mistake itself, and no consequence. Such causes are listed first.
    pub is_root: bool,
    /// The symptom that this failure would have without its diagnosis. Other failures of which only that is known are
    /// listed with it.
    pub explains: Option<String>,
}

/// The causes that this process has met.
#[derive(Debug)]
pub(super) struct Causes {
    all: Vec<Cause>,
    /// The number of lines in the reports that were shown.
    lines: usize,
}

/// The failures with one symptom.
#[derive(Debug)]
struct Cause {
    /// The failure of the test whose name comes first.
    finding: Finding,
    test: String,
    tests: usize,
    /// The test under which the output has described it.
    shown_as: String,
    /// The symptoms that its failures explain.
    explains: Vec<String>,
}

static CAUSES: Mutex<Causes> = Mutex::new(Causes { all: Vec::new(), lines: 0 });

/// Calls `f` with the causes of this process. Other tests that fail wait meanwhile.
pub(super) fn with_causes<T>(f: impl FnOnce(&mut Causes) -> T) -> T {
    extern "C" fn show_list() {
        // A thread that is ending the process may hold the lock.
        let Ok(causes) = CAUSES.try_lock() else { return };
        causes.list().iter().for_each(|list| show(list));
        if let Some((file, contents)) =
            causes.sorted().first().and_then(|(it, _)| it.finding.bookmark.as_ref())
        {
            let beside = file.with_extension(std::process::id().to_string());
            // Without the file, the command needs its arguments.
            if fs::write(&beside, contents).and_then(|()| fs::rename(&beside, file)).is_err() {
                let _ = fs::remove_file(beside);
            }
        }
    }
    static LISTS: Once = Once::new();
    // The test harness has no other way to print after its own last line.
    // SAFETY: the function only prints. If it cannot be registered, the list is missing.
    LISTS.call_once(|| _ = unsafe { libc::atexit(show_list) });
    f(&mut CAUSES.lock().unwrap_or_else(PoisonError::into_inner))
}

impl Cause {
    /// Whether a failure with another symptom belongs here too.
    fn includes(&self, other: &Finding) -> bool {
        let places = self.finding.places.first().zip(other.places.first());
        places.is_some_and(|(one, other)| one.0 == other.0) || self.explains.contains(&other.symptom)
    }
}

impl Causes {
    /// Whether more facts about this failure could change the output.
    pub(super) fn needs(&self, test: &str, finding: &Finding) -> bool {
        let is_known =
            |it: &Cause| it.finding.symptom == finding.symptom || it.explains.contains(&finding.symptom);
        finding.is_provisional || !self.all.iter().any(|it| is_known(it) && *it.test < *test)
    }

    /// Counts a failure. Returns the text that stands for its report, or `None` if the report, which has `lines` lines,
    /// is to be shown.
    pub(super) fn add(&mut self, test: &str, seed: u64, finding: &Finding, lines: usize) -> Option<String> {
        let has_symptom = |it: &Cause| it.finding.symptom == finding.symptom;
        let like = self.all.iter().find(|it| has_symptom(it) || it.includes(finding));
        let like = like.map(|it| it.shown_as.clone());
        if let Some(cause) = self.all.iter_mut().find(|it| has_symptom(it)) {
            cause.tests += 1;
            cause.explains.extend(finding.explains.clone());
            if *test < *cause.test {
                (cause.test, cause.finding) = (test.to_owned(), finding.clone());
            }
        } else {
            let shown_as = like.clone().unwrap_or_else(|| short(test).to_owned());
            let explains = Vec::from_iter(finding.explains.clone());
            self.all.push(Cause {
                finding: finding.clone(),
                test: test.to_owned(),
                tests: 1,
                shown_as,
                explains,
            });
        }
        if let Some(like) = like {
            return Some(format!("FAILED with seed {seed}, like {like}: {}", headline(finding)));
        }
        let is_first_root = finding.is_root && self.all.iter().filter(|it| it.finding.is_root).count() == 1;
        if self.lines == 0 || self.lines + lines <= REPORT_LINES || is_first_root {
            self.lines += lines;
            return None;
        }
        Some(format!("FAILED with seed {seed}: {}{}", headline(finding), place(finding, "\n  ")))
    }

    /// The causes with their numbers of tests: roots, other diagnoses, and those with a place, each by frequency. Symptoms that share a
    /// place are one cause.
    fn sorted(&self) -> Vec<(&Cause, usize)> {
        fn sort(causes: &mut [(&Cause, usize)]) {
            causes.sort_by_key(|&(Cause { finding, test, .. }, tests)| {
                (
                    !finding.is_root,
                    finding.explains.is_none(),
                    !finding.is_root && finding.places.is_empty(),
                    Reverse(tests),
                    test,
                )
            });
        }
        let mut symptoms = Vec::from_iter(self.all.iter().map(|it| (it, it.tests)));
        sort(&mut symptoms);
        let mut causes: Vec<(&Cause, usize)> = Vec::new();
        let mut listed_at = Vec::new();
        for (at, &(symptom, tests)) in symptoms.iter().enumerate() {
            let earlier = symptoms[..at].iter().position(|(it, _)| it.includes(&symptom.finding));
            listed_at.push(earlier.map_or(causes.len(), |it| listed_at[it]));
            match causes.get_mut(listed_at[at]) {
                Some((_, sum)) => *sum += tests,
                None => causes.push((symptom, tests)),
            }
        }
        sort(&mut causes);
        causes
    }

    /// The last lines of the output. A single failure needs none, because its report is just above.
    fn list(&self) -> Option<String> {
        let tests: usize = self.all.iter().map(|cause| cause.tests).sum();
        let causes = self.sorted();
        let (first, _) = causes.first().filter(|_| tests > 1)?;
        let mut text = format!("{tests} tests failed, with {}:\n", counted(causes.len(), "cause"));
        for (Cause { finding, test, .. }, tests) in causes.iter().take(LISTED) {
            let (tests, place) = (counted(*tests, "test"), place(finding, "\n            "));
            let _ = writeln!(text, "{tests:>10}  {}: {}{place}", short(test), headline(finding));
        }
        if let Some(more @ 1..) = causes.len().checked_sub(LISTED) {
            let _ = writeln!(text, "  and {more} more");
        }
        let next = first.finding.next.clone().unwrap_or_else(|| format!("cargo test {}", short(&first.test)));
        Some(format!("{text}next: {next}\n"))
    }
}

fn short(test: &str) -> &str {
    test.rsplit("::").next().unwrap_or(test)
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
        causes.add(test, 7, &finding, 40).unwrap_or("the report".into())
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
    fn the_list_does_not_depend_on_the_order_of_the_tests() {
        let mut failures =
            [("a", "vote", "ask"), ("b", "vote", "count"), ("c", "term", "count"), ("d", "log", "ask")];
        let lists = [0; 4].map(|_| {
            let causes = &mut Causes { all: Vec::new(), lines: 0 };
            failures.rotate_left(1);
            failures.iter().for_each(|(test, symptom, at)| _ = shown(causes, test, finding(symptom, at)));
            causes.list()
        });
        assert!(lists.iter().all(|it| *it == lists[0]), "{lists:?}");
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
