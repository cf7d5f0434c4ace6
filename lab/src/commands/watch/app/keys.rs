//! The keys of `cargo lab watch`, and the [`Action`] that each asks for.

use std::path::PathBuf;

use crossterm::event::{KeyCode, KeyEvent, KeyEventKind, KeyModifiers};

use super::App;
use crate::commands::watch::job::FailedTest;
use crate::tracking::step_order::At;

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

impl App {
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

/// The log of a recorded run, which ends with its report.
fn log(report: &FailedTest) -> Option<PathBuf> {
    report.recorded.as_ref()?.report.clone()
}
