//! Keeps the way to the end of lab 2B short. `--nocapture` shows the words of each page.

use std::fs;

use labdocs::workspace::root;

/// The pages that a student reads by the end of lab 2B, with those that a first failure leads to. The pages for
/// look-up are not among them.
const WAY: [&str; 10] = [
    "README.md",
    "docs/README.md",
    "docs/what-you-build.md",
    "docs/rust-for-this-lab.md",
    "docs/lab-0.md",
    "docs/lab-2a.md",
    "docs/lab-2b.md",
    "docs/log-replication.md",
    "docs/running.md",
    "docs/debugging.md",
];
const WORDS_MAX: usize = 7_000;

/// The marks around text that a student of the default course does not see.
const UNREAD: [(&str, &str); 4] = [
    ("<!-- only course 2026 -->", "<!-- end of course -->"),
    ("<!--", "-->"),
    ("<a id=", "</a>"),
    ("](", ")"),
];

/// Counts the words of text, tables and code. A word has a letter or a digit.
fn words(page: &str) -> usize {
    let mut text = page.to_owned();
    for (begin, end) in UNREAD {
        while let Some((before, rest)) = text.split_once(begin) {
            let (_, after) = rest.split_once(end).unwrap_or_else(|| panic!("{begin} has no {end}"));
            text = format!("{before}{after}");
        }
    }
    text.split_whitespace().filter(|word| word.contains(char::is_alphanumeric)).count()
}

#[test]
fn the_way_to_the_end_of_lab_2b_is_short() {
    let counts = WAY.map(|page| (page, words(&fs::read_to_string(root().join(page)).unwrap())));
    let total: usize = counts.iter().map(|(_, count)| count).sum();
    println!("{total} words: {counts:?}");
    assert!(total <= WORDS_MAX, "{total} words: move details to a page for look-up");
}

#[test]
fn only_words_that_a_student_reads_are_counted() {
    let page = "| one [two](a.md) |\n<!-- no -->\n\n    three four\n\n\
        <!-- only course 2026 -->\nno\n<!-- end of course -->\n<a id=\"no\"></a> five";
    assert_eq!(words(page), 5);
}
