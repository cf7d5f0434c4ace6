//! Adapts `--help` to the labs and commands that the student's tree has.

use std::path::Path;

use clap::Command;
use lab_core::course::examples;
use lab_core::course::names::Names;

/// The commands that only some trees can run, each with the directory that it needs.
const NEEDS: [(&str, &str); 3] = [("play", "raft"), ("serve", "real/labserve"), ("mapreduce", "real/labjob")];

/// Lists the tree's labs, puts the first into the examples, and hides the commands that the tree cannot run.
pub(crate) fn fit(whole: Command, root: &Path) -> Command {
    // The command itself reports a damaged course file.
    let Ok(names) = Names::of_tree(root) else { return whole };
    let labs = Vec::from_iter(names.syllabus().labs().filter(|lab| lab.package().is_in(root)));
    let fit = |command: Command| {
        let is_lacking = NEEDS
            .iter()
            .any(|(name, directory)| *name == command.get_name() && !root.join(directory).is_dir());
        let command = if is_lacking { command.hide(true) } else { command };
        match command.get_after_help().map(ToString::to_string) {
            Some(text) => command.after_help(examples::fit(&text, names.syllabus(), &labs)),
            None => command,
        }
    };
    let list = names.list(labs.iter().copied());
    whole
        .mut_subcommands(fit)
        .after_help(format!("Begin with `cargo lab watch`. The labs of this project: {list}."))
}
