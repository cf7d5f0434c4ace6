//! Finds the function of a service that owns a [`Stage`] of a request, among those that ran.
//!
//! The guides fix few names, so the search goes by what a function does: it takes messages from the apply channel,
//! builds a message, or has the loop of a clerk.

use labsim::coverage::Line;

use super::locate::{Execution, Found};
use super::sources::{Function, Sources, words};
use crate::findings::Stage;

const LOOPS: [&str; 3] = ["loop", "while", "for"];
const PROPOSES: &str = "gives commands to Raft";
const BRANCHES: [&str; 2] = ["if", "match"];

/// The lines that one thread has run in the tested lab.
struct Thread<'a> {
    sources: &'a Sources,
    lines: Vec<Line>,
}

impl<'a> Execution<'a> {
    /// The best place first.
    pub(super) fn owners(&self, stage: &Stage) -> Vec<Found> {
        let head = |function: Option<&Function>| function.map(|function| function.first);
        let of_clerk = |keywords| head(self.last_thread()?.outermost_with(keywords));
        let executor = |words| head(self.applier()?.executor(words));
        let places = match stage {
            Stage::Creates => vec![(self.constructor(), "gives each clerk its id")],
            Stage::Builds(literal) => vec![(self.builder(literal), "built the message")],
            Stage::Retries => vec![(of_clerk(&LOOPS), "repeats the request")],
            Stage::Returns => vec![(of_clerk(&BRANCHES), "chose the result")],
            Stage::Proposes(method) => {
                vec![(self.named(method), "got the request"), (self.proposer(), PROPOSES)]
            }
            // Either side may compare the command with the one that the handler waits for.
            Stage::Answers(method) => vec![
                (self.named(method), "answered"),
                (self.proposer(), PROPOSES),
                (executor(&[]), "applied a command meanwhile"),
            ],
            Stage::Executes(words) if words.is_empty() && self.applier().is_none() => {
                vec![(self.idle_applier(), "takes commands from the apply channel, and did not run")]
            }
            Stage::Executes(words) => vec![(executor(words), "executed the command")],
            Stage::Restores => vec![
                (self.all_threads().restorer(), "must restore the state"),
                (self.all_threads().line_with("restore("), "must keep the result"),
            ],
            Stage::Snapshots => vec![(self.all_threads().snapshot_maker(), "made the snapshot")],
        };
        // The later places only explain the first.
        let has_owner = places[0].0.is_some();
        places
            .into_iter()
            .filter_map(|(line, did)| Some(Found::inferred(line.filter(|_| has_owner)?, did)))
            .collect()
    }

    /// The handler of a procedure. A state machine may have a function of the same name, but no trait of a service.
    fn named(&self, method: &str) -> Option<Line> {
        let all = self.all_threads();
        let is_handler = |function: &&Function| {
            let mut head =
                (function.first.number..=function.open).map(|number| Line { number, ..function.first });
            head.any(|line| all.sources.line(line).code.contains("Result<"))
        };
        let named = Vec::from_iter(all.functions().into_iter().filter(|function| function.name == method));
        named.iter().copied().find(is_handler).or(named.first().copied()).map(|function| function.first)
    }

    /// The line that gives a command to Raft, in a function that ran.
    fn proposer(&self) -> Option<Line> {
        let sources = self.sources();
        let mut lines = self.lines().filter(|line| !sources.is_of_raft(*line));
        lines.find_map(|line| sources.find(sources.function_of(line), ".start("))
    }

    fn thread(&self, is_wanted: &dyn Fn(u32) -> bool) -> Thread<'a> {
        let sources = self.sources();
        let lines = self
            .stretches
            .iter()
            .filter(|stretch| is_wanted(stretch.thread))
            .flat_map(|stretch| &stretch.lines);
        Thread { sources, lines: lines.copied().filter(|line| sources.is_tested(*line)).collect() }
    }

    fn all_threads(&self) -> Thread<'a> {
        self.thread(&|_| true)
    }

    fn last_thread(&self) -> Option<Thread<'a>> {
        let last = self.stretches.last()?.thread;
        Some(self.thread(&|thread| thread == last))
    }

    /// The code that the apply channel's commands have run. Its thread may have other work, and belong to an
    /// earlier lab.
    fn applier(&self) -> Option<Thread<'a>> {
        let sources = self.sources();
        let applies = |line: &&Line| {
            !sources.is_of_raft(**line)
                && sources.find(sources.function_of(**line), "ApplyMsg::Command").is_some()
        };
        let (applier, root) = self
            .stretches
            .iter()
            .find_map(|stretch| Some((stretch.thread, *stretch.lines.iter().find(applies)?)))?;
        let stretches = self.stretches.iter().filter(|stretch| stretch.thread == applier);
        let mut thread =
            Thread { sources, lines: stretches.flat_map(|stretch| &stretch.lines).copied().collect() };
        let (all, mut reached) = (thread.functions(), vec![sources.function_of(root)]);
        let is_new = |reached: &[&Function], function: &Function| {
            !reached.contains(&function) && reached.iter().any(|caller| thread.calls(caller, function))
        };
        while let Some(callee) = all.iter().find(|function| is_new(&reached, function)) {
            reached.push(callee);
        }
        thread.lines.retain(|line| sources.is_tested(*line) && reached.contains(&sources.function_of(*line)));
        // Optimised code may leave no line of a function in between.
        Some(if thread.lines.is_empty() { self.thread(&|other| other == applier) } else { thread })
    }

    /// The tested lab's function that should take the commands from the apply channel.
    fn idle_applier(&self) -> Option<Line> {
        let sources = self.sources();
        let mut compiled = self
            .compiled
            .iter()
            .filter(|line| sources.is_tested(**line))
            .map(|line| sources.function_of(*line));
        compiled
            .find(|function| sources.find(function, "ApplyMsg::Command").is_some())
            .map(|function| function.first)
    }

    /// The contract's `new` in the file of the clerk that has made a call.
    fn constructor(&self) -> Option<Line> {
        let file = self.call_site()?.file;
        let is_it = |function: &&Function| function.first.file == file && function.name == "new";
        self.sources().functions.iter().find(is_it).map(|function| function.first)
    }

    /// The line that builds a value. A shard may have been built long before it is sent, so that need not have run.
    fn builder(&self, literal: &str) -> Option<Line> {
        let sources = self.sources();
        let builds = |line: &Line| {
            let Some((before, after)) = sources.line(*line).code.split_once(literal) else { return false };
            let is_pattern = after.contains("=>") || before.ends_with("let ") || before.contains("fn ");
            let is_whole_word = !before.ends_with(|sign: char| sign.is_alphanumeric() || sign == '_');
            !literal.is_empty() && is_whole_word && !is_pattern && sources.is_tested(*line)
        };
        let own = self.last_thread().and_then(|thread| thread.lines.into_iter().rfind(builds));
        let mut compiled =
            self.compiled.iter().map(|line| sources.function_of(*line)).flat_map(Function::body);
        own.or_else(|| compiled.find(builds)).or_else(|| self.call_site())
    }
}

impl<'a> Thread<'a> {
    /// The functions that ran, in the order of their first lines.
    fn functions(&self) -> Vec<&'a Function> {
        let mut functions = Vec::new();
        for function in self.lines.iter().map(|line| self.sources.function_of(*line)) {
            functions.extend((!functions.contains(&function)).then_some(function));
        }
        functions
    }

    fn has_word(&self, function: &Function, wanted: &[&str]) -> bool {
        function
            .body()
            .any(|line| words(&self.sources.line(line).code).any(|(_, word)| wanted.contains(&word)))
    }

    fn calls(&self, caller: &Function, callee: &Function) -> bool {
        caller != callee && self.sources.find(caller, &format!("{}(", callee.name)).is_some()
    }

    /// Of the functions with one of these keywords, the one that no other of them leads to.
    fn outermost_with(&self, keywords: &[&str]) -> Option<&'a Function> {
        let all = self.functions();
        let mut candidates =
            Vec::from_iter(all.iter().copied().filter(|function| self.has_word(function, keywords)));
        // Names such as `get` also belong to the standard library, so a direct call is the better evidence.
        for is_direct in [true, false] {
            let leads_to = |caller: &Function, callee: &Function| match is_direct {
                true => self.calls(caller, callee),
                false => {
                    caller != callee
                        && all
                            .iter()
                            .any(|between| self.calls(caller, between) && self.calls(between, callee))
                }
            };
            let is_outermost =
                |function: &&Function| !candidates.iter().any(|other| leads_to(other, function));
            let outermost = Vec::from_iter(candidates.iter().copied().filter(is_outermost));
            if !outermost.is_empty() {
                candidates = outermost;
            }
        }
        candidates.pop()
    }

    /// The first function that names the kind of the command. If it only dispatches, the one that it calls for this
    /// kind. Without such a name, the function that ran most lines.
    fn executor(&self, names: &[&str]) -> Option<&'a Function> {
        // A function such as `key_of` names every kind of command, but cannot change the state.
        let can_write = |function: &Function| {
            let mut lines =
                (function.first.number..=function.last).map(|number| Line { number, ..function.first });
            lines.any(|line| {
                ["&mut ", ".lock()"].iter().any(|code| self.sources.line(line).code.contains(code))
            })
        };
        let naming = |name: &&str| {
            // It matches `put_append` and `PutAppend`, but not `input`.
            let is_name = |(_, word): (usize, &str)| {
                let starts = word
                    .char_indices()
                    .filter(|(at, sign)| *at == 0 || sign.is_uppercase() || word[..*at].ends_with('_'));
                starts.into_iter().any(|(at, _)| word[at..].to_lowercase().starts_with(name))
            };
            let names_it = |line: &Line| words(&self.sources.line(*line).code).any(is_name);
            let function = self
                .functions()
                .into_iter()
                .find(|function| can_write(function) && function.body().any(|line| names_it(&line)))?;
            let lines = || function.body().filter(names_it);
            lines().find(|line| self.lines.contains(line)).or_else(|| lines().next())
        };
        let Some(line) = names.iter().find_map(naming) else { return self.busiest() };
        let (function, code) = (self.sources.function_of(line), &self.sources.line(line).code);
        let called_at =
            |callee: &&Function| code.rfind(&format!("{}(", callee.name)).filter(|_| *callee != function);
        let callee = self
            .functions()
            .into_iter()
            .rev()
            .filter(|callee| called_at(callee).is_some())
            .max_by_key(called_at);
        let only_dispatches = code.contains("=>") && !self.has_word(function, &["if"]);
        Some(callee.filter(|_| only_dispatches).unwrap_or(function))
    }

    /// The function with most lines that ran, apart from the loop over the apply channel.
    fn busiest(&self) -> Option<&'a Function> {
        let weight = |function: &&Function| {
            let is_loop =
                self.sources.find(function, "ApplyMsg::").is_some() && self.has_word(function, &LOOPS);
            (!is_loop, function.body().filter(|line| self.lines.contains(line)).count())
        };
        self.functions().into_iter().max_by_key(weight)
    }

    /// The first line with this code in a function that ran.
    fn line_with(&self, code: &str) -> Option<Line> {
        self.functions().into_iter().find_map(|function| self.sources.find(function, code))
    }

    /// The function that the starter files call `restore`. If it has not run, the code that should have called it.
    fn restorer(&self) -> Option<Line> {
        let functions = self.functions();
        let named = |name: &str| {
            functions.iter().find(|function| function.name == name).map(|function| function.first)
        };
        let with = |code| self.line_with(code);
        named("restore")
            .or_else(|| with("Raft::new").and(named("new")))
            .or_else(|| with("ApplyMsg::Snapshot"))
            .or_else(|| named("new"))
    }

    /// The line that gives a snapshot to Raft. If an earlier lab does that, the function that encodes the state.
    fn snapshot_maker(&self) -> Option<Line> {
        let gives = |line: &&Line| {
            let code = &self.sources.line(**line).code;
            code.split_once(".snapshot(").is_some_and(|(_, arguments)| !arguments.starts_with(')'))
        };
        let encoder = || self.functions().into_iter().rfind(|function| function.name.contains("snapshot"));
        self.lines.iter().rfind(gives).copied().or_else(|| encoder().map(|function| function.first))
    }
}
