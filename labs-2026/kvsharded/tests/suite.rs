//! The suite of labs 5A to 5C. `cargo test 5A` runs the first part.
//!
//! `config` is the harness: the store of configurations, groups of three servers, clerks and controllers.
//! `load` is the work of the clerks. `lab_5a`, `lab_5b` and `lab_5c` have MIT's tests. `targeted` creates the
//! moments at which a clerk or a group can go wrong, and `each_step` interrupts a controller at each of its
//! messages. `contract` lists what the tests use of the `kvsharded` crate.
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
mod each_step;
mod hidden;
mod lab_5a;
mod lab_5b;
mod lab_5c;
mod load;
mod mixed_faults;
mod own_tests;
mod play;
mod random_moves;
mod targeted;
