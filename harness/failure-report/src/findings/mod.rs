//! Finds the mistake behind a failure. A check sees only the final symptom.
//!
//! Each [`Finder`](finder::Finder) is a row of one [`table`], and returns a [`Finding`]. It states what the run shows,
//! and infers no hidden state and no motive: the usual causes are on the rule's page. It reads events and variables,
//! and no code: [`locations`](crate::locations) turns the origin of a finding into lines.
//!
//! A failure gets up to three findings. The first two may be the same.
//!
//! | finding | says | is sought |
//! |---|---|---|
//! | the cause | why the run failed | at the failure, so that every record of the run has it |
//! | the lead | which code is responsible | after the run, with the variables if there are any |
//! | the blocker | which thread kept others waiting | after the run, in the stacks of the threads |
//!
//! The finders are sorted by what they read: `raft` its messages, `steps` its variables, `requests` the transcript
//! of a service, `services` the calls of clients, and `threads` the waits.
//!
//! A finder must explain several mutants, or a classic mistake. Its test histories are in `tests/histories`.

mod case;
mod explain;
mod finder;
mod finding;
mod raft;
mod requests;
mod search;
mod services;
mod steps;
mod table;
mod threads;

pub(crate) use case::Case;
pub use explain::explain;
pub(crate) use finding::{Finding, Kind, Link, Origin, Stage, WINDOW, WriteFault};
pub(crate) use requests::{is_hang, suspected_operations};
#[cfg(test)]
pub(crate) use search::tests::lead_in;
pub(crate) use search::{Findings, cause, is_of_raft};
pub(crate) use steps::doubt::{Doubt, DoubtKind};
pub use steps::wrong_step::is_check;
pub(crate) use steps::wrong_step::{left_out, trusts_variables};
