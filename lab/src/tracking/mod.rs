//! A student's progress: the saved results of tests, and the step to do next.

pub mod saved_results;
pub mod step_order;
