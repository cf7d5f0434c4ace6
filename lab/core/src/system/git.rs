//! Calls to git. Each of them may fail, because a tree of the labs also works without git.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The root of the repository that contains a directory.
pub fn repository_around(directory: &Path) -> Option<PathBuf> {
    let said = git(directory, &["rev-parse", "--show-toplevel"]).ok()?;
    Some(PathBuf::from(String::from_utf8(said.stdout).ok()?.trim_end_matches(['\r', '\n'])))
}

/// Makes a directory a git repository whose first commit contains all its files.
pub fn first_commit(directory: &Path, message: &str) -> io::Result<()> {
    git(directory, &["init", "--quiet"])?;
    commit_all(directory, message)
}

/// Commits all files of a repository.
pub(crate) fn commit_all(directory: &Path, message: &str) -> io::Result<()> {
    // Add every file, even if the user's own git settings ignore it or warn about its line ends.
    git(directory, &["-c", "core.safecrlf=false", "add", "--all", "--force"])?;
    // The commit is the course's work, and needs neither the user's name nor a signature.
    let author =
        ["-c", "user.name=Raft labs", "-c", "user.email=raft-labs@localhost", "-c", "commit.gpgsign=false"];
    let commit = ["commit", "--quiet", "--no-verify", "--message", message];
    git(directory, &[&author[..], &commit].concat())?;
    Ok(())
}

/// Runs git in a directory. Ignores a repository that a hook or a shell has set in the environment.
pub fn git(directory: &Path, arguments: &[&str]) -> io::Result<Output> {
    let mut command = Command::new("git");
    for variable in ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"] {
        command.env_remove(variable);
    }
    let said =
        command.args(arguments).current_dir(directory).output().map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => io::Error::new(error.kind(), "git is not installed"),
            _ => error,
        })?;
    if said.status.success() {
        return Ok(said);
    }
    let why = String::from_utf8_lossy(&said.stderr).trim().to_owned();
    Err(io::Error::other(format!("git {}: {why}", arguments[0])))
}
