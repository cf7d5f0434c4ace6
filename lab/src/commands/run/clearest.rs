//! Chooses the failure whose report goes to the screen: the earliest, unless another one is clearer.

use std::io;

use lab_core::engine::recorded_run::Recorded;

use super::failed_tests::FailedTest;

/// How many failures may be repeated for the choice. The user waits for each.
const EXAMINED_MAX: usize = 3;

/// Returns the position and the recording of the earliest failure that has a counterexample or a cause, or else those
/// of the first. `failed` must not be empty. `record` is told whether a search for a counterexample is worth its time,
/// and returns `None` in real time.
pub(super) fn choose(
    failed: &[FailedTest<'_>],
    mut record: impl FnMut(&FailedTest<'_>, bool) -> io::Result<Option<Recorded>>,
) -> io::Result<(usize, Option<Recorded>)> {
    let earliest = record(&failed[0], true)?;
    let Some(unclear) = earliest.as_ref().filter(|recorded| !is_clear(recorded)) else {
        return Ok((0, earliest));
    };
    // If the first search has met no failure at all, the next would try nearly the same moves in vain.
    let searches = unclear.counterexample.is_some();
    let mut examined = vec![&failed[0]];
    for (position, other) in failed.iter().enumerate().filter(|(_, other)| other.may_lead) {
        if examined.len() < EXAMINED_MAX && examined.iter().all(|known| known.first.key != other.first.key) {
            examined.push(other);
            if let Some(recorded) = record(other, searches)?.filter(is_clear) {
                return Ok((position, Some(recorded)));
            }
        }
    }
    Ok((0, earliest))
}

fn is_clear(recorded: &Recorded) -> bool {
    recorded.has_own_counterexample() || recorded.located.clear
}

#[cfg(test)]
mod tests {
    use super::*;
    use lab_core::course::labs::Lab;
    use lab_core::engine::recorded_run::FoundCounterexample;
    use lab_core::engine::workspace::Test;
    use lab_core::outcome::locations::Located;
    use lab_core::outcome::run::FinishedRun;
    use lab_core::outcome::tally::FirstFailure;

    /// The name of a failure is its rule. Its words say what its report has, and whether its step is unwritten.
    fn recording(name: &str, searches: bool) -> Recorded {
        let found = |is_same| FoundCounterexample { is_same, path: "a.txt".into(), file: String::new() };
        let counterexample =
            [("own", true), ("other", false)].into_iter().find(|(word, _)| name.contains(word));
        let mut located = Located::default();
        located.clear = name.contains("cause");
        let counterexample = counterexample.filter(|_| searches).map(|(_, is_same)| found(is_same));
        Recorded { counterexample, ..Recorded::invented(located) }
    }

    /// The chosen failure, and the number of recordings.
    fn chosen(names: &[&'static str]) -> (&'static str, usize) {
        let test = Test { name: "a_2B".into(), lab: Lab::of_test("a_2B").unwrap(), suite: 0 };
        let firsts = Vec::from_iter(names.iter().map(|name| {
            let mut run = FinishedRun::unknown("it fails");
            run.violation.rule = Some((*name).to_owned());
            FirstFailure::of(1, run)
        }));
        let failed = Vec::from_iter(names.iter().zip(&firsts).map(|(name, first)| FailedTest {
            test: &test,
            name,
            first,
            guide: None,
            may_lead: !name.contains("unwritten"),
        }));
        let mut recordings = 0;
        let record = |one: &FailedTest<'_>, searches| {
            recordings += 1;
            Ok(Some(recording(one.name, searches)))
        };
        (names[choose(&failed, record).unwrap().0], recordings)
    }

    #[test]
    fn the_earliest_failure_with_a_counterexample_or_a_cause_is_chosen() {
        assert_eq!(chosen(&["own", "cause"]), ("own", 1));
        assert_eq!(chosen(&["cause", "own"]), ("cause", 1));
        assert_eq!(chosen(&["other", "other", "a", "own", "cause"]), ("own", 3));
        assert_eq!(chosen(&["a", "own", "cause"]), ("cause", 3), "no search follows one that found nothing");
    }

    #[test]
    fn the_first_failure_stays_if_no_clear_one_is_near_and_written() {
        assert_eq!(chosen(&["a", "b", "c", "cause"]), ("a", 3));
        assert_eq!(chosen(&["a", "unwritten cause"]), ("a", 1));
    }
}
