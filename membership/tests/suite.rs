//! The suite of the optional lab 2E. `cargo test 2E` runs it.
//!
//! The files with tests follow the steps of the guide. `config` is the harness, and `contract` lists the functions that
//! the tests need besides those of labs 2A to 2D.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labtest::self_test!();

mod advice;
mod changes;
mod config;
mod contract;
mod hidden;
mod overlap;
mod own_tests;
mod random;
mod recovery;
mod removal;
mod transfer;
