//! Shared parts of the suites of services, so that a new suite is mostly its tests.
//!
//! A suite says how its servers are made, and which model its clerks' answers must fit. This one runs three
//! servers that offer nothing:
//!
//! ```no_run
//! use service_testbed::{Clerks, Net, Setup, Testbed};
//! use labtest::{Node, TestName};
//! use linearizability::models::KvStore;
//!
//! #[derive(Clone)]
//! struct Idle;
//!
//! impl Node for Idle {
//!     fn services(&self) -> Vec<labrpc::Service> {
//!         Vec::new()
//!     }
//!     fn kill(&self) {}
//! }
//!
//! labtest::run(|run| {
//!     let testbed = Testbed::new(run, Setup::new(3, Net::Unreliable), |_| Idle);
//!     let clerks = Clerks::<KvStore>::new(&testbed, TestName::of::<Idle>());
//!     testbed.start_all();
//!     testbed.partition(&[&[0], &[1, 2]]);
//!     let clerk = clerks.clerk(testbed.clerk_host(&[1, 2]));
//!     assert_eq!(clerk.clients().len(), 3);
//! });
//! ```
//!
//! In the course's repository, `tests/counter.rs` is a whole suite to copy from, for a service without Raft.
//!
//! | to | use |
//! |---|---|
//! | start, crash and partition servers, find a leader, check the size of logs | [`Testbed`], made from a [`Setup`] |
//! | hide the student's types, so that an edit does not compile the tests again | [`AnyServer`], [`raft_server!`] |
//! | name servers and their activities in reports | [`Cast`], [`test_runner::Run::begin_activity`] |
//! | give a clerk a machine and connections | [`Host`] |
//! | make the student's clerk, which may wait for a server | [`Clerk::defer`]; or its part [`Deferred`] |
//! | record and supervise the operations of clerks | [`Clerks`]; or its parts [`ClerkHistory`], [`Watchdog`] and [`RecentCalls`] |
//! | drop, delay, hold and release single messages | [`MessageControl`]; or its part [`HeldMessages`] |
//! | demand a result within a limit that the guide states | [`limits`], [`Testbed::finishes`], [`test_runner::Run::must`] |
//! | keep clerks busy during faults | [`Round`]; or its part [`Workers`] |
//! | give a store random mixes of faults and operations | [`mixed_faults`] |
//! | give a service random moves, counterexamples and `cargo lab play` | [`play`] |
//! | test a store with get, put and append | [`kv`] |
//! | test a store whose puts name a version | [`versioned`] |
//! | run the tests that both kinds of replicated store share | [`scenarios`] |
//! | test a shard controller, or a store with several groups | [`shards`] |
//!
//! This crate imports no lab. Suites pass it the functions of their lab's contract. The suites of labs 0 and 2 do not
//! use it, so that a student's first build does not include the linearizability checker.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod any_server;
mod clerks;
mod counterexample;
mod deferred;
mod history;
mod hosts;
pub mod kv;
pub mod limits;
mod load;
mod log_sizes;
mod message_control;
pub mod mixed_faults;
mod network;
pub mod play;
pub mod precompiled;
mod recent_calls;
mod review;
pub mod scenarios;
mod setup;
pub mod shards;
mod testbed;
pub mod versioned;
mod watchdog;
mod wording;

pub use any_server::AnyServer;
pub use clerks::{Clerk, Clerks};
pub use deferred::Deferred;
pub use history::{AnswerStore, ClerkHistory, ClerkLog, ClerkResult, Cloned, Recordable, RequestSummary};
pub use hosts::Host;
pub use load::{Round, Stop, Workers, spawn_with};
pub use message_control::{End, HeldMessages, MessageControl};
pub use recent_calls::RecentCalls;
pub use setup::{NO_SNAPSHOTS, Setup};
pub use test_cluster::wording::{LATE_COPY, clerk_name};
pub use test_runner::events::{Actor, Cast, Endpoint, Groups, Partitioning, raft_decoder};
pub use test_runner::testbed::{ELECTION, Net, TOPIC};
pub use testbed::Testbed;
pub use watchdog::{PATIENCE, PendingOperation, Watchdog};
pub use wording::call_text;
