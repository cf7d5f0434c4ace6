//! Writes the files of one grade into its folder.

use std::path::Path;
use std::{fs, io};

use super::formats::{self, Format};
use super::results::Results;
use crate::files::write_whole;

/// Writes all formats into `out`. Each file is replaced atomically.
pub(crate) fn write(results: &Results, formats: &[Format], out: &Path) -> io::Result<()> {
    write_as(results, formats, out, "")
}

/// Like [`write()`], with `prefix` before the name of each file.
pub(super) fn write_as(results: &Results, formats: &[Format], out: &Path, prefix: &str) -> io::Result<()> {
    let files = formats::files(results, formats, prefix)?;
    if formats.iter().any(|format| format.has_pages()) {
        remove_other_pages(out, prefix, &files)?;
    }
    files.iter().try_for_each(|(name, contents)| write_whole(&out.join(name), contents))
}

/// Removes the pages of an earlier grade, which would show failures that this one does not have.
fn remove_other_pages(out: &Path, prefix: &str, pages: &[(String, String)]) -> io::Result<()> {
    for entry in fs::read_dir(out).into_iter().flatten() {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let number = name
            .strip_prefix(prefix)
            .and_then(|it| it.strip_prefix("cause-")?.strip_suffix(".timeline.html"));
        if number.is_some_and(|it| it.parse::<u8>().is_ok()) && pages.iter().all(|(page, _)| *page != name) {
            fs::remove_file(out.join(name))?;
        }
    }
    Ok(())
}
