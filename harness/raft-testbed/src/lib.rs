//! The machinery of the suites of lab 2: Raft servers on a network, the checks that their tests share, and scenarios.
//!
//! This crate does not depend on the student's, so it is compiled once, however often the student's code changes. It
//! reaches that code through a [`Solution`], which `raft/tests/config/adapter.rs` fills in.
//!
//! | module | content |
//! |---|---|
//! | `solution`, `server` | the code under test without its types; a peer with the service above it |
//! | [`probe`], [`shadow`] | the checks that servers share no state, and that their promises are on disk |
//! | [`limits`] | the time that a solution has for an election or a command |
//! | `testbed` | the cluster of a test, with its faults and checks |
//! | [`scene`] | parses and runs scenarios, and holds single messages back |
//! | `play` | the student's own scenarios, and the moves of `cargo lab play` |
//! | `counterexample` | walks of random moves: as a test, and to find a few moves that show a failed test's fault |
//! | `runner` | runs a test with its seeds |
#![forbid(unsafe_code)]

mod counterexample;
pub mod limits;
mod play;
pub mod probe;
mod runner;
pub mod scene;
#[cfg(test)]
#[path = "../../test-cluster/tests/script/mod.rs"]
mod script;
mod server;
pub mod shadow;
mod solution;
mod testbed;

pub use runner::{Body, Kind, Setup, run, run_mit, run_own_scenarios, run_random_moves, run_scenario};
pub use server::Server;
pub use solution::{AppendFields, Contract, MaybeInspect, Membership, NoInspect, Peer, Solution, VoteFields};
pub use testbed::{ELECTION, Net, SNAPSHOT_INTERVAL, Testbed};

// It installs the explainer, which knows the checks that a counterexample may name.
#[cfg(test)]
use labtest as _;
#[cfg(test)]
use test_cluster::{events, rule, wording};
