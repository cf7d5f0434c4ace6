//! The student's saved scenarios. As under `cargo test`, they run without a filter, or with their own name as one.

use std::io;
use std::path::Path;

use crossbeam_channel::Receiver;
use lab_core::course::labs::Package;
use lab_core::engine::builder::build_shown;
use lab_core::engine::suite::Suite;
use lab_core::engine::time::Time;
use lab_core::system::exit;
use lab_core::system::signals::is_closed;

use crate::commands::play::{saved, shown};

pub(super) const FILTER: &str = "own_scenarios";

/// Returns an error if the tree at `root` has no saved scenario.
pub(super) fn require(root: &Path) -> io::Result<()> {
    if Package::all().all(|package| saved::files(root, package).is_empty()) {
        return Err(io::Error::other(
            "no scenario is saved: `cargo lab simplify --save NAME` saves a failure's counterexample",
        ));
    }
    Ok(())
}

/// Runs them all, and prints their results. Returns the exit code. Like a skipped test, a skipped scenario does not
/// change that code, unless the user has named the scenarios.
pub(super) fn run(root: &Path, time: Time, are_named: bool, interrupts: &Receiver<()>) -> io::Result<u8> {
    let mut codes = Vec::new();
    for package in Package::all().filter(|package| !saved::files(root, *package).is_empty()) {
        let suite = Suite::open(build_shown(root, package).map_err(io::Error::other)?, package, root)?;
        for file in saved::files(root, package) {
            if is_closed(interrupts) {
                return Ok(exit::INTERRUPTED);
            }
            match saved::run(&suite, &file, time)? {
                None => println!("ok      {}", shown(&file)),
                Some(result) => {
                    println!("{}", result.text);
                    if are_named || !result.is_skipped {
                        codes.push(result.code);
                    }
                }
            }
        }
    }
    Ok(exit::worst(&codes))
}
