//! The suites of labs 2A to 2D. `cargo test 2A` runs the first.
//!
//! Each lab has a file of its own, in which a test reads as a story of what happens to a cluster. `config` is
//! the harness with that cluster. `contract` lists what the tests use of the `raft` crate. `misuse` tests the
//! promises for wrong use and hostile input.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it
/// allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

mod advice;
mod config;
mod contract;
mod first_steps;
mod lab_2a;
mod lab_2b;
mod lab_2c;
mod lab_2d;
mod misuse;
mod mixed_faults;
mod play;
mod real_cluster;
mod scenarios;
mod scene;
mod shadow;
mod slow;
mod speed;
mod stalls;
mod torn;
mod watched;
mod wire;
