//! Shows the [`Counterexample`] that a search has brought back, and keeps it for later runs.

use std::path::{Path, PathBuf};
use std::{fs, io};

use suite_protocol::Sealed;
use suite_protocol::counterexample::{self, Chronicle, Counterexample};
use test_cluster::order::order;
use test_cluster::run::Run;
use test_cluster::style::Style;

use super::moves::INDENT;

/// The ending of the file that keeps the result of a search for later runs of its failure.
const KEPT_SEARCH: &str = "search";

/// The result of the search for the failure with this headline and this event `log`.
///
/// `replay` shows the same diagnosis and page, but does not search. So the result is kept beside the log. It counts
/// only for the same build and headline: other code may not make these moves, and `LAB_WITHOUT` leads to another
/// failure.
pub(super) fn kept(run: &Run, log: &Path, headline: &str) -> io::Result<Option<Counterexample>> {
    let stamp = format!("{} {headline}", labsim::build_id());
    let Some((found, directory)) = order().counterexample.as_ref().zip(log.parent()) else {
        let kept = Sealed(fs::read(log.with_extension(KEPT_SEARCH)).unwrap_or_default());
        return Ok(kept.open::<(String, _)>().filter(|(theirs, _)| *theirs == stamp).map(|(_, found)| found));
    };
    run.keep(directory, &format!(".{KEPT_SEARCH}"), &Sealed::new(&(stamp, found)).0)?;
    Ok(Some(found.clone()))
}

/// The part of a full report with the counterexample of its failure, or with the run's own moves.
pub(super) fn part(own: &Chronicle, counterexample: Option<&Counterexample>, style: Style) -> String {
    let own = || headed(own.told.clone());
    let lines = counterexample.map_or_else(own, |found| found.text.lines().map(str::to_owned).collect());
    let part = String::from_iter(lines.iter().map(|line| style.wrap(line, INDENT) + "\n"));
    if part.is_empty() { part } else { format!("\n{part}") }
}

/// The run's own moves for a first screen, if it is the run of a counterexample.
pub(super) fn own_moves(Chronicle { told, brief, .. }: &Chronicle) -> Vec<String> {
    headed(brief.as_ref().unwrap_or(told).clone())
}

fn headed(moves: Vec<String>) -> Vec<String> {
    if moves.is_empty() { moves } else { [vec!["the moves:".to_owned()], moves].concat() }
}

/// Writes the counterexample beside the other files of the run, and as the last counterexample. Returns the first of
/// these paths.
pub(super) fn write(run: &Run, counterexample: &Counterexample) -> Option<PathBuf> {
    let path = run
        .write_report(Counterexample::file_kind(counterexample.is_same), || counterexample.file())?
        .ok()?;
    run.keep_as(path.parent()?, counterexample::LAST_COUNTEREXAMPLE, &counterexample.file()).ok()?;
    Some(path)
}
