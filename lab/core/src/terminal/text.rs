//! Line breaks and plurals for a terminal. Chinese characters are twice as wide as others.

use std::fmt::Display;
use std::io;

use terminal_size::terminal_size_of;
use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter};
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

/// The beginning of a line, as much as fits into `width` columns.
pub fn cut(text: &str, width: usize) -> String {
    let mut used = 0;
    let fits = |c: &char| {
        used += c.width().unwrap_or_default();
        used <= width
    };
    text.replace('\t', "    ").chars().filter(|c| !c.is_control()).take_while(fits).collect()
}

/// The text, followed by as many spaces as make it `width` columns wide.
pub fn padded(text: &str, width: usize) -> String {
    text.to_owned() + &" ".repeat(width.saturating_sub(text.width()))
}

/// Breaks a line into several. Further lines are aligned with the text of the first, after its spaces and a
/// `- `, `1. ` or `= note: `.
pub fn wrap(line: &str, width: usize) -> Vec<String> {
    let line = line.replace('\t', "    ");
    let mut indent = line.len() - line.trim_start().len();
    let digits = line[indent..].bytes().take_while(u8::is_ascii_digit).count();
    if line[indent..].starts_with("- ") {
        indent += 2;
    } else if digits > 0 && line[indent + digits..].starts_with(". ") {
        indent += digits + 2;
    } else if line[indent..].starts_with("= ") {
        indent += line[indent..].find(": ").map_or(0, |colon| colon + 2);
    }
    if indent > width / 2 {
        return break_at_spaces(&line, width);
    }
    let (head, text) = line.split_at(indent);
    let mut lines = break_at_spaces(text, width - indent);
    for (number, line) in lines.iter_mut().enumerate() {
        line.insert_str(0, &if number == 0 { head.to_owned() } else { " ".repeat(indent) });
    }
    lines
}

/// Breaks a line at spaces and between Chinese characters. Also breaks words that are longer than a line.
fn break_at_spaces(text: &str, width: usize) -> Vec<String> {
    let width = width.max(2);
    let text: String = text.replace('\t', "    ").chars().filter(|c| !c.is_control()).collect();
    let words = WordSeparator::Custom(|line| Box::new(words(line)));
    let options = Options::new(width).word_separator(words).word_splitter(WordSplitter::NoHyphenation);
    let lines = textwrap::wrap(&text, options);
    lines.iter().map(|line| line.trim_end().to_owned()).collect()
}

/// The parts of a line between which it may break, each with the space that follows it.
fn words(mut line: &str) -> impl Iterator<Item = Word<'_>> {
    std::iter::from_fn(move || {
        let mut pairs = line.chars().zip(line.char_indices().skip(1));
        let end = pairs.find_map(|(before, (at, after))| may_break(before, after).then_some(at));
        let (word, rest) = line.split_at(end.unwrap_or(line.len()));
        line = rest;
        (!word.is_empty()).then(|| Word::from(word))
    })
}

/// A Chinese line neither begins with closing punctuation nor ends with opening punctuation.
fn may_break(before: char, after: char) -> bool {
    let is_chinese = before.width() == Some(2) || after.width() == Some(2);
    before == ' ' || is_chinese && !"（“《*".contains(before) && !" ，。、；：？！）”》*".contains(after)
}

/// Breaks lines at the width of the terminal, if there is one. Indents all lines but the first by `indent`
/// columns, because the caller prints the first one at that position.
pub fn folded(text: &str, indent: usize) -> String {
    fold(text, indent, terminal_width())
}

/// Shortens a line to the width of the terminal, if there is one.
pub fn one_line(line: &str) -> String {
    shorten(line, terminal_width().unwrap_or(usize::MAX))
}

/// A number and its noun: `1 seed`, `2 seeds`.
pub fn counted(number: impl Display, noun: &str) -> String {
    let number = number.to_string();
    format!("{number} {noun}{}", if number == "1" { "" } else { "s" })
}

pub fn terminal_width() -> Option<usize> {
    terminal_size_of(io::stdout()).or_else(|| terminal_size_of(io::stderr())).map(|(width, _)| width.0.into())
}

/// Cuts between words, because half a seed looks like another seed.
fn shorten(line: &str, width: usize) -> String {
    let line = cut(line, usize::MAX);
    if line.width() <= width {
        line
    } else {
        break_at_spaces(&line, width.saturating_sub(3)).remove(0) + " .."
    }
}

fn fold(text: &str, indent: usize, width: Option<usize>) -> String {
    // Minimum width of the text, in columns. A line's own indent takes at most half of it.
    const ROOM_MIN: usize = 40;
    let room = width.map_or(usize::MAX, |width| width.saturating_sub(indent).max(ROOM_MIN));
    let lines = text.lines().flat_map(|line| {
        let inner = line.len() - line.trim_start().len();
        let parts = wrap(line.trim_start(), room.saturating_sub(inner).max(ROOM_MIN / 2));
        parts.into_iter().map(move |part| " ".repeat(inner) + &part)
    });
    lines.collect::<Vec<_>>().join(&format!("\n{}", " ".repeat(indent)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_broken_between_words_and_chinese_characters() {
        assert_eq!(wrap("a leader steps down", 9), ["a leader", "steps", "down"]);
        assert_eq!(wrap("", 9), [""]);
        assert_eq!(wrap("majority_of_four_2A", 8), ["majority", "_of_four", "_2A"]);
        assert_eq!(wrap("领导者退位", 4), ["领导", "者退", "位"]);
        assert_eq!(wrap("  - a leader steps down", 12), ["  - a leader", "    steps", "    down"]);
        for width in 0..30 {
            let lines = wrap("who 投票 votes for\tall", width);
            assert!(lines.iter().all(|line| line.width() <= width.max(2)), "{lines:?}");
        }
    }

    #[test]
    fn chinese_punctuation_stays_with_its_text() {
        assert_eq!(wrap("退位了。任期", 6), ["退位", "了。任", "期"]);
        assert_eq!(wrap("退位（图）", 6), ["退位", "（图）"]);
        assert_eq!(wrap("先调用 `new`", 6), ["先调用", "`new`"]);
    }

    #[test]
    fn folded_lines_keep_their_indent() {
        let text = format!("{}word\n  at a.rs:1:2", "longer ".repeat(6));
        let folded = "longer longer longer longer longer\n    longer word\n      at a.rs:1:2";
        assert_eq!(fold(&text, 4, Some(44)), folded);
        assert_eq!(fold(&text, 2, None), text.replace('\n', "\n  "));
        // An indent that was wider than the terminal used to panic.
        let deep = format!("{}a word", " ".repeat(50));
        assert_eq!(fold(&deep, 4, Some(44)), deep);
    }

    #[test]
    fn a_shortened_line_has_only_whole_words() {
        assert_eq!([13, 12].map(|width| shorten("  seed 123456", width)), ["  seed 123456", "  seed .."]);
    }

    #[test]
    fn long_text_is_cut_at_its_width() {
        assert_eq!([cut("任期 7", 3), cut("\x1b[31mred", 9), cut("a\tb", 9)], ["任", "[31mred", "a    b"]);
    }
}
