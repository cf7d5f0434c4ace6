//! The suite of lab RSM4. `cargo test RSM4` runs it.
//!
//! The tests in `lab_rsm4` replicate a counter. `config` is the harness. `contract` lists what the tests and later
//! labs use of the `rsm` crate.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it
/// allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labtest::self_test!();

mod advice;
mod config;
mod contract;
mod hidden;
mod lab_rsm4;
mod mixed_faults;
mod own_tests;
mod play;
mod random_moves;
