//! Chooses the [causes](ExampleRun) of a grade: one run for the violations of each kind in all tests of a submission.
//!
//! The stored results call them causes. A student reads "kinds of failure", because one mistake may have several.

use std::collections::BTreeMap;

use lab_core::outcome::violation_summary::ViolationSummary;

use super::results::{ExampleRun, Results, TestStatus};

/// The number of causes that get a report. More would not be read.
const REPORTS_MAX: usize = 12;
/// The limits for the pages of one submission: their number, and the bytes of their packed logs together.
const PAGES_MAX: usize = 10;
const PACKED_MAX: usize = 3 << 20;

/// A packed event log, or the reason why there is none.
pub(crate) type PackedLog = Result<String, String>;

impl Results {
    /// One violation of each cause that costs points, with the position of its test, in the order of the tests.
    /// If there is a choice, it is one that the student may see and that no other violation precedes.
    pub(crate) fn examples(&self) -> Vec<(usize, &ViolationSummary)> {
        let all = || {
            self.tests
                .iter()
                .enumerate()
                .flat_map(|(at, test)| test.violations.iter().map(move |it| (at, it)))
        };
        let rank = |(at, violation): (usize, &ViolationSummary)| {
            (self.tests[at].visibility, !self.is_published(violation.example.seed), violation.after.len(), at)
        };
        let mut best: BTreeMap<&str, (usize, &ViolationSummary)> = BTreeMap::new();
        for (at, violation) in all() {
            let known = best.entry(&violation.key).or_insert((at, violation));
            *known = std::cmp::min_by_key(*known, (at, violation), |candidate| rank(*candidate));
        }
        let costs = |key: &&str| {
            all()
                .filter(|(_, violation)| violation.key == *key)
                .any(|(at, _)| self.tests[at].status == TestStatus::Passed || self.tests[at].failed_by(key))
        };
        let mut examples = Vec::from_iter(best.into_iter().filter(|(key, _)| costs(key)).map(|(_, it)| it));
        examples.sort_by_key(|example| rank(*example));
        examples.truncate(REPORTS_MAX);
        examples
    }

    /// Chooses the causes, each with its report and, if its student may see that, its log. `evidence` returns
    /// both for an example. The report is empty unless the run was repeated.
    pub(super) fn choose_causes(
        &mut self,
        mut evidence: impl FnMut(usize, &ViolationSummary) -> (String, PackedLog),
    ) {
        let (mut causes, mut pages, mut packed) = (Vec::new(), 0, 0);
        for (place, violation) in self.examples() {
            let test = &self.tests[place];
            let (mut report, log) = evidence(place, violation);
            if report.is_empty()
                && test.failed_by(&violation.key)
                && test.seed == Some(violation.example.seed)
            {
                report.clone_from(&test.report);
            }
            let (log, why_no_page) = match log {
                _ if !self.is_public(test, violation) => (None, None),
                Ok(log) if pages < PAGES_MAX && packed + log.len() <= PACKED_MAX => (Some(log), None),
                Ok(_) => (None, Some("the timelines before it fill the room that a grade has".to_owned())),
                Err(why) => (None, Some(why)),
            };
            log.iter().for_each(|log| (pages, packed) = (pages + 1, packed + log.len()));
            causes.push(ExampleRun {
                test: test.name.clone(),
                violation: violation.clone(),
                report,
                log,
                why_no_page,
                counterexample: None,
            });
        }
        self.causes = causes;
        self.lead_with_clearest();
    }

    /// Moves a cause with its own counterexample to the front, or else one whose report names the faulty code.
    pub(super) fn lead_with_clearest(&mut self) {
        let has_counterexample = |cause: &ExampleRun| {
            cause
                .counterexample
                .as_ref()
                .and_then(|found| found.page.as_ref())
                .is_some_and(|page| page.is_same)
        };
        let is_located = |cause: &ExampleRun| {
            let ExampleRun { test, violation, .. } = cause;
            let Some(test) = self.tests.iter().find(|known| known.name == *test) else { return false };
            // A `todo!()` has a certain location, but must not displace a mistake in the code that is written.
            let may_lead = violation.after.is_empty() && !violation.example.is_unwritten();
            let is_certain = test.locations.get(&violation.key).is_some_and(|location| location.is_certain);
            may_lead && is_certain && self.is_public(test, violation)
        };
        let causes = || self.causes.iter();
        if let Some(clearest) =
            causes().position(has_counterexample).or_else(|| causes().position(is_located))
        {
            self.causes[..=clearest].rotate_right(1);
        }
    }

    /// Chooses the causes again, after the policy has changed. A new example has no page and no counterexample.
    pub(crate) fn renew_causes(&mut self) {
        let earlier = std::mem::take(&mut self.causes);
        let names = Vec::from_iter(self.tests.iter().map(|test| test.name.clone()));
        let known = |test: &str, violation: &ViolationSummary| {
            earlier.iter().find(|cause| cause.test == test && cause.violation == *violation)
        };
        self.choose_causes(|place, violation| {
            let cause = known(&names[place], violation).cloned();
            let (report, log, why) = cause.map(|it| (it.report, it.log, it.why_no_page)).unwrap_or_default();
            (report, log.ok_or(why.unwrap_or_else(|| "its run was not recorded".to_owned())))
        });
        for cause in &mut self.causes {
            cause.counterexample =
                known(&cause.test, &cause.violation).and_then(|known| known.counterexample.clone());
        }
        self.lead_with_clearest();
    }
}
