//! Grades a realistic class: correct solutions, mutants and starter files, packed in the ways people use,
//! and files that are not solutions. One command grades it and is interrupted twice. Afterwards every row
//! must exist, and every correct solution must have full marks. This builds the labs' real suites for each
//! submission: `make check ONLY=class N=40`. Add `ALL_OF=2A,2B` for all tests of these labs.

use std::collections::BTreeMap;
use std::env;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

mod packing;

use lab_core::course::labs::Package;
use lab_core::course::syllabus::Syllabus;
use labgrade_shared::records;
use labgrade_shared::tree::{Scratch, Tree};
use packing::{Files, packings, zip};

/// The expected result of a submission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Worth {
    FullMarks,
    /// Any result, because so few runs may miss a mutant.
    Anything,
    Nothing,
    /// No verdict, and so no zero either.
    Unread,
}

fn root() -> PathBuf {
    env::var_os("COURSE").map_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."), PathBuf::from)
}

fn is_handed_in(package: Package) -> bool {
    package.is_graded() && Syllabus::DEFAULT.has(package)
}

/// The files in the students' directories below a directory.
fn student_files(below: &Path) -> Files {
    let mut files = Files::new();
    let graded = Package::all().filter(|package| is_handed_in(*package));
    let directories = graded.map(|package| below.join(package.sources())).filter(|path| path.exists());
    for path in directories.flat_map(walkdir::WalkDir::new).map(|entry| entry.unwrap().into_path()) {
        if !path.is_dir() {
            let name = path.strip_prefix(below).unwrap().to_string_lossy().into_owned();
            files.push((name, fs::read(&path).unwrap()));
        }
    }
    assert!(!files.is_empty(), "{}", below.display());
    files
}

fn lay(files: &[(impl AsRef<str>, impl AsRef<[u8]>)], at: &Path) {
    for (name, bytes) in files {
        lab_core::system::files::write_whole(&at.join(name.as_ref()), bytes).unwrap();
    }
}

/// A mutant or a correct variant that changes lines of our solution.
struct Record {
    name: String,
    text: String,
}

impl Record {
    /// Whether it is for our solution, and changes only labs that are handed in.
    fn is_of_course(&self) -> bool {
        let changes = |package: Package| self.text.contains(&format!("\nIn: {}/", package.sources()));
        !self.name.contains('@') && Package::all().all(|package| is_handed_in(package) || !changes(package))
    }

    /// The solution with these changes.
    fn applied(&self) -> Files {
        let place = tempfile::tempdir().unwrap();
        lay(&student_files(&root()), place.path());
        let mut tree = Tree::of_directory(place.path()).unwrap();
        let patch = records::parse_one(&self.text).and_then(|record| record.diff(&tree));
        patch.and_then(|patch| tree.apply(&patch)).expect(&self.name);
        Scratch::open(place.path()).unwrap().hold(&tree).unwrap();
        student_files(place.path())
    }
}

/// The files with this extension in a directory of the course, sorted by name.
fn files_in(directory: &str, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(root().join(directory)).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = entries.filter(|path| path.extension() == Some(extension.as_ref())).collect();
    files.sort();
    files
}

fn correct_variants() -> Vec<Record> {
    let read = |path: &PathBuf| Record { name: stem(path), text: fs::read_to_string(path).unwrap() };
    files_in("staff/solutions", "txt").iter().map(read).filter(Record::is_of_course).collect()
}

/// The mutants of labs 2A to 3B, sorted by name.
fn mutants_of_labs() -> Vec<Record> {
    let mut bugs = Vec::new();
    for lab in ["2A", "2B", "2C", "2D", "3A", "3B"] {
        for file in files_in(&format!("staff/mutants/{lab}"), "records") {
            for record in fs::read_to_string(file).unwrap().split("Mutant: ").skip(1) {
                let (name, text) = record.split_once('\n').unwrap();
                bugs.push(Record { name: name.to_owned(), text: text.to_owned() });
            }
        }
    }
    bugs.retain(Record::is_of_course);
    bugs.sort_by(|a, b| a.name.cmp(&b.name));
    bugs
}

/// Hands in files as a directory, as a folder of Moodle, or as an archive. Returns the name of the submission.
fn hand_in(files: &Files, way: usize, student: &str, class: &Path) -> String {
    let mut files = files.clone();
    // No `mod` names this file.
    files.push(("raft/src/old_raft.rs".to_owned(), b"fn half_written( {".to_vec()));
    let packings = packings(&files);
    let (name, files) = match way % (packings.len() + 2) {
        0 => (student.to_owned(), files),
        1 => {
            let archives =
                [("my-raft.zip", zip(&files)), ("report.zip", zip(&[("report.txt", "It works.")]))];
            let files = archives.map(|(name, bytes)| (name.to_owned(), bytes));
            (format!("{student}_4711_assignsubmission_file_"), files.into())
        }
        way => {
            let (ending, bytes) = &packings[way - 2];
            let name = format!("{student}{ending}");
            fs::write(class.join(&name), bytes).unwrap();
            return name;
        }
    };
    lay(&files, &class.join(&name));
    name
}

/// Whether a correct variant gets full marks in these labs. A variant of lab 4 is correct in the others too.
fn passes(variant: &Record, labs: &[&str]) -> bool {
    let of = variant.text.lines().find_map(|line| line.strip_prefix("Labs: "));
    of.is_none_or(|of| of.contains('4') || labs.iter().all(|lab| of.contains(lab)))
}

fn make(class: &Path, size: usize, labs: &[&str]) -> BTreeMap<String, Worth> {
    let mut variants = correct_variants();
    variants.retain(|variant| passes(variant, labs));
    let correct: Vec<(String, Files)> = [("solution".to_owned(), student_files(&root()))]
        .into_iter()
        .chain(variants.iter().map(|variant| (variant.name.clone(), variant.applied())))
        .collect();
    let wrong = mutants_of_labs();
    let starter = student_files(&root().join("staff/handout"));
    let mut expected = BTreeMap::new();
    for place in 0..size {
        let student = |kind: &str| format!("student {place:02} {kind}");
        // Two thirds of the submissions are correct. The rest also includes files that are not solutions.
        let (name, worth) = match place {
            5 => (hand_in(&starter, place, &student("starter"), class), Worth::Nothing),
            8 => {
                fs::write(class.join("student 08.rar"), b"Rar!\x1a\x07\x01\0").unwrap();
                ("student 08.rar".to_owned(), Worth::Unread)
            }
            11 => {
                fs::write(class.join("student 11.pdf"), "%PDF-1.7").unwrap();
                ("student 11.pdf".to_owned(), Worth::Unread)
            }
            _ if place % 3 == 2 => {
                let bug = &wrong[place % wrong.len()];
                (hand_in(&bug.applied(), place, &student(&bug.name), class), Worth::Anything)
            }
            _ => {
                let (kind, files) = &correct[(place / 3 * 2 + place % 3) % correct.len()];
                (hand_in(files, place, &student(kind), class), Worth::FullMarks)
            }
        };
        expected.insert(name, worth);
    }
    expected
}

fn stem(path: &Path) -> String {
    path.file_stem().unwrap().to_string_lossy().into_owned()
}

#[test]
fn an_interrupted_class_is_graded_completely() {
    let size: usize = env::var("CLASS_SIZE").ok().and_then(|size| size.parse().ok()).unwrap_or(40);
    let place = tempfile::tempdir().unwrap();
    let class = place.path().join("class");
    fs::create_dir(&class).unwrap();
    let labs = env::var("CLASS_LABS").unwrap_or_default();
    let labs: Vec<&str> = labs.split(',').filter(|lab| !lab.is_empty()).collect();
    let expected = make(&class, size, &labs);
    assert_eq!(expected.len(), size);
    let tests = if labs.is_empty() {
        "labs = [\"2A\"]\nonly = [\"initial_election_2A\"]".to_owned()
    } else {
        format!("labs = {labs:?}")
    };
    let policy = format!(
        "assignment = \"a class\"\n{tests}\n[seeds]\npublished = {{ first = 1, count = 1 }}\nderived = 0\n\
         [limits]\nbuild_s = 3000\n"
    );
    fs::write(place.path().join("policy.toml"), policy).unwrap();
    let batch = || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_labgrade"));
        command.args(["batch", "class", "--policy", "policy.toml", "--out", "results"]);
        // A container image has its own course, which is already prepared.
        if env::var_os("LABGRADE_COURSE").is_none() {
            command.arg("--course").arg(root());
        }
        command.args(env::var_os("WORK").iter().flat_map(|work| ["--work".as_ref(), work.as_os_str()]));
        command.current_dir(place.path()).stderr(Stdio::piped());
        command
    };
    let table = || fs::read_to_string(place.path().join("results/class.csv")).unwrap();
    // Interrupt the command after the first new submission, twice. The finished submissions must be in the
    // table.
    for interruption in 1..=2 {
        let mut running = batch().spawn().unwrap();
        let mut lines = BufReader::new(running.stderr.take().unwrap()).lines().map_while(Result::ok);
        let new = lines.by_ref().inspect(|line| println!("{line}")).find(|line| {
            expected.keys().any(|name| line.starts_with(name.as_str())) && !line.ends_with("(as before)")
        });
        assert!(new.is_some(), "it ended by itself");
        let pid = rustix::process::Pid::from_child(&running);
        rustix::process::kill_process(pid, rustix::process::Signal::INT).unwrap();
        // Read the output to the end, because a program fails if it writes to a closed pipe.
        lines.for_each(|line| println!("{line}"));
        assert_eq!(running.wait().unwrap().code(), Some(130));
        let rows = table();
        let done = rows.lines().skip(1).filter(|row| !row.contains(",missing,")).count();
        println!("interrupted: {done} of {} rows are done", rows.lines().count() - 1);
        assert!(done >= interruption && rows.lines().count() == size + 1, "{rows}");
    }
    let status = batch().stderr(Stdio::inherit()).status().unwrap();
    let rows = table();
    println!("{rows}");
    let unread = expected.values().any(|worth| *worth == Worth::Unread);
    assert_eq!(status.code(), Some(if unread { 3 } else { 0 }));
    assert_eq!(rows.lines().count(), size + 1);
    let mut wrong = Vec::new();
    for (name, worth) in &expected {
        let row = rows.lines().find(|row| row.starts_with(&format!("{name},"))).unwrap_or("no row");
        let fields: Vec<&str> = row.split(',').collect();
        let right = match worth {
            Worth::FullMarks => fields[1] == "graded" && fields[2] == fields[3] && fields[2] != "0",
            Worth::Anything => fields[1] == "graded",
            Worth::Nothing => matches!(fields[1], "graded" | "refused") && fields[2] == "0",
            Worth::Unread => fields[1] == "unfinished",
        };
        if !right {
            wrong.push(format!("{worth:?}: {row}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
