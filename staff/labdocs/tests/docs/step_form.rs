//! Keeps the steps easy to follow: a task is a list, its paragraphs are short, and its code fits a terminal.

use lab::course::labs::Lab;
use lab::course::steps::{LabSteps, Language};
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

#[test]
fn each_step_is_a_list_without_long_paragraphs() {
    let mut all = Vec::new();
    for lab in Lab::all() {
        let Some(lab_steps) = LabSteps::read(&root(), lab).unwrap() else { continue };
        for (number, step) in (1..).zip(&lab_steps.steps) {
            let editions = [Language::English, Language::Chinese].map(|language| step.words(language));
            let texts = editions
                .iter()
                .flat_map(|words| words.hints.iter().chain(&words.mistakes).chain([&words.task]));
            let mut found = Vec::from_iter(texts.flat_map(|text| problems(text)));
            let [english, chinese] = editions.map(|words| items(&words.task));
            if english == 0 || english != chinese {
                found.push(format!(
                    "the task's lists have {english} items in English and {chinese} in Chinese"
                ));
            }
            all.extend(found.iter().map(|problem| format!("step {lab}.{number}: {problem}")));
        }
    }
    check(all);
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
