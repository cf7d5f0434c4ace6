//! `make check ONLY=docs`: runs the commands of the README and the guides in a fresh clone, as a reader would.
//!
//! The blocks of a page are a script: its lines run in order, and a `cd` holds for the lines after it. Commands
//! that the page only mentions run afterwards, each at the top of the clone. Output is compared with what the
//! page shows or promises, if that is the same on every machine. Each command that is not run is listed with
//! the reason.
//!
//! A *walkthrough* is a page that the reader pastes from top to bottom. It gets no files from the check, every line
//! of its script runs, and each of its `text` blocks must appear in the output.
//!
//! | module | purpose |
//! |---|---|
//! | [`plan`] | which commands run, and how each must end |
//! | [`sandbox`] | the clone, the installed `cargo lab`, and running a command there |
//! | [`shown`] | compares output with the pages |
#![forbid(unsafe_code)]

mod plan;
mod sandbox;
mod shown;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;
use std::{fs, io};

use clap::Parser as _;
use labdocs::markdown::Page;
use labdocs::site_map::BESIDE_CRATES;
use labdocs::workspace::{files, root};

use sandbox::Sandbox;

/// Pages on which a reader begins. Their scripts must install `cargo lab` before they use it.
const FIRST_PAGES: [&str; 2] = ["README.md", "docs/staff/course-in-an-hour.md"];

/// The walkthroughs.
const WALKTHROUGHS: [&str; 2] = ["docs/staff/course-in-an-hour.md", "docs/staff/oral-check.md"];

/// Runs the commands of the documentation in a clone of the last commit
///
/// Exit code: 0 if all did what the pages say, 1 if not, 2 if the check could not be made.
#[derive(clap::Parser)]
struct Args {
    /// Pages by their paths in the repository, such as docs/lab-2a.md [default: all English pages]
    pages: Vec<String>,
    /// Keep the clone and its builds in this directory, outside the repository, so that the next check is
    /// faster [default: a temporary directory]
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

fn main() -> ExitCode {
    lab_core::system::output::until_closed(conclude)
}

fn conclude() -> ExitCode {
    let begun = Instant::now();
    match check(&Args::parse()) {
        Ok(failed) if failed.is_empty() => {
            println!("\nAll commands that were run do what the pages say ({} s).", begun.elapsed().as_secs());
            ExitCode::SUCCESS
        }
        Ok(failed) => {
            println!(
                "\nTo check the pages that failed again: make check ONLY=docs PAGES=\"{}\"",
                failed.join(" ")
            );
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}

/// Returns the pages that failed.
fn check(args: &Args) -> io::Result<Vec<String>> {
    let all = english_pages(&root());
    if let Some(unknown) = args.pages.iter().find(|page| !all.contains(page)) {
        return Err(io::Error::other(format!(
            "{unknown} is no English page: give a path like docs/lab-2a.md"
        )));
    }
    let temporary = tempfile::tempdir()?;
    let mut reader = Reader {
        sandbox: Sandbox::open(args.keep.as_deref().unwrap_or(temporary.path()))?,
        passed: BTreeSet::new(),
        transcript: String::new(),
    };
    let pages = if args.pages.is_empty() { english_pages(&reader.sandbox.clone) } else { args.pages.clone() };
    let mut failed = Vec::new();
    for page in pages {
        if plan::CONTRIBUTORS_PAGES.contains(&page.as_str()) {
            println!("\n{page}\n  left out  all commands  (they change the repository, or are checks)");
        } else if !reader.follows(&page)? {
            failed.push(page);
        }
    }
    Ok(failed)
}

fn english_pages(tree: &Path) -> Vec<String> {
    let docs = files(&tree.join("docs"), "md");
    let docs = docs.iter().filter_map(|path| path.strip_prefix(tree).ok()?.to_str());
    ["README.md"]
        .into_iter()
        .chain(docs)
        .chain(BESIDE_CRATES)
        .filter(|page| !page.starts_with("docs/zh/"))
        .map(String::from)
        .collect()
}

/// Somebody who types what the pages say.
struct Reader {
    sandbox: Sandbox,
    /// The commands that have passed at the top of the clone. A mere mention does not run them again.
    passed: BTreeSet<String>,
    /// The output of the present page's commands.
    transcript: String,
}

impl Reader {
    /// Runs the commands of a page and prints the results. Returns whether all of them were right.
    fn follows(&mut self, name: &str) -> io::Result<bool> {
        self.sandbox.reset()?;
        let page = Page::read(&self.sandbox.clone.join(name));
        let (script, mut mentioned) = (page.script(), page.commands());
        let mut seen: BTreeSet<String> = script.iter().cloned().collect();
        mentioned.retain(|command| seen.insert(command.clone()));
        if seen.is_empty() {
            return Ok(true);
        }
        println!("\n{name}");
        if FIRST_PAGES.contains(&name) {
            self.sandbox.uninstall()?;
        } else {
            self.sandbox.install()?;
        }
        let is_walkthrough = WALKTHROUGHS.contains(&name);
        if !is_walkthrough {
            self.sandbox.add_assumed_files()?;
        }
        self.transcript.clear();
        let mut wrong = self.types_script(&script, is_walkthrough) + self.changed_files();
        if is_walkthrough {
            let text = fs::read_to_string(&page.path)?;
            let compare = || shown::in_transcript(&text, &self.transcript);
            wrong += usize::from(!report("the output that the page shows", compare));
        }
        // The script's files would be in the way of a command that creates the same.
        self.sandbox.reset()?;
        self.sandbox.add_assumed_files()?;
        self.sandbox.install()?;
        let top = self.sandbox.clone.clone();
        for command in &mentioned {
            if !self.passed.contains(command) && !skips(command) {
                wrong += usize::from(!self.types(command, &top));
            }
        }
        wrong += self.changed_files();
        for (_, what, check) in shown::CLAIMS.iter().filter(|(page, ..)| *page == name) {
            wrong += usize::from(!report(what, || check(&self.sandbox)));
        }
        Ok(wrong == 0)
    }

    /// Runs the lines of a script in order. Returns the number of mistakes.
    fn types_script(&mut self, script: &[String], is_walkthrough: bool) -> usize {
        let mut wrong = 0;
        let (mut directory, mut before) = (self.sandbox.clone.clone(), self.sandbox.clone.clone());
        for line in script {
            if directory == self.sandbox.clone && line.starts_with("cargo lab new ") && !line.contains('/') {
                // The pages mean any directory outside of a tree, and a later `cd` starts from there.
                directory.pop();
            }
            let Some(to) = line.strip_prefix("cd ").filter(|to| !to.contains(' ')) else {
                if is_walkthrough || !skips(line) {
                    wrong += usize::from(!self.types(line, &directory));
                }
                continue;
            };
            let to = if to == "-" { before.clone() } else { directory.join(to) };
            let enter = || self.sandbox.enter(&to).map(|new| before = std::mem::replace(&mut directory, new));
            if !report(line, enter) {
                println!("  left out  the rest of the script, which would run in the wrong directory");
                return wrong + 1;
            }
        }
        wrong
    }

    /// Prints the files of the repository that commands have changed. Returns the number of mistakes.
    fn changed_files(&self) -> usize {
        shown::unchanged(&self.sandbox)
            .map_or_else(|why| usize::from(!report("git status", || Err(why))), |()| 0)
    }

    /// Runs a command of a page. Returns whether it did what the page says.
    fn types(&mut self, written: &str, directory: &Path) -> bool {
        let in_clone = directory == self.sandbox.clone;
        let mut command = plan::as_run(written, &self.sandbox.clone);
        if in_clone && command.starts_with("cargo lab new ") && !command.contains('/') {
            // The pages mean any directory outside of a tree.
            command.insert_str(0, "cd .. && ");
        }
        let ending = plan::ending(&command, in_clone);
        let is_right = report(&command, || {
            let output = self.sandbox.expect(directory, &command, ending)?;
            self.transcript += &output;
            if in_clone { shown::as_promised(&command, &output) } else { Ok(()) }
        });
        if is_right && in_clone {
            self.passed.insert(written.to_owned());
        }
        is_right
    }
}

/// Whether a command is left out. If so, prints the reason.
fn skips(command: &str) -> bool {
    plan::left_out(command).inspect(|why| println!("  left out  {command}  ({why})")).is_some()
}

/// Makes a check, and prints the time that it took or the mistake. Returns whether it passed.
fn report(what: &str, check: impl FnOnce() -> Result<(), String>) -> bool {
    let begun = Instant::now();
    let result = check();
    match &result {
        Ok(()) => println!("{:8.1} s  {what}", begun.elapsed().as_secs_f64()),
        Err(why) => println!("    FAILED  {what}\n{why}"),
    }
    result.is_ok()
}
