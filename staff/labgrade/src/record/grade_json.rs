//! `grade.json`: the whole record of a grade, which only the staff may see.

use super::sum::Sum;
use crate::runs::results::Results;

/// The contents of `grade.json`. The sum is for its readers: the grader computes it again from the results.
#[derive(serde::Serialize)]
pub(crate) struct Record<'a> {
    #[serde(flatten)]
    sum: Sum,
    #[serde(flatten)]
    results: &'a Results,
}

impl Record<'_> {
    pub(crate) fn of(results: &Results) -> Record<'_> {
        Record { sum: Sum::of(results), results }
    }
}
