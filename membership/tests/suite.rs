//! The suite of the optional lab 2E. `cargo test 2E` runs it.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

mod contract;

#[test]
fn first_members_2E() {
    assert!(contract::is_begun());
}
