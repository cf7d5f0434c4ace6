//! `cargo lab container`: runs any program where the tests run, or removes the container's builds.

use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::process::{Command, ExitCode};

use lab_core::engine::workspace::Workspace;
use lab_core::system::become_program;
use lab_core::system::container::Engine;
use lab_core::system::files::naming;

use super::launch::Container;
use super::volumes;

/// Runs any command in the tests' container, or removes its builds
///
/// A path in a system directory, such as /usr or /etc, means the container's file. Any other path means yours, and its
/// directory is shared. Where tests need no container, as on Linux, the command runs directly. See docs/install.md.
///
/// Exit code: that of the command, or 2 if it could not be started.
#[derive(Debug, clap::Args)]
#[group(id = "job", required = true, multiple = false)]
#[command(after_help = "Examples:
  cargo lab container cargo test 2B
  cargo lab container cargo clean -p raft
  cargo lab container bash
  cargo lab container --clean")]
pub(crate) struct Args {
    /// A program and its arguments
    #[arg(trailing_var_arg = true)]
    command: Vec<OsString>,
    /// Remove the builds of this project. Its reports and progress stay
    #[arg(long)]
    clean: bool,
    /// Remove the builds of all projects, also of renamed and deleted ones, and the downloaded crates
    #[arg(long)]
    clean_all: bool,
}

/// Runs `cargo lab container`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let engine = Engine::wanted().transpose().map_err(io::Error::other)?;
    match (engine, args.command.split_first()) {
        (Some(engine), Some((program, arguments))) => {
            let container = Container::of_course(engine, Workspace::find()?.root())?;
            container.run(&[&program.to_string_lossy()], arguments).map(ExitCode::from)
        }
        (None, Some((program, arguments))) => {
            become_program(Command::new(program).args(arguments)).map_err(naming(Path::new(program)))
        }
        (Some(engine), None) => clean(engine, args.clean_all),
        (None, None) => {
            Err(io::Error::other("tests use no container here: `cargo clean` removes their builds"))
        }
    }
}

fn clean(engine: Engine, of_all_trees: bool) -> io::Result<ExitCode> {
    let mut volumes = volumes::all(engine)?;
    if !of_all_trees {
        let own = volumes::of_tree(Workspace::find()?.root());
        volumes.retain(|volume| *volume == own);
    }
    if volumes.is_empty() {
        println!("There is nothing to remove.");
    }
    for volume in volumes {
        engine.ask(&["volume", "rm", &volume])?;
        println!("Removed the volume {volume}.");
    }
    Ok(ExitCode::SUCCESS)
}
