//! The harness that the suites of all labs share: the entry point of a test, a cluster of servers that can crash,
//! checks on what they apply, and the report of a failure.
//!
//! A test is an ordinary `#[test]` function that calls [`run()`]:
//!
//! - its body runs in virtual time, once for each of several seeds, each time in a process of its own. All randomness
//!   comes from the seed, including the order of the threads, and the report names the seed. (With `LAB_TIME=real`, and
//!   on systems without virtual time, the test uses the wall clock and the system's scheduling.)
//! - it runs on its own thread, with a time limit;
//! - the first failed check or panic, in any thread, ends the run at once: every wait of the harness unwinds, and the
//!   test's report describes that failure, not a later symptom.
//!
//! | type | what it is |
//! |---|---|
//! | [`Run`] | one run of one test: clock, random streams, phases, interruptible waits, the first failure |
//! | [`Limit`], [`Demand`] | what a guide allows a solution, and the clock by which [`Run::must`] demands it |
//! | [`Cluster`] | servers on a simulated network that can be crashed, restarted, disconnected and connected |
//! | [`FreshCluster`] | a second cluster in the same process, with empty disks, which must start with an empty state |
//! | [`Probe`] | how a lab stores and reads one value, for the check that its machines share no state |
//! | [`ClientHost`] | a machine for a client of the servers |
//! | [`Incarnation`] | the life of a server between two crashes; knows which threads belong to it |
//! | [`Applied`] | the record of applied commands, and the rules for applying |
//! | [`Shadow`] | a server started from a copy of the disk, made when the server promised something, to check whether it keeps the promise |
//! | [`events::Events`] | the stream of all events, message by message, which oracles watch: [`RULES`] |
//! | [`Applier`] | the thread that receives a peer's apply messages and enters them into the record |
//!
//! A suite defines once how its servers are made. Its tests then start, disconnect and crash them:
//!
//! ```no_run
//! use labnode::State;
//! use labrpc::{Network, NetworkOptions, Service};
//! use labtest::{Cluster, Node, NodeContext};
//!
//! #[derive(Clone)]
//! struct Idle;
//!
//! impl Node for Idle {
//!     fn services(&self) -> Vec<Service> {
//!         Vec::new()
//!     }
//!     fn state(&self) -> State {
//!         State { term: 0, is_leader: false }
//!     }
//!     fn kill(&self) {}
//! }
//!
//! labtest::run(|run| {
//!     let network = Network::new(NetworkOptions { seed: run.seed(), ..NetworkOptions::default() });
//!     let cluster = Cluster::new(run, network, 3, |_: NodeContext| Idle);
//!     for server in 0..cluster.servers() {
//!         cluster.start(server);
//!         cluster.connect(server);
//!     }
//!     cluster.crash(0);
//!     assert!(cluster.state(0).is_none() && cluster.state(1).is_some());
//! });
//! ```
//!
//! This crate only joins two others for the suites: `test-runner`, which runs a test, and `failure-report`, which
//! explains its failure. The other crates of the harness use `test-runner`, so that none of them depends on
//! `failure-report`.
//!
//! No file here depends on a particular solution: the `tests/` folder of each lab tells the cluster how to make its
//! servers, and what their messages mean.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

pub use failure_report::locations::last_handler;
pub use failure_report::{is_check, timeline_page};
pub use test_runner::{
    Alloc, Applied, Applier, ClientHost, Cluster, DEFAULT_SEEDS, Demand, FreshCluster, Incarnation, Limit,
    LimitTable, NoAnswer, Node, NodeContext, Probe, ProbeCluster, ProbeServer, RULES, RepliesSoFar, Rule,
    Run, Shadow, Speed, Subject, Task, TestName, Violation, count, events, failure_report, heap_bytes,
    is_simulated, needs_virtual_time, no_preempt, now, observe, order, panic_message, rules, run, run_named,
    run_probed, run_seeds, seconds, self_test, servers, shielded, show, skips_optional, swarm, thousands,
    unsupported, what_if,
};

// A suite may start its tests through `raft-testbed`, and call no function of this crate.
labsim::before_main!(failure_report::install);
