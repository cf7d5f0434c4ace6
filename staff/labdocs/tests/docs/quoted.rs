//! Checks that tests and sample files quoted on a page are equal to the real ones.

use std::fs;

use labdocs::markdown::blocks;
use labdocs::workspace::{files, root};

use crate::check;

/// The code blocks that occur in no file of Raft's tests with this extension.
fn made_up(page: &str, language: &str, extension: &str) -> Vec<String> {
    let sources = files(&root().join("raft/tests"), extension);
    let sources: Vec<String> = sources.iter().map(|path| fs::read_to_string(path).unwrap()).collect();
    let blocks = blocks(page, language).into_iter();
    blocks.filter(|block| !sources.iter().any(|it| it.contains(*block))).map(String::from).collect()
}

#[test]
fn quoted_tests_occur_in_the_suites() {
    let page = fs::read_to_string(root().join("docs/staff/how-it-works.md")).unwrap();
    assert!(!blocks(&page, "rust").is_empty() && !blocks(&page, "scenario").is_empty());
    check([made_up(&page, "rust", "rs"), made_up(&page, "scenario", "txt")].concat());
}

#[test]
fn the_sample_course_is_shown_as_it_is() {
    let page = fs::read_to_string(root().join("docs/staff/course-in-an-hour.md")).unwrap();
    for (language, extension) in [("toml", "toml"), ("csv", "csv"), ("scenario", "txt")] {
        let paths = files(&root().join("staff/sample-course"), extension);
        let mut real = Vec::from_iter(paths.iter().map(|path| fs::read_to_string(path).unwrap()));
        let mut shown = blocks(&page, language);
        real.sort();
        shown.sort_unstable();
        assert_eq!(
            shown, real,
            "the page's `{language}` blocks differ from the files in staff/sample-course"
        );
    }
}

#[test]
fn an_invented_quotation_is_found() {
    let page = "```rust\nfn re_election_2A() {\n```\n\n```rust\nfn no_such_election_2A() {\n```\n";
    assert_eq!(made_up(page, "rust", "rs"), ["fn no_such_election_2A() {\n"]);
}
