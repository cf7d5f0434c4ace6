//! Runs a test's seeds in the processes of `labsim`, and hands their outcomes to the user or to a program.
//!
//! `test` is the entry point. After a `preflight`, it makes its `runs`. Their outcomes go to the
//! `terminal`, or through the `protocol` to the program that has ordered them.
//!
//! If several tests run, each `failed_test` is only a draft. The failures are grouped into `kinds`, and the
//! `closing` lines of the process report the clearest. In real time, those lines list the `unchecked` parts.

mod closing;
mod failed_test;
mod kinds;
mod preflight;
mod protocol;
mod runs;
pub mod self_test;
mod terminal;
mod test;
mod unchecked;

pub(crate) use closing::has_failure;
pub(crate) use runs::Runs;
pub use runs::{Searched, Searcher, search_with};
pub use test::Test;
pub use unchecked::Remedy;

// The grader sizes its sandbox by the second.
const _: () = assert!(labsim::WRITTEN_MAX == suite_protocol::limits::WRITTEN_MAX);
