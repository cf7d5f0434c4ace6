//! `cargo lab new`: writes a tree to work in, as a git repository with a first commit.

use std::fs;
use std::io;
use std::path::{Path, PathBuf, absolute};
use std::process::ExitCode;

use lab_core::course::syllabus::Syllabus;
use lab_core::course::{compiler, embedded};
use lab_core::engine::workspace::tree_around;
use lab_core::starter::allow_list::TOOLCHAIN;
use lab_core::system::files::resolved;
use lab_core::system::git;
use lab_core::version;

/// Makes a new project to work in, as a git repository
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab new my-raft                  Raft and the services on it, as MIT taught them in 2023
  cargo lab new my-labs --course 2026    MIT's present labs, from MapReduce to shards")]
pub(crate) struct Args {
    /// A directory that does not exist yet or is empty
    directory: PathBuf,
    /// The course whose labs the project has, by the year in which MIT taught it [default: your staff's, or
    /// 2023]
    #[arg(long, value_enum)]
    course: Option<Syllabus>,
}

/// Runs `cargo lab new`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let shown = args.directory.display().to_string();
    let out = place(&args.directory)?;
    let release = embedded::release()?;
    let course = args.course.or(release.as_ref().map(|it| it.course)).unwrap_or(Syllabus::DEFAULT);
    let files = embedded::tree(course)?;
    let failed =
        |error: io::Error| io::Error::new(error.kind(), format!("{shown:?} cannot be created: {error}"));
    let parent = out.parent().unwrap_or(&out);
    // The nearest directory above that exists already. Git can only look for a repository from there.
    let there = out.ancestors().skip(1).find(|it| it.exists()).unwrap_or(parent);
    let others = git::repository_around(if out.exists() { &out } else { there });
    fs::create_dir_all(parent).map_err(failed)?;
    // Write the tree to a temporary directory and then move it, so that a failure leaves no partial tree.
    // Keep an existing empty directory, because a shell may be in it.
    let draft = tempfile::Builder::new()
        .prefix(".lab-new-")
        .tempdir_in(if out.exists() { &out } else { parent })
        .map_err(failed)?;
    let tree = draft.path().join("tree");
    embedded::write(&files, &tree).map_err(failed)?;
    // The simulation depends on the code that the compiler generates, so a newer one might miss races. The file is not
    // one of the course's: an update keeps it, and with it the runs of the student's seeds.
    if !files.contains_key(TOOLCHAIN) && compiler::note_if_newer(&compiler::installed(there)).is_some() {
        let reason = "The newest compiler with which these labs were tested.";
        fs::write(tree.join(TOOLCHAIN), compiler::toolchain_file(compiler::TESTED, reason))
            .map_err(failed)?;
    }
    let version = version::phrase(files.get(version::FILE));
    let commit = match &others {
        Some(repository) => {
            Err(format!("it is inside the git repository {}, so commit it there", repository.display()))
        }
        None => git::first_commit(&tree, &format!("Begin the Raft labs, {version}")).map_err(|error| {
            format!("it is not a git repository yet ({error}): `git init` there makes it one")
        }),
    };
    put(&tree, &out).map_err(failed)?;
    println!("The labs are in {shown}{}. Next:\n", if commit.is_ok() { ", with a first commit" } else { "" });
    if args.directory != Path::new(".") {
        println!("  cd {}", quoted(&shown));
    }
    if release.is_some_and(|it| it.address.is_some()) {
        println!("  cargo lab update      # now and later: fetches the labs that your staff have released");
    }
    println!("  cargo lab watch       # leads you step by step, beginning with lab 0: docs/lab-0.md");
    println!("  cargo lab doctor      # checks this machine, if anything does not work");
    if let Err(why) = commit {
        eprintln!("\nnote: {why}");
    }
    Ok(ExitCode::SUCCESS)
}

/// The absolute path of the new tree. Returns an error if a tree cannot be made there.
fn place(directory: &Path) -> io::Result<PathBuf> {
    let refused = |why: &str| io::Error::other(format!("{:?} {why}", directory.display().to_string()));
    let out = absolute(directory).map_err(|_| refused("is not the name of a directory: try my-raft"))?;
    let out = resolved(&out);
    match fs::read_dir(&out).map(|mut entries| entries.next().is_some()) {
        Ok(true) if lab_core::engine::workspace::has_lab(&out) => {
            return Err(refused("is already a project of the labs: run `cargo lab update` in it"));
        }
        Ok(true) => return Err(refused("is not empty: choose another name")),
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            return Err(refused(&format!("cannot be the new directory: {error}")));
        }
        _ => {}
    }
    if let Some(tree) = tree_around(&out) {
        return Err(refused(&format!(
            "is inside a project of the labs, {}: choose a place outside of it",
            tree.display()
        )));
    }
    Ok(out)
}

/// Moves the finished tree to its place: a directory that does not exist, or that contains only the draft.
fn put(tree: &Path, out: &Path) -> io::Result<()> {
    if !out.exists() {
        return fs::rename(tree, out);
    }
    for entry in fs::read_dir(tree)? {
        let entry = entry?;
        fs::rename(entry.path(), out.join(entry.file_name()))?;
    }
    Ok(())
}

/// Quotes a name for a shell if necessary.
fn quoted(name: &str) -> String {
    let plain = |c: char| c.is_alphanumeric() || "/\\.:_-+~".contains(c);
    if name.chars().all(plain) { name.to_owned() } else { format!("'{}'", name.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_can_be_pasted_into_a_shell() {
        assert_eq!(
            ["a/my-raft", "筏", "my raft", "it's"].map(quoted),
            ["a/my-raft", "筏", "'my raft'", r"'it'\''s'"]
        );
    }
}
