//! A static HTML page without scripts or external files.

use std::fmt::Write as _;

use html_escape::encode_quoted_attribute as escaped;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::report::view::{StudentView, Subject, TimelinePage};
use crate::runs::results::{GradeState, TestStatus};

/// The characters to encode in the relative address of a file, whose name may contain a student's.
const NOT_IN_LINK: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

const HEAD: &str = r#"<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<style>
:root { color-scheme: light dark }
body { font: 1rem/1.45 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem }
table { border-collapse: collapse; width: 100% }
th, td { text-align: left; padding: .3rem .6rem; border-bottom: 1px solid #8886; vertical-align: top }
pre { white-space: pre-wrap; overflow-wrap: anywhere; background: #8882; padding: .8rem }
.passed::before { content: "\2713  passed" } .failed::before { content: "\2717  failed" }
.unknown::before { content: "?  not judged" } .waiting::before { content: "\2026  not run" }
</style>
"#;

pub(super) fn render(view: &StudentView) -> String {
    let mut page = HEAD.to_owned();
    let title = escaped(&view.assignment);
    let summary = escaped(&view.summary_without_causes()).into_owned();
    let (first, remarks) = summary.split_once('\n').unwrap_or((&summary, ""));
    // A result that is no grade has further sentences about that.
    let (score, explanation) = first.split_once(". ").unwrap_or((first, ""));
    // Writing to a string cannot fail.
    let _ = writeln!(page, "<title>{title}</title>\n<p>{title}\n<h1>{score}</h1>");
    if !explanation.is_empty() {
        let _ = writeln!(page, "<p>{explanation}");
    }
    // The terms of the sum are indented, and belong to the score.
    let terms = remarks.split_inclusive('\n').take_while(|line| line.starts_with(' '));
    let (terms, remarks) = remarks.split_at(terms.map(str::len).sum());
    page.extend([block(terms), failures(view), block(remarks)]);
    if !view.pages.is_empty() {
        page += "<p>These timelines show what happened:\n<ul>\n";
        for TimelinePage { file, title, log, .. } in &view.pages {
            let _ = match log {
                Ok(_) => {
                    writeln!(page, "<li><a href=\"{}\">{}</a>: {}", link(file), escaped(file), escaped(title))
                }
                Err(why) => writeln!(page, "<li>{}: no timeline, because {}", escaped(title), escaped(why)),
            };
        }
        page += "</ul>\n";
    }
    if !view.rows.is_empty() {
        page += "<h2>Tests</h2>\n<table>\n<tr><th>lab<th>test<th>points<th>result<th>\n";
        for test in view.rows.iter().filter(|row| row.subject != Subject::Cause) {
            let class = match test.status {
                _ if test.subject != Subject::Test => "remark",
                TestStatus::Passed => "passed",
                TestStatus::Failed => "failed",
                TestStatus::NotJudged => "unknown",
                TestStatus::NotRun => "waiting",
            };
            let _ = writeln!(
                page,
                "<tr><td>{}<td>{}<td>{}<td class={class}><td>{}",
                test.lab_name(),
                escaped(&test.name),
                test.points_text(),
                escaped(&test.line())
            );
        }
        page += "</table>\n";
    }
    for test in view.rows.iter().filter(|test| !test.details().is_empty()) {
        let (name, report) = (escaped(&test.name), test.details());
        let _ = writeln!(page, "<h2>{name}</h2>\n<pre>{}</pre>", escaped(&report));
    }
    page
}

/// An escaped text with its line breaks. Empty if the text is.
fn block(text: &str) -> String {
    let text = text.trim_matches('\n');
    if text.is_empty() { String::new() } else { format!("<pre>{text}</pre>\n") }
}

/// The list of the causes for which tests have lost points, or without causes, of the tests that ran and failed.
fn failures(view: &StudentView) -> String {
    let mut causes = Vec::from_iter(view.rows.iter().filter(|row| row.subject == Subject::Cause));
    if causes.is_empty() && !matches!(view.state, GradeState::Refused(_)) {
        causes.extend(
            view.rows.iter().filter(|row| row.subject == Subject::Test && row.status == TestStatus::Failed),
        );
    }
    let items = String::from_iter(
        causes
            .iter()
            .map(|row| format!("<li><strong>{}</strong>: {}\n", escaped(&row.name), escaped(&row.line()))),
    );
    if items.is_empty() { items } else { format!("<h2>Failures</h2>\n<ul>\n{items}</ul>\n") }
}

fn link(name: &str) -> String {
    utf8_percent_encode(name, NOT_IN_LINK).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::tests::example;

    #[test]
    fn the_score_is_the_heading_and_the_failures_follow() {
        let mut results = example();
        results.state = GradeState::Graded;
        let page = render(&StudentView::of(&results));
        assert!(page.contains("<h1>2 of 8 points</h1>\n<h2>Failures</h2>\n<ul>\n<li>"), "{page}");
        results.state = GradeState::Unread("a link".into());
        let page = render(&StudentView::of(&results));
        assert!(
            page.contains("<h1>The submission could not be read</h1>\n<p>You do not get a zero"),
            "{page}"
        );
    }

    #[test]
    fn hostile_text_stays_text() {
        let page = render(&StudentView::of(&example()));
        assert!(
            page.contains("<td>2B<td>backup_2B<td>0 of 2<td class=failed><td>29 of 30 runs passed; seed 17")
        );
        assert!(page.contains("&lt;/script&gt;]]&gt;&lt;b&gt;hostile"), "{page}");
        assert!(!page.contains("<b>") && !page.contains("<script"), "{page}");
        assert_eq!(link("javascript:a b_1.html"), "javascript%3Aa%20b_1.html");
        assert!(page.contains("default-src 'none'"));
    }
}
