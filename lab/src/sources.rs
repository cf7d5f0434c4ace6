//! Lists the files of a repository. `build.rs` includes this module too, so it uses only the standard
//! library.

use std::fs;
use std::io;
use std::path::Path;
use std::process::Command;

/// The files that git tracks. Without git, all files except build output.
pub(crate) fn names(root: &Path) -> io::Result<Vec<String>> {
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
pub(crate) fn below(root: &Path, directory: &str) -> io::Result<Vec<String>> {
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
