//! [`Report`]: the parts of a failure's report, and how those are made that need the running servers.
//!
//! A report says what was expected and what happened, and the events that led to the failure. [`forms`] adds the rest
//! when the run is over, and [`screen`] chooses the parts of the first screen.

pub(crate) mod forms;
mod screen;

use std::fmt::{self, Write};
use std::time::Duration;

use test_cluster::events::Events;
use test_cluster::oracles::rules;
use test_cluster::out_of_line::Acquire;
use test_cluster::rule::{Rule, Violation};
use test_cluster::run::{Failure, Phase, Run, ServerCall};
use test_cluster::style::Style;
use test_cluster::text::seconds;

use super::eventlog;
use crate::facts::ending::of_end;
use crate::facts::failure_scope::About;
use crate::facts::history::History;
use crate::facts::record::RunRecord;
use crate::facts::rows::{Row, Strand};
use crate::facts::{backtrace, relevant_events};
use crate::findings::{Case, Findings, cause};

/// How many phases are shown. In a long test the last ones are the most informative.
const PHASES: usize = 4;

/// How many of the last events are on the first screen, if no event shows the failure.
const EXCERPT_EVENTS: usize = 4;

/// The parts of a report, in the order in which they are shown. Each part ends with a line feed unless it is empty.
#[derive(Clone, Default)]
pub struct Report {
    /// The test and its phase.
    title: String,
    /// The title of the first screen, above which each command names the test itself.
    short_title: String,
    /// The failure.
    head: String,
    /// Whether `head` describes the run's own failure, for which a cause may still be found.
    is_of_failure: bool,
    /// Violations found by the checks that are made after the run.
    found: String,
    /// The locations in the student's code.
    locations: String,
    /// The state of the things that are attached to the run.
    about: String,
    /// Threads that make others wait, if that may be the cause.
    blocking_threads: String,
    /// The calls of a service that led to the failure.
    trail: String,
    /// The events that led to the failure.
    led_there: String,
    /// The few of them that replace `led_there` on the first screen.
    key_events: String,
    /// A few moves that show the failure, or another one.
    counterexample: String,
    phases: String,
    /// Calls that have not returned, and the backtrace.
    rest: String,
    /// The step of the lab's guide, the rule's page, and its lesson.
    step: String,
    /// How to show the variables that would explain the failure.
    advice: String,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.parts().into_iter().try_for_each(|(_, text)| f.write_str(text))
    }
}

/// The role of a part of a report.
enum Role {
    Failure,
    Detail,
}

impl Report {
    fn parts(&self) -> [(Role, &str); 13] {
        let Report {
            title,
            head,
            is_of_failure: _,
            short_title: _,
            key_events: _,
            found,
            locations,
            about,
            blocking_threads,
            trail,
            led_there,
            counterexample,
            phases,
            rest,
            step,
            advice,
        } = self;
        [
            (Role::Detail, title),
            (Role::Failure, head),
            (if head.is_empty() { Role::Failure } else { Role::Detail }, found),
            (Role::Detail, locations),
            (Role::Detail, about),
            (Role::Detail, blocking_threads),
            (Role::Detail, trail),
            (Role::Detail, led_there),
            (Role::Detail, counterexample),
            (Role::Detail, phases),
            (Role::Detail, rest),
            (Role::Detail, step),
            (Role::Detail, advice),
        ]
    }

    /// The text in the colours of `style`. `broken` is the rule that the failure cites.
    fn painted(&self, broken: Option<&Rule>, style: Style) -> String {
        let citation = broken.map(Rule::to_string).unwrap_or_default();
        let paint = |(role, text)| match role {
            Role::Failure => style.paint_failure(text, &citation),
            Role::Detail => style.paint(text),
        };
        self.parts().map(paint).concat()
    }

    /// A report that consists only of this text.
    pub(crate) fn of_text(text: String) -> Report {
        Report { head: text, ..Report::default() }
    }

    /// The beginning of a report for a run that passed, but failed a check made after it.
    pub(crate) fn when_over(run: &Run) -> Report {
        Report {
            title: format!("{} failed a check after the run:\n", eventlog::title(run)),
            short_title: "a check after the run failed:\n".to_owned(),
            ..Report::default()
        }
    }

    /// Adds the thread that blocks the others to the failure, unless a check after the run has replaced that.
    pub(crate) fn add_blocker(&mut self, failure: &mut Failure, findings: &Findings, style: Style) {
        if self.is_of_failure && findings.add_blocker_to(failure) {
            self.head = in_full(failure, style);
        }
    }

    /// Adds the violation found by a check made after the run, also to `failure`, which is the run's failure.
    pub(crate) fn add(&mut self, found: &Violation, failure: &mut Failure, run: &Run, style: Style) {
        let events = run.shared.events.acquire();
        let mut found = Failure::new(found.clone(), failure.at);
        let causes = History::with(&events, |history| cause(&Case::of(&found, &events, history)));
        // The cause and the rule are shown below the first line. If a check during the run has already noticed the same
        // problem, they go to that failure.
        let is_known = is_same(failure.violation.rule, found.violation.rule);
        match causes {
            Some(cause) if is_known => {
                failure.explain(cause);
                self.head = in_full(failure, style);
            }
            Some(cause) => found.explain(cause),
            None => {}
        }
        let rule = found.violation.rule.filter(|_| !is_known).map(|rule| rule.to_string());
        let shown = Failure::new(Violation::new(&found.violation.text), failure.at);
        let shown = Failure { causes: found.causes.iter().cloned().chain(rule).collect(), ..shown };
        self.found += &format!("\n{}", style.wrap_prose(&shown.text()));
        failure.add(&found);
        self.is_of_failure = false;
        if found.violation.core.is_empty() {
            return;
        }
        // Only now do we know which operations the failure is about. Its events may have begun long before, so the list
        // of the last phases is dropped.
        what_led_there(self, failure, &events, style);
        self.phases.clear();
    }
}

/// Whether one mistake explains why both rules were broken. A write that is executed twice also breaks linearizability.
fn is_same(one: Option<&Rule>, other: Option<&Rule>) -> bool {
    const OF_CLIENTS: [&Rule; 2] = [&rules::LINEARIZABLE, &rules::EXECUTED_ONCE];
    one.is_some() && one == other
        || [one, other].iter().all(|broken| broken.is_some_and(|rule| OF_CLIENTS.contains(&rule)))
}

/// Makes the report of a failed run during the run: the failure, and the events that led to it.
pub fn failure(run: &Run, style: Style) -> Box<Report> {
    let (rule, subjects) = labsim::no_preempt(|| {
        let rule = run.shared.progress.acquire().failure.as_ref().and_then(|failure| failure.violation.rule);
        (rule, run.shared.attached.acquire().subjects.clone())
    });
    // No lock is held while the subjects are asked, because a subject may use the run.
    let about: Vec<String> = subjects.iter().map(|subject| subject.report(rule)).collect();
    failure_with(run, &about, style)
}

/// Makes the report of a run that ended in a deadlock. The run is over, so the servers cannot be asked. Returns `None`
/// if a thread was stopped while it recorded an event.
pub(crate) fn deadlock(run: &Run, why: &Violation, at: Duration, style: Style) -> Option<Box<Report>> {
    drop((run.shared.phases.after_end(run)?, run.shared.lives.after_end(run)?));
    drop(run.shared.events.after_end(run)?);
    run.shared.progress.after_end(run)?.failure = Some(Failure::new(why.clone(), at));
    Some(failure_with(run, &[], style))
}

/// Makes the report of a failed run; `about` describes the state of the servers.
fn failure_with(run: &Run, about: &[String], style: Style) -> Box<Report> {
    // This runs as an observer: the report is longer if it has a backtrace, and that must not change the run.
    labsim::observe(|| {
        let progress = run.shared.progress.acquire();
        let events = run.shared.events.acquire();
        let mut out = Box::<Report>::default();
        let failure = progress.failure.as_ref();
        let at = failure.map_or_else(|| run.elapsed(), |failure| failure.at);
        let entered = run.shared.phases.acquire();
        // The test may have entered further phases between the failure and the end of the run.
        let entered: Vec<&Phase> = entered.iter().filter(|phase| phase.at <= at).collect();
        [out.title, out.short_title] = titles(run, at, entered.last().copied(), style);
        out.head = failure.map_or_else(String::new, |failure| in_full(failure, style));
        out.is_of_failure = failure.is_some();
        let about = about.iter().filter(|about| !about.is_empty());
        about.for_each(|about| out.about += &format!("\n{}", style.wrap_prose(about)));
        if let Some(failure) = failure {
            what_led_there(&mut out, failure, &events, style);
        }
        phases(&mut out.phases, &entered, style);
        calls(&mut out.rest, &run.shared.lives.acquire().calls);
        if let Some(backtrace) = failure.and_then(|failure| failure.backtrace.as_ref()) {
            out.rest += &format!("\nbacktrace:\n{}", backtrace::trimmed(&backtrace.to_string()));
        }
        out
    })
}

/// Makes the report of a run that was ended from outside.
pub(crate) fn of_ended(
    record: &RunRecord<'_>,
    why: &labsim::RunReport<String>,
    style: Style,
) -> Option<Report> {
    let (labsim::RunReport { panics, elapsed, .. }, failure) = (why, of_end(why)?);
    // A thread that held a lock was stopped for good. In that case we cannot make a report.
    let events = record.events()?;
    let [title, short_title] = titles(record.run, *elapsed, record.phases.last(), style);
    let ended = &failure.violation.text;
    let mut out = String::new();
    // A panic that came first is the likelier cause.
    if let Some(first) = panics.first().filter(|first| !ended.starts_with(&first.to_string())) {
        out += &format!("first, {first}\nthen, ");
    }
    out += ended.trim_end();
    out += "\n(docs/troubleshooting.md, \"A run does not end as it should\", explains what this means)\n";
    let mut out = Report { title, short_title, head: style.wrap_prose(&out), ..Report::default() };
    what_led_there(&mut out, &failure, events, style);
    phases(&mut out.phases, &Vec::from_iter(&record.phases), style);
    calls(&mut out.rest, &record.calls);
    Some(out)
}

/// The first line, with the time and the phase: once with the test that failed, and once without it.
fn titles(run: &Run, at: Duration, phase: Option<&Phase>, style: Style) -> [String; 2] {
    let phase = phase.map(|phase| format!(", in phase \"{}\"", phase.title)).unwrap_or_default();
    let moment = format!("after {}{phase}", seconds(at));
    [format!("{} failed {moment}", eventlog::title(run)), moment].map(|title| style.wrap(&title, 2) + ":\n")
}

fn in_full(failure: &Failure, style: Style) -> String {
    format!("{}\n", style.wrap(&failure.to_string(), 2))
}

/// Sets the events that led to the failure.
fn what_led_there(report: &mut Report, failure: &Failure, events: &Events, style: Style) {
    let rows = relevant_events::rows_of(failure, &About::of(failure, events), events);
    let has_witness = rows.iter().any(|row| row.strand == Strand::Suspected);
    let legend = if has_witness { " (* shows the failure)" } else { "" };
    let layer = if events.before().cast.is_some() { " in Raft" } else { "" };
    let list = |rows: &mut dyn Iterator<Item = &Row>| {
        let lines = String::from_iter(rows.map(|row| style.wrap(&row.to_string(), 13) + "\n"));
        if lines.is_empty() { lines } else { format!("\nwhat led there{layer}{legend}:\n{lines}") }
    };
    let recent = if has_witness { rows.len() } else { rows.len().saturating_sub(EXCERPT_EVENTS) };
    let key = rows.iter().enumerate().filter(|(position, row)| row.is_essential() || *position >= recent);
    report.key_events = list(&mut key.map(|(_, row)| row));
    report.led_there = list(&mut rows.iter());
    let out = &mut report.led_there;
    // No event shows the failure, no server's thread failed, and no safety rule was broken. So perhaps too little
    // happened, and the traffic between the servers helps.
    let is_safety = failure.violation.rule.is_some_and(rules::is_of_safety);
    if failure.violation.evidence.is_empty() && failure.server.is_none() && !is_safety {
        let lines = relevant_events::traffic(failure, events);
        if !lines.is_empty() {
            *out += "\nmessages of the last 2 s:\n";
            lines.iter().for_each(|line| *out += &format!("{}\n", style.wrap(line, 6)));
        }
    }
}

fn phases(out: &mut String, phases: &[&Phase], style: Style) {
    if phases.is_empty() {
        return;
    }
    *out += "\nphases:\n";
    let hidden = phases.len().saturating_sub(PHASES);
    if hidden > 0 {
        let _ = writeln!(out, "  ({hidden} earlier not shown)");
    }
    for phase in &phases[hidden..] {
        let line = format!("  {:>9}  {}", seconds(phase.at), phase.title);
        let _ = writeln!(out, "{}", style.wrap(&line, 13));
    }
}

fn calls(out: &mut String, calls: &[ServerCall]) {
    if calls.is_empty() {
        return;
    }
    *out += "\ncalls into servers that have not returned:\n";
    for call in calls {
        let _ = writeln!(out, "  {} of server {}, since {}", call.what, call.server, seconds(call.since));
    }
}

#[cfg(test)]
mod tests {
    use test_cluster::name::TestName;
    use test_cluster::run::{Limits, TimelineSetting};

    use super::*;

    #[test]
    fn phases_after_the_failure_are_not_shown() {
        let limits = Limits { test: Duration::MAX, call: Duration::MAX };
        let run = Run::new(TestName::of::<fn()>(), 7, limits, TimelineSetting::Never);
        run.phase("before");
        let at = run.elapsed();
        std::thread::sleep(Duration::from_millis(1));
        run.phase("after");
        run.record(Failure::new("it is wrong".to_string(), at));
        let report = failure(&run, Style::default()).to_string();
        assert!(report.contains("in phase \"before\"") && !report.contains("after\n"), "{report}");
    }
}
