//! The course's files embedded in this program, from which it writes trees. `build.rs` collects them.

use std::fs;
use std::io;
use std::path::Path;

use crate::course::staff_file;
use crate::course::syllabus::Syllabus;
use crate::sources;
use crate::starter::student_files::embedded_files;
use crate::starter::{self, Files, Release};
use crate::system::files::write_source;

/// File names and contents. Empty unless this is a release build.
static EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/embedded.rs"));

/// The tree that `cargo lab new` writes.
pub fn tree(syllabus: Syllabus) -> io::Result<Files> {
    starter::tree(&course()?, syllabus, None).map_err(io::Error::other)
}

/// The sources of this command, with the labs that it embeds.
pub fn package() -> io::Result<Files> {
    starter::package(&course()?).map_err(io::Error::other)
}

/// The release of the staff from whose package or clone this program was built, if any.
pub fn release() -> io::Result<Option<Release>> {
    Release::of(&course()?).map_err(io::Error::other)
}

fn course() -> io::Result<Files> {
    if !EMBEDDED.is_empty() {
        let mut files =
            EMBEDDED.iter().map(|(name, contents)| ((*name).to_owned(), (*contents).into())).collect();
        staff_file::load_embedded(&mut files)?;
        return Ok(files);
    }
    // In a program built by `cargo run` or `cargo test`, read the repository, which may have changed since
    // the build.
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let names = embedded_files(sources::names(&root)?);
    let files = names.into_iter().map(|name| Ok((name.clone(), fs::read(root.join(&name))?.into())));
    let mut files = files.collect::<io::Result<_>>()?;
    staff_file::load(&root, &mut files)?;
    Ok(files)
}

/// Writes files below a directory, which may already exist.
pub fn write(files: &Files, into: &Path) -> io::Result<()> {
    files.iter().try_for_each(|(name, contents)| write_source(&into.join(name), contents))
}
