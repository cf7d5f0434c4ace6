//! `grade.json`: the whole record of a grade, which only the staff may see.

use super::results::Results;
use super::sum::Sum;

/// The contents of `grade.json`. The sum is for its readers: the grader computes it again from the results.
#[derive(serde::Serialize)]
pub(super) struct Record<'a> {
    #[serde(flatten)]
    sum: Sum,
    #[serde(flatten)]
    results: &'a Results,
}

impl Record<'_> {
    pub(super) fn of(results: &Results) -> Record<'_> {
        Record { sum: Sum::of(results), results }
    }
}
