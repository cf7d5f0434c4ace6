//! Checks that each lab's guide describes all tests of the lab, and that generated parts are current.

use lab::course::labs::Lab;
use labdocs::markdown::Page;
use labdocs::mit_tests::Twins;
use labdocs::workspace::{guide, lab_tests, root};

use crate::check;

fn guide_of(lab: Lab) -> Page {
    Page::read(&root().join("docs").join(guide(lab)))
}

/// The tests at the beginning of the rows in a guide's tables.
fn told(guide: &Page) -> Vec<String> {
    let first = guide.rows.iter().map(|row| row[0].trim_matches('`').to_string());
    first.filter(|test| Lab::of_test(test).is_some()).collect()
}

#[test]
fn guides_list_exactly_the_tests_of_their_lab() {
    let tests = lab_tests();
    let mut objections = Vec::new();
    for lab in Lab::all() {
        let told = told(&guide_of(lab));
        for test in tests.iter().filter(|test| lab.has(test)) {
            if !told.contains(test) {
                objections.push(format!(
                    "{test} has no description: add a [[test]] to the steps of {lab}, and run `make generate`"
                ));
            }
        }
        let strange = told.iter().filter(|test| !tests.contains(test) || !lab.has(test));
        objections.extend(
            strange.map(|test| format!("the guide of {lab} tells of {test}, which is no test of it")),
        );
    }
    check(objections);
}

/// All guides have the same structure.
#[test]
fn each_guide_has_all_parts() {
    let mut objections = Vec::new();
    for lab in Lab::all() {
        let headings = guide_of(lab).headings;
        for part in ["What you build", "Read first", "Step by step", "Hints", "What the tests do"] {
            if !headings.iter().any(|(_, heading)| heading == part) {
                objections.push(format!("the guide of {lab} has no part {part:?}"));
            }
        }
    }
    check(objections);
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
    let objection =
        |test: &str| format!("MIT's {test} has no twin: name it in harness/labindex/src/mit-2026.txt");
    check(twins.unported(&lab_tests()).into_iter().map(objection).collect());
}

#[test]
fn tables_of_labs_have_the_hours_of_the_guides() {
    for row in Page::read(&root().join("docs/README.md")).rows {
        if let Some(lab) = Lab::all().find(|lab| row[0] == lab.name()) {
            assert_eq!(Ok(&row[3]), labdocs::steps::hours(lab).as_ref(), "docs/README.md, lab {lab}");
        }
    }
}

/// The number of a lab's tests that are not from MIT. The table of labs has MIT's in parentheses.
fn others(lab: Lab) -> usize {
    let rows = Page::read(&root().join("docs/README.md")).rows;
    let row = rows.iter().find(|row| row[0] == lab.name());
    let row = row.unwrap_or_else(|| panic!("docs/README.md: no row of {lab}"));
    let from_mit: usize = row[2].split(['(', ')']).nth(1).unwrap().parse().unwrap();
    // One of our tests may port several of MIT's.
    lab_tests().iter().filter(|test| lab.has(test)).count().saturating_sub(from_mit)
}

/// Finds rows of a guide with a wrong number of tests that are not from MIT.
fn miscounted(guide: &Page, others: usize) -> Vec<String> {
    const WORDS: [&str; 13] = [
        "no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven",
        "twelve",
    ];
    let told = |row: &Vec<String>| Some(row[0].strip_prefix("the ")?.strip_suffix(" others")?.to_string());
    let wrong = |word: &String| WORDS.contains(&&**word) && WORDS.get(others) != Some(&&**word);
    let words = guide.rows.iter().filter_map(told).filter(wrong);
    words.map(|word| format!("{}: there are {others} others, not {word}", guide.path.display())).collect()
}

#[test]
fn guides_count_the_tests_that_are_not_from_mit() {
    let of_lab = |lab| miscounted(&guide_of(lab), others(lab));
    check(Lab::all().flat_map(of_lab).collect());
}

#[test]
fn a_wrong_count_is_found() {
    let page = Page::parse(&root().join("page.md"), "| h |\n|---|\n| the two others | 20 ms |\n");
    assert!(miscounted(&page, 2).is_empty());
    assert_eq!(miscounted(&page, 3).len(), 1);
}
