//! [`Evidence`]: repeats one run of each cause, for a report with the locations in the student's code and for its page.
//!
//! The run is made as the student's command would make it: strictly, without only the rules that it had broken before.
//! This happens beside the verdicts, and changes none of them.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read as _};
use std::path::Path;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use flate2::read::ZlibDecoder;
use lab_core::engine::protocol::Instructions;
use lab_core::outcome::first_location;
use lab_core::outcome::run::{FinishedRun, RunResult};
use lab_core::outcome::violation_summary::ViolationSummary;
use lab_core::starter::student_files::is_student_file;
use suite_protocol::{Preflight, Report};

use super::results::{GradedTest, Results, ViolationLocation};
use super::session::GradingSession;
use super::trial;
use crate::intake::policy::Visibility;
use crate::sandbox::isolation;
use crate::sandbox::sandboxed_build::BuiltSuite;
use crate::support::tree::Tree;

/// No further run is repeated after this much real time.
const BUDGET: Duration = Duration::from_secs(60);
/// A test whose runs took more CPU time on average, in seconds, is not repeated.
const SLOW_S: f64 = 7.0;
/// The limit for one log in the reader's browser, in bytes. The longest runs of the solution have 11 MB.
const UNPACKED_MAX: u64 = 64 << 20;
const NO_LOG: &str = "its run left no record, or one that is too large for a grade";

pub(crate) struct Evidence<'a> {
    session: &'a GradingSession,
    handed_in: &'a Tree,
    /// Each suite with the positions of its tests in the results.
    suites: &'a [(BuiltSuite, Vec<usize>)],
    /// The repeated runs, by the position of the test and the key of the violation, or the reason why one is missing.
    repeated: BTreeMap<(usize, String), Result<FinishedRun, &'static str>>,
    spent: Duration,
    error: Option<io::Error>,
}

impl<'a> Evidence<'a> {
    pub(crate) fn new(
        session: &'a GradingSession,
        handed_in: &'a Tree,
        suites: &'a [(BuiltSuite, Vec<usize>)],
    ) -> Self {
        Evidence { session, handed_in, suites, repeated: BTreeMap::new(), spent: Duration::ZERO, error: None }
    }

    /// Repeats the examples of the causes that are new, as long as there is time. Then repeats the failures under
    /// secret seeds that lack a location in the student's code, because the student cannot do that.
    pub(super) fn gather(&mut self, results: &Results) {
        let lacks_location = |test: &GradedTest, violation: &ViolationSummary| {
            test.failed_by(&violation.key)
                && test.visibility != Visibility::Hidden
                && !results.is_published(violation.example.seed)
                && test.locations.get(&violation.key).is_none_or(|place| !is_student_file(&place.at))
        };
        let secret = results.tests.iter().enumerate().filter_map(|(place, test)| {
            Some((place, test.violations.iter().find(|violation| lacks_location(test, violation))?))
        });
        for (place, violation) in results.examples().into_iter().chain(secret) {
            let (test, key) = (&results.tests[place], (place, violation.key.clone()));
            let has_time = self.spent < BUDGET && !self.session.is_over(Duration::ZERO);
            if !has_time || self.repeated.contains_key(&key) {
                continue;
            }
            let begun = Instant::now();
            let is_quick = test.cpu_s <= SLOW_S * f64::from(test.known);
            let run = match is_quick.then(|| self.repeat(place, test, violation)) {
                None => Err("its test is too slow for the grader to run it again"),
                Some(Ok(run)) => run.ok_or("its run ended in another way when the grader recorded it"),
                Some(Err(error)) => {
                    self.error = Some(error);
                    Err("the grader could not run it again")
                }
            };
            self.repeated.insert(key, run);
            self.spent += begun.elapsed();
        }
    }

    fn repeat(
        &self,
        place: usize,
        test: &GradedTest,
        violation: &ViolationSummary,
    ) -> io::Result<Option<FinishedRun>> {
        let Some(suite) = self.suite_of(place) else { return Ok(None) };
        let mut instructions = self.session.policy.instructions_of_replay(&violation.after);
        (instructions.order.report, instructions.order.attaches_log) = (Report::Full, true);
        let seed = violation.example.seed;
        let is_same = |run: &FinishedRun| {
            run.result == RunResult::Failed && trial::headline(&run.violation.key()) == violation.key
        };
        let run_in = |sources: Option<&Path>, instructions: &Instructions| {
            let until = self.session.deadline(Duration::ZERO);
            let mut attempt = self.session.run(suite, &test.name, &[seed], instructions, sources, until)?;
            Ok(attempt.answer.runs.remove(&seed).filter(is_same))
        };
        let mut run = None;
        // The report should show a run that has reached its limit, and not one that was stopped early. So it must not
        // learn of loops, from earlier runs or from the preflight.
        if !suite.known_loops.borrow().is_empty() {
            let mut unaware = instructions.clone();
            (unaware.order.known_loops, unaware.order.preflight) =
                (Some(Vec::new()), Some(Preflight::Passed));
            run = self.with_sources(suite, |sources| run_in(Some(sources), &unaware))?;
        }
        if run.is_none() {
            run = self.with_sources(suite, |sources| run_in(Some(sources), &instructions))?;
        }
        // The sources are read-only, so code that keeps a log file fails in another way there. It gets no locations.
        run.map_or_else(|| run_in(None, &instructions), |run| Ok(Some(run)))
    }

    /// The suite of the test with this position in the results.
    pub(super) fn suite_of(&self, place: usize) -> Option<&'a BuiltSuite> {
        self.suites.iter().find(|(_, places)| places.contains(&place)).map(|(suite, _)| suite)
    }

    /// Calls `run` with a temporary copy of the sources, in which a report finds its locations.
    pub(super) fn with_sources<T>(
        &self,
        suite: &BuiltSuite,
        run: impl FnOnce(&Path) -> io::Result<T>,
    ) -> io::Result<T> {
        let sources = suite.binary.with_extension("sources");
        isolation::write_for(suite.user, &sources, &self.with_course_files(suite))?;
        let result = run(&sources);
        fs::remove_dir_all(&sources)?;
        result
    }

    /// The student's files, and those by which a suite recognises its tree and its lab. None of them is a secret.
    fn with_course_files(&self, suite: &BuiltSuite) -> Tree {
        let mut tree = Tree::default();
        for (name, contents) in &self.handed_in.files {
            if let Some((package, _)) = name.split_once("/src/") {
                tree.files
                    .extend([(name.clone(), contents.clone()), (format!("{package}/lab.toml"), [].into())]);
            }
        }
        // The steps on the disk do not follow `course.toml`, which may replace them or leave their recipes out.
        let steps = format!("{}/steps/", suite.package.directory());
        let files = self.session.course.with(self.handed_in).files;
        tree.files.extend(files.into_iter().filter(|(name, _)| name.starts_with(&steps)));
        tree.files.insert("Cargo.lock".to_owned(), [].into());
        tree
    }

    /// Stores the locations and the causes in the results.
    pub(super) fn store(&mut self, results: &mut Results) {
        for ((place, key), run) in &mut self.repeated {
            let Ok(run) = run else { continue };
            // The graded run may have been stopped early, with less than the limit that its cause should name.
            let of_key = results.tests[*place].violations.iter_mut().find(|violation| violation.key == *key);
            of_key
                .into_iter()
                .for_each(|violation| violation.example.headline = trial::headline(run.violation.headline()));
            let events = run.log.as_deref().and_then(unpacked);
            run.log.take_if(|_| events.is_none());
            let of_panic = run.violation.place.clone().filter(|at| is_student_file(at)).map(|at| (at, true));
            if let Some((at, is_certain)) = of_panic.or_else(|| first_location(&events?)) {
                results.tests[*place]
                    .locations
                    .insert(key.clone(), ViolationLocation { at: trial::headline(&at), is_certain });
            }
        }
        results.choose_causes(|place, violation| {
            let run = self.repeated.remove(&(place, violation.key.clone()));
            match run.unwrap_or(Err("the grader had no time left to record its run")) {
                Ok(run) => (trial::report(&run.text), run.log.ok_or(NO_LOG.to_owned())),
                Err(why) => (String::new(), Err(why.to_owned())),
            }
        });
        results
            .staff_notes
            .extend(self.error.take().map(|error| format!("some reports lack their details: {error}")));
    }
}

/// The events of a packed log, unless it is damaged or too large for a browser. The code under test may have
/// written it.
pub(super) fn unpacked(packed: &str) -> Option<String> {
    let compressed = BASE64_STANDARD.decode(packed).ok()?;
    let events = io::read_to_string(ZlibDecoder::new(&compressed[..]).take(UNPACKED_MAX)).ok()?;
    ((events.len() as u64) < UNPACKED_MAX).then_some(events)
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::ZlibEncoder;

    use super::*;

    #[test]
    fn a_log_that_is_damaged_or_unpacks_without_end_gets_no_page() {
        let packed = |bytes| {
            let mut compressed = Vec::new();
            ZlibEncoder::new(io::repeat(b' ').take(bytes), Compression::fast())
                .read_to_end(&mut compressed)
                .unwrap();
            BASE64_STANDARD.encode(compressed)
        };
        let is_harmless = |log: &str| unpacked(log).is_some();
        assert!(is_harmless(&packed(1000)));
        assert!(!is_harmless(&packed(UNPACKED_MAX)) && !is_harmless("</script>") && !is_harmless("AAAA"));
    }
}
