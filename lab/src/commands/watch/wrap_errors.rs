//! Fits the compiler's errors to the width of the screen.

use lab_core::terminal::text::{cut, wrap};
use unicode_width::UnicodeWidthStr as _;

/// Fits a compiler message to `width` columns. The rest of a long line of code follows after a colon, below
/// the marks that point at the first part:
///
/// ```text
/// 26 |     self.server.ping(&args)
///    |     ^^^^^^^^^^^^^^^^^^^^^^^
///    : .timeout(PATIENCE).wait()
///    : ^^^^^^^^^^^^^^^^^^^^^^^^^ expected `u64`, found `Result`
/// ```
pub(crate) fn fold(said: &str, width: usize) -> Vec<String> {
    let mut folded = Vec::new();
    // A line of code, and the lines with marks that point at it.
    let mut code: Vec<(&str, &str)> = Vec::new();
    for line in said.lines() {
        let split = split_margin(line);
        if split.is_none_or(|(margin, _)| margin.contains(|c: char| c.is_ascii_digit())) {
            folded.extend(fold_code(&code, width));
            code.clear();
        }
        match split {
            Some(split) => code.push(split),
            None => folded.extend(wrap(line, width)),
        }
    }
    folded.extend(fold_code(&code, width));
    folded
}

/// Splits a line after its margin, such as `26 | `, if the line shows code or marks.
fn split_margin(line: &str) -> Option<(&str, &str)> {
    let (margin, _) = line.split_once('|')?;
    let is_margin = margin.ends_with(' ') && margin.chars().all(|c| c == ' ' || c.is_ascii_digit());
    let split = line.split_at((margin.len() + 2).min(line.len()));
    (is_margin && !split.1.trim().is_empty()).then_some(split)
}

/// Breaks a line of code and its marks at the same column, so that the marks still point at the same code.
fn fold_code(lines: &[(&str, &str)], width: usize) -> Vec<String> {
    let plain = |text: &str| text.replace('\t', "    ").chars().filter(|c| !c.is_control()).collect();
    let mut lines: Vec<(String, String)> =
        lines.iter().map(|(margin, text)| ((*margin).to_owned(), plain(text))).collect();
    let margin = lines.first().map_or(0, |(margin, _)| margin.width());
    let room = width.saturating_sub(margin).max(4);
    let mut folded = Vec::new();
    while !lines.is_empty() {
        // Prefer a break between words.
        let is_good = |at: &usize| lines.iter().all(|(_, text)| is_gap(text, cut(text, *at).len()));
        let at = (room / 2..=room).rev().find(is_good).unwrap_or(room);
        for (margin, text) in &mut lines {
            let head = cut(text, at);
            folded.push(format!("{margin}{head}").trim_end().to_owned());
            text.drain(..head.len());
            *margin = format!("{}: ", " ".repeat(margin.width().saturating_sub(2)));
        }
        lines.retain(|(_, text)| !text.trim().is_empty());
    }
    folded
}

/// Whether a text may be broken before this byte: at a space, within a row of marks, or after its end.
fn is_gap(text: &str, at: usize) -> bool {
    let (before, after) = (text[..at].chars().next_back(), text[at..].chars().next());
    match (before, after) {
        (Some(before), Some(after)) => {
            before == ' ' || after == ' ' || before == after && "^-_+~".contains(after)
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folded_line_of_code_keeps_its_marks_below_it() {
        let said = "error[E0308]: mismatched types
  --> src/client.rs:26:9
   |
25 |     fn ping(&mut self) -> u64 {
   |                           --- expected `u64` because of return type
26 |         self.server.ping(&args).timeout(PATIENCE).wait()
   |         ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^ expected `u64`, found `Result<PingReply, Error>`
   |
   = note: expected type `u64`
              found enum `Result<PingReply, Error>`";
        let folded = "error[E0308]: mismatched types
  --> src/client.rs:26:9
   |
25 |     fn ping(&mut self) -> u64 {
   |                           --- expected
   : `u64` because of return type
26 |         self.server.ping(&args).timeout(PA
   |         ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
   : TIENCE).wait()
   : ^^^^^^^^^^^^^^ expected `u64`, found
   : `Result<PingReply, Error>`
   |
   = note: expected type `u64`
              found enum `Result<PingReply,
              Error>`";
        assert_eq!(fold(said, 47).join("\n"), folded);
        assert_eq!(fold(said, 120).join("\n"), said);
        for width in 0..60 {
            assert!(fold(said, width).iter().all(|line| line.width() <= width.max(9)), "{width}");
        }
    }
}
