//! The output directory, which appears complete or not at all.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use tempfile::TempDir;

use crate::files::{Files, output_name};
use crate::report::cannot;

pub(crate) fn check_is_free(out: &Path) -> io::Result<()> {
    match out.symlink_metadata() {
        Ok(_) => Err(io::Error::other(format!("{out:?} exists already: remove it, or choose another --out"))),
        Err(_) => Ok(()),
    }
}

/// A directory for the workers' files. It is beside `out`, because a rename cannot cross file systems.
pub(crate) fn scratch(out: &Path) -> io::Result<TempDir> {
    let parent = out.parent().unwrap_or(out);
    let made = fs::create_dir_all(parent).and_then(|()| TempDir::with_prefix_in("mr-unfinished-", parent));
    made.map_err(cannot("create", out))
}

/// Moves the outputs of this many tasks to the new directory `out`.
pub(crate) fn publish(files: &Files, tasks: u16, out: &Path) -> io::Result<()> {
    let complete = files.scratch.join("complete");
    fs::create_dir(&complete)?;
    for name in (0..tasks).map(output_name) {
        let path = files.path(&name)?;
        File::options().write(true).open(&path)?.sync_all()?;
        fs::rename(path, complete.join(name))?;
    }
    check_is_free(out)?;
    fs::rename(complete, out).map_err(cannot("create", out))
}

/// The texts that [`publish`] has moved.
pub(crate) fn read(tasks: u16, out: &Path) -> io::Result<Vec<String>> {
    let text = |task| Ok(String::from_utf8_lossy(&fs::read(out.join(output_name(task)))?).into_owned());
    (0..tasks).map(text).collect()
}
