//! The user's terminal.

use std::io::Write;

/// Prints a line immediately. The test harness would hide the output of a passing test.
pub(crate) fn show(line: &str) {
    // An error cannot be reported anywhere.
    let _ = writeln!(std::io::stderr(), "{line}");
}

/// The width of the terminal in columns; `None` if standard output is not a terminal.
#[cfg(target_os = "linux")]
pub fn terminal_width() -> Option<usize> {
    // SAFETY: a zeroed `winsize` is valid.
    let mut size: libc::winsize = unsafe { std::mem::zeroed() };
    // SAFETY: writes to `size` if standard output is a terminal.
    let error = unsafe { libc::ioctl(libc::STDOUT_FILENO, libc::TIOCGWINSZ, &raw mut size) };
    (error == 0 && size.ws_col > 0).then_some(usize::from(size.ws_col))
}

/// The width of the terminal in columns; unknown on this system.
#[cfg(not(target_os = "linux"))]
pub fn terminal_width() -> Option<usize> {
    None
}
