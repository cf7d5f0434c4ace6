//! The results of `labgrade policy check`, kept beside the policy: in `policy.checked` for `policy.toml`.
//!
//! For each lab, the file contains a digest of policy, course and compiler, and the correct solutions that
//! were graded, with whether they got full marks. If the digest changes, the same seeds give other runs, and
//! the results no longer hold.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lab_core::course::labs::Lab;
use lab_core::system::files::{read_text, write_whole};
use serde::{Deserialize, Serialize};

use super::results::{Results, TestStatus};
use crate::intake::policy::Policy;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Checked(BTreeMap<Lab, LabCheck>);

#[derive(Debug, Default, Serialize, Deserialize)]
struct LabCheck {
    /// A digest of policy, course and compiler.
    graded_with: String,
    /// For each correct solution, by name, whether it got full marks.
    full_marks: BTreeMap<String, bool>,
    /// The CPU time of the fastest of them for the published seeds, with this lab's share of the builds, in seconds.
    /// Checks of earlier releases have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cpu_s: Option<f64>,
    /// This lab's share of the CPU time of the slowest [broken](crate::intake::broken) submission, in seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    broken_cpu_s: Option<f64>,
    /// The [`Policy::workload`] that took this time.
    #[serde(default)]
    workload: String,
}

impl Checked {
    fn beside(policy: &Path) -> PathBuf {
        policy.with_extension("checked")
    }

    /// Reads the results for the policy in this file, which are empty if it was never checked. Returns an error if
    /// they are damaged, because they may say that the policy must not be used.
    pub(crate) fn read(policy: &Path) -> io::Result<Checked> {
        let path = Checked::beside(policy);
        let text = match read_text(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Checked::default()),
            text => text,
        };
        text.and_then(|text| Ok(serde_json::from_str(&text)?)).map_err(|error| {
            let (path, policy) = (path.display(), policy.display());
            io::Error::other(format!("{path}: {error}; delete it, and run: cargo lab policy check {policy}"))
        })
    }

    pub(crate) fn write(&self, policy: &Path) -> io::Result<()> {
        write_whole(&Checked::beside(policy), serde_json::to_string_pretty(self)? + "\n")
    }

    /// Adds the result of a correct solution in a lab, if it is conclusive.
    pub(crate) fn add(&mut self, lab: Lab, graded_with: String, policy: &Policy, results: &Results) {
        let of_lab = || results.tests.iter().filter(|test| test.lab == lab);
        // If the solution does not compile, no test has run.
        let failed = of_lab()
            .any(|test| test.known > 0 && test.status != TestStatus::NotJudged && !test.is_flawless());
        if !failed && of_lab().any(|test| test.status != TestStatus::Passed) {
            return;
        }
        let check = self.0.entry(lab).or_default();
        if check.graded_with != graded_with {
            *check = LabCheck { graded_with, ..LabCheck::default() };
        }
        check.workload = policy.workload();
        check.full_marks.insert(results.submission.clone(), !failed);
        let published = results.published.map_or(1, |seeds| seeds.count.max(1));
        let of_tests: f64 =
            of_lab().map(|test| test.cpu_s * f64::from(published) / f64::from(test.wanted.max(1))).sum();
        let cpu_s = of_tests + results.build_cpu_s / results.labs().len() as f64;
        if !failed {
            check.cpu_s = Some(check.cpu_s.map_or(cpu_s, |known| known.min(cpu_s)));
        }
    }

    /// Stores the CPU time of the slowest broken submission for all labs together.
    pub(crate) fn set_broken_cpu(&mut self, cpu: Option<Duration>) {
        let share = cpu.map(|cpu| cpu.as_secs_f64() / self.0.len() as f64);
        self.0.values_mut().for_each(|check| check.broken_cpu_s = share);
    }

    /// Forgets the labs that the policy no longer grades.
    pub(crate) fn keep(&mut self, labs: &[Lab]) {
        self.0.retain(|lab, _| labs.contains(lab));
    }

    /// The CPU time that a correct solution needs for the labs and the published seeds of a policy, if it is known.
    pub(crate) fn cpu_s(&self, policy: &Policy) -> Option<f64> {
        self.sum(policy, |check| check.cpu_s)
    }

    /// The same for the slowest broken submission.
    pub(crate) fn broken_cpu_s(&self, policy: &Policy) -> Option<f64> {
        self.sum(policy, |check| check.broken_cpu_s)
    }

    fn sum(&self, policy: &Policy, seconds: fn(&LabCheck) -> Option<f64>) -> Option<f64> {
        let of_lab = |lab| seconds(self.0.get(lab).filter(|check| check.workload == policy.workload())?);
        policy.labs.iter().map(of_lab).sum()
    }

    /// The correct solutions that do not get full marks in a lab, or `None` if none was tried.
    pub(crate) fn failing(&self, lab: Lab, graded_with: &str) -> Option<Vec<&str>> {
        let check = self.0.get(&lab).filter(|check| check.graded_with == graded_with)?;
        let failing = check.full_marks.iter().filter(|(_, full)| !**full).map(|(name, _)| name.as_str());
        Some(failing.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::super::results::tests::example;
    use super::*;

    #[test]
    fn results_hold_for_one_policy_course_and_compiler() {
        let place = tempfile::tempdir().unwrap();
        let policy = place.path().join("policy.toml");
        let lab: Lab = "2B".parse().unwrap();
        let solution = |name: &str, status: TestStatus, known| {
            let mut results = example();
            results.submission = name.to_owned();
            for test in &mut results.tests {
                (test.status, test.known) = (TestStatus::Passed, 30);
            }
            (results.tests[1].status, results.tests[1].known) = (status, known);
            results
        };
        let add = |with: &str, results: &Results| {
            let mut checked = Checked::read(&policy).unwrap();
            checked.add(lab, with.to_owned(), &Policy::default(), results);
            checked.write(&policy).unwrap();
        };
        let known = |with: &str| {
            let failing = Checked::read(&policy).unwrap().failing(lab, with).map(|all| all.join(", "));
            failing.map_or("unknown".to_owned(), |all| format!("failing: {all}"))
        };
        assert_eq!(known("a"), "unknown");
        // Neither of these results is a verdict on a seed.
        add("a", &solution("one", TestStatus::NotJudged, 3));
        add("a", &solution("one", TestStatus::Failed, 0));
        assert_eq!(known("a"), "unknown");
        add("a", &solution("one", TestStatus::Passed, 30));
        assert_eq!((known("a").as_str(), known("b").as_str()), ("failing: ", "unknown"));
        add("a", &solution("two", TestStatus::Failed, 7));
        add("a", &solution("one", TestStatus::Passed, 30));
        assert_eq!(known("a"), "failing: two", "one that passes makes no good of another that fails");
        add("a", &solution("two", TestStatus::Passed, 30));
        assert_eq!(known("a"), "failing: ");
        let is_timed = |labs: &[&str], more_seeds| {
            let mut other = Policy::default();
            other.labs = labs.iter().map(|lab| lab.parse().unwrap()).collect();
            other.seeds.published.count += more_seeds;
            Checked::read(&policy).unwrap().cpu_s(&other).is_some()
        };
        assert!(is_timed(&["2B"], 0) && !is_timed(&["2B"], 1) && !is_timed(&["2A", "2B"], 0));
        add("b", &solution("one", TestStatus::Failed, 7));
        assert_eq!((known("a").as_str(), known("b").as_str()), ("unknown", "failing: one"));
        std::fs::write(place.path().join("policy.checked"), "{").unwrap();
        let error = Checked::read(&policy).unwrap_err().to_string();
        assert!(error.contains("policy.checked: EOF") && error.contains("delete it"), "{error}");
    }
}
