//! The suite of lab MR1: `cargo test MR1` runs it.
//!
//! `config` is the harness: a coordinator, its workers and their files. `contract` lists what the tests use of the
//! `mapreduce` crate. `lab_mr1` has MIT's tests and similar ones, and `stragglers` has tests with late workers.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has capital letters.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it
/// allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labtest::self_test!();

mod config;
mod contract;
mod hidden;
mod lab_mr1;
mod own_tests;
mod stragglers;
