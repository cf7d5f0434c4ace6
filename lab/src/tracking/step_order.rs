//! The steps of all labs, in the order in which students do them.

use std::io;
use std::path::{Path, PathBuf};

use lab_core::course::labs::Lab;
use lab_core::course::model_code;
use lab_core::course::names::Names;
use lab_core::course::steps::{LabSteps, Language, Step};
use lab_core::outcome::verdict::FailedSeed;
use serde::Serialize;

use crate::tracking::saved_results::{Progress, Sources, State};

/// All labs that have steps, except the optional ones that the user has not named.
#[derive(Debug)]
pub(crate) struct StepOrder {
    pub(crate) root: PathBuf,
    pub(crate) names: Names,
    pub(crate) labs: Vec<(Lab, LabSteps)>,
    /// The index of the lab to begin with, if the user chose one.
    pub(crate) first: Option<usize>,
}

/// A step, given by the index of its lab and its index there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct At {
    pub(crate) lab: usize,
    pub(crate) step: usize,
}

impl StepOrder {
    pub(crate) fn read(root: &Path, from: Option<Lab>) -> io::Result<StepOrder> {
        StepOrder::read_with(root, from, from.as_slice())
    }

    /// Also reads the optional labs among `named`.
    pub(crate) fn read_with(root: &Path, from: Option<Lab>, named: &[Lab]) -> io::Result<StepOrder> {
        let (names, mut labs) = (Names::of_tree(root)?, Vec::new());
        for lab in names.syllabus().labs_then_others().filter(|lab| !lab.is_optional() || named.contains(lab))
        {
            labs.extend(LabSteps::read(root, lab)?.map(|steps| (lab, steps)));
        }
        let first = from.and_then(|from| labs.iter().position(|(lab, _)| *lab == from));
        if labs.is_empty() || from.is_some() && first.is_none() {
            let lab = from.map_or(String::new(), |lab| format!(" of lab {lab}"));
            let why = format!("this project has no steps{lab}, but `cargo lab run` works without them");
            return Err(io::Error::other(why));
        }
        Ok(StepOrder { root: root.to_owned(), names, labs, first })
    }

    /// All steps, in order.
    pub(crate) fn all(&self) -> impl DoubleEndedIterator<Item = At> + '_ {
        let of_lab = |(lab, (_, steps)): (usize, &(Lab, LabSteps))| {
            (0..steps.steps.len()).map(move |step| At { lab, step })
        };
        self.labs.iter().enumerate().flat_map(of_lab)
    }

    pub(crate) fn lab(&self, at: At) -> Lab {
        self.labs[at.lab].0
    }

    /// The name and title of the lab, such as `2A leader election`.
    pub(crate) fn lab_title(&self, at: At, language: Language) -> String {
        let (lab, steps) = &self.labs[at.lab];
        format!("{} {}", self.names.label(*lab), steps.title(language))
    }

    pub(crate) fn step(&self, at: At) -> &Step {
        &self.labs[at.lab].1.steps[at.step]
    }

    /// Whether this is the last step of its lab.
    pub(crate) fn is_last(&self, at: At) -> bool {
        at.step + 1 == self.labs[at.lab].1.steps.len()
    }

    /// The name of the step, such as `2B.3`.
    pub(crate) fn name(&self, at: At) -> String {
        format!("{}.{}", self.lab(at), at.step + 1)
    }

    /// The earliest step that has this test, and the test's position in that step.
    pub(crate) fn find(&self, test: &str) -> Option<(At, usize)> {
        self.all().find_map(|at| Some((at, self.step(at).tests.iter().position(|it| it == test)?)))
    }

    /// The step whose task and hints help with a failure in the step `reached`. That is an earlier step of its crate if
    /// no other one teaches the rule, up to the end of this lab. A report cites the same step.
    pub(crate) fn advising(&self, failure: &FailedSeed, reached: At) -> At {
        let Some(rule) = failure.rule_to_teach() else { return reached };
        let package = self.lab(reached).package();
        let steps = self.all().filter(|at| at.lab <= reached.lab && self.lab(*at).package() == package);
        match Vec::from_iter(steps.filter(|at| self.step(*at).rules.iter().any(|taught| taught == rule)))[..]
        {
            [only] => only.min(reached),
            _ => reached,
        }
    }

    /// The path of the lab's guide, with the name and title of the step.
    pub(crate) fn citation(&self, at: At, language: Language) -> String {
        let guide = format!("{}/{}", language.manual(), self.lab(at).guide());
        let (name, title) = (self.name(at), &self.step(at).words(language).title);
        language.pick(format!("{guide}, step {name}: {title}"), format!("{guide}，步骤 {name}：{title}"))
    }

    pub(crate) fn state_of(&self, at: At, test: &str, progress: &Progress, sources: &Sources) -> State {
        progress.of(test, sources.of(self.lab(at).package()))
    }

    pub(crate) fn done(&self, at: At, progress: &Progress, sources: &Sources) -> StepState {
        let tests = self.step(at).tests.iter();
        let states: Vec<State> = tests.map(|test| self.state_of(at, test, progress, sources)).collect();
        StepState::of(&states)
    }

    /// Whether a test of the step was skipped. The step is not done then, but the student can go on to the next one.
    pub(crate) fn has_skipped_test(&self, at: At, progress: &Progress) -> bool {
        self.step(at).tests.iter().any(|test| progress.is_skipped(test))
    }

    /// Whether the step has passed once, and has not run with the present sources. It may have failed in between.
    pub(crate) fn is_unchecked(&self, at: At, progress: &Progress, sources: &Sources) -> bool {
        let has_passed = |test: &String| match self.state_of(at, test, progress, sources) {
            State::Passed { .. } | State::Stale => !progress.is_skipped(test),
            State::Open => progress.had_passed(test),
            State::Failed(_) => false,
        };
        self.done(at, progress, sources) != StepState::Done && self.step(at).tests.iter().all(has_passed)
    }

    /// The files of a solution to compare a lab with, once the student has finished every lab that they solve.
    pub(crate) fn model_files(&self, lab: Lab, progress: &Progress, sources: &Sources) -> Vec<PathBuf> {
        model_code::files(&self.root, lab, |other| {
            let steps = Vec::from_iter(self.all().filter(|at| self.lab(*at) == other));
            let has_passed = |at: &At| {
                self.done(*at, progress, sources) >= StepState::Stale && !self.has_skipped_test(*at, progress)
            };
            !steps.is_empty() && steps.iter().all(has_passed)
        })
    }

    /// Stores that an update has replaced the `earlier` steps by these. Nearly every release adds a test to some step.
    /// If the step's other tests had passed, it becomes unchecked, so that the student is not sent back to it.
    pub(crate) fn carry_progress_over(&self, earlier: &StepOrder) -> io::Result<()> {
        let (progress, sources) = (Progress::read(&self.root)?, Sources::read(&self.root));
        if progress.is_empty() {
            return Ok(());
        }
        let mut added = Vec::new();
        for at in self.all() {
            let (old, new): (Vec<_>, Vec<_>) =
                self.step(at).tests.iter().partition(|test| earlier.find(test).is_some());
            let states = Vec::from_iter(old.iter().map(|test| self.state_of(at, test, &progress, &sources)));
            if !old.is_empty() && StepState::of(&states) >= StepState::Stale {
                added.extend(new);
            }
        }
        Progress::update(&self.root, |progress| progress.note_update(&added))
    }

    /// The first step that is not done, beginning with the lab that the user chose.
    pub(crate) fn present(&self, progress: &Progress, sources: &Sources) -> Option<At> {
        self.first_to_do(|at| self.done(at, progress, sources))
    }

    /// Like [`present`](StepOrder::present), but passes over a step that an edit broke and a later edit may have
    /// repaired.
    pub(crate) fn next_to_write(&self, progress: &Progress, sources: &Sources) -> Option<At> {
        self.first_to_do(|at| match self.is_unchecked(at, progress, sources) {
            true => StepState::Stale,
            false => self.done(at, progress, sources),
        })
    }

    fn first_to_do(&self, done: impl Fn(At) -> StepState) -> Option<At> {
        let steps: Vec<At> = self.all().filter(|at| at.lab >= self.first.unwrap_or_default()).collect();
        let states = steps.iter().map(|at| (self.lab(*at), done(*at)));
        let states: Vec<(Lab, StepState)> = states.collect();
        match self.first {
            Some(_) => states.iter().position(|(_, done)| *done <= StepState::Open),
            None => StepState::first_to_do(&states),
        }
        .map(|place| steps[place])
    }

    /// Without a present step, a sentence about a step that is still not done: one before the chosen lab, or one
    /// that has passed only with earlier sources. Lab 0 is optional.
    pub(crate) fn left_over(
        &self,
        progress: &Progress,
        sources: &Sources,
        language: Language,
    ) -> Option<String> {
        let graded = self.all().filter(|at| self.lab(*at).is_graded());
        let left = graded
            .map(|at| (at, self.done(at, progress, sources)))
            .filter(|(_, state)| *state != StepState::Done);
        let (at, done) = left.min_by_key(|(_, done)| *done == StepState::Stale)?;
        let (english, chinese) = match done {
            StepState::Stale if self.has_skipped_test(at, progress) => {
                ("has tests that need virtual time", "有测试需要虚拟时间")
            }
            StepState::Stale => ("has not run with your present code", "还没有用现在的代码运行过"),
            _ if self.is_unchecked(at, progress, sources) => {
                ("failed before your edit", "在你修改之前失败了")
            }
            _ => ("is not done", "还没有完成"),
        };
        let (name, command) = (self.name(at), format!("cargo lab watch {}", self.lab(at)));
        Some(
            language.pick(
                format!("Step {name} {english}: {command}"),
                format!("步骤 {name} {chinese}：{command}"),
            ),
        )
    }
}

/// The state of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StepState {
    /// At least one test fails.
    Failed,
    /// At least one test has not been tried yet, and none fails.
    Open,
    /// No test fails, but some passed only with earlier sources, or were skipped.
    Stale,
    /// All its tests passed with the present sources.
    Done,
}

impl StepState {
    /// The state of a step whose tests have these states.
    pub(crate) fn of<'a>(tests: impl IntoIterator<Item = &'a State>) -> StepState {
        let of_one = |state: &State| match state {
            State::Failed(_) => StepState::Failed,
            State::Open => StepState::Open,
            State::Stale => StepState::Stale,
            State::Passed { .. } => StepState::Done,
        };
        tests.into_iter().map(of_one).min().unwrap_or(StepState::Done)
    }

    /// The index of the first step to do, from all steps in order. Skips lab 0 once another lab was begun,
    /// because it is optional.
    pub(crate) fn first_to_do(steps: &[(Lab, StepState)]) -> Option<usize> {
        let is_begun = steps.iter().any(|(lab, done)| lab.is_graded() && *done != StepState::Open);
        steps.iter().position(|(lab, done)| *done <= StepState::Open && (lab.is_graded() || !is_begun))
    }

    pub(crate) fn word(self, language: Language) -> &'static str {
        match self {
            StepState::Open => "-",
            StepState::Failed => language.pick("FAILED", "失败"),
            StepState::Stale => language.pick("again", "待重跑"),
            StepState::Done => language.pick("ok", "通过"),
        }
    }
}
