//! `cargo lab serve` and `cargo lab mapreduce`: run the student's code as real processes. The tree's programs in `real`
//! do the work and define the options. Cargo builds them at the first use.

use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::process::{Command, ExitCode};

use crate::engine::builder::cargo;
use crate::engine::workspace::Workspace;
use crate::system::become_program;
use crate::system::files::{naming, read_text};

/// The options of `labserve` whose value is a path.
const PATH_OPTIONS: [&str; 2] = ["--directory", "--secret-file"];

/// Runs your store on real sockets and disks, for Redis clients
#[derive(Debug, clap::Args)]
#[command(disable_help_flag = true)]
pub struct ServeArgs {
    /// Options; `cargo lab serve --help` lists them
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "OPTION")]
    options: Vec<OsString>,
}

/// Runs your MapReduce on real files, as processes of this machine
#[derive(Debug, clap::Args)]
#[command(disable_help_flag = true)]
pub struct MapreduceArgs {
    /// Files and options; `cargo lab mapreduce --help` lists them
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "FILE")]
    arguments: Vec<OsString>,
}

/// Runs `cargo lab serve`.
pub(crate) fn serve(args: &ServeArgs) -> io::Result<ExitCode> {
    let workspace = Workspace::find()?;
    let directory = workspace.root().join("real/labserve");
    if !directory.is_dir() {
        return Err(io::Error::other(
            "this project has no `labserve`, which runs the key/value service of course 2023: \
             `cargo lab update --course 2023` brings both",
        ));
    }
    let options = with_paths_from(&std::env::current_dir()?, &args.options);
    run(Command::new(cargo()).args(["run", "--release"]).current_dir(workspace.root()), &directory, &options)
}

/// Runs `cargo lab mapreduce`.
pub(crate) fn mapreduce(args: &MapreduceArgs) -> io::Result<ExitCode> {
    let directory = Workspace::find()?.root().join("real/labjob");
    if !directory.join("Cargo.toml").is_file() {
        return Err(io::Error::other(
            "this project has no `labjob`, which runs MapReduce: if your course has that lab, \
             `cargo lab update` brings it",
        ));
    }
    // The profile of the tests is optimised too, and has the same checks for overflows.
    run(Command::new(cargo()).arg("run"), &directory, &args.arguments)
}

/// Runs the program in `directory`. Its help is a file there, so that the user need not wait for a build to read it.
fn run(cargo_run: &mut Command, directory: &Path, arguments: &[OsString]) -> io::Result<ExitCode> {
    let mut options = arguments.iter().take_while(|argument| *argument != "--");
    if options.any(|option| option == "--help" || option == "-h") {
        let help = directory.join("help.txt");
        print!("{}", read_text(&help).map_err(naming(&help))?);
        return Ok(ExitCode::SUCCESS);
    }
    become_program(
        cargo_run.arg("--manifest-path").arg(directory.join("Cargo.toml")).arg("--").args(arguments),
    )
}

/// Makes the user's paths absolute. The program runs in the tree's root, so that its default directory is the
/// same from everywhere.
fn with_paths_from(current: &Path, options: &[OsString]) -> Vec<OsString> {
    let (mut changed, mut options) = (Vec::new(), options.iter());
    while let Some(option) = options.next() {
        let joined = option.to_str().and_then(|option| option.split_once('='));
        if let Some((name, path)) = joined.filter(|(name, _)| PATH_OPTIONS.contains(name)) {
            changed.extend([name.into(), current.join(path).into()]);
            continue;
        }
        changed.push(option.clone());
        if PATH_OPTIONS.iter().any(|name| option == name) {
            // If the path is missing, the program says so.
            let path = options.as_slice().first().filter(|path| !path.as_encoded_bytes().starts_with(b"-"));
            changed.extend(path.and_then(|_| options.next()).map(|path| current.join(path).into()));
        }
    }
    changed
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: `--secret-file secret` in `kvraft/` looked for the file in the tree's root.
    #[cfg(unix)]
    #[test]
    fn paths_are_relative_to_the_current_directory() {
        let words = |line: &str| line.split(' ').map(OsString::from).collect::<Vec<_>>();
        for (given, expected) in [
            ("--me 1 --secret-file secret", "--me 1 --secret-file /tree/kvraft/secret"),
            ("--directory=data --port=7000", "--directory /tree/kvraft/data --port=7000"),
            ("--directory /data", "--directory /data"),
            ("--directory --port 7000", "--directory --port 7000"),
        ] {
            assert_eq!(with_paths_from(Path::new("/tree/kvraft"), &words(given)), words(expected));
        }
    }
}
