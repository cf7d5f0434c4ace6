//! `cargo lab status`: shows a student's progress, step by step.

use std::collections::BTreeMap;
use std::io;
use std::process::ExitCode;

use serde::Serialize;

pub use crate::tracking::step_order::Done;

use crate::course::labs::Lab;
use crate::course::model_code;
use crate::course::steps::{LabSteps, Language};
use crate::course::test_names;
use crate::engine::workspace::{Workspace, is_named_by_course};
use crate::outcome::verdict::FailedSeed;
use crate::outcome::warnings::Warnings;
use crate::terminal::markdown::lay_out;
use crate::terminal::text::{folded, terminal_width};
use crate::tracking::saved_results::{Progress, Sources, State};
use crate::tracking::step_order::{At, StepOrder};

/// Shows which steps of the labs are done, and what comes next
///
/// It shows the results that `cargo lab run` and `cargo lab watch` have stored, and runs nothing itself.
/// Tests that passed before your last changes are marked, so that you can run them again. An optional lab is shown
/// only if you name it.
///
/// Exit code: 0, or 2 if the status could not be read.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab status            all labs, and the steps of the one you are at
  cargo lab status 2B         the steps of a lab
  cargo lab status --json     for programs; see lab/status-json.md in the labs' repository")]
pub struct Args {
    /// Labs whose steps to show
    labs: Vec<String>,
    /// Print everything as JSON
    #[arg(long)]
    json: bool,
}

/// Parses the name of a lab as people type it: in a tree, any of its names there. A name for several labs
/// gives the first.
pub fn lab(name: &str) -> Result<Lab, String> {
    let Ok(workspace) = Workspace::find() else { return name.parse() };
    workspace.labs(name).map(|labs| labs[0]).map_err(|error| error.to_string())
}

/// The progress of one lab.
#[derive(Debug, Serialize)]
struct LabStatus {
    lab: Lab,
    /// MIT's name for the lab, if it differs from ours in the tree's course.
    #[serde(skip_serializing_if = "Option::is_none")]
    mit: Option<&'static str>,
    /// Both names.
    #[serde(skip)]
    label: String,
    title: String,
    steps: Vec<StepStatus>,
}

#[derive(Debug, Serialize)]
struct StepStatus {
    /// The lab and the number of the step, such as `2B.3`.
    step: String,
    title: String,
    state: Done,
    tests: Vec<TestStatus>,
}

#[derive(Debug, Serialize)]
struct TestStatus {
    test: String,
    #[serde(flatten)]
    state: State,
    #[serde(skip_serializing_if = "Warnings::is_empty")]
    warnings: Warnings,
}

/// Runs `cargo lab status`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let workspace = Workspace::find()?;
    let root = workspace.root();
    let (sources, progress, language) = (Sources::read(root), Progress::read(root)?, Language::of_user());
    let named: Vec<Vec<Lab>> = args.labs.iter().map(|it| workspace.labs(it)).collect::<Result<_, _>>()?;
    let named = named.concat();
    let optional = named.iter().copied().find(|lab| lab.is_optional());
    let course = StepOrder::read_with(root, optional, &named)?;
    let lab = |(lab, steps): &(Lab, LabSteps)| LabStatus {
        lab: *lab,
        mit: course.names.syllabus().mit_name(*lab),
        label: course.names.label(*lab),
        title: steps.title(language).to_owned(),
        steps: Vec::new(),
    };
    let mut labs: Vec<LabStatus> = course.labs.iter().map(lab).collect();
    for at in course.all() {
        let step = course.step(at);
        let test = |test: &String| TestStatus {
            test: test.clone(),
            state: course.state_of(at, test, &progress, &sources),
            warnings: progress.warnings(test, sources.of(course.lab(at).package())).0,
        };
        labs[at.lab].steps.push(StepStatus {
            step: course.name(at),
            title: step.words(language).title.clone(),
            state: course.done(at, &progress, &sources),
            tests: step.tests.iter().map(test).collect(),
        });
    }
    if args.json {
        labs.retain(|status| named.is_empty() || named.contains(&status.lab));
        let document = serde_json::json!({ "version": 1, "labs": labs });
        println!("{}", serde_json::to_string_pretty(&document)?);
        return Ok(ExitCode::SUCCESS);
    }
    let next = course.present(&progress, &sources);
    let is_next = |lab: Lab| next.is_some_and(|at| course.lab(at) == lab);
    println!("{}", shown(&labs, |lab| named.contains(&lab) || named.is_empty() && is_next(lab)));
    if named.is_empty() {
        print!("{}", optional_labs(&course, language)?);
    }
    let is_done = |status: &&LabStatus| status.steps.iter().all(|step| step.state == Done::Done);
    let last_done =
        labs.iter().filter(is_done).rfind(|status| named.is_empty() || named.contains(&status.lab));
    if let Some(pointer) = last_done.and_then(|status| model_code::pointer(root, status.lab, language)) {
        println!("{}\n", folded(&pointer, 0));
    }
    match next {
        Some(at) => {
            let failure = labs[at.lab].steps[at.step].tests.iter().find_map(|test| match &test.state {
                State::Failed(failure) => Some(failure),
                _ => None,
            });
            print!("{}", advice(&course, at, failure, language));
        }
        None if optional.is_some() => println!("All steps from this lab on are done."),
        None => {
            let left_over = course.left_over(&progress, &sources);
            println!("{}", left_over.as_deref().unwrap_or("All steps of all labs are done."));
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// A line for each optional lab of the tree.
fn optional_labs(course: &StepOrder, language: Language) -> io::Result<String> {
    let mut text = String::new();
    for lab in course.names.syllabus().labs().filter(|lab| lab.is_optional()) {
        if let Some(steps) = LabSteps::read(&course.root, lab)? {
            text += &format!("Optional: {lab}, {}. See `cargo lab status {lab}`.\n\n", steps.title(language));
        }
    }
    Ok(text)
}

/// A line for each lab, followed by its steps if the lab is `open`. If a step is not done, a last line says which
/// commands count, because the student may have seen its tests pass elsewhere.
fn shown(labs: &[LabStatus], open: impl Fn(Lab) -> bool) -> String {
    let mut text = String::new();
    let width = labs.iter().map(|lab| lab.label.len()).max().unwrap_or_default();
    for lab in labs {
        let done = lab.steps.iter().filter(|step| step.state == Done::Done).count();
        let stale = lab.steps.iter().filter(|step| step.state == Done::Stale).count();
        let again = if stale > 0 { format!(", {stale} to run again") } else { String::new() };
        let warned = lab
            .steps
            .iter()
            .filter(|step| step.tests.iter().any(|it| it.warnings.ordinary().next().is_some()))
            .count();
        let warned = if warned > 0 { format!(", {warned} with warnings") } else { String::new() };
        text += &format!(
            "{:<width$}  {done} of {} steps{again}{warned}: {}\n",
            lab.label,
            lab.steps.len(),
            lab.title
        );
        if !open(lab.lab) {
            continue;
        }
        // For each headline, the first test that failed with it.
        let mut headlines: BTreeMap<&str, &str> = BTreeMap::new();
        for step in &lab.steps {
            text += &format!("    {:<7} {}  {}\n", step.state.word(), step.step, step.title);
            let mut others: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
            let mut add_line = |said: &str| text += &format!("                  {}\n", folded(said, 18));
            for test in &step.tests {
                if let State::Passed { seeds } = test.state {
                    let lines = test.warnings.lines(seeds.into());
                    lines.for_each(|line| add_line(&format!("warning: {}: {line}", test.test)));
                }
                if test.state == State::Stale && test.warnings.is_skipped(1) {
                    add_line(&format!("{}: skipped, so it must run in virtual time", test.test));
                }
                let State::Failed(failure) = &test.state else { continue };
                match headlines.get(failure.headline.as_str()) {
                    Some(first) => others.entry(first).or_default().push(&test.test),
                    None => {
                        headlines.insert(&failure.headline, &test.test);
                        add_line(&format!("{}, seed {}: {}", test.test, failure.seed, failure.headline));
                    }
                }
            }
            for (first, tests) in others {
                add_line(&format!("{}: the same message as {first}", tests.join(", ")));
            }
        }
    }
    if labs.iter().flat_map(|lab| &lab.steps).any(|step| step.state != Done::Done) {
        text += "\nOnly `cargo lab watch` and `cargo lab run` count here. `cargo test` does not.\n";
    }
    text
}

/// The advice for the next step. If its failure leads to an earlier step, the advice includes the task of that one.
fn advice(course: &StepOrder, at: At, failure: Option<&FailedSeed>, language: Language) -> String {
    let (name, lab, step) = (course.name(at), course.lab(at), course.step(at));
    let words = step.words(language);
    let named = if lab.is_optional() { format!(" {lab}") } else { String::new() };
    let width = terminal_width().unwrap_or(usize::MAX);
    let task = |step: At| lay_out(&course.step(step).words(language).task, width).join("\n");
    let earlier = failure.map(|failure| course.advising(failure, at)).filter(|advising| *advising != at);
    let earlier = earlier.map_or_else(String::new, |earlier| {
        format!("For the broken rule, see {}\n{}\n\n", course.citation(earlier, language), task(earlier))
    });
    let suite = test_names::tests(&course.root, lab.package());
    let filters = Vec::from_iter(step.tests.iter().flat_map(|test| exact_filters(test, &suite)));
    format!(
        "Next is {name}, {}:\n{}\n\n{earlier}  cargo lab watch{named}    runs its tests whenever you save, and has \
         hints\n  cargo lab run {}\n",
        words.title,
        task(at),
        filters.join(" ")
    )
}

/// The filters that select only the tests with this short name. A filter also matches a part of a name, so
/// `concurrent_3A` needs its module to leave out `persist_concurrent_3A`. `suite` has full names.
fn exact_filters<'a>(name: &'a str, suite: &'a [String]) -> Vec<&'a str> {
    let matching = suite.iter().map(String::as_str).filter(|test| test.contains(name));
    let (meant, others): (Vec<_>, Vec<_>) = matching.partition(|test| is_named_by_course(test, name));
    if meant.is_empty() || others.is_empty() { vec![name] } else { meant }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failed() -> State {
        State::Failed(FailedSeed { seed: 7, rule: None, headline: "it is wrong".into(), taught_rule: None })
    }

    #[test]
    fn a_step_has_the_state_of_its_least_advanced_test() {
        let passed = || State::Passed { seeds: 20 };
        assert_eq!(Done::of(&[passed(), passed()]), Done::Done);
        assert_eq!(Done::of(&[passed(), State::Stale]), Done::Stale);
        assert_eq!(Done::of(&[State::Open, State::Stale, passed()]), Done::Open);
        assert_eq!(Done::of(&[State::Open, failed(), passed()]), Done::Failed);
    }

    #[test]
    fn lab_0_is_optional() {
        let steps = |states: [Done; 3]| {
            ["L0", "2A", "2A"].map(|name| lab(name).unwrap()).into_iter().zip(states).collect::<Vec<_>>()
        };
        let first = |states| Done::first_to_do(&steps(states));
        assert_eq!(first([Done::Open; 3]), Some(0));
        assert_eq!(first([Done::Done, Done::Open, Done::Open]), Some(1));
        assert_eq!(first([Done::Open, Done::Stale, Done::Failed]), Some(2));
        assert_eq!(first([Done::Open, Done::Done, Done::Done]), None);
        assert_eq!(lab("0"), lab("l0"));
    }

    #[test]
    fn a_step_that_is_not_done_comes_with_the_commands_that_count() {
        let names_commands = |state| {
            let steps = vec![StepStatus { step: "2A.1".into(), title: "x".into(), state, tests: Vec::new() }];
            let lab = LabStatus {
                lab: lab("2a").unwrap(),
                mit: None,
                label: "2A".into(),
                title: "x".into(),
                steps,
            };
            shown(&[lab], |_| false).contains("`cargo test`")
        };
        let states = [Done::Open, Done::Failed, Done::Stale, Done::Done];
        assert_eq!(states.map(names_commands), [true, true, true, false]);
    }

    #[test]
    fn failures_are_listed_below_their_step() {
        let test = |test: &str, state| TestStatus { test: test.into(), state, warnings: Warnings::default() };
        let tests = ["b_2A", "c_2A", "d_2A"].map(|name| test(name, failed()));
        let tests = [test("a_2A", State::Passed { seeds: 3 })].into_iter().chain(tests).collect();
        let step = StepStatus { step: "2A.1".into(), title: "It begins".into(), state: Done::Failed, tests };
        let labs = [LabStatus {
            lab: lab("2a").unwrap(),
            mit: None,
            label: "2A".into(),
            title: "elections".into(),
            steps: vec![step],
        }];
        let text = shown(&labs, |_| true);
        assert!(text.starts_with("2A  0 of 1 steps: elections\n    FAILED  2A.1  It begins\n"), "{text}");
        let failures: Vec<&str> =
            text.lines().skip(2).map(str::trim).take_while(|line| !line.is_empty()).collect();
        assert_eq!(failures, ["b_2A, seed 7: it is wrong", "c_2A, d_2A: the same message as b_2A"]);
        assert!(!shown(&labs, |_| false).contains("2A.1"));
        let json = serde_json::to_value(&labs).unwrap();
        assert_eq!(json[0]["steps"][0]["tests"][1]["state"], "failed");
        assert_eq!(json[0]["steps"][0]["tests"][1]["seed"], 7);
    }

    #[test]
    fn a_failure_adds_the_task_of_the_step_that_teaches_its_finding() {
        let course = StepOrder::read(std::path::Path::new(".."), None).unwrap();
        let (at, _) = course.find("backup_2B").unwrap();
        let taught_rule = Some("election-by-majority".into());
        let failure =
            FailedSeed { seed: 7, rule: Some("no-agreement".into()), headline: String::new(), taught_rule };
        let text = advice(&course, at, Some(&failure), Language::English);
        assert!(text.contains("For the broken rule, see docs/lab-2a.md, step 2A.4"), "{text}");
        assert!(!advice(&course, at, None, Language::English).contains("broken rule"));
    }
}
