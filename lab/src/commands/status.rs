//! `cargo lab status`: shows a student's progress, step by step.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use lab_core::course::labs::Lab;
use lab_core::course::steps::{LabSteps, Language};
use lab_core::course::test_names;
use lab_core::engine::workspace::{Workspace, is_named_by_course};
use lab_core::outcome::verdict::FailedSeed;
use lab_core::outcome::warnings::Warnings;
use lab_core::terminal::markdown::lay_out;
use lab_core::terminal::text::{folded, padded, terminal_width};
use serde::Serialize;

use crate::tracking::step_order::StepState;

use crate::tracking::saved_results::{Progress, Sources, State};
use crate::tracking::step_count::StepCount;
use crate::tracking::step_order::{At, StepOrder};
use crate::tracking::warning_lines::warning_lines;

/// Shows which steps of the labs are done, and what comes next
///
/// It shows the results that `cargo lab run` and `cargo lab watch` have stored, and runs nothing itself.
/// Steps that passed before your last edit still count, and are marked `again`. An optional lab is shown only if you
/// name it.
///
/// Exit code: 0, or 2 if the status could not be read.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab status            all labs, and the steps of the one you are at
  cargo lab status 2B         the steps of a lab
  cargo lab status --json     for programs; see lab/status-json.md in the labs' repository")]
pub(crate) struct Args {
    /// Labs whose steps to show
    labs: Vec<String>,
    /// Print everything as JSON
    #[arg(long)]
    json: bool,
}

/// Parses the name of a lab as people type it: in a tree, any of its names there. A name for several labs
/// gives the first.
pub(crate) fn lab(name: &str) -> Result<Lab, String> {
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
    #[serde(skip)]
    count: StepCount,
    #[serde(skip)]
    warnings: Vec<String>,
}

#[derive(Debug, Serialize)]
struct StepStatus {
    /// The lab and the number of the step, such as `2B.3`.
    step: String,
    title: String,
    state: StepState,
    #[serde(skip)]
    is_unchecked: bool,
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
    let lab = |(index, (lab, steps)): (usize, &(Lab, LabSteps))| LabStatus {
        lab: *lab,
        mit: course.names.syllabus().mit_name(*lab),
        label: course.names.label(*lab),
        title: steps.title(language).to_owned(),
        steps: Vec::new(),
        count: StepCount::of(&course, index, &progress, &sources),
        warnings: warning_lines(
            steps.steps.iter().flat_map(|step| &step.tests),
            &progress,
            &sources,
            language,
        ),
    };
    let mut labs: Vec<LabStatus> = course.labs.iter().enumerate().map(lab).collect();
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
            is_unchecked: course.is_unchecked(at, &progress, &sources),
            tests: step.tests.iter().map(test).collect(),
        });
    }
    if args.json {
        labs.retain(|status| named.is_empty() || named.contains(&status.lab));
        let document = serde_json::json!({ "version": 1, "labs": labs });
        println!("{}", serde_json::to_string_pretty(&document)?);
        return Ok(ExitCode::SUCCESS);
    }
    let next = course.next_to_write(&progress, &sources);
    let is_next = |lab: Lab| next.is_some_and(|at| course.lab(at) == lab);
    println!("{}", shown(&labs, |lab| named.contains(&lab) || named.is_empty() && is_next(lab), language));
    if named.is_empty() {
        print!("{}", optional_labs(&course, language)?);
    }
    if let Some(lab) = named.last() {
        print!("{}", model_solution(&course.model_files(*lab, &progress, &sources), language));
    }
    let left_over = course.left_over(&progress, &sources, language);
    match next {
        Some(at) => {
            if let Some(broken) = course.present(&progress, &sources).filter(|present| *present != at) {
                let name = course.name(broken);
                let english =
                    format!("Step {name} failed before your edit, so `cargo lab watch` runs it first.");
                let chinese = format!("步骤 {name} 在你修改之前失败了，所以 `cargo lab watch` 会先运行它。");
                println!("{}\n", language.pick(english, chinese));
            }
            let failure = labs[at.lab].steps[at.step].tests.iter().find_map(|test| match &test.state {
                State::Failed(failure) => Some(failure),
                _ => None,
            });
            print!("{}", advice(&course, at, failure, language));
        }
        None if optional.is_some() && course.present(&progress, &sources).is_none() => {
            println!(
                "{}",
                language.pick("All steps from this lab on are done.", "从这个实验起的所有步骤都完成了。")
            );
        }
        None => {
            let done = language.pick("All steps of all labs are done.", "所有实验的所有步骤都完成了。");
            println!("{}", left_over.as_deref().unwrap_or(done));
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// A line for each optional lab of the tree.
fn optional_labs(course: &StepOrder, language: Language) -> io::Result<String> {
    let mut text = String::new();
    for lab in course.names.syllabus().labs().filter(|lab| lab.is_optional()) {
        if let Some(steps) = LabSteps::read(&course.root, lab)? {
            let title = steps.title(language);
            text += &language.pick(
                format!("Optional: {lab}, {title}. See `cargo lab status {lab}`.\n\n"),
                format!("选做：{lab}，{title}。见 `cargo lab status {lab}`。\n\n"),
            );
        }
    }
    Ok(text)
}

/// A paragraph that lists these files of a solution, if there are any. It does not break a path.
fn model_solution(files: &[PathBuf], language: Language) -> String {
    if files.is_empty() {
        return String::new();
    }
    let heading = language.pick("Compare your code with this solution:", "可以把你的代码和这份实现对照：");
    format!("{heading}\n{}\n", String::from_iter(files.iter().map(|file| format!("  {}\n", file.display()))))
}

/// A line for each lab, followed by its steps if the lab is `open`. If a step is not done, a last line says which
/// commands count, because the student may have seen its tests pass elsewhere.
fn shown(labs: &[LabStatus], open: impl Fn(Lab) -> bool, language: Language) -> String {
    let mut text = String::new();
    let width = labs.iter().map(|lab| lab.label.len()).max().unwrap_or_default();
    for lab in labs {
        text += &format!("{:<width$}  {}\n", lab.label, summary(lab, language));
        if open(lab.lab) {
            text += &step_list(lab, language);
        }
    }
    if labs.iter().flat_map(|lab| &lab.steps).any(|step| step.state != StepState::Done) {
        text += language.pick(
            "\nOnly `cargo lab watch` and `cargo lab run` count here. `cargo test` does not.\n",
            "\n这里只统计 `cargo lab watch` 和 `cargo lab run` 的结果，不统计 `cargo test`。\n",
        );
    }
    text
}

/// The numbers of a lab's steps, and its title.
fn summary(lab: &LabStatus, language: Language) -> String {
    let mut text = lab.count.text(language, ["", ""]);
    let skipped =
        lab.steps.iter().filter(|step| step.state == StepState::Stale && !step.is_unchecked).count();
    if skipped > 0 {
        text += &language.pick(format!(", {skipped} to run again"), format!("，{skipped} 步待重跑"));
    }
    let has_warning = |step: &&StepStatus| step.tests.iter().any(|test| !test.warnings.is_empty());
    let warned = lab.steps.iter().filter(has_warning).count();
    if warned > 0 {
        text += &language.pick(format!(", {warned} with warnings"), format!("，{warned} 步有警告"));
    }
    text + language.pick(": ", "：") + &lab.title
}

/// The steps of a lab, each with its failures, and then the warnings.
fn step_list(lab: &LabStatus, language: Language) -> String {
    let mut text = String::new();
    // For each headline, the first test that failed with it.
    let mut headlines: BTreeMap<&str, &str> = BTreeMap::new();
    for step in &lab.steps {
        let word = if step.is_unchecked { StepState::Stale } else { step.state }.word(language);
        text += &format!("    {} {}  {}\n", padded(word, 7), step.step, step.title);
        let mut others: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let mut add_line = |english: String, chinese: String| {
            text += &format!("                  {}\n", folded(&language.pick(english, chinese), 18));
        };
        for TestStatus { test, state, warnings } in &step.tests {
            if *state == State::Stale && warnings.is_skipped(1) {
                add_line(
                    format!("{test}: skipped, so it must run in virtual time"),
                    format!("{test}：已跳过，需要在虚拟时间里运行"),
                );
            }
            let State::Failed(FailedSeed { seed, headline, .. }) = state else { continue };
            match headlines.get(headline.as_str()) {
                Some(first) => others.entry(first).or_default().push(test),
                None => {
                    headlines.insert(headline, test);
                    add_line(
                        format!("{test}, seed {seed}: {headline}"),
                        format!("{test}，种子 {seed}：{headline}"),
                    );
                }
            }
        }
        for (first, tests) in others {
            add_line(
                format!("{}: the same message as {first}", tests.join(", ")),
                format!("{}：失败信息与 {first} 相同", tests.join("、")),
            );
        }
    }
    text.extend(lab.warnings.iter().map(|line| format!("    {}\n", folded(line, 6))));
    text
}

/// The advice for the next step. If its failure leads to an earlier step, the advice includes the task of that one.
fn advice(course: &StepOrder, at: At, failure: Option<&FailedSeed>, language: Language) -> String {
    let (name, lab, step) = (course.name(at), course.lab(at), course.step(at));
    let title = &step.words(language).title;
    let named = if lab.is_optional() { format!(" {lab}") } else { String::new() };
    let width = terminal_width().unwrap_or(usize::MAX);
    let task = |step: At| lay_out(&course.step(step).words(language).task, width).join("\n");
    let earlier = failure.map(|failure| course.advising(failure, at)).filter(|advising| *advising != at);
    let earlier = earlier.map_or_else(String::new, |earlier| {
        let see = language.pick("For the broken rule, see", "违反的规则见");
        format!("{see} {}\n{}\n\n", course.citation(earlier, language), task(earlier))
    });
    let suite = test_names::tests(&course.root, lab.package());
    let filters = Vec::from_iter(step.tests.iter().flat_map(|test| exact_filters(test, &suite)));
    format!(
        "{}\n{}\n\n{earlier}  cargo lab watch{named}    {}\n  cargo lab run {}\n",
        language.pick(format!("Next is {name}, {title}:"), format!("下一步是 {name}，{title}：")),
        task(at),
        language
            .pick("runs its tests whenever you save, and has hints", "每次保存都运行这一步的测试，还有提示"),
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

    fn lab_of_one_step(state: StepState, tests: Vec<TestStatus>) -> [LabStatus; 1] {
        let step =
            StepStatus { step: "2A.1".into(), title: "It begins".into(), state, is_unchecked: false, tests };
        [LabStatus {
            lab: lab("2a").unwrap(),
            mit: None,
            label: "2A".into(),
            title: "elections".into(),
            steps: vec![step],
            count: StepCount::default(),
            warnings: Vec::new(),
        }]
    }

    #[test]
    fn a_step_has_the_state_of_its_least_advanced_test() {
        let passed = || State::Passed { seeds: 20 };
        assert_eq!(StepState::of(&[passed(), passed()]), StepState::Done);
        assert_eq!(StepState::of(&[passed(), State::Stale]), StepState::Stale);
        assert_eq!(StepState::of(&[State::Open, State::Stale, passed()]), StepState::Open);
        assert_eq!(StepState::of(&[State::Open, failed(), passed()]), StepState::Failed);
    }

    #[test]
    fn lab_0_is_optional() {
        let steps = |states: [StepState; 3]| {
            ["L0", "2A", "2A"].map(|name| lab(name).unwrap()).into_iter().zip(states).collect::<Vec<_>>()
        };
        let first = |states| StepState::first_to_do(&steps(states));
        assert_eq!(first([StepState::Open; 3]), Some(0));
        assert_eq!(first([StepState::Done, StepState::Open, StepState::Open]), Some(1));
        assert_eq!(first([StepState::Open, StepState::Stale, StepState::Failed]), Some(2));
        assert_eq!(first([StepState::Open, StepState::Done, StepState::Done]), None);
        assert_eq!(lab("0"), lab("l0"));
    }

    #[test]
    fn a_step_that_is_not_done_comes_with_the_commands_that_count() {
        let names_commands = |state| {
            shown(&lab_of_one_step(state, Vec::new()), |_| false, Language::English).contains("`cargo test`")
        };
        let states = [StepState::Open, StepState::Failed, StepState::Stale, StepState::Done];
        assert_eq!(states.map(names_commands), [true, true, true, false]);
    }

    #[test]
    fn failures_are_listed_below_their_step() {
        let test = |test: &str, state| TestStatus { test: test.into(), state, warnings: Warnings::default() };
        let tests = ["b_2A", "c_2A", "d_2A"].map(|name| test(name, failed()));
        let tests = [test("a_2A", State::Passed { seeds: 3 })].into_iter().chain(tests).collect();
        let labs = lab_of_one_step(StepState::Failed, tests);
        let text = shown(&labs, |_| true, Language::English);
        assert!(text.contains(" steps: elections\n    FAILED  2A.1  It begins\n"), "{text}");
        assert!(
            shown(&labs, |_| true, Language::Chinese).contains("\n    失败    2A.1"),
            "the columns line up"
        );
        let failures: Vec<&str> =
            text.lines().skip(2).map(str::trim).take_while(|line| !line.is_empty()).collect();
        assert_eq!(failures, ["b_2A, seed 7: it is wrong", "c_2A, d_2A: the same message as b_2A"]);
        assert!(!shown(&labs, |_| false, Language::English).contains("2A.1"));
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
