//! [`App`]: the state of `cargo lab watch`. Events and keys change it. Drawing happens elsewhere.

mod hints;
mod keys;
mod news;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;
use lab_core::course::labs::{Lab, Package};
use lab_core::course::steps::Language;
use lab_core::engine::compile::CompilerWarning;
use lab_core::engine::recorded_run::Recorded;
use lab_core::engine::workspace::short_name;
use lab_core::grading::preview::Preview;
use lab_core::outcome::verdict::FailedSeed;
use lab_core::outcome::warnings::RelaxedCheck;

use crate::commands::play::{CounterexampleVerdict, saved};
use crate::commands::watch::bookmarks::Bookmarks;
use crate::commands::watch::job::{FailedTest, Job, News};
use crate::commands::watch::snapshot::Snapshot;
use crate::tracking::saved_results::{Progress, Sources, State};
use crate::tracking::step_count::StepCount;
use crate::tracking::step_order::{At, StepOrder, StepState};
use crate::tracking::warning_lines::warning_lines;
pub(super) use hints::rule_statement;
pub(super) use keys::Action;
pub(super) use news::limitation_notes;

pub(crate) struct App {
    pub(crate) course: Arc<StepOrder>,
    pub(crate) language: Language,
    sources: Sources,
    snapshot: Arc<Snapshot>,
    /// For each test, the files with which it last passed, if they have changed since. Only covers changes
    /// made while this program runs.
    passed_with: BTreeMap<String, Arc<Snapshot>>,
    progress: Progress,
    /// The latest job and its number. Events of earlier jobs are ignored.
    job: Option<Job>,
    number: u64,
    /// When the latest job began.
    pub(crate) begun: Instant,
    /// When the last line about a build was returned.
    build_line_at: Instant,
    /// The activity at present; `None` when the program waits for a change.
    pub(crate) doing: Option<String>,
    /// How long the last job took until the user could act on its result: a failure, compiler errors, the end
    /// of a lab, or the end of the job. The user need not wait for the rest of the job.
    pub(crate) took: Option<Duration>,
    /// The errors of the compiler.
    pub(crate) errors: Vec<String>,
    /// The compiler's warnings about the student's files in the latest job.
    pub(crate) compiler_warnings: Vec<CompilerWarning>,
    /// A warning for each file whose tests the latest job has not built.
    pub(crate) unbuilt: Vec<String>,
    /// Failures by test. A report stays until the test has passed, or changed code has its first result.
    pub(crate) reports: BTreeMap<String, FailedTest>,
    /// The tests whose reports are about earlier code.
    pub(crate) outdated: BTreeSet<String>,
    /// The test whose lines of code the user has asked for. They replace its report until the next job or hint.
    explained: Option<String>,
    /// The latest result of the last counterexample.
    counterexample: Option<CounterexampleVerdict>,
    /// That result, if the user should see it: the counterexample still fails, or its result has just changed. It goes
    /// when another failure comes.
    pub(crate) counterexample_news: Option<CounterexampleVerdict>,
    /// The result of the first saved scenario that does not pass.
    pub(crate) scenario: Option<saved::NotPassed>,
    /// The mechanisms of the simulator that have not worked in the latest job.
    pub(crate) limitations: BTreeSet<RelaxedCheck>,
    /// The changes that the grader would refuse or ignore.
    pub(crate) preview: Preview,
    /// The manifests of the labs' crates, which are no part of `sources`.
    manifests: Vec<Option<Vec<u8>>>,
    /// The answer to a key. It stays until the next key, or until the failure on the screen changes.
    pub(crate) remark: Option<String>,
    /// The problem that the latest job had with the machine or the tree.
    pub(crate) trouble: Option<String>,
    /// The failure that is on the screen, or was there last.
    last_failure: Option<ShownFailure>,
    /// The bookmarks as we wrote them last. `None` after a recording, which replaces them.
    bookmarks: Option<Bookmarks>,
    /// The step that the user chose to look at instead of the current one.
    chosen: Option<At>,
    /// The last step of a lab that was finished a moment ago. It is shown until the user continues.
    finished: Option<At>,
    /// The hints that the user asked for, by step and by the step that advises on its failure.
    hints: BTreeMap<(At, At), Vec<String>>,
    /// The step at which the user has pressed space, and how often. Any other key and a new job reset it.
    turns: Option<(At, usize)>,
    /// Whether those turns count from the page with the newest hint, because the user has just asked for it.
    pub(crate) is_at_hint: bool,
}

/// The facts by which the user tells one failure from another.
#[derive(Clone, PartialEq, Eq)]
struct ShownFailure {
    test: String,
    seed: u64,
    rule: Option<String>,
    headline: String,
}

impl App {
    pub(crate) fn new(course: Arc<StepOrder>, language: Language) -> io::Result<App> {
        Ok(App {
            sources: Sources::read(&course.root),
            snapshot: Arc::new(Snapshot::read(&course.root)),
            passed_with: BTreeMap::new(),
            progress: Progress::read(&course.root)?,
            limitations: BTreeSet::new(),
            preview: Preview::default(),
            manifests: manifests(&course.root),
            course,
            language,
            job: None,
            number: 0,
            begun: Instant::now(),
            build_line_at: Instant::now(),
            doing: None,
            took: None,
            errors: Vec::new(),
            compiler_warnings: Vec::new(),
            unbuilt: Vec::new(),
            reports: BTreeMap::new(),
            outdated: BTreeSet::new(),
            explained: None,
            counterexample: None,
            counterexample_news: None,
            scenario: None,
            remark: None,
            trouble: None,
            last_failure: None,
            bookmarks: None,
            chosen: None,
            finished: None,
            hints: BTreeMap::new(),
            turns: None,
            is_at_hint: false,
        })
    }

    pub(crate) fn root(&self) -> &Path {
        &self.course.root
    }

    /// Starts a job and ends the previous one if it is still running.
    pub(crate) fn begin(&mut self, news: &Sender<(u64, News)>, all: bool) -> io::Result<()> {
        self.end();
        self.number += 1;
        self.begun = Instant::now();
        self.doing = Some(self.language.pick("looking", "正在检查").into());
        self.took = None;
        (self.turns, self.is_at_hint) = (None, false);
        self.trouble = None;
        self.counterexample_news = None;
        self.scenario = None;
        self.limitations.clear();
        self.compiler_warnings.clear();
        self.unbuilt.clear();
        let (number, news) = (self.number, news.clone());
        // Sending fails when the program ends, because then the receiver is gone.
        self.job = Some(Job::start(self.course.clone(), all, move |said| drop(news.send((number, said))))?);
        Ok(())
    }

    pub(crate) fn end(&mut self) {
        self.explained = None;
        self.job.take().into_iter().for_each(Job::end);
        self.keep_bookmarks();
    }

    /// Points the bookmarks to the failure on the screen. A job also records failures of other steps, and
    /// each recording moves the bookmarks, so call this often. Between jobs, other commands may move them.
    pub(crate) fn keep_bookmarks(&mut self) {
        let report = self.report(self.shown()).or_else(|| self.report(self.present()?));
        let Some(wanted) = report.map(Bookmarks::of) else { return };
        if self.doing.is_some() || self.bookmarks.as_ref() != Some(&wanted) {
            // The job stores its results in the same directory, and reports if it cannot.
            let _ = wanted.write(self.root());
            self.bookmarks = Some(wanted);
        }
    }

    /// Whether the sources or the manifests have changed since the last call.
    pub(crate) fn sources_changed(&mut self) -> bool {
        let now = Sources::read(&self.course.root);
        let before = std::mem::replace(&mut self.manifests, manifests(&self.course.root));
        if now == self.sources {
            return before != self.manifests;
        }
        for at in self.course.all() {
            for test in &self.course.step(at).tests {
                let state = self.course.state_of(at, test, &self.progress, &self.sources);
                if matches!(state, State::Passed { .. }) {
                    self.passed_with.insert(test.clone(), self.snapshot.clone());
                }
            }
        }
        let has_changed = |lab: Lab| now.of(lab.package()) != self.sources.of(lab.package());
        self.outdated
            .extend(self.reports.keys().filter(|test| Lab::of_test(test).is_none_or(has_changed)).cloned());
        self.sources = now;
        self.snapshot = Arc::new(Snapshot::read(&self.course.root));
        self.finished = None;
        true
    }

    /// Whether all steps of a lab have passed with the current sources.
    pub(crate) fn is_lab_done(&self, at: At) -> bool {
        self.course.all().filter(|step| step.lab == at.lab).all(|step| self.done(step) == StepState::Done)
    }

    /// Whether there are no known errors, failures or messages.
    pub(crate) fn is_content(&self) -> bool {
        self.errors.is_empty()
            && self.reports.is_empty()
            && self.scenario.as_ref().is_none_or(|result| result.is_skipped)
            && self.trouble.is_none()
    }

    pub(crate) fn title(&self, at: At) -> &str {
        &self.course.step(at).words(self.language).title
    }

    pub(crate) fn done(&self, at: At) -> StepState {
        self.course.done(at, &self.progress, &self.sources)
    }

    pub(crate) fn has_skipped_test(&self, at: At) -> bool {
        self.course.has_skipped_test(at, &self.progress)
    }

    /// The current step: the first one that is not done.
    pub(crate) fn present(&self) -> Option<At> {
        self.course.present(&self.progress, &self.sources)
    }

    pub(crate) fn left_over(&self, language: Language) -> Option<String> {
        self.course.left_over(&self.progress, &self.sources, language)
    }

    /// Whether the step has passed once, and has not run with the present sources.
    pub(crate) fn is_unchecked(&self, at: At) -> bool {
        self.course.is_unchecked(at, &self.progress, &self.sources)
    }

    /// The count of the steps in the lab of this step.
    pub(crate) fn step_count(&self, at: At) -> StepCount {
        StepCount::of(&self.course, at.lab, &self.progress, &self.sources)
    }

    /// Whether `cargo lab status` has a solution to compare with, for the lab of this step.
    pub(crate) fn has_model_code(&self, at: At) -> bool {
        !self.course.model_files(self.course.lab(at), &self.progress, &self.sources).is_empty()
    }

    /// The step on the screen.
    pub(crate) fn shown(&self) -> At {
        let (present, last) = (self.present(), || self.course.all().next_back());
        // If a step of the finished lab fails in the meantime, show that step instead.
        let finished = self.finished.filter(|at| present.is_none_or(|present| present > *at));
        self.chosen.or(finished).or(present).or_else(last).unwrap_or(At { lab: 0, step: 0 })
    }

    /// A line for each warning that these steps have with the current sources.
    pub(crate) fn warnings(&self, steps: impl IntoIterator<Item = At>) -> Vec<String> {
        let tests = steps.into_iter().flat_map(|at| &self.course.step(at).tests);
        warning_lines(tests, &self.progress, &self.sources, self.language)
    }

    /// The failure of a step, if there is one.
    pub(crate) fn report(&self, at: At) -> Option<&FailedTest> {
        let of = |test: &String| self.reports.values().find(|report| short_name(&report.test) == test);
        self.course.step(at).tests.iter().find_map(of)
    }

    /// The recording of a step's failure, if the user has asked for its lines of code.
    pub(crate) fn explanation_of(&self, at: At) -> Option<&Recorded> {
        self.report(at).filter(|report| self.explained.as_ref() == Some(&report.test))?.recorded.as_ref()
    }

    /// How often the user has asked for the next part of the text on the screen.
    pub(crate) fn turns(&self) -> usize {
        self.turns.filter(|(at, _)| *at == self.shown()).map_or(0, |(_, turns)| turns)
    }

    /// A failure in this step that an earlier command found: the test and its failure.
    pub(crate) fn earlier_failure(&self, at: At) -> Option<(&str, FailedSeed)> {
        let failure = |test: &String| match self.course.state_of(at, test, &self.progress, &self.sources) {
            State::Failed(failure) => Some(failure),
            _ => None,
        };
        self.course.step(at).tests.iter().find_map(|test| Some((test.as_str(), failure(test)?)))
    }

    /// Whether none of the step's tests is known to have passed, with any sources.
    pub(crate) fn may_be_unwritten(&self, at: At) -> bool {
        !self.course.step(at).tests.iter().any(|test| {
            let state = self.course.state_of(at, test, &self.progress, &self.sources);
            matches!(state, State::Passed { .. } | State::Stale) || self.progress.had_passed(test)
        })
    }

    /// Whether the test passed before, so that a change must have broken it.
    pub(crate) fn had_passed(&self, report: &FailedTest) -> bool {
        self.progress.had_passed(&report.test)
    }
}

fn manifests(root: &Path) -> Vec<Option<Vec<u8>>> {
    Package::all()
        .map(|package| std::fs::read(root.join(package.directory()).join("Cargo.toml")).ok())
        .collect()
}
