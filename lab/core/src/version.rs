//! The name of a release of this project. The file `VERSION` declares it, and each tree, package and image
//! has that file. It says nothing about which labs the staff have released: see [`crate::starter::Release`].
//!
//! The versions of the crates are separate, because a new one changes the builds on which seeds depend.

/// The file with the name, at the top of a tree.
pub const FILE: &str = crate::starter::allow_list::VERSION;

/// The text that `--version` prints after the name of the program.
pub const OF_PROGRAM: &str =
    concat!(env!("CARGO_PKG_VERSION"), " release ", include_str!("../../../VERSION")).trim_ascii_end();

/// The name in the contents of a [`FILE`]. Returns `None` if the file is missing or empty.
pub fn name(contents: Option<impl AsRef<[u8]>>) -> Option<String> {
    let contents = contents?;
    let text = String::from_utf8_lossy(contents.as_ref());
    let line = text.trim_start_matches('\u{feff}').trim().lines().next()?;
    Some(line.replace(char::is_control, ""))
}

/// The release of a [`FILE`], for a message.
pub fn phrase(contents: Option<impl AsRef<[u8]>>) -> String {
    name(contents).map_or_else(|| "an unnamed release".to_owned(), |name| format!("release {name}"))
}
