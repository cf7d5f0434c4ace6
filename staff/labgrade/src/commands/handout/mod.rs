//! `labgrade handout`: writes the tree that students get.
//!
//! It is the course's workspace with the starter files of `staff/handout/` in place of the solution
//! ([`starter`](mod@starter)), and without the parts that only the course needs. The same commit gives the same bytes,
//! modes and times, so that a student's tree can be compared with the original.

mod registry_crate;
#[cfg(test)]
mod tests;

use std::env;
use std::fs::{self, File, FileTimes, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::{Duration, SystemTime};

use lab_core::course::labs::Lab;
use lab_core::course::published;
use lab_core::course::staff_file;
use lab_core::course::syllabus::Syllabus;
use lab_core::engine::workspace::Workspace;
use lab_core::starter::{self, Release, listed};

use crate::intake::code_similarity::KnownSolutions;
use crate::intake::course::{Course, student_part, without_git};
use crate::support::tree::Tree;

/// Writes the project that students get, without the solution
///
/// Takes the files that git tracks and replaces the solution by the starter files. Leaves out mutants, the
/// staff's documents and all files that are not known to be for students. All files get the time of the last
/// commit, or SOURCE_DATE_EPOCH.
///
/// With a course.toml at the top of the clone, project, package and image have only the labs that it releases,
/// and your own files. See docs/staff/course-in-an-hour.md.
///
/// Exit code: 0 if the project was written, 2 if not; then no partial project is left.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab handout --out ../my-raft
  cargo lab handout --out ../my-raft --lab 2          without the key/value service
  cargo lab handout --out ../my-labs --course 2026    MIT's present labs
  cargo lab handout --release 2                       releases lab 2 at the address in course.toml
  make check ONLY=handout                             see that it holds what it promises: some minutes")]
pub(crate) struct Args {
    /// A directory that does not exist yet or is empty
    #[arg(long, value_name = "DIR", required_unless_present = "release")]
    out: Option<PathBuf>,
    /// Add this lab, if any, to `released` in course.toml, and push the package to the `address` there
    #[arg(long, value_name = "LAB", exclusive = true)]
    release: Option<Option<String>>,
    /// The course whose labs the project has, by the year in which MIT taught it [default: as in course.toml, or
    /// 2023]
    #[arg(long, value_enum)]
    course: Option<Syllabus>,
    /// The number of the last lab in the project. In the default course, 2 leaves out the key/value service and
    /// the sharded store, and 3 only the sharded store [default: all labs]
    #[arg(long, value_name = "NUMBER")]
    lab: Option<u32>,
    /// Add the sources of `cargo lab`, so that students can install it from this project. Without a course.toml,
    /// it carries the labs of all courses
    #[arg(long, conflicts_with_all = ["lab", "course"])]
    with_command: bool,
    /// Add the sources of `cargo lab` and of the grader, for the grader's container image
    #[arg(long, conflicts_with_all = ["lab", "course", "with_command"])]
    with_grader: bool,
    /// Write the sources of `cargo lab`, with the labs that it embeds, as one crate for `cargo publish`
    #[arg(long, conflicts_with_all = ["lab", "course", "with_command", "with_grader"])]
    as_crate: bool,
    /// The web page of the crate's repository, in whose releases `cargo binstall` looks for the prebuilt command
    #[arg(long, value_name = "URL", requires = "as_crate", value_parser = web_address)]
    repository: Option<String>,
}

/// Runs `labgrade handout`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let root = Workspace::find()?.root().canonicalize()?;
    let Some(shown) = &args.out else {
        let package = || starter::package(&read(&root)?.files).map_err(io::Error::other);
        return published::release(&root, args.release.clone().flatten().as_deref(), package);
    };
    let course = read(&root)?;
    let release = Release::of(&course.files).map_err(io::Error::other)?;
    let syllabus = syllabus(args, release.as_ref()).map_err(io::Error::other)?;
    let out = place(shown, &root)?;
    if args.as_crate {
        let package = starter::package(&course.files).map_err(io::Error::other)?;
        let files = registry_crate::of(&package, args.repository.as_deref())?;
        write(&Tree { files }, &root, &out, time(&root)?)?;
        println!("The crate is in {}.", shown.display());
        return Ok(ExitCode::SUCCESS);
    }
    let tree = match args.with_command {
        true => starter::package(&course.files),
        false if args.with_grader => starter::for_grader(&course.files),
        false => starter::tree(&course.files, syllabus, args.lab),
    };
    let tree = tree.map_err(io::Error::other)?;
    let mut tree = Tree { files: tree };
    if args.with_grader {
        let solutions = KnownSolutions::of(&Course::of(&root, course), &student_part(&tree))?;
        tree.files.insert(KnownSolutions::FILE.into(), serde_json::to_vec(&solutions)?.into());
    }
    write(&tree, &root, &out, time(&root)?)?;
    let out = shown.display();
    let labs = release.as_ref().map_or_else(|| syllabus.labs().collect(), |it| it.labs.clone());
    let first = labs.iter().find(|lab| lab.is_graded()).or(labs.first()).copied().map_or("", Lab::name);
    if release.is_some() {
        println!("course.toml releases {} of course {syllabus}.", listed(labs));
    }
    println!("A project to work in is in {out}; there, `cargo lab run {first}` is the first goal.");
    if args.with_command {
        println!(
            "`cargo install --locked --path {out}/lab` installs `cargo lab`, or `cargo install --locked \
             --git ADDRESS raft-labs` from a repository of it."
        );
    }
    Ok(ExitCode::SUCCESS)
}

/// `cargo binstall` downloads only through HTTPS, and appends a path to this address.
fn web_address(text: &str) -> Result<String, &'static str> {
    let address = text.trim_end_matches('/').trim_end_matches(".git");
    match address.strip_prefix("https://") {
        Some(rest) if !rest.is_empty() && !rest.contains(['@', ' ']) => Ok(address.to_owned()),
        _ => Err("it takes an address such as https://example.org/owner/raft-labs, without a login"),
    }
}

/// The files of the clone, as the staff's file wants them.
fn read(root: &Path) -> io::Result<Tree> {
    let mut course = Tree::tracked(root).or_else(|_| without_git(root))?;
    staff_file::load(root, &mut course.files)?;
    Ok(course)
}

/// The course of the tree. Returns an error if the options contradict it or the staff's file.
fn syllabus(args: &Args, release: Option<&Release>) -> Result<Syllabus, String> {
    let syllabus = args.course.or(release.map(|it| it.course)).unwrap_or(Syllabus::DEFAULT);
    if release.is_some_and(|it| it.course != syllabus || args.lab.is_some()) {
        return Err("course.toml chooses the course and its labs: leave out --course and --lab".into());
    }
    let numbers = starter::last_labs(syllabus);
    if let Some(last) = args.lab.filter(|last| !numbers.contains(last)) {
        let numbers = Vec::from_iter(numbers.iter().map(u32::to_string)).join(", ");
        return Err(format!("--lab {last}: course {syllabus} has the labs {numbers}"));
    }
    Ok(syllabus)
}

/// The absolute path of the new tree. Returns an error if a tree cannot be made there.
fn place(out: &Path, root: &Path) -> io::Result<PathBuf> {
    let refused = |why: &str| io::Error::other(format!("--out {:?} {why}", out.display().to_string()));
    let Some(name) = out.file_name() else {
        return Err(refused("names no directory: give one that does not exist yet, as in ../my-raft"));
    };
    match fs::read_dir(out).map(|mut entries| entries.next().is_some()) {
        Ok(true) => return Err(refused("is not empty")),
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(refused("is no directory")),
        _ => {}
    }
    let parent = out.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // If the directory does not exist yet, check the nearest one above that does.
    let there = parent.ancestors().find(|it| it.exists()).unwrap_or(Path::new("."));
    if there.canonicalize()?.starts_with(root) {
        return Err(refused("is inside this repository, whose own tests would find it"));
    }
    fs::create_dir_all(parent).map_err(|error| refused(&format!("cannot be made: {error}")))?;
    let parent = parent.canonicalize()?;
    Ok(parent.join(name))
}

fn time(root: &Path) -> io::Result<SystemTime> {
    let given = env::var("SOURCE_DATE_EPOCH").ok();
    let committed = || {
        let said = Command::new("git").args(["log", "-1", "--format=%ct"]).current_dir(root).output().ok()?;
        said.status.success().then(|| String::from_utf8_lossy(&said.stdout).into_owned())
    };
    // Without git there is no common time, so use the first day of 2020.
    let seconds = given.or_else(committed).unwrap_or_else(|| "1577836800".into());
    let seconds = seconds.trim().parse().map_err(|_| {
        io::Error::other(format!(
            "SOURCE_DATE_EPOCH={seconds:?}: it takes seconds since 1970, a whole number"
        ))
    })?;
    Ok(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))
}

/// Writes a tree to a temporary directory and then renames it. Files that are executable under `root` stay
/// executable.
fn write(tree: &Tree, root: &Path, out: &Path, time: SystemTime) -> io::Result<()> {
    let parent = out.parent().unwrap_or(Path::new("/"));
    let draft = tempfile::Builder::new().prefix(".handout").tempdir_in(parent)?;
    for (name, contents) in &tree.files {
        let path = draft.path().join(name);
        fs::create_dir_all(path.parent().unwrap_or(draft.path()))?;
        fs::write(&path, contents)?;
        let executable =
            fs::metadata(root.join(name)).is_ok_and(|file| file.permissions().mode() & 0o100 != 0);
        fs::set_permissions(&path, Permissions::from_mode(if executable { 0o755 } else { 0o644 }))?;
        File::open(&path)?.set_times(FileTimes::new().set_modified(time))?;
    }
    fs::set_permissions(draft.path(), Permissions::from_mode(0o755))?;
    // A rename replaces an empty directory.
    fs::rename(draft.path(), out)?;
    // The temporary directory has become the tree, so do not delete it.
    let _ = draft.keep();
    Ok(())
}

#[cfg(test)]
mod writing {
    use super::*;

    #[test]
    fn the_tree_needs_an_empty_directory_outside_the_repository() {
        let directory = tempfile::tempdir().unwrap();
        let at = directory.path().canonicalize().unwrap();
        fs::create_dir_all(at.join("repository/raft")).unwrap();
        fs::create_dir(at.join("empty")).unwrap();
        fs::write(at.join("file"), "").unwrap();
        let placed =
            |name: &str| place(&at.join(name), &at.join("repository")).map_err(|error| error.to_string());
        assert_eq!(placed("new"), Ok(at.join("new")));
        assert_eq!(placed("empty"), Ok(at.join("empty")));
        assert_eq!(placed("a/b/new"), Ok(at.join("a/b/new")), "with the directories above it");
        assert!(at.join("a/b").is_dir());
        for (name, why) in [
            ("file", "is no directory"),
            ("repository", "is not empty"),
            ("repository/new", "is inside this repository"),
            ("repository/a/b/new", "is inside this repository"),
            ("file/a/new", "is no directory"),
        ] {
            let error = placed(name).unwrap_err();
            assert!(error.contains(why), "{error}");
        }
        assert!(place(Path::new(""), &at).unwrap_err().to_string().contains("names no directory"));
    }

    #[test]
    fn a_repository_is_a_web_address_without_a_login() {
        for typed in ["https://host/o/r", "https://host/o/r/", "https://host/o/r.git"] {
            assert_eq!(web_address(typed).unwrap(), "https://host/o/r");
        }
        for typed in ["git@host:o/r.git", "http://host/o/r", "https://token@host/o/r", "https://", "o/r"] {
            assert!(web_address(typed).is_err(), "{typed}");
        }
    }

    /// The exact contents, modes and times of all files.
    fn shape(root: &Path) -> Vec<(String, Vec<u8>, u32, SystemTime)> {
        let files = Tree::of_directory(root).unwrap().files;
        let of = |(name, contents): (String, std::sync::Arc<[u8]>)| {
            let file = fs::metadata(root.join(&name)).unwrap();
            (name, contents.to_vec(), file.permissions().mode(), file.modified().unwrap())
        };
        files.into_iter().map(of).collect()
    }

    #[test]
    fn trees_are_reproducible() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().join("course");
        fs::create_dir(&root).unwrap();
        fs::write(root.join("run"), "").unwrap();
        fs::set_permissions(root.join("run"), Permissions::from_mode(0o777)).unwrap();
        let tree = crate::support::tree::tree(&[("run", "x"), ("a/b", "y")]);
        let time = SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000_000);
        let outs = ["one", "two"].map(|name| directory.path().join(name));
        fs::create_dir(&outs[1]).unwrap();
        outs.iter().for_each(|out| write(&tree, &root, out, time).unwrap());
        let [one, two] = outs.each_ref().map(|out| shape(out));
        assert_eq!(one, two);
        let modes: Vec<_> =
            one.iter().map(|(name, _, mode, at)| (name.as_str(), mode & 0o777, *at)).collect();
        assert_eq!(modes, [("a/b", 0o644, time), ("run", 0o755, time)]);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 3, "no draft is left");
    }
}
