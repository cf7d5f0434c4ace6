//! The user's terminal.

use std::collections::BTreeSet;
use std::io::{IsTerminal, Write};
use std::sync::{Mutex, Once, PoisonError};
use std::{env, thread};

/// Prints a line immediately. The test harness would hide the output of a passing test.
pub fn show(line: &str) {
    // An error cannot be reported anywhere.
    let _ = writeln!(std::io::stderr(), "{line}");
}

/// Shows a short `notice` on a terminal while `work` runs, and then erases it. A pipe or a file gets nothing.
pub fn show_during<T>(notice: &str, work: impl FnOnce() -> T) -> T {
    let mut out = std::io::stderr();
    if out.is_terminal() { write_during(&mut out, notice, work) } else { work() }
}

fn write_during<T>(out: &mut impl Write, notice: &str, work: impl FnOnce() -> T) -> T {
    // An error cannot be reported anywhere.
    let _ = write!(out, "{notice}");
    let result = work();
    // The line may begin with a test's name, which must stay. Unlike an escape sequence, this works on any terminal.
    let [back, blank] = ["\x08", " "].map(|sign| sign.repeat(notice.chars().count()));
    let _ = write!(out, "{back}{blank}{back}");
    result
}

/// Whether the test harness keeps the output of a test until the end, as it does by default.
pub fn is_captured() -> bool {
    !env::args().any(|word| word == "--nocapture" || word == "--no-capture")
        && env::var_os("RUST_TEST_NOCAPTURE").is_none_or(|value| value == "0")
}

/// Prints the output of a run, so that the test's verdict gets a line of its own.
pub fn print_output(output: &str) {
    print!("{output}{}", if output.is_empty() || output.ends_with('\n') { "" } else { "\n" });
}

/// Says once that runs wait for processors.
pub fn show_wait() {
    static SAID: Once = Once::new();
    SAID.call_once(|| show("note: waiting for other test runs, which use all processors"));
}

/// Whether this process meets a text for the first time.
pub fn is_new(text: &str) -> bool {
    static SHOWN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    SHOWN.lock().unwrap_or_else(PoisonError::into_inner).insert(text.to_owned())
}

/// Whether [`show`] lands between a test's name and its verdict. With one thread, the test harness prints the name
/// before it runs the test.
pub fn interrupts_line_of_test() -> bool {
    let words = Vec::from_iter(env::args());
    let option = |name: &str| {
        let at = words.iter().position(|word| word.starts_with(name))?;
        words[at].split_once('=').map(|(_, value)| value.to_owned()).or(words.get(at + 1).cloned())
    };
    let has_one_thread = match option("--test-threads").or(env::var("RUST_TEST_THREADS").ok()) {
        Some(threads) => threads == "1",
        None => thread::available_parallelism().is_ok_and(|processors| processors.get() == 1),
    };
    let is_quiet = words.iter().any(|word| word == "-q" || word == "--quiet");
    let prints_names = option("--format").map_or(!is_quiet, |format| format == "pretty");
    has_one_thread && prints_names && are_streams_merged()
}

/// Whether standard output and standard error go to the same terminal, pipe or file.
#[cfg(unix)]
fn are_streams_merged() -> bool {
    use std::os::fd::{AsFd, BorrowedFd};
    use std::os::unix::fs::MetadataExt;

    let identity = |stream: BorrowedFd<'_>| {
        let metadata = std::fs::File::from(stream.try_clone_to_owned().ok()?).metadata().ok()?;
        Some((metadata.dev(), metadata.ino()))
    };
    identity(std::io::stdout().as_fd()) == identity(std::io::stderr().as_fd())
}

#[cfg(not(unix))]
fn are_streams_merged() -> bool {
    false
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notice_leaves_its_line_as_it_was() {
        let mut out = Vec::new();
        assert_eq!(write_during(&mut out, "ab", || 7), 7);
        assert_eq!(out, b"ab\x08\x08  \x08\x08");
    }
}
