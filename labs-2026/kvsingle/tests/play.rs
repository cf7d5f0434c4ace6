//! Runs a student's own scenarios: those in `labs-2026/kvsingle/scenarios`, and the moves of `cargo lab play`.
//!
//! The test's name ends in no lab, so it never counts for a grade.

use labtest::TestName;

use crate::config::play::{LABS, run_own_scenarios, start};

#[test]
fn own_scenarios() {
    fn name<F: Fn()>(_closure: F) -> TestName {
        TestName::of::<F>()
    }
    run_own_scenarios(name(|| ()), LABS, start);
}
