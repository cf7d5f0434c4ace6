//! Checks that everything named in the steps of the labs exists.

use std::collections::BTreeMap;
use std::fs;

use lab_core::course::labs::Lab;
use lab_core::course::steps::{LabSteps, Language, Step};
use labdocs::steps::{guide, renewed};
use labdocs::workspace::{files, lab_tests, root};

use crate::check;

fn all_steps() -> Vec<(Lab, Vec<Step>)> {
    let steps = |lab| LabSteps::read(&root(), lab).unwrap().map(|it| (lab, it.steps));
    Lab::all().filter_map(steps).collect()
}

/// Finds unknown names in a lab's steps, and tests that do not belong to exactly one step.
fn unfit(lab: Lab, steps: &[Step], tests: &[String], functions: &str) -> Vec<String> {
    let mut problems = Vec::new();
    let mut belongs: BTreeMap<&str, usize> = BTreeMap::new();
    for (number, step) in (1..).zip(steps) {
        let mut object = |what: String| problems.push(format!("step {lab}.{number}: {what}"));
        if step.tests.is_empty() {
            object("it has no test".into());
        }
        for test in &step.tests {
            *belongs.entry(test).or_default() += 1;
            if !tests.contains(test) || !lab.has(test) {
                object(format!("the lab has no test {test}"));
            }
        }
        for function in &step.write {
            let name = function.rsplit("::").next().unwrap_or(function);
            if !functions.contains(&format!("fn {name}(")) {
                object(format!("the starter files have no function {function}"));
            }
        }
        let pages = step.rules.iter().filter(|rule| !root().join(format!("docs/rules/{rule}.md")).is_file());
        pages.for_each(|rule| object(format!("there is no page of rule {rule}")));
    }
    for test in tests.iter().filter(|test| lab.has(test)) {
        let times = belongs.get(test.as_str()).copied().unwrap_or_default();
        if times != 1 {
            problems.push(format!("{test} belongs to {times} steps of {lab}"));
        }
    }
    problems
}

/// The text of the starter files of a lab's crate. The functions of an optional lab are only in its contract.
fn functions(lab: Lab) -> String {
    let mut sources = files(&root().join(format!("staff/handout/{}", lab.package().sources())), "rs");
    sources
        .extend(lab.is_optional().then(|| root().join(lab.package().directory()).join("tests/contract.rs")));
    sources.iter().map(|path| fs::read_to_string(path).unwrap()).collect()
}

#[test]
fn each_test_belongs_to_one_step_and_all_names_exist() {
    let (tests, steps) = (lab_tests(), all_steps());
    assert!(steps.len() >= 8, "only {} labs have steps", steps.len());
    check(steps.iter().flat_map(|(lab, steps)| unfit(*lab, steps, &tests, &functions(*lab))).collect());
}

/// Reports, grades, `watch` and `status` print these texts as they are.
#[test]
fn texts_for_the_terminal_have_no_markdown_links() {
    let mut texts = Vec::new();
    for steps in Lab::all().filter_map(|lab| LabSteps::read(&root(), lab).unwrap()) {
        for language in [Language::English, Language::Chinese] {
            texts.extend(steps.steps.iter().filter_map(|step| step.recipe(language)).map(str::to_owned));
            for words in steps.steps.iter().map(|step| step.words(language)) {
                texts.extend([&words.title, &words.task].into_iter().chain(&words.hints).cloned());
            }
        }
        texts.extend(steps.tests.iter().map(|test| test.cells(Language::English)[0].clone()));
    }
    texts.retain(|text| text.contains("]("));
    check(texts);
}

/// These threads start with the server. Their `todo!` would be the first failure, whatever the first step asks for.
#[test]
fn the_threads_of_the_raft_starter_have_no_todo_of_their_own() {
    let starter = functions("2A".parse().unwrap());
    for thread in ["run_elections", "run_applier"] {
        let (_, rest) = starter.split_once(&format!("fn {thread}(")).unwrap();
        let (body, _) = rest.split_once("\n    }").unwrap();
        assert!(!body.contains("todo!("), "{thread} has a todo");
    }
}

#[test]
fn unknown_names_in_steps_are_found() {
    let (lab, steps) = all_steps().swap_remove(0);
    let (tests, functions) = (lab_tests(), functions(lab));
    let wrong = |change: &dyn Fn(&mut Step)| {
        let mut steps = steps.clone();
        change(&mut steps[0]);
        unfit(lab, &steps, &tests, &functions).join("\n")
    };
    assert!(wrong(&|step| step.tests[0] = "no_such_2A".into()).contains("no test no_such_2A"));
    assert!(wrong(&|step| step.tests.clear()).contains("belongs to 0 steps"));
    assert!(wrong(&|step| step.write = vec!["Raft::no_such".into()]).contains("no function Raft::no_such"));
    assert!(wrong(&|step| step.rules = vec!["no-such".into()]).contains("no page of rule no-such"));
}

#[test]
fn a_guide_without_marks_is_an_error() {
    let lab = Lab::graded().next().unwrap();
    let path = guide(lab, Language::English);
    assert!(renewed(&path, "# A guide\n", lab, Language::English).unwrap_err().contains("marks"));
}
