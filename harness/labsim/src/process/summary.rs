//! The text that the terminal shows for a run, with the command that repeats it.

use super::build_id::build_id;
use super::child_messages::Finished;
use crate::sim::options::Schedule;

/// The variables that the result of a run depends on, beside its seed. A harness reads the first.
const SETTINGS: [&str; 2] = ["LAB_WITHOUT", "LAB_MEMORY"];

/// The text of a test without a verdict.
pub fn undecided(name: &str, reason: &str) -> String {
    format!(
        "{name}: NOT JUDGED: {}\nThis says nothing about your code. Run the test again when the machine has more to spare.\n",
        reason.trim_end()
    )
}

/// The line of a test that has passed this number of `runs`.
pub fn success(name: &str, seed: u64, runs: usize, finished: &Finished) -> String {
    let more = if runs > 1 { format!(" (and {} more)", runs - 1) } else { String::new() };
    let summary = if finished.text.is_empty() { String::new() } else { format!(" {};", finished.text) };
    let seconds = finished.elapsed.as_secs_f64();
    if finished.simulated {
        let Finished { switches, threads, trace, .. } = finished;
        format!(
            "{name}: ok;{summary} {seconds:.3} s, {threads} threads, seed={seed}{more} switches={switches} \
             trace={trace:016x}"
        )
    } else {
        format!("{name}: ok;{summary} {seconds:.3} s of real time, seed={seed}{more}")
    }
}

/// The text of a failed run.
pub fn failure(name: &str, seed: u64, text: &str) -> String {
    format!("{name}: FAILED with seed {seed}\n{}\n", text.trim_end())
}

/// Like [`failure`], with the command that repeats the run.
pub fn failure_with_command(name: &str, seed: u64, real: bool, text: &str) -> String {
    let report = failure(name, seed, text);
    let doubt = if real { " (in real time the system orders the threads: it may not come back)" } else { "" };
    let command = replay_command(name, seed, real);
    format!("{report}to see it again{doubt}:\n  {command}\n")
}

/// The command that repeats a test with this seed and the same kind of time.
pub fn replay_command(name: &str, seed: u64, real: bool) -> String {
    let package = std::env::var("CARGO_PKG_NAME").map(|name| format!(" -p {name}")).unwrap_or_default();
    let variables = [
        real.then(|| ("LAB_TIME", "real".to_owned())),
        std::env::var(Schedule::VARIABLE).ok().map(|value| (Schedule::VARIABLE, value)),
        Some(("LAB_SEED", format!("{seed}@{}", build_id()))),
    ];
    let command = format!("cargo test{package} -- --exact {name}");
    with_variables(settings().chain(variables.into_iter().flatten()), &command, cfg!(windows))
}

/// The user's variables that a command must repeat to give the same result.
pub fn settings() -> impl Iterator<Item = (&'static str, String)> {
    let set = |name| Some((name, std::env::var(name).ok()?.replace(' ', "")));
    SETTINGS.into_iter().filter_map(set)
}

/// A shell command line that sets variables only for `command`.
fn with_variables<'a>(
    variables: impl Iterator<Item = (&'a str, String)>,
    command: &str,
    windows: bool,
) -> String {
    if windows {
        // The two shells of Windows have different syntax, but both accept this line. A space before `&&`
        // would become part of the value.
        let set: String = variables.map(|(name, value)| format!("set {name}={value}&& ")).collect();
        format!("cmd /c \"{set}{command}\"")
    } else {
        variables.map(|(name, value)| format!("{name}={value} ")).collect::<String>() + command
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: on Windows, the line for Unix shells was shown, which does not work there.
    #[test]
    fn a_command_is_shown_as_the_systems_shells_take_it() {
        let variables = || [("LAB_TIME", "real".to_owned()), ("LAB_SEED", "17@ab".to_owned())].into_iter();
        let line = |windows| with_variables(variables(), "cargo test -- --exact a::b", windows);
        assert_eq!(line(false), "LAB_TIME=real LAB_SEED=17@ab cargo test -- --exact a::b");
        assert_eq!(
            line(true),
            "cmd /c \"set LAB_TIME=real&& set LAB_SEED=17@ab&& cargo test -- --exact a::b\""
        );
    }
}
