//! The suites of labs KV4 and 4C. `cargo test KV4` runs the first.
//!
//! Each lab has a file of its own. `config` is the harness, and `load` the load of most tests. `contract` lists what
//! the tests use of the `kvreplicated` crate.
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
mod lab_4c;
mod lab_kv4;
mod load;
mod mixed_faults;
mod own_tests;
mod play;
mod random_moves;
