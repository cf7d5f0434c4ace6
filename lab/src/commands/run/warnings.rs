//! The warnings after all runs: each text once, with the tests that gave it.

use std::collections::{BTreeMap, BTreeSet};

use lab_core::engine::self_test;
use lab_core::engine::workspace::{Selection, Test};
use lab_core::outcome::tally::Tally;
use lab_core::outcome::warnings::{CountedWarning, RelaxedCheck};
use lab_core::terminal::text::folded;

/// The number of tests that are named for a warning. One mistake may cause it in every test.
const TESTS_MAX: usize = 6;

/// The warnings of the runs that passed, those about the code first, the relaxed checks, and the limitations of the
/// simulator, with those that are `known` from the self-tests. Empty if there are none.
pub(super) fn report(selection: &Selection, tallies: &[Tally], known: &BTreeSet<RelaxedCheck>) -> String {
    let mut by_text: BTreeMap<_, Vec<(&Test, &CountedWarning, u32)>> = BTreeMap::new();
    for (test, tally) in selection.tests.iter().zip(tallies) {
        for warning in &tally.warnings.list {
            by_text.entry((warning.kind, &warning.text)).or_default().push((test, warning, tally.passed));
        }
    }
    let mut report = String::new();
    for tests in by_text.values() {
        let (test, CountedWarning { text, seed, .. }, _) = tests[0];
        let named = tests.iter().take(TESTS_MAX);
        let named = named
            .map(|(test, it, passed)| format!("{} ({} of {passed} runs)", selection.name_of(test), it.runs));
        let more = (tests.len() > TESTS_MAX).then(|| format!("and {} more", tests.len() - TESTS_MAX));
        report += &format!(
            "\nwarning: {}\n  in      {}\n  replay  cargo lab replay {} {seed}\n",
            folded(text, 9),
            folded(&named.chain(more).collect::<Vec<_>>().join(", "), 10),
            selection.name_of(test)
        );
    }
    let relaxed = tallies.iter().flat_map(|tally| tally.warnings.relaxed()).chain(known.iter().cloned());
    let (limitations, of_rules): (BTreeSet<_>, BTreeSet<_>) = relaxed.partition(RelaxedCheck::is_limitation);
    for check in of_rules.iter().map(RelaxedCheck::to_string).chain(self_test::notes(&limitations)) {
        report += &format!("\nnote: {}\n", folded(&check, 6));
    }
    report
}

/// The last lines after runs in real time, with the command that runs the same tests in virtual time.
pub(super) fn about_real_time(filters: &[String]) -> String {
    let filters = String::from_iter(filters.iter().map(|filter| format!("{filter} ")));
    let needs = if cfg!(target_os = "linux") { "" } else { ", with Docker or Podman" };
    format!(
        "note: in real time, no thread stalls and no lock is checked\n\
         to check everything{needs}: cargo lab run {filters}--time sim"
    )
}
