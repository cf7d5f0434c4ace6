//! Checks that the pictures, and the reports that are quoted beside them, come from the logs in `docs/runs`.
//!
//! Whether today's code still writes such logs takes many builds to find out. `make check ONLY=pictures` does that.

use std::fs;
use std::process::Command;

use labdocs::markdown::blocks;
use labdocs::workspace::{files, root};

use crate::check;

/// The output of a program that runs in the root of the repository.
fn output(program: &str, arguments: &[&str]) -> String {
    let ran = Command::new(program).args(arguments).current_dir(root()).output().unwrap();
    assert!(ran.status.success(), "{program}: {}", String::from_utf8_lossy(&ran.stderr));
    String::from_utf8(ran.stdout).unwrap()
}

/// The pictures that `sources` does not list, or lists with an earlier version of a file. Each of its lines has
/// a picture, a file from which it was made, and git's digest of that file.
fn stale_pictures(pictures: &[&str], sources: &str) -> Vec<String> {
    let rows = sources.lines().filter(|line| !line.starts_with('#'));
    let rows: Vec<Vec<&str>> = rows.map(|line| line.split(' ').collect()).collect();
    let arguments: Vec<&str> = ["hash-object"].into_iter().chain(rows.iter().map(|row| row[1])).collect();
    let digests = output("git", &arguments);
    let changed = rows.iter().zip(digests.lines()).filter(|(row, digest)| row[2] != *digest);
    let changed = changed.map(|(row, _)| format!("{} is older than {}", row[0], row[1]));
    let unlisted = pictures.iter().filter(|picture| rows.iter().all(|row| row[0] != **picture));
    let unlisted = unlisted.map(|picture| format!("{picture} has no known source"));
    changed.chain(unlisted).map(|problem| format!("{problem}: run `make screenshots`")).collect()
}

/// The messages in the `text` blocks of a page. An indented line continues the message above it.
fn quotations(page: &str) -> Vec<String> {
    blocks(page, "text").concat().replace("\n  ", " ").lines().map(String::from).collect()
}

/// The quotations that are not the whole first line of a text in the log.
fn misquoted(page: &str, log: &str) -> Vec<String> {
    let is_in_log = |quotation: &str| {
        let field = format!("\"text\":\"{}", quotation.replace('"', "\\\""));
        log.contains(&format!("{field}\"")) || log.contains(&format!("{field}\\n"))
    };
    quotations(page).into_iter().filter(|quotation| !is_in_log(quotation)).collect()
}

#[test]
fn pictures_were_taken_from_the_present_logs_and_timeline() {
    let paths = ["png", "gif"].map(|extension| files(&root().join("docs/images"), extension)).concat();
    let pictures: Vec<&str> = paths.iter().filter_map(|path| path.file_name()?.to_str()).collect();
    assert!(pictures.contains(&"counterexample.gif") && pictures.contains(&"play.png"), "{pictures:?}");
    check(stale_pictures(&pictures, &fs::read_to_string(root().join("docs/images/sources.txt")).unwrap()));
}

/// The check of the editions makes sure that the Chinese page has the same quotations.
#[test]
fn quoted_reports_are_those_of_the_recorded_runs() {
    let page = fs::read_to_string(root().join("docs/debugging.md")).unwrap();
    let (_, failures) = page.split_once("\n## Three failures").expect("the part with the recorded runs");
    let sections: Vec<&str> = failures.split("\n### ").skip(1).collect();
    assert_eq!(sections.len(), 3);
    let mut problems = Vec::new();
    for section in sections {
        let link = section.split_once("](runs/").and_then(|(_, rest)| rest.split_once(".html"));
        let path = format!("docs/runs/{}.ndjson.gz", link.expect("a link to the section's run").0);
        assert!(!quotations(section).is_empty(), "nothing is quoted from {path}");
        let wrong = misquoted(section, &output("gzip", &["-dc", &path]));
        problems.extend(wrong.iter().map(|quotation| format!("{path} does not say: {quotation}")));
    }
    check(problems);
}

#[test]
fn a_stale_or_unlisted_picture_is_found() {
    let digest = output("git", &["hash-object", "VERSION"]);
    let sources = format!("# A comment.\nfresh.png VERSION {digest}stale.png Cargo.toml {digest}");
    let found = stale_pictures(&["fresh.png", "stale.png", "new.png"], &sources);
    let expected = ["stale.png is older than Cargo.toml", "new.png has no known source"];
    assert_eq!(found, expected.map(|problem| format!("{problem}: run `make screenshots`")));
}

#[test]
fn a_changed_or_shortened_quotation_is_found() {
    let log = r#"{"kind":"failure","text":"server 2 voted twice\nin term 2"}"#;
    let page = "```text\nserver 2 voted\n  twice\nserver 1 voted twice\nserver 2 voted\n```\n";
    assert_eq!(misquoted(page, log), ["server 1 voted twice", "server 2 voted"]);
}
