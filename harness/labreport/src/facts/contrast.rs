//! [`Contrast`]: the circumstances that all failing runs of a test program share, and most passing runs lack.
//!
//! A long run has nearly every circumstance, so sharing one proves nothing. A circumstance is named only if chance
//! would rarely put it into all failing runs, by Fisher's exact test.

use labcluster::events::{Circumstance, Circumstances};
use labcluster::oracles::rules;
use labcluster::rule::Rule;
use labcluster::text::thousands;
use labsim::OtherRuns;

/// The highest probability with which chance alone may give the result. It is low, because 17 circumstances are tried.
const CHANCE_MAX: f64 = 0.02;
/// The highest share of the passing runs that may have the circumstance too. With many failing runs, even one that
/// nearly all runs have would pass the test above.
const SHARE_MAX: f64 = 0.75;
/// More circumstances would not be read as one condition.
const NAMED_MAX: usize = 2;

pub(crate) struct Contrast {
    /// With their words, the most telling first.
    shared: Vec<(Circumstance, &'static str)>,
    failed: usize,
    /// Whether those are only the runs of one cause.
    is_of_cause: bool,
    passed: usize,
    /// The number of passing runs that have all of `shared`.
    passed_alike: usize,
}

impl Contrast {
    /// Compares all failing runs with the passing ones. Two mistakes may have nothing in common, so the runs of this
    /// failure's cause are tried next.
    pub(crate) fn of(runs: &OtherRuns) -> Option<Contrast> {
        let of_cause =
            || Some(Contrast { is_of_cause: true, ..Contrast::between(&runs.same_cause, &runs.passed)? });
        Contrast::between(&runs.failed, &runs.passed).or_else(of_cause)
    }

    fn between(failed: &[u64], passed: &[(u64, usize)]) -> Option<Contrast> {
        let in_all = Circumstances(failed.iter().copied().reduce(|one, other| one & other)?);
        let count = |wanted: Circumstances| -> usize {
            passed.iter().filter(|(set, _)| set & wanted.0 == wanted.0).map(|(_, runs)| runs).sum()
        };
        let (mut named, mut shared) = (Circumstances::default(), Vec::new());
        while shared.len() < NAMED_MAX {
            let with = |circumstance| {
                let mut both = named;
                both.add(circumstance);
                both
            };
            let candidates =
                Circumstance::ALL.into_iter().filter(|(circumstance, _)| in_all.has(*circumstance));
            // Of two that the same runs have, the later one in the list is the more specific.
            let rarest = candidates.rev().min_by_key(|(circumstance, _)| count(with(*circumstance)))?;
            if !tells_apart(failed.len(), count(with(rarest.0)), count(named)) {
                break;
            }
            named = with(rarest.0);
            shared.push(rarest);
        }
        let (passed, passed_alike) = (count(Circumstances::default()), count(named));
        (!shared.is_empty()).then_some(Contrast {
            shared,
            failed: failed.len(),
            is_of_cause: false,
            passed,
            passed_alike,
        })
    }

    /// Two sentences with the counts.
    pub(crate) fn text(&self) -> String {
        let which = if self.is_of_cause { " with this cause" } else { "" };
        let failing = match self.failed {
            1 => format!("the only run that fails{which}"),
            2 => format!("both runs that fail{which}"),
            runs => format!("all {runs} runs that fail{which}"),
        };
        let shared = Vec::from_iter(self.shared.iter().map(|(_, words)| *words)).join(", and ");
        let alike = match self.passed_alike {
            0 => "none".to_owned(),
            runs => thousands(runs as u64),
        };
        format!(
            "in {failing}, {shared}. That is so in {alike} of the {} runs that pass",
            thousands(self.passed as u64)
        )
    }

    /// The rule of the guide's step whose code runs only under a shared circumstance.
    pub(crate) fn rule(&self) -> Option<&'static Rule> {
        self.shared.iter().find_map(|(circumstance, _)| match circumstance {
            Circumstance::Snapshot | Circumstance::RestartFromSnapshot | Circumstance::InstalledSnapshot => {
                Some(&rules::SNAPSHOT_BOUNDARY)
            }
            Circumstance::RepeatedWrite => Some(&rules::EXECUTED_ONCE),
            _ => None,
        })
    }
}

/// Whether it is remarkable that all `failed` runs have a circumstance which `alike` of the `passed` runs have.
fn tells_apart(failed: usize, alike: usize, passed: usize) -> bool {
    let chance: f64 = (1..=failed).map(|drawn| (alike + drawn) as f64 / (passed + drawn) as f64).product();
    chance <= CHANCE_MAX && alike as f64 <= SHARE_MAX * passed as f64
}

#[cfg(test)]
mod tests {
    use Circumstance::*;

    use super::*;

    fn set(circumstances: &[Circumstance]) -> u64 {
        let mut set = Circumstances::default();
        circumstances.iter().for_each(|circumstance| set.add(*circumstance));
        set.0
    }

    fn text(failed: &[u64], passed: &[(u64, usize)]) -> Option<String> {
        Some(Contrast::between(failed, passed)?.text())
    }

    #[test]
    fn a_circumstance_that_passing_runs_lack_is_named_with_the_counts() {
        let failed = [set(&[Restart, LostMessage]), set(&[Restart, CutLink]), set(&[Restart])];
        let passed = [(set(&[Restart]), 4), (set(&[LostMessage, CutLink]), 36)];
        let expected = "in all 3 runs that fail, a server restarts. That is so in 4 of the 40 runs that pass";
        assert_eq!(text(&failed, &passed).unwrap(), expected);
    }

    #[test]
    fn a_second_circumstance_is_named_only_if_it_narrows_the_passing_runs() {
        let failed = [set(&[Restart, RestartFromSnapshot, RepeatedRead]); 4];
        let snapshots = set(&[Restart, RestartFromSnapshot]);
        let both = text(&failed, &[(snapshots, 30), (set(&[RepeatedRead]), 40), (0, 30)]).unwrap();
        assert!(
            both.contains("from a snapshot, and the same read reaches a leader twice. That is so in none"),
            "{both}"
        );
        let one = text(&[snapshots; 4], &[(snapshots, 10), (set(&[Restart]), 40), (0, 50)]).unwrap();
        assert!(one.contains("fail, a server restarts from a snapshot. That"), "{one}");
    }

    #[test]
    fn nothing_is_named_that_chance_or_most_runs_have() {
        let restart = set(&[Restart]);
        assert_eq!(text(&[restart], &[(restart, 10), (0, 90)]), None, "one run in ten has it");
        assert_eq!(text(&[restart; 50], &[(restart, 900), (0, 100)]), None, "nearly all runs have it");
        assert_eq!(text(&[restart, restart, restart, 0], &[(0, 100)]), None, "one failing run lacks it");
        assert_eq!(text(&[restart; 50], &[]), None, "no run has passed");
    }

    #[test]
    fn two_mistakes_are_compared_one_by_one() {
        let mut runs = OtherRuns::default();
        (runs.passed, runs.same_cause) = (vec![(0, 100)], vec![set(&[Stall]); 2]);
        runs.failed = [&runs.same_cause[..], &[set(&[Restart])]].concat();
        let text = Contrast::of(&runs).unwrap().text();
        assert!(text.starts_with("in both runs that fail with this cause, threads stall."), "{text}");
    }
}
