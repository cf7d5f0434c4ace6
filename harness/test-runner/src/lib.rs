//! The entry point of a test. Suites use it through `labtest`, whose documentation has an example.
//!
//! | layer | what it is |
//! |---|---|
//! | `runner` | runs the body of a test for each seed, and hands a failure to the [explainer](test_cluster::explainer) |
//! | [`process`] | the processes of those runs, and what the user or a program learns of their outcomes |
//! | [`testbed`] | what the test beds of Raft and of the services have in common |
//! | [`swarm`] | random mixes of faults |
//! | `scenario` | the shared parts of scenarios and of the search for counterexamples |
//! | `probe` | experiments that find state outside messages and disks |
//!
//! The layers below these are the crate `test-cluster`. This crate re-exports the items of it that suites need.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

#[cfg(test)]
#[path = "../tests/unit/clusters.rs"]
mod clusters;
mod probe;
pub mod process;
#[cfg(test)]
#[path = "../tests/unit/reports.rs"]
mod reports;
mod runner;
pub mod scenario;
#[cfg(test)]
#[path = "../../test-cluster/tests/script/mod.rs"]
mod script;
pub mod swarm;
pub mod testbed;

#[cfg(test)]
labsim::before_main!(failure_report::install);

pub use test_cluster::events;
#[cfg(test)]
use test_cluster::wording;
use test_cluster::{cluster, name, oracles, rule, run, text};

pub use cluster::table::{table, table_with_variables};
pub use cluster::{
    Applied, Applier, Cluster, FreshCluster, Node, NodeContext, Question, ServiceSnapshot, Shadow,
};
/// The allocator that a suite installs, so that in virtual time addresses are the same in every run of a seed.
pub use labsim::Alloc;
/// The reason why [`what_if`] has no answer.
pub use labsim::NoAnswer;
/// The number of bytes that the run has allocated and not freed; `None` in real time.
pub use labsim::heap_bytes;
/// Whether the calling thread runs in virtual time.
pub use labsim::is_simulated;
/// Runs a closure without preemption, and without being stopped by a crash. Use it on a server's thread while it holds
/// a lock of the test.
pub use labsim::no_preempt;
/// The time since the start of the run, by the run's own clock. The clocks of servers may differ.
pub use labsim::now;
/// Runs a closure that only observes the run, such as a recorder. It does not affect the run.
pub use labsim::observe;
/// The reason why virtual time is not available on this system; `None` if it is available.
pub use labsim::unsupported;
/// Runs a closure in a copy of the run, which is then discarded; `None` in real time.
pub use labsim::what_if;
pub use name::TestName;
pub use oracles::evidence::Review;
pub use oracles::{RULES, rules};
pub use probe::{Probe, ProbeCluster, ProbeServer};
pub use rule::{Judged, Rule, Violation};
pub use run::threads::shielded;
pub use run::{ClientHost, Demand, Incarnation, RepliesSoFar, Run, Speed, Subject, Task, panic_message};
pub use runner::{
    DEFAULT_SEEDS, failure_report, needs_virtual_time, run, run_named, run_planned, run_probed, run_reviewed,
    run_seeds, skips_optional,
};
pub use suite_protocol::is_in_harness;
pub use test_cluster::explainer::explainer;
pub use test_cluster::limit::{Limit, LimitTable};
pub use test_cluster::order::order;
pub use text::{count, seconds, servers, show, thousands};
