//! The reason why a process of a suite gave no answer.

/// Adds the last line of a process's `output` to the description of a problem, because that line usually
/// gives the reason.
pub(super) fn with_last_line(wrong: String, output: &[u8]) -> String {
    let text = String::from_utf8_lossy(output);
    let last = text.lines().rev().find(|line| !line.trim().is_empty());
    last.map_or(wrong.clone(), |last| format!("{wrong}: {last}"))
}
