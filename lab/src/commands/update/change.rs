//! Changes files of a tree and keeps what is necessary to undo the change, at the user's request or after a
//! failure.
//!
//! Each change has its own directory in [`KEPT`], with a copy of every previous file and the names of the
//! files that did not exist. It is complete before the first file of the tree changes.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;
use std::sync::Arc;

use lab_core::system::files::{naming, write_source};
use walkdir::WalkDir;

/// The directory for replaced and removed files.
const KEPT: &str = ".lab-before-update";
/// The contents of a change's directory: the previous files, the names of files that did not exist, and the
/// new files until they are moved to their places.
const BEFORE: &str = "files";
const ABSENT: &str = "not-there";
const NEW: &str = "new";

/// The new contents of files by name. `None` removes the file.
pub(super) type Changes = BTreeMap<String, Option<Arc<[u8]>>>;

/// Reads a file, or returns `None` if it does not exist.
pub(super) fn read(path: &Path) -> io::Result<Option<Arc<[u8]>>> {
    match fs::read(path) {
        Ok(contents) => Ok(Some(contents.into())),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(naming(path)(error)),
    }
}

/// Makes the changes. Returns the directory with the previous files, relative to the tree. An error says
/// whether the tree is unchanged.
pub(super) fn make(tree: &Path, changes: &Changes) -> io::Result<String> {
    let kept = format!("{KEPT}/{}", last(tree)? + 1);
    let own = tree.join(&kept);
    // After `prepare`, files are only moved, so a full disk can no longer cause a failure.
    if let Err(error) = prepare(tree, &own, changes) {
        let _ = fs::remove_dir_all(&own);
        return Err(io::Error::new(error.kind(), format!("nothing was changed: {error}")));
    }
    if let Err(error) = put(tree, &own, changes) {
        return Err(io::Error::new(
            error.kind(),
            format!(
                "{error}; some files are changed already: `lab update --undo --yes` restores them from {kept}"
            ),
        ));
    }
    let _ = fs::remove_dir_all(own.join(NEW));
    Ok(kept)
}

/// The changes that undo the last change.
pub(super) fn undoing(tree: &Path) -> io::Result<Changes> {
    let last = last(tree)?;
    if last == 0 {
        return Err(io::Error::other("no update can be undone: .lab-before-update is empty"));
    }
    let own = tree.join(KEPT).join(last.to_string());
    let mut changes = Changes::new();
    let before = own.join(BEFORE);
    for entry in WalkDir::new(&before) {
        let entry = entry?;
        if !entry.file_type().is_dir() {
            let parts = entry.path().iter().skip(before.iter().count());
            changes.insert(
                Vec::from_iter(parts.map(|part| part.to_string_lossy())).join("/"),
                read(entry.path())?,
            );
        }
    }
    let absent = fs::read_to_string(own.join(ABSENT)).map_err(naming(&own))?;
    changes.extend(absent.lines().map(|name| (name.to_owned(), None)));
    Ok(changes)
}

/// The number of the last change, or 0.
fn last(tree: &Path) -> io::Result<u32> {
    let entries = match fs::read_dir(tree.join(KEPT)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(0),
        entries => entries?,
    };
    let numbers = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    Ok(numbers.max().unwrap_or(0))
}

/// Copies the previous files and writes the new ones into the change's directory.
fn prepare(tree: &Path, own: &Path, changes: &Changes) -> io::Result<()> {
    fs::create_dir_all(own.join(BEFORE)).map_err(naming(own))?;
    // Keep the directory out of the student's repository.
    fs::write(tree.join(KEPT).join(".gitignore"), "*\n").map_err(naming(own))?;
    let mut absent = String::new();
    for (name, after) in changes {
        match read(&tree.join(name))? {
            Some(before) => write_source(&own.join(BEFORE).join(name), &before)?,
            None => absent += &format!("{name}\n"),
        }
        if let Some(after) = after {
            write_source(&own.join(NEW).join(name), after)?;
        }
    }
    fs::write(own.join(ABSENT), absent).map_err(naming(own))
}

fn put(tree: &Path, own: &Path, changes: &Changes) -> io::Result<()> {
    // Remove files first, because a directory may take the place of a file.
    for (name, _) in changes.iter().filter(|(_, after)| after.is_none()) {
        let path = tree.join(name);
        match fs::remove_file(&path) {
            Err(error) if path.exists() => return Err(naming(&path)(error)),
            _ => {}
        }
        // Remove the directories that are now empty.
        let above = path.ancestors().skip(1).take_while(|above| *above != tree);
        above.take_while(|above| fs::remove_dir(above).is_ok()).for_each(drop);
    }
    for (name, _) in changes.iter().filter(|(_, after)| after.is_some()) {
        let path = tree.join(name);
        let put = fs::create_dir_all(path.parent().unwrap_or(tree))
            .and_then(|()| fs::rename(own.join(NEW).join(name), &path));
        put.map_err(naming(&path))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(text: &str) -> Option<Arc<[u8]>> {
        Some(text.as_bytes().into())
    }

    fn texts(tree: &Path, names: [&str; 3]) -> [Option<String>; 3] {
        names.map(|name| fs::read_to_string(tree.join(name)).ok())
    }

    #[test]
    fn a_change_and_its_undo_can_be_undone() {
        let place = tempfile::tempdir().unwrap();
        let tree = place.path();
        let names = ["a/replaced", "b/removed", "c/d/added"];
        lab_core::stand_in::put(tree, names[0], "old");
        lab_core::stand_in::put(tree, names[1], "gone");
        let before = texts(tree, names);
        let changes = names.map(str::to_owned).into_iter().zip([file("new"), None, file("more")]).collect();
        make(tree, &changes).unwrap();
        let after = texts(tree, names);
        assert_eq!(after, [Some("new".to_owned()), None, Some("more".to_owned())]);
        assert!(!tree.join("b").exists(), "no empty directory is left");
        // An undo must not lose later changes.
        fs::write(tree.join(names[0]), "newer").unwrap();
        make(tree, &undoing(tree).unwrap()).unwrap();
        assert_eq!(texts(tree, names), before);
        assert!(!tree.join("c").exists());
        make(tree, &undoing(tree).unwrap()).unwrap();
        assert_eq!(texts(tree, names), [Some("newer".to_owned()), None, Some("more".to_owned())]);
    }

    #[test]
    fn a_change_that_cannot_be_prepared_changes_nothing() {
        let place = tempfile::tempdir().unwrap();
        let tree = place.path();
        fs::write(tree.join("x"), "old").unwrap();
        // A directory in the place of a new file.
        fs::create_dir_all(tree.join("y")).unwrap();
        let changes = [("x".to_owned(), file("new")), ("y".to_owned(), file("new"))].into();
        let error = make(tree, &changes).unwrap_err().to_string();
        assert!(error.starts_with("nothing was changed: ") && error.contains("/y"), "{error}");
        assert_eq!(fs::read_to_string(tree.join("x")).unwrap(), "old");
        assert!(undoing(tree).err().unwrap().to_string().contains("no update can be undone"));
    }
}
