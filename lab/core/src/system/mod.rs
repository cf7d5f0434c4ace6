//! The operating system: files, processes, containers, signals and exit codes.

pub mod cargo_settings;
pub mod container;
pub mod exit;
pub mod files;
pub mod git;
pub mod output;
pub mod signals;
pub mod typed_toml;

use std::io;
use std::process::{Child, Command, ExitCode};

/// Keeps Ctrl-C in the terminal from reaching a process. This program handles it and ends the process itself.
#[cfg(unix)]
pub(crate) fn away_from_the_terminal(command: &mut Command) {
    std::os::unix::process::CommandExt::process_group(command, 0);
}

#[cfg(windows)]
pub(crate) fn away_from_the_terminal(command: &mut Command) {
    const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;
    std::os::windows::process::CommandExt::creation_flags(command, CREATE_NEW_PROCESS_GROUP);
}

/// Ends a process that was started [`away_from_the_terminal`], and on Unix all processes that it has started.
#[cfg(unix)]
pub(crate) fn end_with_children(child: &mut Child) {
    let group = rustix::process::Pid::from_child(child);
    // The process may have ended by itself.
    let _ = rustix::process::kill_process_group(group, rustix::process::Signal::TERM);
}

#[cfg(not(unix))]
pub(crate) fn end_with_children(child: &mut Child) {
    let _ = child.kill();
}

/// Replaces this process by a program, which takes over its streams, signals and exit code. If this function
/// returns, the program has ended or could not be started.
#[cfg(unix)]
pub fn become_program(program: &mut Command) -> io::Result<ExitCode> {
    Err(std::os::unix::process::CommandExt::exec(program))
}

#[cfg(not(unix))]
pub fn become_program(program: &mut Command) -> io::Result<ExitCode> {
    let code = program.status()?.code().and_then(|code| u8::try_from(code).ok());
    Ok(ExitCode::from(code.unwrap_or(crate::system::exit::UNKNOWN)))
}
