//! Writes the files of a grade or a class into a folder that the staff may write into too.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use clap::ValueEnum as _;

use super::formats::{self, Format};
use super::results::{Results, State};
use super::text::{naming, printable};
use crate::files::{digest, write_whole};

/// The file with a digest of each file as the grader wrote it. Earlier releases left none.
const WRITTEN: &str = ".written.json";

pub(super) struct Folder<'a> {
    path: &'a Path,
    written: BTreeMap<String, String>,
}

/// Writes these formats into `out`, and renews the others that are there. Each file is replaced atomically.
pub(crate) fn write(results: &Results, formats: &[Format], out: &Path) -> io::Result<()> {
    write_as(results, formats, out, "")
}

/// Like [`write()`], with `prefix` before the name of each file.
pub(super) fn write_as(results: &Results, formats: &[Format], out: &Path, prefix: &str) -> io::Result<()> {
    let (mut folder, mut all) = (Folder::open(out), Vec::new());
    let is_of_earlier_release = folder.written.is_empty() && out.join("grade.json").exists();
    for (format, name) in folder.formats(prefix)?.into_iter().filter(|(it, _)| !formats.contains(it)) {
        if is_of_earlier_release || folder.written.contains_key(&name) {
            // Without a digest, the file counts as edited.
            folder.written.entry(name).or_default();
            all.push(format);
        } else if results.state != State::Unfinished {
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

/// Copies the files that are no format of a grade, such as the staff's notes. Returns the formats, which the caller
/// must write anew: those of earlier releases contain secret seeds.
pub(super) fn copy_others(from: &Path, to: &Path) -> io::Result<Vec<Format>> {
    if from.canonicalize().ok() == to.canonicalize().ok() {
        return Ok(Vec::new());
    }
    let (source, mut target) = (Folder::open(from), Folder::open(to));
    let (formats, names): (_, Vec<_>) = source.formats("")?.into_iter().unzip();
    for name in source.names()? {
        if names.contains(&name) {
            if source.is_edited(&name) {
                source.tell(&name, "was edited. The merged file is written without these edits");
            }
        } else if name != WRITTEN && !is_page(&name, "") && !name.ends_with(".stale") {
            target.written.entry(name.clone()).or_default();
            target.put(&name, fs::read(from.join(&name))?)?;
        }
    }
    Ok(formats)
}

/// Removes a grade's files, and its folder if nothing else is in it.
pub(super) fn remove(path: &Path, prefix: &str) -> io::Result<()> {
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
    number.is_some_and(|it| it.parse::<u8>().is_ok())
}

impl Folder<'_> {
    pub(super) fn open(path: &Path) -> Folder<'_> {
        let written = fs::read(path.join(WRITTEN)).ok().and_then(|it| serde_json::from_slice(&it).ok());
        Folder { path, written: written.unwrap_or_default() }
    }

    /// Writes a file. If the staff have edited it, theirs stays until the contents change, and is then renamed.
    pub(super) fn put(&mut self, name: &str, contents: impl AsRef<[u8]>) -> io::Result<()> {
        let new = digest([contents.as_ref()]);
        if self.is_edited(name) && self.digest_of(name).as_ref() != Some(&new) {
            // The grader reads grade.json again, so an edit there would contradict the other files.
            if self.written[name] == new && name != "grade.json" {
                self.tell(name, "was edited, and stays as it is");
                return Ok(());
            }
            self.set_aside(name)?;
        }
        write_whole(&self.path.join(name), contents)?;
        self.written.insert(name.to_owned(), new);
        write_whole(&self.path.join(WRITTEN), serde_json::to_string(&self.written)?)
    }

    /// The names of the files in it.
    pub(super) fn names(&self) -> io::Result<Vec<String>> {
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

    fn set_aside(&self, name: &str) -> io::Result<()> {
        let mut names = (1..u32::MAX).map(|nth| format!("{name}.{nth}.stale"));
        let free = names.find(|it| !self.path.join(it).exists()).expect("no folder has so many files");
        fs::rename(self.path.join(name), self.path.join(&free)).map_err(|error| naming(self.path, error))?;
        self.tell(name, &format!("was stale, but may contain your edits: it is kept as {free}"));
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
