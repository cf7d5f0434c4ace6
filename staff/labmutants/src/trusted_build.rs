//! Builds the suites of a workspace with cargo, in a separate build directory and without output.

use std::path::{Path, PathBuf};

use lab_core::course::labs::Package;
pub(crate) use lab_core::engine::builder::BuildError;
use lab_core::engine::builder::{self, Diagnostics, cargo_for_suite};
use labgrade_shared::interrupted_build::{Ending, Mark, ended_by_itself};

/// Builds the integration test `suite` of a package of the workspace at `root`, in the build directory
/// `target`. Returns the binary. Reuses earlier build results. Blocks until the build ends.
pub(crate) fn build_suite(root: &Path, target: &Path, package: Package) -> Result<PathBuf, BuildError> {
    builder::build_suite(package, Diagnostics::Rendered, |arguments| run_cargo(arguments, root, target))
}

/// Checks whether the package compiles, without building it. This takes about a second, while a build can
/// take a minute, because other crates may have inlined changed code. With `suite`, also checks the suite.
pub(crate) fn check(root: &Path, target: &Path, package: Package, suite: bool) -> Result<(), BuildError> {
    let (part, package): (&[&str], _) = match suite {
        true => (&["check", "--test", "suite"], package),
        false => (&["check", "--lib"], package.written_in()),
    };
    run_cargo(&[part, &["--package", package.name()]].concat(), root, target).map(drop)
}

fn run_cargo(arguments: &[&str], root: &Path, target: &Path) -> Result<String, BuildError> {
    let mark = Mark { at: target.with_extension("unclean"), target: target.to_owned() };
    let done = mark.guard(|| {
        let done = cargo_for_suite()
            .args(arguments)
            .arg("--locked")
            .current_dir(root)
            .env("CARGO_TARGET_DIR", target)
            .output()?;
        let by_itself = ended_by_itself(done.status.success(), &String::from_utf8_lossy(&done.stderr));
        Ok((done, if by_itself { Ending::ByItself } else { Ending::Disturbed }))
    })?;
    if !done.status.success() {
        return Err(BuildError::Failed(String::from_utf8_lossy(&done.stderr).trim().to_owned()));
    }
    Ok(String::from_utf8_lossy(&done.stdout).into_owned())
}
