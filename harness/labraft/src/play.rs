//! Runs a student's own scenarios: those in `raft/scenarios`, and the moves of `cargo lab play`.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use labrecord::play::{Beginning, Note, OWN_SCENARIOS, Order, read_scenario};
use labrunner::{Violation, observe};

use crate::scene::language::{Author, Line, Scenario};
use crate::scene::{NotSo, Scene};
use crate::testbed::Testbed;

const OUTDATED: &str =
    "So it cannot tell whether its mistake is gone. If the other tests pass, delete the file.";

impl Testbed {
    /// Lets a scenario take over this test, if the process has such an order. This does not affect the run until then.
    pub(crate) fn await_take_over(&self) {
        observe(|| {
            let order = Order::received()?;
            let (_, event) = Beginning::of(&order.file, &order.text).ok()?.take_over?;
            let cfg = self.clone();
            self.take_over(event, move || match observe(|| parse(&order, Some(cfg.servers()))) {
                Ok(scenario) => play(&cfg, Scene::taking_over(&cfg, &scenario), &order),
                Err(why) => cfg.fail(why),
            });
            Some(())
        });
    }
}

/// Parses the scenario of an order, and leaves a note if it is wrong.
pub(crate) fn parse(order: &Order, servers: Option<usize>) -> Result<Scenario, String> {
    let scenario = Scenario::parse(&order.file, &order.text, Author::Student, servers);
    scenario.inspect_err(|why| Notes::begin(order).add(|| Note::Refused(why.clone())))
}

pub(crate) fn play(cfg: &Testbed, mut scene: Scene<'_>, order: &Order) {
    let notes = Notes::begin(order);
    let begins = |line: &Line| notes.add(|| Note::Begins(line.number));
    let is_counterexample = scene.is_counterexample();
    // A counterexample is about one fault. Another one, or a part that is not written yet, might prevent the recovery.
    let stops = order.pauses || is_counterexample;
    if stops {
        scene.keep_chronicle();
    }
    let outcome = match stops {
        true => scene.perform(&begins).map(|()| scene.position()),
        false => scene.complete(&begins).map(|()| Default::default()),
    };
    match outcome {
        Ok(position) => notes.add(|| Note::Reached(position)),
        // `cargo test` has no verdict between a pass and a failure. A command that reads the notes has one.
        Err(NotSo(line, why)) if is_counterexample && order.notes.is_none() => cfg.fail(Violation {
            place: Some(format!("{}:{line}", order.file)),
            ..Violation::new(format!("the counterexample no longer applies to your code: {why}\n{OUTDATED}"))
        }),
        Err(NotSo(line, why)) => {
            cfg.not_exercised(format!("{}:{line}: {why}", order.file));
            notes.add(|| Note::DoesNotApply(line, why));
        }
    }
    if stops {
        cfg.stop();
        cfg.check_on();
    }
}

/// The file for the notes of an order. They are written at once, because the run may hang afterwards.
struct Notes(Option<File>);

impl Notes {
    fn begin(order: &Order) -> Notes {
        observe(|| Notes(order.notes.as_ref().and_then(|path| File::create(path).ok())))
    }

    fn add(&self, note: impl FnOnce() -> Note) {
        // The command reports a run that has left no note of its end.
        observe(|| self.0.as_ref().map(|mut file| file.write_all(&note().encode()).is_ok()));
    }
}

/// Runs each file in a process of its own, which gets it as an order. Stops at the first that fails.
pub(crate) fn run_each_file() {
    let files = fs::read_dir(OWN_SCENARIOS).into_iter().flatten().flatten();
    let mut names = Vec::from_iter(files.map(|file| file.file_name().to_string_lossy().into_owned()));
    names.retain(|name| !name.starts_with('.') && !name.ends_with('~'));
    names.sort();
    for name in names {
        let file = format!("raft/{OWN_SCENARIOS}/{name}");
        if !name.to_lowercase().ends_with(".txt") {
            warn(&format!("{file} is not run, because it is not a file that ends in .txt"));
        } else if let Err(why) = run_file(&Path::new(OWN_SCENARIOS).join(name), &file) {
            panic!("{why}\nto play it: cargo lab play {file}");
        }
    }
}

fn run_file(path: &Path, file: &str) -> Result<(), String> {
    let text = read_scenario(path, file)?;
    let beginning = Beginning::of(file, &text)?;
    let order = Order { file: file.to_owned(), text, notes: None, pauses: false };
    check_can_run(&order, &beginning, labrunner::unsupported())?;
    let mut suite = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    suite
        .args(["--exact", beginning.test(), "--nocapture"])
        .envs(order.variables()?)
        .stderr(Stdio::inherit());
    suite.envs(beginning.seed.iter().map(|seed| ("LAB_SEED", seed))).env_remove("LAB_TIME");
    let ran = suite.output().map_err(|error| error.to_string())?;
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
fn check_can_run(order: &Order, beginning: &Beginning, unsupported: Option<&str>) -> Result<(), String> {
    let pauses = order.text.lines().filter_map(labrecord::play::words).any(|words| words[0] == "pause");
    match unsupported.filter(|_| pauses || beginning.take_over.is_some()) {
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
            ("seed 1\ntake-over a::b_2B at 5\n", false),
        ] {
            let order = Order { file: "a.txt".into(), text: text.into(), notes: None, pauses: false };
            let beginning = Beginning::of(&order.file, text).unwrap();
            assert_eq!(check_can_run(&order, &beginning, None), Ok(()));
            assert_eq!(check_can_run(&order, &beginning, Some("a Mac")).is_ok(), runs_in_real_time, "{text}");
        }
    }
}
