//! Runs the scenarios that a student has saved in the folder `scenarios` of a lab's crate.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use suite_protocol::Order;
use suite_protocol::channel::spawn_with;
use suite_protocol::play::{Beginning, OWN_SCENARIOS, ScenarioFile, lab_of, read_scenario, words};

/// Runs each file in a process of its own, which gets it as an order. Stops at the first that fails.
pub fn run_each_file() {
    let files = fs::read_dir(OWN_SCENARIOS).into_iter().flatten().flatten();
    let mut names = Vec::from_iter(files.map(|file| file.file_name().to_string_lossy().into_owned()));
    names.retain(|name| !name.starts_with('.') && !name.ends_with('~'));
    names.sort();
    for name in names {
        let file = format!("{}/{OWN_SCENARIOS}/{name}", package());
        if !name.to_lowercase().ends_with(".txt") {
            warn(&format!("{file} is not run, because it is not a file that ends in .txt"));
        } else if let Err(why) = run_file(&Path::new(OWN_SCENARIOS).join(name), &file) {
            panic!("{why}\nto play it: cargo lab play {file}");
        }
    }
}

/// The folder of the package whose suite runs, relative to the project.
fn package() -> String {
    let here = std::env::current_dir().unwrap_or_default();
    let root = here.ancestors().find(|folder| folder.join("Cargo.lock").exists()).unwrap_or(&here);
    here.strip_prefix(root).unwrap_or(&here).to_string_lossy().replace('\\', "/")
}

fn run_file(path: &Path, file: &str) -> Result<(), String> {
    let text = read_scenario(path, file)?;
    let beginning = Beginning::of(file, &text)?;
    let order = ScenarioFile { file: file.to_owned(), text, ..ScenarioFile::default() };
    order.check()?;
    check_can_run(&order, &beginning, labsim::unsupported())?;
    let mut suite = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    suite.args(["--exact", beginning.test(), "--nocapture"]).stdout(Stdio::piped());
    suite.envs(beginning.seed.iter().map(|seed| ("LAB_SEED", seed))).env_remove("LAB_TIME");
    let started = spawn_with(&mut suite, Order { scenario: Some(order), ..Order::default() });
    let ran = started.and_then(|suite| suite.wait_with_output()).map_err(|error| error.to_string())?;
    let output = String::from_utf8_lossy(&ran.stdout);
    match ran.status.success() {
        true if output.contains("running 0 tests") => {
            Err(format!("{file}: there is no test {}", beginning.test()))
        }
        true => Ok(()),
        false => Err(format!("{file} fails:\n{}", output.split("\nfailures:").next().unwrap_or_default())),
    }
}

/// Returns an error if the scenario needs virtual time, and that is `unsupported`. A pass would say that its fault is
/// repaired.
fn check_can_run(
    order: &ScenarioFile,
    beginning: &Beginning,
    unsupported: Option<&str>,
) -> Result<(), String> {
    let pauses = order.text.lines().filter_map(words).any(|words| words[0] == "pause");
    let is_of_service = lab_of(&order.text).is_some();
    match unsupported.filter(|_| pauses || is_of_service || beginning.take_over.is_some()) {
        Some(why) => Err(format!("{} has no verdict, because it cannot run in real time: {why}", order.file)),
        None => Ok(()),
    }
}

/// `eprintln` is not shown for a test that passes.
fn warn(text: &str) {
    let _ = writeln!(std::io::stderr(), "warning: {text}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_that_cannot_run_is_no_pass() {
        for (text, runs_in_real_time) in [
            ("servers 3\n", true),
            ("servers 3\npause\n", false),
            ("lab 3A\nget A k\n", false),
            ("seed 1\ntake-over a::b_2B at 5\n", false),
        ] {
            let order = ScenarioFile { file: "a.txt".into(), text: text.into(), ..ScenarioFile::default() };
            let beginning = Beginning::of(&order.file, text).unwrap();
            assert_eq!(check_can_run(&order, &beginning, None), Ok(()));
            assert_eq!(check_can_run(&order, &beginning, Some("a Mac")).is_ok(), runs_in_real_time, "{text}");
        }
    }
}
