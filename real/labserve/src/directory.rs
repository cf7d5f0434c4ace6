//! The directory for the servers' data.

use std::fs;
use std::io;
use std::path::{self, Path, PathBuf};

use crate::disk::files::{JOURNAL, lock, sync_directory};
use crate::disk::format::Contents;
use crate::disk::identity::check_lab;
use crate::layout::Lab;

/// The default directory. It is outside `target`, which `cargo clean` deletes.
const DEFAULT: &str = "lab-data";
/// The default directory of earlier releases. A torture still uses it, because its data is disposable.
pub(crate) const IN_TARGET: &str = "target/lab-serve";

/// Creates a private directory if it does not exist. Git ignores one that has held nothing else, whatever the tree's
/// own `.gitignore` says.
pub(crate) fn create(directory: &Path) -> io::Result<()> {
    let directory = path::absolute(directory)?;
    let missing = directory.ancestors().take_while(|ancestor| !ancestor.exists()).count();
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(&directory)?;
    if fs::read_dir(&directory)?.next().is_none() {
        hide_from_git(&directory)?;
    }
    directory.ancestors().skip(1).take(missing).try_for_each(sync_directory)
}

fn hide_from_git(directory: &Path) -> io::Result<()> {
    fs::write(directory.join(".gitignore"), "*\n")
}

/// The directories with a journal: `directory` itself for one server, or those in it for a cluster.
pub(crate) fn journals(directory: &Path) -> Vec<PathBuf> {
    let inside = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    inside.chain([directory.to_owned()]).filter(|server| server.join(JOURNAL).is_file()).collect()
}

/// Returns an error if `directory` has the data of another lab's store. Each server checks its own journal too, but
/// by then the further servers of a larger store would have created theirs.
pub(crate) fn check_store(directory: &Path, lab: Lab) -> io::Result<()> {
    // A journal that cannot be read is left to its server, which explains the damage.
    let read = |server: &PathBuf| Contents::read(&fs::read(server.join(JOURNAL)).ok()?).ok();
    let Some(contents) = journals(directory).iter().find_map(read) else { return Ok(()) };
    check_lab(contents.identity.as_ref(), lab).map_err(|why| io::Error::other(format!("it {why}")))
}

/// The default directory, and a note for the user. Moves the data of an earlier release there.
pub(crate) fn default(lab: Lab) -> io::Result<(PathBuf, Option<String>)> {
    if lab != Lab::Lab3 {
        return Ok((path::absolute(format!("{DEFAULT}-{lab}"))?, None));
    }
    let (old, new) = (path::absolute(IN_TARGET)?, path::absolute(DEFAULT)?);
    let (from, to) = (old.display().to_string(), new.display().to_string());
    let servers = journals(&old);
    if servers.is_empty() {
        return Ok((new, None));
    }
    if !journals(&new).is_empty() {
        return Ok((new, Some(format!("note: {from} has other data; --directory opens it"))));
    }
    for server in &servers {
        lock(server)?.ok_or_else(|| io::Error::other(format!("another process uses {from}")))?;
    }
    hide_from_git(&old)?;
    if let Err(error) = fs::rename(&old, &new) {
        return Ok((
            old,
            Some(format!("note: `cargo clean` would delete {from}; move it to {to} ({error})")),
        ));
    }
    [&old, &new].into_iter().filter_map(|directory| directory.parent()).try_for_each(sync_directory)?;
    Ok((
        new,
        Some(format!("note: the data has moved from {from} to {to}, where `cargo clean` leaves it alone")),
    ))
}
