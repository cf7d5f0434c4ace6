//! Explores the rules of the solution's Raft, and checks the five properties of figure 3 after each step.
//!
//! [`explore`] tries every order of events within small bounds. [`walk`] tries one long random order, with
//! reads, snapshots, changes of the members and transfers.
//!
//! `Core` is private to `raft`, so this crate compiles the same files again. As unit tests of `raft`, the
//! search would add to the build of `cargo test 2B`.
#![forbid(unsafe_code)]

#[path = "../../../raft/src"]
#[allow(dead_code, unreachable_pub, reason = "some items serve only the threads and the users of `raft`")]
mod rules {
    pub(crate) mod apply;
    pub(crate) mod core;
    pub(crate) mod election;
    pub(crate) mod log;
    pub(crate) mod membership;
    pub(crate) mod messages;
    pub(crate) mod persist;
    pub(crate) mod progress;
    pub(crate) mod quorum;
    pub(crate) mod read_index;
    pub(crate) mod replication;
    pub(crate) mod snapshot;
}

mod exhaustive;
mod properties;
mod random;
mod server;

// The files of `raft` refer to each other as `crate::log` and so on, so these modules must be visible at our root too.
use rules::{
    apply, core, election, log, membership, messages, persist, progress, quorum, read_index, replication,
};

pub use exhaustive::{Bounds, explore};
pub use properties::{Counterexample, Property};
pub use random::{Coverage, walk};
pub use server::Bug;
