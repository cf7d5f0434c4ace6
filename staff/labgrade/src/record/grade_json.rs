//! `grade.json`: the whole record of a grade, which only the staff may see.

use super::sum::Sum;
use crate::runs::results::Results;

/// The contents of `grade.json`. The sum is for its readers: the grader computes it again from the results.
#[derive(serde::Serialize)]
pub(crate) struct GradeJson<'a> {
    #[serde(flatten)]
    sum: Sum,
    #[serde(flatten)]
    results: &'a Results,
}

impl GradeJson<'_> {
    pub(crate) fn of(results: &Results) -> GradeJson<'_> {
        GradeJson { sum: Sum::of(results), results }
    }
}
