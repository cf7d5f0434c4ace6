//! The suite of lab 4B. `cargo test 4B` runs it.
//!
//! A test reads as a story of groups that join and leave while clerks work. `config` is the harness: a
//! controller, three groups of three servers, and clerks. `load` is the work of the clerks. `lab_4b` has the
//! tests that other editions of the lab have too. `targeted` creates the moments at which a hand-over can go
//! wrong. `contract` lists what the tests use of the `shardkv` crate.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it
/// allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labtest::self_test!();

use crate::config::appends;

mod config;
mod contract;
mod hidden;
mod lab_4b;
mod load;
mod own_tests;
mod play;
mod random_moves;
mod targeted;
