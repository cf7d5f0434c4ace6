//! Runs a scenario on the reference solution.

use std::fs;
use std::process::Stdio;
use std::sync::LazyLock;

use lab_core::course::labs::Package;
use lab_core::engine::builder::build_shown;
use lab_core::engine::suite::Suite;
use labdocs::workspace::{files, root};
use suite_protocol::Order;
use suite_protocol::channel::spawn_with;
use suite_protocol::play::{Beginning, Note, ScenarioFile};

/// The directory of the scenarios.
pub(crate) const EXAMPLES: &str = "docs/examples";

/// The suite that `cargo lab play` uses.
static SUITE: LazyLock<Suite> = LazyLock::new(|| {
    let raft = Package::all().find(|package| package.name() == "raft").unwrap();
    Suite::open(build_shown(&root(), raft).unwrap(), raft, &root()).unwrap()
});

/// Runs a scenario, and stops after its last line. Returns the event log, or an error if the run fails or a line
/// does not apply.
pub(crate) fn run(file: &str, text: &str) -> Result<String, String> {
    let beginning = Beginning::of(file, text)?;
    let directory = tempfile::tempdir().unwrap();
    let notes = directory.path().join("notes");
    let (text, notes_file) = (text.to_owned(), Some(notes.clone()));
    let scenario = ScenarioFile { file: file.into(), text, notes: notes_file, pauses: true };
    let mut suite = SUITE.command(beginning.test(), |_| false);
    suite.env("LAB_SEED", beginning.seed.as_deref().unwrap_or("1")).env("LAB_TIMELINE", directory.path());
    suite.stdout(Stdio::piped()).stderr(Stdio::piped());
    let started = spawn_with(&mut suite, Order { scenario: Some(scenario), ..Order::default() });
    let ran = started.unwrap().wait_with_output().unwrap();
    match Note::decode_all(&fs::read(notes).unwrap_or_default()).pop() {
        Some(Note::Reached(_)) if ran.status.success() => {
            let log = files(directory.path(), "ndjson").pop().ok_or(format!("{file} left no event log"))?;
            Ok(fs::read_to_string(log).unwrap())
        }
        Some(Note::DoesNotApply(line, why)) => Err(format!("{file}:{line}: {why}")),
        _ => Err(format!(
            "{file} fails:\n{}{}",
            String::from_utf8_lossy(&ran.stdout),
            String::from_utf8_lossy(&ran.stderr)
        )),
    }
}

/// Runs the example with this name up to one of its moments, and returns the event log.
pub(crate) fn run_until(example: &str, moment: &str) -> Result<String, String> {
    let file = format!("{EXAMPLES}/{example}.txt");
    let text = fs::read_to_string(root().join(&file)).map_err(|error| format!("{file}: {error}"))?;
    let (before, _) =
        text.split_once(&format!("# moment {moment}\n")).ok_or(format!("{file} has no moment {moment}"))?;
    run(&file, before)
}
