//! The published form of a kill matrix: a CSV table with a line for each mutant and each correct variant, and
//! a page with totals and notable results. A run that tries only some of them keeps the lines of the others.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use lab_core::engine::workspace::short_name;
use serde::{Deserialize, Serialize};

use super::catalogue::SolutionKind;
use super::exercised::{self, RunsByTest};
use super::solution::{REFERENCE, Solution};
use super::trial::correct::CorrectTrial;
use super::trial::mutant::{Off, Role, SeedBudget};
use super::trial::{Done, Measurement, WARNING};

/// The number of seeds within which a suite should detect a safety bug.
const SOON: u32 = 3;

/// One line of the table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Line {
    pub(super) name: String,
    pub(super) kind: SolutionKind,
    /// The mutant's own lab.
    lab: String,
    /// The bug, or the difference between a correct variant and the reference solution.
    what: String,
    /// The first test that failed. Empty if none did.
    pub(super) test: String,
    /// The rule that the test named, or otherwise its message.
    #[serde(rename = "objection")]
    pub(super) reason: String,
    pub(super) seeds: Option<u32>,
    pub(super) cpu_s: Option<f64>,
    /// For a mutant, the number of seeds after which other labs detect it. For a correct variant, the number
    /// of tests and seeds in each lab.
    labs: String,
    /// The tests and rules without which the mutant would have survived.
    missed_without: String,
    /// Whether the result comes from earlier sources.
    pub(super) earlier: bool,
    /// The reasons why the solution or some of its runs have no verdict.
    #[serde(skip)]
    pub(super) troubles: Vec<String>,
    /// Whether the patch does not apply, or the code does not compile.
    #[serde(skip)]
    pub(super) is_unbuilt: bool,
    /// For a correct variant, how often each test met its precondition.
    #[serde(skip)]
    pub(super) runs: RunsByTest,
}

impl Line {
    pub(super) fn new(solution: &Solution, measured: &Measurement) -> Line {
        let mut line = Line { name: solution.name.clone(), ..Line::default() };
        match &solution.mutant {
            Some(mutant) => {
                (line.kind, line.lab, line.what) =
                    (mutant.kind, mutant.labs[0].to_string(), mutant.bug.clone());
            }
            None => (line.what, line.labs) = (solution.differs_in.clone(), "not tried".into()),
        }
        match measured {
            Measurement::Mutant(Done { done: trial }) => {
                if let Some(kill) = trial.first_kill() {
                    line.test = short_name(&kill.test).into();
                    line.reason = kill.failure.rule.as_ref().unwrap_or(&kill.failure.headline).clone();
                    line.seeds = Some(kill.seeds);
                    line.cpu_s = Some((kill.cpu_s * 100.0).round() / 100.0);
                }
                let others = trial.labs.iter().filter(|lab| lab.role != Role::Own).map(|lab| {
                    let seeds = lab.kills.first().map_or("-".to_owned(), |kill| kill.seeds.to_string());
                    format!("{}: {seeds}", lab.lab)
                });
                line.labs = others.collect::<Vec<_>>().join(", ");
                let missed = trial.turns.iter().filter(|turn| turn.is_missed()).map(|turn| match &turn.off {
                    Off::Test(test) => short_name(test),
                    Off::Rule(rule) => rule,
                });
                line.missed_without = missed.collect::<Vec<_>>().join(" ");
                line.troubles.clone_from(&trial.troubles);
            }
            Measurement::Correct(Done { done: trial }) => {
                if let Some(false_positive) = trial.false_positives.first() {
                    line.test = short_name(&false_positive.test).into();
                    line.reason.clone_from(&false_positive.failure.headline);
                }
                line.cpu_s = Some(trial.cpu_s.round());
                line.labs = extent(trial);
                line.runs = exercised::of_trial(trial);
                line.troubles.clone_from(&trial.troubles);
            }
            Measurement::Unbuilt(why) => (line.is_unbuilt, line.troubles) = (true, vec![why.clone()]),
            Measurement::Broken(why) => line.troubles.push(why.clone()),
        }
        line
    }

    /// Whether the result is as it should be: a safety mutant was noticed, a correct solution was not, and
    /// every run has a verdict.
    pub(super) fn is_good(&self) -> bool {
        let is_right = match self.kind {
            SolutionKind::Correct => self.test.is_empty(),
            SolutionKind::Safety => !self.test.is_empty(),
            _ => true,
        };
        is_right && self.troubles.is_empty()
    }

    /// Whether the first test that failed is the only one that kills the mutant.
    pub(super) fn has_one_killer(&self) -> bool {
        self.missed_without.split_whitespace().any(|needed| needed == self.test)
    }

    /// The message about a solution that was just tried.
    pub(super) fn message(&self, measured: &Measurement) -> String {
        let (tried, build_s) = match measured {
            Measurement::Mutant(Done { done: trial }) => {
                let own = &trial.labs[0];
                (format!("{} seeds of {}, {:.1} s CPU", own.seeds, own.lab, own.cpu_s), trial.build_s)
            }
            Measurement::Correct(Done { done: trial }) => {
                (format!("{}, {:.1} s CPU", self.labs, trial.cpu_s), trial.build_s)
            }
            Measurement::Unbuilt(why) | Measurement::Broken(why) => {
                return format!("BROKEN    {}: {why}", self.name);
            }
        };
        let word = match (self.kind, self.test.is_empty()) {
            (SolutionKind::Correct, true) => "passed",
            (SolutionKind::Correct, false) => "FALSE POSITIVE",
            (SolutionKind::Equivalent, true) => "silent",
            (SolutionKind::Equivalent, false) => "DETECTED",
            (_, true) => "SURVIVED",
            (_, false) if self.reason == WARNING => "warned",
            (_, false) => "killed",
        };
        let result = match (self.seeds, self.cpu_s) {
            (Some(seed), Some(cpu_s)) => {
                format!("seed {seed}, {cpu_s:.2} s CPU, {}: {}", self.test, self.reason)
            }
            _ => tried,
        };
        let troubles = self.troubles.iter().map(|trouble| format!("\n          no verdict: {trouble}"));
        let troubles: String = troubles.collect();
        format!("{word:9} {}: {result} (built in {build_s:.1} s){troubles}", self.name)
    }
}

/// All lines, sorted by the numbers in the names, with the correct variants at the end.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Table(pub(super) Vec<Line>);

impl Table {
    /// A summary of the results for safety mutants, which the text calls `bugs`, and for correct variants.
    pub(super) fn summary(&self, bugs: &str) -> String {
        let safety: Vec<&Line> = self.0.iter().filter(|line| line.kind == SolutionKind::Safety).collect();
        let correct = self.0.iter().filter(|line| line.kind == SolutionKind::Correct);
        let failed = correct.clone().filter(|line| !line.test.is_empty()).count();
        let (killed, all, correct) = (killed(&safety, u32::MAX), safety.len(), correct.count());
        let warned = match warned(&safety) {
            0 => String::new(),
            count => format!(" by a failed test, and only warned of {count}"),
        };
        format!(
            "killed {killed} of {all} safety {bugs}{warned}; false positives on {failed} of {correct} correct variants"
        )
    }

    pub(super) fn read(csv: &[u8]) -> io::Result<Table> {
        let lines = csv::Reader::from_reader(csv).into_deserialize().collect::<Result<_, _>>();
        Ok(Table(lines.map_err(io::Error::other)?))
    }

    pub(super) fn csv(&self) -> io::Result<Vec<u8>> {
        let mut csv = csv::Writer::from_writer(Vec::new());
        self.0.iter().try_for_each(|line| csv.serialize(line))?;
        csv.into_inner().map_err(|error| io::Error::other(error.to_string()))
    }

    /// Adds lines from `known` for solutions that still exist and have no line here.
    pub(super) fn complete(&mut self, known: Table, there_are: &BTreeSet<String>) {
        let here: BTreeSet<String> = self.0.iter().map(|line| line.name.clone()).collect();
        let others =
            known.0.into_iter().filter(|it| there_are.contains(&it.name) && !here.contains(&it.name));
        self.0.extend(others.map(|line| Line { earlier: true, ..line }));
        let number = |line: &Line| line.name.split('-').next().and_then(|number| number.parse::<u32>().ok());
        self.0.sort_by_key(|line| {
            (line.kind == SolutionKind::Correct, number(line), line.name != REFERENCE, line.name.clone())
        });
    }

    /// The solutions without a line.
    pub(super) fn untried(&self, there_are: &BTreeSet<String>) -> Vec<String> {
        let here: BTreeSet<&String> = self.0.iter().map(|line| &line.name).collect();
        there_are.iter().filter(|name| !here.contains(name)).cloned().collect()
    }

    /// The page in Markdown. `table` is the name of the file with the table, and `untried` lists the
    /// solutions without a result.
    pub(super) fn page(&self, table: &str, budget: SeedBudget, untried: &[String]) -> String {
        let safety: Vec<&Line> = self.0.iter().filter(|line| line.kind == SolutionKind::Safety).collect();
        let correct: Vec<&Line> = self.0.iter().filter(|line| line.kind == SolutionKind::Correct).collect();
        let mut page = format!(
            "# Kill matrix\n\n\
             For each mutant, the first test that fails, and how many seeds that took. `make mutants` measures \
             it and writes this page, with the whole table in [{table}]({table}).\n\n\
             **{}**\n\n\
             A bug counts once for each solution that it is planted in; [these \
             figures](staff/quality.md#mutants) count it only once. It \
             is killed if a test fails. For some bugs, the tests are only expected to warn. A warning does \
             not count as a kill, and costs no points. It ends the search in that lab, so another test may \
             still fail. All tests run, including those that [a policy must \
             name](staff/policy.md#points).\n\n\
             | lab | safety bugs | fail a test | only get a warning | fail with the first seed \
             | within {SOON} seeds |\n\
             |---|---|---|---|---|---|\n",
            self.summary("bugs")
        );
        let mut labs: BTreeMap<&str, Vec<&Line>> = BTreeMap::new();
        safety.iter().for_each(|line| labs.entry(&line.lab).or_default().push(line));
        for (lab, lines) in &labs {
            let [all, first, soon] = [u32::MAX, 1, SOON].map(|within| killed(lines, within));
            let warned = warned(lines);
            page += &format!("| {lab} | {} | {all} | {warned} | {first} | {soon} |\n", lines.len());
        }
        let earlier = self.0.iter().filter(|line| line.earlier).count();
        if earlier > 0 {
            let all = self.0.len();
            page += &format!(
                "\n{earlier} of the {all} results are from an earlier state of the suites; the table marks them.\n"
            );
        }
        if !untried.is_empty() {
            page += &format!("\nNot tried yet: {}.\n", untried.join(", "));
        }

        page += "\n## What stands out\n\n";
        for Line { name, test, reason, .. } in correct.iter().filter(|line| !line.test.is_empty()) {
            page += &format!("- {name} is correct, but {test} fails it: {}\n", cell(reason));
        }
        page += &format!(
            "Safety bugs that pass {SOON} seeds unnoticed:\n\n\
                 | bug | | first test that fails | seeds |\n|---|---|---|---|\n"
        );
        for line in safety.iter().filter(|line| line.seeds.is_none_or(|seeds| seeds > SOON)) {
            let seeds = line.seeds.map_or("never".into(), |seeds| seeds.to_string());
            page += &format!("| {} | {} | {} | {seeds} |\n", line.name, cell(&line.what), line.test);
        }
        let needed: BTreeSet<_> = self.0.iter().flat_map(|it| it.missed_without.split_whitespace()).collect();
        if !needed.is_empty() {
            let count = needed.len();
            page += &format!("\n{count} tests and rules each find a bug that no other finds. ");
            page += "The column `missed_without` names them.\n";
        }

        let SeedBudget { first_seed, seeds, listed, above, turns, .. } = budget;
        page += &format!(
            "\n## How it is measured\n\n\
             Each bug runs with the suite of its own lab, with up to {seeds} seeds from {first_seed} on: \
             all tests with one seed, then with one more, two more, four more, until a test fails. The \
             suites of other labs that should find it get {listed}, and those of higher labs {above}. If \
             only one test or one rule's oracle detects the bug, it is switched off and the bug runs again, with at \
             least {turns} seeds.\n\n\
             In the table, `cpu_s` is the user and system time of the suite until the first failure, and \
             `labs` says after how many seeds other labs detect the bug; for a correct variant, how many tests each \
             lab ran with how many seeds.\n\n\
             [How good the tests are](staff/quality.md#reports) says how often a report names the right \
             location.\n\n\
             ## Correct variants\n\n\
             The column `what` of the CSV says how each differs from our solution.\n\n\
             | labs | variants that run them |\n\
             |---|---|\n"
        );
        let mut by_labs = BTreeMap::<String, Vec<&str>>::new();
        for variant in correct {
            let labs = variant.labs.split(", ").map(|extent| extent.split(':').next().unwrap_or(extent));
            by_labs.entry(Vec::from_iter(labs).join(", ")).or_default().push(&variant.name);
        }
        for (labs, variants) in by_labs {
            page += &format!("| {labs} | {} |\n", variants.join(", "));
        }
        page
    }
}

/// The number of mutants that fail a test within this many seeds.
fn killed(lines: &[&Line], within: u32) -> usize {
    let failed = lines.iter().filter(|line| line.reason != WARNING);
    failed.filter(|line| line.seeds.is_some_and(|seeds| seeds <= within)).count()
}

/// The number of mutants that only get the warning that their record expects.
fn warned(lines: &[&Line]) -> usize {
    lines.iter().filter(|line| line.reason == WARNING).count()
}

/// The number of tests and seeds in each lab.
pub(super) fn extent(trial: &CorrectTrial) -> String {
    let labs = trial.labs.iter().filter(|it| !it.tests.is_empty());
    let labs = labs.map(|it| format!("{}: {} x {}", it.lab, it.tests.len(), it.seeds));
    labs.collect::<Vec<_>>().join(", ")
}

/// Escapes a text for a table cell in Markdown.
fn cell(text: &str) -> String {
    text.replace('|', "\\|").replace('\n', " ").replace('<', "&lt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(name: &str, kind: SolutionKind, seeds: Option<u32>) -> Line {
        let test = if seeds.is_some() { "votes_2A" } else { "" };
        Line {
            name: name.into(),
            kind,
            lab: "2A".into(),
            what: "a | b".into(),
            test: test.into(),
            seeds,
            ..Line::default()
        }
    }

    fn page(table: &Table) -> String {
        let budget =
            SeedBudget { first_seed: 1, seeds: 100, listed: 9, above: 4, every_test: false, turns: 7 };
        table.page("t.csv", budget, &["9-new".into()])
    }

    #[test]
    fn the_page_counts_and_names_what_stands_out() {
        let mut table = Table(vec![
            line("1-a", SolutionKind::Safety, Some(1)),
            line("2-b", SolutionKind::Safety, Some(5)),
            line("3-c", SolutionKind::Safety, None),
            line("4-d", SolutionKind::Liveness, None),
            line("odd", SolutionKind::Correct, None),
        ]);
        table.0[0].missed_without = "votes_2A one-vote".into();
        table.0[1].reason = WARNING.into();
        table.0[4].test = "votes_2A".into();
        let page = page(&table);
        for part in [
            "**killed 1 of 3 safety bugs by a failed test, and only warned of 1; \
             false positives on 1 of 1 correct variants**",
            "| 2A | 3 | 1 | 1 | 1 | 1 |",
            "| 2-b | a \\| b | votes_2A | 5 |",
            "| 3-c | a \\| b |  | never |",
            "2 tests and rules each find a bug that no other finds. The column `missed_without` names them.",
            "- odd is correct, but votes_2A fails it: ",
            "Not tried yet: 9-new.",
        ] {
            assert!(page.lines().any(|line| line == part), "{part}\n{page}");
        }
        assert!(!page.contains("earlier state"));
    }

    #[test]
    fn solutions_that_were_not_tried_keep_their_lines() {
        let known = Table(vec![
            line("10-b", SolutionKind::Safety, Some(7)),
            line("2-a", SolutionKind::Safety, Some(8)),
            line("3-gone", SolutionKind::Safety, Some(9)),
        ]);
        let known = Table::read(&known.csv().unwrap()).unwrap();
        let mut table = Table(vec![
            line("2-a", SolutionKind::Safety, Some(1)),
            line("reference", SolutionKind::Correct, None),
        ]);
        table.complete(known, &["2-a", "10-b", "reference"].map(String::from).into());
        let lines: Vec<_> = table.0.iter().map(|it| (it.name.as_str(), it.seeds, it.earlier)).collect();
        assert_eq!(lines, [("2-a", Some(1), false), ("10-b", Some(7), true), ("reference", None, false)]);
        assert!(page(&table).contains("1 of the 3 results are from an earlier state"));
    }
}
