//! Results in words.

use lab_core::grading::cap::Cap;

use super::{GradedTest, Results, TestStatus};

impl Results {
    /// The reason for a cap, for the student.
    pub(crate) fn explain(&self, cap: &Cap) -> String {
        cap.explanation(cap.lab.name(), |test| self.is_visible(test))
    }
}

impl GradedTest {
    /// The number of passed runs, such as `29 of 30`, with a note about runs that were not tried.
    pub(crate) fn runs(&self) -> String {
        if self.known < self.wanted && self.status == TestStatus::Passed {
            return format!(
                "{0} of {0} runs passed (no time for {1} more)",
                self.known,
                self.wanted - self.known
            );
        }
        let tried = if self.known < self.wanted && self.status == TestStatus::Failed {
            let why = if self.passed == 0 {
                "not tried, as none had passed"
            } else {
                "not tried or without a result"
            };
            format!(" ({} {why})", self.wanted - self.known)
        } else {
            String::new()
        };
        format!("{} of {} runs passed{tried}", self.passed, self.wanted)
    }

    /// Its result for the staff, with a seed that may be secret.
    pub(crate) fn line(&self) -> String {
        match (self.headline.as_str(), self.seed) {
            ("", _) => {
                let rules = self.broken_rules();
                let broken_rules = (!rules.is_empty()).then(|| format!("they broke {}", rules.join(", ")));
                let remarks = self.warnings.remark(self.passed.into()).into_iter().chain(broken_rules);
                remarks.fold(self.runs(), |line, remark| format!("{line}; {remark}"))
            }
            (headline, Some(seed)) => format!("{}; seed {seed}: {headline}", self.runs()),
            // If there was no run, the reason is enough.
            (headline, None) if self.known == 0 => headline.to_owned(),
            (headline, None) => format!("{}; {headline}", self.runs()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::tests::example;

    #[test]
    fn a_line_gives_passed_runs_and_the_failed_seed() {
        let results = example();
        let lines: Vec<_> = results.tests.iter().map(GradedTest::line).collect();
        assert_eq!(lines[0], "30 of 30 runs passed");
        assert!(lines[1].starts_with("29 of 30 runs passed; seed 17: server 2 applied"), "{}", lines[1]);
        assert_eq!(lines[2], "3 of 30 runs passed; the grader broke");
        let mut hopeless = results.tests[3].clone();
        hopeless.known = 3;
        assert!(hopeless.line().contains("0 of 30 runs passed (27 not tried, as none had passed)"));
        (hopeless.known, hopeless.seed, hopeless.headline) = (0, None, "it does not compile".into());
        assert_eq!(hopeless.line(), "it does not compile");
    }
}
