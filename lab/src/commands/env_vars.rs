//! The `LAB_` variables of `cargo test`, such as `LAB_SEED`, in the students' commands. These commands have
//! options for most of them. A bad value is an error. If a command ignores a variable, it says so and names
//! the option to use instead.

use std::env;
use std::io;
use std::time::Duration;

use lab_core::engine::seed::Seed;

use lab_core::system::container;

/// A subcommand that runs tests, and so may be affected by `LAB_` variables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    Run,
    /// With a policy, which sets limits.
    RunPolicy,
    Stress,
    Replay,
    Debug,
    Watch,
    Simplify,
    Play,
}

/// A variable: its name, a check of its value, and a description of valid values.
type Variable = (&'static str, fn(&str) -> bool, &'static str);

const VARIABLES: [Variable; 15] = [
    ("LAB_SEED", is_seed, "a whole number from 0 to 2^64 - 1"),
    ("LAB_RUNS", |value| value.parse::<u32>().is_ok_and(|runs| runs > 0), "a whole number of at least 1"),
    ("LAB_WALKS", |value| value.parse::<u32>().is_ok(), "a whole number, or 0 for no counterexample"),
    ("LAB_TIME", |value| ["sim", "real"].contains(&value), "`sim` or `real`"),
    ("LAB_TIMEOUT", is_time, "seconds, more than 0"),
    ("LAB_MEMORY", is_memory, "MiB, a whole number of at least 1"),
    ("LAB_INPROCESS", is_switch, "0 or 1"),
    ("LAB_HANDOVER", |value| ["fast", "futex"].contains(&value), "`fast` or `futex`"),
    ("LAB_CHECK", is_switch, "0 or 1"),
    ("LAB_CONTAINER", |value| ["docker", "podman", "auto", "no"].contains(&value), container::VALUES),
    // These have a syntax of their own, which is checked where they are used.
    ("LAB_LOG", |_| true, ""),
    ("LAB_TIMELINE", |_| true, ""),
    ("LAB_WITHOUT", |_| true, ""),
    ("LAB_ENV", |_| true, ""),
    ("LAB_IMAGE", |_| true, ""),
];

fn is_seed(value: &str) -> bool {
    value.parse::<Seed>().is_ok()
}

fn is_time(value: &str) -> bool {
    let time = value.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.is_some_and(|time| !time.is_zero())
}

fn is_memory(value: &str) -> bool {
    value.parse().ok().and_then(|mib: usize| mib.checked_mul(1 << 20)).is_some_and(|bytes| bytes > 0)
}

fn is_switch(value: &str) -> bool {
    ["0", "1"].contains(&value)
}

/// Checks the environment. Prints a note on standard error for each variable that the command ignores.
/// Returns an error for a bad value.
pub(crate) fn look(command: Command) -> io::Result<()> {
    let text = |part: std::ffi::OsString| part.to_string_lossy().into_owned();
    let set = env::vars_os().map(|(name, value)| (text(name), text(value)));
    notes(set, command)?.iter().for_each(|note| eprintln!("{note}"));
    Ok(())
}

fn notes(set: impl Iterator<Item = (String, String)>, command: Command) -> io::Result<Vec<String>> {
    let mut set: Vec<_> = set.filter(|(name, _)| name.starts_with("LAB_")).collect();
    set.sort();
    let mut notes = Vec::new();
    for (name, value) in set {
        let Some((name, is_good, takes)) = VARIABLES.iter().find(|(known, ..)| *known == name) else {
            let likeness = |variable: &&Variable| (1e6 * strsim::jaro_winkler(&name, variable.0)) as u64;
            let nearest = VARIABLES.iter().max_by_key(likeness).map_or("", |variable| variable.0);
            notes.push(format!("warning: {name} is set, but nothing reads it; did you mean {nearest}?"));
            continue;
        };
        if !is_good(&value) {
            return Err(io::Error::other(format!("{name}={value:?}: it takes {takes}")));
        }
        if let Some(what) = command.ignores(name) {
            notes.push(format!("note: this command ignores {name}={value}: {what}"));
        }
    }
    Ok(notes)
}

impl Command {
    /// If the command ignores a variable, returns what to use instead.
    fn ignores(self, variable: &str) -> Option<&'static str> {
        use Command::{Debug, Play, Replay, Run, RunPolicy, Simplify, Stress, Watch};
        Some(match (self, variable) {
            (RunPolicy, "LAB_SEED" | "LAB_RUNS" | "LAB_TIMEOUT" | "LAB_MEMORY") => "the policy sets it",
            (_, "LAB_TIME" | "LAB_TIMEOUT" | "LAB_MEMORY" | "LAB_HANDOVER" | "LAB_CONTAINER") => return None,
            (_, "LAB_ENV" | "LAB_IMAGE") => return None,
            (Run | RunPolicy | Stress | Watch, "LAB_WALKS") => return None,
            (Simplify, "LAB_WALKS") => "use --walks",
            (_, "LAB_WALKS") => "`cargo lab simplify` searches for a counterexample",
            (Watch, "LAB_SEED" | "LAB_RUNS") => "`cargo lab run` has options for it",
            (Watch, "LAB_LOG") => "key `l` shows all that was logged",
            (Watch, "LAB_TIMELINE") => "this command writes timelines of failures",
            (Run, "LAB_SEED") => "use --first-seed, and --seeds 1 for this one alone",
            (Stress, "LAB_SEED") => "this command begins with seed 1; `run --first-seed` begins with another",
            (Replay | Debug | Simplify | Play, "LAB_SEED") => "the seed is the second argument",
            (Run | Stress, "LAB_RUNS") => "use --seeds",
            (Simplify, "LAB_RUNS") => "use --walks",
            (Replay | Debug, "LAB_RUNS") => "`run --seeds` makes several runs",
            (Replay | Play, "LAB_LOG") | (Replay | Debug | Play, "LAB_WITHOUT") => return None,
            (_, "LAB_LOG") => "use `replay TEST SEED --log ...`, or cargo test",
            (Replay, "LAB_TIMELINE") => "this command always writes the timeline",
            (Debug, "LAB_TIMELINE") => "this command writes a timeline only if it shows another run",
            (Run | RunPolicy, "LAB_TIMELINE") => {
                "this command writes timelines of failures, and `replay` of any run"
            }
            (Simplify, "LAB_TIMELINE") => "this command always writes the timeline",
            (Stress, "LAB_TIMELINE") => "`replay` writes the timeline of a run",
            (_, _) => "only cargo test uses it",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn look_at(set: &[(&str, &str)], command: Command) -> io::Result<Vec<String>> {
        notes(set.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())), command)
    }

    const ALL: [Command; 6] = [
        Command::Run,
        Command::RunPolicy,
        Command::Stress,
        Command::Replay,
        Command::Watch,
        Command::Simplify,
    ];

    #[test]
    fn bad_values_are_errors_with_the_text_of_the_suites() {
        for (name, value, takes) in [
            ("LAB_SEED", "x", "a whole number from 0"),
            ("LAB_SEED", "-1@ab", "a whole number from 0"),
            ("LAB_RUNS", "0", "at least 1"),
            ("LAB_TIME", "virtual", "`sim` or `real`"),
            ("LAB_TIMEOUT", "inf", "seconds"),
            ("LAB_MEMORY", "1G", "MiB"),
            ("LAB_INPROCESS", "yes", "0 or 1"),
            ("LAB_HANDOVER", "slow", "`fast` or `futex`"),
            ("LAB_CHECK", "", "0 or 1"),
        ] {
            for command in ALL {
                let error = look_at(&[(name, value)], command).unwrap_err().to_string();
                assert!(error.starts_with(&format!("{name}={value:?}: it takes ")), "{error}");
                assert!(error.contains(takes), "{error}");
            }
        }
    }

    #[test]
    fn an_ignored_variable_is_reported_with_an_alternative() {
        let good = ["1", "1", "0", "sim", "1", "1", "1", "fast", "1", "no", "debug", "never", "all"];
        for command in ALL {
            for ((name, ..), value) in VARIABLES.iter().zip(good) {
                let notes = look_at(&[(name, value), ("PATH", "/")], command).unwrap();
                let taken = command.ignores(name).is_none();
                assert_eq!(notes.is_empty(), taken, "{command:?} {notes:?}");
            }
        }
        let notes = look_at(&[("LAB_SEED", "7"), ("LAB_LOG", "debug")], Command::Run).unwrap();
        assert!(notes[1].ends_with("use --first-seed, and --seeds 1 for this one alone"), "{notes:?}");
        assert!(notes[0].starts_with("note: this command ignores LAB_LOG=debug: "), "{notes:?}");
        assert!(look_at(&[("LAB_LOG", "debug")], Command::Replay).unwrap().is_empty());
    }

    #[test]
    fn a_misspelt_name_gets_the_nearest() {
        let notes = look_at(&[("LAB_SEDE", "7")], Command::Stress).unwrap();
        assert!(notes[0].ends_with("nothing reads it; did you mean LAB_SEED?"), "{notes:?}");
    }
}
