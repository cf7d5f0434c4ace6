//! A summary in Markdown, for a comment or a job's summary page.

use crate::report::view::{StudentView, Subject, TimelinePage};
use crate::runs::results::TestStatus;

pub(super) fn render(view: &StudentView) -> String {
    let mut text = format!("# {}\n\n{}\n", plain(&view.assignment), quoted(&view.summary()));
    if !view.pages.is_empty() {
        text += "\nTimelines show what happened, in any browser. If they did not come with this report, ask the \
                 staff.\n\n";
    }
    for TimelinePage { file, title, log, .. } in &view.pages {
        // No link, because hosts show this text away from its folder.
        let page = log.as_ref().map_or_else(|why| format!("no timeline, because {why}"), |_| file.clone());
        text += &format!("- {}: {}\n", plain(title), plain(&page));
    }
    if !view.rows.is_empty() {
        text += "\n| lab | test | points | |\n|---|---|---|---|\n";
    }
    for test in &view.rows {
        let points = test.points_text();
        let mark = match test.status {
            _ if test.subject != Subject::Test => "",
            TestStatus::Passed => "passed: ",
            TestStatus::Failed => "failed: ",
            TestStatus::NotJudged => "not judged: ",
            TestStatus::NotRun => "not run: ",
        };
        let line = plain(&test.line());
        text += &format!("| {} | {} | {points} | {mark}{line} |\n", test.lab_name(), plain(&test.name));
    }
    for test in view.rows.iter().filter(|test| !test.details().is_empty()) {
        text += &format!("\n## {}\n\n{}\n", plain(&test.name), quoted(&test.details()));
    }
    text
}

/// Puts a text on one line and escapes everything that has a meaning in Markdown or HTML.
pub(crate) fn plain(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\n' | '\r' => escaped.push(' '),
            '&' => escaped += "&amp;",
            '<' => escaped += "&lt;",
            '\\' | '`' | '*' | '[' | ']' | '|' | '#' | '!' | '~' | '$' | '@' => {
                escaped.push('\\');
                escaped.push(c);
            }
            // Names contain underscores, which have no meaning inside a word.
            _ => escaped.push(c),
        }
    }
    escaped
}

/// A code block that shows a text unchanged. Its fence has more backticks than the text has in a row.
fn quoted(text: &str) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}text\n{}\n{fence}", text.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::tests::example;

    #[test]
    fn hostile_text_stays_text() {
        let text = render(&StudentView::of(&example()));
        assert!(text.starts_with("# lab &lt;2B>\n"), "{text}");
        let row = text.lines().find(|line| line.contains("backup_2B")).unwrap();
        assert!(
            row.starts_with("| 2B | backup_2B | 0 of 2 | failed: 29 of 30 runs passed; seed 17:"),
            "{row}"
        );
        assert!(row.contains("\\`&lt;b>&amp;") && row.matches(" | ").count() == 3, "{row}");
        assert_eq!(quoted("a ``` b"), "````text\na ``` b\n````");
        assert_eq!(quoted("a"), "```text\na\n```");
        assert_eq!(plain("a|b\n# c"), "a\\|b \\# c");
    }
}
