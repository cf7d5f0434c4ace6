//! Applies the [`News`] of a job to the state, and describes each for the output without a screen.

use std::io;
use std::time::{Duration, Instant};

use lab_core::course::labs::Package;
use lab_core::course::steps::Language;
use lab_core::engine::self_test;
use lab_core::engine::workspace::short_name;
use lab_core::outcome::tally::FirstFailure;
use lab_core::outcome::verdict::FailedSeed;
use lab_core::outcome::warnings::RelaxedCheck;

use super::{App, ShownFailure};
use crate::commands::play::CounterexampleVerdict;
use crate::commands::watch::inspect_advice;
use crate::commands::watch::job::{FailedTest, News};
use crate::tracking::saved_results::{Progress, State};
use crate::tracking::step_order::{At, StepState};
use crate::tracking::warning_lines::warning_lines;

/// The interval between two lines about the progress of a build, in the output without a screen.
pub(super) const BUILD_LINE_EVERY: Duration = Duration::from_secs(10);

impl App {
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
    pub(super) fn drop_notices_of_last_failure(&mut self) {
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
                hints.retain(|(at, _), _| course.done(*at, progress, sources) != StepState::Done);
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
                        if recorded.counterexample.is_some() {
                            (self.counterexample, self.counterexample_news) =
                                (Some(CounterexampleVerdict::Fails), None);
                        }
                        let page = recorded.page.as_ref().map(|page| format!("timeline {}", page.display()));
                        let advice = report.inspect_advice();
                        let advice = advice.map(|advice| inspect_advice::text(advice, self.language) + "\n");
                        let screen = report.first_screen().map(|screen| screen.trim_end().to_owned() + "\n");
                        page.map(|page| String::from_iter(advice.into_iter().chain(screen)) + &page)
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
}

/// A line for each limitation of the simulator, or `None` if there are none.
pub(crate) fn limitation_notes<'a>(
    limitations: impl IntoIterator<Item = &'a RelaxedCheck>,
) -> Option<String> {
    let notes = self_test::notes(limitations);
    (!notes.is_empty()).then(|| format!("note: {}", notes.join("\nnote: ")))
}
