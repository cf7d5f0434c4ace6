//! The exit codes of the students' commands. `grade` and `mutants` have their own, which their help lists.

use std::io;
use std::process::ExitCode;

/// At least one test failed.
pub const FAILED: u8 = 1;
/// No test could run: the command line is wrong, the code does not compile, or a tool is missing.
pub const NOT_BEGUN: u8 = 2;
/// Some runs were inconclusive, for example because the system killed them, and no other run failed.
pub const UNKNOWN: u8 = 3;
/// Interrupted by Ctrl-C or by a signal to end.
pub const INTERRUPTED: u8 = 130;
/// The reader of the output is gone, as after `| head`. A shell reports the same code for `SIGPIPE`.
pub const OUTPUT_CLOSED: u8 = 141;

/// The exit code of a command whose parts have ended with these codes.
pub fn worst(codes: &[u8]) -> u8 {
    [INTERRUPTED, FAILED, UNKNOWN].into_iter().find(|code| codes.contains(code)).unwrap_or(0)
}

/// Ends the program with the exit code of its command, or with its error.
pub fn end(done: io::Result<ExitCode>) -> ExitCode {
    done.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::from(NOT_BEGUN)
    })
}
