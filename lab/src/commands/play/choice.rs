//! [`Choice`]: the scenario that the arguments of `cargo lab play` ask for, and the suite that runs it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use lab_core::course::labs::{Lab, Package};
use lab_core::engine::seed::Seed;
use lab_core::engine::suite::reports_of;
use lab_core::engine::workspace::Workspace;
use suite_protocol::counterexample::LAST_COUNTEREXAMPLE;
use suite_protocol::play::{lab_of, read_scenario};

use super::{Args, shown};
use crate::tracking::saved_results::run_to_repeat;

/// The name of a scenario that has no file.
const NEW: &str = "your moves";
/// The size of a new cluster of Raft, as in the paper's figures.
const SERVERS: u8 = 5;

pub(super) struct Choice {
    /// The name of the scenario, for messages.
    pub(super) file: String,
    pub(super) text: String,
    /// Whether it has a verdict without further moves. Without a terminal, such a scenario is only run.
    pub(super) is_complete: bool,
}

impl Choice {
    pub(super) fn of(args: &Args, workspace: &Workspace) -> io::Result<Choice> {
        let root = workspace.root();
        if let Some(moves) = &args.moves {
            // A host may have wrapped the line.
            let line = |statement: &str| Vec::from_iter(statement.split_whitespace()).join(" ") + "\n";
            return Ok(Choice::complete(NEW.to_owned(), moves.split(';').map(line).collect()));
        }
        match (&args.what, args.at, &args.exercise) {
            (Some(test), Some(event), _) => take_over(test, args.seed.as_ref(), event),
            (Some(file), ..) if Path::new(file).is_file() || file.contains(['/', '.']) => {
                if args.servers.is_some() || args.snapshots {
                    return Err(io::Error::other(
                        "--servers and --snapshots are for a new cluster, not a file",
                    ));
                }
                Choice::read(Path::new(file), file.clone())
            }
            (Some(word), ..) => new_cluster(args, Some(lab_named(workspace, word)?)),
            (None, _, Some(name)) => exercise(root, name),
            (None, ..) if args.counterexample => match reports_of(root).join(LAST_COUNTEREXAMPLE) {
                path if path.exists() => Choice::read(&path, shown(&path)),
                _ => Err(io::Error::other(
                    "no counterexample is known, and some failures have none. `cargo lab replay` shows the last \
                     failure. `cargo lab simplify` searches for longer, if you have not tried it yet",
                )),
            },
            (None, ..) => new_cluster(args, None),
        }
    }

    pub(super) fn complete(file: String, text: String) -> Choice {
        Choice { file, text, is_complete: true }
    }

    fn open(text: String) -> Choice {
        Choice { file: NEW.to_owned(), text, is_complete: false }
    }

    fn read(path: &Path, file: String) -> io::Result<Choice> {
        let text = read_scenario(path, &file).map_err(io::Error::other)?;
        Ok(Choice::complete(file, text))
    }
}

/// The package whose suite runs this scenario: that of its line `lab`, or else Raft's. Returns an error if the tree at
/// `root` has no such suite.
pub(super) fn package_of(root: &Path, text: &str) -> Result<Package, String> {
    match lab_of(text) {
        Some(name) => playable(root, name.parse()?).map(Lab::package),
        None => raft_in(root),
    }
}

fn raft_in(root: &Path) -> Result<Package, String> {
    Package::all().find(|package| package.is_raft() && package.has_scenarios(root)).ok_or_else(|| {
        "this needs the tests of Raft from this release: run `cargo lab update` once they are released".into()
    })
}

/// Returns an error unless the lab has scenarios in the tree at `root`.
fn playable(root: &Path, lab: Lab) -> Result<Lab, String> {
    let labs = Vec::from_iter(Lab::all().filter(|lab| lab.package().has_scenarios(root)));
    if labs.contains(&lab) {
        return Ok(lab);
    }
    if !lab.package().is_in(root) {
        return Err(test_index::not_released(lab.name(), lab.name()));
    }
    let mut sentences = vec![format!("lab {lab} has no scenarios in this project")];
    if !labs.is_empty() {
        sentences.push(format!("You can play {}", listed(labs.iter().copied())));
    }
    if labs.iter().all(|lab| lab.package().is_raft()) {
        sentences.push(
            "The services on Raft need newer tests: run `cargo lab update` once they are released".into(),
        );
    }
    Err(sentences.join(". "))
}

/// The first lab that a word of the command line names.
fn lab_named(workspace: &Workspace, word: &str) -> io::Result<Lab> {
    let is_lab = word.parse::<Lab>().is_ok() || workspace.names()?.labs(word).is_ok();
    match workspace.labs(word) {
        Ok(labs) => playable(workspace.root(), labs[0]).map_err(io::Error::other),
        Err(error) if is_lab => Err(error),
        Err(_) => Err(io::Error::other(format!(
            "there is no lab or file {word}. To take over a test, add --at EVENT"
        ))),
    }
}

fn new_cluster(args: &Args, lab: Option<Lab>) -> io::Result<Choice> {
    let snapshots = if args.snapshots { "snapshots\n" } else { "" };
    Ok(Choice::open(match lab.filter(|lab| !lab.package().is_raft()) {
        Some(_) if args.servers.is_some() => {
            return Err(io::Error::other(
                "--servers is only for Raft: a group of a service has three servers",
            ));
        }
        Some(lab) => format!("lab {lab}\n{snapshots}"),
        None => format!("servers {}\n{snapshots}pause\n", args.servers.unwrap_or(SERVERS)),
    }))
}

fn take_over(test: &str, seed: Option<&Seed>, event: u64) -> io::Result<Choice> {
    let (selection, seed) = run_to_repeat(test, seed)?;
    let test = &selection.tests[0];
    if !test.lab.package().is_raft() {
        let labs = listed(Lab::all().filter(|lab| lab.package().is_raft()));
        return Err(io::Error::other(format!(
            "only Raft's tests can be taken over: those of the labs {labs}"
        )));
    }
    let seed = Seed { build: None, ..seed };
    Ok(Choice::open(format!("take-over {} at {event}\nseed {seed}\npause\n", test.name)))
}

/// The name and the file of each exercise that the tree at `root` can play, sorted by name.
pub(super) fn exercises(root: &Path) -> Vec<(String, PathBuf)> {
    let packages = Package::all().filter(|package| package.has_scenarios(root));
    let folders = packages.flat_map(|package| fs::read_dir(root.join(package.directory()).join("exercises")));
    let named = |file: fs::DirEntry| Some((file.path().file_stem()?.to_str()?.to_owned(), file.path()));
    let mut all = Vec::from_iter(folders.flatten().flatten().filter_map(named));
    all.sort();
    all
}

fn exercise(root: &Path, wanted: &str) -> io::Result<Choice> {
    raft_in(root).map_err(io::Error::other)?;
    let all = exercises(root);
    let unknown = || {
        let names = Vec::from_iter(all.iter().map(|(name, _)| name.as_str()));
        io::Error::other(format!("the exercises are {}", names.join(", ")))
    };
    let (name, file) = all.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted)).ok_or_else(unknown)?;
    Ok(Choice { is_complete: false, ..Choice::read(file, format!("exercise {name}"))? })
}

fn listed(labs: impl IntoIterator<Item = Lab>) -> String {
    Vec::from_iter(labs.into_iter().map(Lab::name)).join(", ")
}
