//! Checks `staff/mutants/conformance.tsv`: everything that it names must exist, and it must contain every rule.

use std::fs;
use std::path::PathBuf;

use labdocs::workspace::{files, lab_tests, root};
use serde::Deserialize;

use crate::check;

/// The names of the rules in the table, separated by semicolons.
const RULES: &str = "currentTerm; votedFor; log; first index; commitIndex; lastApplied; nextIndex; matchIndex; \
     RequestVote 1; RequestVote 2, votedFor; RequestVote 2, log; \
     AppendEntries 1; AppendEntries 2; AppendEntries 3; AppendEntries 4; AppendEntries 5; \
     All servers 1; All servers 2; Followers 1; Followers 2; \
     Candidates 1; Candidates 2; Candidates 3; Candidates 4; \
     Leaders 1; Leaders 2, append; Leaders 2, answer; Leaders 3, send; Leaders 3, success; \
     Leaders 3, rejection; Leaders 4; \
     Election Safety; Leader Append-Only; Log Matching; Leader Completeness; State Machine Safety; \
     Sender; lastIncludedTerm; InstallSnapshot 1; InstallSnapshot 2 to 4; InstallSnapshot 5; \
     InstallSnapshot 6; InstallSnapshot 7; InstallSnapshot 8; InstallSnapshot, answer";

/// A rule of the paper. The names in a cell are separated by spaces.
#[derive(Deserialize)]
struct Row {
    rule: String,
    functions: String,
    unit_tests: String,
    /// The labs' tests, and the rules in `docs/rules`.
    checks: String,
    /// The numbers of mutants.
    bugs: String,
    /// If there are no mutants, the reason.
    remark: String,
}

/// The names that the table may use.
struct Known {
    tests: Vec<String>,
    /// The number and kind of each mutant, and whether it belongs to labs 2A to 2D.
    mutants: Vec<(String, String, bool)>,
}

fn known() -> Known {
    let header = |text: &str, name: &str| {
        text.lines().find_map(|line| Some(line.strip_prefix(name)?.trim().to_string())).unwrap_or_default()
    };
    let mutant = |name: &str, text: &str| {
        let number = name.split('-').next().unwrap().to_string();
        (
            number,
            header(text, "Kind:"),
            matches!(header(text, "Labs:").get(..2), Some("2A" | "2B" | "2C" | "2D")),
        )
    };
    let at = root().join("staff/mutants");
    let is_known = |file: &PathBuf| {
        !["fresh", "correct", "lessons"].iter().any(|other| file.starts_with(at.join(other)))
    };
    let own = |extension| files(&at, extension).into_iter().filter(is_known);
    let mut mutants = Vec::new();
    for file in own("patch") {
        mutants
            .push(mutant(&file.file_stem().unwrap().to_string_lossy(), &fs::read_to_string(&file).unwrap()));
    }
    for file in own("records") {
        let text = fs::read_to_string(&file).unwrap();
        let records = text.split("Mutant: ").skip(1).filter_map(|record| record.split_once('\n'));
        mutants.extend(records.map(|(name, text)| mutant(name, text)));
    }
    Known { tests: lab_tests(), mutants }
}

/// Whether `file::function` exists, among the tests of the file or in the code before them.
fn has_function(name: &str, test: bool) -> bool {
    let Some((module, function)) = name.rsplit_once("::") else { return false };
    let path = match module.split_once('/') {
        Some((package, module)) => format!("{package}/src/{module}.rs"),
        None => format!("raft/src/{}.rs", module.replace("::", "/")),
    };
    let Ok(text) = fs::read_to_string(root().join(path)) else { return false };
    let (code, tests) = text
        .split_once("#[cfg(test)]\nmod tests")
        .or(text.split_once("#[cfg(test)]\npub(crate) mod tests"))
        .unwrap_or((&text, ""));
    let part = if test { tests } else { code };
    part.contains(&format!("fn {function}(")) || part.contains(&format!("fn {function}<"))
}

fn problems(table: &str, known: &Known) -> Vec<String> {
    let mut reader = csv::ReaderBuilder::new();
    reader.delimiter(b'\t').quoting(false).comment(Some(b'#'));
    let rows: Vec<Row> = reader.from_reader(table.as_bytes()).deserialize().map(Result::unwrap).collect();
    let is_check = |name: &str| {
        known.tests.iter().any(|test| test == name) || root().join(format!("docs/rules/{name}.md")).is_file()
    };
    let mut problems = Vec::new();
    for Row { rule, functions, unit_tests, checks, bugs, remark } in &rows {
        let mut none = |what: &str| problems.push(format!("{rule}: there is no {what}"));
        let mut need = |what: &str, cell: &str, exists: &dyn Fn(&str) -> bool| {
            let unknown = cell.split_whitespace().filter(|name| !exists(name));
            unknown.for_each(|name| none(&format!("{what} {name}")));
        };
        need("function", functions, &|name| has_function(name, false));
        need("unit test", unit_tests, &|name| has_function(name, true));
        need("test or rule", checks, &is_check);
        need("mutant", bugs, &|name| known.mutants.iter().any(|(number, ..)| number == name));
        let gaps = [
            ("function at all", functions.is_empty()),
            ("unit test at all", unit_tests.is_empty()),
            ("oracle or test at all", checks.is_empty()),
            ("mutant at all, and no reason", bugs.is_empty() && remark.is_empty()),
        ];
        gaps.iter().filter(|(_, missing)| *missing).for_each(|(what, _)| none(what));
    }
    let rules: Vec<&str> = RULES.split("; ").collect();
    for rule in &rules {
        let times = rows.iter().filter(|row| row.rule == *rule).count();
        if times != 1 {
            problems.push(format!("the table has {times} rows for {rule}, expected 1"));
        }
    }
    if rows.len() != rules.len() {
        problems.push(format!("the table has {} rows for {} rules", rows.len(), rules.len()));
    }
    let mut mentioned: Vec<&str> = rows.iter().flat_map(|row| row.bugs.split_whitespace()).collect();
    let demands = crate::demands::demands();
    mentioned.extend(demands.iter().flat_map(|demand| demand.bugs.split_whitespace()));
    let safety = known.mutants.iter().filter(|(_, kind, raft)| kind == "safety" && *raft);
    for (number, ..) in safety.filter(|(number, ..)| !mentioned.contains(&number.as_str())) {
        problems.push(format!("mutant {number} is in neither conformance.tsv nor demands.tsv"));
    }
    problems
}

fn table() -> String {
    fs::read_to_string(root().join("staff/mutants/conformance.tsv")).unwrap()
}

#[test]
fn every_rule_has_a_row_and_every_name_exists() {
    check(problems(&table(), &known()));
}

#[test]
fn wrong_names_and_gaps_are_found() {
    let (table, known) = (table(), known());
    for (right, wrong) in [
        ("election::is_up_to_date", "election::is_out_of_date"),
        ("replication::a_majority_commits", "replication::advance_commit_index"),
        ("commit_bound_2B", "commit_unbound_2B"),
        ("one-vote-per-term", "two-votes-per-term"),
        ("\t24 114", "\t999 24 114"),
        ("\tLeaders 4\t", "\tLeaders 5\t"),
        ("a snapshot is sent whole", ""),
    ] {
        assert!(table.contains(right), "{right}");
        assert!(!problems(&table.replacen(right, wrong, 1), &known).is_empty(), "{right}");
    }
}
