//! [`App`]: the state of `cargo lab watch`. Events and keys change it. Drawing happens elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::commands::play::{CounterexampleVerdict, saved};
use crate::course::labs::{Lab, Package};
use crate::course::steps::Language;
use crate::engine::compile::CompilerWarning;
use crate::engine::recorded_run::Recorded;
use crate::engine::self_test;
use crate::engine::workspace::short_name;
use crate::grading::preview::Preview;
use crate::outcome::tally::FirstFailure;
use crate::outcome::verdict::FailedSeed;
use crate::outcome::warnings::RelaxedCheck;
use crate::system::files::read_text;
use crate::tracking::saved_results::{Progress, Sources, State};
use crate::tracking::step_count::StepCount;
use crate::tracking::step_order::{At, Done, StepOrder};
use crate::tracking::warning_lines::warning_lines;
use crossbeam_channel::Sender;
use crossterm::event::{KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use suite_protocol::counterexample::Counterexample;

use super::bookmarks::Bookmarks;
use super::inspect_advice;
use super::job::{FailedTest, Job, News};
use super::snapshot::Snapshot;

/// The interval between two lines about the progress of a build, in the output without a screen.
const BUILD_LINE_EVERY: Duration = Duration::from_secs(10);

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

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Quit,
    Suspend,
    Run {
        all: bool,
    },
    Browse(PathBuf),
    /// Show the log of a run, which ends with its report.
    Read(PathBuf),
    ReadErrors,
    ReadWarnings,
    /// Debug the run of this test and seed.
    Debug(String, u64),
    /// Open the counterexample in this file.
    Play(PathBuf),
}

/// A line for each limitation of the simulator, or `None` if there are none.
pub(super) fn limitation_notes<'a>(
    limitations: impl IntoIterator<Item = &'a RelaxedCheck>,
) -> Option<String> {
    let notes = self_test::notes(limitations);
    (!notes.is_empty()).then(|| format!("note: {}", notes.join("\nnote: ")))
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

    /// Handles an event. Returns a line that describes it, for output without a screen.
    pub(crate) fn receive(&mut self, (number, news): (u64, News)) -> io::Result<Option<String>> {
        if number != self.number {
            return Ok(None);
        }
        // Finding the step on the screen is too slow for the frequent events.
        if news.is_progress() {
            return self.apply(news);
        }
        let before = self.shown_failure();
        let line = self.apply(news)?;
        if self.shown_failure() != before {
            self.remark = None;
        }
        self.drop_notices_of_last_failure();
        Ok(line)
    }

    fn shown_failure(&self) -> Option<ShownFailure> {
        let FailedTest { test, first, .. } = self.report(self.shown())?;
        let FailedSeed { seed, rule, headline, .. } = first.failure.clone();
        Some(ShownFailure { test: test.clone(), seed, rule, headline })
    }

    /// If another failure has come to the screen, drops the texts that the user would take to be about it.
    fn drop_notices_of_last_failure(&mut self) {
        let Some(failure) = self.shown_failure() else { return };
        let last = self.last_failure.replace(failure.clone());
        if last.as_ref() != Some(&failure) {
            self.counterexample_news = None;
        }
        // The first hints for a test that had passed name the test and its rule.
        let at = self.shown();
        let is_in_step =
            |last: &ShownFailure| self.course.find(short_name(&last.test)).is_some_and(|(its, _)| its == at);
        if last.filter(is_in_step).is_some_and(|last| {
            self.progress.had_passed(&last.test) && (&last.test, &last.rule) != (&failure.test, &failure.rule)
        }) {
            self.hints.retain(|(step, _), _| *step != at);
        }
    }

    fn apply(&mut self, news: News) -> io::Result<Option<String>> {
        let language = self.language;
        Ok(match news {
            News::Building(package) => {
                // The first build includes all dependencies. Without this text, a beginner may think that it
                // hangs.
                let length = if self.has_tried(package) {
                    ""
                } else {
                    language.pick(": a few minutes", "：需要几分钟")
                };
                self.doing = Some(self.building(package, language) + length);
                self.build_line_at = Instant::now();
                Some(format!("building {}", package.name()))
            }
            News::Compiled { package, done, of } => {
                let english = format!("{}: {done} of {of} crates", self.building(package, Language::English));
                let chinese = format!("{}：{done}/{of} 个 crate", self.building(package, Language::Chinese));
                self.doing = Some(language.pick(english.clone(), chinese));
                if self.build_line_at.elapsed() < BUILD_LINE_EVERY {
                    return Ok(None);
                }
                self.build_line_at = Instant::now();
                Some(english)
            }
            // The build of a later lab repeats the warnings of the crates that it uses.
            News::Warned(warning) if self.compiler_warnings.contains(&warning) => None,
            News::Warned(warning) => {
                self.compiler_warnings.push(warning.clone());
                Some(warning.rendered)
            }
            News::Unbuilt(message) => {
                self.unbuilt.push(format!("warning: {message}"));
                self.unbuilt.last().cloned()
            }
            News::NotBuilt(errors) => {
                self.has_result();
                let message = format!(
                    "{}\n{} errors in all",
                    errors.first().cloned().unwrap_or_default(),
                    errors.len()
                );
                self.errors = errors;
                Some(message)
            }
            News::Trying { test, over, of } => {
                self.errors.clear();
                // After the first failure, the job tries earlier tests again.
                let is_earlier = self.took.is_some() && self.finished.is_none();
                let what = if is_earlier { language.pick("earlier tests", "以前的测试") } else { &test };
                self.doing = Some(
                    language
                        .pick(format!("{what}: {over} of {of} runs"), format!("{what}：{over}/{of} 次运行")),
                );
                None
            }
            News::Noted(passed) => {
                let (before, finished) = (self.present(), self.finished_lab());
                self.progress = Progress::read(&self.course.root)?;
                // A step stops at its first failure, so a repaired test may not be among those that passed.
                let outdated = std::mem::take(&mut self.outdated);
                self.reports.retain(|test, _| !passed.contains(test) && !outdated.contains(test));
                // If the step fails again later, its hints start from the first one.
                let App { course, progress, sources, hints, .. } = self;
                hints.retain(|(at, _), _| course.done(*at, progress, sources) != Done::Done);
                let goes_on = |at: &At| self.present().is_none_or(|present| present.lab > at.lab);
                if let Some(before) = before.filter(goes_on) {
                    let steps = || self.course.all().filter(|at| at.lab == before.lab);
                    let is_complete = !steps().any(|at| self.has_skipped_test(at));
                    self.finished = steps().next_back().filter(|_| is_complete);
                }
                let mut lines = Vec::new();
                if !passed.is_empty() {
                    lines.push(format!("ok      {}", passed.join(" ")));
                }
                lines.extend(warning_lines(&passed, &self.progress, &self.sources, Language::English));
                if let Some(last) = self.finished_lab().filter(|_| self.finished_lab() != finished) {
                    self.has_result();
                    lines.push(format!("done    {}", self.course.lab_title(last, self.language)));
                }
                (!lines.is_empty()).then(|| lines.join("\n"))
            }
            News::Failed(report) => {
                let line = match &report.recorded {
                    None => {
                        self.has_result();
                        // This comes next in virtual time.
                        self.doing = Some(self.recording(&report.test));
                        let (test, FirstFailure { failure, text, .. }) = (&report.test, &report.first);
                        Some(format!("FAILED  {test} with seed {}\n{}", failure.seed, text.trim()))
                    }
                    Some(recorded) => {
                        let counterexample = recorded
                            .counterexample
                            .as_ref()
                            .map(|counterexample| Counterexample::text_in(&counterexample.file));
                        if counterexample.is_some() {
                            (self.counterexample, self.counterexample_news) =
                                (Some(CounterexampleVerdict::Fails), None);
                        }
                        let page = recorded.page.as_ref().map(|page| format!("timeline {}", page.display()));
                        let advice = report.inspect_advice();
                        let advice = advice.map(|advice| inspect_advice::text(advice, self.language) + "\n");
                        page.map(|page| String::from_iter(advice.into_iter().chain(counterexample)) + &page)
                    }
                };
                self.reports.insert(report.test.clone(), *report);
                self.bookmarks = None;
                line
            }
            News::Counterexample(verdict) => {
                let is_known = self.counterexample.replace(verdict.clone()).as_ref() == Some(&verdict);
                // After the job's result, this comes from the build of another lab.
                if self.took.is_some() {
                    return Ok(None);
                }
                self.counterexample_news =
                    (!is_known || verdict == CounterexampleVerdict::Fails).then_some(verdict);
                self.counterexample_news.as_ref().map(|verdict| format!("rerun   {}", verdict.sentence()))
            }
            News::Scenario(result) => Some(self.scenario.insert(result).text.clone()),
            News::Limitations(limitations) => {
                let text = limitation_notes(limitations.difference(&self.limitations));
                self.limitations.extend(limitations);
                text
            }
            News::Checked(preview) => {
                self.preview = preview;
                self.preview.text()
            }
            News::Trouble(why) => {
                self.trouble = Some(why.clone());
                Some(format!("error: {why}"))
            }
            News::Done => {
                self.doing = None;
                self.has_result();
                match self.present() {
                    Some(at) => Some(format!("next    {} {}", self.course.name(at), self.title(at))),
                    None => self
                        .errors
                        .is_empty()
                        .then(|| self.left_over(Language::English).unwrap_or("all steps are done".into())),
                }
            }
        })
    }

    /// The activity during a build.
    fn building(&self, package: Package, language: Language) -> String {
        let verb = match self.has_tried(package) {
            true => language.pick("building", "正在构建"),
            false => language.pick("first build of", "首次构建"),
        };
        format!("{verb} {}", package.name())
    }

    /// The activity after a failure of this test. The screen may show another step, such as the end of a lab.
    fn recording(&self, test: &str) -> String {
        match self.course.find(short_name(test)) {
            Some((at, _)) if at != self.shown() => {
                let name = self.course.name(at);
                self.language.pick(
                    format!("recording a run of step {name}"),
                    format!("正在记录步骤 {name} 的一次运行"),
                )
            }
            _ => self
                .language
                .pick("recording the failure and its counterexample", "正在记录失败及其反例")
                .into(),
        }
    }

    /// Records that the user can now act on the result.
    fn has_result(&mut self) {
        self.took.get_or_insert(self.begun.elapsed());
    }

    /// Whether all steps of a lab have passed with the current sources.
    pub(crate) fn is_lab_done(&self, at: At) -> bool {
        self.course.all().filter(|it| it.lab == at.lab).all(|it| self.done(it) == Done::Done)
    }

    /// The last step of the lab that was just finished, if all its steps have passed.
    fn finished_lab(&self) -> Option<At> {
        self.finished.filter(|last| self.is_lab_done(*last))
    }

    /// Whether a test of the package was ever tried, with any sources.
    fn has_tried(&self, package: Package) -> bool {
        let is_known = |at: At, test: &String| {
            self.progress.failed_seed(test).is_some()
                || self.course.state_of(at, test, &self.progress, &self.sources) != State::Open
        };
        let mut steps = self.course.all().filter(|at| self.course.lab(*at).package() == package);
        steps.any(|at| self.course.step(at).tests.iter().any(|test| is_known(at, test)))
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

    pub(crate) fn done(&self, at: At) -> Done {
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

    /// The hints for a step that the user asked for.
    pub(crate) fn hints(&self, at: At) -> &[String] {
        self.hints.get(&(at, self.advising(at))).map(Vec::as_slice).unwrap_or_default()
    }

    /// The failing test of a step and its failure, whichever command found it.
    fn failure(&self, at: At) -> Option<(&str, FailedSeed)> {
        let report = self.report(at).map(|report| (report.test.as_str(), report.first.failure.clone()));
        report.or_else(|| self.earlier_failure(at))
    }

    /// The step whose task and hints help with the failure of a step. Without a failure, it is that step itself.
    pub(crate) fn advising(&self, at: At) -> At {
        self.failure(at).map_or(at, |(_, failure)| self.course.advising(&failure, at))
    }

    /// Whether none of the step's tests is known to have passed, with any sources.
    pub(crate) fn may_be_unwritten(&self, at: At) -> bool {
        !self.course.step(at).tests.iter().any(|test| {
            let state = self.course.state_of(at, test, &self.progress, &self.sources);
            matches!(state, State::Passed { .. } | State::Stale) || self.progress.had_passed(test)
        })
    }

    /// All hints for a step. If the failing test had passed before, the step's own hints do not fit the
    /// failure. Then the user's changes and the broken rule come first. The hints of the step that teaches the
    /// rule also come before the step's own. Recipes come last.
    fn all_hints(&self, at: At) -> Vec<String> {
        let broken = self.failure(at).filter(|(test, _)| self.progress.had_passed(test));
        let about_failure = broken.into_iter().flat_map(|(test, failure)| {
            let rule = failure.rule.map(|rule| broken_rule(self.root(), &rule, self.language));
            [Some(self.change_since(test)), rule].into_iter().flatten()
        });
        let mut steps = vec![self.advising(at), at];
        steps.dedup();
        let steps = steps.iter().map(|step| self.course.step(*step));
        // A course without recipes has an empty third hint.
        let hints =
            steps.clone().flat_map(|step| &step.words(self.language).hints).filter(|hint| !hint.is_empty());
        let title = self.language.pick("the recipe", "具体做法");
        let recipes = steps.filter_map(|step| {
            Some(format!("{title} ({})\n{}", step.words(self.language).title, step.recipe(self.language)?))
        });
        about_failure.chain(hints.cloned()).chain(recipes).collect()
    }

    /// Whether the test passed before, so that a change must have broken it.
    pub(crate) fn had_passed(&self, report: &FailedTest) -> bool {
        self.progress.had_passed(&report.test)
    }

    /// A hint with the user's changes since a test passed.
    fn change_since(&self, test: &str) -> String {
        let changes =
            self.passed_with.get(short_name(test)).map(|before| self.snapshot.changes_since(before));
        match (changes.filter(|changes| !changes.is_empty()), self.language) {
            (Some(changes), Language::English) => {
                format!("{test} had passed before you changed these lines. What do they do to it?\n{changes}")
            }
            (Some(changes), Language::Chinese) => {
                format!("改动这几行之前，{test} 是通过的。它们对它有什么影响？\n{changes}")
            }
            (None, Language::English) => {
                format!(
                    "{test} had passed before. What have you changed since? `git diff` shows it since your last commit."
                )
            }
            (None, Language::Chinese) => {
                format!("{test} 以前是通过的。那以后你改了什么？`git diff` 显示上次提交以来的改动。")
            }
        }
    }

    pub(crate) fn key(&mut self, key: KeyEvent) -> Option<Action> {
        if key.kind == KeyEventKind::Release {
            return None;
        }
        self.remark = None;
        let at = self.shown();
        self.turns = (key.code == KeyCode::Char(' ')).then(|| (at, self.turns() + 1));
        self.is_at_hint = key.code == KeyCode::Char('h') || self.is_at_hint && self.turns.is_some();
        if key.modifiers.contains(KeyModifiers::CONTROL) {
            return match key.code {
                KeyCode::Char('c' | 'd') => Some(Action::Quit),
                KeyCode::Char('z') => Some(Action::Suspend),
                _ => None,
            };
        }
        match key.code {
            KeyCode::Char('q') => Some(Action::Quit),
            KeyCode::Char('r') => Some(Action::Run { all: false }),
            KeyCode::Char('a') => Some(Action::Run { all: true }),
            KeyCode::Char('h') => {
                self.explained = None;
                let next = self.all_hints(at).into_iter().nth(self.hints(at).len());
                self.hints.entry((at, self.advising(at))).or_default().extend(next);
                None
            }
            KeyCode::Char('n') | KeyCode::Down => {
                // From the end of a lab, go to the next step that is not done.
                let is_end = self.chosen.is_none() && self.finished == Some(at);
                let next = if is_end { self.present() } else { self.course.all().find(|it| *it > at) };
                self.look(next)
            }
            KeyCode::Char('p') | KeyCode::Up => {
                let previous = self.course.all().rev().find(|it| *it < at);
                self.look(previous)
            }
            KeyCode::Char('o') => {
                let page = |report: &FailedTest| report.recorded.as_ref()?.page.clone();
                self.file(at, self.language.pick("timeline", "时间线"), page).map(Action::Browse)
            }
            KeyCode::Char('s') => {
                let counterexample =
                    self.report(at).and_then(|report| report.recorded.as_ref()?.counterexample.clone());
                if counterexample.is_none() {
                    self.say("this step has no failure with a counterexample", "这一步没有带反例的失败");
                }
                counterexample.map(|counterexample| Action::Play(counterexample.path))
            }
            KeyCode::Char('d') => self
                .failure_to(self.language.pick("debug", "调试"), at)
                .map(|(test, seed)| Action::Debug(test, seed)),
            KeyCode::Char('e') if self.explanation_of(at).is_some() => {
                self.explained = None;
                None
            }
            KeyCode::Char('e') => {
                self.explained =
                    self.failure_to(self.language.pick("explain", "解释"), at).map(|(test, _)| test);
                None
            }
            KeyCode::Char('w') if self.compiler_warnings.is_empty() => {
                self.say("the compiler has no warning about your files", "编译器对你的文件没有警告");
                None
            }
            KeyCode::Char('w') => Some(Action::ReadWarnings),
            KeyCode::Char('l') if !self.errors.is_empty() => Some(Action::ReadErrors),
            KeyCode::Char('l') => self.file(at, self.language.pick("log", "运行日志"), log).map(Action::Read),
            _ => None,
        }
    }

    /// Answers a key, in the user's language.
    pub(crate) fn say<T: Into<String>>(&mut self, english: T, chinese: T) {
        self.remark = Some(self.language.pick(english, chinese).into());
    }

    fn failure_to(&mut self, verb: &str, at: At) -> Option<(String, u64)> {
        let failed = self.report(at).map(|it| (it.test.clone(), it.first.failure.seed));
        if failed.is_none() {
            self.say(
                format!("there is nothing to {verb}: this step has no failure"),
                format!("这一步没有失败，无需{verb}"),
            );
        }
        failed
    }

    /// Shows another step. Back at the current step, the screen follows its progress again.
    fn look(&mut self, at: Option<At>) -> Option<Action> {
        if at.is_some() {
            self.finished = None;
            self.chosen = at.filter(|at| Some(*at) != self.present());
            self.drop_notices_of_last_failure();
        }
        None
    }

    fn file(&mut self, at: At, what: &str, of: impl Fn(&FailedTest) -> Option<PathBuf>) -> Option<PathBuf> {
        let file = self.report(at).and_then(of);
        if file.is_none() {
            self.say(
                format!("there is no {what}: it comes with a failure of this step"),
                format!("还没有{what}：这一步失败后才会有"),
            );
        }
        file
    }
}

fn manifests(root: &Path) -> Vec<Option<Vec<u8>>> {
    Package::all()
        .map(|package| std::fs::read(root.join(package.directory()).join("Cargo.toml")).ok())
        .collect()
}

/// The log of a recorded run, which ends with its report.
fn log(report: &FailedTest) -> Option<PathBuf> {
    report.recorded.as_ref()?.report.clone()
}

/// The sentence that states a rule, and the path of the rule's page.
pub(super) fn rule_statement(root: &Path, rule: &str, language: Language) -> (String, String) {
    let page = format!("{}/rules/{rule}.md", language.manual());
    let text = read_text(&root.join(&page)).unwrap_or_default();
    (text.split("**").nth(1).unwrap_or(rule).replace('\n', language.pick(" ", "")), page)
}

/// A hint with the statement of a rule and the path of its page.
fn broken_rule(root: &Path, rule: &str, language: Language) -> String {
    let (statement, page) = rule_statement(root, rule, language);
    match language {
        Language::English => format!("The report cites this rule: {statement} Its usual causes: {page}"),
        Language::Chinese => format!("报告引用了这条规则：{statement}常见的原因：{page}"),
    }
}

#[cfg(test)]
mod tests {
    use crate::commands::watch::view;
    use crate::outcome::run::FinishedRun;
    use crate::system::files::write_whole;

    use super::*;
    use crate::terminal::markdown::lay_out;

    /// A course with two labs of one step each.
    fn app() -> (tempfile::TempDir, App) {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| write_whole(&place.path().join(name), text).unwrap();
        put("raft/tests/suite.rs", "");
        put("raft/src/raft.rs", "one();\n");
        put("docs/rules/no-harm.md", "# no-harm\n\n**A server does\nno harm.**\n");
        let words =
            "title = 'It begins'\ntask = 'Do it'\nmistakes = []\nhints = ['first', 'second', 'third']\n";
        for (lab, test) in [("2a", "a_2A"), ("2b", "b_2B")] {
            let step =
                format!("[[step]]\nwrite = []\ntests = ['{test}']\n[step.en]\n{words}[step.zh]\n{words}");
            let check = "[check]\nen = ['Why does [it](it.md) work?']\nzh = []\n";
            put(
                &format!("raft/steps/{lab}.toml"),
                &format!("title = {{ en = 'x', zh = 'x' }}\n{step}{check}"),
            );
        }
        let course = Arc::new(StepOrder::read(place.path(), None).unwrap());
        (place, App::new(course, Language::English).unwrap())
    }

    /// Stores a result of a test with the current sources and reports it as a job does.
    fn tried(app: &mut App, test: &str, first: Option<FirstFailure>) -> Option<String> {
        let failure = first.as_ref().map(|first| first.failure.clone());
        let sources = Sources::read(app.root()).of(Package::named("raft").unwrap());
        Progress::update(app.root(), |progress| progress.note(test, sources, 3, failure)).unwrap();
        let Some(first) = first else {
            return app.receive((0, News::Noted(vec![test.into()]))).unwrap();
        };
        app.receive((0, News::Noted(Vec::new()))).unwrap();
        app.receive((0, News::Failed(Box::new(FailedTest { test: test.into(), first, recorded: None }))))
            .unwrap()
    }

    fn failure() -> Option<FirstFailure> {
        let mut run = FinishedRun::unknown("it harms");
        run.violation.rule = Some("no-harm".into());
        Some(FirstFailure::of(7, run))
    }

    fn press(app: &mut App, key: char) {
        assert_eq!(app.key(KeyEvent::new(KeyCode::Char(key), KeyModifiers::NONE)), None);
    }

    fn screen(app: &App) -> String {
        view::lines(app, 80, 24).into_iter().map(|line| line.text + "\n").collect()
    }

    #[test]
    fn a_failure_on_the_screen_ends_the_wait() {
        let (_place, mut app) = app();
        let trying = || News::Trying { test: "a_2A".into(), over: 1, of: 20 };
        app.receive((0, trying())).unwrap();
        let before = screen(&app);
        assert!(before.contains("a_2A: 1 of 20 runs") && !before.contains("You can go on"), "{before}");
        tried(&mut app, "a_2A", failure());
        app.receive((0, trying())).unwrap();
        let after = screen(&app);
        assert!(after.lines().next().unwrap().ends_with("; waits for a change"), "{after}");
        assert!(
            after.contains("\nYou can go on. In the background: earlier tests: 1 of 20 runs\n"),
            "{after}"
        );
        app.receive((0, News::Done)).unwrap();
        assert!(!screen(&app).contains("You can go on"));
    }

    #[test]
    fn the_failure_on_the_screen_is_debugged_and_explained() {
        let (_place, mut app) = app();
        let key = KeyEvent::new(KeyCode::Char('d'), KeyModifiers::NONE);
        assert_eq!(app.key(key), None);
        assert!(screen(&app).contains("there is nothing to debug"));
        tried(&mut app, "a_2A", failure());
        assert!(matches!(app.key(key), Some(Action::Debug(test, _)) if test == "a_2A"));
    }

    /// Presses space through all pages. Checks that each has the headline, and that one has `last`.
    #[track_caller]
    fn assert_headline_stays(app: &mut App, last: &str) {
        let mut pages = String::new();
        for _ in 0..12 {
            let page = screen(app);
            assert!(page.contains("\na_2A failed with seed 7\nit hangs\n"), "{page}");
            assert_eq!(page.matches("it hangs").count(), 1, "{page}");
            pages += &page;
            press(app, ' ');
        }
        assert!(pages.contains(last), "{pages}");
    }

    #[test]
    fn the_headline_stays_above_a_long_failure_its_explanation_and_its_hints() {
        let (_place, mut app) = app();
        let threads = String::from_iter((1..=100).map(|number| format!("\nthread {number}")));
        tried(
            &mut app,
            "a_2A",
            Some(FirstFailure::of(7, FinishedRun::unknown(&format!("it hangs{threads}")))),
        );
        assert_headline_stays(&mut app, "\nthread 100\n");

        let mut recorded = Recorded::invented(Default::default());
        recorded.located.diagnosis.details = (1..=100).map(|number| format!("line {number}")).collect();
        app.reports.get_mut("a_2A").unwrap().recorded = Some(recorded);
        press(&mut app, 'e');
        assert_headline_stays(&mut app, " line 100\n");
        press(&mut app, 'e');
        assert!(screen(&app).contains("\nthread 1\n"), "the same key leads back");

        "hhh".chars().for_each(|key| press(&mut app, key));
        assert_headline_stays(&mut app, "hint 3: third");
    }

    #[test]
    fn the_result_of_the_last_counterexample_is_shown_while_it_fails_and_when_it_changes() {
        let (_place, mut app) = app();
        let mut is_shown = |verdict: CounterexampleVerdict| {
            let line = app.receive((0, News::Counterexample(verdict.clone()))).unwrap();
            assert_eq!(line.is_some(), screen(&app).contains(&verdict.sentence()));
            line.is_some()
        };
        let results = [
            CounterexampleVerdict::Fails,
            CounterexampleVerdict::Fails,
            CounterexampleVerdict::Passes,
            CounterexampleVerdict::Passes,
        ];
        assert_eq!(results.map(&mut is_shown), [true, true, true, false]);
        press(&mut app, 's');
        assert!(screen(&app).contains("no failure with a counterexample"));
    }

    #[test]
    fn the_notices_about_a_failure_do_not_stand_in_another_one() {
        let (place, mut app) = app();
        let after_edit = |app: &mut App, text: &str, verdict, failure| {
            write_whole(&place.path().join("raft/src/raft.rs"), text).unwrap();
            assert!(app.sources_changed());
            app.took = None;
            app.receive((0, News::Counterexample(verdict))).unwrap();
            app.say("the timeline is old.html", "");
            assert!(screen(app).contains("the last counterexample") && screen(app).contains("old.html"));
            tried(app, "a_2A", failure);
            screen(app)
        };
        tried(&mut app, "a_2A", failure());
        let same = after_edit(&mut app, "two();", CounterexampleVerdict::Fails, failure());
        assert!(same.contains("still fails") && !same.contains("old.html"), "{same}");
        let other =
            after_edit(&mut app, "three();", CounterexampleVerdict::Passes, violation_of("commit-rule"));
        assert!(!other.contains("passes now") && !other.contains("old.html"), "{other}");
        app.receive((0, News::Counterexample(CounterexampleVerdict::Fails))).unwrap();
        assert!(!screen(&app).contains("still fails"), "the job has gone on to another lab");
    }

    #[test]
    fn the_answer_to_a_key_stands_above_the_failure() {
        let (_place, mut app) = app();
        tried(&mut app, "a_2A", failure());
        press(&mut app, 'w');
        assert!(screen(&app).contains("about your files\n\na_2A failed with seed 7"), "{}", screen(&app));
    }

    #[test]
    fn a_hint_follows_the_whole_failure_and_is_shown_at_once() {
        for lines in [1, 100] {
            let (_place, mut app) = app();
            let text = format!("it hangs{}", "\ndetail".repeat(lines));
            tried(&mut app, "a_2A", Some(FirstFailure::of(7, FinishedRun::unknown(&text))));
            press(&mut app, 'h');
            let screen = screen(&app);
            let (_, after) = screen.split_once("\n\nhint 1: first\n\n").expect(&screen);
            assert!(!after.contains("detail"), "{screen}");
        }
    }

    #[test]
    fn the_goal_comes_before_the_threads_that_hang() {
        let (_place, mut app) = app();
        let mut recorded = crate::engine::recorded_run::Recorded::invented(Default::default());
        recorded.stuck = vec!["a thread waits".into(); 100];
        tried(&mut app, "a_2A", failure());
        app.reports.get_mut("a_2A").unwrap().recorded = Some(recorded);
        assert!(screen(&app).contains("\nDo it\n... threads that hang: press space\n"), "{}", screen(&app));
        press(&mut app, ' ');
        assert!(screen(&app).contains("a thread waits"));
    }

    #[test]
    fn an_edit_leaves_the_steps_passed_but_unchecked() {
        let (place, mut app) = app();
        tried(&mut app, "a_2A", None);
        assert!(!screen(&app).contains("not checked"));
        write_whole(&place.path().join("raft/src/raft.rs"), "// A comment.\n").unwrap();
        assert!(app.sources_changed());
        assert_eq!(app.shown(), At { lab: 1, step: 0 });
        press(&mut app, 'p');
        let expected = "> ok ? 1. It begins\n  1 of 1 steps, not checked since your edit (ok ?)\n";
        assert!(screen(&app).contains(expected), "{}", screen(&app));
        tried(&mut app, "a_2A", failure());
        write_whole(&place.path().join("raft/src/raft.rs"), "// Another.\n").unwrap();
        assert!(app.sources_changed());
        for part in ["> ?    1. It begins\n", "1 failed before it (?)\n"] {
            assert!(screen(&app).contains(part), "{}", screen(&app));
        }
    }

    #[test]
    fn the_bookmark_returns_to_the_failure_on_the_screen_while_a_job_runs() {
        let (place, mut app) = app();
        let path = place.path().join("target/lab-reports").join(suite_protocol::LAST_FAILURE);
        let after_other_run = |app: &mut App| {
            write_whole(&path, "other 1\n").unwrap();
            app.keep_bookmarks();
            read_text(&path).unwrap()
        };
        tried(&mut app, "a_2A", failure());
        tried(&mut app, "b_2B", failure());
        assert_eq!([after_other_run(&mut app), after_other_run(&mut app)], ["a_2A 7\n"; 2]);
        app.receive((0, News::Done)).unwrap();
        assert_eq!(after_other_run(&mut app), "other 1\n", "another command has reported it");
        press(&mut app, 'n');
        assert_eq!(after_other_run(&mut app), "b_2B 7\n");
    }

    #[test]
    fn the_frame_and_the_rule_are_chinese_and_fit_the_screen() {
        let (place, mut app) = app();
        write_whole(&place.path().join("docs/zh/rules/no-harm.md"), "**服务器不做坏事。**").unwrap();
        app.language = Language::Chinese;
        tried(&mut app, "a_2A", failure());
        "hw".chars().for_each(|key| press(&mut app, key));
        let text = screen(&app);
        assert!(text.contains("规则：服务器不做坏事。") && text.contains("q 退出"), "{text}");
        let words = text.split(|letter: char| !letter.is_ascii_alphabetic()).filter(|word| word.len() > 2);
        let of_course_and_run = "begins harms docs rules harm cargo lab replay first gdb";
        assert_eq!(Vec::from_iter(words.filter(|word| !of_course_and_run.contains(word))), [""; 0], "{text}");
        for width in [20, 51, 80] {
            let lines = view::lines(&app, width, 24);
            assert!(lines.iter().all(|line| unicode_width::UnicodeWidthStr::width(&*line.text) <= width));
        }
    }

    #[test]
    fn a_first_build_says_how_long_it_takes() {
        let (place, mut app) = app();
        let head = |app: &mut App| {
            let message = app.receive((0, News::Building(Package::named("raft").unwrap()))).unwrap();
            assert_eq!(message.as_deref(), Some("building raft"));
            screen(app).lines().next().unwrap().to_owned()
        };
        assert!(head(&mut app).contains("first build of raft: a few minutes"));
        tried(&mut app, "a_2A", failure());
        write_whole(&place.path().join("raft/src/raft.rs"), "two();\n").unwrap();
        assert!(app.sources_changed());
        app.took = None;
        assert!(head(&mut app).contains("  building raft ... "));
    }

    #[test]
    fn a_long_build_says_how_many_crates_are_done() {
        let (_place, mut app) = app();
        let progress = || (0, News::Compiled { package: Package::named("raft").unwrap(), done: 12, of: 85 });
        app.build_line_at -= BUILD_LINE_EVERY;
        assert_eq!(app.receive(progress()).unwrap().unwrap(), "first build of raft: 12 of 85 crates");
        assert!(screen(&app).contains("  first build of raft: 12 of 85 crates ... "), "{}", screen(&app));
    }

    #[test]
    fn the_compilers_warnings_come_before_the_failure() {
        let (_place, mut app) = app();
        press(&mut app, 'w');
        assert!(screen(&app).contains("no warning"));
        press(&mut app, 'x');
        // The build of another lab repeats the first warning.
        for line in [1, 1, 2, 3, 4, 5] {
            let warning =
                CompilerWarning { summary: format!("a.rs:{line}: unused"), rendered: String::new() };
            app.receive((0, News::Warned(warning))).unwrap();
        }
        tried(&mut app, "a_2A", failure());
        let expected =
            "\na.rs:1: unused\na.rs:2: unused\n5 warnings of the compiler: press w\n\na_2A failed with";
        assert!(screen(&app).contains(expected), "{}", screen(&app));
        assert_eq!(
            app.key(KeyEvent::new(KeyCode::Char('w'), KeyModifiers::NONE)),
            Some(Action::ReadWarnings)
        );
    }

    /// If an error does not fit on the screen, space shows its rest, and `l` all errors.
    #[test]
    fn a_long_error_names_the_key_that_shows_the_rest() {
        let (_place, mut app) = app();
        let error = "error: wrong\n".repeat(30);
        app.receive((0, News::NotBuilt(vec![error, "error: worse".into()]))).unwrap();
        assert!(screen(&app).contains(" more lines: press space\n"), "{}", screen(&app));
        assert_eq!(app.key(KeyEvent::new(KeyCode::Char('l'), KeyModifiers::NONE)), Some(Action::ReadErrors));
    }

    #[test]
    fn a_finished_lab_stays_on_the_screen_until_the_user_continues() {
        let (_place, mut app) = app();
        assert_eq!(tried(&mut app, "a_2A", None).unwrap(), "ok      a_2A\ndone    2A x");
        tried(&mut app, "b_2B", failure());
        let closing =
            "Lab 2A is done. Check your work:\n- Why does it (docs/it.md) work?\nPress n to begin lab 2B.\n";
        assert!(screen(&app).contains(closing), "{}", screen(&app));
        press(&mut app, 'n');
        assert!(screen(&app).contains("it harms"), "{}", screen(&app));
        press(&mut app, 'p');
        assert!(screen(&app).contains(closing), "it can be read again");
        assert!(!screen(&app).contains("solution"), "it would solve lab 2B too");
    }

    fn violation_of(rule: &str) -> Option<FirstFailure> {
        let mut run = FinishedRun::unknown("it is wrong");
        run.violation.rule = Some(rule.into());
        Some(FirstFailure::of(7, run))
    }

    /// The real steps of 2A and 2B, with the last one on the screen. Also returns its tests.
    fn app_at_end_of_2b() -> (tempfile::TempDir, App, Vec<String>) {
        let place = tempfile::tempdir().unwrap();
        write_whole(&place.path().join("raft/tests/suite.rs"), "").unwrap();
        for file in ["raft/steps/2a.toml", "raft/steps/2b.toml"] {
            write_whole(&place.path().join(file), read_text(&Path::new("..").join(file)).unwrap()).unwrap();
        }
        let course = Arc::new(StepOrder::read(place.path(), None).unwrap());
        let last = course.all().next_back().unwrap();
        let tests = course.step(last).tests.clone();
        (place, App { chosen: Some(last), ..App::new(course, Language::English).unwrap() }, tests)
    }

    /// A step stops at its first failure, so a repaired test may never be reported as passed.
    #[test]
    fn a_failure_of_earlier_code_gives_way_to_the_next_result() {
        let (place, mut app, tests) = app_at_end_of_2b();
        tried(&mut app, &tests[0], failure());
        tried(&mut app, &tests[1], None);
        assert!(app.report(app.shown()).is_some(), "the code is the same");
        write_whole(&place.path().join("raft/src/raft.rs"), "two();\n").unwrap();
        assert!(app.sources_changed());
        let meanwhile = screen(&app);
        tried(&mut app, &tests[1], violation_of("commit-rule"));
        let after = screen(&app);
        assert!(after.contains("it is wrong") && !after.contains("it harms"), "{after}");
        let key = KeyEvent::new(KeyCode::Char('d'), KeyModifiers::NONE);
        assert_eq!(app.key(key), Some(Action::Debug(tests[1].clone(), 7)));
        assert_eq!([meanwhile, after].map(|text| text.contains("before your last change")), [true, false]);
    }

    #[test]
    fn only_a_failure_on_the_screen_is_called_the_failure() {
        let (_place, mut app) = app();
        tried(&mut app, "a_2A", None);
        tried(&mut app, "b_2B", failure());
        let done = screen(&app);
        assert!(done.contains("a run of step 2B.1") && !done.contains("failure"), "{done}");
        press(&mut app, 'n');
        tried(&mut app, "b_2B", failure());
        assert!(screen(&app).contains("recording the failure"));
    }

    fn shows_task(app: &App, at: At) -> bool {
        let screen = view::lines(app, 1000, 80);
        let task = lay_out(&app.course.step(at).words(app.language).task, 1000);
        task.iter().all(|text| screen.iter().any(|line| line.text == *text))
    }

    #[test]
    fn space_leads_from_a_failure_through_the_whole_task_on_a_small_screen() {
        let (_place, mut app, tests) = app_at_end_of_2b();
        tried(&mut app, &tests[0], failure());
        for (language, width, height) in [(Language::English, 80, 24), (Language::Chinese, 50, 14)] {
            app.language = language;
            let text =
                |app: &App| Vec::from_iter(view::lines(app, width, height).into_iter().map(|line| line.text));
            let mut unseen = lay_out(&app.course.step(app.shown()).words(language).task, width);
            for _ in 0..8 {
                let screen = text(&app);
                unseen.retain(|line| !screen.contains(line));
                press(&mut app, ' ');
            }
            assert_eq!(unseen, [""; 0]);
            press(&mut app, 'x');
            assert!(
                text(&app).concat().contains("cargo lab replay"),
                "another key leads back to the failure"
            );
        }
    }

    #[test]
    fn advice_comes_from_the_step_that_teaches_the_broken_rule() {
        let (_place, mut app, tests) = app_at_end_of_2b();
        tried(&mut app, &tests[0], None);
        for (rule, lab, step) in [("commit-rule", 1, 3), ("one-vote-per-term", 0, 2)] {
            tried(&mut app, &tests[1], violation_of(rule));
            press(&mut app, 'h');
            let lines = view::lines(&app, 1000, 40);
            let has_task = |at: At| shows_task(&app, at);
            let teaching = At { lab, step };
            assert!(has_task(teaching) && !has_task(app.shown()), "{lines:#?}");
            let hints = &app.course.step(teaching).words(Language::English).hints;
            assert_eq!(app.hints(app.shown()), &hints[..1]);
        }
    }

    #[test]
    fn a_rule_leads_neither_ahead_nor_to_a_step_of_a_mere_symptom() {
        let (_place, app, _) = app_at_end_of_2b();
        for (rule, reached) in [("commit-rule", At { lab: 1, step: 0 }), ("no-agreement", app.shown())] {
            let failure = violation_of(rule).unwrap().failure;
            assert_eq!(app.course.advising(&failure, reached), reached);
        }
    }

    #[test]
    fn the_rule_of_the_finding_comes_before_the_broken_rule() {
        let (_place, mut app, tests) = app_at_end_of_2b();
        let mut run =
            FinishedRun { taught_rule: Some("commit-rule".into()), ..FinishedRun::unknown("it is wrong") };
        run.violation.rule = Some("log-matching".into());
        tried(&mut app, &tests[0], Some(FirstFailure::of(7, run)));
        assert_eq!(app.advising(app.shown()), At { lab: 1, step: 3 });
    }

    /// Before a step is written, its tests may break any rule.
    #[test]
    fn a_step_that_may_be_unwritten_keeps_its_task() {
        let (_place, mut app, tests) = app_at_end_of_2b();
        tried(&mut app, &tests[0], violation_of("commit-rule"));
        let text = String::from_iter(view::lines(&app, 1000, 40).into_iter().map(|line| line.text));
        let own = app.course.step(app.shown()).words(Language::English).clone();
        assert!(text.contains("step 2B.4") && shows_task(&app, app.shown()), "{text}");
        "hhhh".chars().for_each(|key| press(&mut app, key));
        assert_eq!(app.hints(app.shown())[3], own.hints[0]);
    }

    #[test]
    fn the_recipe_is_shown_only_as_the_last_hint() {
        let (place, _) = app();
        let recipe = "[[recipe]]\nstep = 'It begins'\nen = '1. Copy this.'\nzh = ''\n";
        write_whole(&place.path().join("raft/steps/recipes/2a.toml"), recipe).unwrap();
        let course = Arc::new(StepOrder::read(place.path(), None).unwrap());
        let mut app = App::new(course, Language::English).unwrap();
        "hhh".chars().for_each(|key| press(&mut app, key));
        assert!(screen(&app).contains("third") && !screen(&app).contains("Copy"), "{}", screen(&app));
        press(&mut app, 'h');
        let text = screen(&app);
        assert!(text.contains("hint 4: the recipe") && text.contains("1. Copy this."), "{text}");
    }

    #[test]
    fn a_course_without_recipes_has_two_hints() {
        let (place, _) = app();
        let steps = place.path().join("raft/steps/2a.toml");
        write_whole(&steps, read_text(&steps).unwrap().replace("third", "")).unwrap();
        let course = Arc::new(StepOrder::read(place.path(), None).unwrap());
        let mut app = App::new(course, Language::English).unwrap();
        "hhhh".chars().for_each(|key| press(&mut app, key));
        assert_eq!(app.hints(app.shown()), ["first", "second"]);
    }

    /// The step's own hints are about writing the code, which is done.
    #[test]
    fn a_regression_has_hints_about_the_change() {
        let (place, mut app) = app();
        tried(&mut app, "a_2A", failure());
        press(&mut app, 'h');
        assert_eq!(app.hints(app.shown()), ["first"]);
        let save = |app: &mut App, text: &str| {
            write_whole(&place.path().join("raft/src/raft.rs"), text).unwrap();
            assert!(app.sources_changed() && !app.sources_changed());
        };
        save(&mut app, "one(1);\n");
        tried(&mut app, "a_2A", None);
        save(&mut app, "one(1);\ntwo();\n");
        tried(&mut app, "a_2A", failure());
        assert!(screen(&app).contains("press h"), "{}", screen(&app));
        "hhhhhh".chars().for_each(|key| press(&mut app, key));
        let [change, rule, rest @ ..] = app.hints(app.shown()) else {
            panic!("{:?}", app.hints(app.shown()))
        };
        assert!(change.ends_with("\n  raft/src/raft.rs:2: two();\n"), "{change}");
        assert!(rule.ends_with(": A server does no harm. Its usual causes: docs/rules/no-harm.md"), "{rule}");
        assert_eq!(rest, ["first", "second", "third"]);
    }

    #[test]
    fn warnings_and_the_graders_remarks_are_on_the_screen() {
        use crate::outcome::{run::RunResult, tally::Tally, warnings::WarningKind};
        let (place, mut app) = app();
        let mut tally = Tally::new(&[7]);
        let warnings =
            vec![suite_protocol::Warning { kind: WarningKind::Suspicious, text: "it is odd".into() }];
        tally.count(7, FinishedRun { result: RunResult::Passed, warnings, ..FinishedRun::unknown("") });
        let sources = Sources::read(app.root()).of(Package::named("raft").unwrap());
        Progress::update(app.root(), |progress| progress.note_tally("a_2A", sources, &tally)).unwrap();
        app.receive((0, News::Noted(vec!["a_2A".into()]))).unwrap();
        app.receive((
            0,
            News::Checked(Preview { refusal: Some("it is forbidden".into()), ..Preview::default() }),
        ))
        .unwrap();
        for part in [
            "> ok ! 1. It begins\n  ok !: passed with warnings\n",
            "\nwarning: a_2A: it is odd (in 1 of 1 runs",
            "\n  it is forbidden\n",
        ] {
            assert!(screen(&app).contains(part), "{part:?} is missing in:\n{}", screen(&app));
        }
        write_whole(&place.path().join("raft/Cargo.toml"), "").unwrap();
        assert!(app.sources_changed() && !app.sources_changed());
    }
}
