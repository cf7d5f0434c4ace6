//! The suite of lab 4A. `cargo test 4A` runs it.
//!
//! A test reads as a story of groups that come and go, and of the controller's servers, which crash. `config`
//! is the harness, and `admin` its clerks. `service_testbed::shards` checks every answer to them. `contract` lists
//! what the tests use of the `shardctrler` crate.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it
/// allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labtest::self_test!();

mod admin;
mod config;
mod configurations;
mod contract;
mod hidden;
mod lab_4a;
mod mixed_faults;
mod own_tests;
mod play;
mod random_moves;
mod targeted;
