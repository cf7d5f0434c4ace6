//! Decides which commands of the pages are run, in which form, and how each must end.

use std::path::Path;

use labdocs::markdown::{is_assignment, is_command};

/// Pages whose commands are not run, because they change the repository or are checks of their own.
pub(crate) const CONTRIBUTORS_PAGES: [&str; 4] = [
    "docs/staff/checks.md",
    "docs/staff/conventions.md",
    "docs/staff/publishing.md",
    "docs/staff/recipes.md",
];

/// Commands that run only in the script of a walkthrough: the words with which they begin, and the reason. A `*`
/// stands for any ending.
const LEFT_OUT: &[(&str, &str)] = &[
    ("make mutants", "takes hours"),
    ("cargo lab mutants", "builds and tests mutants, as `make check ONLY=mutants` does"),
    ("make check*", "is a check of its own"),
    ("make lint", "is a check of its own"),
    ("make test", "is a check of its own"),
    ("make test_all", "is a check of its own"),
    ("make bench*", "measures"),
    ("cargo bench", "measures"),
    ("make survey", "measures"),
    ("make release", "is a check of its own"),
    ("make screenshots", "needs Node.js and a browser"),
    ("make site", "needs mdbook"),
    ("cargo nextest", "is part of `make check ONLY=handout`"),
    ("lab update", "needs a tree of an earlier release, as in `make check ONLY=upgrade`"),
    ("cargo doc", "is part of `make check`"),
    ("cargo clippy", "is part of `make check`"),
    ("cargo test -p labtest", "is part of `make test_all`"),
    ("cargo test --workspace", "runs the same tests as `make test_all`"),
    ("cargo test half_is_no_majority", "needs the page's example, which `make check ONLY=handout` adds"),
    (
        "cargo lab debug earlier_reign_2B 1 --writes",
        "needs the page's mistake, which `make check ONLY=debugger` adds",
    ),
    ("cargo lab play --counterexample", "needs the page's mistake, which `make check ONLY=debugger` adds"),
    ("cargo lab simplify --save", "needs the page's mistake, which `make check ONLY=debugger` adds"),
    ("cargo +*", "needs another compiler"),
    ("cargo check", "is what an editor runs"),
    ("cargo clean", "throws away what was built"),
    ("cargo lab container", "needs a container, as in `make check ONLY=container`"),
    ("make image", "needs a container, as in `make check ONLY=container`"),
    (
        "cargo lab run own_scenarios",
        "needs a saved counterexample, which `make check ONLY=counterexamples` has",
    ),
    ("cargo uninstall", "removes another project's program"),
    ("cargo fetch", "needs the network"),
    ("cargo add", "changes a file of the course"),
    ("cargo lab serve --peers", "needs three machines"),
    ("cargo lab serve 4B", "builds another store, which the tests of `labserve` run"),
    ("cargo lab serve 5", "builds another store, which the tests of `labserve` run"),
    ("cargo lab handout --release", "needs a course, which course-in-an-hour.md sets up"),
    ("cargo lab update", "needs a student's tree, which `make check ONLY=term` makes"),
    ("cargo lab merge", "needs parts of a class from several machines"),
    (
        "cargo lab policy check",
        "takes long with a real policy; course-in-an-hour.md runs it with a small one",
    ),
    ("cargo lab batch", "needs a class, which course-in-an-hour.md makes"),
];

/// Names of commands in the text, without the arguments that they would need to run.
const NAMES: &[&str] = &[
    "cargo install",
    "cargo lab",
    "cargo lab debug",
    "cargo lab explain",
    "cargo lab grade",
    "cargo lab mapreduce",
    "cargo lab new",
    "cargo lab policy student",
    "cargo lab replay",
    "cargo lab run",
    "cargo lab run --policy",
    "cargo lab simplify",
    "cargo lab stress",
    "cargo test",
];

/// The reason why a command is not run, or `None` if it is.
pub(crate) fn left_out(command: &str) -> Option<&'static str> {
    let words: Vec<&str> = command.split_whitespace().skip_while(|word| is_assignment(word)).collect();
    let bare = words.join(" ") + " ";
    let begins =
        |with: &str| bare.starts_with(&with.strip_suffix('*').map_or(format!("{with} "), String::from));
    if !is_command(command) && !begins("lab") && !begins("git archive") {
        Some("is for another program")
    } else if NAMES.contains(&command) {
        Some("is a name")
    } else if command.contains(['<', '$']) || words.iter().any(|word| is_placeholder(word)) {
        Some("has a gap to fill")
    } else {
        LEFT_OUT.iter().find(|(with, _)| begins(with)).map(|(_, why)| *why)
    }
}

/// Whether the reader must replace this word, as `FILE`. The check fills in `ADDRESS`, and `HEAD` is git's.
fn is_placeholder(word: &str) -> bool {
    word.bytes().all(|letter| letter.is_ascii_uppercase()) && !["ADDRESS", "HEAD"].contains(&word)
}

/// A command as it is run: with the clone as the labs' address, and with few seeds and seconds, because their
/// number makes no difference to whether it works. The check prints this form.
pub(crate) fn as_run(command: &str, clone: &Path) -> String {
    let mut before = "";
    let words = command.split(' ').map(|word| match (std::mem::replace(&mut before, word), word) {
        (_, "ADDRESS") => format!("'file://{}'", clone.display()),
        ("--seeds", _) => "4".to_owned(),
        ("--for", _) => "10s".to_owned(),
        ("--torture", _) => "10".to_owned(),
        _ if word.starts_with("LAB_RUNS=") => "LAB_RUNS=2".to_owned(),
        _ => word.to_owned(),
    });
    let command = words.collect::<Vec<_>>().join(" ");
    let has_default_seeds = command.starts_with("cargo lab stress ") && !command.contains(" --");
    if has_default_seeds { command + " --seeds 4" } else { command }
}

/// How a command must end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Succeeds,
    /// It fails and prints this text.
    Fails(&'static str),
    /// It prints this text and keeps running, until the check interrupts it.
    Interrupted(&'static str),
}

/// How a command must end in the clone, which has the solution, or else in a tree with the starter files.
pub(crate) fn ending(command: &str, in_clone: bool) -> Ending {
    const TODO: &str = "not yet implemented: ";
    match command.split(' ').collect::<Vec<_>>()[..] {
        ["cargo", "lab", "watch", ..] if !in_clone => Ending::Interrupted(TODO),
        ["cargo", "lab", "watch"] => Ending::Interrupted("all steps are done"),
        // It skips the labs before the chosen one, so not all steps get done.
        ["cargo", "lab", "watch", ..] => Ending::Interrupted("\ndone    "),
        // Without a terminal, a file or a lesson is only run.
        ["cargo", "lab", "play", file] if file.ends_with(".txt") => Ending::Succeeds,
        ["cargo", "lab", "play", "--lesson", _name] => Ending::Succeeds,
        ["cargo", "lab", "simplify", _test, _seed, "--save", _name] => Ending::Fails("Saved as "),
        ["cargo", "lab", "play", ..] => Ending::Interrupted("Play in a browser"),
        ["cargo", "lab", "serve"] => Ending::Interrupted(" leads term "),
        ["cargo", "test", ..] | ["cargo", "lab", "run" | "mapreduce", ..] if !in_clone => Ending::Fails(TODO),
        _ => Ending::Succeeds,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_left_out_by_whole_words() {
        for command in
            ["make test", "make check_docs", "A=1 cargo doc", "cargo lab", "docker run x cargo test"]
        {
            assert!(left_out(command).is_some(), "{command}");
        }
        for command in
            ["make test_2a", "cargo lab doctor", "cargo install --locked --path lab", "LAB_RUNS=9 cargo test"]
        {
            assert_eq!(left_out(command), None, "{command}");
        }
    }

    #[test]
    fn a_word_in_capitals_is_a_gap() {
        assert_eq!(left_out("cargo lab play FILE | cat"), Some("has a gap to fill"));
        for command in ["cargo test MR1", "cargo install --git ADDRESS raft-labs", "git archive HEAD"] {
            assert_eq!(left_out(command), None, "{command}");
        }
    }

    #[test]
    fn watch_is_interrupted_whatever_its_arguments() {
        for command in ["cargo lab watch", "cargo lab watch 2E"] {
            assert!(matches!(ending(command, true), Ending::Interrupted(_)), "{command}");
        }
    }

    #[test]
    fn long_commands_are_shortened() {
        for (written, run) in [
            ("LAB_RUNS=500 cargo test 2B", "LAB_RUNS=2 cargo test 2B"),
            ("cargo lab stress 2B", "cargo lab stress 2B --seeds 4"),
            ("cargo lab stress 2B --seeds 2000", "cargo lab stress 2B --seeds 4"),
            ("cargo lab stress 2B --for 5m", "cargo lab stress 2B --for 10s"),
            ("cargo install --git ADDRESS raft-labs", "cargo install --git 'file:///clone' raft-labs"),
        ] {
            assert_eq!(as_run(written, Path::new("/clone")), run);
        }
    }
}
