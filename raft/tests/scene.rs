//! Scenarios as tests. `harness/raft-testbed/scenarios.md` describes their language, and `harness/raft-testbed/src/scene`
//! runs them.

use labtest::TestName;

pub(crate) use crate::config::scene::*;
use crate::config::{Adapter, run_scenario};

/// Runs the scenario in `text` as a test. `F` gives the test its name.
pub(crate) fn play<F: Fn()>(_name: F, file: &'static str, text: &'static str) {
    run_scenario(&Adapter, TestName::of::<F>(), file, text);
}

/// Makes a test of each scenario with one of these names.
macro_rules! scenarios {
    ($($name:ident)*) => {
        $(#[test]
        fn $name() {
            let file = concat!("raft/tests/scenarios/", stringify!($name), ".txt");
            let text =
                include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scenarios/", stringify!($name), ".txt"));
            crate::scene::play(|| (), file, text);
        })*
    };
}
pub(crate) use scenarios;
