//! The suites of labs 3A and 3B. `cargo test 3A` runs the first.
//!
//! Each lab has a file of its own. `config` is the harness, and `load` has the clerks' workload for most tests. Each
//! test in `targeted`, `late` and `reads` creates one schedule that rarely occurs by chance. `contract` lists what the
//! tests use of the `kvraft` crate. `hostile` sends requests that no clerk should send. `misuse` makes mistakes on
//! purpose, to check that the harness reports them.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it
/// allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labtest::self_test!();

mod appends;
mod config;
mod contract;
mod hidden;
mod hostile;
mod lab_3a;
mod lab_3b;
mod late;
mod load;
mod misuse;
mod mixed_faults;
mod own_tests;
mod play;
mod random_moves;
mod reads;
mod targeted;
