//! [`ServiceWalks`]: the services' part of the search for a counterexample.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::Duration;

use suite_protocol::Sealed;
use suite_protocol::counterexample::Symptom;
use test_runner::scenario::{Effort, Examined, FailedRun, Fit, SEED, Shrinker, Trial, Trials, Walks};

use super::draw::draw;
use super::simplify::{simplify, tidy};
use super::walk::{Walk, read_after_each_move};
use crate::PATIENCE;
use crate::play::language::Script;
use crate::play::moves::Scenario;
use crate::play::{Lab, Plan};

/// While a hang is shrunk, an operation gets only this time, because most of a run's work is the wait. The result
/// must then hang for the whole time of the guide.
const SHORT_PATIENCE: Duration = Duration::from_secs(4);
/// The limit for shrinking one walk, in runs. An ordinary walk takes about 60.
const SHRINKING_RUNS_MAX: u64 = 300;
/// The runs that are added to that limit for [`tidy`].
const TIDYING_RUNS_MAX: u64 = 60;
/// The last seed with which the walk of a failed test is repeated. As a scenario, its threads run in another order.
const SEED_MAX: u64 = 20;

/// The walks for one failure of a service.
pub(super) struct ServiceWalks {
    pub(super) lab: Lab,
    pub(super) target: FailedRun,
}

impl Walks for ServiceWalks {
    type Walk = Walk;

    /// Raft's own mistakes mostly show in one action, but those of a service need several moves in the right order. So
    /// its search gets more walks.
    const EFFORT: Effort =
        Effort { walks_per_unit: 6, switches_per_run: 12_000, patience_one_in: 6, short: 6 };

    fn target(&self) -> &FailedRun {
        &self.target
    }

    /// Tries one seed after the other, until the walk fails as it did in its test.
    fn own(&self, trials: &mut Trials<'_>) -> Option<Walk> {
        let text: String = self.target.chronicle.walked.open()?;
        let scenario = Script::parse("the walk", &text, &[self.lab]).ok()?.scenario;
        for seed in SEED..=SEED_MAX {
            let walk =
                Walk::make(&scenario, seed, PATIENCE, trials).filter(|walk| self.rate(walk).0 == Fit::Wanted);
            if walk.is_some() || trials.has_lost_run {
                return walk;
            }
        }
        None
    }

    fn draw(&self, number: u32, trials: &mut Trials<'_>) -> Option<Walk> {
        Walk::make(&draw(self.lab, self.target.fault.had, number), SEED, PATIENCE, trials)
    }

    fn rate(&self, walk: &Walk) -> (Fit, usize) {
        (
            if walk.symptom == self.target.fault.symptom { Fit::Wanted } else { Fit::Other },
            walk.scenario.moves.len(),
        )
    }

    fn shrink(&self, walk: Walk, trials: &mut Trials<'_>) -> Vec<Walk> {
        if walk.scenario.moves.is_empty() {
            return Vec::new();
        }
        // A slow design may take longer than the short patience without any mistake.
        let confirmed = [SHORT_PATIENCE, PATIENCE].into_iter().find_map(|patience| {
            let short = shrink(&walk, patience, trials);
            Walk::make(&short, short.seed, PATIENCE, trials).filter(|short| short.symptom == walk.symptom)
        });
        vec![confirmed.unwrap_or(walk)]
    }

    fn repeats(&self, walk: &Walk, seed: u64, trials: &mut Trials<'_>) -> bool {
        Walk::make(&walk.scenario, seed, PATIENCE, trials).is_some_and(|again| again.symptom == walk.symptom)
    }

    /// Asks the store for its keys after each move, and then runs the scenario for its report.
    fn examine(&self, Walk { scenario, .. }: &Walk, trials: &mut Trials<'_>) -> Option<Examined> {
        let readings = read_after_each_move(scenario, trials);
        let (text, seed) =
            (scenario.text(&format!("seed {}\ncounterexample\n", scenario.seed)), scenario.seed);
        let mut tell = |patience| {
            let plan = Some(Sealed::new(&Plan::Tell(readings.clone(), patience)));
            trials.failure(Trial { scenario: &text, seed, plan, finds_locations: true })
        };
        let mut run = tell(PATIENCE)?;
        if run.fault.symptom == Symptom::Hang && run.log.is_none() {
            // The retries of the whole wait do not fit on a page, so it shows a run that gives up sooner.
            let location = |run: &FailedRun| run.summary.places.first().map(|(key, _)| key.clone());
            let is_alike = |short: &FailedRun| {
                short.chronicle.walked == run.chronicle.walked && location(short) == location(&run)
            };
            run.log = tell(SHORT_PATIENCE).filter(is_alike).and_then(|short| short.log);
        }
        if run.chronicle.told.is_empty() {
            // A deadlock ends the run before it can describe its moves.
            run.chronicle
                .told
                .extend((1..).zip(&scenario.moves).map(|(number, one)| format!("{number:>7}  {one}")));
        }
        let FailedRun { summary, fault, .. } = &self.target;
        // If the failed run has shown a wrong action, moves that do not show it must not take its place.
        let is_same = (!summary.is_root || summary.symptom == run.summary.symptom)
            && (fault.symptom == run.fault.symptom || summary.has_location_of(&run.summary));
        Some(Examined { scenario: text, moves: scenario.moves.len(), servers: None, run, is_same })
    }
}

/// The simplest form of a walk that still has its symptom.
fn shrink(walk: &Walk, patience: Duration, trials: &mut Trials<'_>) -> Scenario {
    let patience = if walk.symptom == Symptom::Hang { patience } else { PATIENCE };
    let (runs_max, mut tried) = (Cell::new(trials.runs + SHRINKING_RUNS_MAX), BTreeSet::new());
    let mut test = |candidate: &Scenario| {
        if trials.runs >= runs_max.get() || trials.has_lost_run || !tried.insert(candidate.text("")) {
            return None;
        }
        let failed = Walk::make(candidate, candidate.seed, patience, trials)?;
        (failed.symptom == walk.symptom).then_some(failed.scenario)
    };
    let short = Shrinker::new(walk.scenario.clone(), &mut test).shrink(simplify);
    // Plain names matter even if the limit has cut the shrinking short.
    runs_max.set(runs_max.get() + TIDYING_RUNS_MAX);
    tidy(Shrinker::new(short, &mut test))
}

#[cfg(test)]
mod tests {
    use suite_protocol::counterexample::{Chronicle, Counterexample, Fault};
    use suite_protocol::{FailureSummary, Outcome, Status};
    use test_runner::scenario::search_within;

    use super::*;
    use crate::play::test_labs::LAB_3A;

    /// The run of an invented solution.
    struct Played<'a> {
        moves: &'a [&'a str],
        seed: u64,
        patience: Duration,
    }

    impl Played<'_> {
        /// Whether the moves end with a get, and have these beginnings before it, in this order.
        fn reads_after(&self, beginnings: &[&str]) -> bool {
            let mut moves = self.moves.iter();
            self.moves.last().is_some_and(|last| last.starts_with("get"))
                && beginnings.iter().all(|beginning| moves.any(|one| one.starts_with(beginning)))
        }
    }

    /// Returns its symptom if it fails in the last of the moves.
    type Solution = fn(&Played<'_>) -> Option<Symptom>;

    fn run(order: &Trial<'_>, solution: Solution) -> Outcome {
        let plan = order.plan.as_ref().and_then(Sealed::open);
        let patience = if let Some(Plan::Walk(patience)) = plan { patience } else { PATIENCE };
        let is_head =
            |line: &&str| ["lab", "seed", "counterexample"].iter().any(|word| line.starts_with(word));
        let moves = Vec::from_iter(order.scenario.lines().filter(|line| !is_head(line)));
        for made in 0..=moves.len() {
            if let Some(symptom) = solution(&Played { moves: &moves[..made], seed: order.seed, patience }) {
                let chronicle =
                    Chronicle { walked: Sealed::new(&Vec::from_iter(0..made)), ..Chronicle::default() };
                let fault = Some(Fault { symptom, ..Fault::default() });
                let summary = Some(FailureSummary { fault, ..FailureSummary::default() });
                return Outcome { summary, chronicle, ..Outcome::default() };
            }
        }
        Outcome { status: Status::Passed, ..Outcome::default() }
    }

    fn search_for(target: FailedRun, runner: &dyn Fn(Trial<'_>) -> Outcome) -> Option<Counterexample> {
        let trials = &mut Trials::new(runner, ServiceWalks::EFFORT.switches_per_run);
        search_within(&ServiceWalks { lab: LAB_3A, target }, 20, trials)
    }

    fn search_with(symptom: Symptom, runner: &dyn Fn(Trial<'_>) -> Outcome) -> Option<Counterexample> {
        let mut fault = Fault { symptom, ..Fault::default() };
        (fault.had.leader_changes, fault.had.restarts) = (true, true);
        search_for(FailedRun { fault, ..FailedRun::default() }, runner)
    }

    /// The heading and the moves of the counterexample.
    fn counterexample_of(symptom: Symptom, solution: Solution) -> Option<(String, String)> {
        let found = search_with(symptom, &|order| run(&order, solution))?;
        let moves = found.scenario.split_once("counterexample\n")?.1.trim_end().replace('\n', ", ");
        Some((format!("{}\n", found.moves.first()?), moves))
    }

    #[test]
    fn a_counterexample_has_only_the_moves_that_its_failure_needs() {
        let solution: Solution =
            |played| played.reads_after(&["append", "restart all"]).then_some(Symptom::WrongResult);
        let (heading, moves) = counterexample_of(Symptom::WrongResult, solution).unwrap();
        assert_eq!(
            (&*heading, &*moves),
            ("the same failure in 3 moves:\n", "append A k x, restart all, get A k")
        );
    }

    #[test]
    fn a_failed_walk_is_shrunk_with_a_seed_that_repeats_it() {
        let solution: Solution =
            |played| (played.seed == 7 && played.reads_after(&["sleep 77ms"])).then_some(Symptom::Hang);
        let text = "lab 3A\nput A k x\nsleep 77ms\nrestart all\nget A k\n";
        let chronicle = Chronicle { walked: Sealed::new(&text), ..Chronicle::default() };
        let found =
            search_for(FailedRun { chronicle, ..FailedRun::default() }, &|order| run(&order, solution))
                .unwrap();
        assert_eq!(found.scenario, "lab 3A\nseed 7\ncounterexample\nsleep 77ms\nget A k\n");
        assert!(found.text.contains("depends on the order of threads"));
    }

    #[test]
    fn another_kind_of_failure_is_not_called_the_same() {
        let solution: Solution = |played| played.reads_after(&["elect"]).then_some(Symptom::Hang);
        let (heading, _) = counterexample_of(Symptom::WrongResult, solution).unwrap();
        assert_eq!(heading, "also found, another failure in 2 moves:\n");
    }

    #[test]
    fn a_counterexample_that_other_seeds_repeat_is_preferred_and_any_other_says_so() {
        let rare: Solution =
            |played| (played.seed == SEED && played.reads_after(&[])).then_some(Symptom::Hang);
        assert!(
            counterexample_of(Symptom::Hang, rare).unwrap().0.contains("depends on the order of threads")
        );
        let both: Solution = |played| {
            let is_lucky = played.seed == SEED && played.reads_after(&["elect"]);
            (is_lucky || played.reads_after(&["restart all"])).then_some(Symptom::Hang)
        };
        assert_eq!(counterexample_of(Symptom::Hang, both).unwrap().1, "restart all, get A k");
    }

    #[test]
    fn a_slow_answer_is_not_taken_for_a_hang() {
        let solution: Solution = |played| {
            let is_slow = played.patience < PATIENCE && played.reads_after(&[]);
            (is_slow || played.reads_after(&["restart all"])).then_some(Symptom::Hang)
        };
        assert_eq!(counterexample_of(Symptom::Hang, solution).unwrap().1, "restart all, get A k");
    }

    #[test]
    fn a_move_that_only_lets_time_pass_becomes_a_sleep() {
        let solution: Solution = |played| {
            (played.reads_after(&["elect"]) || played.reads_after(&["sleep 15000ms"]))
                .then_some(Symptom::Hang)
        };
        assert_eq!(counterexample_of(Symptom::Hang, solution).unwrap().1, "sleep 15000ms, get A k");
    }

    #[test]
    fn a_service_that_fails_without_any_move_has_no_counterexample() {
        assert_eq!(counterexample_of(Symptom::Hang, |_| Some(Symptom::Hang)), None);
    }

    #[test]
    fn a_search_ends_with_its_budget_or_with_a_lost_run() {
        use Status::{Failed, Passed};
        for (status, switches, expected) in [(Passed, 0, 120), (Passed, 24_000, 40), (Failed, 0, 1)] {
            let runs = Cell::new(0);
            let runner = |_: Trial<'_>| {
                runs.set(runs.get() + 1);
                Outcome { status, switches, ..Outcome::default() }
            };
            assert_eq!((search_with(Symptom::Hang, &runner), runs.get()), (None, expected));
        }
    }
}
