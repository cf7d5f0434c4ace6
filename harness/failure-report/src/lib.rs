//! The output at the end of a test: a short summary if it passed, a report if it failed.
//!
//! The folders are the way of a failure, and none imports from a later one:
//!
//! | folder | answers |
//! |---|---|
//! | `facts` | What happened in the run? |
//! | `findings` | Which mistake does that show? |
//! | [`locations`] | Where is it in the student's code? |
//! | `output` | What do the terminal, the event log and the page say? |
//!
//! The first parts of a [`Report`] are made during the run, while the servers can still answer; the rest is made when
//! the run is over. Only the first screen is printed if the full one goes to a file.
//!
//! The public items are for `labtest` alone. This crate is not optimised, so it takes locks only through
//! [`test_cluster::out_of_line`].
#![forbid(unsafe_code)]

mod explainer;
mod facts;
mod findings;
pub mod locations;
mod output;
#[cfg(test)]
#[path = "../../test-cluster/tests/script/mod.rs"]
mod script;
mod sort;

#[cfg(test)]
use test_cluster::{events, rule, wording};

pub use explainer::install;
pub use facts::stuck;
pub use findings::{explain, is_check};
pub use output::post_run;
pub use output::report::{Report, failure};
pub use output::timeline_page::timeline_page;
