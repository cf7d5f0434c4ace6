//! Keeps results and secrets from the machine's other users, and from git.
//!
//! In a container the grader is root, and writes into a directory of the teacher or of the host. So what it creates
//! belongs to the owner of the directory around it, who could not read it otherwise.

use std::fs::{DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _, lchown};
use std::path::Path;

use fs_err as fs;
use lab_core::system::files::write_with_mode;

use super::text::error_in;

/// Creates the directory for a command's results, unless it has files already. Git ignores it.
pub(crate) fn create_results(out: &Path) -> io::Result<()> {
    create_directory(out)?;
    hide_from_git(out)
}

/// Makes git ignore a directory, if it is empty. Any files that it has already are the user's.
pub(crate) fn hide_from_git(directory: &Path) -> io::Result<()> {
    if fs::read_dir(directory)?.next().is_none() {
        write(&directory.join(".gitignore"), "*\n")?;
    }
    Ok(())
}

/// Replaces a file as a whole, and creates its directory if necessary. Only the owner may read either.
pub(crate) fn write(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    create_directory(parent(path))?;
    write_with_mode(path, contents.as_ref(), 0o600)?;
    give_to_owner_of_parent(path);
    Ok(())
}

/// Takes all permissions for a file or directory from the users outside its group. Returns whether they had any.
pub(crate) fn hide_from_others(path: &Path) -> bool {
    let Ok(mode) = fs::metadata(path).map(|file| file.mode()) else { return false };
    // This fails for a file of somebody else, and in a read-only volume.
    mode & 0o007 != 0 && fs::set_permissions(path, Permissions::from_mode(mode & !0o007)).is_ok()
}

/// Creates a directory and those above it, unless they exist.
pub(crate) fn create_directory(directory: &Path) -> io::Result<()> {
    create_with_parents(directory).map_err(|error| error_in(directory, error))
}

fn create_with_parents(directory: &Path) -> io::Result<()> {
    if !directory.is_dir() {
        create_with_parents(parent(directory))?;
        // With `recursive`, it is no error that another grader has just created it.
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        give_to_owner_of_parent(directory);
    }
    Ok(())
}

fn give_to_owner_of_parent(path: &Path) {
    if let Some(around) = fs::metadata(parent(path)).ok().filter(|_| rustix::process::geteuid().is_root()) {
        // Some file systems have no owners.
        let _ = lchown(path, Some(around.uid()), Some(around.gid()));
    }
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_private_to_the_owner_of_the_directory_around_them() {
        let place = tempfile::tempdir().unwrap();
        if rustix::process::geteuid().is_root() {
            lchown(place.path(), Some(64_999), None).unwrap();
        }
        let at = |name: &str| place.path().join(name);
        create_results(&at("results")).unwrap();
        write(&at("results/amy/grade.md"), "1 point").unwrap();
        let owner = fs::metadata(place.path()).unwrap().uid();
        for (name, mode) in [("results", 0o700), ("results/amy", 0o700), ("results/amy/grade.md", 0o600)] {
            let file = fs::metadata(at(name)).unwrap();
            assert_eq!((file.mode() & 0o777, file.uid()), (mode, owner), "{name}");
        }
        assert_eq!(fs::read_to_string(at("results/.gitignore")).unwrap(), "*\n");
        create_results(place.path()).unwrap();
        assert!(!at(".gitignore").exists(), "the other files in it are the user's");
    }

    #[test]
    fn a_secret_stays_readable_for_its_group_only() {
        let secret = tempfile::NamedTempFile::new().unwrap();
        fs::set_permissions(&secret, Permissions::from_mode(0o644)).unwrap();
        assert!(hide_from_others(secret.path()));
        assert_eq!(fs::metadata(&secret).unwrap().mode() & 0o777, 0o640);
    }
}
