//! Checks the machine for the `doctor` of students and staff, and explains the effect of each missing part.

#[cfg(target_os = "linux")]
mod linux;
mod stalls;
#[cfg(target_os = "linux")]
mod trial_run;

use std::env;
use std::fs;
use std::io;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::thread;

use crate::course::compiler;
use crate::course::labs::Package;
use crate::course::staff_file;
use crate::engine::workspace::Workspace;
use crate::grading::preview::Preview;
use crate::system::container;
use crate::system::container::{Engine, NoEngine};
use crate::system::exit;
use crate::terminal::text::folded;
pub use stalls::stalls;

/// The result of one check.
#[derive(Debug, PartialEq, Eq)]
pub struct Finding {
    pub what: &'static str,
    pub found: String,
    pub state: State,
}

/// The severity of a finding.
#[derive(Debug, PartialEq, Eq)]
pub enum State {
    Good,
    /// The labs work, with this disadvantage.
    Costs(&'static str),
    /// The labs do not work. The text says what to do.
    Missing(&'static str),
}

use State::{Costs, Good, Missing};

const OLD_RUST: &str = "nothing builds: run `rustup update`";
#[cfg(unix)]
const NO_LINKER: &str = "nothing builds: install a C compiler, for example with `apt install gcc`";
const ONE_CORE: &str = "seeds run one after another";
const NO_VIRTUAL_TIME: &str = "tests run in real time: a lab takes minutes, a failure may not repeat, and the grader \
    checks more. docs/install.md says how to get virtual time";
const NO_ENGINE: &str =
    "`cargo lab` runs no test until it can start a container, or you set LAB_CONTAINER=no";
const NOT_ENTERED: &str =
    "the container itself was not checked: repeat this command in your project, without LAB_TIME";
const NO_GIT: &str = "only staff need it: `handout` and `mutants` ask git which files belong to the course";

/// Prints the result of each check, followed by those of the checks in `more`. The last check is `stalls`, which is
/// usually [`stalls()`].
pub fn run(more: &[&dyn Fn() -> Finding], stalls: &dyn Fn() -> Finding) -> io::Result<ExitCode> {
    // The command also works outside a tree.
    let tree = Workspace::find();
    let root = match &tree {
        Ok(tree) => tree.root().to_owned(),
        Err(_) => env::current_dir()?,
    };
    let root = root.as_path();
    if container::is_inside() {
        println!("`cargo lab` runs your tests in a container, so these checks describe its inside.\n");
    }
    let mut missing = false;
    let rust = || rust(root);
    #[cfg(target_os = "linux")]
    let disk = || linux::disk(root);
    let checks: &[&dyn Fn() -> Finding] = &[
        &rust,
        #[cfg(unix)]
        &linker,
        &cores,
        #[cfg(target_os = "linux")]
        &linux::memory,
        #[cfg(target_os = "linux")]
        &disk,
        #[cfg(target_os = "linux")]
        &trial_run::processes,
        &virtual_time,
        #[cfg(target_os = "linux")]
        &linux::turns,
        #[cfg(target_os = "linux")]
        &linux::addresses,
        #[cfg(target_os = "linux")]
        &linux::limits,
        &git,
    ];
    for check in checks.iter().chain(more) {
        missing |= show(&check());
    }
    if let Some(finding) = tree.as_ref().ok().and_then(course) {
        missing |= show(&finding);
    }
    let preview = if tree.is_ok() { Preview::of(root) } else { Preview::default() };
    let loses_points = Package::all().any(|package| preview.refuses(package)) || preview.adds_crates;
    // A course may hand out projects without a `course.toml`, so every project hears what a grader would object to.
    if tree.is_ok() && (staff_file::has_staff(root) || preview.text().is_some()) {
        show(&submission(&preview, loses_points));
    }
    // This check is the last, because it may take minutes. It could not work on a machine that lacks something.
    let stalls = (!missing).then(stalls);
    missing |= stalls.as_ref().is_some_and(show);
    let races_pass = stalls.is_some_and(|finding| finding.state == Costs(stalls::RACES_PASS));
    preview.text().iter().for_each(|text| println!("\n{}", folded(text, 0)));
    println!(
        "\n{}",
        match (missing, loses_points, preview.notes.is_empty()) {
            (true, ..) => "Something that the labs need is missing.",
            (false, true, _) => "This machine is ready, but change the project before you hand it in.",
            _ if races_pass => "The labs work, but their tests may miss races here.",
            (false, false, false) =>
                "This machine is ready. Make sure that your code works without what the grader ignores.",
            (false, false, true) => "All that the labs need is there.",
        }
    );
    Ok(ExitCode::from(if missing || loses_points { exit::FAILED } else { 0 }))
}

/// The tree's course and its labs, unless course and names are the default ones.
fn course(tree: &Workspace) -> Option<Finding> {
    let (found, state) = match tree.names() {
        Ok(names) if names.file().is_none() => return None,
        Ok(names) => {
            let syllabus = names.syllabus();
            let labs: Vec<String> = syllabus
                .labs()
                .filter(|lab| lab.package().is_in(tree.root()))
                .map(|lab| names.label(lab))
                .collect();
            (folded(&format!("{syllabus}: {}", labs.join(", ")), 22), Good)
        }
        Err(error) => (error.to_string(), Missing("`cargo lab` cannot run the tests of this project")),
    };
    Some(Finding { what: "course", found, state })
}

/// Whether the grader would take the tree as it is.
fn submission(preview: &Preview, loses_points: bool) -> Finding {
    let (found, state) = match preview.text() {
        None => ("the grader would refuse and ignore nothing", Good),
        Some(_) if loses_points => ("tests that pass here can fail in the grader", Missing("see below")),
        Some(_) => ("the grader may build something else than you do", Costs("see below")),
    };
    Finding { what: "submission", found: found.into(), state }
}

/// Prints a finding. Returns whether something necessary is missing.
fn show(finding: &Finding) -> bool {
    let Finding { what, found, state } = finding;
    let (mark, price) = match state {
        Good => ("ok", ""),
        Costs(price) => ("costs", *price),
        Missing(price) => ("MISSING", *price),
    };
    println!("{mark:<8}{what:<14}{found}");
    if !price.is_empty() {
        println!("{:22}{price}", "");
    }
    matches!(state, Missing(_))
}

/// The first line that a program prints, or `None` if it cannot be run.
fn said_by(command: &mut Command) -> Option<String> {
    said_in_full(command).map(|text| text.lines().next().unwrap_or_default().to_owned())
}

fn said_in_full(command: &mut Command) -> Option<String> {
    let said = command.stdin(Stdio::null()).stderr(Stdio::null()).output().ok()?;
    said.status.success().then(|| String::from_utf8_lossy(&said.stdout).into_owned())
}

fn rust(root: &Path) -> Finding {
    let found = said_by(Command::new("rustc").arg("--version").current_dir(root));
    let manifest = fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default();
    let needed = manifest.lines().find_map(|line| version(line.strip_prefix("rust-version = ")?));
    let needed = needed.or_else(|| version(env!("CARGO_PKG_RUST_VERSION")));
    let state = match (found.as_deref().and_then(version), needed) {
        (Some(found), Some(needed)) if found >= needed => Good,
        _ => Missing(OLD_RUST),
    };
    let needs =
        needed.map_or(String::new(), |(major, minor)| format!("; {major}.{minor} or later is needed"));
    let newer = found.as_deref().and_then(compiler::note_if_newer);
    let newer = newer.map_or(String::new(), |note| format!("\n{:22}{note}", ""));
    let found = found.unwrap_or_else(|| "rustc cannot be run".into());
    Finding { what: "Rust", found: found + &needs + &newer, state }
}

/// The first two numbers of a version, anywhere in the text.
fn version(text: &str) -> Option<(u32, u32)> {
    let from = text.find(|c: char| c.is_ascii_digit())?;
    let mut numbers = text[from..].split(|c: char| !c.is_ascii_digit());
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

#[cfg(unix)]
fn linker() -> Finding {
    program("linker", "cc", Missing(NO_LINKER))
}

fn git() -> Finding {
    program("git", "git", Costs(NO_GIT))
}

/// Checks whether a program can be run. If not, the finding has the state `otherwise`.
fn program(what: &'static str, name: &str, otherwise: State) -> Finding {
    match said_by(Command::new(name).arg("--version")) {
        Some(found) => Finding { what, found, state: Good },
        None => Finding { what, found: format!("{name} cannot be run"), state: otherwise },
    }
}

fn cores() -> Finding {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let found = format!("{cores} for this process, by affinity and quota");
    Finding { what: "cores", found, state: if cores > 1 { Good } else { Costs(ONE_CORE) } }
}

/// Whether `cargo lab` has virtual time, here or in a container.
fn virtual_time() -> Finding {
    let (found, state) = match Engine::wanted() {
        None => own_virtual_time(),
        Some(Ok(engine)) => (format!("yes, in a container of {engine}"), Costs(NOT_ENTERED)),
        Some(Err(why @ NoEngine::NotInstalled)) => (format!("no: {why}"), Costs(NO_VIRTUAL_TIME)),
        Some(Err(why)) => (format!("no: {why}"), Missing(NO_ENGINE)),
    };
    Finding { what: "virtual time", found, state }
}

/// Whether this system has virtual time. The tests decide in the same way: see `harness/labsim/build.rs`.
fn own_virtual_time() -> (String, State) {
    let said = said_in_full(Command::new("rustc").arg("-vV")).unwrap_or_default();
    let host = said.lines().find_map(|line| line.strip_prefix("host: ")).unwrap_or("an unknown system");
    match ["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu"].contains(&host) {
        true => (format!("yes, on {host}"), Good),
        false => (format!("no: {host} is not Linux with glibc"), Costs(NO_VIRTUAL_TIME)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_read_and_compared_as_numbers() {
        assert_eq!(version("rustc 1.85.1 (4eb161250 2025-03-15)"), Some((1, 85)));
        assert_eq!(version("\"1.85\""), Some((1, 85)));
        assert!(version("rustc 1.9.0") < version("rustc 1.85.0"));
        assert_eq!(version("rustc"), None);
    }

    #[test]
    fn a_missing_program_is_reported() {
        let place = tempfile::tempdir().unwrap();
        fs::write(place.path().join("Cargo.toml"), "[package]\nrust-version = \"1.9999\"\n").unwrap();
        let finding = rust(place.path());
        assert_eq!(finding.state, Missing(OLD_RUST));
        // A compiler newer than the tested one gets a second line.
        let first_line = finding.found.lines().next().unwrap();
        assert!(first_line.ends_with("; 1.9999 or later is needed"), "{}", finding.found);
        assert_eq!(said_by(&mut Command::new("/nowhere/cc")), None);
    }
}
