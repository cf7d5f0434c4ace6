//! Checks the structure of the guides, that every test has a description, and that generated parts are current.

use lab_core::course::labs::Lab;
use lab_core::course::steps::Language;
use lab_core::starter::{Files, test_tables};
use labdocs::markdown::Page;
use labdocs::mit_tests::Twins;
use labdocs::workspace::{guide, lab_tests, root};

use crate::check;

fn guide_of(lab: Lab) -> Page {
    Page::read(&root().join("docs").join(guide(lab)))
}

/// The rows of the tables of tests, as the website shows them.
fn rows_of_tests() -> Vec<Vec<String>> {
    let page = test_tables::page(Language::English);
    let names = Lab::all().map(test_tables::source).chain([page.to_owned()]);
    let read = |name: String| (name.clone(), std::fs::read(root().join(name)).unwrap().into());
    let mut files: Files = names.map(read).collect();
    test_tables::fill(&mut files).unwrap();
    Page::parse(&root().join(page), &String::from_utf8_lossy(&files[page])).rows
}

#[test]
fn the_tables_of_tests_list_exactly_the_tests_of_the_suites() {
    let tests = lab_tests();
    let rows = rows_of_tests();
    let listed = Vec::from_iter(
        rows.iter().map(|row| row[0].trim_end_matches(" (MIT)").trim_matches('`').to_string()),
    );
    let missing = tests.iter().filter(|test| !listed.contains(test)).map(|test| {
        format!("{test} has no description: add a [[test]] to the steps of its lab, and run `make generate`")
    });
    let unknown = listed.iter().filter(|test| !tests.contains(test));
    check(missing.chain(unknown.map(|test| format!("{test} has a description, but is no test"))).collect());
}

#[test]
fn each_guide_ends_with_what_comes_next() {
    let mut problems = Vec::new();
    for lab in Lab::all() {
        let text = std::fs::read_to_string(root().join("docs").join(guide(lab))).unwrap();
        let last = text.rsplit("\n\n").find(|paragraph| !paragraph.starts_with("<!--")).unwrap_or_default();
        if !last.starts_with("Next") {
            problems.push(format!("the guide of {lab} does not end with \"Next\""));
        }
    }
    check(problems);
}

#[test]
fn each_guide_links_to_its_questions_and_its_tests() {
    let mut problems = Vec::new();
    for lab in Lab::all() {
        let links = guide_of(lab).links;
        let questions = format!("questions.md#{}", guide(lab).trim_end_matches(".md"));
        let tests = format!("tests.md#lab-{}", lab.name().to_lowercase());
        let missing = [questions, tests].into_iter().filter(|link| !links.contains(link));
        problems.extend(missing.map(|link| format!("the guide of {lab} has no link to {link}")));
    }
    check(problems);
}

/// All guides have the same structure.
#[test]
fn each_guide_has_all_parts() {
    let mut problems = Vec::new();
    for lab in Lab::all() {
        let headings = guide_of(lab).headings;
        for part in ["What you build", "Read first", "Step by step", "Hints", "What the tests do"] {
            if !headings.iter().any(|(_, heading)| heading == part) {
                problems.push(format!("the guide of {lab} has no part {part:?}"));
            }
        }
    }
    check(problems);
}

#[test]
fn generated_parts_are_current() {
    let stale = labdocs::generated::stale().unwrap().into_iter();
    check(stale.map(|(path, _)| format!("{}: out of date: run `make generate`", path.display())).collect());
}

#[test]
fn each_of_mits_present_tests_has_a_twin() {
    let twins = Twins::of("2026".parse().unwrap());
    assert_eq!(twins.count(), 98);
    let problem =
        |test: &str| format!("MIT's {test} has no twin: name it in harness/test-index/src/mit-2026.txt");
    check(twins.unported(&lab_tests()).into_iter().map(problem).collect());
}

#[test]
fn the_tables_mark_as_many_of_mits_tests_as_the_list_of_labs_counts() {
    let rows = rows_of_tests();
    let marked =
        Vec::from_iter(rows.iter().filter_map(|row| row[0].strip_prefix('`')?.strip_suffix("` (MIT)")));
    let unmarked = test_tables::ported().filter(|test| !marked.contains(test));
    check(unmarked.map(|test| format!("{test} is listed as MIT's, but no table marks it")).collect());
    for row in Page::read(&root().join("docs/README.md")).rows {
        if let Some(lab) = Lab::all().find(|lab| row[0] == lab.name()) {
            let count = marked.iter().filter(|test| lab.has(test)).count();
            assert!(
                row[2].ends_with(&format!("({count})")),
                "docs/README.md: {count} tests of {lab} are MIT's"
            );
        }
    }
}

#[test]
fn tables_of_labs_have_the_hours_of_the_guides() {
    for row in Page::read(&root().join("docs/README.md")).rows {
        if let Some(lab) = Lab::all().find(|lab| row[0] == lab.name()) {
            assert_eq!(Ok(&row[3]), labdocs::steps::hours(lab).as_ref(), "docs/README.md, lab {lab}");
        }
    }
}
