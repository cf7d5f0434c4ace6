//! [`Report`]: the outcome of each pair, and everything that could not be tried.

use std::collections::{BTreeMap, BTreeSet};

use crate::table::Line;

#[derive(Default)]
pub(super) struct Report {
    pub(super) rows: Vec<Row>,
    /// By crate, the solutions that no mutant of its labs fits.
    pub(super) unfit_suites: BTreeMap<&'static str, Vec<String>>,
    /// The mutants that the kill matrix lacks.
    pub(super) unmeasured: BTreeSet<String>,
    /// What went wrong in the search for lapses.
    pub(super) failures: Vec<String>,
}

pub(super) struct Row {
    pub(super) mutant: String,
    pub(super) number: u32,
    pub(super) solution: String,
    pub(super) origin: Origin,
    pub(super) outcome: Outcome,
}

/// The reason why a pair is tried.
pub(super) enum Origin {
    /// The command line or `pairs.toml` names it.
    Named,
    /// The mutant's first killer lapses on the solution without the mutant.
    Lapse { test: String, warning: String, is_only_killer: bool },
}

#[derive(Debug, PartialEq)]
pub(super) enum Outcome {
    Killed,
    Survived,
    /// It survived, for this recorded reason.
    Harmless(String),
    /// This test killed it, although it is recorded as harmless.
    NotHarmless(String),
    /// No test failed, but some had no verdict.
    Inconclusive(String),
    /// No record applies, or the result does not compile.
    NotPlanted(String),
}

impl Outcome {
    /// `harmless` is the recorded reason why the pair should survive.
    pub(super) fn of(line: &Line, harmless: Option<&str>) -> Outcome {
        let troubles = line.troubles.join("\n");
        match (line.test.is_empty(), harmless) {
            _ if line.is_unbuilt => Outcome::NotPlanted(troubles),
            (false, None) => Outcome::Killed,
            (false, Some(_)) => Outcome::NotHarmless(line.test.clone()),
            (true, _) if !troubles.is_empty() => Outcome::Inconclusive(troubles),
            (true, None) => Outcome::Survived,
            (true, Some(reason)) => Outcome::Harmless(reason.to_owned()),
        }
    }
}

impl Row {
    /// The lines about a pair that fails the check. `None` for any other.
    fn failure(&self) -> Option<String> {
        let name = format!("{}@{}", self.mutant, self.solution);
        let headline = match (&self.outcome, &self.origin) {
            (Outcome::Killed | Outcome::Harmless(_), _) | (Outcome::NotPlanted(_), Origin::Lapse { .. }) => {
                return None;
            }
            (Outcome::NotPlanted(why), Origin::Named) => return Some(format!("BROKEN    {name}: {why}")),
            (Outcome::Survived, _) => format!("SURVIVED  {name}"),
            (Outcome::NotHarmless(test), _) => {
                format!("KILLED    {name} by {test}, but it is recorded as harmless")
            }
            (Outcome::Inconclusive(why), _) => format!("UNKNOWN   {name}: {why}"),
        };
        let mut lines = vec![headline];
        if let Origin::Lapse { test, warning, .. } = &self.origin {
            lines.push(format!("without the mutant, {test} lapses with {warning}"));
        }
        let pair = format!("{}@{}", self.number, self.solution);
        lines.push(format!("plant it: cargo lab mutants --print {pair} | git apply"));
        lines.push(format!("run it:   cargo lab mutants --pairs {pair}"));
        Some(lines.join("\n          "))
    }
}

impl Report {
    pub(super) fn is_good(&self) -> bool {
        self.failures.is_empty() && self.rows.iter().all(|row| row.failure().is_none())
    }

    pub(super) fn text(&self) -> String {
        let unfit = self
            .unfit_suites
            .iter()
            .map(|(package, solutions)| format!("{package}: {}", solutions.join(", ")));
        let failures = self.failures.iter().cloned().chain(self.rows.iter().filter_map(Row::failure));
        let sections = [
            ("Not searched for lapses, because no mutant of the crate fits", unfit.collect()),
            ("Not tried, because the kill matrix lacks them", self.unmeasured.iter().cloned().collect()),
            ("Not planted, because no record fits (* if no other test kills the mutant)", self.not_planted()),
            ("Harmless", self.harmless()),
            ("Failures", failures.collect()),
        ];
        let mut text = String::new();
        for (title, lines) in sections.iter().filter(|(_, lines)| !lines.is_empty()) {
            text += &format!("{title}\n{}\n\n", lines.join("\n"));
        }
        text + &self.summary()
    }

    /// A line for each solution, with the numbers of the mutants by the test that lapses.
    fn not_planted(&self) -> Vec<String> {
        let mut solutions: BTreeMap<&str, BTreeMap<&str, String>> = BTreeMap::new();
        for row in &self.rows {
            if let (Outcome::NotPlanted(_), Origin::Lapse { test, is_only_killer, .. }) =
                (&row.outcome, &row.origin)
            {
                let numbers = solutions.entry(&row.solution).or_default().entry(test).or_default();
                *numbers += &format!(" {}{}", row.number, if *is_only_killer { "*" } else { "" });
            }
        }
        let line = |(solution, tests): (&str, BTreeMap<&str, String>)| {
            let tests = Vec::from_iter(tests.iter().map(|(test, numbers)| format!("{test}{numbers}")));
            format!("{solution}: {}", tests.join("; "))
        };
        solutions.into_iter().map(line).collect()
    }

    fn harmless(&self) -> Vec<String> {
        let line = |row: &Row| match &row.outcome {
            Outcome::Harmless(reason) => Some(format!("{}@{}: {reason}", row.mutant, row.solution)),
            _ => None,
        };
        self.rows.iter().filter_map(line).collect()
    }

    fn summary(&self) -> String {
        let count = |is: fn(&Outcome) -> bool| self.rows.iter().filter(|row| is(&row.outcome)).count();
        let killed = count(|outcome| matches!(outcome, Outcome::Killed | Outcome::NotHarmless(_)));
        let harmless = count(|outcome| matches!(outcome, Outcome::Harmless(_)));
        let survived = count(|outcome| matches!(outcome, Outcome::Survived));
        let unknown = count(|outcome| matches!(outcome, Outcome::Inconclusive(_)));
        let not_planted = count(|outcome| matches!(outcome, Outcome::NotPlanted(_)));
        let planted = self.rows.len() - not_planted;
        format!(
            "pairs planted: {planted}; killed: {killed}; harmless: {harmless}; survived: {survived}; \
             without a verdict: {unknown}. Pairs that could not be planted: {not_planted}\n"
        )
    }
}
