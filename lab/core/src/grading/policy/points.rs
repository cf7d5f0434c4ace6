//! The points of tests and labs.

use super::Policy;
use crate::course::labs::Lab;
use crate::engine::workspace::short_name;
use crate::grading::rounding::total;
use crate::system::files::digest;

/// A test's share of a lab's points is a multiple of this. Such numbers add up without rounding errors, so a
/// course system that sums the tests gets 40 for full marks, and not 39.99999.
const SHARE_STEP: f64 = 1.0 / (1_u64 << 40) as f64;

impl Policy {
    /// Divides the points of each lab among its graded tests, by their weights, and notes each lab's maximum. `tests`
    /// are all tests of the labs, even if only some of them will run.
    pub fn share_points<'a>(&mut self, tests: impl Iterator<Item = &'a str>) {
        let tests = Vec::from_iter(tests.filter(|test| self.grades(test) && self.weight_of(test) > 0.0));
        for (lab, points) in &self.lab_points {
            let of_lab = || tests.iter().filter(|test| lab.has(test));
            let total: f64 = of_lab().map(|test| self.weight_of(test)).sum();
            let points_for = |weight: f64| (weight / total * points / SHARE_STEP).round() * SHARE_STEP;
            let mut before = 0.0;
            for test in of_lab() {
                let after = before + self.weight_of(test);
                self.shares.insert((*test).to_owned(), points_for(after) - points_for(before));
                before = after;
            }
        }
        let maximum =
            |lab: &Lab| total(tests.iter().filter(|test| lab.has(test)).map(|test| self.points_of(test)));
        self.lab_maxima = self.labs.iter().map(|lab| (*lab, maximum(lab))).collect();
    }

    /// A digest of the points and the visibility of tests.
    pub fn points_digest(&self) -> serde_json::Result<String> {
        let mut points = serde_json::to_string(&(self.points, self.visibility, &self.test))?;
        if !self.lab_points.is_empty() {
            points += &serde_json::to_string(&self.lab_points)?;
        }
        if let Some(deduction) = &self.deduction {
            points += &serde_json::to_string(deduction)?;
        }
        if let Some(cap) = &self.cap {
            points += &serde_json::to_string(cap)?;
        }
        Ok(digest([points.as_bytes()]))
    }

    /// The points for a test. `test` may be the full name or the short one. If the policy has points for each
    /// lab, call [`share_points`](Policy::share_points) first.
    pub fn points_of(&self, test: &str) -> f64 {
        let is_it = |(name, _): &(&String, &f64)| short_name(name) == short_name(test);
        let share = self.shares.get(test).or_else(|| Some(self.shares.iter().find(is_it)?.1));
        share.copied().unwrap_or_else(|| self.weight_of(test))
    }

    pub(super) fn weight_of(&self, test: &str) -> f64 {
        self.test.get(short_name(test)).and_then(|test| test.points).unwrap_or(self.points)
    }
}

/// A number of points as it is shown: with at most two decimals.
pub fn points_text(points: f64) -> String {
    // An empty sum is -0.
    let text = format!("{:.2}", points + 0.0);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}
