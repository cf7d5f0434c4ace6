//! Every command shows the warnings of runs that pass. Regression test: only `cargo test` did.

use crate::{assert_says, lab, output, tree};
use lab_core::stand_in::WARNS;

#[test]
fn run_status_and_stress_show_warnings_and_tests_that_tested_nothing() {
    let place = tree(WARNS);
    let said = output(place.path(), "run 2A 2B --first-seed 1 --seeds 5", 0);
    assert_says(
        &said,
        &[
            "warning: it is odd\n  in      a_2A (2 of 5 runs)\n  replay  cargo lab replay a_2A 2\n",
            "CPU; 1 warning\n",
            "untried b_2B",
            "without meeting the test's precondition: b_2B\n",
        ],
    );
    let said = lab(place.path(), &["status", "2A"]).0;
    assert_says(&said, &["1 of 1 steps, 1 with warnings", "warning: a_2A: it is odd (in 2 of 5 runs"]);
    assert_says(&lab(place.path(), &["status", "2B", "--json"]).0, &["\"untested_runs\": 5"]);
    // The second session adds to what the first has saved.
    for (seeds, counted) in
        [("10", "a_2A (5 of 10 runs)\n  replay  cargo lab replay a_2A 2\n"), ("12", "a_2A (6 of 12 runs)")]
    {
        let (said, code) = lab(place.path(), &["stress", "2A", "2B", "--seeds", seeds]);
        assert_eq!(code, Some(0), "{said}");
        assert_says(&said, &[counted, "without meeting the test's precondition: b_2B\n"]);
    }
}

#[test]
fn watch_shows_warnings() {
    let said = output(tree(WARNS).path(), "watch --once", 0);
    assert_says(
        &said,
        &["warning: a_2A: it is odd (in 10 of 20 runs", "warning: b_2B: no run met the test's precondition"],
    );
}
