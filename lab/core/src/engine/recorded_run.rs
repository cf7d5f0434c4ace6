//! Repeats one run with everything recorded: its report, its event log, and its timeline page.

use std::cell::RefCell;
use std::fs;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::process::Command;

use suite_protocol::Report;
use suite_protocol::counterexample::{self, Counterexample, USUAL_WALKS, WALKS};

use crate::engine::launch::Running;
use crate::engine::protocol::Instructions;
use crate::engine::seed::Seed;
use crate::engine::suite::{Suite, UNRECORDED};
use crate::outcome::locations::{Located, LogLine};
use crate::outcome::run::{FinishedRun, RunResult};
use crate::outcome::verdict::TestVerdict;
use crate::system::files::write_whole;
use crate::terminal::progress_display::{Board, WAITING};

/// The user's `LAB_` variables that also apply to the recorded run.
pub const KEPT: [&str; 7] =
    ["LAB_TIME", "LAB_TIMEOUT", "LAB_MEMORY", "LAB_HANDOVER", "LAB_ENV", "LAB_LOG", "LAB_WITHOUT"];

/// A run to be recorded.
pub struct Recording<'a> {
    pub suite: &'a Suite,
    /// The test's full name.
    pub test: &'a str,
    pub seed: Seed,
    /// The run has the full report, unless these order its first screen.
    pub instructions: Instructions,
}

/// The result of a recorded run.
#[derive(Clone, Debug)]
pub struct Recorded {
    pub verdict: TestVerdict,
    /// The output, formatted for the terminal.
    pub shown: String,
    /// The number of lines in `shown` before the report.
    pub output_lines: usize,
    /// The output without colours, in a file. This file, the log and the page are `None` if the run ended
    /// before writing them.
    pub report: Option<PathBuf>,
    pub log: Option<PathBuf>,
    pub page: Option<PathBuf>,
    /// The build, in the notation of seeds.
    pub build: Option<String>,
    /// The threads that hung when the run failed, and where each one waits. The failure message of a deadlock
    /// only says that something hangs.
    pub stuck: Vec<String>,
    pub located: Located,
    /// The counterexample of the failure, if the variables have asked for one and the search has found it.
    pub counterexample: Option<FoundCounterexample>,
}

/// A counterexample that a run has left beside its report.
#[derive(Clone, Debug)]
pub struct FoundCounterexample {
    /// Whether it shows the run's own fault, and not another one.
    pub is_same: bool,
    pub path: PathBuf,
    /// The contents of the file.
    pub file: String,
}

/// The number of walks for a counterexample that the user has not asked for.
pub fn usual_walks() -> u32 {
    // The commands have refused a malformed value at their start.
    counterexample::walks().ok().flatten().unwrap_or(USUAL_WALKS)
}

/// The variable that asks a recorded run for its counterexample.
pub fn with_counterexample() -> (&'static str, String) {
    (WALKS, usual_walks().to_string())
}

/// These instructions with the first screen of the report in place of the whole.
pub fn with_first_screen(mut instructions: Instructions) -> Instructions {
    instructions.order.report = Report::FirstScreen;
    instructions
}

impl Recording<'_> {
    /// Makes the run. Blocks until it ends.
    pub fn make(&self) -> io::Result<Recorded> {
        self.make_with(|| {})
    }

    /// Like [`make`](Recording::make), but prints a message on standard error if the run has to wait for
    /// other test runs. A terminal also shows the search for a counterexample, for as long as it lasts.
    pub fn make_with_notice(&self) -> io::Result<Recorded> {
        if !self.searches() {
            return self.make_with(|| eprintln!("{WAITING}"));
        }
        let board = RefCell::new(Board::default());
        board.borrow_mut().whole(|| counterexample::SEARCHING.to_owned());
        self.make_with(|| board.borrow_mut().wait())
    }

    /// Makes the run without any recording or search, which is the quickest way to its result.
    pub fn result(&self) -> io::Result<TestVerdict> {
        let mut instructions = self.instructions.clone().with(WALKS, 0);
        instructions.order.report = Report::None;
        instructions.variables.extend(UNRECORDED.map(|(name, value)| (name, value.to_owned())));
        Ok(TestVerdict::of(
            self.seed.number,
            &self.run(self.command(), &instructions, || eprintln!("{WAITING}"))?,
        ))
    }

    fn command(&self) -> Command {
        self.suite.command(self.test, |name| KEPT.contains(&name))
    }

    fn run(
        &self,
        command: Command,
        instructions: &Instructions,
        waits: impl Fn(),
    ) -> io::Result<FinishedRun> {
        let (mut run, instructions) = (None, self.suite.sharing(instructions));
        let each = |_, its| run = Some(its);
        let (_, broken) =
            Running::default().try_seeds(command, &instructions, &[self.seed.number], each, waits)?;
        Ok(run.unwrap_or_else(|| FinishedRun::unknown(&broken.unwrap_or_default())))
    }

    /// Whether the run is asked for its counterexample, and its suite can search for one.
    fn searches(&self) -> bool {
        self.suite.has_scenarios()
            && self.instructions.variables.iter().any(|(name, value)| *name == WALKS && value != "0")
    }

    fn make_with(&self, waits: impl Fn()) -> io::Result<Recorded> {
        let Recording { suite, test, seed, instructions } = self;
        // Pass the directory to the run, so that both use the same one.
        let reports = suite.reports();
        let stem = file_stem(test, seed);
        let file = |kind: &str| reports.join(format!("{stem}{kind}"));
        let (log, page, report) = (file(".ndjson"), file(".timeline.html"), file(".txt"));
        // Remove the files of an earlier run, which may come from another build. Only a search replaces a
        // counterexample.
        let counterexamples =
            [true, false].map(|is_same| (is_same, file(Counterexample::file_kind(is_same))));
        let counterexamples = if self.searches() { counterexamples.to_vec() } else { Vec::new() };
        for old in [&log, &page, &report].into_iter().chain(counterexamples.iter().map(|(_, path)| path)) {
            match fs::remove_file(old) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        let (mut command, mut instructions) = (self.command(), instructions.clone());
        command.env("LAB_TIMELINE", &reports);
        if instructions.order.report == Report::None {
            instructions.order.report = Report::Full;
        }
        if io::stdout().is_terminal() {
            command.env("CLICOLOR_FORCE", "1");
            command.envs(terminal_size::terminal_size().map(|(width, _)| ("COLUMNS", width.0.to_string())));
        }
        let run = self.run(command, &instructions, waits)?;
        let there = |path: PathBuf| path.is_file().then_some(path);
        let log = there(log);
        let events = log.as_ref().and_then(|log| fs::read_to_string(log).ok()).unwrap_or_default();
        let build = events.lines().next().and_then(LogLine::parse).and_then(|head| head.build);
        // Without a failure, there is no need to parse all events.
        let failure = (run.result == RunResult::Failed).then(|| LogLine::failure(&events));
        let LogLine { stuck, located, .. } = failure.flatten().unwrap_or_default();
        let mut shown = run.shown().trim().to_owned();
        if let (Some(theirs), Some(this)) = (&seed.build, &build) {
            if theirs != this {
                let found = format!("note: seed {} was found with build {theirs}", seed.number);
                shown = format!("{found}; this is build {this}: the run may differ\n{shown}");
            }
        }
        write_whole(&report, without_colours(&shown))?;
        let (report, page) = (there(report), there(page));
        let output_lines = shown.rfind(run.text.trim()).map_or(0, |at| shown[..at].matches('\n').count());
        let verdict = TestVerdict::of(seed.number, &run);
        let counterexample = counterexamples.into_iter().find_map(|(is_same, path)| {
            Some(FoundCounterexample { is_same, file: fs::read_to_string(&path).ok()?, path })
        });
        Ok(Recorded {
            verdict,
            shown,
            output_lines,
            report,
            log,
            page,
            build,
            stuck,
            located,
            counterexample,
        })
    }
}

impl Recorded {
    /// Whether a counterexample shows the run's own fault, so that no other short run is needed.
    pub fn has_own_counterexample(&self) -> bool {
        self.counterexample.as_ref().is_some_and(|counterexample| counterexample.is_same)
    }

    /// The report without the run's own output, and without colours.
    pub fn report_text(&self) -> String {
        without_colours(&self.shown).split_inclusive('\n').skip(self.output_lines).collect()
    }

    /// A line for each of the run's files that `text` does not name. A report may have a file of its own.
    pub fn unnamed_files(&self, text: &str) -> String {
        let report =
            self.report.as_ref().filter(|_| !text.contains(&self.shown) || !text.contains("report: "));
        let files = [("report", report), ("log", self.log.as_ref()), ("timeline", self.page.as_ref())];
        let paths = files.into_iter().filter_map(|(what, path)| Some((what, path?.to_string_lossy())));
        let unnamed = paths.filter(|(_, path)| !text.contains(&**path));
        unnamed.map(|(what, path)| format!("  {what:<7} {path}\n")).collect()
    }
}

/// The name of a run's files, without their endings.
pub fn file_stem(test: &str, seed: &Seed) -> String {
    format!("{}-seed-{}", test.replace("::", "."), seed.number)
}

/// The text without escape sequences.
pub fn without_colours(text: &str) -> String {
    anstream::adapter::strip_str(text).to_string()
}

impl Recorded {
    /// A recording without files or output.
    pub fn invented(located: Located) -> Recorded {
        let (shown, output_lines, report, log, page, build, stuck, counterexample) = Default::default();
        let verdict = TestVerdict::Passed;
        Recorded { verdict, shown, output_lines, report, log, page, build, stuck, located, counterexample }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_are_removed() {
        assert_eq!(without_colours("a\x1b[1;31mred\x1b[0m, ä\x1b[2m"), "ared, ä");
        assert_eq!(without_colours("plain [0m"), "plain [0m");
    }
}
