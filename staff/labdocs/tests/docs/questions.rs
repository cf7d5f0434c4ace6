//! Checks the form of `docs/questions.md`. The test `examples` checks its drawings against their runs, and `names`
//! checks that the tests which it names exist.

use std::fs;

use lab_core::course::labs::Lab;
use labdocs::markdown::Page;
use labdocs::workspace::root;

use crate::check;

/// Whether a question links to a lesson or to a section of a page as its answer. The test `links` follows the link.
fn links_to_answer(question: &str) -> bool {
    let link = ["[Answer](", "[答案]("].iter().find_map(|text| question.split_once(text)?.1.split_once(')'));
    link.is_some_and(|(target, _)| target.starts_with("lessons/") || target.contains(".md#"))
}

/// The questions of a lab that have no answer, or a folded one that does not say where to see it happen.
fn unsupported(section: &str) -> Vec<String> {
    let is_supported = |answer: &str| {
        let page = Page::parse(&root(), answer);
        answer.contains("<!-- drawing: ")
            || page.links.iter().any(|link| link.starts_with("lessons/"))
            || page.code_spans.iter().any(|span| Lab::of_test(span).is_some())
    };
    let mut problems = Vec::new();
    for question in section.split("\n**").skip(1) {
        let title = question.lines().next().unwrap_or_default();
        match question.split_once("</summary>\n\n").and_then(|(_, rest)| rest.split_once("\n</details>")) {
            None if links_to_answer(question) => {}
            None => problems.push(format!("no folded or linked answer: {title}")),
            Some((answer, _)) if is_supported(answer) => {}
            Some(_) => problems.push(format!("no drawing, lesson or test in the answer: {title}")),
        }
    }
    problems
}

/// A handout keeps only the sections of its own labs.
#[test]
fn each_lab_has_a_marked_section_with_answered_questions() {
    for page in ["docs/questions.md", "docs/zh/questions.md"] {
        let text = fs::read_to_string(root().join(page)).unwrap();
        for lab in Lab::all() {
            let beginning = format!("<!-- only lab {lab} -->\n\n## ");
            let (_, rest) = text.split_once(&beginning).unwrap_or_else(|| panic!("{page} lacks {beginning}"));
            let section = rest.split("<!-- only lab ").next().unwrap_or_default();
            assert!(section.contains("\n**"), "{page} has no question for lab {lab}");
            check(unsupported(section));
        }
    }
}

#[test]
fn an_open_or_unsupported_answer_is_found() {
    let folded =
        |answer: &str| format!("\n**1. Why?**\n\n<details><summary>A</summary>\n\n{answer}\n\n</details>\n");
    assert_eq!(unsupported(&folded("See `basic_agree_2B`.")), [""; 0]);
    assert_eq!(unsupported(&folded("Because.")).len(), 1);
    assert_eq!(unsupported("\n**1. Why?**\n\nSee `basic_agree_2B`.\n").len(), 1);
    assert_eq!(unsupported("\n**1.** Why? [Answer](election.md#a-split-vote)\n"), [""; 0]);
    assert_eq!(unsupported("\n**1.** Why? [Answer](election.md)\n").len(), 1);
}
