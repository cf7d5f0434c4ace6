//! `cargo lab doctor`: the checks of [`lab_core::doctor`], and that of the debugger.

use std::io;
use std::process::ExitCode;

use lab_core::doctor::{self, Finding, State};

use crate::commands::debug::gdb;

/// Checks what this machine lacks for the labs, and why it matters
///
/// In a project of the labs, it also shows whatever the grader would refuse or ignore there. It then builds the tests
/// of one lab, which takes minutes the first time, and checks that the simulator finds some known races.
///
/// Exit code: 0 if the labs work, though perhaps slower or less exactly than on other machines; 1 if
/// something necessary is missing, or the grader would refuse the project or lacks a crate that you added;
/// 2 if the check itself failed.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:
  cargo lab doctor")]
pub(crate) struct Args {}

pub(crate) fn run() -> io::Result<ExitCode> {
    let more: &[&dyn Fn() -> Finding] = if cfg!(target_os = "linux") { &[&debugger] } else { &[] };
    doctor::run(more, &doctor::stalls)
}

fn debugger() -> Finding {
    match gdb::check() {
        Ok(found) => Finding { what: "debugger", found, state: State::Good },
        Err(lack) => Finding { what: "debugger", found: lack.found, state: State::Costs(lack.remedy) },
    }
}
