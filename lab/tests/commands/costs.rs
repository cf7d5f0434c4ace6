//! `cargo lab run` ends with the costs of a solution, beside the reference figures in the lab's folder.

use crate::{assert_says, lab, tree};
use lab_core::stand_in::put;

/// `b_2B` measures a time. `a_2A` is like a test from before there were measurements.
const MEASURES: &str = r#"pub fn behave(test: &str, _seed: u64) -> (u64, &'static str) {
    (0, if test.ends_with("b_2B") { "measures time to catch up" } else { "" })
}
"#;

#[test]
fn costs_are_measured_with_one_seed_and_shown_beside_the_saved_figures() {
    let place = tree(MEASURES);
    let run = |arguments: &[&str]| {
        lab(place.path(), &[&["run", "--first-seed", "7", "--seeds", "1"], arguments].concat())
    };
    let (said, code) = run(&["2B"]);
    assert!(code == Some(0) && !said.contains("costs"), "{said}");

    assert_eq!(run(&["b_2B", "--save-costs"]).1, Some(0));
    let saved = std::fs::read_to_string(place.path().join("raft/costs.toml")).unwrap();
    assert_says(&saved, &["[b_2B]\n\"time to catch up\" = 1.0\n"]);
    let (said, code) = run(&["a_2A", "--save-costs"]);
    assert!(code == Some(2) && said.contains("a_2A fails or measures nothing"), "{said}");

    put(place.path(), "raft/costs.toml", &(saved.replace("1.0", "25.5") + "[a_2A]\n"));
    let (said, code) = run(&["2A", "2B"]);
    assert_eq!(code, Some(0), "{said}");
    let words = Vec::from_iter(said.split_whitespace()).join(" ");
    assert_says(
        &words,
        &["costs in b_2B, seed 1 yours reference time to catch up 1.0 ms 25.5 ms", "a_2A measured no costs"],
    );

    assert!(!said.contains("Usual causes"), "{said}");
    put(place.path(), "raft/costs.toml", &saved.replace("1.0", "0.25"));
    assert_says(&run(&["2B"]).0, &["\ntime to catch up: 4.0 times the reference's. Usual causes: a deposed"]);

    put(place.path(), "raft/costs.toml", "no table");
    let (said, code) = run(&["2B"]);
    assert_eq!(code, Some(0), "{said}");
    assert_says(&said, &["the costs cannot be shown", "costs.toml"]);
}
