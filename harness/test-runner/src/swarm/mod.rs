//! The engine of random faults that the suites share. It knows no lab and reads no message.
//!
//! A test gives a [`Swarm`] the [`Fault`]s and operations that its lab allows. Each round then has three
//! parts:
//!
//! 1. A storm with a random subset of them, at random strengths. Leaving some out makes rare combinations of
//!    the others common (Groce and others, *Swarm Testing*).
//! 2. A core of servers recovers, the others stay faulty, and the clients must finish. Healing everything
//!    would hide a server that waits for a dead one (TigerBeetle, *Simulation Testing For Liveness*).
//! 3. All faults end, and the test checks the servers, for example with [`ask_each_replica`].
//!
//! `harness/service-testbed/src/mixed_faults.rs` is a whole test.

mod clients;
mod engine;
mod fault;
mod growth;
mod links;
mod mix;
mod nemesis;
mod replicas;

pub use clients::Operation;
pub use engine::{Moment, Swarm};
pub use fault::Fault;
pub use growth::warn_of_growth;
pub use replicas::{ask_each_replica, make_leader};
