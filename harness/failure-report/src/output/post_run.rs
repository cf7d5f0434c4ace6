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
use crate::facts::ending::{is_from_outside, violation};
use crate::facts::record::RunRecord;
use crate::facts::stuck::{self, Stuck};
use crate::locations::Locations;

/// Completes the result of a run, outside of the run. Returns the data about its failure, or its evidence.
pub fn complete(
    run: &Run,
    mut made: Option<Box<Report>>,
    style: Style,
    length: Length,
    report: &mut labsim::RunReport<String>,
) -> Outcome {
    let is_ended = is_from_outside(report);
    // Read the cause of a run that was ended from outside now, because the report will replace it.
    let cause = is_ended.then(|| violation(&RunRecord::of(run), report)).flatten();
    // Such a run may have left the harness's locks held.
    if !is_ended {
        stuck::nested_reads::warnings(&report.nested_reads).into_iter().for_each(|warning| run.warn(warning));
    }
    let files = judge(run, &mut made, style, report);
    let stuck = stuck_threads(run, &mut made, style, report);

    let mut record = RunRecord::of(run);
    let locations = Locations::of(&record, report, &stuck);
    if let Some(violation) = locations.violation.filter(|_| report.result.is_ok()) {
        report.result = Err(labsim::RunFailure::Reported(format!("{violation}\n")));
    }
    moves::narrate(&mut record, locations.findings.lead.as_ref());
    if let Some((made, failure)) = made.as_mut().zip(record.failure_mut()) {
        made.add_blocker(failure, &locations.findings, style);
    }

    // From here on, the record is only read.
    let log = eventlog::attachment(&record, report, &stuck.all(), &locations);
    let shown = write_output(
        &record,
        Facts { made, files, stuck: &stuck, locations: &locations },
        style,
        length,
        report,
    );
    let (excerpt, next) = shown.unzip();
    let chronicle = record.chronicle.clone();
    let Some(violation) = cause.or_else(|| violation(&record, report)) else {
        drop(record);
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
        next: next.flatten(),
        // Only the tests of a harness ask for the full length, and they fail on purpose.
        bookmark: if length == Length::Short { eventlog::bookmark(run) } else { None },
        // A `todo!()` may belong to a later step than the student's, so it must not displace a mistake.
        has_cause: locations.names_cause() && !locations.is_unwritten && !locations.all.is_empty(),
        fault: fault::of(&record, &violation, &locations),
        ..FailureSummary::default()
    };
    locations.complete(&mut summary);
    let (violation, summary) = (Some(violation.with_rule_name()), Some(summary));
    Outcome { violation, log, summary, chronicle, ..Outcome::default() }
}

/// The threads that hang. If they are in a deadlock, that becomes the run's failure, with a new report.
fn stuck_threads(
    run: &Run,
    made: &mut Option<Box<Report>>,
    style: Style,
    report: &mut labsim::RunReport<String>,
) -> Stuck {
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
        *made = report::deadlock(run, &stuck.deadlock(), report.elapsed, style);
    }
    stuck
}

/// What has been found out about a run.
struct Facts<'a> {
    /// The part of its report that was made during the run, or by its checks.
    made: Option<Box<Report>>,
    /// A line for each file that those checks have written.
    files: String,
    stuck: &'a Stuck,
    locations: &'a Locations,
}

/// Writes the event log, and completes the report of a failure. Returns that report without a command, or its first
/// screen if the full one is in a file. Also returns the next command, unless that is the one that repeats the run.
fn write_output(
    record: &RunRecord<'_>,
    Facts { made, files, stuck, locations }: Facts<'_>,
    style: Style,
    length: Length,
    report: &mut labsim::RunReport<String>,
) -> Option<(String, Option<String>)> {
    let run = record.run;
    let (mut page_line, mut counterexample) = (String::new(), order().counterexample.clone());
    let mut written = match eventlog::write(record, report, &stuck.all(), locations) {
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
            return None;
        }
        Err(labsim::RunFailure::Reported(text)) if !is_ended => {
            made.map_or_else(|| Report::of_text(std::mem::take(text)), |boxed| *boxed)
        }
        Err(_) => {
            match (
                made.map(|boxed| *boxed).or_else(|| report::of_ended(record, report, style)),
                &report.result,
            ) {
                (Some(failure_report), _) => failure_report,
                (None, Err(ended)) if !written.is_empty() => {
                    Report::of_text(format!("{}\n", ended.to_string().trim_end()))
                }
                // `labsim` reports everything that is known.
                _ => return None,
            }
        }
    };
    let forms = afterwards(failure_report, record, stuck, locations, counterexample.as_ref(), style);
    report.stuck.clear();
    // The end of the output names the next command itself.
    let mut excerpt = forms.full.clone() + &style.paint(&written);
    let mut next = replay_command(run, locations);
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
    Some((excerpt, next))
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
