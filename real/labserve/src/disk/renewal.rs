//! [`Renewal`]: gives a directory a new journal, when its server is replaced.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::files::{Directory, JOURNAL, sync_directory};
use super::format::{Contents, FormatError};
use super::identity::{Identity, Label, Owner, check_lab};
use super::{Disk, DiskError};

/// This file marks a directory that waits for its new journal. Without it, a start after an interruption
/// would take the empty directory for that of a new cluster.
const MARK: &str = "replacing";
/// The old journal is kept under this name.
const OLD_JOURNAL: &str = "journal.replaced";

/// Whether a renewal has begun in this directory, and has left it without a journal.
pub(crate) fn is_unfinished(directory: &Path) -> bool {
    directory.join(MARK).exists() && !directory.join(JOURNAL).exists()
}

pub(super) fn clear_mark(directory: &Path) -> io::Result<()> {
    let mark = directory.join(MARK);
    if mark.exists() { fs::remove_file(mark) } else { Ok(()) }
}

fn mark(directory: &Path) -> io::Result<()> {
    File::create(directory.join(MARK))?;
    sync_directory(directory)
}

/// Holds the directory's lock. The old journal stays as it is until [`finish`](Renewal::finish).
pub(crate) struct Renewal {
    file: Directory,
    path: PathBuf,
    owner: Owner,
    /// The label of the old journal, if that can be read.
    pub(crate) found: Option<Label>,
}

impl Renewal {
    /// Returns an error if the directory has the journal of another owner, which may be its only copy.
    pub(crate) fn begin(directory: &Path, owner: Owner) -> Result<Renewal, DiskError> {
        let file = Directory::open(directory)?.ok_or(DiskError::InUse)?;
        let found = match file.read()?.map(|journal| Contents::read(&journal)) {
            None => mark(directory).map(|()| None)?,
            Some(Err(FormatError::Newer)) => return Err(DiskError::Newer),
            Some(Err(_)) => None,
            Some(Ok(contents)) => {
                check_lab(contents.identity.as_ref(), owner.lab)?;
                Some(owner.claim(contents.identity)?.journals[owner.me])
            }
        };
        Ok(Renewal { file, path: directory.to_owned(), owner, found })
    }

    /// Writes a journal without data, which remembers `journals`.
    pub(crate) fn finish(self, journals: Vec<Label>) -> io::Result<()> {
        let Renewal { file, path, owner: Owner { lab, me, cluster, .. }, .. } = self;
        if path.join(JOURNAL).exists() {
            mark(&path)?;
            fs::rename(path.join(JOURNAL), path.join(OLD_JOURNAL))?;
        }
        Disk::new(file, Identity { lab, me, cluster, journals }, [&[], &[]], drop).map(drop)
    }
}
