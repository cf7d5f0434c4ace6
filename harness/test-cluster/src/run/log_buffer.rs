//! [`LogBuffer`]: the last log lines of a run, including those that are not shown.

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use crate::events::Number;

/// How many lines are kept.
const KEPT_LINES: usize = 8_000;

/// The longest text that is kept, in bytes. The limit also bounds the time for formatting.
const TEXT_MAX: usize = 300;

/// The end of a text that was cut off.
const CUT_MARK: &str = "...";

/// The last log lines of a run.
#[derive(Default)]
pub struct LogBuffer {
    pub kept: VecDeque<Line>,
    /// How many lines have been logged in total.
    pub made: u64,
}

pub struct Line {
    /// The number of the next event after the line.
    pub before: Number,
    pub at: Duration,
    pub server: Option<usize>,
    /// The name of the server, or of the thread if it belongs to no server.
    pub who: String,
    pub level: log::Level,
    pub target: String,
    pub text: String,
}

impl LogBuffer {
    /// The number of the next event after the last line.
    pub(crate) fn last(&self) -> Number {
        self.kept.back().map_or(0, |line| line.before)
    }

    pub(crate) fn push(&mut self, line: Line) {
        self.made += 1;
        self.kept.push_back(line);
        if self.kept.len() > KEPT_LINES {
            self.kept.pop_front();
        }
    }

    /// Appends `more` to the text of a line, and cuts the text off as [`cut`] does. The run's first line has the
    /// `number` 0. Returns `false` if that line is not kept.
    pub fn extend(&mut self, number: u64, more: &str) -> bool {
        let position = number.checked_sub(self.made - self.kept.len() as u64);
        let Some(line) = position.and_then(|position| self.kept.get_mut(position as usize)) else {
            return false;
        };
        // A text that was cut within a character is up to three bytes shorter, before its mark.
        let is_cut = line.text.len() >= TEXT_MAX && line.text.ends_with(CUT_MARK);
        if !is_cut && append(&mut line.text, more).is_err() {
            line.text.push_str(CUT_MARK);
        }
        true
    }
}

/// Formats a text, and cuts it off at `TEXT_MAX` bytes. The rest is not even formatted.
pub fn cut(args: fmt::Arguments<'_>) -> String {
    struct Cut(String);
    impl fmt::Write for Cut {
        fn write_str(&mut self, more: &str) -> fmt::Result {
            // An error stops the formatting.
            append(&mut self.0, more)
        }
    }
    let mut text = Cut(String::new());
    if fmt::write(&mut text, args).is_err() {
        text.0.push_str(CUT_MARK);
    }
    text.0
}

/// Appends as much as fits into `TEXT_MAX` bytes. Returns an error if that is not all.
fn append(text: &mut String, more: &str) -> fmt::Result {
    let room = TEXT_MAX.saturating_sub(text.len());
    let fits = (0..=room.min(more.len())).rev().find(|&at| more.is_char_boundary(at)).unwrap_or(0);
    text.push_str(&more[..fits]);
    if fits == more.len() { Ok(()) } else { Err(fmt::Error) }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn long_texts_are_cut_and_the_rest_is_not_formatted() {
        struct Counted<'a>(&'a Cell<usize>);
        impl fmt::Display for Counted<'_> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                (0..1_000_000).try_for_each(|_| {
                    self.0.set(self.0.get() + 1);
                    f.write_str("äö")
                })
            }
        }
        let written = Cell::new(0);
        assert_eq!(cut(format_args!("{}", Counted(&written))), format!("{}...", "äö".repeat(TEXT_MAX / 4)));
        assert_eq!(written.get(), TEXT_MAX / 4 + 1);
        assert_eq!(cut(format_args!("as it is")), "as it is");
    }

    /// A buffer that has got this many empty lines.
    fn filled(count: u64) -> LogBuffer {
        let mut lines = LogBuffer::default();
        for before in 0..count {
            let (who, target, text) = Default::default();
            let level = log::Level::Info;
            lines.push(Line { before, at: Duration::ZERO, server: None, who, level, target, text });
        }
        lines
    }

    #[test]
    fn the_last_lines_are_kept() {
        let lines = filled(KEPT_LINES as u64 + 3);
        assert_eq!((lines.kept.len(), lines.made), (KEPT_LINES, KEPT_LINES as u64 + 3));
        assert_eq!(lines.kept[0].before, 3);
    }

    #[test]
    fn only_a_line_that_is_kept_can_be_extended() {
        let mut lines = filled(KEPT_LINES as u64 + 3);
        assert_eq!([2, 4, lines.made].map(|number| lines.extend(number, "more")), [false, true, false]);
        assert_eq!((&*lines.kept[0].text, &*lines.kept[1].text), ("", "more"));
    }

    #[test]
    fn a_text_in_parts_is_cut_like_the_whole() {
        for length in TEXT_MAX - 6..TEXT_MAX + 2 {
            let parts = [&*"a".repeat(length), "\u{1f980}", "b", "\u{e4}", "", "c"];
            let mut lines = filled(1);
            assert!(parts.iter().all(|part| lines.extend(0, part)));
            assert_eq!(lines.kept[0].text, cut(format_args!("{}", parts.concat())), "{length}");
        }
    }
}
