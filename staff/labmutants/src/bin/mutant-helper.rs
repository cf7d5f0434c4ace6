//! Does for the scripts in `staff/mutants` what they would otherwise have to write a second time.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use clap::Parser;
use labgrade_shared::records;
use labgrade_shared::tree::Tree;
use labgrade_shared::variant::Variant;
use suite_protocol::play::{self, ScenarioFile};
use suite_protocol::{Order, channel};

#[derive(Parser)]
enum Job {
    /// Prints the patch that turns the solution in the current directory into a correct variant
    Variant {
        /// The variant's file or directory
        path: PathBuf,
    },
    /// Prints the patch for the current directory that has the effect of the record on standard input
    Record,
    /// Plays the scenario on standard input, and stops after its last line. Has the suite's output and exit code
    Play {
        /// The test program
        suite: PathBuf,
        /// The name of the scenario in messages
        name: String,
    },
}

fn main() -> ExitCode {
    lab_core::system::exit::end(run(Job::parse()))
}

fn run(job: Job) -> io::Result<ExitCode> {
    let root = Path::new(".");
    let patch = match job {
        Job::Variant { path } => {
            let solution = Tree::of_workspace(root)?;
            let variant = Variant::read(root, &path, &solution)?;
            let variant = variant.map_err(|mistake| format!("{}{mistake}", path.display()));
            variant.map(|variant| solution.diff(&variant.tree))
        }
        Job::Record => {
            let (text, solution) = (io::read_to_string(io::stdin())?, Tree::of_workspace(root)?);
            let patch = records::parse_one(&text).and_then(|record| record.diff(&solution));
            patch.map_err(|mistake| format!("the record{mistake}"))
        }
        Job::Play { suite, name } => {
            let text = io::read_to_string(io::stdin())?;
            return play(&suite, ScenarioFile { file: name, text, notes: None, pauses: true });
        }
    };
    print!("{}", patch.map_err(io::Error::other)?);
    Ok(ExitCode::SUCCESS)
}

fn play(suite: &Path, scenario: ScenarioFile) -> io::Result<ExitCode> {
    let mut command = Command::new(suite);
    command.args(["--exact", play::TEST, "--nocapture"]);
    let order = Order { scenario: Some(scenario), ..Order::default() };
    let status = channel::spawn_with(&mut command, order)?.wait()?;
    let code = status.code().and_then(|code| u8::try_from(code).ok());
    code.map(ExitCode::from).ok_or_else(|| io::Error::other(format!("the suite has ended with {status}")))
}
