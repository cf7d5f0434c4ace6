//! The staff's command line: `labgrade <command>`, or in the course's tree also `cargo lab <command>`. It
//! only runs on Linux, because the sandbox and the measurement of resources need it.
//!
//! | command | what it does | exit codes |
//! |---|---|---|
//! | `grade`, `policy` | turn a submission, even a hostile one, into a score; check policies | their help |
//! | `batch`, `merge` | grade a class, on one or several machines | their help |
//! | `similarity` | lays out a class for detectors of copied code | 0, 2, 3 |
//! | `handout` | writes the tree that students get | 0, 2 |
//!
//! `labgrade` also has the students' commands, which [`lab::Command`] lists.
//!
//! # Order of reading
//!
//! Begin with [`commands::grade`], which says what is trusted. Then follow a submission from [`intake`] to
//! [`report`], and go on to the class. No folder imports from a later one, or from this file. The test in
//! `layers.rs` takes the order from this table.
//!
//! | folder | job |
//! |---|---|
//! | [`support`] | helpers that know nothing of grades |
//! | [`intake`] | unpacks a submission, and takes the student's files from it |
//! | [`sandbox`] | the sandbox, and the builds in it |
//! | [`runs`] | runs the tests over their seeds, and collects the results |
//! | [`record`] | the sum of the points, and the staff's `grade.json` |
//! | [`report`] | the student's view of a grade, in each format |
//! | [`class::roster`] | reads the roster, and finds the students of each submission |
//! | [`class::deadlines`] | late work and extensions |
//! | [`class::gradebook`] | adjustments, grades by student, and the staff's tables |
//! | [`commands`] | arguments, output and exit codes |
//!
//! The folder `shared` is a library of its own, [`labgrade_shared`], which `labmutants` uses too.
//!
//! A new result format is a file in `report/formats`, and a variant of [`report::formats::Format`].
#![forbid(unsafe_code)]

mod class;
mod commands;
mod intake;
#[cfg(test)]
mod layers;
mod record;
mod report;
mod runs;
mod sandbox;
mod support;

use std::process::ExitCode;

use clap::{CommandFactory as _, Parser};

use commands::{batch, doctor, grade, handout, policy, similarity};
use intake::unpack;
use sandbox::isolation;

/// Runs, replays, grades and measures the labs
#[derive(Debug, clap::Parser)]
#[command(
    name = "labgrade",
    bin_name = "cargo lab",
    version = lab::version::OF_PROGRAM,
    after_help = "Examples:
  cargo lab run 2B                  the tests of a lab
  cargo lab stress 2B               the same with 1000 seeds each, failures by cause
  cargo lab replay basic_agree 7    one run again, recorded
  cargo lab doctor                  what is missing here
  cargo lab help run                more on a command"
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    #[command(flatten)]
    Students(lab::Command),
    Grade(grade::Args),
    Batch(batch::Args),
    Merge(batch::merge::Args),
    Similarity(similarity::Args),
    Policy(policy::PolicyArgs),
    Handout(handout::Args),
    #[command(hide = true)]
    Sandbox(isolation::Args),
    #[command(hide = true)]
    Unpack(unpack::Args),
}

fn main() -> ExitCode {
    lab::system::output::until_closed(dispatch)
}

fn dispatch() -> ExitCode {
    if let Some(done) = lab::commands::assignments::hand_over(&Vec::from_iter(std::env::args_os().skip(1))) {
        return lab::end(done);
    }
    lab::end(match &Cli::parse().command {
        Command::Students(lab::Command::Doctor(_)) => doctor::run(),
        Command::Students(command) => command.run(Cli::command()),
        Command::Grade(args) => grade::run(args),
        Command::Batch(args) => batch::run(args),
        Command::Merge(args) => batch::merge::run(args),
        Command::Similarity(args) => similarity::run(args),
        Command::Policy(args) => policy::run(args),
        Command::Handout(args) => handout::run(args),
        Command::Sandbox(args) => Ok(isolation::run(args)),
        Command::Unpack(args) => unpack::run(args),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `cargo lab` passes on the staff's commands, and runs the students' commands itself.
    #[test]
    fn commands_are_those_of_students_and_staff() {
        let students = <lab::Command as clap::Subcommand>::augment_subcommands(clap::Command::new("lab"));
        let students = students.get_subcommands().filter(|it| !it.is_hide_set());
        let students = students.map(|command| command.get_name().to_owned());
        let all: Vec<_> = students.chain(lab::commands::staff::COMMANDS.map(str::to_owned)).collect();
        let cli = Cli::command();
        let own: Vec<_> =
            cli.get_subcommands().filter(|it| !it.is_hide_set()).map(clap::Command::get_name).collect();
        assert_eq!(own, all);
    }
}
