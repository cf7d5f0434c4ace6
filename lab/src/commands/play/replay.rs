//! [`Replayer`]: lets the suite run a scenario from its beginning.

use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use lab_core::engine::launch::Running;
use lab_core::engine::protocol::Instructions;
use lab_core::engine::recorded_run::{KEPT, file_stem};
use lab_core::engine::seed::Seed;
use lab_core::engine::suite::Suite;
use lab_core::outcome::run::{FinishedRun, RunResult};
use lab_core::outcome::verdict::FailedSeed;
use suite_protocol::play::{Note, Position, ScenarioFile};
use suite_protocol::{Order, Report};

pub(super) struct Replayer {
    pub(super) suite: Suite,
    pub(super) seed: Seed,
    test: String,
    running: Arc<Running>,
}

/// The result of a run.
pub(super) struct Replay {
    pub(super) end: End,
    /// The event log. Empty if the run has left none.
    pub(super) log: String,
    /// The output of the student's code, and the warnings.
    pub(super) output: String,
}

pub(super) enum End {
    Reached(Position),
    /// The code has failed, during the line with this number or after it. 0 stands for the start of the servers.
    Failed {
        line: usize,
        headline: String,
        report: String,
    },
    DoesNotApply(usize, String),
    /// The scenario is wrong. The text names the line.
    Refused(String),
    Unknown(String),
}

impl Replayer {
    pub(super) fn new(suite: Suite, test: &str, seed: Seed) -> Replayer {
        Replayer { suite, seed, test: test.to_owned(), running: Arc::default() }
    }

    /// The handle by which another thread ends the runs.
    pub(super) fn running(&self) -> Arc<Running> {
        self.running.clone()
    }

    /// Makes a run, which writes its files to `directory`. Blocks until it ends.
    pub(super) fn run(&self, order: ScenarioFile, directory: &Path) -> io::Result<Replay> {
        fs::create_dir_all(directory)?;
        let notes = tempfile::Builder::new().prefix(".notes").tempfile_in(directory)?;
        if let Err(why) = order.check() {
            return Ok(Replay { end: End::Refused(why), log: String::new(), output: String::new() });
        }
        let scenario = Some(ScenarioFile { notes: Some(notes.path().to_owned()), ..order });
        let order = Order { scenario, report: Report::Full, ..Order::default() };
        let instructions = self.suite.sharing(&Instructions { order, variables: Vec::new() });
        let mut command = self.suite.command(&self.test, |name| KEPT.contains(&name));
        command.env("LAB_TIMELINE", directory);
        let log = directory.join(file_stem(&self.test, &self.seed) + ".ndjson");
        // A run that loses its process must not get the log of the one before.
        let _ = fs::remove_file(&log);
        let mut run = None;
        let (_, broken) = self.running.try_seeds(
            command,
            &instructions,
            &[self.seed.number],
            |_, ended| run = Some(ended),
            || (),
        )?;
        let broken = broken.filter(|_| !self.running.is_stopped());
        let run = run.unwrap_or_else(|| FinishedRun::unknown(&broken.unwrap_or("it was interrupted".into())));
        // The suite has added its verdict, which begins on the line before the text of a failure.
        let verdict = if run.result == RunResult::Failed { run.output.rfind(run.text.trim()) } else { None };
        let output = run.output[..verdict.unwrap_or(run.output.len())].trim_end();
        let output = output[..output.rfind('\n').map_or(0, |end| end + 1)].to_owned();
        let end = End::of(run, Note::decode_all(&fs::read(notes.path())?).pop());
        Ok(Replay { end, log: fs::read_to_string(log).unwrap_or_default(), output })
    }
}

impl End {
    fn of(run: FinishedRun, last: Option<Note>) -> End {
        match (run.result, last) {
            (_, Some(Note::Refused(why))) => End::Refused(why),
            (RunResult::Unknown, _) => End::Unknown(run.text),
            (RunResult::Failed, last) => {
                let line = match last {
                    None => 0,
                    Some(Note::Begins(line)) => line,
                    Some(_) => usize::MAX,
                };
                End::Failed { line, headline: FailedSeed::new(0, &run.violation).headline, report: run.text }
            }
            (RunResult::Passed, Some(Note::Reached(position))) => End::Reached(position),
            (RunResult::Passed, Some(Note::DoesNotApply(line, why))) => End::DoesNotApply(line, why),
            (RunResult::Passed, _) => {
                End::Unknown("the test has ended before it could be taken over: give an earlier event".into())
            }
        }
    }
}
