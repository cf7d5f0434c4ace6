//! Checks that the runs which the pages describe are real: runs each scenario of `docs/examples` on the reference
//! solution, and compares the pages' drawings with it.
//!
//! A scenario names a state with a line `# moment NAME`. On a page, a comment before a `text` block says what the
//! block shows: `<!-- drawing: SCENARIO at MOMENT, with COLUMN COLUMN -->`. The columns are optional, and
//! `cluster.rs` lists them. With `NEW_DRAWINGS=1`, the blocks are written instead of compared.
#![forbid(unsafe_code)]

mod cluster;
mod drawings;
mod scenario;

use std::{env, fs};

use labdocs::workspace::{files, root};

use crate::drawings::redrawn;
use crate::scenario::{EXAMPLES, run};

#[test]
fn each_scenario_passes_and_is_named_by_a_page() {
    let pages = files(&root().join("docs"), "md");
    let manual: String = pages.iter().map(|page| fs::read_to_string(page).unwrap()).collect();
    let scenarios = files(&root().join(EXAMPLES), "txt");
    assert!(!scenarios.is_empty());
    let mut problems = Vec::new();
    for path in scenarios {
        let file = format!("{EXAMPLES}/{}", path.file_name().unwrap().to_string_lossy());
        problems.extend(run(&file, &fs::read_to_string(&path).unwrap()).err());
        if !manual.contains(&format!("`{file}`")) {
            problems.push(format!("no page names {file}"));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn drawings_show_their_runs() {
    let mut problems = Vec::new();
    for path in files(&root().join("docs"), "md") {
        let text = fs::read_to_string(&path).unwrap();
        match redrawn(&text) {
            Err(why) => problems.push(format!("{}: {why}", path.display())),
            Ok(right) if right == text => {}
            Ok(right) if env::var_os("NEW_DRAWINGS").is_some() => {
                lab_core::system::files::write_whole(&path, right).unwrap();
            }
            Ok(right) => {
                let equal = text.lines().zip(right.lines()).take_while(|(old, new)| old == new).count();
                let line = right.lines().nth(equal).unwrap_or_default();
                problems.push(format!("{}:{}: the run gives: {line}", path.display(), equal + 1));
            }
        }
    }
    let remedy =
        "`make check ONLY=examples NEW_DRAWINGS=1` draws them again. Then read the text around them.";
    assert!(problems.is_empty(), "{}\n{remedy}", problems.join("\n"));
}

#[test]
fn a_wrong_drawing_is_found() {
    let right = "<!-- drawing: replication at stored, with commit -->\n\n```text\n\
                 server  role      term  commit  index 1\n\
                 0       leader    1     0       [1 a]\n\
                 1       follower  1     0       [1 a]\n\
                 2       follower  1     0\n```\n";
    assert_eq!(redrawn(right).unwrap(), right);
    // A common wrong answer: the leader commits when the follower has the entry, before the reply arrives.
    let wrong = right.replace("leader    1     0", "leader    1     1");
    assert_ne!(wrong, right);
    assert_eq!(redrawn(&wrong).unwrap(), right);
}

#[test]
fn a_drawing_of_something_unknown_is_refused() {
    for (subject, reason) in [
        ("nothing at stored", "nothing.txt"),
        ("replication at dawn", "no moment dawn"),
        ("replication at stored, with colour", "no column colour"),
        ("replication", "expected"),
    ] {
        let why = redrawn(&format!("<!-- drawing: {subject} -->\n\n```text\n```\n")).unwrap_err();
        assert!(why.contains(reason), "{subject}: {why}");
    }
    assert!(redrawn("<!-- drawing: replication at stored -->\n\nA sentence.\n").is_err());
}

#[test]
fn a_wrong_prediction_is_found() {
    let request = "servers 3\npause\ntimeout 0\ndeliver vote 0 -> 1\n";
    let after_request = |line: &str| run("prediction.txt", &format!("{request}{line}\n")).map(drop);
    assert_eq!(after_request("deliver vote-reply 1 -> 0 granted"), Ok(()));
    // The suite itself only warns of a message that never comes.
    assert!(after_request("deliver vote-reply 1 -> 0 denied").unwrap_err().contains("prediction.txt:5"));
    assert!(after_request("expect leads 0 in 1").unwrap_err().contains("does not hold"));
}
