//! The suite of lab 0: `cargo test L0` runs it.
//!
//! `config` is the harness: a server and its clients. `contract` lists what the tests use of the `ping`
//! crate.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it
/// allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labtest::self_test!();

mod config;
mod contract;
mod hidden;
mod lab_0;
mod own_tests;
