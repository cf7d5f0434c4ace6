//! Reads a submission in any packing into a list of files.
//!
//! If a course system has exported several files for one student, they count as one directory.
//!
//! An archive counts as a directory, even inside a course system's folder or another archive. Its kind is
//! recognised by its first bytes, not by its name. Nothing is ever written to a path from an archive. Texts
//! are read into memory, within limits, and of all other files only the names are kept.
//!
//! An archive may be an attack on the program that reads it. So the grader reads it in a separate process
//! ([`read_apart`]) with limited CPU time, memory and files. If that process ends early, only this submission
//! is unreadable.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, BufReader, Cursor, Read, Seek, SeekFrom};
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Stdio};

use lab_core::grading::submission::{Content, DEPTH_MAX, Refusal, SKIPPED};
use lab_core::starter::student_files::student_dirs;
use nix::sys::resource::Resource;
use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize};
use sevenz_rust2::{ArchiveReader, Password};
use walkdir::WalkDir;
use zip::ZipArchive;

use crate::support::process::{set_limit, this_program};

/// The maximum number of files, without those in [`SKIPPED`] directories.
const FILES_MAX: usize = 100_000;
/// The maximum size of all texts together, in bytes. One such limit applies to directories with the names of
/// the students' directories, and another to all other texts.
const TEXTS_MAX: usize = 64 << 20;
/// The maximum number of archives inside each other.
const NESTED_MAX: usize = 3;
/// Limits for the process that reads: CPU time in seconds, memory in bytes, and the size of a temporary file
/// in bytes.
const CPU_MAX: u64 = 300;
const MEMORY_MAX: u64 = 4 << 30;
const FILE_MAX: u64 = 8 << 30;
/// File name endings of archives.
pub(crate) const ARCHIVES: [&str; 10] = ["zip", "tar", "gz", "tgz", "xz", "txz", "bz2", "tbz2", "7z", "rar"];
/// The number of bytes from which the kind of a file is recognised.
const HEAD: usize = 512;

/// A file in a submission, or another entry in its place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SubmittedFile {
    /// The path from the root of the submission, with `/` as the separator. Archives are parts of it too.
    pub(crate) name: String,
    /// The number of archives around the file, without the outermost.
    pub(super) nested: usize,
    pub(crate) is: Content,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SubmissionSource {
    /// The name under which the results are stored.
    pub(crate) name: String,
    /// Directories, archives and files.
    pub(crate) parts: Vec<SubmittedPart>,
    /// The time of the last commit, in a clone.
    pub(crate) committed: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SubmittedPart {
    pub(crate) path: PathBuf,
    /// The student's own name for the file.
    pub(crate) called: String,
}

/// Read one submission for the grader; not for use by hand
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[arg(required = true)]
    from: Vec<PathBuf>,
    /// The student's own name for each of the files
    #[arg(long)]
    called: Vec<String>,
}

impl SubmissionSource {
    /// A submission that consists of one file or directory.
    pub(crate) fn at(path: &Path) -> SubmissionSource {
        let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
        let parts = vec![SubmittedPart { path: path.to_owned(), called: name.clone() }];
        SubmissionSource { name, parts, committed: None }
    }
}

/// Runs `labgrade unpack`: prints the files, or the reason why they cannot be read, as JSON.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    for (resource, limit) in [
        (Resource::RLIMIT_CPU, CPU_MAX),
        (Resource::RLIMIT_AS, MEMORY_MAX),
        (Resource::RLIMIT_FSIZE, FILE_MAX),
    ] {
        // The lower limit sends a signal that tells which limit was reached.
        set_limit(resource, limit, limit.saturating_add(5))?;
    }
    let parts = args.from.iter().cloned().zip(args.called.iter().cloned());
    let parts: Vec<_> = parts.map(|(path, called)| SubmittedPart { path, called }).collect();
    serde_json::to_writer(io::stdout().lock(), &read(&parts))?;
    Ok(ExitCode::SUCCESS)
}

/// Runs [`read`] in a separate process. Returns an error if the grader cannot start it or the process was
/// killed.
pub(super) fn read_apart(parts: &[SubmittedPart]) -> io::Result<Result<Vec<SubmittedFile>, Refusal>> {
    let mut program = this_program();
    program.arg("unpack").args(parts.iter().map(|part| format!("--called={}", part.called)));
    program.arg("--").args(parts.iter().map(|part| &part.path));
    let output = program.stdin(Stdio::null()).output()?;
    if output.status.signal() == Some(Signal::SIGKILL as i32) {
        // By Ctrl-C, or by a system that is short of memory.
        return Err(io::Error::other("the process that reads it was killed"));
    }
    Ok(serde_json::from_slice(&output.stdout).unwrap_or_else(|_| {
        let why = String::from_utf8_lossy(&output.stderr);
        let why = why.lines().find(|line| !line.trim().is_empty()).unwrap_or("without a word").trim();
        Err(Refusal::Unread(format!(
            "reading it failed, or took too much time or memory ({}: {why})",
            output.status
        )))
    }))
}

/// Reads all files in the parts of a submission, as if the parts were in one directory.
pub(crate) fn read(parts: &[SubmittedPart]) -> Result<Vec<SubmittedFile>, Refusal> {
    let mut all = Unpacked { files: Vec::new(), texts: [0; 2] };
    for part in parts {
        let unreadable = |error: io::Error| Refusal::Unreadable(format!("{}: {error}", part.path.display()));
        if fs::metadata(&part.path).map_err(unreadable)?.is_dir() {
            all.directory(&part.path)?;
            continue;
        }
        let mut file = File::open(&part.path).map_err(unreadable)?;
        if parts.len() > 1 {
            all.file(part.called.replace('/', "_"), 0, &mut file)?;
            continue;
        }
        let head = head_of(&mut file).map_err(unreadable)?;
        if head.is_empty() {
            return Err(Refusal::Unread(
                "the file is empty, perhaps because the upload was interrupted".into(),
            ));
        }
        file.rewind().map_err(unreadable)?;
        match Packing::of(&head) {
            None => all.plain(part.called.replace('/', "_"), 0, &mut file)?,
            Some(packing) => all.archive(packing, "", 0, file)?,
        }
    }
    if all.files.is_empty() {
        return Err(Refusal::Unread("there is no file in it".into()));
    }
    all.files.sort_by(|a, b| a.name.cmp(&b.name));
    if parts.len() > 1 {
        all.files.dedup();
        if let Some(twice) = all.files.windows(2).find(|two| two[0].name == two[1].name) {
            return Err(Refusal::Unread(format!("two different files are called {}", twice[0].name)));
        }
    }
    Ok(all.files)
}

/// The format of an archive or a compressed file, recognised by its first bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Packing {
    Zip,
    SevenZ,
    Tar,
    Gzip,
    Xz,
    Bzip2,
    /// A format that we recognise but cannot read.
    Other(&'static str),
}

impl Packing {
    fn of(head: &[u8]) -> Option<Packing> {
        let begins = [
            (&b"PK\x03\x04"[..], Packing::Zip),
            (b"PK\x05\x06", Packing::Zip),
            (b"7z\xbc\xaf\x27\x1c", Packing::SevenZ),
            (b"\x1f\x8b", Packing::Gzip),
            (b"\xfd7zXZ\0", Packing::Xz),
            (b"BZh", Packing::Bzip2),
            (b"Rar!\x1a\x07", Packing::Other("RAR")),
            (b"\x28\xb5\x2f\xfd", Packing::Other("Zstandard")),
        ];
        let known = begins.into_iter().find(|(begin, _)| head.starts_with(begin)).map(|(_, packing)| packing);
        known.or(is_tar(head).then_some(Packing::Tar))
    }
}

/// Whether this is the header of a tar archive. Older archives have no magic number, but each has a checksum.
fn is_tar(head: &[u8]) -> bool {
    let Ok(head) = head.try_into() else { return false };
    let mut header = tar::Header::new_old();
    *header.as_mut_bytes() = head;
    let sum = header.cksum().ok();
    header.set_cksum();
    sum.is_some() && sum == header.cksum().ok()
}

/// The first [`HEAD`] bytes, or the whole input if it is shorter.
fn head_of(from: &mut (impl Read + ?Sized)) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    from.take(HEAD as u64).read_to_end(&mut head)?;
    Ok(head)
}

/// The normalised path of a file in an archive, or `None` if no student wants to hand it in.
fn place_of(name: &str) -> Result<Option<String>, Refusal> {
    // Older archivers on Windows write backslashes, although the format requires `/`.
    let name = name.replace('\\', "/");
    let parts: Vec<&str> = name.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
    let drive = parts.first().is_some_and(|first| first.len() == 2 && first.ends_with(':'));
    if name.starts_with('/') || drive || parts.contains(&"..") || name.contains('\0') {
        return Err(Refusal::Traversal(name));
    }
    let src = parts.iter().position(|part| *part == "src").unwrap_or(parts.len());
    // A module may be called `target`, so only skip such directories above `src`. Also skip the files that
    // macOS adds, whose names may end in `.rs`.
    let skipped = parts[..src].iter().any(|part| SKIPPED.contains(part))
        || parts.iter().any(|part| part.starts_with("._"));
    if skipped || parts.is_empty() {
        return Ok(None);
    }
    if parts.len() > DEPTH_MAX {
        return Err(Refusal::Deep(name));
    }
    Ok(Some(parts.join("/")))
}

struct Unpacked {
    files: Vec<SubmittedFile>,
    /// The number of bytes in texts: first in directories with the names of the students' directories, then
    /// elsewhere.
    texts: [usize; 2],
}

impl Unpacked {
    fn add(&mut self, name: String, nested: usize, is: Content) -> Result<(), Refusal> {
        if self.files.len() >= FILES_MAX {
            return Err(Refusal::ManyEntries);
        }
        self.files.push(SubmittedFile { name, nested, is });
        Ok(())
    }

    fn directory(&mut self, root: &Path) -> Result<(), Refusal> {
        let mut entries = WalkDir::new(root).min_depth(1).into_iter();
        while let Some(entry) = entries.next() {
            let entry = entry.map_err(|error| Refusal::Unreadable(error.to_string()))?;
            let path = entry.path().strip_prefix(root).expect("the walk stays below its root");
            match (place_of(&path.to_string_lossy())?, entry.file_type()) {
                (None, kind) if kind.is_dir() => entries.skip_current_dir(),
                (Some(name), kind) if kind.is_file() => {
                    let mut file = fs_err::File::open(entry.path())
                        .map_err(|error| Refusal::Unreadable(error.to_string()))?;
                    self.file(name, 0, &mut file)?;
                }
                (Some(name), kind) if !kind.is_dir() => self.add(name, 0, Content::NotAFile)?,
                _ => {}
            }
        }
        Ok(())
    }

    /// Adds a file, or the contents of an archive.
    fn file(&mut self, name: String, nested: usize, from: &mut dyn Read) -> Result<(), Refusal> {
        let head = match head_of(from) {
            Ok(head) => head,
            Err(error) => return self.add(name, nested, Content::Unread(error.to_string())),
        };
        let is_archive = |ending: &str| name.to_lowercase().ends_with(&format!(".{ending}"));
        if head.is_empty() && ARCHIVES.iter().any(|ending| is_archive(ending)) {
            return self.add(name, nested, Content::Unread("it is empty".into()));
        }
        let mut whole = Cursor::new(&head).chain(from);
        let Some(packing) = Packing::of(&head) else { return self.plain(name, nested, &mut whole) };
        let read = if nested == NESTED_MAX {
            Err(Refusal::Unread("too many archives are nested in each other".into()))
        } else {
            match put_down(&mut whole) {
                Ok(file) => self.archive(packing, &format!("{name}/"), nested + 1, file),
                Err(error) => Err(Refusal::Unread(error.to_string())),
            }
        };
        match read {
            // The damaged archive may only be a report, so the rest still counts.
            Err(Refusal::Unread(why)) => self.add(name, nested, Content::Unread(why)),
            other => other,
        }
    }

    fn plain(&mut self, name: String, nested: usize, from: &mut dyn Read) -> Result<(), Refusal> {
        let text = match Content::read(from) {
            Content::Text(text) => text,
            other => return self.add(name, nested, other),
        };
        let is_student_file = student_dirs().any(|dir| name.contains(dir));
        let texts = &mut self.texts[usize::from(!is_student_file)];
        *texts += text.len();
        match *texts > TEXTS_MAX {
            true if is_student_file => Err(Refusal::LargeTotal),
            true => self.add(name, nested, Content::Large),
            false => self.add(name, nested, Content::Text(text)),
        }
    }

    /// Adds the contents of an archive. All paths start with `within`.
    fn archive(&mut self, packing: Packing, within: &str, nested: usize, file: File) -> Result<(), Refusal> {
        let mut file = BufReader::new(file);
        match packing {
            Packing::Zip => self.zip(within, nested, file),
            Packing::SevenZ => self.seven_z(within, nested, file),
            Packing::Tar => self.tar(within, nested, &mut file),
            Packing::Gzip => self.compressed(within, nested, &mut flate2::read::MultiGzDecoder::new(file)),
            Packing::Xz => self.compressed(within, nested, &mut lzma_rust2::XzReader::new(file, true)),
            Packing::Bzip2 => self.compressed(within, nested, &mut bzip2::read::MultiBzDecoder::new(file)),
            Packing::Other(kind) => Err(Refusal::Unread(format!(
                "this is a {kind} archive, which the grader does not read; a ZIP archive would do"
            ))),
        }
    }

    /// Adds a compressed file, which is usually an archive.
    fn compressed(&mut self, within: &str, nested: usize, from: &mut dyn Read) -> Result<(), Refusal> {
        let head =
            head_of(from).map_err(|error| Refusal::Unread(format!("the archive is damaged: {error}")))?;
        let is_tar = Packing::of(&head) == Some(Packing::Tar);
        let mut whole = Cursor::new(&head).chain(from);
        if is_tar {
            self.tar(within, nested, &mut whole)
        } else {
            self.plain(format!("{within}file"), nested, &mut whole)
        }
    }

    fn tar(&mut self, within: &str, nested: usize, from: &mut dyn Read) -> Result<(), Refusal> {
        let damaged = |error: io::Error| Refusal::Unread(format!("the archive is damaged: {error}"));
        let mut archive = tar::Archive::new(from);
        for entry in archive.entries().map_err(damaged)? {
            let mut entry = entry.map_err(damaged)?;
            let kind = entry.header().entry_type();
            if kind.is_dir() || kind.is_pax_global_extensions() {
                continue;
            }
            let Some(name) = place_of(&String::from_utf8_lossy(&entry.path_bytes()))? else { continue };
            let name = format!("{within}{name}");
            if kind.is_file() || kind.is_contiguous() || kind.is_gnu_sparse() {
                self.file(name, nested, &mut entry)?;
                continue;
            }
            // A file with two names is stored only once.
            let same = entry.link_name_bytes().filter(|_| kind.is_hard_link());
            let same = same.map(|same| place_of(&String::from_utf8_lossy(&same))).transpose()?.flatten();
            let same =
                same.and_then(|same| self.files.iter().find(|file| file.name == format!("{within}{same}")));
            self.add(name, nested, same.map_or(Content::NotAFile, |same| same.is.clone()))?;
        }
        Ok(())
    }

    fn seven_z(&mut self, within: &str, nested: usize, file: BufReader<File>) -> Result<(), Refusal> {
        let damaged = |error: sevenz_rust2::Error| {
            Refusal::Unread(format!("the 7z archive is damaged, encrypted, or packed in a rare way: {error}"))
        };
        let mut archive = ArchiveReader::new(file, Password::empty()).map_err(damaged)?;
        let mut refusal = None;
        let read = archive.for_each_entries(|entry, from| {
            // The upper half contains the file mode of Unix.
            let mode = entry.windows_attributes() >> 16;
            let is_file = matches!(mode & 0o170_000, 0 | 0o100_000);
            if !entry.is_directory() {
                let name = place_of(entry.name()).map(|name| name.map(|name| format!("{within}{name}")));
                let added = name.and_then(|name| match name {
                    None => Ok(()),
                    Some(name) if is_file => self.file(name, nested, from),
                    Some(name) => self.add(name, nested, Content::NotAFile),
                });
                refusal = added.err();
            }
            // Entries follow each other, so read this one to its end.
            io::copy(from, &mut io::sink())?;
            Ok(refusal.is_none())
        });
        refusal.map_or(read.map_err(damaged), Err)
    }

    fn zip(&mut self, within: &str, nested: usize, file: BufReader<File>) -> Result<(), Refusal> {
        let damaged = |why: &dyn Display| Refusal::Unread(format!("the ZIP archive is damaged: {why}"));
        let archive = ZipArchive::new(file).map_err(|error| damaged(&error))?;
        let start = archive.central_directory_start();
        let mut file = archive.into_inner();
        let names = central_names(&mut file, start).map_err(|error| damaged(&error))?;
        let mut seen = BTreeSet::new();
        if let Some(twice) = names.iter().find(|name| !seen.insert(*name)) {
            return Err(Refusal::Twice(String::from_utf8_lossy(twice).into_owned()));
        }
        let mut archive = ZipArchive::new(file).map_err(|error| damaged(&error))?;
        for place in 0..archive.len() {
            let entry = archive.by_index_raw(place).map_err(|error| damaged(&error))?;
            let Some(name) = place_of(&String::from_utf8_lossy(entry.name_raw()))? else { continue };
            if entry.is_dir() || entry.name_raw().ends_with(b"\\") {
                continue;
            }
            let name = format!("{within}{name}");
            // The kind of the file, if the archive contains it. 0o100000 is an ordinary file.
            let is_file = entry.unix_mode().is_none_or(|mode| matches!(mode & 0o170_000, 0 | 0o100_000));
            if entry.is_symlink() || !is_file {
                self.add(name, nested, Content::NotAFile)?;
                continue;
            }
            drop(entry);
            match archive.by_index(place) {
                Ok(mut entry) => self.file(name, nested, &mut entry)?,
                Err(error) => {
                    let why = format!("it is encrypted, or packed in a rare way: {error}");
                    self.add(name, nested, Content::Unread(why))?;
                }
            }
        }
        Ok(())
    }
}

/// Writes an archive to a temporary file, because some formats have their directory at the end and need
/// random access.
fn put_down(from: &mut impl Read) -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    io::copy(from, &mut file)?;
    file.rewind()?;
    Ok(file)
}

/// The names in the central directory of a ZIP archive, which begins at `start`. The library silently keeps
/// only the last of several equal names.
fn central_names(from: &mut BufReader<File>, start: u64) -> io::Result<Vec<Vec<u8>>> {
    from.seek(SeekFrom::Start(start))?;
    let mut names = Vec::new();
    loop {
        let mut header = [0; 46];
        // The end record follows the last entry, and may be shorter than a header.
        if from.read_exact(&mut header).is_err() || !header.starts_with(b"PK\x01\x02") {
            break;
        }
        let [name, extra, comment] =
            [28, 30, 32].map(|at| u64::from(u16::from_le_bytes([header[at], header[at + 1]])));
        let mut bytes = Vec::new();
        from.by_ref().take(name).read_to_end(&mut bytes)?;
        names.push(bytes);
        from.seek_relative((extra + comment) as i64)?;
    }
    Ok(names)
}
