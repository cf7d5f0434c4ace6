//! Checks that the tests, files, rules and variables named on pages exist.

use std::collections::BTreeSet;
use std::fs;

use lab_core::course::labs::{Lab, Package};
use labdocs::markdown::Page;
use labdocs::workspace::{files, lab_tests, root};

use crate::{check, name, pages};

/// Finds unknown names in the inline code of a page.
fn unknown(page: &Page, tests: &[String], variables: &BTreeSet<String>) -> Vec<String> {
    let mut problems = Vec::new();
    let mut object = |what: String| problems.push(format!("{}: {what}", name(page)));
    for span in &page.code_spans {
        if Lab::of_test(span).is_some() && is_word(span) && !tests.contains(span) {
            object(format!("there is no test `{span}`"));
        }
        if is_path(span) && !root().join(span).exists() {
            object(format!("there is no file `{span}`"));
        }
        let variable = span.split('=').next().unwrap_or_default();
        if variable.starts_with("LAB_")
            && is_word(variable)
            && !variables.contains(variable)
            && variable != "LAB_SEDE"
        {
            object(format!("nothing reads `{variable}`"));
        }
    }
    problems
}

fn is_word(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// The directory that `cargo lab play` creates when a student first saves a scenario.
const OWN_SCENARIOS: &str = "raft/scenarios";

/// Whether a text is a path in the repository, which begins with one of its top-level directories.
pub(crate) fn is_path(span: &str) -> bool {
    let Some((first, rest)) = span.split_once('/') else { return false };
    let is_top = ["docs", "staff"].contains(&first)
        || !first.starts_with('.') && root().join(first).join("Cargo.toml").exists()
        || Package::all().any(|package| package.directory().split('/').next() == Some(first));
    let plain = span.chars().all(|c| c.is_ascii_alphanumeric() || "_-./".contains(c));
    // Placeholders such as `docs/rules/<rule>.md` and `docs/rules/....md` are not paths.
    plain && !rest.contains("..") && !first.is_empty() && is_top && span != OWN_SCENARIOS
}

/// The environment variables that the harness reads.
fn variables() -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for package in [
        "lab",
        "lab/core",
        "harness/labsim",
        "harness/test-runner",
        "harness/failure-report",
        "harness/test-cluster",
    ] {
        for file in files(&root().join(package).join("src"), "rs") {
            let text = fs::read_to_string(file).unwrap();
            for (at, _) in text.match_indices("\"LAB_") {
                let word = text[at + 1..].split(|c: char| !c.is_ascii_uppercase() && c != '_').next();
                found.extend(word.map(String::from));
            }
        }
    }
    found
}

#[test]
fn tests_files_and_variables_on_pages_exist() {
    let (tests, variables) = (lab_tests(), variables());
    check(pages().iter().flat_map(|page| unknown(page, &tests, &variables)).collect());
}

#[test]
fn unknown_names_are_found() {
    let text = "`basic_agree_2B` `basic_disagree_2B` `LAB_SEED` `LAB_SOOD=1` `raft/src/lib.rs` \
        `raft/src/none.rs` `docs/rules/<id>.md`";
    let page = Page::parse(&root().join("docs/page.md"), text);
    let problems = unknown(&page, &lab_tests(), &variables());
    assert_eq!(problems.len(), 3, "{problems:?}");
    for (problem, part) in problems.iter().zip(["`basic_disagree_2B`", "`LAB_SOOD`", "`raft/src/none.rs`"]) {
        assert!(problem.contains(part), "{problem}");
    }
}

/// The rules named in a text in the form of failures, such as `rule step-down: ...`.
fn rules_of(text: &str) -> Vec<&str> {
    let named = text.match_indices("rule ").filter_map(|(at, word)| text[at + word.len()..].split_once(':'));
    named
        .map(|(rule, _)| rule)
        .filter(|rule| rule.contains('-') && rule.bytes().all(|b| b.is_ascii_lowercase() || b == b'-'))
        .collect()
}

/// Every rule that a suite may name in a failure must have a page whose title is the rule's name.
#[test]
fn each_rule_that_a_failure_names_has_a_page() {
    let (mut problems, mut count) = (Vec::new(), 0);
    let suites = Package::all().map(|package| format!("{}/tests", package.directory()));
    for dir in suites.chain(
        [
            "harness/test-runner/src",
            "harness/failure-report/src",
            "harness/test-cluster/src",
            "harness/service-testbed/src",
        ]
        .map(String::from),
    ) {
        for file in ["rs", "txt"].into_iter().flat_map(|extension| files(&root().join(&dir), extension)) {
            let text = fs::read_to_string(&file).unwrap();
            // The harness's own tests use invented rules.
            let text = text.split("#[cfg(test)]").next().unwrap_or_default();
            for rule in rules_of(text) {
                count += 1;
                let page = root().join(format!("docs/rules/{rule}.md"));
                let head = fs::read_to_string(&page).unwrap_or_default();
                if !head.starts_with(&format!("# {rule}\n")) {
                    problems.push(format!("{}: rule {rule} has no page", file.display()));
                }
            }
        }
    }
    assert!(count > 30, "only {count} rules were read");
    check(problems);
}

#[test]
fn rules_are_read() {
    assert_eq!(
        rules_of("rule step-down: server 1; a rule: x; the rule of-thumb; rule {id}: y"),
        ["step-down"]
    );
}

/// The sources that contain the texts of failures.
fn harness() -> String {
    [
        "harness/labsim/src",
        "harness/test-runner/src",
        "harness/failure-report/src",
        "harness/test-cluster/src",
    ]
    .into_iter()
    .flat_map(|dir| files(&root().join(dir), "rs"))
    .map(|file| fs::read_to_string(file).unwrap())
    .collect()
}

/// Finds parts of a report that a page explains but no source uses as a heading.
fn unheaded(page: &Page, sources: &str) -> Vec<String> {
    let heads = page.rows.iter().map(|row| row[0].trim_matches('`').to_string());
    let heads = heads.filter(|head| head.ends_with(':') || head.starts_with("what "));
    // Ignore numbers, which differ from report to report.
    let part = |head: &str| {
        head.split(|c: char| c.is_ascii_digit() || c == ':').next().unwrap_or_default().trim().to_string()
    };
    heads.filter(|head| !sources.contains(&part(head))).collect()
}

#[test]
fn explained_parts_of_a_report_have_the_right_headings() {
    let page = Page::read(&root().join("docs/reports.md"));
    assert!(page.rows.len() > 10, "{:?}", page.rows);
    check(unheaded(&page, &harness()));
}

#[test]
fn an_unknown_part_of_a_report_is_found() {
    let text = "| part | for |\n|---|---|\n| `phases:` | a |\n| `what is not there` | b |\n";
    assert_eq!(
        unheaded(&Page::parse(&root().join("docs/page.md"), text), "\"phases\""),
        ["what is not there"]
    );
}

/// The beginnings of failures quoted on a page must occur in the harness.
#[test]
fn quoted_failures_occur_in_the_harness() {
    let sources = harness();
    let page = Page::read(&root().join("docs/troubleshooting.md"));
    // Other tables are about machines.
    let quoted = |row: &Vec<String>| row[0].strip_prefix('`')?.strip_suffix('`').map(str::to_owned);
    let failures: Vec<String> = page.rows.iter().filter_map(quoted).collect();
    assert!(failures.len() > 5, "{failures:?}");
    // The sources contain only the fixed parts of a message: those between its numbers and `...`.
    let parts = failures
        .iter()
        .flat_map(|failure| failure.split("..."))
        .flat_map(|text| text.split(|c: char| c.is_ascii_digit()));
    let parts = parts.map(str::trim).filter(|part| part.len() > 1);
    check(
        parts
            .filter(|part| !sources.contains(part))
            .map(|part| format!("no failure says {part:?}"))
            .collect(),
    );
}
