//! The version of Rust that a course uses. A seed gives the same run only with the same compiler, and the simulation
//! depends on the code that it generates. So a class should get a new one only when its staff decide so.

use std::env;
use std::path::Path;
use std::process::Command;

use crate::starter::Files;
use crate::starter::allow_list::{HANDOUT, TOOLCHAIN};
use crate::system::files::read_text;

/// The newest version with which this release has passed its checks. It is the default of containers.
pub const TESTED: &str = "1.95.0";
pub(super) const DEV_CONTAINER: &str = ".devcontainer/devcontainer.json";

/// The numbers of a version such as `1.85.0`. Empty for any other text.
fn numbers(version: &str) -> Vec<u32> {
    let number = |part: &str| part.parse::<u32>().ok().filter(|number| number.to_string() == part);
    version.split('.').map(number).collect::<Option<_>>().unwrap_or_default()
}

/// The output of `rustc --version` in this directory. Empty if the compiler cannot be run.
pub fn installed(directory: &Path) -> String {
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    let output = rustc.arg("--version").current_dir(directory).output();
    output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
}

/// A note if the compiler is newer than any that this release was tested with. `compiler` is the output of
/// `rustc --version`.
pub fn note_if_newer(compiler: &str) -> Option<String> {
    let version = compiler.split_whitespace().nth(1)?;
    // A beta or a nightly compiler has a suffix.
    (numbers(version.split('-').next()?) > numbers(TESTED)).then(|| {
        format!("Rust {version} is newer than {TESTED}, the newest with which these labs were tested")
    })
}

/// Returns an error unless this names exactly one stable compiler that can build the labs.
pub(crate) fn check(version: &str) -> Result<(), String> {
    let oldest = env!("CARGO_PKG_RUST_VERSION");
    if numbers(version).len() != 3 {
        return Err(format!(
            "{version:?} is not one version of Rust: write three numbers, as in \"{TESTED}\""
        ));
    }
    if numbers(version) < numbers(oldest) {
        return Err(format!("the labs need Rust {oldest} or later"));
    }
    Ok(())
}

/// The text of a [`TOOLCHAIN`] file that names this version, below a comment with the reason.
pub fn toolchain_file(version: &str, reason: &str) -> String {
    format!(
        "# {reason}\n[toolchain]\nchannel = \"{version}\"\n\
         # An editor's own rust-analyzer supports only recent compilers.\n\
         components = [\"rust-analyzer\", \"rust-src\"]\n"
    )
}

/// Makes rustup and the dev container use this version in everything that is made from the clone's `files`.
pub(crate) fn pin(files: &mut Files, version: &str) {
    let text = toolchain_file(version, "Your course's compiler, which the grader uses too.");
    files.insert(format!("{HANDOUT}{TOOLCHAIN}"), text.into_bytes().into());
    if let Some(settings) = files.get_mut(DEV_CONTAINER) {
        let text = String::from_utf8_lossy(settings)
            .replace(&format!("rust:{TESTED}-"), &format!("rust:{version}-"));
        *settings = text.into_bytes().into();
    }
}

/// The version that the tree at `root` names for rustup, if it names exactly one.
pub fn of_tree(root: &Path) -> Option<String> {
    let settings: toml::Table = toml::from_str(&read_text(&root.join(TOOLCHAIN)).ok()?).ok()?;
    let version = settings.get("toolchain")?.get("channel")?.as_str()?;
    check(version).ok().map(|()| version.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gate_uses_the_tested_compiler() {
        let gate = read_text(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../.github/workflows/gate.yml"))
            .unwrap();
        assert!(gate.contains(&format!("rustup default {TESTED}\n")), "{gate}");
    }

    #[test]
    fn only_a_newer_compiler_gets_a_note() {
        let is_noted =
            |version: &str| note_if_newer(&format!("rustc {version} (0a1b2c3d4 2026-11-01)")).is_some();
        assert_eq!(["1.85.0", "1.9.0", TESTED].map(is_noted), [false; 3]);
        assert_eq!(["1.1000.0", "1.999.0-nightly", "1.999.0-beta.2", "2.0.0"].map(is_noted), [true; 4]);
    }
}
