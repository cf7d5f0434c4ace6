//! The table of costs at the end of a run, beside those of the reference solution.
//!
//! A lab's `costs.toml` has the reference's figures for each test that measures some. Those tests run once more, always
//! with the same seed, so that the table changes only if the code does.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use lab_core::course::staff_file;
use lab_core::engine::workspace::Test;
use lab_core::engine::{Engine, Plan, Unit};
use lab_core::outcome::run::{FinishedRun, RunResult};
use lab_core::outcome::tally::Tally;
use lab_core::system::files::{naming, read_text, write_whole};
use lab_core::terminal::text::{cut, folded};
use suite_protocol::Measurement;

const SEED: u64 = 1;
/// The width of the names, in columns.
const NAME_WIDTH: usize = 34;
const HEAD: &str = "# The costs of the reference solution, which `cargo lab run` shows. `make generate` \
    writes this file.\n\n";

/// A cost gets a remark if it is this many times the reference's. Random timeouts move some costs by half.
const REMARKABLE: f64 = 2.0;
/// The usual causes of a high cost, by its name. The rows below a latency show its causes.
const USUAL_CAUSES: [(&str, &str); 4] = [
    ("RPCs for a command", "frequent heartbeats, or further RPCs that only announce the commit index"),
    (
        "bytes for a command",
        "entries that are sent again before their reply has arrived, or large fields in messages",
    ),
    ("time to a new leader", "long election timeouts, or split votes because the timeouts hardly differ"),
    (
        "time to catch up",
        "a deposed leader that starts an election at once, because its timer ran out while it led; a leader that \
         waits for a lost RPC, or for its next heartbeat after a rejection",
    ),
];

/// The figures of a lab, by the short name of the test and the name of the measurement.
type Reference = BTreeMap<String, Figures>;
type Figures = BTreeMap<String, f64>;

/// Runs some tests once each, and keeps their runs.
struct Measuring {
    waiting: Vec<usize>,
    runs: BTreeMap<usize, FinishedRun>,
}

impl Plan for Measuring {
    fn next(&mut self) -> Option<Unit> {
        Some(Unit { test: self.waiting.pop()?, seeds: vec![SEED] })
    }

    fn ran(&mut self, test: usize, _seed: u64, run: FinishedRun) -> io::Result<()> {
        self.runs.insert(test, run);
        Ok(())
    }
}

/// A table for each test that has passed and has reference figures. Empty if there is none.
pub(super) fn tables(root: &Path, engine: &Engine<'_>, tallies: &[Tally]) -> io::Result<String> {
    let tests = &engine.selection.tests;
    let mut references = BTreeMap::new();
    for (number, test) in tests.iter().enumerate().filter(|(it, _)| tallies[*it].outcome().is_pass()) {
        references.extend(read(&path(root, test))?.remove(test.short_name()).map(|it| (number, it)));
    }
    let runs = measure(engine, references.keys().copied().collect())?;
    let comfort = if staff_file::has_staff(root) { "This costs no point." } else { "This fails no test." };
    Ok(runs
        .iter()
        .map(|(number, run)| {
            table(engine.selection.name_of(&tests[*number]), run, &references[number], comfort)
        })
        .collect())
}

/// Makes the costs of the selected tests the reference figures. Returns an error if one has none.
pub(super) fn save(root: &Path, engine: &Engine<'_>) -> io::Result<()> {
    let tests = &engine.selection.tests;
    let runs = measure(engine, (0..tests.len()).collect())?;
    for (number, test) in tests.iter().enumerate() {
        let (path, name) = (path(root, test), test.short_name());
        let run =
            runs.get(&number).filter(|run| run.result == RunResult::Passed && !run.measurements.is_empty());
        let run = run
            .ok_or_else(|| io::Error::other(format!("{name} fails or measures nothing with seed {SEED}")))?;
        let mut reference = read(&path)?;
        let figures = run.measurements.iter().map(|it| (it.name.trim().to_owned(), it.value()));
        reference.insert(name.to_owned(), figures.collect());
        write_whole(&path, HEAD.to_owned() + &toml::to_string(&reference).map_err(io::Error::other)?)?;
    }
    Ok(())
}

fn measure(engine: &Engine<'_>, tests: Vec<usize>) -> io::Result<BTreeMap<usize, FinishedRun>> {
    let mut plan = Measuring { waiting: tests, runs: BTreeMap::new() };
    engine.carry_out(None, &mut plan)?;
    Ok(plan.runs)
}

fn path(root: &Path, test: &Test) -> PathBuf {
    root.join(test.lab.package().directory()).join("costs.toml")
}

/// A lab without the file has no figures.
fn read(path: &Path) -> io::Result<Reference> {
    match read_text(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Reference::new()),
        text => text.and_then(|text| toml::from_str(&text).map_err(io::Error::other)).map_err(naming(path)),
    }
}

/// `comfort` is the sentence that follows any remarks.
fn table(test: &str, run: &FinishedRun, reference: &Figures, comfort: &str) -> String {
    if run.result != RunResult::Passed || run.measurements.is_empty() {
        return format!(
            "\n{test} measured no costs with seed {SEED}; to see why: cargo lab replay {test} {SEED}\n"
        );
    }
    let row = |name: &str, yours: &str, theirs: &str| {
        format!("{name:<NAME_WIDTH$} {yours:>12} {theirs:>12}").trim_end().to_owned() + "\n"
    };
    let mut table =
        format!("\n{}", row(&format!("costs in {test}, seed {SEED}"), "yours   ", "reference   "));
    let mut remarks = String::new();
    for measurement @ Measurement { name, unit, .. } in &run.measurements {
        let (yours, theirs) = (measurement.value(), reference.get(name.trim()).copied());
        remarks.extend(theirs.and_then(|theirs| remark(name, yours / theirs)));
        // Most stages of a command take no time in a good solution.
        if yours.max(theirs.unwrap_or_default()) >= 0.05 {
            // The code under test may have written the texts.
            let shown = |value: f64| format!("{value:.1} {:<2}", cut(unit, 2));
            let theirs = theirs.map_or_else(|| "-   ".to_owned(), shown);
            table += &row(&cut(name, NAME_WIDTH), &shown(yours), &theirs);
        }
    }
    if !remarks.is_empty() {
        table += &format!("{remarks}{comfort} To see the run: cargo lab replay {test} {SEED}\n");
    }
    table
}

/// Says where to look, if a cost is far above the reference's.
fn remark(name: &str, factor: f64) -> Option<String> {
    let (_, causes) = USUAL_CAUSES.iter().find(|(cost, _)| *cost == name && factor >= REMARKABLE)?;
    Some(folded(&format!("{name}: {factor:.1} times the reference's. Usual causes: {causes}."), 2) + "\n")
}
