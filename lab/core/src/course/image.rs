//! The image that a course has published for its students, in place of the official image of Rust.

use std::io;
use std::path::Path;

use super::compiler::DEV_CONTAINER;
use crate::starter::Files;
use crate::system::files::{naming, read_text};

/// The file of a tree with the image's name.
const FILE: &str = ".devcontainer/image.txt";
const EXAMPLE: &str = "registry.example.edu/raft-labs:spring";

/// Whether this can be an argument of the engine, and a word in a Dockerfile.
pub fn is_name(name: &str) -> bool {
    let is_part = |part: &str| {
        part.starts_with(|first| first != '-') && part.bytes().all(|byte| byte.is_ascii_graphic())
    };
    name.split('/').all(is_part)
}

/// Whether a name has a tag or a digest. A colon before the last slash belongs to a port.
pub fn has_tag(name: &str) -> bool {
    name.rsplit('/').next().is_some_and(|last| last.contains(':'))
}

/// Returns an error unless `cargo lab` and a dev container take this for the same image.
pub(crate) fn check(name: &str) -> Result<(), String> {
    let is_plain = name.chars().all(|letter| letter.is_ascii_alphanumeric() || "/:@._-".contains(letter));
    match is_plain && is_name(name) && has_tag(name) && !name.ends_with(':') {
        true => Ok(()),
        false => Err(format!("{name:?} is not the name of an image with its tag, such as {EXAMPLE}")),
    }
}

/// Makes `cargo lab` and the dev container use this image in everything that is made from the clone's `files`.
pub(crate) fn choose(files: &mut Files, name: &str) -> Result<(), String> {
    files.insert(FILE.to_owned(), format!("{name}\n").into_bytes().into());
    let Some(settings) = files.get_mut(DEV_CONTAINER) else { return Ok(()) };
    let text = String::from_utf8_lossy(settings);
    let old = text.lines().find_map(|line| line.trim().strip_prefix(r#""image": ""#)?.split('"').next());
    let old = old.ok_or(format!(r#"`image` needs a line `"image": ".."` in {DEV_CONTAINER}"#))?;
    let changed = text.replace(&format!(r#""image": "{old}""#), &format!(r#""image": "{name}""#));
    *settings = changed.into_bytes().into();
    Ok(())
}

/// The image that the staff have chosen for the tree at `root`.
pub fn of_tree(root: &Path) -> io::Result<Option<String>> {
    let path = root.join(FILE);
    if !path.is_file() {
        return Ok(None);
    }
    let name = read_text(&path).map_err(naming(&path))?.trim().to_owned();
    check(&name).map_err(|why| io::Error::other(format!("{FILE}: {why}")))?;
    Ok(Some(name))
}
