//! Uses MIT's names and the staff's in a tree of 2026, and reads that tree's pages and help.

use std::fs;
use std::path::Path;

use lab_core::stand_in::{GOOD, put, suite};

use crate::{assert_says, lab, output, tree};

/// Regression test: `run 3` ran only `persist3_2C` and passed, and `run 3A` was refused.
#[test]
fn commands_take_mits_names_and_the_staffs() {
    let place = tree(GOOD);
    let root = place.path();
    put(root, "raft/tests/suite.rs", &suite("raft", &["lab::a_2A", "lab::b_2B", "lab::persist3_2C"]));
    // Earlier releases wrote no line for a number such as 3.
    put(root, ".course", "course = 2026\r\npa2 = 2B\r\n3A = 2A\r\n");
    for (word, expected) in [
        ("3", "a_2A b_2B persist3_2C"),
        ("3a", "a_2A"),
        ("2A", "a_2A"),
        ("PA2", "b_2B"),
        ("TestPersist33C", "persist3_2C"),
    ] {
        let (said, code) = lab(root, &["run", word, "--seeds", "1"]);
        let ran = ["a_2A", "b_2B", "persist3_2C", "c_3A"].into_iter().filter(|test| said.contains(test));
        assert_eq!((&*Vec::from_iter(ran).join(" "), code), (expected, Some(0)), "{said}");
    }
    for (line, expected, part) in [
        ("stress 3b --seeds 2", 0, "2 runs in"),
        ("replay testpersist33c", 2, "no failure of persist3_2C is known"),
        ("status 3", 0, " 2B.1 "),
        ("status", 0, "2B (pa2)"),
        ("watch 3 --once", 0, ""),
        ("names run", 0, "\npa2\n3\n3B\n3C\n3D\na_2A\n"),
        ("names replay", 0, "\nTestPersist33C\n"),
        ("run 4B", 2, "`4B` is not released yet"),
        ("watch 5", 2, "`5` is not released yet"),
        ("status 4", 2, "`4` is not released yet"),
        ("replay TestBasic4A 1", 2, "`TestBasic4A` is not released yet"),
        ("run basic_KV4", 2, "`basic_KV4` is not released yet"),
        ("run 8", 2, "`8` is not a lab"),
        ("run TestPersst33C", 2, "did you mean TestPersist33C?"),
    ] {
        assert_says(&output(root, line, expected), &[part]);
    }
}

/// The names and lab numbers in `text` that are right only for the course of 2023.
fn of_2023(text: &str) -> Vec<String> {
    let text = Vec::from_iter(text.split_whitespace()).join(" ").to_lowercase();
    let text = text.replace("mit's lab ", "").replace("mit 的实验 ", "");
    let words = ["kvraft", "shardkv", "shardctrler", "_3a", "_3b", "_4a", "_4b"];
    let numbers = ["lab", "labs", "实验"]
        .map(|lab| ["2", "3", "4", "3a", "3b", "4a", "4b"].map(|it| format!("{lab} {it}")));
    let occurs = |word: &String| {
        text.split(word).skip(1).any(|rest| !rest.starts_with(|c: char| c.is_ascii_alphanumeric()))
    };
    words.map(String::from).into_iter().chain(numbers.concat()).filter(occurs).collect()
}

#[test]
fn words_of_the_other_course_are_found() {
    assert_eq!(of_2023("In Labs\n3 and 4, `speed_3A`; 实验 4B里"), ["_3a", "labs 3", "实验 4b"]);
    assert!(of_2023("lab 2A (MIT's lab 3A), lab 4C").is_empty());
}

/// The names and texts of the pages below a directory.
fn pages(directory: &Path) -> Vec<(String, String)> {
    let read = |path: std::path::PathBuf| match path.extension() {
        _ if path.is_dir() => pages(&path),
        Some(it) if it == "md" => vec![(path.display().to_string(), fs::read_to_string(&path).unwrap())],
        _ => Vec::new(),
    };
    fs::read_dir(directory).unwrap().flat_map(|entry| read(entry.unwrap().path())).collect()
}

#[test]
fn a_tree_of_2026_begins_with_its_first_lab_and_names_nothing_that_it_lacks() {
    let place = tempfile::tempdir().unwrap();
    assert_eq!(lab(place.path(), &["new", "tree", "--course", "2026"]).1, Some(0));
    let root = &place.path().join("tree");
    let page = |name: &str| fs::read_to_string(root.join(name)).unwrap();
    let help = |command: &str| (command.to_owned(), lab(root, &[command, "--help"]).0);
    let commands = ["run", "stress", "watch", "status", "replay", "explain", "debug", "simplify"];
    let mut texts = Vec::from(commands.map(help));
    let first_pages =
        ["README.md", "docs/README.md", "docs/SUMMARY.md", "docs/running.md", "docs/zh/running.md"];
    texts.extend(first_pages.map(|name| (name.to_owned(), page(name))));
    for (name, text) in &texts {
        let (before, _) = text.split_once("MR1").unwrap_or_else(|| panic!("{name} does not name MR1"));
        assert!(!["2A", "2B", "2C"].iter().any(|lab| before.contains(lab)), "{name} begins with Raft");
    }
    texts.extend(pages(&root.join("docs")));
    assert!(texts.len() > 100);
    let found = texts.iter().map(|(name, text)| (name, of_2023(text))).filter(|(_, it)| !it.is_empty());
    assert_eq!(Vec::from_iter(found), []);

    let (said, _) = lab(root, &["--help"]);
    assert_says(&said, &["L0, MR1 (MIT's 1)"]);
    assert_says(&said, &["\n  serve "]);
    assert_says(&lab(root, &["serve", "2A"]).0, &["no store to serve", "KV4", "5A"]);
    let manifest = page("real/labserve/Cargo.toml");
    assert!(manifest.contains("labserve-kvsharded") && of_2023(&manifest).is_empty(), "{manifest}");
}

/// Regression test: two tests are called `figure8_2C`. The printed commands were refused, `watch` ran only the first,
/// and the seed of one was replayed with the other.
#[cfg(target_os = "linux")]
#[test]
fn tests_that_share_a_short_name_are_told_apart() {
    let place = tree(
        r#"pub fn behave(test: &str, _: u64) -> (u64, &'static str) {
        if test == "y::a_2A" { (1, "it is wrong") } else { (0, "warns 0 it is odd") }
    }"#,
    );
    let (root, function) = (place.path(), "fn a_2A() {}");
    let suite = lab_core::stand_in::suite("raft", &["x::a_2A", "y::a_2A"]);
    put(root, "raft/tests/suite.rs", &suite.replace(function, "const _: () = ();"));
    put(root, "raft/tests/x/mod.rs", function);
    put(root, "raft/tests/y/mod.rs", function);
    let earlier = r#"{"a_2A": {"sources": 1, "passed": 0, "failure": {"seed": 9, "headline": ""}}}"#;
    put(root, "target/lab-reports/progress.json", earlier);
    for (command, code, part) in [
        ("replay y::a_2A", 1, "failed last with seed 9"),
        ("watch --once", 1, "FAILED  y::a_2A with seed 9"),
        ("run y::a_2A --first-seed 5", 1, "cargo lab replay y::a_2A 5"),
        ("run x::a_2A --first-seed 7", 0, "cargo lab replay x::a_2A 7"),
        ("status", 0, "a_2A, seed 5: it is wrong"),
        ("replay x::a_2A", 2, "no failure of x::a_2A is known"),
        ("explain y::a_2A 5", 0, "cargo lab debug y::a_2A 5"),
        ("stress y::a_2A --seeds 1", 1, "cargo lab replay y::a_2A "),
    ] {
        assert_says(&output(root, command, code), &[part]);
    }
}

/// The command for a step runs no test of a later step, even if that test's name contains one of this step.
#[cfg(target_os = "linux")]
#[test]
fn the_command_for_a_step_runs_only_its_tests() {
    let place = tree(
        r#"pub fn behave(test: &str, _: u64) -> (u64, &'static str) {
        if test == "x::later_a_2A" { (1, "it is wrong") } else { (0, "") }
    }"#,
    );
    let root = place.path();
    let mut source = suite("raft", &["x::a_2A", "x::later_a_2A"]);
    let functions = ["fn a_2A() {}", "fn later_a_2A() {}"];
    for function in functions {
        source = source.replace(function, "const _: () = ();");
    }
    put(root, "raft/tests/suite.rs", &source);
    put(root, "raft/tests/x/mod.rs", &functions.join("\n"));

    let status = output(root, "status", 0);
    let (_, command) = status.trim_end().rsplit_once("cargo lab ").unwrap();
    assert_says(&output(root, command, 0), &["a_2A"]);
    assert_says(&output(root, "run a_2A", 1), &["later_a_2A"]);
}
