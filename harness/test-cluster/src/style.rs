//! [`Style`]: the layout and colours of a report, which depend on where it is shown.

use std::env;
use std::io::IsTerminal;

use suite_protocol::Layout;

use crate::order::order;

/// The layout and colours of text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Style {
    pub colour: bool,
    /// Width in characters; `None` if lines are not to be broken.
    pub width: Option<usize>,
}

/// The width assumed for terminals that are narrower than this, in characters.
const WIDTH_MIN: usize = 40;

/// Ends all colours and other attributes.
pub(crate) const PLAIN: &str = "\x1b[0m";
const BOLD: &str = "\x1b[1m";
const DIM: &str = "\x1b[2m";
const ALARM: &str = "\x1b[1;31m";

impl Style {
    /// The style for standard output, according to `NO_COLOR`, `CLICOLOR_FORCE` and `COLUMNS`. We do not use
    /// `anstream`: it would add seven crates to a student's first build, and could not decide for the processes of the
    /// runs, whose output is never a terminal.
    pub fn of_output() -> Style {
        if let Some(Layout { colour, width }) = order().layout {
            return Style { colour, width };
        }
        // `NO_COLOR` with any value except an empty one forbids colours, even with 0 (no-color.org). `CLICOLOR_FORCE=0`
        // does not ask for colours.
        let value = |name: &str| env::var_os(name).filter(|value| !value.is_empty());
        let is_forced = value("CLICOLOR_FORCE").is_some_and(|value| value != "0");
        let is_terminal = std::io::stdout().is_terminal();
        let columns = env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
        let width = columns.or_else(|| labsim::process::terminal::terminal_width().filter(|_| is_terminal));
        Style {
            colour: value("NO_COLOR").is_none() && (is_terminal || is_forced),
            width: width.map(|width: usize| width.max(WIDTH_MIN)),
        }
    }

    /// Colours a part of a report: its headings, the headers of its tables, times, and the names of servers. Headings
    /// and headers are not indented. A heading ends with a colon, and a header begins a paragraph and has columns.
    pub fn paint(self, text: &str) -> String {
        let mut begins_paragraph = true;
        self.paint_lines(text, |line| {
            let is_header = std::mem::replace(&mut begins_paragraph, line.is_empty()) && line.contains("  ");
            if !line.starts_with(' ') && (is_header || line.ends_with(':')) {
                format!("{BOLD}{line}{PLAIN}")
            } else {
                paint_line(line)
            }
        })
    }

    /// Colours the description of a failure. Its first paragraph stands out, except for indented lines and the
    /// `citation` of the rule, which may be wrapped.
    pub fn paint_failure(self, text: &str, citation: &str) -> String {
        let (first, rest) = text.split_at(text.find("\n\n").map_or(text.len(), |end| end + 1));
        let first = self.paint_lines(first, |line| {
            if line.starts_with(' ') || citation.starts_with(line) {
                paint_line(line)
            } else {
                format!("{ALARM}{line}{PLAIN}")
            }
        });
        first + &self.paint(rest)
    }

    fn paint_lines(self, text: &str, paint: impl FnMut(&str) -> String) -> String {
        if self.colour {
            text.split('\n').map(paint).collect::<Vec<_>>().join("\n")
        } else {
            text.to_string()
        }
    }

    /// Breaks long lines. Continuation lines are indented by `indent`.
    pub fn wrap(self, text: &str, indent: usize) -> String {
        let Some(width) = self.width else { return text.to_string() };
        let wrapped: Vec<String> = text.lines().map(|line| wrap_line(line, width, indent)).collect();
        wrapped.join("\n")
    }

    /// Breaks long lines of prose that contains indented tables and pictures. A table's last column that does not fit
    /// continues below itself, so that the other columns stay intact.
    pub fn wrap_prose(self, text: &str) -> String {
        let line = |line: &str| match self.width {
            Some(width) if line.starts_with(' ') => wrap_row(line, width),
            _ => self.wrap(line, 2),
        };
        text.lines().map(|it| line(it) + "\n").collect()
    }
}

/// The colour of a server, which is the same in all reports and live lines. Colour-blind readers can tell the servers
/// apart too, since each line names its server.
pub(crate) fn colour_of(server: usize) -> &'static str {
    const COLOURS: [&str; 6] = ["\x1b[36m", "\x1b[33m", "\x1b[35m", "\x1b[32m", "\x1b[34m", "\x1b[31m"];
    COLOURS[server % COLOURS.len()]
}

fn paint_line(line: &str) -> String {
    let mut out = String::new();
    let mut rest = line;
    // The line begins with a time.
    let indent = line.len() - line.trim_start().len();
    if let Some(end) = line.find(" s  ").filter(|&end| is_time(&line[indent..end])) {
        let (time, after) = line.split_at(end + " s".len());
        out += &format!("{DIM}{time}{PLAIN}");
        rest = after;
    }
    // The line is a row of the table of servers.
    if let Some((number, after)) = rest.split_once("  ") {
        if let Ok(server) = number.parse::<usize>() {
            return format!("{}{number}{PLAIN}  {after}", colour_of(server));
        }
    }
    while let Some(at) = rest.find("server ") {
        let number: String = rest[at + "server ".len()..].chars().take_while(char::is_ascii_digit).collect();
        let end = at + "server ".len() + number.len();
        match number.parse() {
            Ok(server) => {
                out += &format!("{}{}{}{PLAIN}", &rest[..at], colour_of(server), &rest[at..end]);
            }
            Err(_) => out += &rest[..end],
        }
        rest = &rest[end..];
    }
    out + rest
}

fn is_time(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_digit() || c == '.')
}

/// Breaks a row of a table, whose columns are separated by two spaces or more. If the last column does not fit, such as
/// a remark in brackets, it moves below the previous one.
fn wrap_row(row: &str, width: usize) -> String {
    if row.chars().count() <= width {
        return row.to_string();
    }
    let indent = last_column(row, width * 2 / 3);
    match row.rsplit_once("  ").map(|(before, last)| (before.trim_end(), last)) {
        Some((before, last)) if before.chars().count() > indent => {
            let last = format!("{:indent$}{last}", "");
            format!("{}\n{}", wrap_line(before, width, indent), wrap_line(&last, width, indent))
        }
        _ => wrap_line(row, width, indent),
    }
}

/// The start of the last column that begins at `most` or before.
fn last_column(line: &str, most: usize) -> usize {
    let mut begin = 0;
    let mut spaces = 2;
    for (at, c) in line.chars().enumerate().take_while(|(at, _)| *at <= most) {
        if c != ' ' && spaces >= 2 {
            begin = at;
        }
        spaces = if c == ' ' { spaces + 1 } else { 0 };
    }
    begin
}

/// Breaks only at spaces, so that paths and seeds stay whole, and only right of the column `indent`.
fn wrap_line(line: &str, width: usize, indent: usize) -> String {
    let Some((start, _)) = line.char_indices().nth(indent) else { return line.to_owned() };
    let margin = " ".repeat(indent);
    let options = textwrap::Options::new(width).initial_indent(&line[..start]).subsequent_indent(&margin);
    let options = options.break_words(false).word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::fill(&line[start..], options)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_are_broken_between_words() {
        let wrap = |text, width| Style { colour: false, width }.wrap(text, 4);
        assert_eq!(wrap("one two three\nfour", Some(8)), "one two\n    three\nfour");
        assert_eq!(wrap("  0.1 s  a b c", Some(12)), "  0.1 s  a b\n    c");
        assert_eq!(wrap("unbreakable", Some(4)), "unbreakable");
        assert_eq!(wrap("one two three", None), "one two three");
    }

    #[test]
    fn pictures_are_not_broken() {
        let wrap = |text, width| Style { colour: false, width }.wrap_prose(text);
        assert_eq!(
            wrap("one two three\n  |---|  |---|\n\nx", Some(8)),
            "one two\n  three\n  |---|\n  |---|\n\nx\n"
        );
        // Regression test: the list of answers to clerks was wider than the screen.
        let picture = "  #2 clerk 1  |---|         get \"k\" -> \"a\"  (from 0.076 s)\n\
                       \x20                           than #1: another value\n";
        let narrow = "  #2 clerk 1  |---|         get \"k\" -> \"a\"\n                            (from 0.076 s)\n\
                      \x20                           than #1:\n                            another value\n";
        assert_eq!(wrap(picture, Some(42)), narrow);
        assert_eq!(wrap(picture, Some(80)), picture);
        assert_eq!(wrap(picture, None), picture);
    }

    #[test]
    fn colours_change_nothing_but_colours() {
        let failure = "server 2 did wrong\nrule 7 is no citation\nrule a: server\n  (section 5)\n\nmore\n";
        let details =
            "\nwhat led there:\n  0.1 s  server 1 -> server 12  vote\n\nserver  state\n0       leader\n";
        let paint =
            |style: Style| style.paint_failure(failure, "rule a: server (section 5)") + &style.paint(details);
        let (report, painted) = (format!("{failure}{details}"), paint(Style { colour: true, width: None }));
        let mut plain = String::new();
        for (i, part) in painted.split('\x1b').enumerate() {
            plain += if i == 0 { part } else { part.split_once('m').unwrap().1 };
        }
        assert_eq!(plain, report);
        for part in [
            "\x1b[1;31mserver 2 did wrong\x1b[0m\n",
            "\x1b[1;31mrule 7 is no citation\x1b[0m\nrule a: server\n  (section 5)\n\nmore\n",
            "\x1b[1mserver  state\x1b[0m",
            "\x1b[1mwhat led there:\x1b[0m",
            "\x1b[2m  0.1 s\x1b[0m  \x1b[33mserver 1\x1b[0m -> \x1b[36mserver 12\x1b[0m",
            "\x1b[36m0\x1b[0m",
        ] {
            assert!(painted.contains(part), "{part:?} is missing in: {painted:?}");
        }
        assert_eq!(paint(Style::default()), report);
    }
}
