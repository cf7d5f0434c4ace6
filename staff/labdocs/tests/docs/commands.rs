//! Checks each `cargo` and `make` command in the documentation: everything that it names must exist.
//!
//! `make check ONLY=docs` runs the commands themselves, because they build and test for minutes.

use std::process::Command;

use labdocs::markdown::is_assignment;
use labdocs::workspace::{lab_tests, packages, root};

use crate::{check, name, pages};

/// The mistake in a command, if there is one.
fn problem(command: &str, tests: &[String]) -> Option<String> {
    let words: Vec<&str> = command.split_whitespace().skip_while(|word| is_assignment(word)).collect();
    match words[..] {
        ["make", ..] => make(&words[1..]),
        ["cargo", subcommand, ..] => cargo(subcommand, &words[2..], tests),
        _ => Some("it is no command for cargo or make".to_string()),
    }
}

/// `make -n` checks whether a target and the names of its recipes exist, without running anything.
fn make(arguments: &[&str]) -> Option<String> {
    let made = Command::new("make").arg("-n").args(arguments).current_dir(root()).output().expect("make");
    (!made.status.success()).then(|| String::from_utf8_lossy(&made.stderr).into_owned())
}

fn cargo(subcommand: &str, arguments: &[&str], tests: &[String]) -> Option<String> {
    let (own, passed_on) = match arguments.iter().position(|&word| word == "--") {
        Some(at) => (&arguments[..at], &arguments[at + 1..]),
        None => (arguments, &[][..]),
    };
    match subcommand {
        // Chooses a toolchain for the command that follows.
        _ if subcommand.starts_with('+') => return cargo(arguments.first()?, &arguments[1..], tests),
        // The second is the alias that builds the command from this repository.
        "lab" | "labs" => return lab(own),
        // This installs other people's programs, or is checked by `make check ONLY=handout`.
        "install" | "uninstall" | "add" => return None,
        // `make check ONLY=publish` runs these.
        "binstall" | "publish" => return None,
        "fetch" if own.first() == Some(&"--locked") => return None,
        // The reader's own unit test, which `make check ONLY=handout` runs.
        "test" if own == ["half_is_no_majority"] => return None,
        "test" | "bench" | "nextest" | "run" | "doc" | "build" | "check" | "clean" | "clippy" | "fmt" => {}
        _ => return Some(format!("is there a `cargo {subcommand}`?")),
    }
    let mut filters: Vec<&str> = Vec::new();
    let mut words = own.iter();
    while let Some(&word) = words.next() {
        match word {
            "-p" => {
                let package = *words.next()?;
                if !packages().iter().any(|it| it == package) {
                    return Some(format!("there is no package {package}"));
                }
            }
            "run" if subcommand == "nextest" => {}
            "--no-run" | "--workspace" | "--quiet" | "-q" | "--offline" | "--locked" | "--doc" => {}
            _ if word.starts_with('-') => return Some(format!("is there an option {word}?")),
            filter => filters.push(filter),
        }
    }
    filters.extend(
        passed_on
            .iter()
            .filter(|word| !word.starts_with('-'))
            .map(|name| name.rsplit("::").next().unwrap_or(name)),
    );
    let idle = filters.into_iter().find(|filter| !tests.iter().any(|test| test.contains(filter)))?;
    Some(format!("no test of the labs has {idle} in its name"))
}

/// A `cargo lab` command must be in the list of the students' commands or of the staff's.
fn lab(arguments: &[&str]) -> Option<String> {
    let first = arguments.iter().copied().find(|word| !is_assignment(word)).unwrap_or_default();
    let is_listed = |file: &str| {
        let text = std::fs::read_to_string(root().join(file)).expect("a command line");
        let (_, commands) = text.split_once("enum Command {").expect("its commands");
        let (commands, _) = commands.split_once("\n}").expect("their end");
        let mut known = commands.lines().filter_map(|line| line.trim().split(['(', ',', ' ', '{']).next());
        known.any(|command| command.to_lowercase() == first.replace('-', ""))
    };
    let known =
        first == "mutants" || ["lab/src/lib.rs", "staff/labgrade/src/main.rs"].into_iter().any(is_listed);
    (!known).then(|| format!("there is no `cargo lab {first}`"))
}

#[test]
fn all_commands_are_known() {
    let (tests, mut problems, mut count) = (lab_tests(), Vec::new(), 0);
    for page in pages() {
        for command in page.commands() {
            count += 1;
            // Skip commands with placeholders.
            if !command.contains(['<', '$']) && !command.ends_with("...") {
                problems.extend(
                    problem(&command, &tests).map(|why| format!("{}: `{command}`: {why}", name(&page))),
                );
            }
        }
    }
    assert!(count > 30, "only {count} commands were read");
    check(problems);
}

#[test]
fn unknown_commands_and_options_are_found() {
    let tests = lab_tests();
    for right in [
        "cargo test 2B",
        "LAB_RUNS=5 cargo test basic_agree -- --nocapture",
        "make test_2b",
        "make check ONLY=page",
        "make check_attacks",
        "cargo lab mutants",
        "cargo lab LAB_RUNS=5 run",
    ] {
        assert_eq!(problem(right, &tests), None, "{right}");
    }
    for wrong in [
        "cargo test 2b",
        "cargo test -p none",
        "cargo tset 2B",
        "make no_such",
        "make check ONLY=no_such",
        "make bench_no_such",
        "cargo test 2B -- --exact no_such_2B",
        "cargo lab dance",
        "cargo lab LAB_RUNS=5 dance",
    ] {
        assert!(problem(wrong, &tests).is_some(), "{wrong}");
    }
}
