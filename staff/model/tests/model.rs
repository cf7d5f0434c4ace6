//! The rules keep all properties, and the same searches find planted bugs.

use raft_model::{Bounds, Bug, Counterexample, Coverage, Property, explore, walk};

/// The smallest bounds that contain figure 8: two rival entries, and two more elections.
const FIGURE_8: Bounds = Bounds { timeouts: 4, commands: 2, losses: 0, restarts: 0, calls: 1 };
const FAULTS: Bounds = Bounds { timeouts: 2, commands: 1, losses: 1, restarts: 1, calls: 1 };
const REORDERING: Bounds = Bounds { timeouts: 1, commands: 2, losses: 1, restarts: 0, calls: 2 };
/// A message of the first leader may arrive after the second election.
const LATE_MESSAGES: Bounds = Bounds { timeouts: 2, commands: 1, losses: 0, restarts: 0, calls: 2 };

fn walks(bug: Option<Bug>) -> Result<Coverage, Counterexample> {
    let mut coverage = Coverage::default();
    (0..200).try_for_each(|seed| walk(seed, bug, &mut coverage))?;
    Ok(coverage)
}

#[test]
fn every_order_of_events_keeps_the_properties() {
    for bounds in [FIGURE_8, FAULTS, REORDERING, LATE_MESSAGES] {
        let states = explore(bounds, None).unwrap_or_else(|counterexample| panic!("{counterexample}"));
        println!("{bounds:?}: {states} states");
    }
}

#[test]
fn the_search_finds_figure_8_and_a_forgotten_vote() {
    let broken = |bounds, bug| explore(bounds, Some(bug)).unwrap_err().property;
    assert_eq!(broken(FIGURE_8, Bug::CommitsEarlierTerm), Property::LeaderCompleteness);
    assert_eq!(broken(FAULTS, Bug::ForgetsVote), Property::ElectionSafety);
}

#[test]
fn random_walks_keep_the_properties_and_use_every_feature() {
    let coverage = walks(None).unwrap_or_else(|counterexample| panic!("{counterexample}"));
    println!("{coverage:?}");
    let Coverage { applied_changes, answered_reads, installed_snapshots, transfers } = coverage;
    assert!(applied_changes.min(answered_reads).min(installed_snapshots).min(transfers) >= 50);
}

#[test]
fn random_walks_find_a_read_that_hangs_after_a_change() {
    assert_eq!(walks(Some(Bug::ChangeIgnoresReads)).unwrap_err().property, Property::ReadsEnd);
}

#[test]
fn the_checks_of_logs_states_and_reads_each_find_a_bug() {
    for (bug, property) in [
        (Bug::TakesEntriesBack, Property::LeaderAppendOnly),
        (Bug::IgnoresPreviousTerm, Property::LogMatching),
        (Bug::IgnoresSnapshot, Property::StateMachineSafety),
        (Bug::ReadsWithoutMajority, Property::ReadsAreCurrent),
    ] {
        assert_eq!(walks(Some(bug)).err().map(|found| found.property), Some(property), "{bug:?}");
    }
}
