//! Checks the table of the guides' demands: each is still in its guide, and its lab finds each bug that violates it.

use std::collections::BTreeMap;
use std::fs;

use lab_core::course::labs::Lab;
use lab_core::course::steps::{LabSteps, Language};
use labdocs::workspace::root;
use serde::Deserialize;

use crate::check;

#[derive(Deserialize)]
pub(crate) struct Demand {
    lab: String,
    /// Words of the guide.
    words: String,
    /// The numbers of mutants, separated by spaces.
    pub(crate) bugs: String,
    remark: String,
}

/// A line of the kill matrix.
#[derive(Deserialize)]
struct Trial {
    name: String,
    lab: String,
    /// The test that found the bug. Empty if none did.
    test: String,
}

fn table() -> String {
    fs::read_to_string(root().join("staff/mutants/demands.tsv")).unwrap()
}

fn parse(table: &str) -> Vec<Demand> {
    let mut reader = csv::ReaderBuilder::new().delimiter(b'\t').quoting(false).from_reader(table.as_bytes());
    reader.deserialize().map(Result::unwrap).collect()
}

pub(crate) fn demands() -> Vec<Demand> {
    parse(&table())
}

/// The lab that finds each bug, by the bug's number.
fn finders() -> BTreeMap<String, Lab> {
    let mut matrix = csv::Reader::from_path(root().join("docs/kill-matrix.csv")).unwrap();
    let found = matrix.deserialize::<Trial>().map(Result::unwrap).filter(|trial| !trial.test.is_empty());
    found
        .filter_map(|trial| Some((trial.name.split_once('-')?.0.to_owned(), trial.lab.parse().ok()?)))
        .collect()
}

/// A lab's guide, followed by the last hint and the recipe of each step.
fn guide_with_recipes(lab: Lab) -> String {
    let mut text = fs::read_to_string(root().join("docs").join(lab.guide())).unwrap();
    for step in LabSteps::read(&root(), lab).unwrap().unwrap().steps {
        let [.., hint] = &step.words(Language::English).hints;
        text += &format!("\n\n{hint}\n\n{}", step.recipe(Language::English).unwrap_or_default());
    }
    text
}

fn problems(demands: &[Demand]) -> Vec<String> {
    let (finders, mut problems) = (finders(), Vec::new());
    for lab in Lab::all() {
        let guide = guide_with_recipes(lab);
        let paragraphs = guide.split("\n\n").map(|it| Vec::from_iter(it.split_whitespace()).join(" "));
        let paragraphs = Vec::from_iter(paragraphs);
        let own = Vec::from_iter(demands.iter().filter(|demand| demand.lab == lab.name()));
        problems.extend(own.is_empty().then(|| format!("lab {lab} has no demands")));
        for Demand { words, bugs, remark, .. } in own {
            let mut object = |why: String| problems.push(format!("lab {lab}, {words:?}: {why}"));
            let Some(paragraph) = paragraphs.iter().find(|it| it.contains(words)) else {
                object("the guide does not say this".into());
                continue;
            };
            if bugs.is_empty() && !remark.starts_with("unchecked: ") {
                object("no bug violates it, and there is no reason".into());
            }
            for bug in bugs.split_whitespace() {
                match finders.get(bug) {
                    None => object(format!("no test finds bug {bug}")),
                    Some(finder) if *finder > lab && !paragraph.contains(&format!("lab {finder}")) => {
                        object(format!("only lab {finder} finds bug {bug}, and the guide does not say so"));
                    }
                    Some(_) => {}
                }
            }
        }
    }
    let unknown = demands.iter().filter(|demand| Lab::all().all(|lab| lab.name() != demand.lab));
    problems.extend(unknown.map(|demand| format!("there is no lab {}", demand.lab)));
    problems
}

#[test]
fn each_demand_is_checked_in_its_lab() {
    check(problems(&demands()));
}

#[test]
fn wrong_rows_are_found() {
    for row in [
        "2A\tnever say that you lead\t2001\t",
        "2A\tno longer say that you lead\t\t",
        "2A\tno longer say that you lead\t851\t",
        "2A\tno longer say that you lead\t2003\t",
        "2F\tno longer say that you lead\t2001\t",
    ] {
        let more = problems(&parse(&format!("{}{row}\n", table()))).len() - problems(&demands()).len();
        assert_eq!(more, 1, "{row}");
    }
}
