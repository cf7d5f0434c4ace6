//! The order of the runs. Every test gets its published seeds first. The secret seeds follow in rounds, a few for
//! each test. So if the time for a submission ends early, all tests have lost about equally many seeds.

use std::io;
use std::time::Duration;

use suite_protocol::Preflight;

use super::evidence::Evidence;
use super::results::{GradedTest, Results, TestStatus};
use super::session::{GradingSession, Watch};
use super::trial::TestInProgress;
use crate::intake::policy::Visibility;
use crate::sandbox::sandboxed_build::BuiltSuite;

/// The seeds of a test in one round, if time is limited. Fewer would spend too much on starting the sandbox.
const ROUND: usize = 5;
/// The time that is kept for the reports of failures that only secret seeds have shown.
const RESERVE: Duration = Duration::from_secs(5);

/// A test that is being judged, with its position in the results.
struct Open<'a> {
    place: usize,
    suite: &'a BuiltSuite,
    trial: TestInProgress,
}

/// The seeds to try next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NextSeeds {
    UpTo(usize),
    /// One seed, because the last test had a runaway run. This one may end its test too, and waste the runs beside it.
    LikelyRunaway,
}

/// Judges the tests that have a suite, and adds the evidence for their failures. `suites` has each suite with the
/// positions of its tests in the results.
pub(super) fn judge(
    session: &GradingSession,
    suites: &[(BuiltSuite, Vec<usize>)],
    evidence: &mut Evidence<'_>,
    results: &mut Results,
    watch: &Watch<'_>,
) -> io::Result<()> {
    let published = session.policy.seeds.published;
    let (mut open, mut expects_runaway) = (Vec::new(), false);
    for (suite, place) in suites.iter().flat_map(|(suite, places)| places.iter().map(move |it| (suite, *it)))
    {
        let test = &mut results.tests[place];
        let trial = TestInProgress::new(session.policy.batches_of(&test.name), published);
        let mut one = Open { place, suite, trial };
        while one.trial.lacks_required_seeds() && !session.is_over(Duration::ZERO) {
            let batch = if expects_runaway { NextSeeds::LikelyRunaway } else { NextSeeds::UpTo(usize::MAX) };
            one.advance(session, test, batch, Duration::ZERO, watch)?;
            expects_runaway = one.trial.has_runaway;
        }
        open.extend(one.conclude_if_over(session, test, watch));
    }
    // Students get pages only for published seeds, and those matter more than further seeds.
    evidence.gather(results);
    let round = if session.within.is_some() { ROUND } else { usize::MAX };
    while !open.is_empty() {
        for mut one in std::mem::take(&mut open) {
            let test = &mut results.tests[one.place];
            if !session.is_over(RESERVE) {
                one.advance(session, test, NextSeeds::UpTo(round), RESERVE, watch)?;
            }
            open.extend(one.conclude_if_over(session, test, watch));
        }
    }
    evidence.gather(results);
    evidence.store(results);
    note_lost_seeds(results);
    Ok(())
}

impl Open<'_> {
    /// Tries some seeds, until only `reserve` is left of the submission's time.
    fn advance(
        &mut self,
        session: &GradingSession,
        test: &mut GradedTest,
        batch: NextSeeds,
        reserve: Duration,
        watch: &Watch<'_>,
    ) -> io::Result<()> {
        (watch.doing)(if test.visibility == Visibility::Visible {
            test.short_name()
        } else {
            "hidden tests"
        });
        let run = |seeds: &[u64], has_preflight: bool| {
            let mut instructions = session.policy.instructions();
            instructions.order.preflight = (!has_preflight).then_some(Preflight::Passed);
            session.run(self.suite, &test.name, seeds, &instructions, None, session.deadline(reserve))
        };
        // A finding of the preflight fails every run. So once a run has passed, later batches need no preflight.
        let needs_preflight = !self.trial.has_passed_a_run();
        match batch {
            NextSeeds::UpTo(seeds_max) => {
                self.trial.advance(seeds_max, |seeds| run(seeds, needs_preflight))?
            }
            // The preflight would meet the same mistake, and cost more than the run. It cannot save a run that fails.
            NextSeeds::LikelyRunaway => self.trial.advance(1, |seeds| match run(seeds, false)? {
                attempt if attempt.has_failure() || !needs_preflight => Ok(attempt),
                _ => run(seeds, true),
            })?,
        }
        self.trial.store_progress(test);
        Ok(())
    }

    /// Gives the test its verdict if it can have no further run. Otherwise returns it.
    fn conclude_if_over(
        self,
        session: &GradingSession,
        test: &mut GradedTest,
        watch: &Watch<'_>,
    ) -> Option<Self> {
        if !self.trial.is_over() && !session.is_over(RESERVE) {
            return Some(self);
        }
        self.trial.conclude(test, &session.too_late());
        (watch.done)(test);
        None
    }
}

/// Says how many seeds were tried, if some tests have passed without all of theirs.
fn note_lost_seeds(results: &mut Results) {
    let passed = || results.tests.iter().filter(|test| test.status == TestStatus::Passed);
    if let Some(least) = passed().filter(|test| test.known < test.wanted).min_by_key(|test| test.known) {
        let note = format!(
            "The time was too short for all {} seeds. Each test that passed had at least {}, among them all \
             published ones.",
            least.wanted, least.known
        );
        results.staff_notes.push(note.clone());
        results.notes.push(note);
    }
}
