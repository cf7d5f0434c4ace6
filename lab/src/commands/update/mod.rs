//! `cargo lab update`: brings a tree to its staff's newest release, or else to the one that this program
//! embeds.
//!
//! It replaces, adds and removes the course's files. It never touches the students' own files, in `src` of the
//! labs' crates, and [keeps their edits](edits) of other files. When the tree changes its course, a lab that it loses
//! keeps its `src` if the student has worked there.

mod change;
mod edits;
mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead as _, IsTerminal as _, Write as _};
use std::path::Path;
use std::process::ExitCode;

use lab_core::course::labs::{Lab, Package};
use lab_core::course::syllabus::Syllabus;
use lab_core::course::{embedded, staff_file};
use lab_core::engine::workspace::Workspace;
use lab_core::grading::preview::checksums;
use lab_core::sources;
use lab_core::starter::allow_list::{TOOLCHAIN, is_in};
use lab_core::starter::checksums::checksum;
use lab_core::starter::student_files::is_student_file;
use lab_core::starter::{Files, listed, tokio};
use lab_core::version;

use crate::tracking::step_order::StepOrder;
use change::Changes;
use edits::Edits;

/// The last release that updates the trees from before there were lists of checksums.
const LAST_FOR_EARLIEST: &str = "2027.01.3";
/// The maximum number of names shown for each kind of change.
const NAMES: usize = 12;

/// Brings the current project to the newest release of the labs
///
/// A project from your course's staff gets the labs that they have released, from their address. Any other project
/// gets those of this command.
///
/// Shows the changes and asks before making them. Your own files, src and tests/own_tests.rs of the labs' crates,
/// stay as they are. So does a file of the course that you have edited, unless the course has changed it too: your
/// version then gets the ending .mine.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab update                  shows what it would change, and asks
  cargo lab update --course 2026    changes to MIT's present labs, and keeps your Raft
  cargo lab update --undo           back to what was before; once more, and the update is there again")]
pub(crate) struct Args {
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Undo the last update
    #[arg(long)]
    undo: bool,
    /// Change to the labs of another course [default: the project's]
    #[arg(long, value_enum, conflicts_with = "undo")]
    course: Option<Syllabus>,
    /// Take the staff's release from this directory or git address [default: the address that they gave]
    #[arg(long, value_name = "DIR", conflicts_with = "undo")]
    from: Option<String>,
}

/// The effects of an update.
#[derive(Default)]
struct Plan {
    changes: Changes,
    edits: Edits,
    /// The student's directories that stay although the tree loses their labs.
    retired: Vec<&'static str>,
    /// The labs that the tree gains.
    new_labs: Vec<Lab>,
}

pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let workspace = Workspace::find()?;
    let tree = workspace.root();
    if tree.join("staff").is_dir() {
        return Err(io::Error::other("this is the course's own repository: `git pull` updates it"));
    }
    let given = match checksums(tree)? {
        Some(given) => given,
        // The student has lost the list, so each file that differs counts as edited.
        None if args.undo || tree.join(version::FILE).is_file() => BTreeMap::new(),
        None => {
            return Err(io::Error::other(format!(
                "nothing was changed: this project is too old for this command. First update it with `cargo lab` of \
                 release {LAST_FOR_EARLIEST}, and then with this one"
            )));
        }
    };
    let mut plan = match args.undo {
        true => plan_undo(tree)?,
        false => plan(tree, &given, source::wanted(tree, args.from.as_deref(), args.course)?)?,
    };
    plan.edits = Edits::protect(tree, &given, &mut plan.changes)?;
    let present = version::phrase(change::read(&tree.join(version::FILE))?);
    if plan.changes.is_empty() {
        match staff_file::release(tree)? {
            Some(release) => {
                println!("This project has all that is released already: {}.", listed(release.labs));
                println!("It comes from {present} of the Raft labs.");
            }
            None => println!("This project has {present} of the labs already."),
        }
        show_edits(&plan.edits);
        return Ok(ExitCode::SUCCESS);
    }
    show(tree, &plan, &present, args.undo);
    if !args.yes && !is_agreed()? {
        println!("Nothing was changed.");
        return Ok(ExitCode::SUCCESS);
    }
    let steps = || StepOrder::read_with(tree, None, &Vec::from_iter(Lab::all()));
    // Without steps, a project has no progress in them.
    let earlier = steps().ok();
    let kept = change::make(tree, &plan.changes)?;
    if let Some(Err(error)) =
        earlier.filter(|_| !args.undo).map(|earlier| steps()?.carry_progress_over(&earlier))
    {
        eprintln!("warning: steps that have passed may be shown as open until they run again: {error}");
    }
    println!("\nDone. The previous files are in {kept}; `lab update --undo` restores them.");
    if !args.undo {
        println!("Next: cargo lab status");
    }
    Ok(ExitCode::SUCCESS)
}

/// Plans to undo the last update. The student may have begun a lab that it brought, and that work stays.
fn plan_undo(tree: &Path) -> io::Result<Plan> {
    let mut plan = Plan { changes: change::undoing(tree)?, ..Plan::default() };
    for package in Package::all() {
        let is_source = |name: &String| is_in(name, package.sources());
        if plan.changes.keys().any(is_source) && untouched_sources(tree, package)?.is_none() {
            plan.changes.retain(|name, _| !is_source(name));
            plan.retired.push(package.sources());
        }
    }
    Ok(plan)
}

/// Plans the update to the files of a `new` tree. `old` has the checksums of the files that the course gave before.
fn plan(tree: &Path, old: &BTreeMap<String, String>, mut new: Files) -> io::Result<Plan> {
    for package in Package::all() {
        let manifest = change::read(&tree.join(package.directory()).join("Cargo.toml"))?;
        if manifest.is_some_and(|it| tokio::is_added(&it)) {
            tokio::add(&mut new, package).map_err(io::Error::other)?;
        }
    }
    // A new lab comes with its starter files, even if the student has put notes into its `src` already.
    let needs_starter = |it: &Package| {
        let sign = if it.written_in().is_in(tree) { it.sources() } else { it.library() };
        !tree.join(sign).exists()
    };
    let is_in_new_lab = |name: &str| {
        Package::all().any(|it| is_in(name, it.sources()) && needs_starter(&it)) && !tree.join(name).exists()
    };
    let names: BTreeSet<String> = new.keys().cloned().collect();
    let removed = old.keys().filter(|name| !names.contains(*name)).map(|name| (name.clone(), None));
    let given = new.into_iter().filter(|(name, _)| !is_student_file(name) || is_in_new_lab(name));
    let written = given.map(|(name, contents)| (name, Some(contents)));
    let will_have = |package: Package| names.contains(&format!("{}/Cargo.toml", package.directory()));
    let new_labs = Lab::all().filter(|lab| will_have(lab.package()) && !lab.package().is_in(tree)).collect();
    let mut plan = Plan { new_labs, ..Plan::default() };
    for (name, after) in removed.chain(written) {
        let before = change::read(&tree.join(&name))?;
        if before.as_deref().map(checksum) != after.as_deref().map(checksum) {
            plan.changes.insert(name, after);
        }
    }
    // The sources of an optional lab belong to the lab that it extends.
    let is_lost = |package: &Package| package.is_in(tree) && !will_have(*package) && !package.is_optional();
    for package in Package::all().filter(is_lost) {
        match untouched_sources(tree, package)? {
            Some(names) => plan.changes.extend(names.into_iter().map(|name| (name, None))),
            None => plan.retired.push(package.sources()),
        }
    }
    Ok(plan)
}

/// The student's files of a package, if each of them is still the starter file of this release.
fn untouched_sources(tree: &Path, package: Package) -> io::Result<Option<Vec<String>>> {
    if !tree.join(package.sources()).exists() {
        return Ok(Some(Vec::new()));
    }
    let (starter, names) = (embedded::package()?, sources::below(tree, package.sources())?);
    for name in &names {
        let theirs = change::read(&tree.join(name))?.map(|it| checksum(&it));
        if theirs.is_none() || theirs != starter.get(name).map(|it| checksum(it)) {
            return Ok(None);
        }
    }
    Ok(Some(names))
}

/// Prints the plan for a tree of the `present` release.
fn show(tree: &Path, plan: &Plan, present: &str, undo: bool) {
    let Plan { changes, edits, retired, new_labs } = plan;
    println!(
        "{} {}:",
        if undo { "Undoing the last change of" } else { "Updating the labs' files in" },
        tree.display()
    );
    let there = |name: &str| tree.join(name).exists();
    let of = |kind: fn(bool, bool) -> bool| -> Vec<&str> {
        let found = changes.iter().filter(|(name, after)| kind(there(name), after.is_some()));
        found.map(|(name, _)| name.as_str()).collect()
    };
    for (what, names) in [
        ("replaces", of(|before, after| before && after)),
        ("adds", of(|before, after| !before && after)),
        ("removes", of(|before, after| before && !after)),
    ] {
        if !names.is_empty() {
            println!("  {what:<9} {:>4}  {}", names.len(), tops(&names));
        }
    }
    match changes.get(version::FILE) {
        Some(next) => println!("The project goes from {present} to {}.", version::phrase(next.as_ref())),
        None => println!("The project stays at {present}."),
    }
    if changes.contains_key(TOOLCHAIN) {
        println!("The compiler in {TOOLCHAIN} changes, so your seeds may give other runs.");
    }
    if !new_labs.is_empty() {
        println!("New labs: {}.", listed(new_labs.iter().copied()));
    }
    if !undo {
        println!("Your own work, in src of raft and the other labs, stays as it is.");
    }
    if undo && !retired.is_empty() {
        println!("Your files in {} stay as they are.", retired.join(", "));
    } else if !retired.is_empty() {
        println!("The new course does not use {}. Change back to go on there.", retired.join(", "));
    }
    show_edits(edits);
}

fn show_edits(edits: &Edits) {
    if !edits.kept.is_empty() {
        println!("\nYou have edited these files, and they stay as they are:");
        edits.kept.iter().take(NAMES).for_each(|name| println!("  {name}"));
        if edits.kept.len() > NAMES {
            println!("  and {} more", edits.kept.len() - NAMES);
        }
        println!("To get the course's version of a file, delete the file and update again.");
    }
    if !edits.renamed.is_empty() {
        println!(
            "\nYou have edited these files, but they will be replaced or removed. Your versions get new names:"
        );
        edits.renamed.iter().for_each(|(name, new_name)| println!("  {name} -> {new_name}"));
    }
}

/// The top-level directories and files among these names.
fn tops(names: &[&str]) -> String {
    let tops: BTreeSet<&str> = names.iter().filter_map(|name| name.split('/').next()).collect();
    let shown: Vec<_> = tops.iter().take(NAMES).copied().collect();
    let more = if tops.len() > NAMES { ", .." } else { "" };
    shown.join(", ") + more
}

fn is_agreed() -> io::Result<bool> {
    if !io::stdin().is_terminal() {
        println!("\n`--yes` makes these changes without asking.");
        return Ok(false);
    }
    print!("\nGo on? [y/N] ");
    io::stdout().flush()?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}
