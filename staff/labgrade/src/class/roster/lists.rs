//! Lists for the staff, cut to a length that people read.

use crate::report::formats::markdown::plain;

const LINES_MAX: usize = 100;

/// A part of the overview: a heading, a text, and the first lines of a list or table. Empty without any lines.
pub(crate) fn part(heading: &str, text: &str, mut lines: impl Iterator<Item = String>) -> String {
    let shown: String = lines.by_ref().take(LINES_MAX).collect();
    match lines.count() {
        _ if shown.is_empty() => shown,
        0 => format!("\n## {heading}\n\n{text}{shown}"),
        more => format!("\n## {heading}\n\n{text}{shown}\nAnd {more} more.\n"),
    }
}

/// The first names and the number of the others, in Markdown.
pub(crate) fn listed<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> String {
    plain(&first_names(names))
}

/// The first names and the number of the others, in plain text.
pub(crate) fn first_names<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> String {
    const SHOWN: usize = 8;
    let more = names.len().saturating_sub(SHOWN);
    let shown: Vec<_> = names.take(SHOWN).collect();
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    shown.join(", ") + &more
}
