//! Checks that threads stall after unlocks, by the self-tests of the project's suites. A suite is compiled with the
//! same settings as its lab's crate.

use std::path::Path;

use super::Finding;
use super::State::{Costs, Good};
use crate::course::labs::{Lab, Package};
use crate::engine::compile::{NotBuilt, build};
use crate::engine::self_test::{self, SelfTest};
use crate::engine::suite::Suite;
use crate::engine::time::Time;
use crate::engine::workspace::Workspace;
use crate::system::cargo_settings;
use crate::system::container;
use crate::system::files::read_text;
use crate::terminal::text::folded;

const WHAT: &str = "stalls";
pub(super) const RACES_PASS: &str = "a race may pass here and fail in the grader";
const UNKNOWN: &str = "if threads do not stall after an unlock, a race may pass here and fail in the grader";

/// Builds suites and runs their self-tests. Blocks for minutes if the project was never built.
pub fn stalls() -> Finding {
    let not_checked =
        |why: &str| Finding { what: WHAT, found: format!("not checked: {why}"), state: Costs(UNKNOWN) };
    let Ok(tree) = Workspace::find() else { return not_checked("repeat this command in your project") };
    // If the tests are meant for a container, a build outside says nothing about them.
    if container::choice().is_some() || Time::choose(None) == Time::Real {
        return not_checked("that needs virtual time");
    }
    let packages = packages(&tree);
    for package in &packages {
        let name = package.name();
        eprintln!("Building the tests of {name} for the next check: this can take minutes the first time.");
        let doubts = match self_test_of(tree.root(), *package) {
            Ok(result) => result.doubts().join(". Also, "),
            Err(why) => return not_checked(&why),
        };
        if !doubts.is_empty() {
            let found = format!("in {name}, {doubts}. To repair that, {}", self_test::remedy());
            return Finding { what: WHAT, found: folded(&found, 22), state: Costs(RACES_PASS) };
        }
    }
    let names = Vec::from_iter(packages.iter().map(|package| package.name())).join(", ");
    let found = format!("after every kind of unlock: the known races were found in {names}");
    Finding { what: WHAT, found, state: Good }
}

/// The result of a package's self-test, or the reason why it has none.
fn self_test_of(root: &Path, package: Package) -> Result<SelfTest, String> {
    let name = package.name();
    let binary = build(root, package, &crossbeam_channel::never()).map_err(|why| match why {
        NotBuilt::Trouble(error) => error.to_string(),
        _ => format!("the tests of {name} do not build. `cargo test -p {name} --no-run` says why"),
    })?;
    match SelfTest::of(&Suite::open(binary, package, root).map_err(|error| error.to_string())?) {
        SelfTest::Absent => {
            Err(format!("the tests of {name} have no self-test. `cargo lab update` may bring it"))
        }
        result => Ok(result),
    }
}

/// The packages to check: each one with settings of its own, and the first of the others, which stands for all of them.
/// To build every suite would take several minutes more.
fn packages(tree: &Workspace) -> Vec<Package> {
    let labs = tree
        .syllabus()
        .map_or_else(|_| Lab::all().collect(), |course| Vec::from_iter(course.labs_then_others()));
    let mut packages =
        Vec::from_iter(labs.into_iter().map(Lab::package).filter(|package| package.is_in(tree.root())));
    packages.dedup();
    let homes =
        tree.root().ancestors().map(|directory| directory.join(".cargo")).chain(cargo_settings::home());
    let files =
        homes.filter_map(|home| cargo_settings::file_in(&home)).chain([tree.root().join("Cargo.toml")]);
    // The build reports a file that cannot be read.
    let named = Vec::from_iter(
        files.filter_map(|file| read_text(&file).ok()).flat_map(|text| with_own_profile(&text)),
    );
    let (mut own, others): (Vec<_>, Vec<_>) =
        packages.into_iter().partition(|package| named.iter().any(|name| name == package.name()));
    own.extend(others.first());
    own
}

/// The names of the packages for which a manifest or a file of Cargo's settings changes a profile.
fn with_own_profile(text: &str) -> Vec<String> {
    let settings: toml::Table = toml::from_str(text).unwrap_or_default();
    let profiles =
        settings.get("profile").and_then(toml::Value::as_table).into_iter().flat_map(toml::Table::values);
    let keys = profiles.filter_map(|profile| profile.get("package")?.as_table()).flat_map(toml::Table::keys);
    // A key may end in a version.
    keys.filter_map(|key| key.split(['@', ':']).next()).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::with_own_profile;

    #[test]
    fn a_package_is_found_in_every_spelling() {
        let text = "profile.dev.package.raft.opt-level = 0\n[profile.test.package.\"kvraft@0.1.0\"]\nopt-level = 0\n";
        assert_eq!(with_own_profile(text), ["raft", "kvraft"]);
        assert_eq!(with_own_profile("[profile.dev]\nopt-level = 0\n[package]\nname = \"raft\""), [""; 0]);
    }
}
