//! The record of a grade, for the staff. [`sum`] adds up the points, [`grade_json`] joins the sum and the results,
//! and [`stored`] reads the results of an earlier batch.

pub(crate) mod grade_json;
pub(crate) mod stored;
pub(crate) mod sum;
