//! [`Sum`]: the points that count, as one list of terms. Every format, table and line takes its total from here.
//!
//! The total is computed from exact points and rounded once. The terms are rounded too, and add up to it.

use lab_core::grading::rounding::rounded;
use serde::Serialize;

use crate::runs::results::{Adjustment, GradeState, GradebookTerms, Results, number, total};
use crate::support::text::printable;

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Sum {
    /// The points that count, as in the gradebook. None count until grading is complete.
    pub(crate) points: f64,
    /// Full marks, after scaling.
    pub(crate) points_max: f64,
    /// In the order of their kinds. The first is that of the tests.
    pub(crate) terms: Vec<Term>,
    /// The exact points before the adjustments.
    #[serde(skip)]
    pub(crate) after_lateness: f64,
    /// The exact points after the adjustments.
    #[serde(skip)]
    pub(crate) before_scale: f64,
    /// Full marks by the policy.
    #[serde(skip)]
    max_before_scale: f64,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Term {
    pub(crate) kind: TermKind,
    /// Negative for a loss.
    pub(crate) points: f64,
    /// The student reads it.
    pub(crate) reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TermKind {
    Tests,
    Rules,
    Cap,
    Lateness,
    Adjustment,
    /// Lifts a negative grade to 0.
    Floor,
    Rounding,
    Scale,
}

impl TermKind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            TermKind::Tests => "tests",
            TermKind::Rules => "rules",
            TermKind::Cap => "cap",
            TermKind::Lateness => "lateness",
            TermKind::Adjustment => "adjustments",
            TermKind::Floor => "floor",
            TermKind::Rounding => "rounding",
            TermKind::Scale => "scale",
        }
    }
}

impl Sum {
    pub(crate) fn of(results: &Results) -> Sum {
        Sum::new(results, &results.gradebook.clone().unwrap_or_default(), &results.adjustments)
    }

    /// The sum of the tests in `results`, with these further terms in place of the stored ones.
    pub(crate) fn new(results: &Results, gradebook: &GradebookTerms, adjustments: &[Adjustment]) -> Sum {
        let (earned, max) = (results.final_points(), results.points_max());
        let mut terms = Terms::default();
        let tests = results.tests.iter().filter(|_| results.state != GradeState::Unfinished);
        terms.add(TermKind::Tests, total(tests.map(|test| test.points)), "Tests that passed".to_owned());
        let caps = if results.state == GradeState::Unfinished { &[][..] } else { &results.caps };
        let before_cap = |nth: usize| total(caps[nth..].iter().map(|cap| cap.lost).chain([earned]));
        terms.reach(TermKind::Rules, before_cap(0), "Broken rules in tests that passed");
        for (nth, cap) in caps.iter().enumerate() {
            terms.reach(TermKind::Cap, before_cap(nth + 1), &results.explain(cap));
        }

        let mut after_lateness = earned;
        if let Some(late) = &gradebook.late {
            after_lateness = (earned - late.cost).max(0.0);
            terms.add(TermKind::Lateness, -late.cost.min(earned), format!("Deduction: {}", late.reason));
        }

        let adjustments = if results.is_final() { adjustments } else { &[] };
        for Adjustment { points, reason } in adjustments {
            terms.add(
                TermKind::Adjustment,
                *points,
                format!("Adjustment by the staff: {}", printable(reason)),
            );
        }
        let adjusted = after_lateness + adjustments.iter().map(|adjustment| adjustment.points).sum::<f64>();
        let before_scale = adjusted.max(0.0);
        if rounded(adjusted) < 0.0 {
            terms.reach(TermKind::Floor, 0.0, "No grade is below 0");
        }
        terms.reach(TermKind::Rounding, before_scale, "Rounding to two decimals");

        let scale = gradebook.scale.filter(|_| max > 0.0);
        let points = scale.map_or(before_scale, |scale| before_scale / max * scale);
        if let Some(scale) = scale.filter(|scale| *scale != max) {
            let [from, of, to] = [before_scale, max, scale].map(number);
            let reason = format!("{from} of {of} points, scaled to the gradebook's maximum of {to}");
            terms.add(TermKind::Scale, rounded(points) - rounded(before_scale), reason);
        }
        let [points, points_max] = [points, scale.unwrap_or(max)].map(rounded);
        Sum { points, points_max, terms: terms.0, after_lateness, before_scale, max_before_scale: max }
    }

    pub(crate) fn term(&self, kind: TermKind) -> Option<&Term> {
        self.terms.iter().find(|term| term.kind == kind)
    }

    /// The sum of the terms of one kind.
    pub(crate) fn points_of(&self, kind: TermKind) -> f64 {
        total(self.terms.iter().filter(|term| term.kind == kind).map(|term| term.points))
    }

    /// Whether the points of the tests are the whole grade.
    pub(crate) fn has_only_tests(&self) -> bool {
        self.terms.len() == 1
    }

    /// The total, such as `87.33 of 100`.
    pub(crate) fn total_text(&self) -> String {
        format!("{} of {}", number(self.points), number(self.points_max))
    }

    /// The points lost for late work. If the total is on another scale, the text names that of these points.
    pub(crate) fn lateness_text(&self) -> String {
        let lost = number(-self.points_of(TermKind::Lateness));
        match self.term(TermKind::Scale) {
            Some(_) => format!("{lost} of {} before scaling", number(self.max_before_scale)),
            None => lost,
        }
    }

    /// The terms in one line, such as `89.83 tests - 10 lateness + 7.5 adjustments`.
    pub(crate) fn formula(&self) -> String {
        let mut text = String::new();
        for alike in self.terms.chunk_by(|one, other| one.kind == other.kind) {
            let (kind, points) = (alike[0].kind, self.points_of(alike[0].kind));
            let sign = match kind {
                TermKind::Tests => "",
                _ if points < 0.0 => " - ",
                _ => " + ",
            };
            text += &format!("{sign}{} {}", number(points.abs()), kind.name());
        }
        text
    }
}

impl Term {
    /// Its points and its reason. The points of several lines form a column.
    pub(crate) fn line(&self) -> String {
        match self.kind {
            TermKind::Tests => format!(" {:>7.2}  {}", self.points, self.reason),
            _ => format!(" {:>+7.2}  {}", self.points, self.reason),
        }
    }
}

#[derive(Default)]
struct Terms(Vec<Term>);

impl Terms {
    fn add(&mut self, kind: TermKind, points: f64, reason: String) {
        self.0.push(Term { kind, points: rounded(points), reason });
    }

    /// Adds the term that brings the sum to `subtotal`, unless it is there already.
    fn reach(&mut self, kind: TermKind, subtotal: f64, reason: &str) {
        let missing = rounded(rounded(subtotal) - self.0.iter().map(|term| term.points).sum::<f64>());
        if missing != 0.0 {
            self.add(kind, missing, reason.to_owned());
        }
    }
}
