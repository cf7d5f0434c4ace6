//! The code under test cannot make a report, or the record of its failure, as long as it likes.

use std::thread;

use crate::review::judged;

fn long() -> String {
    "ä".repeat(3 << 20)
}

#[test]
fn panics() {
    if labtest::order().is_for_program {
        labtest::run(|_| {
            let named = thread::Builder::new().name(long());
            drop(named.spawn(|| panic!("state: {}", long())).unwrap().join());
        });
    }
}

#[test]
fn quotes_a_value() {
    if labtest::order().is_for_program {
        labtest::run(|run| run.fail(format!("state: {}", long())));
    }
}

#[test]
fn a_long_text_is_cut_and_its_failure_keeps_its_location() {
    for (test, max) in [("long_texts::panics", 5000), ("long_texts::quotes_a_value", 40_000)] {
        let result = judged(test, &[]);
        let violation = result.violation.unwrap();
        assert!(violation.text.starts_with("state: ää") && violation.place.is_some(), "{test}");
        let lengths = [violation.text.len(), result.text.len() / 4, result.output.len() / 4];
        assert!(lengths.iter().all(|length| *length < max), "{test}: {lengths:?}");
    }
}
