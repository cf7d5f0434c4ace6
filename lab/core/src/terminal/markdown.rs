//! Lays out the tasks and hints of the steps, which use a part of Markdown: each line is a paragraph or an item of a
//! list, a paragraph may begin in bold, and code stands between fences.

use super::text::{cut, wrap};

const CODE_INDENT: &str = "    ";

/// The lines of a text on a screen with `width` columns.
pub fn lay_out(text: &str, width: usize) -> Vec<String> {
    let (mut lines, mut is_code) = (Vec::new(), false);
    for line in text.lines() {
        if line.trim_start().starts_with("```") {
            is_code = !is_code;
        } else if is_code {
            lines.extend(split_at_edge(&format!("{CODE_INDENT}{line}"), width));
        } else if line.starts_with("**") {
            lines.extend(wrap(&line.replacen("**", "", 2), width));
        } else {
            lines.extend(wrap(line, width));
        }
    }
    lines
}

/// Continues a line of code in the next row, as a terminal would. It loses no space and gains none.
fn split_at_edge(code: &str, width: usize) -> Vec<String> {
    let (mut rows, mut rest) = (Vec::new(), cut(code, usize::MAX));
    while !rest.is_empty() {
        let length = rest.chars().next().map_or(0, char::len_utf8).max(cut(&rest, width).len());
        rows.push(rest.drain(..length).collect());
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_have_a_hanging_indent() {
        let lines = lay_out("**The leader**:\n1. Send it again.\n\n- Wait for a reply.\n", 14);
        assert_eq!(lines, ["The leader:", "1. Send it", "   again.", "", "- Wait for a", "  reply."]);
    }

    #[test]
    fn code_keeps_its_spaces_at_any_width() {
        let text = "```rust\n**a  = b; // 任期\n```";
        assert_eq!(lay_out(text, 80), ["    **a  = b; // 任期"]);
        for width in 0..30 {
            assert_eq!(lay_out(text, width).concat(), "    **a  = b; // 任期");
        }
    }

    /// Courses have written their own steps in this form.
    #[test]
    fn a_single_paragraph_is_only_wrapped() {
        assert_eq!(lay_out("Edit `src/**/*.rs`. Then save.", 20), ["Edit `src/**/*.rs`.", "Then save."]);
    }
}
