//! [`Counts`]: the numbers of tests and mutants. A page marks each one that it gives:
//! `<!-- count: tests 2A -->26`. The mark must not begin a line, or Markdown takes the line for HTML.

use std::collections::{BTreeMap, BTreeSet};

use lab_core::course::labs::Lab;
use lab_core::course::syllabus::Syllabus;
use serde::Deserialize;

use crate::workspace::{lab_tests, root};

const MARK: [&str; 2] = ["<!-- count: ", " -->"];

/// The numbers by their names.
pub(crate) struct Counts(BTreeMap<String, usize>);

/// A row of `docs/kill-matrix.csv`.
#[derive(Default, Deserialize)]
struct Solution {
    /// The name of the bug, followed by `@` and a variant if that has the bug in place of the reference.
    name: String,
    kind: String,
    /// The first test that failed. Empty if none did.
    test: String,
    objection: String,
    seeds: Option<usize>,
    /// For a correct solution, its tests and seeds: `2A: 28 x 3, 2B: 59 x 3`.
    labs: String,
}

impl Counts {
    /// Counts the tests in the suites, and the solutions in the kill matrix.
    pub(crate) fn take() -> Result<Counts, String> {
        let tests = lab_tests();
        let of = |lab: Lab| tests.iter().filter(|test| lab.has(test)).count();
        let mut counts: BTreeMap<_, _> = Lab::all().map(|lab| (format!("tests {lab}"), of(lab))).collect();
        counts.insert("tests".into(), Lab::graded().map(of).sum());
        counts.extend(Syllabus::all().map(|it| (format!("tests {it}"), it.graded().map(of).sum())));
        let matrix = csv::Reader::from_path(root().join("docs/kill-matrix.csv"));
        let matrix = matrix.and_then(|mut rows| rows.deserialize().collect::<Result<Vec<_>, _>>());
        let found = matrix.map_err(|error| error.to_string()).and_then(|matrix| of_matrix(&matrix));
        let found = found.map_err(|error| format!("docs/kill-matrix.csv: {error}"))?;
        counts.extend(found.map(|(name, count)| (name.to_owned(), count)));
        Ok(Counts(counts))
    }

    /// A page with the right number after each mark.
    pub(crate) fn renewed(&self, page: &str) -> Result<String, String> {
        let mut parts = page.split(MARK[0]);
        let mut renewed = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (name, rest) = part.split_once(MARK[1]).ok_or("the mark of a count has no end")?;
            let count = self.0.get(name).ok_or_else(|| format!("{name:?} is none of {:?}", self.0.keys()))?;
            let rest = rest.trim_start_matches(|c: char| c.is_ascii_digit());
            renewed += &format!("{}{name}{}{count}{rest}", MARK[0], MARK[1]);
        }
        Ok(renewed)
    }
}

/// The counts of the kill matrix. The pages say that all safety bugs are found and all correct solutions pass,
/// so anything else is an error.
fn of_matrix(matrix: &[Solution]) -> Result<[(&'static str, usize); 6], String> {
    let of_kind = |kind: &'static str| matrix.iter().filter(move |it| it.kind == kind);
    let escaped = of_kind("safety").find(|it| it.test.is_empty());
    if let Some(wrong) = escaped.or(of_kind("correct").find(|it| !it.test.is_empty())) {
        return Err(format!("the tests misjudge {}, so the manual's figures are not true", wrong.name));
    }
    let bugs = |wanted: fn(&&Solution) -> bool| -> BTreeSet<_> {
        of_kind("safety").filter(wanted).map(|it| it.name.split('@').next()).collect()
    };
    let (all, warned) = (bugs(|_| true), bugs(|it| it.objection == "warning"));
    let labs = of_kind("correct").flat_map(|it| it.labs.split(", "));
    let seeds = labs.filter_map(|lab| lab.split_once(" x ")?.1.parse().ok()).min();
    Ok([
        ("safety bugs", all.len()),
        ("bugs that fail", all.len() - warned.len()),
        ("bugs that warn", warned.len()),
        ("seeds for correct solutions", seeds.unwrap_or_default()),
        ("seeds for safety bugs", of_kind("safety").filter_map(|it| it.seeds).max().unwrap_or_default()),
        ("correct solutions", of_kind("correct").count()),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_marked_numbers_are_replaced() {
        let counts = Counts([("tests".to_owned(), 254)].into());
        let renewed = counts.renewed("249 and <!-- count: tests -->249 (66)");
        assert_eq!(renewed.as_deref(), Ok("249 and <!-- count: tests -->254 (66)"));
        assert!(counts.renewed("a <!-- count: tsets -->1").unwrap_err().contains("tsets"));
    }

    #[test]
    fn a_bug_counts_once_and_must_be_found_in_each_variant() {
        let row = |name: &str, kind: &str, test: &str, seeds| Solution {
            name: name.into(),
            kind: kind.into(),
            test: test.into(),
            seeds: Some(seeds),
            labs: "2A: 28 x 5, 3A: 43 x 4".into(),
            ..Solution::default()
        };
        let mut matrix =
            vec![row("1", "safety", "t", 1), row("1@a", "safety", "t", 2), row("a", "correct", "", 9)];
        for (name, objection) in [("2", "warning"), ("3", "commit-rule")] {
            matrix.push(Solution { objection: objection.into(), ..row(name, "safety", "t", 1) });
        }
        assert_eq!(of_matrix(&matrix).unwrap().map(|(_, count)| count), [3, 2, 1, 4, 2, 1]);
        for wrong in [row("1@b", "safety", "", 100), row("b", "correct", "t", 1)] {
            matrix.push(wrong);
            assert!(of_matrix(&matrix).is_err());
            matrix.pop();
        }
    }
}
