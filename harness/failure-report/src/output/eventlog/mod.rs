//! The event log of a run, in the format that `harness/failure-report/event-log.md` defines. It holds all events,
//! for programs that display them.
//!
//! **How it is recorded.** The event stream, which the oracles watch, keeps its latest events in memory, unchanged.
//! `Lines` does the same with log lines. They are written as text only if the run failed or the log was asked for, and
//! only when the run is over, so that writing takes none of its time. Nothing is derived from the events during the
//! run, with one exception: a long run updates the picture of its servers with each event that it is about to forget.
//!
//! **Why it is done this way.** The alternative is to record little, and to replay a failed run with more recording.
//! But a failure in real time does not come back, and a run that has used up its time or memory should not be repeated.
//! Recording costs little (a few percent, see `make bench WHAT=recording`), since the oracles need the events
//! anyway. Memory is bounded by limits on the number of events, log entries and lines.
//!
//! | type | what it is |
//! |---|---|
//! | [`TimelineSetting`] | `LAB_TIMELINE`: when the log is written, and where |
//! | [`Lines`] | the last log lines |
//! | `writer` | turns both into text |
//! | `locations` | writes the diagnosis, the variables and the locations in the code |
//! | `narration` | writes the report's sentences for moves and events |
//! | `rule` | writes a rule in both languages |
//! | `entries` | writes the meaning of a service's entries, and its snapshots |
//! | `stops` | describes the events for `cargo lab debug` |

mod entries;
mod json;
mod locations;
mod narration;
mod rule;
mod stops;
mod writer;

use std::path::{Path, PathBuf};
use std::time::SystemTime;
use std::{fs, io};

use labsim::ThreadDump;
use suite_protocol::counterexample::Counterexample;
use suite_protocol::page::{self, FailedTest};
use test_cluster::order::{lab_command, order, seed_origin};
use test_cluster::run::{Run, TimelineSetting};

use super::timeline_page::pack;
use super::{counterexample, lesson};
use crate::facts::ending::of_end;
use crate::facts::record::RunRecord;
use crate::locations::Locations;
use writer::Header;

/// The maximum size of an attached log, in bytes. An outcome drops data of more than 4 MiB as a whole.
const ATTACHMENT_MAX: usize = 3 << 20;

/// The files that were written about a run.
pub(crate) struct Written {
    /// The event log itself.
    pub(crate) log: PathBuf,
    /// The page that shows it. `None` if `cargo lab play` shows it.
    pub(crate) page: Option<PathBuf>,
    /// The counterexample that the page shows.
    pub(crate) counterexample: Option<Counterexample>,
}

/// The test and the seed, as `cargo lab` takes them. Two tests may share a short name.
fn arguments(run: &Run) -> String {
    format!("{} {}", run.shared.name.full(), run.seed())
}

/// The command that shows the lines of this failure. In a grade, it names the compiler and the processor. `None` for
/// a scenario that is played, because a test and a seed do not repeat it. Also `None` if no line is known to have
/// run, because the command would then say no more than the report.
pub(crate) fn replay_command(run: &Run, locations: &Locations) -> Option<String> {
    if is_played() || locations.all.iter().all(|location| location.call.is_none()) {
        return None;
    }
    let origin = if order().is_reviewed { format!("@{}", seed_origin()) } else { String::new() };
    Some(lab_command(&format!("replay {}{origin}", arguments(run))))
}

/// Whether the run is one of a student's own scenario.
pub(crate) fn is_played() -> bool {
    order().scenario.is_some()
}

/// What a report calls the run: its test, or the student's scenario.
pub(crate) fn title(run: &Run) -> String {
    labsim::observe(|| {
        order()
            .scenario
            .as_ref()
            .map_or_else(|| run.shared.name.to_string(), |scenario| scenario.file.clone())
    })
}

/// The file by which `cargo lab replay` finds this failure of `cargo test`, and its contents. It ignores
/// `LAB_TIMELINE`, or an older failure would pass for the last one.
pub(crate) fn bookmark(run: &Run) -> Option<(PathBuf, String)> {
    if is_played() || order().is_for_program {
        return None;
    }
    let directory = TimelineSetting::OnFailure.directory(true)?.ok()?;
    Some((directory.join(suite_protocol::LAST_FAILURE), bookmark_text(run)))
}

fn bookmark_text(run: &Run) -> String {
    format!("{}@{}\n", arguments(run), labsim::build_id())
}

/// Writes the event log of a finished run and its page, if they are wanted, and returns their paths. Returns `None` if
/// they are not wanted, or if the run was ended from outside while it recorded an event. `stuck` lists the threads that
/// hang.
pub(crate) fn write(
    record: &RunRecord<'_>,
    report: &labsim::RunReport<String>,
    stuck: &[ThreadDump],
    locations: &Locations,
) -> Option<io::Result<Written>> {
    let run = record.run;
    let directory = run.shared.files.directory(report.result.is_err())?;
    let page_directory = page_directory(directory.as_deref().ok());
    let Rendered { text, stops, headline } =
        render(record, report, stuck, locations, page_directory.as_deref())?;
    Some(directory.and_then(|directory| {
        if let Some((directory, stops)) = labsim::debugger::directory().zip(stops) {
            fs::write(directory.join("stops.ndjson"), stops)?;
        }
        let log = run.keep(&directory, ".ndjson", text.as_bytes())?;
        if headline.is_some() && locations.is_final() && directory.ends_with("lab-reports") && !is_played() {
            run.keep_as(&directory, suite_protocol::LAST_FAILURE, &bookmark_text(run))?;
        }
        if order().scenario.as_ref().is_some_and(|scenario| scenario.pauses) {
            return Ok(Written { log, page: None, counterexample: None });
        }
        // All of a student's scenarios run as the same test, so their files do not belong to one failure.
        let counterexample = match headline.filter(|_| !is_played()) {
            Some(headline) => counterexample::kept(run, &log, &headline)?,
            None => order().counterexample.clone(),
        };
        let moves = counterexample.as_ref().and_then(|found| Some((found.log.as_deref()?, found.is_same)));
        Ok(Written { log, page: Some(write_page(run, &directory, &pack(&text), moves)?), counterexample })
    }))
}

/// The directory of the page that will show a log which is written to `directory`. `None` in a grade, whose page is
/// sent away from the project.
fn page_directory(directory: Option<&Path>) -> Option<PathBuf> {
    if order().is_reviewed || order().attaches_log {
        return None;
    }
    // The log of a counterexample is written to a temporary directory, and shown on the page of its test.
    if is_played() {
        TimelineSetting::Always(None).directory(true)?.ok()
    } else {
        directory.map(Path::to_owned)
    }
}

/// Writes the page for the packed log of a run. It opens on the `moves` of its counterexample, if there is one.
fn write_page(run: &Run, directory: &Path, packed: &str, moves: Option<(&str, bool)>) -> io::Result<PathBuf> {
    let title = format!("{}, seed {}", run.shared.name.full(), run.seed());
    let page = match moves {
        None => page::with_log(&title, packed),
        Some((moves, is_same)) if page::fit_together(moves, packed) => {
            page::with_counterexample(&title, moves, is_same, FailedTest::Log(packed))
        }
        Some((moves, is_same)) => {
            let own = run.keep(directory, ".test.html", page::with_log(&title, packed).as_bytes())?;
            let name = own.file_name().unwrap_or_default().to_string_lossy();
            page::with_counterexample(&title, moves, is_same, FailedTest::File(&name))
        }
    };
    run.keep(directory, ".timeline.html", page.as_bytes())
}

/// The packed log of a failed run, if a grader or the search for a counterexample has asked for it. It goes into the
/// record, because a sandbox leaves no file.
pub(crate) fn attachment(
    record: &RunRecord<'_>,
    report: &labsim::RunReport<String>,
    stuck: &[ThreadDump],
    locations: &Locations,
) -> Option<String> {
    (order().attaches_log && report.result.is_err()).then_some(())?;
    let page_directory = &order().page_directory;
    Some(pack(&render(record, report, stuck, locations, page_directory.as_deref())?.text))
        .filter(|packed| packed.len() <= ATTACHMENT_MAX)
}

struct Rendered {
    text: String,
    /// The events as `cargo lab debug` needs them, if it has asked.
    stops: Option<String>,
    /// The headline of the failure, if the run has failed.
    headline: Option<String>,
}

fn render(
    record: &RunRecord<'_>,
    report: &labsim::RunReport<String>,
    stuck: &[ThreadDump],
    locations: &Locations,
    page_directory: Option<&Path>,
) -> Option<Rendered> {
    let (run, events, lines) = (record.run, record.events()?, record.lines()?);
    // A run that was ended from outside has not recorded a failure.
    let ended = of_end(report);
    let failure = record.failure().or(ended.as_ref());
    let (name, seed, simulated) = (run.shared.name.full(), run.seed(), report.simulated);
    let written = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).map_or(0, |time| time.as_secs());
    let lesson = lesson::of_run(locations, failure.and_then(|failure| failure.violation.rule));
    let mut header = Header {
        lesson: lesson.zip(page_directory).and_then(|(name, directory)| lesson::address(name, directory)),
        manual: page_directory.and_then(lesson::address_of_manual),
        test: name.to_string(),
        seed,
        simulated,
        servers: events.servers(),
        written,
        ..Header::default()
    };
    if let Some(order) = &order().scenario {
        // The moves of a session, of a lesson or of a search are in no file that a command could name.
        if !order.pauses && order.file.ends_with(".txt") {
            header.replay = format!("cargo lab play {} {seed}", order.file);
        }
        header.setup = Some(order.setup());
    } else {
        let debug = format!("debug {}@{}", arguments(run), seed_origin());
        let play = format!("play {} --at", arguments(run));
        header.build = labsim::build_id().to_string();
        header.replay = if order().is_for_program {
            let time = if simulated { "" } else { " --time real" };
            lab_command(&format!("replay {}@{}{time}", arguments(run), seed_origin()))
        } else {
            labsim::process::summary::replay_command(name, seed, !simulated)
        };
        header.debug = simulated.then(|| lab_command(&debug));
        // Only Raft's tests can be taken over.
        let can_take_over = events.before().cast.is_none() && Path::new("tests/play.rs").is_file();
        header.play = (simulated && can_take_over).then(|| lab_command(&play));
    }
    Some(Rendered {
        text: writer::render(&header, events, lines, failure, stuck, locations, &record.narration),
        stops: stops::render(events, failure),
        headline: failure.map(|failure| failure.violation.headline().to_owned()),
    })
}
