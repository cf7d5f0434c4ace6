//! `cargo lab serve` and `cargo lab mapreduce`: run the student's code as real processes. The tree's programs in `real`
//! do the work and define the options. Cargo builds them at the first use.

use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::process::{Command, ExitCode};

use lab_core::course::labs::{Lab, Package};
use lab_core::course::names::Names;
use lab_core::engine::builder::cargo;
use lab_core::engine::workspace::Workspace;
use lab_core::system::become_program;
use lab_core::system::files::{naming, read_text};

/// The directory of the programs that run a store. A lab has a store if it needs this directory.
const LABSERVE: &str = "real/labserve";
/// The options of `labserve` whose value is a path.
const PATH_OPTIONS: [&str; 2] = ["--directory", "--secret-file"];

/// Runs your store on real sockets and disks, for Redis clients
#[derive(Debug, clap::Args)]
#[command(disable_help_flag = true)]
pub(crate) struct ServeArgs {
    /// A lab and options; `cargo lab serve --help` lists them
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "OPTION")]
    options: Vec<OsString>,
}

/// Runs your MapReduce on real files, as processes of this machine
#[derive(Debug, clap::Args)]
#[command(disable_help_flag = true)]
pub(crate) struct MapreduceArgs {
    /// Files and options; `cargo lab mapreduce --help` lists them
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "FILE")]
    arguments: Vec<OsString>,
}

/// Runs `cargo lab serve`.
pub(crate) fn serve(args: &ServeArgs) -> io::Result<ExitCode> {
    let workspace = Workspace::find()?;
    let (root, directory) = (workspace.root(), workspace.root().join(LABSERVE));
    if !directory.is_dir() {
        return Err(io::Error::other(
            "this project has no `labserve`, which runs a replicated store: `cargo lab update` brings it with \
             the first lab that has one",
        ));
    }
    let (lab, options) = match args.options.split_first() {
        Some((lab, options)) if !lab.as_encoded_bytes().starts_with(b"-") => {
            (Some(lab.to_string_lossy()), options)
        }
        _ => (None, &args.options[..]),
    };
    let options = with_paths_from(&std::env::current_dir()?, options);
    if asks_for_help(&options) {
        return print_help(&directory);
    }
    let store = choose_store(root, lab.as_deref())?.name();
    // The first store's program keeps its short name, which the files in `real/labserve/examples` use.
    let program = if store == "kvraft" { "labserve".to_owned() } else { format!("labserve-{store}") };
    let mut cargo_run = Command::new(cargo());
    // The other stores are not built, so an error in a later lab does not stop this one.
    cargo_run.args(["run", "--release", "--no-default-features", "--features", store, "--bin", &program]);
    run(cargo_run.current_dir(root), &directory, &options)
}

/// The crate of the store that `word` names, or of the course's first store.
fn choose_store(root: &Path, word: Option<&str>) -> io::Result<Package> {
    let names = Names::of_tree(root)?;
    let has_store =
        |lab: &Lab| lab.package().is_in(root) && lab.package().needs().any(|needed| needed == LABSERVE);
    let stores: Vec<Lab> = names.syllabus().labs().filter(has_store).collect();
    let Some(word) = word else {
        return stores
            .first()
            .map(|lab| lab.package())
            .ok_or_else(|| io::Error::other("this project has no store"));
    };
    let named = names.labs_in(root, word).map_err(io::Error::other)?;
    named.into_iter().find(has_store).map(Lab::package).ok_or_else(|| {
        io::Error::other(format!(
            "lab {word} has no store to serve. These labs have one: {}",
            names.list(stores.into_iter())
        ))
    })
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
    if asks_for_help(&args.arguments) {
        return print_help(&directory);
    }
    // The profile of the tests is optimised too, and has the same checks for overflows.
    run(Command::new(cargo()).arg("run"), &directory, &args.arguments)
}

fn asks_for_help(arguments: &[OsString]) -> bool {
    let mut options = arguments.iter().take_while(|argument| *argument != "--");
    options.any(|option| option == "--help" || option == "-h")
}

/// The help of the program in `directory` is a file there, so that the user need not wait for a build to read it.
fn print_help(directory: &Path) -> io::Result<ExitCode> {
    let help = directory.join("help.txt");
    print!("{}", read_text(&help).map_err(naming(&help))?);
    Ok(ExitCode::SUCCESS)
}

/// Runs the program in `directory`.
fn run(cargo_run: &mut Command, directory: &Path, arguments: &[OsString]) -> io::Result<ExitCode> {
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

    #[test]
    fn a_lab_chooses_its_store() {
        let choose =
            |word| choose_store(Path::new(".."), word).map(Package::name).map_err(|why| why.to_string());
        assert_eq!(choose(None), Ok("kvraft"));
        for (word, store) in [("3B", "kvraft"), ("4", "shardkv"), ("4C", "kvreplicated"), ("5", "kvsharded")]
        {
            assert_eq!(choose(Some(word)), Ok(store));
        }
        assert!(choose(Some("4A")).is_err_and(|why| why.contains("no store to serve") && why.contains("4B")));
    }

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
