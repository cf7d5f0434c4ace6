//! `make check ONLY=steps`: checks the promises of `raft/steps` for labs 2A to 2D.
//!
//! It puts `staff/steps/raft.rs`, a solution that stops after a given step, into the students' tree. After
//! each step, the step's tests must pass. The first test of the next step must fail with the promised
//! message. The arguments are the steps to try, such as `2B.3` [default: all].
#![forbid(unsafe_code)]

use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;
use std::{env, fs};

use lab_core::course::labs::{Lab, Package};
use lab_core::course::steps::{LabSteps, Step};
use lab_core::engine::builder::{cargo, suite_binary};
use lab_core::engine::suite::{RunOptions, Seeds, Suite};
use lab_core::outcome::verdict::TestVerdict;
use labdocs::masked;
use labdocs::workspace::root;

/// The limit of real time for one seed. These tests run in virtual time and need much less.
const LIMIT: Duration = Duration::from_secs(300);

fn main() -> ExitCode {
    lab_core::system::output::until_closed(conclude)
}

fn conclude() -> ExitCode {
    match check(&env::args().skip(1).collect::<Vec<_>>()) {
        Ok(0) => ExitCode::SUCCESS,
        Ok(wrong) => {
            println!("{wrong} problems");
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}

/// Prints each mistake and returns their number.
fn check(chosen: &[String]) -> Result<usize, Box<dyn Error>> {
    let binary = build_suite()?;
    let mut steps: Vec<(String, Step)> = Vec::new();
    for lab in Lab::all().filter(|lab| lab.package().name() == "raft") {
        let of_lab = LabSteps::read(&root(), lab)?.map(|it| it.steps).unwrap_or_default();
        steps.extend((1..).zip(of_lab).map(|(number, step)| (format!("{lab}.{number}"), step)));
    }
    let mut wrong = 0;
    for (place, (name, step)) in steps.iter().enumerate() {
        if !chosen.is_empty() && !chosen.contains(name) {
            continue;
        }
        // A suite remembers its check for shared state, whose result differs from step to step.
        let suite = Suite::open(binary.clone(), Package::named("raft").unwrap(), &root())?;
        for test in &step.tests {
            wrong += usize::from(!print_result(name, test, &verdict(&suite, name, test)?, None));
        }
        if let (Some(promised), Some((_, next))) = (&step.next, steps.get(place + 1)) {
            let test = &next.tests[0];
            wrong += usize::from(!print_result(name, test, &verdict(&suite, name, test)?, Some(promised)));
        }
    }
    Ok(wrong)
}

/// Prints the result of a test after a step. Returns whether it is right: the test must pass, or fail with
/// the text `fails`.
fn print_result(step: &str, test: &str, verdict: &TestVerdict, fails: Option<&str>) -> bool {
    let good = match (verdict, fails) {
        (TestVerdict::Passed, None) => true,
        // Compare only the beginning, because the rest differs from seed to seed.
        (TestVerdict::Failed(failure), Some(promised)) => {
            let [printed, promised] =
                [&failure.headline, promised].map(|text| masked(text).chars().take(50).collect::<String>());
            printed == promised
        }
        _ => false,
    };
    let words = match verdict {
        TestVerdict::Passed => "it passes".into(),
        TestVerdict::Failed(failure) => format!("it fails with seed {}: {}", failure.seed, failure.headline),
        TestVerdict::Unknown(why) => why.clone(),
    };
    println!("{}  after {step} {test}: {words}", if good { "ok   " } else { "WRONG" });
    good
}

fn verdict(suite: &Suite, step: &str, test: &str) -> Result<TestVerdict, Box<dyn Error>> {
    let full = Lab::all().flat_map(|lab| suite.of(lab)).find(|it| it.rsplit("::").next() == Some(test));
    let variables = vec![("STEP", step.into()), ("LAB_ENV", "STEP".into())];
    let manner = RunOptions { limit: LIMIT, variables };
    Ok(suite.run(full.ok_or(format!("no test {test}"))?, Seeds { first: 1, count: 3 }, &manner)?.verdict)
}

/// Builds the suite of lab 2 in the students' tree, with the solution that stops. Returns the binary.
fn build_suite() -> Result<PathBuf, Box<dyn Error>> {
    let directory = tempfile::tempdir()?;
    let made = directory.path().join("tree");
    let mut handout = Command::new(cargo());
    handout.args(["run", "--quiet", "--profile", "tools", "--package", "labgrade", "--"]);
    handout.args(["handout", "--out"]).arg(&made);
    if !handout.current_dir(root()).stdout(Stdio::null()).status()?.success() {
        return Err("the students' tree cannot be made".into());
    }
    put_solution(&made)?;
    let built = Command::new(cargo())
        .args(["test", "--quiet", "--no-run", "--message-format=json-render-diagnostics"])
        .args(["--package", "raft", "--test", "suite"])
        .current_dir(&made)
        .env("CARGO_TARGET_DIR", root().join("target/starter"))
        .stderr(Stdio::inherit())
        .output()?;
    let messages = String::from_utf8_lossy(&built.stdout);
    Ok(messages.lines().filter_map(suite_binary).next_back().ok_or("the solution does not compile")?)
}

fn put_solution(tree: &Path) -> Result<(), Box<dyn Error>> {
    fs::copy(root().join("staff/steps/raft.rs"), tree.join("raft/src/raft.rs"))?;
    let messages = tree.join("raft/src/messages.rs");
    let text = fs::read_to_string(&messages)?;
    let field = "    pub success: bool,\n";
    // The solution needs this field, in which a follower that refuses entries tells the leader where to
    // continue.
    fs::write(messages, text.replace(field, &format!("{field}    pub retry_from: u64,\n")))?;
    Ok(())
}
