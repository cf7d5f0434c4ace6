//! The staff's command line: `labgrade <command>`, or in the course's tree also `cargo lab <command>`. It
//! only runs on Linux, because the sandbox and the measurement of resources need it.
//!
//! | command | what it does | exit codes |
//! |---|---|---|
//! | `grade`, `policy` | turn a submission, even a hostile one, into a score; check policies | their help |
//! | `batch`, `merge` | grade a class, on one or several machines | their help |
//! | `similarity` | lays out a class for detectors of copied code | 0, 2, 3 |
//! | `handout` | writes the tree that students get | 0, 2 |
//! | `doctor` | says what this machine lacks for grading | its help |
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

use std::io;
use std::process::ExitCode;

use clap::{CommandFactory as _, Parser};
use lab_core::terminal::outline::CommandOutline;

use commands::{batch, doctor, grade, handout, policy, similarity};
use intake::unpack;
use sandbox::isolation;

/// Grades the labs, and hands them out
#[derive(Debug, clap::Parser)]
#[command(
    name = "labgrade",
    bin_name = "cargo lab",
    version = lab_core::version::OF_PROGRAM
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
#[allow(clippy::large_enum_variant, reason = "a program has one command")]
enum Command {
    Grade(grade::Args),
    Batch(batch::Args),
    Merge(batch::merge::Args),
    Similarity(similarity::Args),
    Policy(policy::PolicyArgs),
    Handout(handout::Args),
    Doctor(doctor::Args),
    /// Prints this command line as JSON, for `cargo lab completions`
    #[command(hide = true)]
    Describe,
    #[command(hide = true)]
    Sandbox(isolation::Args),
    #[command(hide = true)]
    Unpack(unpack::Args),
}

fn main() -> ExitCode {
    lab_core::system::output::until_closed(dispatch)
}

fn dispatch() -> ExitCode {
    lab_core::system::exit::end(match &Cli::parse().command {
        Command::Grade(args) => grade::run(args),
        Command::Batch(args) => batch::run(args),
        Command::Merge(args) => batch::merge::run(args),
        Command::Similarity(args) => similarity::run(args),
        Command::Policy(args) => policy::run(args),
        Command::Handout(args) => handout::run(args),
        Command::Doctor(_) => doctor::run(),
        Command::Describe => describe(),
        Command::Sandbox(args) => Ok(isolation::run(args)),
        Command::Unpack(args) => unpack::run(args),
    })
}

fn describe() -> io::Result<ExitCode> {
    serde_json::to_writer(io::stdout(), &CommandOutline::of(&Cli::command()))?;
    Ok(ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `cargo lab` passes on the staff's commands, and runs the students' commands itself.
    #[test]
    fn commands_are_those_of_the_staff_and_doctor() {
        let shown = |command: clap::Command| {
            let shown = command.get_subcommands().filter(|command| !command.is_hide_set());
            Vec::from_iter(shown.map(|command| command.get_name().to_owned()))
        };
        assert_eq!(shown(Cli::command()), [&lab::STAFF_COMMANDS[..], &["doctor"]].concat());
    }

    #[test]
    fn the_outline_has_each_option_with_its_choices() {
        fn options(command: &clap::Command) -> Vec<String> {
            let shown = command.get_arguments().filter(|argument| !argument.is_hide_set());
            let own = shown.map(|argument| {
                let choices = argument.get_action().takes_values().then(|| argument.get_possible_values());
                let choices = Vec::from_iter(choices.iter().flatten().map(|choice| choice.get_name()));
                format!("{} {:?} {choices:?}", command.get_name(), argument.get_long())
            });
            own.chain(command.get_subcommands().flat_map(options)).collect()
        }
        let outlined = CommandOutline::of(&Cli::command()).into_command();
        assert_eq!(options(&outlined), options(&Cli::command()));
        assert!(options(&outlined).iter().any(|option| option.starts_with("grade Some(\"policy\")")));
        outlined.debug_assert();
    }
}
