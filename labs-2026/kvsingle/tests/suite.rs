//! The suite of lab KV2. `cargo test KV2` runs it.
//!
//! `store` has the tests of the server and its clerk, and `lock` those of the lock. `config` is the harness.
//! `contract` lists what the tests and later labs use of the `kvsingle` crate.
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
mod lock;
mod mixed_faults;
mod own_tests;
mod play;
mod random_moves;
mod store;
