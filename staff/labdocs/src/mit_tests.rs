//! [`Twins`]: MIT's tests of a course, each with the tests that port it. `mit-2026.txt` in this crate lists MIT's.

use std::fs;

use lab::course::labs::Lab;
use lab::course::steps::{LabSteps, Language};
use lab::course::syllabus::Syllabus;

use crate::workspace::root;

/// MIT's tests, in the order of its labs.
#[derive(Debug)]
pub struct Twins(Vec<MitTest>);

#[derive(Debug)]
struct MitTest {
    lab: String,
    name: String,
    twins: Vec<String>,
}

impl Twins {
    /// Reads the list of a course, and the steps of its labs. A course without a list has no twins.
    ///
    /// # Errors
    /// Returns an error if a file cannot be read, or if steps name a test that is not in the list.
    pub fn read(syllabus: Syllabus) -> Result<Twins, String> {
        let file = format!("staff/labdocs/mit-{syllabus}.txt");
        if !root().join(&file).exists() {
            return Ok(Twins(Vec::new()));
        }
        let at = |error: String| format!("{file}: {error}");
        let list = fs::read_to_string(root().join(&file)).map_err(|error| at(error.to_string()))?;
        let mut twins = Twins::parse(&list).map_err(at)?;
        for lab in syllabus.labs() {
            let steps = LabSteps::read(&root(), lab).map_err(|error| error.to_string())?;
            for test in steps.iter().flat_map(|steps| &steps.tests) {
                test.mit.iter().try_for_each(|mit| twins.add(mit, &test.name)).map_err(at)?;
            }
        }
        Ok(twins)
    }

    fn parse(list: &str) -> Result<Twins, String> {
        let test = |line: &str| {
            let mut words = line.split_whitespace().map(str::to_owned);
            let (lab, name) = words.next().zip(words.next()).ok_or(format!("{line:?} names no test"))?;
            Ok(MitTest { lab, name, twins: words.collect() })
        };
        let lines = list.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#'));
        lines.map(test).collect::<Result<_, String>>().map(Twins)
    }

    fn add(&mut self, mit: &str, ours: &str) -> Result<(), String> {
        let test = self.0.iter_mut().find(|test| test.name == mit);
        test.ok_or(format!("there is no {mit}, which the steps give as the twin of {ours}"))?
            .twins
            .push(ours.into());
        Ok(())
    }

    /// The number of MIT's tests.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// The names of MIT's tests that have no twin, or one that is not among our `tests`.
    pub fn unported(&self, tests: &[String]) -> Vec<&str> {
        let is_ported =
            |it: &MitTest| !it.twins.is_empty() && it.twins.iter().all(|twin| tests.contains(twin));
        self.0.iter().filter(|test| !is_ported(test)).map(|test| test.name.as_str()).collect()
    }

    /// The number of MIT's tests that have a twin in this lab.
    pub(crate) fn in_lab(&self, lab: Lab) -> usize {
        self.0.iter().filter(|test| test.twins.iter().any(|twin| lab.has(twin))).count()
    }

    /// A table with a row for each of MIT's tests.
    pub(crate) fn table(&self, language: Language) -> String {
        let header = match language {
            Language::English => "MIT's lab | MIT's test | our test",
            Language::Chinese => "MIT 的实验 | MIT 的测试 | 我们的测试",
        };
        let row = |MitTest { lab, name, twins }: &MitTest| {
            let twins: Vec<String> = twins.iter().map(|twin| format!("`{twin}`")).collect();
            format!("| {lab} | `Test{name}` | {} |\n", twins.join(", "))
        };
        format!("| {header} |\n|---|---|---|\n{}", String::from_iter(self.0.iter().map(row)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_twin_and_an_unknown_name_are_found() {
        let mut twins = Twins::parse("# A list.\n\n1 Wc\n1 Indexer\n3A Old3A gone_2A\n").unwrap();
        twins.add("Wc", "words_MR1").unwrap();
        assert_eq!(twins.unported(&["words_MR1".into()]), ["Indexer", "Old3A"]);
        assert!(twins.add("WC", "words_MR1").unwrap_err().contains("no WC"));
        assert!(Twins::parse("Wc\n").is_err());
    }
}
