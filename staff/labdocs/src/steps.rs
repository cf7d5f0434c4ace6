//! Generates the parts "Step by step" and "Check your work" of the guides from the `steps` of each lab.

use std::path::{Path, PathBuf};

use lab_core::course::labs::Lab;
use lab_core::course::steps::{LabSteps, Language, RECIPE_FOLD, Step, recipes_file};

use crate::limits;
use crate::workspace::{self, root};

/// The comments before and after each generated part of a guide.
pub const MARKS: [&str; 2] = [
    "<!-- Made from the lab's `steps` by `make generate`: change it there. -->",
    "<!-- The end of what is made. -->",
];

/// The path of a lab's guide in a language.
pub fn guide(lab: Lab, language: Language) -> PathBuf {
    let edition = if language == Language::Chinese { "docs/zh" } else { "docs" };
    root().join(edition).join(workspace::guide(lab))
}

/// The estimated hours for a lab, such as `4–8`, from the top of its guide.
///
/// # Errors
/// Returns an error if the guide cannot be read or has no estimate.
pub fn hours(lab: Lab) -> Result<String, String> {
    let text = std::fs::read_to_string(guide(lab, Language::English)).map_err(|error| error.to_string())?;
    let hours = text.lines().find_map(|line| line.strip_prefix("Estimated time: ")?.strip_suffix(" hours."));
    hours.map(String::from).ok_or(format!("the guide of {lab} has no line `Estimated time: N–M hours.`"))
}

/// The text of a guide with these parts generated again. `None` if the lab has no steps.
///
/// # Errors
/// Returns an error with the location if the steps cannot be read or the marks are missing.
pub fn renewed(path: &Path, text: &str, lab: Lab, language: Language) -> Result<Option<String>, String> {
    let Some(steps) = LabSteps::read(&root(), lab).map_err(|error| error.to_string())? else {
        return Ok(None);
    };
    let (mut renewed, mut rest) = (String::new(), text);
    for part in [
        step_by_step(lab, &steps, language) + &limits::section(lab, language),
        check_your_work(&steps, language),
    ] {
        let found =
            rest.split_once(MARKS[0]).and_then(|(before, rest)| Some((before, rest.split_once(MARKS[1])?.1)));
        let (before, after) =
            found.ok_or(format!("{}: the marks {MARKS:?} are not there twice", path.display()))?;
        renewed += &format!("{before}{}\n\n{part}{}", MARKS[0], MARKS[1]);
        rest = after;
    }
    Ok(Some(renewed + rest))
}

/// The fixed texts of "Step by step".
struct Frame {
    title: &'static str,
    intro: &'static str,
    write: &'static str,
    tests: &'static str,
    other_tests: &'static str,
    rules: &'static str,
    mistakes: &'static str,
    stuck: &'static str,
    /// What stands before and after the path of the file with the recipes.
    recipes: [&'static str; 2],
    stop: &'static str,
    comma: &'static str,
}

const ENGLISH: Frame = Frame {
    title: "Step by step",
    intro: "[`cargo lab watch`](running.md#step-by-step) leads you through these steps, with hints.",
    write: "Functions: ",
    tests: "Tests",
    other_tests: "Tests: all the remaining ones.",
    rules: "Rules: ",
    mistakes: "Common mistakes:",
    stuck: "Stuck?",
    recipes: [
        "Press `h` in `cargo lab watch` for one hint after another. The last hint of a step is its recipe, which says \
         what to write. This guide shows no recipe, so that you do not read one by accident. The recipes are also in ",
        ".",
    ],
    stop: ". ",
    comma: ", ",
};

const CHINESE: Frame = Frame {
    title: "分步完成",
    intro: "[`cargo lab watch`](running.md#分步完成) 会带你完成这些步骤，并给出提示。",
    write: "函数：",
    tests: "测试",
    other_tests: "测试：其余的全部测试。",
    rules: "规则：",
    mistakes: "常见的错误：",
    stuck: "卡住了？",
    recipes: [
        "在 `cargo lab watch` 里按 `h`，可以逐条查看提示。每一步的最后一条提示是具体做法，直接告诉你该写什么。\
         为了不让你无意中读到，本指南不包含具体做法。具体做法也在 ",
        " 里。",
    ],
    stop: "。",
    comma: "、",
};

/// Formats a location in the paper, such as `section 5.1` or `figure 2`.
fn where_it_stands(place: &str, language: Language) -> String {
    match (language, place.split_once(' ')) {
        (Language::Chinese, Some(("section", number))) => format!("（第 {number} 节）"),
        (Language::Chinese, Some((_, number))) => format!("（图 {number}）"),
        _ => format!("({place})"),
    }
}

/// Turns the paths of pages, which the terminal shows as they are, into links: `docs/lessons/majority.md` becomes
/// `[majority](lessons/majority.md)`.
fn with_links(text: &str, language: Language) -> String {
    let edition = if language == Language::Chinese { "docs/zh/" } else { "docs/" };
    let is_of_path = |letter: char| letter.is_ascii_alphanumeric() || "-/".contains(letter);
    let mut parts = text.split(edition);
    let mut linked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        linked += &match part.split_once(".md").filter(|(page, _)| page.chars().all(is_of_path)) {
            Some((page, rest)) => format!("[{}]({page}.md){rest}", page.rsplit('/').next().unwrap_or(page)),
            None => format!("{edition}{part}"),
        };
    }
    linked
}

fn check_your_work(lab: &LabSteps, language: Language) -> String {
    let title = if language == Language::Chinese { "检查一下" } else { "Check your work" };
    let points: String = lab.check(language).iter().map(|point| format!("- {point}\n")).collect();
    format!("## {title}\n\n{points}\n")
}

fn step_by_step(name: Lab, lab: &LabSteps, language: Language) -> String {
    let frame = if language == Language::Chinese { CHINESE } else { ENGLISH };
    let mut text = format!("## {}\n\n{}\n", frame.title, frame.intro);
    if lab.steps.iter().any(|step| step.recipe(language).is_some()) {
        // An editor shows a fold open, so the fold only says where the recipes are.
        let [before, after] = frame.recipes;
        text += &folded(RECIPE_FOLD, frame.stuck, &format!("{before}`{}`{after}", recipes_file(name)));
    }
    for (number, step) in (1..).zip(&lab.steps) {
        text += &format!("\n### {number}. {}\n\n", step.words(language).title);
        // The last step gets every test that no other step names, so its list would say nothing new.
        let names_tests = number == 1 || number < lab.steps.len();
        let tests =
            if names_tests { folded_tests(step, &frame) } else { format!("\n{}\n", frame.other_tests) };
        text += &step_text(step, &tests, &frame, language);
    }
    text + "\n"
}

fn code(names: &[String], frame: &Frame) -> String {
    Vec::from_iter(names.iter().map(|name| format!("`{name}`"))).join(frame.comma)
}

fn folded_tests(step: &Step, frame: &Frame) -> String {
    folded(["<details>", "</details>"], frame.tests, &code(&step.tests, frame))
}

/// A step below its heading. `tests` is the paragraph about its tests.
fn step_text(step: &Step, tests: &str, frame: &Frame, language: Language) -> String {
    let words = step.words(language);
    let mut text = String::new();
    if let Some((sentence, place)) = &step.paper {
        text += &format!("> \"{sentence}\" {}\n\n", where_it_stands(place, language));
    }
    text += &format!("{}\n", with_links(words.task.trim_end(), language));
    if !words.mistakes.is_empty() {
        text += &format!("\n{}\n\n", frame.mistakes);
        words.mistakes.iter().for_each(|mistake| text += &format!("- {mistake}\n"));
    }
    let pages: Vec<String> = step.rules.iter().map(|rule| format!("[{rule}](rules/{rule}.md)")).collect();
    let facts = [(frame.write, code(&step.write, frame)), (frame.rules, pages.join(frame.comma))];
    let facts = facts.iter().filter(|(_, names)| !names.is_empty());
    let facts: String = facts.map(|(what, names)| format!("{what}{names}{}", frame.stop)).collect();
    if !facts.is_empty() {
        text += &format!("\n{}\n", facts.trim_end());
    }
    text + tests
}

fn folded([begin, end]: [&str; 2], summary: &str, text: &str) -> String {
    format!("\n{begin}\n<summary>{summary}</summary>\n\n{text}\n\n{end}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_paths_of_pages_become_links() {
        let linked = with_links("`docs/rules`: see docs/lessons/a-1.md, docs/play.md.", Language::English);
        assert_eq!(linked, "`docs/rules`: see [a-1](lessons/a-1.md), [play](play.md).");
        assert_eq!(with_links("见 docs/zh/play.md。", Language::Chinese), "见 [play](play.md)。");
    }

    #[test]
    fn test_names_are_folded_and_recipes_are_only_pointed_to() {
        let name = "4B".parse().unwrap();
        let lab = LabSteps::read(&root(), name).unwrap().unwrap();
        let step = &lab.steps[2];
        for (language, frame) in [(Language::English, ENGLISH), (Language::Chinese, CHINESE)] {
            let text = step_text(step, &folded_tests(step, &frame), &frame, language);
            let (shown, tests) = text.split_once("<details>").unwrap();
            assert!(step.tests.iter().all(|test| tests.contains(test) && !shown.contains(test)), "{text}");
            let guide = step_by_step(name, &lab, language);
            assert!(guide.contains("`shardkv/steps/recipes/4b.toml`"), "{guide}");
            let first_line = step.recipe(language).unwrap().lines().next().unwrap();
            assert!(
                !guide.contains(first_line) && !guide.contains(&step.words(language).hints[2]),
                "{guide}"
            );
        }
    }
}
