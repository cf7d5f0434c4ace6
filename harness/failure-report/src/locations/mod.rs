//! Finds the locations in the student's code that the facts of a failure point to. Without a fact there is no location.
//!
//! A run that passes costs nothing. One that fails is repeated, and each run leaves an `inquiry` for the next:
//!
//! | run | records | finds |
//! |---|---|---|
//! | first | events | a panic, a thread that hangs, or a finding from the messages |
//! | second | the variables of servers that show them, or the transcript of a service | the first wrong action |
//! | last | the lines of that one step | the line that wrote the value, or the function that handled the message |
//!
//! `recording` works during the run, `sources` reads the code, and `locate` and `stages` join them.

mod handler;
mod inquiry;
mod inspect_advice;
mod interleaving;
mod locate;
mod location;
mod moves;
mod recording;
mod sources;
mod stages;
mod stops;
mod waits;

use std::path::Path;
use std::time::Duration;

use labsim::ThreadDump;
use labsim::coverage::{self, Line};
use suite_protocol::diagnosis::Diagnosis;
use suite_protocol::interleaving::Interleaving;
use suite_protocol::{FailureSummary, Sealed};
use test_cluster::events::{Endpoint, Events, Number, Saved};
use test_cluster::oracles::rules;
use test_cluster::run::Failure;

use crate::facts::backtrace;
use crate::facts::basis::Basis;
use crate::facts::record::RunRecord;
use crate::facts::requests::life::RequestTrace;
use crate::facts::stuck::Stuck;
use crate::findings::{Doubt, Finding, Findings, Kind, Origin, is_hang, left_out, suspected_operations};
pub use handler::last_handler;
use inquiry::{Inquiry, Threads, Variables};
pub(crate) use inspect_advice::InspectAdvice;
use locate::{Execution, Found, has_timer};
pub(crate) use location::{CodeLocation, ExecutedCall};
pub(crate) use moves::ExecutedCode;
use recording::Recording;
pub(crate) use recording::demanded_check;
pub use recording::{attach, begin, finish};
use stops::{lines_of, stops};

/// More locations would not be read.
const LOCATIONS: usize = 4;
/// How many functions or lines a first screen lists.
const LISTED: usize = 3;
/// How many saves are shown.
const SAVES: usize = 3;
/// The packages whose suites test Raft alone have one of these.
const RAFT_FILES: [&str; 2] = ["tests/lab_2a.rs", "steps/2e.toml"];
const DISTURBS: &str = "changed the run: it has a side effect, or it panicked or waited while it held a lock";

#[derive(Default)]
pub(crate) struct Locations {
    pub(crate) findings: Findings,
    /// The best first.
    pub(crate) all: Vec<CodeLocation>,
    /// When the locations have run, if they are only a list of functions.
    listed: Option<&'static str>,
    /// A row for each line at which threads wait, rare lines first.
    pub(crate) waits: Vec<String>,
    /// In a counterexample, the code that ran in each move.
    pub(crate) executed: Vec<ExecutedCode>,
    /// The lines of two handlers that ran at the same time, if the failure is about both results.
    pub(crate) interleaving: Option<Interleaving>,
    /// Failures with equal keys have the same cause.
    key: Option<String>,
    /// The last saves of the suspected server, if the failure is about its disk.
    pub(crate) saves: Vec<Saved>,
    /// Why the variables cannot be trusted, as a sentence.
    pub(crate) fault: Option<String>,
    /// The advice on `inspect`, if better variables could explain the failure.
    pub(crate) advice: Option<InspectAdvice>,
    /// Why the report has less than it could.
    pub(crate) lack: Option<String>,
    /// The request to the next run, if that may find more.
    next: Option<Inquiry>,
    /// Whether the run has too many events to keep them all. It is then repeated only for a new symptom.
    is_long: bool,
    /// Why a run that has passed must fail for its variables.
    pub(crate) violation: Option<&'static str>,
    /// Whether the run has failed at a `todo!()`.
    pub(crate) is_unwritten: bool,
}

impl Locations {
    pub(crate) fn of(record: &RunRecord<'_>, report: &labsim::RunReport<String>, stuck: &Stuck) -> Locations {
        let (mut locations, mut recording) = (Locations::default(), Recording::take());
        let (failure, variables) = (record.failure(), recording.request.variables);
        let is_unwritten = failure.is_some_and(|it| it.violation.headline().contains("not yet implemented"));
        let mut stops =
            stops(report, failure, &stuck.suspects(failure), &mut recording.sources, is_unwritten);
        let panicked = failure.and_then(|it| recording.sources.line_at(it.violation.place.as_deref()?));
        let needs_variables = variables == Variables::Read || recording.scenario.check.is_some();
        let is_wanted = !is_unwritten && (failure.is_some() || needs_variables);
        if let Some(events) = record.events().filter(|_| is_wanted) {
            let is_strict = !stops.is_empty() || failure.map_or(recording.setting != "always", is_of_lock);
            let check = recording.scenario.check.as_deref();
            let findings =
                Findings::of(events, failure, stuck, is_strict, check, recording.scenario.is_counterexample);
            let (lead, fault) = (findings.lead.as_ref(), findings.fault.clone());
            let fault = fault.or((variables == Variables::Disturbing).then(|| Doubt::unreadable(DISTURBS)));
            locations.fault = fault.as_ref().map(Doubt::text);
            let is_offered = events.inspection().is_offered && recording.setting != "never";
            locations.violation =
                violation(&recording, lead.is_some(), is_offered, locations.fault.is_some());
            let has_requests = || {
                !is_strict
                    && failure.is_some_and(|failure| {
                        is_hang(failure) || !suspected_operations(failure, events).is_empty()
                    })
            };
            let needed = match lead {
                _ if variables == Variables::Unread && (is_offered || has_requests()) => {
                    Inquiry { variables: Variables::Read, ..Inquiry::default() }
                }
                Some(lead) => Inquiry { variables, ..locate::request(lead, events) },
                None if panicked.is_some() => {
                    Inquiry { variables, lines: events.next()..events.next() + 1, ..Inquiry::default() }
                }
                None if failure.is_some_and(is_hang) => {
                    Inquiry { variables, threads: Threads::All, ..Inquiry::default() }
                }
                None => recording.request.clone(),
            };
            let is_of_raft =
                events.before().cast.is_none() && RAFT_FILES.iter().any(|file| Path::new(file).exists());
            locations.advice = match &fault {
                _ if !inspect_advice::can_help(failure, is_strict, report.simulated) => None,
                Some(doubt) => Some(InspectAdvice::ignored(doubt)),
                None if is_offered => failure.and_then(|failure| {
                    InspectAdvice::incomplete(left_out(events), &findings, failure.violation.rule)
                }),
                None => is_of_raft.then(InspectAdvice::absent),
            };
            locations.next = Some(needed).filter(|request| *request != recording.request && report.simulated);
            if let Some(lead) = lead.filter(|_| locations.next.is_none()) {
                locations.locate(lead, &mut recording, events, record);
            }
            if let (None, Some(line), Ok(coverage)) = (lead, panicked, coverage::result()) {
                let last = Vec::from_iter(
                    recording.requested(&coverage).rfind(|action| action.lines.contains(&line)),
                );
                let at_panic =
                    |it: ExecutedCall| ExecutedCall { stop: (it.stop.0, line.number, it.stop.2), ..it };
                let moment = failure.map(|failure| failure.at);
                stops[0].call =
                    ExecutedCall::of(&last, &recording.sources, line, moment, events).map(at_panic);
                let sources = &recording.sources;
                for found in last.iter().flat_map(|ran| stops::calls_before_panic(line, &ran.lines, sources))
                {
                    let call = ExecutedCall::of(&last, sources, found.line, moment, events);
                    stops.insert(0, CodeLocation { call, ..CodeLocation::at(sources, found) });
                }
            }
            (locations.findings, locations.is_long) = (findings, events.get(0).is_none());
        }
        if let Some(coverage) = recording.follows_moves().then(coverage::result).and_then(Result::ok) {
            locations.executed = moves::executed(&record.narration.moves, &coverage, &recording.sources);
        }
        locations.is_unwritten = is_unwritten;
        if locations.findings.lead.is_none() {
            locations.key = stops.first().map(|stop| stop.at.clone());
        }
        locations.waits = waits::rows(&recording.threads, &mut recording.sources);
        stops.into_iter().for_each(|stop| locations.add(stop));
        locations
    }

    fn locate(&mut self, lead: &Finding, recording: &mut Recording, events: &Events, record: &RunRecord<'_>) {
        if let Origin::Stack(thread) = &lead.origin {
            let did = if lead.kind == Kind::Decision { &lead.text } else { "waits or loops here" };
            stops::of_stack(thread, did, &mut recording.sources)
                .into_iter()
                .for_each(|location| self.add(location));
            self.key = self.all.first().map(|location| location.at.clone());
            return;
        }
        let waiting = waiting(recording);
        match recording.lack.map_or_else(coverage::result, Err) {
            Ok(coverage) => {
                let (execution, sources) =
                    (Execution::of(lead, recording, &coverage, events), &recording.sources);
                let idle = waiting.iter().find_map(|(thread, lines)| {
                    let (line, message) = (*lines.first()?, lead.overdue?);
                    let did =
                        format!("is where thread `{}` waits. It has run since, or has a timer", thread.name);
                    execution.wakes_for(thread, line, message).then_some(Found::observed(line, did))
                });
                idle.into_iter().for_each(|found| self.add_found(found, lead, None, &execution));
                if let Origin::Stage(stage, _) = &lead.origin {
                    self.listed = stage.occasion();
                }
                for (position, found) in execution.locate(&lead.origin).into_iter().enumerate() {
                    // Further locations may belong to other actions, unless they are on the way to one write.
                    let is_own =
                        position == 0 || matches!(lead.origin, Origin::Write(..)) && !lead.is_of_restart();
                    self.add_found(
                        found,
                        lead,
                        locate::moment(&lead.origin, events).filter(|_| is_own),
                        &execution,
                    );
                }
                if let Some((overlap, log)) = lead.overlap.as_ref().zip(record.lines()) {
                    let lines = log
                        .kept
                        .iter()
                        .filter(|line| line.server == lead.server && overlap.contains(&line.before));
                    let logged = lines.map(|line| line.text.clone()).collect();
                    self.interleaving = interleaving::of(&execution.stretches, logged, sources);
                }
                for found in execution.trial_restart(lead) {
                    self.add(CodeLocation::at(sources, found));
                }
            }
            // A suite that belongs to no lab has no code of a student.
            Err(lack) if recording.lack.is_some() && Path::new("lab.toml").exists() => {
                self.lack = Some(format!("no location in your code is known: {lack}"));
            }
            Err(_) => {}
        }
        if let Origin::Thread(name) = &lead.origin {
            let sources = &recording.sources;
            let is_its = |(thread, lines): &&(ThreadDump, Vec<Line>)| {
                Endpoint::of(&thread.node).server() == lead.server
                    && lines.iter().any(|line| sources.function_of(*line).name == *name)
            };
            let line = waiting
                .iter()
                .find(is_its)
                .and_then(|(_, lines)| lines.iter().find(|line| !sources.is_of_raft(**line)));
            if let Some(&line) = line {
                self.add(CodeLocation::at(sources, Found::observed(line, "is where the handler waits")));
                self.key = Some(sources.location(line));
            }
        }
        if lead.is_of_restart() {
            let is_its = |it: &&Saved| Some(it.save.server) == lead.server && it.save.before <= lead.event;
            self.saves = events.origins().contents().rev().filter(is_its).take(SAVES).cloned().collect();
            self.saves.reverse();
        }
    }

    /// Adds a line of the lead, with the time of the lead's event if the line belongs to that.
    fn add_found(
        &mut self,
        found: Found,
        lead: &Finding,
        moment: Option<Duration>,
        execution: &Execution<'_>,
    ) {
        let (line, sources) = (found.line, execution.sources());
        let did = if lead.kind == Kind::Decision { lead.text.clone() } else { found.did };
        let rule = lead.rule.map_or(&*lead.name, |rule| rule.id);
        // One function may have several mistakes, so the key of a whole function also has the rule.
        let is_exact = lead.kind == Kind::WrongStep && line != sources.function_of(line).first;
        self.key = Some(format!("{} {}", sources.location(line), if is_exact { "" } else { rule }));
        let execution_of =
            if matches!(lead.origin, Origin::Rpc(_)) { ExecutedCall::last } else { ExecutedCall::of };
        let call = execution_of(&execution.stretches, sources, line, moment, execution.events);
        self.add(CodeLocation { call, ..CodeLocation::at(sources, Found { line, did, basis: found.basis }) });
    }

    /// Each function gets one location.
    fn add(&mut self, location: CodeLocation) {
        if self.all.len() < LOCATIONS && self.all.iter().all(|known| known.function != location.function) {
            self.all.push(location);
        }
    }

    pub(crate) fn is_final(&self) -> bool {
        self.next.is_none()
    }

    /// The arrival of a request that the report should star.
    pub(crate) fn arrival(&self) -> Option<Number> {
        let Origin::Handler(event) = &self.findings.lead.as_ref()?.origin else { return None };
        Some(event.number)
    }

    /// The way of the request that went wrong.
    pub(crate) fn life(&self) -> Option<&RequestTrace> {
        self.findings.lead.as_ref()?.life.as_ref()
    }

    pub(crate) fn headline(&self) -> Option<String> {
        self.findings.lead.as_ref()?.headline()
    }

    /// The finding that is the mistake itself, and no consequence.
    pub(crate) fn root(&self) -> Option<&Finding> {
        self.findings
            .first()
            .filter(|first| matches!(first.kind, Kind::WrongStep | Kind::HeldLock | Kind::SharedThread))
    }

    /// Whether the first location is the cause of the failure, and not only where it showed.
    pub(crate) fn names_cause(&self) -> bool {
        let finding = self.findings.lead.as_ref().or(self.findings.first());
        let is_observed = self.all.first().is_some_and(|location| location.basis == Basis::Observed);
        self.is_unwritten || finding.is_some_and(|finding| finding.has_right_inputs) && is_observed
    }

    /// The run's diagnosis.
    pub(crate) fn diagnosis(&self) -> Diagnosis {
        let first = self.findings.first();
        Diagnosis {
            statement: first.and_then(Finding::headline),
            evidence: first.map(|first| first.evidence.clone()).unwrap_or_default(),
            demand: first.and_then(|first| first.demand.clone()),
            code: self.code(),
        }
    }

    /// One location. Without one, the functions that ran, or the lines at which threads wait.
    fn code(&self) -> Vec<String> {
        let list = |heading: String, rows: &mut dyn Iterator<Item = String>| {
            [heading].into_iter().chain(rows.take(LISTED).map(|row| format!("  {row}"))).collect()
        };
        match (self.all.first(), self.listed, &self.interleaving) {
            (Some(CodeLocation { at, function, .. }), _, Some(interleaving)) => {
                let answered = format!("{at}: `{function}` gave the answers that the failure is about");
                [vec![answered], interleaving.lines()].concat()
            }
            (Some(_), Some(occasion), _) => {
                let row = |CodeLocation { at, function, .. }: &CodeLocation| format!("{at}: `{function}`");
                list(format!("these functions {occasion}:"), &mut self.all.iter().map(row))
            }
            (Some(location), ..) => vec![location.to_string()],
            (None, ..) if !self.waits.is_empty() => {
                list("threads wait at:".to_owned(), &mut self.waits.iter().cloned())
            }
            (None, ..) => Vec::from_iter(self.lack.clone()),
        }
    }

    /// Completes the entry for the list of causes.
    pub(crate) fn complete(&self, summary: &mut FailureSummary) {
        if let Some((headline, first)) =
            self.findings.first().and_then(|first| Some((first.headline()?, first)))
        {
            let symptom = match (first.kind, &self.key) {
                // Each location at which a lock is held is a mistake of its own.
                (Kind::HeldLock, Some(location)) => format!("{} {location}", first.name),
                _ => first.name.clone(),
            };
            summary.explains = Some(std::mem::replace(&mut summary.symptom, symptom));
            summary.headline = headline;
            summary.is_root = self.root().is_some_and(|root| root.has_right_inputs || root.life.is_none());
        }
        let key = self.key.as_ref().unwrap_or(&summary.symptom);
        let entry =
            |location: &CodeLocation| (key.clone(), format!("at {} in `{}`", location.at, location.function));
        summary.places = self.all.iter().map(entry).collect();
        let Some(next) = &self.next else { return };
        summary.repeat_with = Some(Sealed::new(next));
        let inspects = *next == Inquiry { variables: Variables::Read, ..Inquiry::default() };
        let without = Inquiry { variables: Variables::Disturbing, ..Inquiry::default() };
        summary.fallback = inspects.then(|| Sealed::new(&without));
        summary.is_provisional = inspects && !self.is_long;
    }
}

/// The variables of the servers fail no test of the course. They fail a counterexample, and a run of a measurement.
fn violation(
    recording: &Recording,
    has_wrong_step: bool,
    is_offered: bool,
    has_fault: bool,
) -> Option<&'static str> {
    let Recording { setting, scenario, .. } = recording;
    if setting == "always" && (has_wrong_step || has_fault) {
        Some("the test passed, but one of its actions is wrong")
    } else if scenario.is_counterexample && has_wrong_step {
        Some("the counterexample fails because of this action")
    } else if scenario.check.is_some() && (!is_offered || has_fault) {
        Some(
            "the counterexample cannot be judged, because only the variables of `labnode::Inspect` show its \
                 wrong action",
        )
    } else {
        None
    }
}

/// The recorded threads with their lines. Those whose timers still wake them come last.
fn waiting(recording: &mut Recording) -> Vec<(ThreadDump, Vec<Line>)> {
    crate::sort::by_key(&mut recording.threads, has_timer);
    let with_lines = |thread| {
        let lines = lines_of(&thread, &mut recording.sources);
        (thread, lines)
    };
    recording.threads.iter().map(backtrace::of_thread).map(with_lines).collect()
}

fn is_of_lock(failure: &Failure) -> bool {
    failure.violation.rule.is_some_and(|it| [&rules::CALLS_RETURN, &rules::NO_DEADLOCK].contains(&it))
}
