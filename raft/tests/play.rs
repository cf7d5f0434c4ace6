//! Runs a student's own scenarios: those in `raft/scenarios`, and the moves of `cargo lab play`.
//!
//! The test's name ends in no lab, so it never counts for a grade.

use labtest::TestName;

use crate::config::{Adapter, run_own_scenarios};

#[test]
fn own_scenarios() {
    fn name<F: Fn()>(_closure: F) -> TestName {
        TestName::of::<F>()
    }
    run_own_scenarios(&Adapter, name(|| ()));
}
