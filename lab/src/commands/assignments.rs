//! Variables as the first arguments: `cargo lab LAB_MEMORY=512 replay ..`. Each shell has its own syntax for
//! variables, and a grade or a container cannot know the reader's shell.

use std::ffi::OsString;
use std::process::{Command, ExitCode};
use std::{env, io};

use lab_core::system::become_program;

/// If the `arguments` begin with `LAB_` variables, runs this program again with them in its environment.
pub(crate) fn hand_over(arguments: &[OsString]) -> Option<io::Result<ExitCode>> {
    let assignments = arguments.iter().map_while(|word| word.to_str()?.split_once('='));
    let variables = Vec::from_iter(assignments.take_while(|(name, _)| name.starts_with("LAB_")));
    let rest = &arguments[variables.len()..];
    (!variables.is_empty())
        .then(|| become_program(Command::new(env::current_exe()?).args(rest).envs(variables)))
}
