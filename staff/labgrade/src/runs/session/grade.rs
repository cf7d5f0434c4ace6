//! Takes one submission from its files to its results.

use std::io;
use std::time::Instant;

use lab_core::system::files::digest;

use super::builds::Builds;
use super::{GradingSession, Watch, tree_parts};
use crate::intake::code_similarity;
use crate::intake::doubts::IntakeDoubt;
use crate::intake::statics;
use crate::intake::submission::{self, Accepted, Unread};
use crate::intake::unpack::SubmissionSource;
use crate::runs::evidence::Evidence;
use crate::runs::results::{GradeState, GradedTest, Results, TestStatus};
use crate::runs::{costly_rules, counterexample, rounds};
use crate::sandbox::isolation::Strength;
use crate::support::tree::Tree;

const NOT_GRADED: &str = "the submission was not graded";

/// The note for the staff if they have asked for grades without a sandbox.
const UNCONFINED: &str = "the code ran without a sandbox, so it could reach files, processes and the network";

impl GradingSession {
    /// Grades a submission. Writes the results and returns them. All errors come from the
    /// grader. After an error, the results stay unfinished, and contain a note for the staff.
    pub(crate) fn grade(&mut self, from: &SubmissionSource, watch: &Watch<'_>) -> io::Result<Results> {
        let mut results = self.waiting(from);
        (watch.write)(&results)?;
        if let Err(error) = self.grade_into(&mut results, from, watch) {
            results.state = GradeState::Unfinished;
            results.staff_notes.push(format!("the grader failed: {error}"));
            // If this fails, earlier writes of the results failed too.
            let _ = (watch.write)(&results);
            return Err(error);
        }
        Ok(results)
    }

    fn grade_into(
        &mut self,
        results: &mut Results,
        from: &SubmissionSource,
        watch: &Watch<'_>,
    ) -> io::Result<()> {
        let begun = Instant::now();
        let clock_start = self.clock_start.take().unwrap_or(begun);
        self.until = self.within.map(|within| clock_start + within);
        let (taken, has_code) = self.take(from)?;
        results.without_code = !has_code;
        results.handed_in = digest_of(&taken);
        match taken {
            Ok(submission) => {
                let given = self.course.given();
                results.likeness = code_similarity::of(&submission.files, &given);
                results.staff_notes.extend(self.solutions.notes(&submission.files, &given));
                results.statics = statics::of(&submission.files);
                results.notes.extend(submission.notes.iter().cloned());
                self.run_all(&submission, results, watch)?;
            }
            Err(Unread(why)) => {
                results.tests.iter_mut().for_each(|test| test.leave(TestStatus::NotJudged, NOT_GRADED));
                results.state = GradeState::Unread(why);
            }
        }
        results.seconds = begun.elapsed().as_secs_f64();
        (watch.write)(results)
    }

    fn waiting(&self, from: &SubmissionSource) -> Results {
        let mut results = Results::unfinished(&self.policy.assignment, &from.name);
        results.committed.clone_from(&from.committed);
        results.published = Some(self.policy.seeds.published);
        if from.parts.len() > 1 {
            results.entries = from.parts.iter().map(|part| part.called.clone()).collect();
        }
        results.release = self.course.release_name();
        results.sandbox = Some(self.strength);
        let compiler = self.builder.compiler.lines().next().unwrap_or_default();
        results.built_with = format!("{compiler} on {} Linux", std::env::consts::ARCH);
        (results.scoring, results.memory_mib) = (self.policy.scoring, Some(self.policy.limits.memory_mib));
        results.deduction = self.policy.deduction_policy();
        results.graded_with.clone_from(&self.graded_with);
        results.staff_notes.extend((self.strength == Strength::Limits).then(|| UNCONFINED.to_owned()));
        results.staff_notes.extend(self.self_tests.staff_notes());
        self.remind(&mut results);
        results.tests = self
            .tests
            .iter()
            .map(|(name, lab, hidden)| {
                let visibility = self.policy.visibility_of(name, *hidden);
                let wanted = self.policy.seeds_of(name).len() as u32;
                GradedTest::waiting(name, *lab, visibility, self.policy.points_of(name), wanted)
            })
            .collect();
        results
    }

    fn run_all(&mut self, submission: &Accepted, results: &mut Results, watch: &Watch<'_>) -> io::Result<()> {
        let Accepted { files: handed_in, doubts, forbidden, .. } = submission;
        let mut unread = results.clone();
        let Builds { suites, reasons } = self.build_all(handed_in, forbidden, results, watch)?;
        results.build_cpu_s = suites.iter().map(|(suite, _)| suite.cpu.as_secs_f64()).sum();
        let mut evidence = Evidence::new(self, handed_in, &suites);
        rounds::judge(self, &suites, &mut evidence, results, watch)?;
        self.score(results);
        let not_judged = results.tests.iter().any(|test| test.status == TestStatus::NotJudged);
        let passes_nothing = |doubt: &&IntakeDoubt| {
            let mut tests = results.tests.iter().filter(|test| test.lab.package() == doubt.package);
            tests.all(|test| test.status != TestStatus::Passed)
        };
        if let Some(doubt) = doubts.iter().find(passes_nothing) {
            // A student can cause a doubt at will, and hosts count no attempt for it. So it earns no points and shows
            // no verdicts, like other work that was not read.
            unread.tests.iter_mut().for_each(|test| test.leave(TestStatus::NotJudged, NOT_GRADED));
            unread.notes.extend(reasons);
            unread.staff_notes = std::mem::take(&mut results.staff_notes);
            *results = Results { state: GradeState::Unread(doubt.why.clone()), ..unread };
            return Ok(());
        }
        if suites.is_empty() && !not_judged {
            results.state = GradeState::Refused(reasons.join("\n"));
        } else {
            results.state = if not_judged { GradeState::Incomplete } else { GradeState::Graded };
            results.notes.extend(reasons);
        }
        counterexample::add(self, &evidence, results, watch)
    }

    /// Updates earlier results to the current policy, because the points of tests and the warning about the
    /// policy may have changed.
    pub(crate) fn renew(&self, results: &mut Results) {
        results.published = Some(self.policy.seeds.published);
        for test in &mut results.tests {
            let hidden = self.tests.iter().any(|(name, _, hidden)| *name == test.name && *hidden);
            test.visibility = self.policy.visibility_of(&test.name, hidden);
            test.points_max = self.policy.points_of(&test.name);
            test.points = if test.status == TestStatus::Passed { test.points_max } else { 0.0 };
        }
        self.score(results);
        results.renew_causes();
        self.remind(results);
    }

    fn score(&self, results: &mut Results) {
        results.deduct(self.policy.deduction_policy());
        results.cap(&self.policy);
        results.costly_rules = costly_rules::notes(results);
    }

    fn remind(&self, results: &mut Results) {
        let earlier = std::mem::replace(&mut results.policy_warning, self.caution.clone());
        results.staff_notes.retain(|note| Some(note) != earlier.as_ref());
        results.staff_notes.extend(self.caution.clone());
    }

    /// A digest of the files taken from the submission, or of the reason why it was not accepted. Empty if
    /// the submission cannot be read.
    pub(crate) fn handed_in(&self, from: &SubmissionSource) -> String {
        self.take(from).map_or(String::new(), |(taken, _)| digest_of(&taken))
    }

    /// The files that would be graded, unless the submission is not accepted.
    pub(crate) fn files_of(&self, from: &SubmissionSource) -> io::Result<Option<Tree>> {
        Ok(self.take(from)?.0.ok().map(|accepted| accepted.files))
    }

    fn take(&self, from: &SubmissionSource) -> io::Result<(Result<Accepted, Unread>, bool)> {
        submission::read(from, &self.course, &self.policy)
    }
}

fn digest_of(taken: &Result<Accepted, Unread>) -> String {
    match taken {
        Ok(taken) => {
            let remarks = taken.notes.iter().chain(taken.doubts.iter().map(|doubt| &doubt.why));
            digest(tree_parts(&taken.files).chain(remarks.map(String::as_bytes)))
        }
        Err(Unread(why)) => digest([b"unread", why.as_bytes()]),
    }
}
