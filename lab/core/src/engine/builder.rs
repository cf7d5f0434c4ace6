//! Builds the test suites of a workspace with cargo, as `cargo test` does. All commands and the grader use
//! [`build_suite`], and differ only in where they start cargo.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::course::labs::Package;

/// The reason why there is no test binary.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    #[error("cargo cannot be run: {0}")]
    NoCargo(#[from] std::io::Error),
    /// The output of cargo and the compiler.
    #[error("{0}")]
    Failed(String),
    #[error("cargo built no suite of {0}")]
    NoBinary(&'static str),
}

/// The cargo that started this program, or else the one in `PATH`.
pub fn cargo() -> OsString {
    env::var_os("CARGO").unwrap_or_else(|| OsString::from("cargo"))
}

/// The command that builds a suite. It lacks the variables that switch incremental compilation, as `CI` does from Cargo
/// 1.99 on. They change what is inlined, so a seed would give another run than in the grader.
pub fn cargo_for_suite() -> Command {
    let mut command = Command::new(cargo());
    for name in ["CI", "TF_BUILD", "CARGO_INCREMENTAL", "CARGO_BUILD_INCREMENTAL"] {
        command.env_remove(name);
    }
    command
}

/// Where cargo puts the compiler's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Diagnostics {
    /// On standard error, as text.
    Rendered,
    /// On standard output, as JSON.
    Json,
}

/// Builds the suite of a package and returns its binary. `cargo` runs cargo with these arguments, for example in a
/// sandbox, and returns its standard output if it has succeeded.
pub fn build_suite<E: From<BuildError>>(
    package: Package,
    diagnostics: Diagnostics,
    cargo: impl FnOnce(&[&str]) -> Result<String, E>,
) -> Result<PathBuf, E> {
    let format = match diagnostics {
        Diagnostics::Rendered => "--message-format=json-render-diagnostics",
        Diagnostics::Json => "--message-format=json",
    };
    let messages = cargo(&["test", "--no-run", "--test", "suite", format, "--package", package.name()])?;
    Ok(messages.lines().filter_map(suite_binary).next_back().ok_or(BuildError::NoBinary(package.name()))?)
}

/// Builds the suite of a package of the workspace at `root`, in the usual build directory. Cargo's output appears
/// on standard error as it comes.
pub fn build_shown(root: &Path, package: Package) -> Result<PathBuf, BuildError> {
    build_shown_with(root, package, &[])
}

/// Like [`build_shown`], with further options for cargo.
pub fn build_shown_with(root: &Path, package: Package, options: &[String]) -> Result<PathBuf, BuildError> {
    build_suite(package, Diagnostics::Rendered, |arguments| {
        let built = cargo_for_suite()
            .args(arguments)
            .args(options)
            .current_dir(root)
            .stdin(Stdio::null())
            .stderr(Stdio::inherit())
            .output()?;
        if !built.status.success() {
            return Err(BuildError::Failed(format!(
                "the tests of {} do not compile; see above",
                package.name()
            )));
        }
        Ok(String::from_utf8_lossy(&built.stdout).into_owned())
    })
}

/// The build directory of the workspace at `root`, or `None` if cargo does not report it. The layout
/// inside is cargo's own.
pub(crate) fn target_directory(root: &Path) -> Option<PathBuf> {
    let mut command = Command::new(cargo());
    let asked = command.args(["metadata", "--no-deps", "--format-version=1"]).current_dir(root).output();
    let answer: serde_json::Value = serde_json::from_slice(&asked.ok()?.stdout).ok()?;
    answer["target_directory"].as_str().map(PathBuf::from)
}

/// The path of the binary, if cargo's message is about the suite.
pub fn suite_binary(message: &str) -> Option<PathBuf> {
    executable(message, "suite")
}

/// The path of the program that cargo built for this target, if the message is about it.
pub fn executable(message: &str, target: &str) -> Option<PathBuf> {
    let message: serde_json::Value = serde_json::from_str(message).ok()?;
    let of_target = message["reason"] == "compiler-artifact" && message["target"]["name"] == target;
    of_target.then(|| message["executable"].as_str().map(PathBuf::from))?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_suite_is_found_among_cargos_messages() {
        let message = |name: &str, executable: &str| {
            format!(
                r#"{{"reason":"compiler-artifact","target":{{"name":"{name}"}},"executable":{executable}}}"#
            )
        };
        assert_eq!(suite_binary(&message("suite", "\"/t/suite-1\"")), Some(PathBuf::from("/t/suite-1")));
        assert_eq!(suite_binary(&message("raft", "null")), None);
        assert_eq!(suite_binary(&message("suite", "null")), None);
        assert_eq!(suite_binary("no json"), None);
    }
}
