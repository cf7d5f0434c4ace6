//! Finds the code of a service that has run in a [`Stage`] of a request.
//!
//! Only the names of the contract are known. So a stage gets one location only if that code has made its message or its
//! result. For the others, the functions that ran are listed.

use std::cmp::Reverse;

use labsim::coverage::{Line, Stretch};

use super::locate::{Execution, Found};
use super::sources::{Function, Sources, words};
use crate::findings::Stage;
use crate::sort;

impl Stage {
    /// When the listed functions have run, if the stage gets a list.
    pub(super) fn occasion(&self) -> Option<&'static str> {
        match self {
            Stage::Executes => Some("ran after the commit, on the thread that applies commands"),
            Stage::Restores => Some("ran when the server got its snapshot"),
            Stage::Snapshots => Some("ran before the server saved that snapshot"),
            Stage::Creates | Stage::Builds(_) | Stage::Returns | Stage::Answers(_) => None,
        }
    }
}

impl Execution<'_> {
    pub(super) fn code_of(&self, stage: &Stage) -> Vec<Found> {
        let (line, did) = match stage {
            Stage::Creates => (self.constructor(), "created the clerk"),
            Stage::Builds(literal) => (self.builder(literal), "built the message"),
            Stage::Returns => (self.returner(), "returned this result"),
            Stage::Answers(method) => (self.handler_named(method), "gave this reply"),
            Stage::Executes | Stage::Restores | Stage::Snapshots => {
                let applier = self.applier();
                let is_meant = |stretch: &Stretch| applier.is_none_or(|thread| stretch.thread == thread);
                let found = |line| Some(Found::observed(line, stage.occasion()?));
                return self.busiest_first(&is_meant).into_iter().filter_map(found).collect();
            }
        };
        Vec::from_iter(line.map(|line| Found::inferred(line, did)))
    }

    /// The lines of the tested lab in some stretches.
    fn tested_lines(&self, is_meant: &dyn Fn(&Stretch) -> bool) -> Vec<Line> {
        let lines =
            self.stretches.iter().filter(|stretch| is_meant(stretch)).flat_map(|stretch| &stretch.lines);
        lines.copied().filter(|line| self.sources().is_tested(*line)).collect()
    }

    fn lines_of_last_thread(&self) -> Vec<Line> {
        let last = self.stretches.last().map(|stretch| stretch.thread);
        self.tested_lines(&|stretch| Some(stretch.thread) == last)
    }

    /// The first line of each function that has run, by the number of its lines that ran.
    fn busiest_first(&self, is_meant: &dyn Fn(&Stretch) -> bool) -> Vec<Line> {
        let (sources, lines) = (self.sources(), sort::distinct(self.tested_lines(is_meant)));
        let mut firsts = sort::distinct(lines.iter().map(|line| sources.function_of(*line).first));
        let weight =
            |first: &Line| lines.iter().filter(|line| sources.function_of(**line).first == *first).count();
        sort::by_key(&mut firsts, |first| Reverse(weight(first)));
        firsts
    }

    /// The thread that has taken a message from the apply channel. Its code may belong to an earlier lab.
    fn applier(&self) -> Option<u32> {
        let sources = self.sources();
        let takes_message = |line: &Line| {
            !sources.is_of_raft(*line) && sources.find(sources.function_of(*line), "ApplyMsg::").is_some()
        };
        self.stretches
            .iter()
            .find(|stretch| stretch.lines.iter().any(takes_message))
            .map(|stretch| stretch.thread)
    }

    /// The contract's `new` in the file of the clerk that has made a call.
    fn constructor(&self) -> Option<Line> {
        let file = self.lines_of_last_thread().last()?.file;
        let is_it = |function: &&Function| function.first.file == file && function.name == "new";
        self.sources().functions.iter().find(is_it).map(|function| function.first)
    }

    /// The function that ran last before an operation returned.
    fn returner(&self) -> Option<Line> {
        Some(self.sources().function_of(*self.lines_of_last_thread().last()?).first)
    }

    /// The handler of a procedure. A state machine may have a function of the same name, but it returns no `Result`.
    fn handler_named(&self, method: &str) -> Option<Line> {
        let sources = self.sources();
        let functions = self.tested_lines(&|_| true).into_iter().map(|line| sources.function_of(line));
        let mut named = functions.filter(|function| function.name == method);
        named.find(|function| returns_result(function, sources)).map(|function| function.first)
    }

    /// The line that has built a value, on the thread that sent it.
    fn builder(&self, literal: &str) -> Option<Line> {
        let builds = |line: &Line| {
            let Some((before, after)) = self.sources().line(*line).code.split_once(literal) else {
                return false;
            };
            let is_pattern = after.contains("=>") || before.ends_with("let ") || before.contains("fn ");
            let is_whole_word = !before.ends_with(|sign: char| sign.is_alphanumeric() || sign == '_');
            !literal.is_empty() && is_whole_word && !is_pattern
        };
        self.lines_of_last_thread().into_iter().rfind(builds)
    }
}

fn returns_result(function: &Function, sources: &Sources) -> bool {
    let mut head = (function.first.number..=function.open).map(|number| Line { number, ..function.first });
    head.any(|line| sources.line(line).code.contains("Result<"))
}

/// Where a line of code last calls the function with this name.
pub(super) fn call_at(code: &str, name: &str) -> Option<usize> {
    let is_call = |(at, word): &(usize, &str)| *word == name && code[at + name.len()..].starts_with('(');
    words(code).filter(is_call).last().map(|(at, _)| at)
}
