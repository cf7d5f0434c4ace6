//! Keeps the steps easy to follow: a task gives a goal and no procedure, a recipe is a list, paragraphs are short,
//! and code fits a terminal.

use lab_core::course::labs::Lab;
use lab_core::course::steps::{LabSteps, Language, Step};
use labdocs::workspace::root;
use pulldown_cmark::{Event, Parser, Tag, TagEnd};

use crate::check;

/// For a paragraph or an item of a list. That is about three lines of a terminal.
const WORDS_MAX: usize = 40;
/// `watch` indents code by 4 of a terminal's 80 columns.
const CODE_COLUMNS_MAX: usize = 76;

/// Two Chinese characters count as one word.
fn words(text: &str) -> usize {
    let chinese = text.chars().filter(|c| !c.is_ascii() && c.is_alphabetic()).count();
    let others = text.split(|c: char| c == ' ' || !c.is_ascii()).filter(|word| !word.is_empty());
    others.count() + chinese / 2
}

fn items(text: &str) -> usize {
    Parser::new(text).filter(|event| *event == Event::Start(Tag::Item)).count()
}

fn problems(text: &str) -> Vec<String> {
    let (mut problems, mut block) = (Vec::new(), String::new());
    if ["the guide", "指南"].iter().any(|guide| text.to_lowercase().contains(guide)) {
        problems.push(format!("the guide prints this text, and would refer to itself: {text}"));
    }
    for event in Parser::new(text) {
        match event {
            Event::Text(text) | Event::Code(text) => block += &text,
            Event::SoftBreak => {
                problems.push(format!("only the terminal would break the line after {block:?}"))
            }
            Event::End(TagEnd::CodeBlock) => {
                let wide = block.lines().filter(|line| line.len() > CODE_COLUMNS_MAX);
                problems.extend(wide.map(|line| format!("over {CODE_COLUMNS_MAX} columns: {line}")));
                block.clear();
            }
            Event::End(TagEnd::Paragraph | TagEnd::Item) | Event::Start(Tag::List(_) | Tag::CodeBlock(_)) => {
                if words(&block) > WORDS_MAX {
                    problems.push(format!("over {WORDS_MAX} words, so make it a list: {block}"));
                }
                block.clear();
            }
            _ => {}
        }
    }
    problems
}

/// A task begins with its goal, and says once what goes wrong without it. Numbered instructions belong in the recipe.
fn problems_of_task(task: &str, language: Language) -> Vec<String> {
    let [goal, without] = match language {
        Language::English => ["**Goal**: ", "\n**Without this**: "],
        Language::Chinese => ["**目标**：", "\n**没有它会怎样**："],
    };
    let is_numbered = Parser::new(task).any(|event| matches!(event, Event::Start(Tag::List(Some(_)))));
    let checks = [
        (!task.starts_with(goal), format!("the task does not begin with {goal:?}")),
        (task.matches(without).count() != 1, format!("the task needs one line {without:?}")),
        (is_numbered, "the task has numbered instructions".to_owned()),
    ];
    checks.into_iter().filter_map(|(is_wrong, problem)| is_wrong.then_some(problem)).collect()
}

fn problems_of_step(step: &Step) -> Vec<String> {
    let languages = [Language::English, Language::Chinese];
    let tasks = languages.map(|language| step.words(language).task.as_str());
    let recipes = languages.map(|language| step.recipe(language).unwrap_or_default());
    let mut found = Vec::from_iter(tasks.into_iter().chain(recipes).flat_map(problems));
    for language in languages {
        let words = step.words(language);
        found.extend(words.hints.iter().chain(&words.mistakes).flat_map(|text| problems(text)));
        found.extend(problems_of_task(&words.task, language));
    }
    for (what, texts) in [("task", tasks), ("recipe", recipes)] {
        let [english, chinese] = texts.map(items);
        if english == 0 || english != chinese {
            found
                .push(format!("the {what}'s lists have {english} items in English and {chinese} in Chinese"));
        }
    }
    found
}

#[test]
fn each_step_has_a_goal_and_a_recipe_without_long_paragraphs() {
    let mut all = Vec::new();
    for lab in Lab::all() {
        let Some(lab_steps) = LabSteps::read(&root(), lab).unwrap() else { continue };
        for (number, step) in (1..).zip(&lab_steps.steps) {
            all.extend(
                problems_of_step(step).iter().map(|problem| format!("step {lab}.{number}: {problem}")),
            );
        }
    }
    check(all);
}

#[test]
fn a_task_without_goal_or_harm_or_with_a_procedure_is_found() {
    let task = "**Goal**: a.\n\n**Without this**: b.\n\n- c";
    assert_eq!(problems_of_task(task, Language::English), [""; 0]);
    for (right, wrong) in [("Goal", "Do"), ("Without", "With"), ("- c", "1. c")] {
        assert_eq!(problems_of_task(&task.replace(right, wrong), Language::English).len(), 1, "{wrong}");
    }
}

#[test]
fn a_reference_to_the_guide_is_found() {
    for wrong in ["The guide has the four cases.", "四种情况见指南。"] {
        assert_eq!(problems(wrong).len(), 1, "{wrong}");
    }
}

#[test]
fn long_paragraphs_and_wide_code_are_found() {
    let longest = "word ".repeat(WORDS_MAX);
    assert_eq!(problems(&format!("{longest}\n- {longest}\n- {longest}\n```rust\na\n```")), [""; 0]);
    for wrong in [
        format!("{longest}`more`"),
        format!("1. {longest}more"),
        "任期".repeat(WORDS_MAX + 1),
        "- An item.\nA line that Markdown adds to the item.".to_owned(),
        format!("```rust\n{}\n```", "a".repeat(CODE_COLUMNS_MAX + 1)),
    ] {
        assert_eq!(problems(&wrong).len(), 1, "{wrong}");
    }
}
