//! The output of a run: reports, event logs and pages. [`post_run`] joins them.

mod counterexample;
mod eventlog;
mod fault;
mod guide_step;
mod lesson;
mod location_list;
mod moves;
pub mod post_run;
pub(crate) mod report;
mod thread_list;
pub(crate) mod timeline_page;
