//! `cargo lab completions`: shell completion for the command line.
//!
//! Commands and options are fixed, so the script contains them. The names of labs and tests depend on the
//! current tree, so the script asks this program for them with the hidden command `names`. clap_complete
//! could ask for everything in this way, but that feature is unstable.

use std::collections::BTreeSet;
use std::env;
use std::io::{self, Write as _};
use std::path::Path;
use std::process::ExitCode;

use clap_complete::Shell;
use lab_core::course::labs::Package;
use lab_core::course::names::Names;
use lab_core::course::syllabus::Syllabus;
use lab_core::course::test_names;
use lab_core::engine::workspace::tree_around;

use crate::commands::staff;

/// Prints a completion script for a shell
///
/// The script completes commands and options and, inside a project of the labs, the names of labs and tests.
/// PowerShell and Elvish complete commands and options only. You can choose the name of the command, because
/// cargo does not let `cargo lab` be completed.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  lab() { cargo lab \"$@\"; }                       in ~/.bashrc, if you have no command `lab`
  cargo lab completions bash > ~/.lab-completion   and in ~/.bashrc: source ~/.lab-completion
  cargo lab completions zsh > ~/.zfunc/_lab
  cargo lab completions fish > ~/.config/fish/completions/lab.fish")]
pub(crate) struct Args {
    shell: Shell,
    /// The command to complete
    #[arg(long, default_value = "lab")]
    name: String,
}

/// Prints the names that can come next on a command line, for completion
#[derive(Debug, clap::Args)]
#[command(hide = true)]
pub(crate) struct NamesArgs {
    /// The words after the program name, up to the one to complete
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
}

/// Runs `cargo lab completions`. `command` is the whole command line interface.
pub(crate) fn run(args: &Args, command: clap::Command) -> io::Result<ExitCode> {
    let mut script = Vec::new();
    // clap_complete would offer hidden commands too.
    let shown = command.get_subcommands().filter(|command| !command.is_hide_set()).cloned();
    let mut command = clap::Command::new("lab")
        .version(env!("CARGO_PKG_VERSION"))
        .subcommands(shown.chain(staff::commands()?));
    clap_complete::generate(args.shell, &mut command, &args.name, &mut script);
    let script = String::from_utf8(script).map_err(io::Error::other)?;
    print(&with_names(args.shell, &args.name, script))
}

/// Runs `cargo lab names`. `command` is the whole command line interface.
pub(crate) fn run_names(args: &NamesArgs, mut command: clap::Command) -> io::Result<ExitCode> {
    command.build();
    let tree = env::current_dir().ok().and_then(|directory| tree_around(&directory));
    let names = tree.map(|tree| next(&args.words, &command, &tree)).unwrap_or_default();
    print(&names.iter().map(|name| format!("{name}\n")).collect::<String>())
}

/// Prints a text. It is no error if a reader such as `head` closes the pipe early.
fn print(text: &str) -> io::Result<ExitCode> {
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => Ok(ExitCode::SUCCESS),
    }
}

/// Adds completion of names to clap's `script`, which completes the rest where no names fit. Clap's main
/// function gets another name, and ours takes the old one, which the shell calls.
fn with_names(shell: Shell, name: &str, script: String) -> String {
    let ours = match shell {
        Shell::Bash => {
            r#"FUNCTION() {
    FUNCTION_without_names "$@"
    local names cur="${COMP_WORDS[COMP_CWORD]}"
    [[ $cur == -* ]] && return
    names=$("$1" names "${COMP_WORDS[@]:1:COMP_CWORD-1}" 2>/dev/null)
    [[ -n $names ]] && COMPREPLY=($(compgen -W "$names" -- "$cur"))
}
"#
        }
        Shell::Zsh => {
            r#"FUNCTION() {
    local -a names
    [[ $PREFIX != -* ]] && names=(${(f)"$($words[1] names ${words[2,CURRENT-1]} 2>/dev/null)"})
    if (( $#names )); then compadd -a names; else FUNCTION_without_names "$@"; fi
}

"#
        }
        Shell::Fish => {
            return script
                + &format!(
                    "complete -c {name} -f -a \"({name} names (commandline -opc)[2..] 2>/dev/null)\"\n"
                );
        }
        _ => return script,
    };
    let Some(head) = script.lines().find(|line| line.starts_with('_') && line.ends_with("() {")) else {
        return script;
    };
    let function = head.trim_end_matches("() {");
    let theirs = format!("{function}_without_names() {{");
    script.replacen(head, &(ours.replace("FUNCTION", function) + &theirs), 1)
}

/// The names that can follow these words of a command line in a tree. Empty if something else must follow.
fn next(words: &[String], whole: &clap::Command, tree: &Path) -> Vec<String> {
    let Some((name, words)) = words.split_first() else { return Vec::new() };
    let Some(command) = whole.find_subcommand(name) else { return Vec::new() };
    let takes_value = |word: &String| {
        let is_it =
            |arg: &&clap::Arg| arg.get_long().is_some_and(|long| word.strip_prefix("--") == Some(long));
        command.get_arguments().find(is_it).is_some_and(|arg| arg.get_action().takes_values())
    };
    let (mut given, mut words) = (0, words.iter());
    while let Some(word) = words.next() {
        if takes_value(word) {
            if words.next().is_none() {
                return Vec::new();
            }
        } else if !word.starts_with('-') {
            given += 1;
        }
    }
    let mut places = command.get_positionals().map(|arg| arg.get_id().as_str());
    let (labs, tests) = match (places.next(), given) {
        (Some("filter"), _) => (true, true),
        (Some("labs"), _) | (Some("lab"), 0) => (true, false),
        (Some("test"), 0) => (false, true),
        _ => return Vec::new(),
    };
    let all: Vec<String> = Package::all().flat_map(|package| test_names::tests(tree, package)).collect();
    let known = Names::of_tree(tree).unwrap_or_else(|_| Names::of(Syllabus::DEFAULT));
    let mut names = Vec::new();
    if labs {
        let ours = known.syllabus().labs_then_others().filter(|lab| all.iter().any(|test| lab.has(test)));
        let others = known.file().into_iter().flat_map(|file| file.names).map(|(name, _)| name);
        names.extend(ours.map(String::from).chain(others.filter(|name| known.labs_in(tree, name).is_ok())));
    }
    if tests {
        let ours = Vec::from_iter(all.iter().filter_map(|test| test.rsplit("::").next()));
        let of_mit = test_index::mit_tests(known.syllabus().name()).filter(|mit| ours.contains(&mit.twin));
        names.extend(
            ours.iter().map(|it| (*it).to_owned()).chain(of_mit.map(|mit| format!("Test{}", mit.name))),
        );
    }
    // A test and a scenario can have the same name.
    let mut seen = BTreeSet::new();
    names.retain(|name| seen.insert(name.clone()));
    names
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    #[test]
    fn names_are_completed_where_the_command_line_takes_them() {
        let tree = tempfile::tempdir().unwrap();
        let suite = tree.path().join("raft/tests/suite.rs");
        lab_core::system::files::write_whole(&suite, "fn agree_2B() {}\nfn vote_2A() {}\n").unwrap();
        let mut command = crate::Cli::command();
        command.build();
        let next = |line: &str| {
            let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            super::next(&words, &command, tree.path()).join(" ")
        };
        for line in ["run", "run 2A", "stress --fresh", "run --seeds 3", "run --time=real"] {
            assert_eq!(next(line), "2A 2B agree_2B vote_2A", "{line}");
        }
        assert_eq!([next("replay"), next("simplify --walks 5")], ["agree_2B vote_2A"; 2]);
        assert_eq!([next("watch"), next("status 2A --json")], ["2A 2B"; 2]);
        for line in ["", "run --seeds", "replay agree_2B", "watch 2A", "doctor", "new", "nonsense"] {
            assert_eq!(next(line), "", "{line}");
        }
    }
}
