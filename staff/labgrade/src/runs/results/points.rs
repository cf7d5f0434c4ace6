//! The points of a submission: those of its tests, less the deductions for broken rules and the caps.

use lab_core::course::labs::Lab;
use lab_core::grading::score_sheet::lab_points;
use lab_core::grading::scoring::{Deduction, DeductionPolicy, ScoredTest, Scoring};

use super::{GradeState, GradedTest, Results, TestStatus, total};
use crate::intake::policy::Policy;

impl Results {
    pub(crate) fn points(&self) -> f64 {
        total(self.labs().into_iter().map(|lab| self.points_of(lab)))
    }

    pub(crate) fn points_of(&self, lab: Lab) -> f64 {
        let tests = Vec::from_iter(self.tests.iter().map(GradedTest::scored));
        lab_points(lab, &tests, &self.deductions, &self.caps)
    }

    /// The points of a test after its deductions.
    pub(crate) fn points_left(&self, test: &GradedTest) -> f64 {
        self.deductions_of(test).iter().fold(test.points, |left, it| total([left, -it.points].into_iter()))
    }

    pub(crate) fn points_max(&self) -> f64 {
        total(self.tests.iter().map(|test| test.points_max))
    }

    /// The points after the deductions for broken rules: none until grading is complete.
    pub(crate) fn final_points(&self) -> f64 {
        if self.state == GradeState::Unfinished { 0.0 } else { self.points() }
    }

    /// Computes the caps of the labs. A test that was not judged caps nothing, because that is no fault of the student.
    pub(crate) fn cap(&mut self, policy: &Policy) {
        let tests = Vec::from_iter(self.tests.iter().map(|test| (test.name.as_str(), test.scored())));
        let failed = self
            .tests
            .iter()
            .filter(|test| !matches!(test.status, TestStatus::Passed | TestStatus::NotJudged));
        self.caps = policy.caps(&tests, &Vec::from_iter(failed.map(|test| test.name.as_str())));
    }

    /// Computes the deductions for broken rules. `policy` is `None` if the tests are not scored by rule.
    pub(crate) fn deduct(&mut self, policy: Option<DeductionPolicy>) {
        let tests = Vec::from_iter(self.tests.iter().map(GradedTest::scored));
        (self.deductions, self.deduction) = (policy.map(|it| it.apply(&tests)).unwrap_or_default(), policy);
    }

    /// The share of one test in the deductions.
    pub(crate) fn deductions_of(&self, test: &GradedTest) -> Vec<Deduction> {
        self.deduction.map(|policy| policy.apply(&[test.scored()])).unwrap_or_default()
    }

    /// Whether release 2026.12.1 has scored these results by rule. Its formula could lower the points for a repair.
    pub(crate) fn has_earlier_formula(&self) -> bool {
        self.scoring == Scoring::ByRule && self.deduction.is_none()
    }
}

impl GradedTest {
    fn scored(&self) -> ScoredTest<'_> {
        ScoredTest { lab: self.lab, points: self.points, breaches: &self.violations }
    }
}
