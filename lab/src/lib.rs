//! The students' command line for the labs, `cargo lab <command>`. It embeds the labs, so that it can write a new
//! *tree*: the directory with the labs in which a student works.
//!
//! | command | what it does | exit codes |
//! |---|---|---|
//! | `run` | runs tests over some seeds, with progress, a summary, and recorded failures | 0, 1, 2, 3, 130 |
//! | `stress` | `run` with thousands of seeds, which continues after an interruption | 0, 1, 2, 3, 130 |
//! | `replay` | repeats one run, records everything, and shows the lines that led to its failure | 0, 1, 2, 3 |
//! | `explain` | another name of `replay` | 0, 2 |
//! | `debug` | repeats one run under gdb, and shows the variables at its events | 0, 2 |
//! | `watch` | runs the tests of the current step whenever a file is saved | 0, 2 |
//! | `status` | shows the finished steps and the next one | 0, 2 |
//! | `simplify` | searches longer for a counterexample, and saves it | 0, 1, 2, 3 |
//! | `play` | lets the student drive a cluster move by move, or runs a scenario | 0, 1, 2, 3, 130 |
//! | `serve` | runs the key/value service on real sockets and disks, with a program of the tree | its own |
//! | `mapreduce` | runs the MapReduce of lab MR1 on real files, likewise | its own |
//! | `doctor` | checks what this machine lacks for the labs | 0, 1, 2 |
//! | `container` | runs any command in the tests' container, or removes its builds | its own, 2 |
//! | `completions` | prints completion scripts for shells | 0, 2 |
//! | `new`, `update` | write a new tree, or bring an older one to this release | 0, 2 |
//!
//! Exit codes: 0 all runs passed; 1 some failed; 2 no test could run, because the command line is wrong, the
//! code does not compile or a tool is missing; 3 some runs were inconclusive; 130 interrupted; 141 the output was
//! closed.
//!
//! `commands` has a module for each command. `tracking` has the saved results of tests, and the step at which a student
//! is. [`lab_core`] has the code that the grader needs too.
#![forbid(unsafe_code)]

mod commands;
mod tracking;

use std::env;
use std::ffi::OsString;
use std::io;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory as _, FromArgMatches as _};
use lab_core::engine::workspace::tree_around;
// For the program `lab`. In the crate for a registry, programs can import only this library.
pub use lab_core::system;
use lab_core::system::exit::end;
use lab_core::version;

pub use commands::staff::COMMANDS as STAFF_COMMANDS;
use commands::{completions, new, real, replay, run, stress, update, watch};

/// Learn distributed consensus by building it
#[derive(Debug, clap::Parser)]
#[command(
    name = "cargo-lab",
    bin_name = "cargo lab",
    version = version::OF_PROGRAM,
    // Fewer headings and empty lines than usual, so that the help fits 24 lines.
    help_template = "{about}\n{usage-heading} {usage}\nCommands:\n{subcommands}\n{options}{after-help}",
    after_help = "Begin with `cargo lab new my-raft`, and in that directory `cargo lab watch`."
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// The students' commands. Each has a module of its own.
#[derive(Debug, clap::Subcommand)]
#[allow(clippy::large_enum_variant, reason = "a program has one command")]
enum Command {
    New(new::Args),
    Watch(watch::Args),
    Run(run::Args),
    Stress(stress::Args),
    Replay(replay::Args),
    /// Another name of `replay`
    Explain(replay::Args),
    Debug(commands::debug::Args),
    Simplify(commands::simplify::Args),
    Play(commands::play::Args),
    Status(commands::status::Args),
    Serve(real::ServeArgs),
    Mapreduce(real::MapreduceArgs),
    Doctor(commands::doctor::Args),
    Update(update::Args),
    Completions(completions::Args),
    Names(completions::NamesArgs),
    Container(commands::container::command::Args),
}

impl Command {
    /// Runs the command. Returns an error if it could not begin.
    fn run(&self) -> io::Result<ExitCode> {
        match self {
            Command::New(args) => new::run(args),
            Command::Watch(args) => watch::run(args),
            Command::Run(args) => run::run(args),
            Command::Stress(args) => stress::run(args),
            Command::Replay(args) => replay::run(args),
            Command::Explain(args) => replay::explain(args),
            Command::Debug(args) => commands::debug::run(args),
            Command::Simplify(args) => commands::simplify::run(args),
            Command::Play(args) => commands::play::run(args),
            Command::Status(args) => commands::status::run(args),
            Command::Serve(args) => real::serve(args),
            Command::Mapreduce(args) => real::mapreduce(args),
            Command::Doctor(_) => commands::doctor::run(),
            Command::Update(args) => update::run(args),
            Command::Completions(args) => completions::run(args, Cli::command()),
            Command::Names(args) => completions::run_names(args, Cli::command()),
            Command::Container(args) => commands::container::command::run(args),
        }
    }
}

/// Runs `cargo lab` with these arguments. The staff's commands are passed to their programs.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    system::output::until_closed(|| dispatch(arguments))
}

fn dispatch(arguments: Vec<OsString>) -> ExitCode {
    if let Some(done) = commands::assignments::hand_over(&arguments) {
        return end(done);
    }
    if let Some(done) = commands::staff::hand_over(&arguments) {
        return end(done);
    }
    let tree = tree_around(&env::current_dir().unwrap_or_default());
    let whole = tree.map_or_else(Cli::command, |tree| commands::help::fit(Cli::command(), &tree));
    let matches = whole.try_get_matches_from([OsString::from("lab")].iter().chain(&arguments));
    let parsed = matches.and_then(|matches| Cli::from_arg_matches(&matches));
    let command = parsed.unwrap_or_else(|error| suggest(error).exit()).command;
    end(match command {
        Command::Container(_) => command.run(),
        _ => commands::container::enter(&arguments).unwrap_or_else(|| command.run()),
    })
}

/// Suggests `run` for `test`, because `cargo test` runs tests. Clap would not find that by itself.
fn suggest(mut error: clap::Error) -> clap::Error {
    if matches!(error.get(ContextKind::InvalidSubcommand), Some(ContextValue::String(name)) if name == "test")
    {
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(vec!["run".into()]));
    }
    error
}
