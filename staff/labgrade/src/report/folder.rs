//! Writes the files of a grade or a class into a folder that the staff may write into too.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use clap::ValueEnum as _;
use fs_err as fs;
use lab_core::system::files::digest;

use super::formats::{self, Format};
use crate::runs::results::{GradeState, Results};
use crate::support::private;
use crate::support::text::printable;

/// The file with a digest of each file as the grader wrote it. Earlier releases left none.
const WRITTEN: &str = ".written.json";
/// The ending of a file that was set aside.
const STALE: &str = ".stale";

pub(crate) struct Folder<'a> {
    path: &'a Path,
    written: BTreeMap<String, String>,
    /// Whether it has results but no digests, so that the staff's files cannot be told from the grader's.
    is_of_earlier_release: bool,
}

/// Writes these formats into `out`, and renews the others that are there. Each file is replaced atomically.
pub(crate) fn write(results: &Results, formats: &[Format], out: &Path) -> io::Result<()> {
    write_as(results, formats, out, "")
}

/// Like [`write()`], with `prefix` before the name of each file.
pub(crate) fn write_as(results: &Results, formats: &[Format], out: &Path, prefix: &str) -> io::Result<()> {
    let (mut folder, mut all) = (Folder::open(out), Vec::new());
    for (format, name) in folder.formats(prefix)?.into_iter().filter(|(it, _)| !formats.contains(it)) {
        if folder.is_of_earlier_release || folder.written.contains_key(&name) {
            // Without a digest, the file counts as edited.
            folder.written.entry(name).or_default();
            all.push(format);
        } else if results.state != GradeState::Unfinished {
            folder.tell(&name, "may be stale. It is not known as the grader's file, so it was not renewed");
        }
    }
    all.extend(formats);
    let files = formats::files(results, &all, prefix)?;
    if all.iter().any(|format| format.has_pages()) {
        folder.remove_other_pages(prefix, &files)?;
    }
    files.iter().try_for_each(|(name, contents)| folder.put(name, contents))
}

/// Writes the grade of the folder `from` into `to`, and copies the other files, such as the staff's notes. It
/// writes the formats anew, because those of earlier releases contain secret seeds.
pub(crate) fn merge(results: &Results, from: &Path, to: &Path) -> io::Result<()> {
    if from.canonicalize().ok() == to.canonicalize().ok() {
        return write(results, &[Format::Json], to);
    }
    let source = Folder::open(from);
    let (formats, names): (Vec<_>, Vec<_>) = source.formats("")?.into_iter().unzip();
    write(results, &formats, to)?;
    let mut target = Folder::open(to);
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if !from.join(&name).is_file() {
            source.tell(&name, "is not a file, and was not copied");
        } else if name == "grade.json" && source.is_edited(&name) {
            source.tell(&name, "was edited, which counts only until the next batch. Use --adjustments");
        } else if names.contains(&name) && source.is_edited(&name) {
            source.tell(&name, "was edited. The merged file is written without these edits");
        } else if !names.contains(&name) && name != WRITTEN && !is_page(&name, "") && !name.ends_with(STALE) {
            target.put(&name, fs::read(from.join(&name))?)?;
        }
    }
    Ok(())
}

/// Moves the stale files of the folders in `hand_back` below `out`. They may show a test that is now hidden.
pub(crate) fn withdraw_stale(hand_back: &Path, out: &Path) -> io::Result<()> {
    for entry in fs::read_dir(hand_back).into_iter().flatten() {
        let entry = entry?;
        let (from, to) = (entry.path(), out.join(format!("hand-back{STALE}")).join(entry.file_name()));
        let source = Folder::open(&from);
        for name in source.names()?.iter().filter(|name| name.ends_with(STALE)) {
            Folder::open(&to).put_beside(name, &fs::read(from.join(name))?)?;
            fs::remove_file(from.join(name))?;
            source.tell(name, &format!("is not for students, and was moved to {}", to.display()));
            // This fails if the folder has a report.
            let _ = fs::remove_dir(&from);
        }
    }
    Ok(())
}

/// Removes a grade's files, and its folder if nothing else is in it.
pub(crate) fn remove(path: &Path, prefix: &str) -> io::Result<()> {
    let folder = Folder::open(path);
    for (_, name) in folder.formats(prefix)? {
        match folder.written.contains_key(&name) && !folder.is_edited(&name) {
            true => fs::remove_file(path.join(name))?,
            false => folder.set_aside(&name)?,
        }
    }
    folder.remove_other_pages(prefix, &[])?;
    // These fail if there never was a grade, or if the staff have files here.
    let _ = (fs::remove_file(path.join(WRITTEN)), fs::remove_dir(path));
    Ok(())
}

fn is_page(name: &str, prefix: &str) -> bool {
    let number =
        name.strip_prefix(prefix).and_then(|it| it.strip_prefix("cause-")?.strip_suffix(".timeline.html"));
    number.is_some_and(|number| number.trim_end_matches("-test").parse::<u8>().is_ok())
}

impl Folder<'_> {
    pub(crate) fn open(path: &Path) -> Folder<'_> {
        let written = fs::read(path.join(WRITTEN)).ok().and_then(|it| serde_json::from_slice(&it).ok());
        let mut folder = Folder { path, written: written.unwrap_or_default(), is_of_earlier_release: false };
        let is_result =
            |name: &String| name.ends_with("grade.md") || name == "grade.json" || name == "class.csv";
        folder.is_of_earlier_release =
            folder.written.is_empty() && folder.names().iter().flatten().any(is_result);
        folder
    }

    /// Writes a file. If the staff have edited it, theirs stays until the contents change, and is then renamed.
    pub(crate) fn put(&mut self, name: &str, contents: impl AsRef<[u8]>) -> io::Result<()> {
        let new = digest([contents.as_ref()]);
        if !self.is_of_earlier_release {
            // A file without a digest is the staff's own.
            self.written.entry(name.to_owned()).or_default();
        }
        if self.is_edited(name) && self.digest_of(name).as_ref() != Some(&new) {
            // The grader reads grade.json again, so an edit there would contradict the other files.
            if self.written[name] == new && name != "grade.json" {
                self.tell(name, "was edited, and stays as it is");
                return Ok(());
            }
            self.set_aside(name)?;
        }
        private::write(&self.path.join(name), contents)?;
        self.written.insert(name.to_owned(), new);
        private::write(&self.path.join(WRITTEN), serde_json::to_string(&self.written)?)
    }

    /// Writes a file, and keeps an earlier one of that name.
    fn put_beside(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        if self.path.join(name).exists() {
            self.set_aside(name)?;
        }
        private::write(&self.path.join(name), contents)
    }

    /// The names of the files in it.
    pub(crate) fn names(&self) -> io::Result<Vec<String>> {
        let entries = fs::read_dir(self.path).into_iter().flatten().collect::<io::Result<Vec<_>>>()?;
        let files = entries.iter().filter(|it| it.file_type().is_ok_and(|it| it.is_file()));
        Ok(files.map(|it| it.file_name().to_string_lossy().into_owned()).collect())
    }

    /// The files in it that have the name of a format.
    fn formats(&self, prefix: &str) -> io::Result<Vec<(Format, String)>> {
        let mut found = Vec::new();
        for &format in Format::value_variants() {
            let files = formats::files(&Results::unfinished("", ""), &[format], prefix)?;
            found.extend(files.into_iter().map(|(name, _)| (format, name)));
        }
        found.retain(|(_, name)| self.path.join(name).is_file());
        Ok(found)
    }

    fn digest_of(&self, name: &str) -> Option<String> {
        Some(digest([&fs::read(self.path.join(name)).ok()?[..]]))
    }

    fn is_edited(&self, name: &str) -> bool {
        self.written.get(name).zip(self.digest_of(name)).is_some_and(|(then, now)| *then != now)
    }

    /// Renames a file that no longer agrees with the results, if it is there.
    pub(crate) fn retire(&self, name: &str) -> io::Result<()> {
        match self.rename_as_stale(name) {
            Ok(free) => self.tell(name, &format!("is out of date, and was renamed to {free}")),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Returns the new name.
    fn rename_as_stale(&self, name: &str) -> io::Result<String> {
        let mut names = (1..u32::MAX).map(|nth| format!("{name}.{nth}{STALE}"));
        let free = names.find(|it| !self.path.join(it).exists()).expect("no folder has so many files");
        fs::rename(self.path.join(name), self.path.join(&free))?;
        Ok(free)
    }

    fn set_aside(&self, name: &str) -> io::Result<()> {
        let free = self.rename_as_stale(name)?;
        let mut note = format!("was stale, but may contain your edits: it is kept as {free}");
        let has_digest = self.written.get(name).is_some_and(|digest| !digest.is_empty());
        if !has_digest && !name.ends_with(".csv") {
            note += ". If an earlier release wrote it, it may also show secret seeds, so do not hand it out";
        }
        self.tell(name, &note);
        Ok(())
    }

    fn tell(&self, name: &str, what: &str) {
        eprintln!("{}", printable(&format!("note: {} {what}", self.path.join(name).display())));
    }

    /// Removes the pages of an earlier grade, which would show failures that this one does not have.
    fn remove_other_pages(&self, prefix: &str, kept: &[(String, String)]) -> io::Result<()> {
        let is_other = |name: &&String| is_page(name, prefix) && kept.iter().all(|(it, _)| it != *name);
        self.names()?.iter().filter(is_other).try_for_each(|name| fs::remove_file(self.path.join(name)))
    }
}
