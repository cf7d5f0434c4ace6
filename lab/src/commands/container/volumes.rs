//! The volumes with build output and downloaded crates. A volume is faster than a shared directory, and keeps the
//! container's builds apart from those outside.

use std::io;
use std::path::Path;

use lab_core::course::compiler;
use lab_core::system::cargo_settings;
use lab_core::system::container::Engine;
use lab_core::system::files::fingerprint;

const CRATES: &str = "raft-labs-crates";
const PREFIX: &str = "raft-labs-";
/// The version of Rust in the image of a tree whose volume has no label, because an earlier release made it.
const UNLABELLED: &str = "1";

/// The volume for the builds of the tree at `root`.
pub(super) fn of_tree(root: &Path) -> String {
    format!("{PREFIX}{:016x}", fingerprint([root.as_os_str().as_encoded_bytes()]))
}

/// The volume for downloaded crates, which all trees of a user share if they have the same image. `image` is `None` for
/// the official one. The engine fills a new volume with the image's own crates, and a used volume would hide them.
pub(super) fn of_crates(image: Option<&str>) -> String {
    let user = cargo_settings::home().unwrap_or_default();
    let parts = [user.as_os_str().as_encoded_bytes(), image.unwrap_or_default().as_bytes()];
    format!("{CRATES}-{:016x}", fingerprint(parts))
}

/// Makes the tree's volume if necessary. Returns the version of Rust that was the default when it was made: a tree
/// keeps that, because seeds give other runs with another compiler.
pub(super) fn prepare(engine: Engine, root: &Path) -> io::Result<String> {
    let volume = of_tree(root);
    let Ok(description) = engine.ask(&["volume", "inspect", &volume]) else {
        engine.ask(&["volume", "create", "--label", &format!("rust={}", compiler::TESTED), &volume])?;
        return Ok(compiler::TESTED.to_owned());
    };
    let description: serde_json::Value = serde_json::from_str(&description)?;
    Ok(description[0]["Labels"]["rust"].as_str().unwrap_or(UNLABELLED).to_owned())
}

/// All volumes that `cargo lab` has made.
pub(super) fn all(engine: Engine) -> io::Result<Vec<String>> {
    let is_fingerprint = |text: &str| text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_ours =
        |name: &&str| name.starts_with(CRATES) || name.strip_prefix(PREFIX).is_some_and(is_fingerprint);
    Ok(engine.ask(&["volume", "ls", "--quiet"])?.lines().filter(is_ours).map(str::to_owned).collect())
}
