//! Lists the files of a repository. `build.rs` includes this module too, so it uses only the standard
//! library.

use std::env;
use std::fs;
use std::io;
use std::path::{Component, Path};
use std::process::Command;

/// The file in which the staff decide what their students get.
pub(crate) const STAFF_FILE: &str = "course.toml";
/// The variable that makes commands ignore this file. The project's own checks need all labs.
pub const NO_STAFF_FILE: &str = "NO_COURSE_FILE";
/// The directory in which a program that is built in the staff's clone embeds their [`own_files`].
pub(crate) const EMBEDDED_OWN_FILES: &str = "staff/own-files/";

/// Whether `root` is the staff's clone, and has a [`STAFF_FILE`] to follow.
pub(crate) fn has_staff_file(root: &Path) -> bool {
    root.join("staff").is_dir()
        && root.join(STAFF_FILE).symlink_metadata().is_ok()
        && env::var_os(NO_STAFF_FILE).is_none_or(|it| it != "1")
}

/// The names of the files in the staff's `folder`, without the litter of editors and file managers. Returns
/// an error if a path leads elsewhere, because students get these files.
pub(crate) fn own_files(root: &Path, folder: &str) -> io::Result<Vec<String>> {
    let wrong = |why: String| io::Error::other(format!("`files`: {why}"));
    let parts: Vec<_> = Path::new(folder).components().filter(|it| *it != Component::CurDir).collect();
    if parts.is_empty() || !parts.iter().all(|it| matches!(it, Component::Normal(_))) {
        return Err(wrong(format!("{folder:?} is not a folder inside the clone: name one such as \"ours\"")));
    }
    let top = root.canonicalize()?.join(folder);
    let mut names = below(&top, "").map_err(|error| wrong(format!("{folder}: {error}")))?;
    names.retain(|name| {
        let file = name.rsplit('/').next().unwrap_or(name);
        !file.starts_with(['.', '#']) && !file.ends_with('~') && file != "Thumbs.db"
    });
    match names.iter().find(|name| !top.join(name).canonicalize().is_ok_and(|it| it.starts_with(&top))) {
        Some(link) => {
            Err(wrong(format!("{folder}/{link} leaves the folder through a link: copy it instead")))
        }
        None => Ok(names),
    }
}

/// The files that git tracks. Without git, all files except build output.
pub fn names(root: &Path) -> io::Result<Vec<String>> {
    let listed = Command::new("git").args(["ls-files", "-z"]).current_dir(root).output();
    let names: Vec<String> = match listed {
        Ok(listed) if listed.status.success() && !listed.stdout.is_empty() => {
            let names = String::from_utf8(listed.stdout).map_err(io::Error::other)?;
            names.split_terminator('\0').map(String::from).collect()
        }
        _ => below(root, "")?,
    };
    // Git also lists files that were deleted without telling it.
    Ok(names.into_iter().filter(|name| root.join(name).is_file()).collect())
}

/// All files below a directory of `root`, except build output.
pub fn below(root: &Path, directory: &str) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(root.join(directory))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if matches!(name.as_str(), "target" | ".git" | "node_modules") {
            continue;
        }
        let name = if directory.is_empty() { name } else { format!("{directory}/{name}") };
        if entry.file_type()?.is_dir() {
            names.extend(below(root, &name)?);
        } else {
            names.push(name);
        }
    }
    Ok(names)
}
