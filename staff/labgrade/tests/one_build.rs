//! Checks that `cargo test`, the grader and `make test` share their builds. Otherwise a user who runs one
//! after another would wait for crates that were just built with other features.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use lab_core::course::labs::Package;

/// The crates that a command builds, each with its sets of features. Build scripts and macros may have other
/// features.
fn crates(selection: &[&str]) -> BTreeMap<String, BTreeSet<String>> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix", "none", "--format", "{p}\t{f}"])
        .args(selection)
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let mut crates = BTreeMap::<_, BTreeSet<_>>::new();
    for line in String::from_utf8(output.stdout).unwrap().lines() {
        let (name, features) = line.trim_end_matches(" (*)").split_once('\t').unwrap_or((line, ""));
        crates.entry(name.to_owned()).or_default().insert(features.to_owned());
    }
    crates
}

#[test]
fn every_command_builds_the_same_crates() {
    let whole = crates(&["--workspace", "--edges", "normal,build,dev"]);
    let (tests, programs) = ("normal,build,dev", "normal,build");
    let labs = Package::all().map(|package| (package.name(), tests));
    for (package, edges) in labs.chain([("labgrade", programs), ("labmutants", programs)]) {
        for (name, features) in crates(&["--package", package, "--edges", edges]) {
            let others = &whole[&name];
            assert!(
                features.is_subset(others),
                "{name} has the features {features:?} for {package}, and {others:?} for `make test`: name \
                 them where both ask for it"
            );
        }
    }
}

/// Regression test: lab 0 needed fewer features of a macro's crate than the other labs, so students who went
/// on to lab 2A had to wait for a second build of the harness.
#[test]
fn all_labs_build_the_same_harness() {
    let of = |package| crates(&["--package", package, "--edges", "normal,build,dev"]);
    let raft = of("raft");
    // `make test` selects each of these alone, for its unit tests.
    let harness =
        ["test-cluster", "service-testbed", "raft-testbed", "failure-report", "labrpc", "test-runner"];
    for package in Package::all().map(Package::name).filter(|name| *name != "raft").chain(harness) {
        for (name, features) in of(package) {
            let others = raft.get(&name).unwrap_or(&features);
            assert_eq!(&features, others, "the features of {name} for {package}, and for raft");
        }
    }
}
