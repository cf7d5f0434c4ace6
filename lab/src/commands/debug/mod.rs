//! `cargo lab debug`: repeats one run under gdb, and stops at its events.
//!
//! | module | purpose |
//! |---|---|
//! | [`choice`] | builds the student's crates with variables, and finds the run to show |
//! | [`gdb`] | checks that gdb works, and starts it with the scripts |
//! | `scripts` | Python for gdb: `lab_commands.py` is the entry point |

mod choice;
pub(crate) mod gdb;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use lab_core::engine::seed::Seed;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::Workspace;
use lab_core::system::files::naming;
use tempfile::TempDir;

use crate::commands::{container, env_vars};
use crate::tracking::saved_results::{named_or_last_run, run_to_repeat};
use choice::Search;
use gdb::{Job, Session};

/// The directory of the sessions, in a tree.
const SESSIONS: &str = "target/lab-debug";
/// The session that `.vscode/launch.json` names.
const FOR_EDITOR: &str = "editor";
pub(crate) const NEEDS_VIRTUAL_TIME: &str = "a run in real time cannot be repeated exactly. It needs virtual \
    time: unset LAB_TIME, or see `cargo lab doctor`";

/// Shows your variables at any event of a run, and who wrote them
///
/// Repeats the run under gdb, and stops in your code at the first event that shows the failure. There you
/// can step, set breakpoints, and go to any other event, also backwards. With --print or --writes, you need
/// not know gdb. See docs/debugging.md.
///
/// Exit code: 0 if the run could be shown, 2 if not.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab debug --print                         the last failure that was reported, or that `watch` shows
  cargo lab debug backup_2B --print               the last failure of this test in `run` or `watch`
  cargo lab debug backup_2B 7 --print --at 412    stack and variables at event 412
  cargo lab debug backup_2B 7 --writes 'state.match_index[3]'
  cargo lab debug backup_2B 7 --writes commit_index --server 2")]
pub(crate) struct Args {
    /// The name of the test, or a part of it that occurs in no other test [default: that of the last failure]
    test: Option<String>,
    /// The seed, optionally with `@` and the build that found it [default: the seed of the last failure]
    seed: Option<Seed>,
    /// Print your stack and variables at each event that shows the failure
    #[arg(long)]
    print: bool,
    /// List all earlier changes of a value, named as --print shows it; at the last event that shows the failure
    #[arg(long, value_name = "VALUE")]
    writes: Option<String>,
    /// Go to this event instead; the timeline of the run shows the numbers
    #[arg(long, value_name = "EVENT")]
    at: Option<u64>,
    /// Look at this server instead of the event's own
    #[arg(long, value_name = "NUMBER")]
    server: Option<usize>,
    /// Never show another run: use an optimised build if necessary, which lacks some variables
    #[arg(long)]
    exact: bool,
    /// Only write the files from which an editor starts gdb, to target/lab-debug/editor
    #[arg(long, conflicts_with_all = ["print", "writes"])]
    prepare: bool,
    /// Only write the sources from which the dev container installs `cargo lab`
    #[arg(long, hide = true, exclusive = true)]
    prepare_container: bool,
}

/// Runs `cargo lab debug`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    if args.prepare_container {
        return container::prepare_dev_container().map(|()| ExitCode::SUCCESS);
    }
    env_vars::look(env_vars::Command::Debug)?;
    if Time::choose(None) == Time::Real {
        return Err(io::Error::other(NEEDS_VIRTUAL_TIME));
    }
    let workspace = Workspace::find()?;
    let root = workspace.root();
    let (printers, place) = prepare(root)?;
    let (selection, seed) = match &args.test {
        Some(test) => run_to_repeat(test, args.seed.as_ref())?,
        None => named_or_last_run(&workspace, None, None, "debug")?,
    };
    // The numbers of events belong to one run.
    let exact = args.exact || args.at.is_some();
    let run = Search { root, selection: &selection, directory: place.path() }.choose(&seed, exact)?;
    let job = match (args.print || args.writes.is_some(), args.prepare) {
        (true, _) => Job::Print { variables: args.print, writes: args.writes.as_deref() },
        (false, true) => Job::Editor,
        (false, false) => Job::Interactive,
    };
    let command = format!("cargo lab debug {} {}", selection.name_of(&selection.tests[0]), run.seed);
    let session = Session { root, printers: &printers, command, job, at: args.at, server: args.server };
    session.write(place.path(), &run.binary)?;
    if !args.prepare {
        return session.run(place.path());
    }
    let kept = root.join(SESSIONS).join(FOR_EDITOR);
    if kept.exists() {
        fs::remove_dir_all(&kept).map_err(naming(&kept))?;
    }
    fs::rename(place.keep(), &kept).map_err(naming(&kept))?;
    println!("ready: in gdb, `source {}`, then `run`", kept.join(gdb::ENTRY).display());
    Ok(ExitCode::SUCCESS)
}

/// Checks that gdb works. Returns the directory of its pretty-printers, and a new one for a session.
fn prepare(root: &Path) -> io::Result<(PathBuf, TempDir)> {
    gdb::check().map_err(|lack| io::Error::other(format!("{}: {}", lack.found, lack.remedy)))?;
    let sessions = root.join(SESSIONS);
    fs::create_dir_all(&sessions).map_err(naming(&sessions))?;
    Ok((gdb::printers(root)?, tempfile::tempdir_in(&sessions)?))
}
