//! Submissions in every packing and layout, and hostile archives.

use std::io::Cursor;
use std::os::unix::fs::symlink;
use std::path::Path;

use lab_core::grading::submission::{DEPTH_MAX, FILES_MAX, TEXT_MAX};
use lab_core::system::files::write_whole;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::*;
use crate::support::packing::{packings, tar, zip};
use crate::support::tree::tree;

const ENTRY: &str = "raft/src/lib.rs";
const GOOD: [(&str, &str); 3] =
    [("raft/src/lib.rs", "mod a;"), ("raft/src/a/mod.rs", ""), ("kvraft/src/lib.rs", "//")];
const TAKEN: [&str; 3] = ["kvraft/src/lib.rs", "raft/src/a/mod.rs", "raft/src/lib.rs"];

fn put(root: &Path, name: &str, text: impl AsRef<[u8]>) {
    write_whole(&root.join(name), text).unwrap();
}

fn directory(files: &[(&str, &str)]) -> tempfile::TempDir {
    let place = tempfile::tempdir().unwrap();
    files.iter().for_each(|(name, text)| put(place.path(), name, text));
    place
}

fn starter() -> Tree {
    let files = ["raft/src/lib.rs", "raft/src/messages.rs", "raft/src/raft.rs", "kvraft/src/lib.rs"];
    tree(&files.map(|name| (name, "starter")))
}

/// Locates the files for an assignment of Raft.
fn locate(found: &[SubmittedFile], trees: &[Tree], starter: &Tree) -> Result<Submission, Refusal> {
    super::locate(found, Given { trees, starter, graded: &[Package::named("raft").unwrap()] })
}

fn at(path: &Path) -> Result<Submission, Refusal> {
    locate(&unpack::read(&SubmissionSource::at(path).parts)?, &[], &starter())
}

/// The result for a single file with these bytes.
fn file(name: &str, bytes: &[u8]) -> Result<Submission, Refusal> {
    let place = tempfile::tempdir().unwrap();
    put(place.path(), name, bytes);
    at(&place.path().join(name))
}

fn zipped(bytes: Vec<u8>) -> Result<Submission, Refusal> {
    file("x.zip", &bytes)
}

fn names(submission: &Submission) -> Vec<&str> {
    submission.files.keys().map(String::as_str).collect()
}

#[test]
fn a_lab_without_raft_is_found_however_it_is_packed() {
    const DIR: &str = "labs-2026/mapreduce/src";
    let starter = ["lib.rs", "worker.rs"].map(|name| (format!("{DIR}/{name}"), b"starter"[..].into()));
    let (starter, graded) = (Tree { files: starter.into() }, [Package::named("mapreduce").unwrap()]);
    let taken = |files: &[(&str, &str)]| {
        let place = directory(files);
        let found = unpack::read(&SubmissionSource::at(place.path()).parts)?;
        super::locate(&found, Given { trees: &[], starter: &starter, graded: &graded })
    };
    let [lib, worker] = ["lib.rs", "worker.rs"].map(|name| format!("{DIR}/{name}"));
    for above in [DIR, "amy/labs-2026/mapreduce/src", "mapreduce/src", "amy/mapreduce/src", "src"] {
        let files =
            taken(&[(&format!("{above}/lib.rs"), "a"), (&format!("{above}/worker.rs"), "b")]).unwrap().files;
        assert_eq!(
            (files.len(), &files[&lib][..], &files[&worker][..]),
            (2, &b"a"[..], &b"b"[..]),
            "{above}"
        );
    }
    let files = taken(&[("worker (1).rs", "b")]).unwrap().files;
    assert_eq!((&files[&lib][..], &files[&worker][..]), (&b"starter"[..], &b"b"[..]));
    let refusal = taken(&[("notes.rs", "")]).unwrap_err();
    assert!(refusal.text("2026".parse().unwrap()).starts_with("raft/src/lib.rs or labs-2026/"), "{refusal}");
    assert!(!refusal.to_string().contains("labs-2026"), "{refusal}");
}

#[test]
fn only_the_students_rust_files_are_taken() {
    let mut files = GOOD.to_vec();
    files.extend([
        ("raft/tests/suite.rs", "fn main() {}"),
        ("raft/Cargo.toml", "[package]"),
        ("raft/build.rs", ""),
        (".cargo/config.toml", ""),
        ("raft/src/notes.txt", ""),
        ("harness/labtest/src/lib.rs", ""),
        ("target/debug/huge", ""),
        ("README.md", "the starter's"),
    ]);
    let course =
        [("raft/tests/suite.rs", "[package]"), ("raft/Cargo.toml", "[package]"), ("README.md", "ours")];
    let course = [tree(&course), tree(&[("README.md", "the starter's")])];
    let place = directory(&files);
    let packed = directory(&[]);
    put(packed.path(), "x.zip", zip(&files));
    for path in [place.path().to_owned(), packed.path().join("x.zip")] {
        let submission =
            locate(&unpack::read(&SubmissionSource::at(&path).parts).unwrap(), &course, &starter()).unwrap();
        assert_eq!(names(&submission), TAKEN);
        let ignored = submission.notes.iter().filter_map(|note| note.split(' ').next());
        let mut ignored: Vec<_> = ignored.collect();
        ignored.sort();
        assert_eq!(ignored, [".cargo/config.toml", "raft/build.rs", "raft/tests/suite.rs"]);
    }
}

#[test]
fn every_packing_gives_the_same_files() {
    let mut archives = packings(&GOOD);
    // A tar archive in the format from before 1988, with one file under two names.
    let mut writer = tar::Builder::new(Vec::new());
    for (name, text) in GOOD.iter().filter(|(name, _)| !name.ends_with("mod.rs")) {
        let mut header = tar::Header::new_old();
        header.set_size(text.len() as u64);
        writer.append_data(&mut header, name, text.as_bytes()).unwrap();
    }
    let mut header = tar::Header::new_old();
    header.set_entry_type(tar::EntryType::Link);
    header.set_size(0);
    writer.append_link(&mut header, "raft/src/a/mod.rs", "kvraft/src/lib.rs").unwrap();
    archives.push(("-old.tar", writer.into_inner().unwrap()));
    for (ending, bytes) in archives {
        let taken =
            file(&format!("x{ending}"), &bytes).unwrap_or_else(|refusal| panic!("{ending}: {refusal}"));
        assert_eq!(names(&taken), TAKEN, "{ending}");
        assert_eq!(&taken.files[ENTRY][..], b"mod a;", "{ending}");
        assert_eq!(taken.notes, [""; 0], "{ending}");
    }
}

/// Archivers in Japan and China may write names in a code page in which `\` is half of a character.
#[test]
fn names_in_other_code_pages_are_accepted() {
    for other in [&b"\x95\x5c.txt"[..], b"\xd7\xf7\xd2\xb5.txt"] {
        let mut bytes = zip(&[GOOD[0], GOOD[1], GOOD[2], (&"x".repeat(other.len()), "")]);
        let placeholder = "x".repeat(other.len()).into_bytes();
        for at in 0..bytes.len() - other.len() {
            if bytes[at..at + other.len()] == placeholder[..] {
                bytes[at..at + other.len()].copy_from_slice(other);
            }
        }
        assert_eq!(names(&zipped(bytes).unwrap()), TAKEN);
    }
}

#[test]
fn the_archive_with_the_sources_is_found_among_others() {
    let place = directory(&[("submission_metadata.json", "{}")]);
    put(place.path(), "mine.ZIP", zip(&GOOD));
    put(place.path(), "report.zip", zip(&[("", ""); 0]));
    put(place.path(), "broken.zip", "PK\x03\x04 and no more");
    assert_eq!(names(&at(place.path()).unwrap()), TAKEN);
    // An identical copy is no problem, but a different one is.
    put(place.path(), "again.zip", zip(&GOOD));
    assert_eq!(names(&at(place.path()).unwrap()), TAKEN);
    put(place.path(), "older.zip", zip(&[(ENTRY, "older")]));
    let refusal = at(place.path()).unwrap_err();
    assert!(
        refusal.to_string().contains("again.zip/raft/src/lib.rs and older.zip/raft/src/lib.rs"),
        "{refusal}"
    );
    // Unpacked files take precedence over archives.
    GOOD.iter().for_each(|(name, text)| put(place.path(), name, text));
    let taken = at(place.path()).unwrap();
    assert_eq!(names(&taken), TAKEN);
    assert!(taken.notes[0].ends_with("the copy outside of that archive counts"), "{:?}", taken.notes);
}

#[test]
fn a_file_without_its_directory_is_completed() {
    let taken = file("raft.rs", b"theirs").unwrap();
    assert_eq!(names(&taken), ["raft/src/lib.rs", "raft/src/messages.rs", "raft/src/raft.rs"]);
    assert_eq!(&taken.files["raft/src/raft.rs"][..], b"theirs");
    let note = "raft.rs was taken for raft/src/raft.rs; raft/src/lib.rs is the starter's; \
        raft/src/messages.rs is the starter's";
    assert_eq!(taken.notes, [note]);
    // A name as a course system changes it.
    assert_eq!(file("amy_12345_raft-2.rs", b"theirs").unwrap().files, taken.files);
    // If a student packs `src` itself, it is complete.
    let taken = zipped(zip(&[("src/lib.rs", "mine"), ("src/raft.rs", ""), ("src/log.rs", "")])).unwrap();
    assert_eq!(names(&taken), ["raft/src/lib.rs", "raft/src/log.rs", "raft/src/raft.rs"]);
    // All files are in one directory.
    let flat = [("raft.rs", "1"), ("messages.rs", "2"), ("server.rs", "3"), ("clerk.rs", "4")];
    let taken = zipped(zip(&flat)).unwrap();
    let expected = [
        ("kvraft/src/clerk.rs", "4"),
        ("kvraft/src/lib.rs", "starter"),
        ("kvraft/src/server.rs", "3"),
        ("raft/src/lib.rs", "starter"),
        ("raft/src/messages.rs", "2"),
        ("raft/src/raft.rs", "1"),
    ];
    assert_eq!(taken.files, tree(&expected).files);
    assert_eq!(zipped(zip(&[("kvraft/src/lib.rs", "")])).unwrap_err(), Refusal::NoEntry);
    assert_eq!(zipped(zip(&[("README", "")])).unwrap_err(), Refusal::NoEntry);
}

/// Regression test: correct work got a zero because a system had changed the file's name.
#[test]
fn changed_names_are_restored() {
    for (lib, raft) in [
        ("lib.rs.txt", "raft.rs.txt"),
        ("lib-2.rs", "raft-1.rs"),
        ("lib (1).rs", "raft (12).rs"),
        ("LIB.RS.TXT", "RAFT.RS"),
        ("lib.rs", "raft-0f8fad5b-d9cb-469f-a165-70867728950e.rs"),
        ("lib-1.rs.txt", "raft.rs"),
    ] {
        let taken = zipped(zip(&[(lib, "1"), (raft, "2"), ("notes.txt", "")])).unwrap();
        assert_eq!(&taken.files[ENTRY][..], b"1", "{lib}");
        assert_eq!(&taken.files["raft/src/raft.rs"][..], b"2", "{lib}");
    }
    let note = &file("raft.rs.txt", b"theirs").unwrap().notes[0];
    assert_eq!(note, "raft.rs.txt was taken for raft.rs");
    // An old copy beside the file is ignored.
    let taken = zipped(zip(&[GOOD[0], GOOD[1], GOOD[2], ("raft/src/lib (1).rs", "older")])).unwrap();
    assert_eq!(&taken.files[ENTRY][..], b"mod a;");
    assert!(
        taken.notes[0].starts_with("raft/src/lib (1).rs was ignored: there is also"),
        "{:?}",
        taken.notes
    );
    // Regression test: two renamed versions of one file were refused with a zero.
    let refusal = zipped(zip(&[("raft-1.rs", "1"), ("raft-2.rs", "2")])).unwrap_err();
    assert!(refusal.to_string().contains("raft-1.rs and raft-2.rs"), "{refusal}");
    // Other files beside the only Rust file do not matter.
    let taken = zipped(zip(&[("my raft/solution.rs", "theirs"), ("report.md", "")])).unwrap();
    assert_eq!(&taken.files["raft/src/raft.rs"][..], b"theirs");
    assert_eq!(taken.notes[0], "solution.rs, the only Rust file, was taken for raft.rs");
}

/// Regression test: lab 3 got a zero because its archive contained no `raft/src`.
#[test]
fn labs_may_be_in_archives_of_their_own() {
    let service = zip(&[GOOD[2]]);
    let two = [("raft.zip", zip(&GOOD[..2])), ("kvraft.zip", service.clone())];
    assert_eq!(names(&zipped(zip(&two)).unwrap()), TAKEN);
    // Regression test: with two different copies, or one in a deeper directory, lab 3 got a zero in silence.
    let other = zip(&[(GOOD[2].0, "another")]);
    let three = [two[0].clone(), two[1].clone(), ("old.zip", other)];
    let refusal = zipped(zip(&three)).unwrap_err();
    assert!(refusal.to_string().contains("and old.zip/kvraft/src/lib.rs"), "{refusal}");
    let old = [GOOD[0], GOOD[1], ("old/kvraft/src/lib.rs", "")];
    let taken = zipped(zip(&old)).unwrap();
    assert_eq!(names(&taken), TAKEN[1..]);
    assert_eq!(taken.notes, ["old/kvraft/src/lib.rs was ignored: it is not beside raft/src/lib.rs"]);
}

#[test]
fn only_code_that_was_read_can_get_a_zero() {
    let taken = |package: &str, files: &[(&str, &str)]| {
        let place = directory(files);
        let found = unpack::read(&SubmissionSource::at(place.path()).parts)?;
        let graded = [Package::named(package).unwrap()];
        take(&found, Given { trees: &[], starter: &starter(), graded: &graded }).map(|taken| taken.files)
    };
    let link = taken("raft", &[("link.html", "<a href='https://example.org'>")]).err().unwrap();
    assert!(link.to_string().ends_with("an archive with raft/src"), "{link}");
    assert!(taken("kvraft", &GOOD[..2]).is_err());
    let large = " ".repeat(TEXT_MAX as usize + 1);
    assert!(taken("raft", &[(ENTRY, &large)]).is_err());
    // The files of a later lab are not read.
    let later = taken("raft", &[GOOD[0], GOOD[1], ("kvraft/src/lib.rs", &large)]).unwrap();
    assert_eq!(Vec::from_iter(later.files.keys()), TAKEN[1..]);
    let loose = [("lib.rs", "mod raft;"), ("raft-2.rs", "mod peers;"), ("peers.rs", "")];
    assert!(taken("raft", &loose).unwrap().files.contains_key("raft/src/raft/peers.rs"));
    assert!(taken("raft", &loose[..2]).is_err());
}

#[test]
fn lab_0_is_found_without_any_other_lab() {
    let (starter, graded) = (tree(&[("ping/src/lib.rs", "starter")]), [Package::named("ping").unwrap()]);
    for name in ["amy/ping/src/lib.rs", "lib.rs"] {
        let place = directory(&[(name, "//")]);
        let found = unpack::read(&SubmissionSource::at(place.path()).parts).unwrap();
        let taken = take(&found, Given { trees: &[], starter: &starter, graded: &graded }).unwrap();
        assert_eq!(&taken.files.files["ping/src/lib.rs"][..], b"//", "{name}");
    }
}

#[test]
fn code_that_may_not_have_been_read_leaves_a_doubt() {
    let doubts = |files: &[(&str, &[u8])]| {
        let place = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, bytes)| put(place.path(), name, bytes));
        let found = unpack::read(&SubmissionSource::at(place.path()).parts).unwrap();
        let graded = ["raft", "kvraft"].map(|name| Package::named(name).unwrap());
        let taken = take(&found, Given { trees: &[], starter: &starter(), graded: &graded }).unwrap();
        String::from_iter(
            taken.doubts.iter().map(|doubt| format!("{}: {}\n", doubt.package.name(), doubt.why)),
        )
    };
    let (lib, raft) = ((ENTRY, &b"mod raft;"[..]), ("raft/src/raft.rs", &b"//"[..]));
    let unused =
        [("raft/src/old.rs", &b"\xff"[..]), ("raft/src/messages.rs", b""), ("kvraft/tests/a.rs", b"")];
    assert_eq!(doubts(&[&[lib, raft][..], &unused].concat()), "");
    let loose = [("lib.rs", lib.1), ("raft.rs", raft.1), ("my_log.rs", b"//")];
    assert_eq!(doubts(&loose[..2]), "");
    for (files, start) in [
        (&[lib, raft, ("lab3.zip", b"PK\x03\x04 cut off")][..], "raft: lab3.zip: "),
        (&[lib, (raft.0, b"\xff\xfe/\0/\0")], "raft: raft/src/raft.rs is not a text"),
        (&[lib, (raft.0, b"")], "raft: raft/src/raft.rs is empty"),
        (&[lib, raft, ("kvraft/src/server.rs", b"//")], "kvraft: kvraft/src/server.rs was not used"),
        (&loose, "raft: my_log.rs was not used"),
        (&[loose[0], ("raft.rs", b"starter"), ("raft.txt", b"//")], "raft: raft.txt was not used"),
    ] {
        let doubts = doubts(files);
        assert!(doubts.starts_with(start) && doubts.contains("kvraft: "), "{doubts}");
    }
}

#[test]
fn files_of_two_labs_with_the_same_name_are_not_read() {
    let files = [("raft.rs", ""), ("lib.rs", "mod server;"), ("server.rs", ""), ("lib-1.rs", "mod raft;")];
    let refusal = zipped(zip(&files)).unwrap_err();
    assert!(refusal.to_string().starts_with("lib-1.rs: files of"), "{refusal}");
}

#[test]
fn several_files_are_one_submission() {
    let place = directory(&[("1", "theirs"), ("2", "mod raft;"), ("3/onlinetext.html", "Hello"), ("4", "")]);
    let part = |at: &str, called: &str| unpack::SubmittedPart {
        path: place.path().join(at),
        called: called.to_owned(),
    };
    let read = |parts: &[unpack::SubmittedPart]| locate(&unpack::read(parts)?, &[], &starter());
    let parts = [part("1", "raft-1.rs"), part("2", "lib.rs"), part("3", "3"), part("4", "mine.zip")];
    let taken = read(&parts).unwrap();
    assert_eq!(names(&taken), ["raft/src/lib.rs", "raft/src/raft.rs"]);
    assert_eq!(&taken.files["raft/src/raft.rs"][..], b"theirs");
    let refusal = read(&[part("1", "raft.rs"), part("2", "raft.rs")]).unwrap_err();
    assert!(refusal.to_string().ends_with("called raft.rs"), "{refusal}");
    // The empty archive may have contained the code.
    assert!(read(&parts[2..]).is_err());
    assert_eq!(read(&parts[2..3]).unwrap_err(), Refusal::NoEntry);
    let found = |parts: &[unpack::SubmittedPart]| unpack::read(parts).unwrap();
    assert!(
        has_code(&found(&parts[..1])) && has_code(&found(&parts[2..])) && !has_code(&found(&parts[2..3]))
    );
}

#[test]
fn the_outer_of_two_roots_counts() {
    let two = [("a/raft/src/lib.rs", "1"), ("b/raft/src/lib.rs", "2")];
    let refusal = zipped(zip(&two)).unwrap_err();
    assert!(refusal.to_string().contains("a/raft/src/lib.rs and b/raft"), "{refusal}");
    let taken = zipped(zip(&[&two[..], &GOOD].concat())).unwrap();
    assert_eq!(names(&taken), TAKEN);
}

#[test]
fn names_that_lead_out_of_an_archive_are_refused() {
    for name in ["../raft/src/lib.rs", "raft/src/../../x.rs", "/raft/src/a.rs", "..\\raft\\a.rs", "C:/a.rs"] {
        let refused = zipped(zip(&[GOOD[0], (name, "")])).unwrap_err();
        assert_eq!(refused, Refusal::Traversal(name.replace('\\', "/")));
    }
}

#[test]
fn links_are_refused() {
    let secret = directory(&[("secret.rs", "const KEY: u8 = 1;"), ("src/lib.rs", "")]);
    let place = directory(&GOOD);
    // A lock file that an editor creates while a file is open.
    symlink("amy@laptop.77", place.path().join("raft/src/.#lib.rs")).unwrap();
    assert_eq!(names(&at(place.path()).unwrap()), TAKEN);
    symlink(secret.path().join("secret.rs"), place.path().join("raft/src/b.rs")).unwrap();
    assert_eq!(at(place.path()).unwrap_err(), Refusal::NotAFile("raft/src/b.rs".into()));
    let place = directory(&[("kvraft/src/lib.rs", "")]);
    symlink(secret.path(), place.path().join("raft")).unwrap();
    assert_eq!(at(place.path()).unwrap_err(), Refusal::NotAFile("raft".into()));
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    writer.start_file(ENTRY, SimpleFileOptions::default()).unwrap();
    writer.add_symlink("raft/src/b.rs", "/etc/passwd", SimpleFileOptions::default()).unwrap();
    let refused = zipped(writer.finish().unwrap().into_inner()).unwrap_err();
    assert_eq!(refused, Refusal::NotAFile("raft/src/b.rs".into()));
    let mut writer = tar(&GOOD);
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(tar::EntryType::Symlink);
    header.set_size(0);
    writer.append_link(&mut header, "raft/src/b.rs", "/etc/passwd").unwrap();
    let refused = file("x.tar", &writer.into_inner().unwrap()).unwrap_err();
    assert_eq!(refused, Refusal::NotAFile("raft/src/b.rs".into()));
}

#[test]
fn duplicate_names_are_refused() {
    // The library cannot write such an archive, so write two names of equal length and then make them the
    // same.
    let text = zip(&[GOOD[0], ("raft/src/x.rs", "1"), ("raft/src/y.rs", "2")]);
    let mut bytes = text.clone();
    for at in 0..text.len() - 13 {
        if &text[at..at + 13] == b"raft/src/y.rs" {
            bytes[at..at + 13].copy_from_slice(b"raft/src/x.rs");
        }
    }
    assert_eq!(zipped(bytes).unwrap_err(), Refusal::Twice("raft/src/x.rs".into()));
    let written_otherwise = zip(&[GOOD[0], ("raft/src/x.rs", "1"), ("raft\\src\\x.rs", "2")]);
    assert_eq!(zipped(written_otherwise).unwrap_err(), Refusal::Twice("raft/src/x.rs".into()));
    // If a student packs a directory and a part of it, some files are there twice.
    let twice = [&GOOD[..], &GOOD[..1]].concat();
    assert_eq!(names(&file("x.tar", &tar(&twice).into_inner().unwrap()).unwrap()), TAKEN);
}

#[test]
fn archive_bombs_are_refused() {
    let big = " ".repeat(TEXT_MAX as usize + 1);
    let bytes = zip(&[GOOD[0], ("raft/src/b.rs", &big)]);
    assert!(bytes.len() < 10_000);
    assert_eq!(zipped(bytes.clone()).unwrap_err(), Refusal::LargeFile("raft/src/b.rs".into()));
    // The same archive with a wrong, small size in both of its directories.
    let mut lying = bytes;
    let size = (TEXT_MAX as u32 + 1).to_le_bytes();
    let places: Vec<_> = lying.windows(4).enumerate().filter(|(_, four)| *four == size).collect();
    let places: Vec<_> = places.into_iter().map(|(at, _)| at).collect();
    assert!(places.len() >= 2);
    places.iter().for_each(|at| lying[*at..at + 4].copy_from_slice(&9_u32.to_le_bytes()));
    let why = "raft/src/b.rs: File is larger than its declared uncompressed size";
    assert_eq!(zipped(lying).unwrap_err(), Refusal::Unread(why.into()));
    // The size of ignored files does not matter.
    assert!(zipped(zip(&[GOOD[0], ("movie.mp4", &big)])).is_ok());
}

#[test]
fn numbers_and_sizes_are_limited() {
    let many: Vec<_> = (0..=FILES_MAX).map(|n| format!("raft/src/f{n}.rs")).collect();
    let mut files = vec![GOOD[0]];
    files.extend(many.iter().map(|name| (name.as_str(), "")));
    assert_eq!(zipped(zip(&files)).unwrap_err(), Refusal::ManyFiles);
    assert_eq!(at(directory(&files).path()).unwrap_err(), Refusal::ManyFiles);
    let large = "x".repeat(TEXT_MAX as usize);
    let files: Vec<_> = many.iter().take(9).map(|name| (name.as_str(), large.as_str())).collect();
    let files: Vec<_> = [GOOD[0]].into_iter().chain(files).collect();
    assert_eq!(zipped(zip(&files)).unwrap_err(), Refusal::LargeTotal);
    let deep = format!("raft/src/{}x.rs", "d/".repeat(DEPTH_MAX));
    assert_eq!(zipped(zip(&[GOOD[0], (&deep, "")])).unwrap_err(), Refusal::Deep(deep.clone()));
    assert!(matches!(at(directory(&[GOOD[0], (&deep, "")]).path()), Err(Refusal::Deep(_))));
}

#[test]
fn unreadable_archives_are_named_and_never_a_zero() {
    let good = zip(&GOOD);
    for (bytes, why) in [
        (&b"Rar!\x1a\x07\x01\0"[..], "this is a RAR archive"),
        (b"PK\x03\x04 nothing", "the ZIP archive is damaged"),
        (b"\x1f\x8b nothing", "the archive is damaged"),
        (b"7z\xbc\xaf\x27\x1c nothing", "the 7z archive is damaged"),
        (b"", "the file is empty"),
        (&zip(&[("", ""); 0]), "there is no file in it"),
    ] {
        let refusal = file("x", bytes).unwrap_err();
        assert!(refusal.to_string().contains(why), "{refusal}");
    }
    for cut in 4..good.len() {
        let refusal = zipped(good[..cut].to_vec()).unwrap_err();
        assert!(!matches!(refusal, Refusal::Unreadable(_)), "cut at {cut}: {refusal}");
    }
    assert_eq!(file("essay.pdf", b"%PDF").unwrap_err(), Refusal::NoEntry);
    let missing = at(Path::new("/no/such/place")).unwrap_err();
    assert!(missing.to_string().contains("/no/such/place"), "{missing}");
}

/// Cargo does not compile a file that no `mod` names, so such a file may have another encoding.
#[test]
fn files_in_other_encodings_fail_only_if_compiled() {
    let place = directory(&GOOD);
    put(place.path(), "raft/src/old.rs", b"// \xd7\xf7\xd2\xb5");
    let taken = at(place.path()).unwrap();
    let old = std::str::from_utf8(&taken.files["raft/src/old.rs"]).unwrap();
    assert_eq!(old, "compile_error!(\"raft/src/old.rs: not a text in UTF-8; save it as one\");\n");
}
