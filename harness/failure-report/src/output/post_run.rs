//! The work after a run: the final checks, the event log, and the rest of the report.

use labsim::ThreadDump;
use suite_protocol::counterexample::PLAY_LAST;
use suite_protocol::{FailureSummary, Outcome};
pub use test_cluster::explainer::Length;
use test_cluster::oracles::rules;
use test_cluster::order::order;
use test_cluster::out_of_line::Acquire;
use test_cluster::rule::Violation;
use test_cluster::run::{Failure, Run};
use test_cluster::style::Style;

use super::eventlog::{self, replay_command};
use super::report::forms::afterwards;
use super::report::{self, Report};
use super::{counterexample, fault, moves};
use crate::facts::ending::{is_from_outside, record};
use crate::facts::stuck;
use crate::locations::Locations;

/// Completes the result of a run, outside of the run. Returns the data about its failure, or its evidence.
pub fn complete(
    run: &Run,
    made: Option<Box<Report>>,
    style: Style,
    length: Length,
    report: &mut labsim::RunReport<String>,
) -> Outcome {
    // Read the cause of a run that was ended from outside now, because the report will replace it.
    let ended = is_from_outside(report);
    let cause = ended.then(|| record(run, report)).flatten();
    // Such a run may have left the harness's locks held.
    if !ended {
        stuck::nested_reads::warnings(&report.nested_reads).into_iter().for_each(|warning| run.warn(warning));
    }
    let Output { locations, log, excerpt, next } = write_output(run, made, style, length, report);
    let chronicle = counterexample::chronicle(run);
    let Some(violation) = cause.or_else(|| record(run, report)) else {
        let evidence = if report.result.is_ok() && order().is_reviewed { run.evidence() } else { Vec::new() };
        return Outcome { chronicle, evidence, ..Outcome::default() };
    };
    if let Some(mut notes) = run.shared.notes.after_end(run) {
        notes.taught_rule = locations.findings.rule().map(|rule| rule.id.to_owned());
    }
    let mut summary = FailureSummary {
        symptom: violation.key(),
        headline: violation.headline().to_owned(),
        excerpt,
        next,
        // Only the tests of a harness ask for the full length, and they fail on purpose.
        bookmark: if length == Length::Short { eventlog::bookmark(run) } else { None },
        // A `todo!()` may belong to a later step than the student's, so it must not displace a mistake.
        has_cause: locations.names_cause() && !locations.is_unwritten && !locations.all.is_empty(),
        fault: fault::of(run, &violation, &locations),
        ..FailureSummary::default()
    };
    locations.complete(&mut summary);
    let (violation, summary) = (Some(violation.with_rule_name()), Some(summary));
    Outcome { violation, log, summary, chronicle, ..Outcome::default() }
}

/// The results of [`write_output`], besides the report itself.
struct Output {
    locations: Locations,
    /// The event log, if it is to be attached to the record.
    log: Option<String>,
    /// The report without a command: its first screen if the full one is in a file.
    excerpt: Option<String>,
    /// The command that the user should try next, unless it is the one that repeats the run.
    next: Option<String>,
}

/// Makes the output for the user: calls the checks that follow a run, writes the event log, and completes the report.
fn write_output(
    run: &Run,
    mut made: Option<Box<Report>>,
    style: Style,
    length: Length,
    report: &mut labsim::RunReport<String>,
) -> Output {
    let files = judge(run, &mut made, style, report);
    let overdue = run.shared.lives.after_end(run).map_or_else(Vec::new, |lives| lives.overdue.clone());
    let deadlock = if let Err(labsim::RunFailure::Stuck(at_lock, others)) = &report.result {
        let keeps = |thread: &&ThreadDump| at_lock.iter().any(|waits| waits.waits_for(thread));
        report.waiting = others.iter().filter(keeps).cloned().collect();
        report.stuck = at_lock.clone();
        true
    } else {
        false
    };
    let stuck = stuck::stuck(report, &overdue);
    if deadlock {
        made = report::deadlock(run, &stuck.deadlock(), report.elapsed, style);
    }
    let locations = Locations::of(run, report, &stuck);
    if let Some(violation) = locations.violation.filter(|_| report.result.is_ok()) {
        report.result = Err(labsim::RunFailure::Reported(format!("{violation}\n")));
    }
    moves::narrate(run, locations.findings.lead.as_ref());
    let log = eventlog::attachment(run, report, &stuck.all(), &locations);
    let (mut page_line, mut counterexample) = (String::new(), order().counterexample.clone());
    let mut written = match eventlog::write(run, report, &stuck.all(), &locations) {
        Some(Ok(eventlog::Written { page: None, .. })) => files,
        Some(Ok(eventlog::Written { page: Some(page), log, counterexample: kept })) => {
            page_line = match &kept {
                Some(found) if found.is_same && found.log.is_some() => {
                    format!("the counterexample, for a browser: {}\n", page.display())
                }
                _ => format!("the timeline, for a browser: {}\n", page.display()),
            };
            // `cargo test` searches for itself, unless the user has turned that off.
            counterexample = counterexample.or(kept.filter(|_| order().is_for_program));
            format!("{page_line}{files}event by event: {}\n", log.display())
        }
        Some(Err(error)) => format!("{files}the log of events was not written: {error}\n"),
        None => files,
    };
    let is_ended = is_from_outside(report);
    let failure_report = match &mut report.result {
        Ok(_) => {
            // Use labsim's function: a thread of the run may have been stopped for good while it was printing.
            labsim::eprint(if eventlog::is_played() { "" } else { &written });
            return Output { locations, log, excerpt: None, next: None };
        }
        Err(labsim::RunFailure::Reported(text)) if !is_ended => {
            made.map_or_else(|| Report::of_text(std::mem::take(text)), |boxed| *boxed)
        }
        Err(_) => {
            match (made.map(|boxed| *boxed).or_else(|| report::of_ended(run, report, style)), &report.result)
            {
                (Some(failure_report), _) => failure_report,
                (None, Err(ended)) if !written.is_empty() => {
                    Report::of_text(format!("{}\n", ended.to_string().trim_end()))
                }
                // `labsim` reports everything that is known.
                _ => return Output { locations, log, excerpt: None, next: None },
            }
        }
    };
    let forms = afterwards(failure_report, run, &stuck, &locations, counterexample.as_ref(), style);
    report.stuck.clear();
    // The end of the output names the next command itself.
    let mut excerpt = forms.full.clone() + &style.paint(&written);
    let mut next = replay_command(run, &locations);
    if let Some(command) = &next {
        written += &format!("the lines that ran: {command}\n");
    }
    if let Some((counterexample, path)) = counterexample.and_then(|counterexample| {
        counterexample::write(run, &counterexample).map(|path| (counterexample, path))
    }) {
        written += &format!("the counterexample, move by move: cargo lab play {}\n", path.display());
        if counterexample.is_same {
            next = Some(PLAY_LAST.to_owned());
        }
    }
    let mut failure_report = forms.full + &style.paint(&paragraph(&written));
    if length == Length::Short {
        if let Some(Ok(path)) = run.write_report(".report.txt", || format!("{}\n{written}", forms.for_file)) {
            excerpt =
                forms.screen + &style.paint(&format!("\nthe full report: {}\n{page_line}", path.display()));
            failure_report.clone_from(&excerpt);
        }
    }
    report.result = Err(labsim::RunFailure::Reported(failure_report));
    Output { locations, log, excerpt: Some(excerpt), next }
}

fn paragraph(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("\n{text}") }
}

/// Calls the checks that follow a run. Returns one line for each file that they have written. A run that was ended from
/// outside was stopped at an arbitrary point, so it is not checked.
fn judge(
    run: &Run,
    made: &mut Option<Box<Report>>,
    style: Style,
    report: &mut labsim::RunReport<String>,
) -> String {
    let mut files = String::new();
    if is_from_outside(report) {
        return files;
    }
    let judges = std::mem::take(&mut run.shared.attached.acquire().judges);
    let mut findings: Vec<Violation> = judges.into_iter().filter_map(|judge| judge().err()).collect();
    // The check for shared state fails here only if it could not finish. A failure of the run itself shows why.
    let is_own = |finding: &Violation| finding.rule != Some(&rules::NO_SHARED_STATE);
    if findings.iter().any(is_own) {
        findings.retain(is_own);
    }
    if findings.is_empty() && report.result.is_ok() {
        findings.extend(run.uncaused_result());
    }
    for finding in findings {
        files.extend(finding.file.iter().map(|file| format!("{file}\n")));
        let elapsed = report.elapsed;
        let mut progress = run.shared.progress.acquire();
        let failure = progress.failure.get_or_insert_with(|| Failure::new(Violation::default(), elapsed));
        let failure_report = made.get_or_insert_with(|| Box::new(Report::when_over(run)));
        failure_report.add(&finding, failure, run, style);
        report.result = Err(labsim::RunFailure::Reported(failure_report.to_string()));
    }
    files
}
