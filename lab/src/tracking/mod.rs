//! A student's progress: the saved results of tests, and the step to do next.

pub(crate) mod saved_results;
pub(crate) mod step_count;
pub(crate) mod step_order;
pub(crate) mod warning_lines;
