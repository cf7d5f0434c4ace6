//! The rules of grading: the policy and the checks of a submission. The grader and the students'
//! commands share this code, so that they agree.

pub mod cap;
pub mod forbidden_code;
mod named_tests;
mod our_names;
pub mod policy;
pub mod preview;
pub mod rounding;
pub mod score_sheet;
pub mod scoring;
#[cfg(test)]
mod scoring_properties;
pub mod submission;
