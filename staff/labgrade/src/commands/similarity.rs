//! `labgrade similarity` lays out a class for JPlag and Dolos, which find renamed and reordered copies.
//!
//! JPlag takes a directory for each submission. Dolos takes each file for a submission, so a student's files
//! are joined into one. Both leave out what they find in the starter files.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use fs_err as fs;

use super::options::{INCOMPLETE, find_course, read_policy};
use crate::class::roster::submissions::submissions;
use crate::class::roster::table::Table;
use crate::intake::course::Course;
use crate::intake::submission::{self, Unread, packages};
use crate::support::private;
use crate::support::text::{error_in, first_line, printable};
use crate::support::tree::Tree;

/// Lays out a class for JPlag and Dolos, which find copied code
///
/// Takes the sources of the graded labs from each submission, as the grader does, and runs none of them. Adds
/// the starter files as the base code, and the course's solution as one more submission. Prints the command of
/// each detector.
///
/// Exit code: 0 if every submission with code was laid out, 2 if nothing was written, 3 if some are missing.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab similarity submissions --labs 2A,2B --out ../copies
  cargo lab similarity submissions --policy course/policy.toml --variants --out ../copies")]
pub(crate) struct Args {
    /// A directory with one directory, archive or file for each submission
    #[arg(value_name = "DIR")]
    class: PathBuf,
    /// A directory that does not exist yet or is empty. It will hold the solution: keep it private
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Compare only the crates of these labs
    #[arg(long, value_name = "LABS", value_delimiter = ',')]
    labs: Vec<String>,
    /// The grading policy, for its labs [default: all labs of the default course]
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Also add the course's other solutions, from staff/solutions, unless they are patches of another
    #[arg(long)]
    variants: bool,
    /// The course's workspace [default: the one around the current directory]
    #[arg(long, value_name = "DIR", env = "LABGRADE_COURSE")]
    course: Option<PathBuf>,
}

/// Runs `labgrade similarity`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let course = Course::open(&find_course(args.course.as_deref())?)?;
    let policy = read_policy(&course.root, args.policy.as_deref(), &args.labs)?;
    let graded = Vec::from_iter(packages(&policy).iter().map(|it| format!("{}/", it.directory())));
    let compared = |mut tree: Tree| {
        tree.files.retain(|name, _| graded.iter().any(|directory| name.starts_with(directory)));
        tree
    };
    let class = submissions(&args.class, &args.out, |_| false)?;
    // The layout takes the directory's place, and a shell in it would stay in the old one.
    if args.out.canonicalize()? == std::env::current_dir()? {
        return Err(io::Error::other("--out must not be the current directory"));
    }
    if fs::read_dir(&args.out)?.next().is_some() {
        return Err(error_in(&args.out, "it is not empty: choose another directory for --out"));
    }
    let (mut trees, mut is_complete) = (BTreeMap::new(), true);
    for (name, from) in &class {
        let why = match submission::read(from, &course, &policy)? {
            (Ok(taken), _) => {
                trees.insert(name.clone(), ("student", compared(taken.files)));
                continue;
            }
            (Err(Unread(why)), true) => why,
            (Err(_), _) => {
                println!("{}", printable(&format!("{name} is left out: it has no code")));
                continue;
            }
        };
        is_complete = false;
        println!("{}", printable(&format!("{name} is left out: {}", first_line(&why))));
    }
    trees.retain(|_, (_, tree)| !tree.files.is_empty());
    let students = trees.len();
    if students == 0 {
        return Err(io::Error::other("no submission has code of these labs"));
    }
    for (mut name, tree) in solutions(&course, args.variants)? {
        while trees.contains_key(&name) {
            name.push('+');
        }
        trees.insert(name, ("course", compared(tree)));
    }
    // A variant of another lab has nothing of its own here.
    let solution = compared(course.solution());
    trees.retain(|name, (label, tree)| {
        *label == "student" || !name.contains("variant") || tree.files != solution.files
    });
    write(&layout(&compared(course.given()), &trees)?, &args.out)?;
    let (out, solutions) = (args.out.display(), trees.len() - students);
    println!(
        "{out} has the code of {students} of {} submissions; solutions of the course: {solutions}.",
        class.len()
    );
    println!("Run one of these there:\n\n  {JPLAG}\n  {DOLOS}");
    Ok(if is_complete { ExitCode::SUCCESS } else { ExitCode::from(INCOMPLETE) })
}

const JPLAG: &str = "java -jar jplag.jar -l rust -bc jplag/starter jplag/submissions";
const DOLOS: &str = "dolos run -l rust --ignore dolos/starter.rs -f web dolos/info.csv";

/// The course's solutions by name. An image has none.
fn solutions(course: &Course, with_variants: bool) -> io::Result<Vec<(String, Tree)>> {
    if !course.has_solution() {
        return Ok(Vec::new());
    }
    let variants = if with_variants { course.variants()? } else { Vec::new() };
    // The patches are so close to their base that their pairs would hide those of the students.
    let is_whole = |name: &str| {
        ["staff/solutions", "staff/mutants/correct"]
            .iter()
            .any(|place| course.root.join(place).join(name).is_dir())
    };
    let variants = variants.into_iter().filter(|(name, ..)| is_whole(name));
    let variants = variants.map(|(name, tree, _)| (format!("course-variant-{name}"), tree));
    Ok([("course-solution".to_owned(), course.solution())].into_iter().chain(variants).collect())
}

/// The files for both detectors. `trees` has each submission with its label.
fn layout(starter: &Tree, trees: &BTreeMap<String, (&str, Tree)>) -> io::Result<Tree> {
    let mut all = Tree::default();
    let mut add = |name: &str, tree: &Tree| {
        let mut joined = Vec::new();
        for (file, text) in &tree.files {
            all.files.insert(format!("jplag/{name}/{file}"), text.clone());
            joined.extend([format!("// {file:?}\n").as_bytes(), text, b"\n"].concat());
        }
        all.files.insert(format!("dolos/{name}.rs"), joined.into());
    };
    add("starter", starter);
    let mut rows = vec![vec!["filename".to_owned(), "label".to_owned()]];
    for (name, (label, tree)) in trees {
        add(&format!("submissions/{name}"), tree);
        rows.push(vec![format!("submissions/{name}.rs"), (*label).to_owned()]);
    }
    all.files.insert("dolos/info.csv".into(), Table::from(rows).to_upload()?.as_bytes().into());
    Ok(all)
}

/// Writes the files into a temporary directory, which then replaces the empty one at `out`.
fn write(tree: &Tree, out: &Path) -> io::Result<()> {
    let out = out.canonicalize()?;
    let draft = tempfile::Builder::new().prefix(".similarity").tempdir_in(out.parent().unwrap_or(&out))?;
    private::create_results(draft.path())?;
    for (name, text) in &tree.files {
        private::write(&draft.path().join(name), text)?;
    }
    fs::rename(draft.path(), &out)?;
    let _ = draft.keep();
    Ok(())
}
