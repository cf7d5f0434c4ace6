//! Reads the files that git lists.

use std::io;
use std::path::Path;
use std::process::Command;

use fs_err as fs;

use super::Tree;

impl Tree {
    /// Reads the files in the working tree at `root` that git tracks, and new files that it does not ignore.
    /// Returns an error if there is no git repository.
    pub fn of_workspace(root: &Path) -> io::Result<Tree> {
        Tree::listed_by_git(root, &["--cached", "--others", "--exclude-standard"])
    }

    /// Reads only the files that git tracks, because new files may be notes or other people's solutions.
    pub fn tracked(root: &Path) -> io::Result<Tree> {
        Tree::listed_by_git(root, &["--cached"])
    }

    fn listed_by_git(root: &Path, which: &[&str]) -> io::Result<Tree> {
        let names = String::from_utf8(git(root, &[&["ls-files", "-z"], which].concat())?)
            .map_err(io::Error::other)?;
        let mut tree = Tree::default();
        for name in names.split_terminator('\0') {
            match fs::read(root.join(name)) {
                Ok(contents) => drop(tree.files.insert(name.to_owned(), contents.into())),
                // Git still lists files that were deleted without telling it.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        Ok(tree)
    }
}

/// The output of a git command in `root`.
fn git(root: &Path, arguments: &[&str]) -> io::Result<Vec<u8>> {
    let output = Command::new("git").args(arguments).current_dir(root).output()?;
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        return Err(io::Error::other(format!("git {} in {}: {why}", arguments[0], root.display())));
    }
    Ok(output.stdout)
}
