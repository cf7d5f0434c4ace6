//! [`RaftWalks`]: Raft's part of the search for a counterexample.

use suite_protocol::FailureSummary;
use suite_protocol::counterexample::{Fault, Ingredients, Nature};
use test_runner::scenario::{Effort, Examined, FailedRun, Fit, SEED, Trial, Trials, Walks};

use super::moves::{MoveKind, Plan, Recipe, RecordedMove};
use super::recovery::with_decisive_moves;
use super::shrink::{Candidate, shrink};
use super::walk::{Setting, Walk};

/// The size of the cluster in most walks.
const USUAL_SERVERS: usize = 3;
/// The limit for shrinking one walk, in runs. An ordinary walk takes about 80.
const SHRINKING_RUNS_MAX: u64 = 400;
/// The first walks have [`USUAL_SERVERS`]. A walk with more servers often cannot be shrunk to those.
const SMALL_WALKS: u32 = 16;
/// One of this many walks ends with the recovery of the cluster, unless the fault that is sought says more.
const RECOVERS_ONE_IN: u32 = 5;

/// The walks for one failure of Raft.
pub(super) struct RaftWalks {
    pub(super) target: FailedRun,
    /// The kinds of moves that the failed run had, and that its lab allows.
    pub(super) needs: Ingredients,
}

impl Walks for RaftWalks {
    type Walk = Walk;

    const EFFORT: Effort =
        Effort { walks_per_unit: 1, switches_per_run: 4000, patience_one_in: 4, short: 14 };

    fn target(&self) -> &FailedRun {
        &self.target
    }

    fn own(&self, trials: &mut Trials<'_>) -> Option<Walk> {
        let made: Vec<RecordedMove> = self.target.chronicle.walked.open()?;
        // The run may have failed in its first snapshot.
        let snapshots =
            self.needs.snapshots || made.iter().any(|one| matches!(one.what.kind, MoveKind::Snapshot(_)));
        let plan = Plan::Replay(made.iter().map(|one| one.what).collect());
        Walk::make(&self.setting(Ingredients { snapshots, ..self.needs }), &plan, trials)
    }

    fn draw(&self, number: u32, trials: &mut Trials<'_>) -> Option<Walk> {
        let recipe = recipe(&self.target.fault, self.needs, number);
        let Ingredients { promises, stalls, .. } = recipe.needs;
        // The first stall of a process searches the program for locks, and each promise takes a copy of the process.
        trials.runs += u64::from(stalls) + 2 * u64::from(promises);
        Walk::make(&self.setting(recipe.needs), &Plan::Draw(recipe), trials)
    }

    fn rate(&self, walk: &Walk) -> (Fit, usize) {
        let fit = match (self.is_shown_by(&walk.run), walk.is_incomplete()) {
            (false, true) => Fit::Incomplete,
            (false, false) => Fit::Other,
            (true, true) => Fit::WantedButIncomplete,
            (true, false) => Fit::Wanted,
        };
        (fit, walk.until_fault().len())
    }

    fn shrink(&self, walk: Walk, trials: &mut Trials<'_>) -> Vec<Walk> {
        let walk = shrunk(walk, trials);
        let usual = Setting { servers: USUAL_SERVERS, ..walk.setting.clone() };
        let is_bare = walk.made.iter().all(|one| one.what.kind == MoveKind::Recover);
        if is_bare && Walk::make(&usual, &Plan::Replay(walk.moves()), trials).is_some() {
            return Vec::new();
        }
        with_decisive_moves(&walk, trials, shrunk).into_iter().chain([walk]).collect()
    }

    /// Another failure proves nothing: a scenario also fails if one of its moves does not apply.
    fn repeats(&self, walk: &Walk, seed: u64, trials: &mut Trials<'_>) -> bool {
        let scenario = &walk.setting.scenario(SEED, &walk.statements());
        let again = trials.failure(Trial { scenario, seed, plan: None, finds_locations: false });
        again.is_some_and(|again| again.summary.symptom == walk.run.summary.symptom)
    }

    fn examine(&self, walk: &Walk, trials: &mut Trials<'_>) -> Option<Examined> {
        let statements = walk.statements();
        let scenario = walk.setting.scenario(SEED, &statements);
        let run =
            trials.failure(Trial { scenario: &scenario, seed: SEED, plan: None, finds_locations: true })?;
        // As a scenario, its threads run in another order, so one of its moves may not apply.
        let has_applied = run.summary.symptom == walk.run.summary.symptom
            || run.summary.bare_symptom() == walk.run.summary.bare_symptom()
            || self.is_shown_by(&run);
        let is_same = self.target.summary.has_location_of(&run.summary)
            || self.is_shown_by(&run) && !have_other_callers(&self.target.summary, &run.summary);
        has_applied.then_some(Examined {
            scenario,
            moves: statements.len(),
            servers: Some(walk.setting.servers),
            run,
            is_same,
        })
    }
}

impl RaftWalks {
    fn setting(&self, needs: Ingredients) -> Setting {
        Setting::new(needs, self.target.fault.wrong_step.as_ref().map(|step| step.check.clone()))
    }

    /// Whether another run has the same finding. With the same symptom, it is enough that the same check fails, or
    /// that the failure has no wrong step.
    fn is_shown_by(&self, run: &FailedRun) -> bool {
        let checks = [&self.target, run].map(|run| run.fault.wrong_step.as_ref().map(|step| &step.check));
        let is_alike = checks[0].is_none() || checks[0] == checks[1];
        let (own, other) = (&self.target.summary, &run.summary);
        own.symptom == other.symptom || is_alike && own.bare_symptom() == other.bare_symptom()
    }
}

fn recipe(fault: &Fault, needs: Ingredients, number: u32) -> Recipe {
    // Most faults need only three servers. Some need the size that the test had, or a larger majority.
    let servers = match number % 8 {
        _ if number < SMALL_WALKS => USUAL_SERVERS,
        1 | 5 => needs.servers.clamp(servers_min(needs.promises), 7),
        7 => needs.servers.clamp(4, 5),
        _ => USUAL_SERVERS,
    };
    let recovers = match fault {
        Fault { wrong_step: Some(_), .. } => false,
        Fault { nature: Nature::Stall, .. } => true,
        _ => (number + 1) % RECOVERS_ONE_IN == 0,
    };
    // Threads that stall hide steps from the checks, and many tests with stalls also fail without them.
    let stalls = needs.stalls && number % 3 == 2;
    Recipe { number, needs: Ingredients { servers, stalls, ..needs }, recovers }
}

/// The check of a vote on the disk needs a third server, as the rival of the candidate.
fn servers_min(checks_promises: bool) -> usize {
    if checks_promises { 3 } else { 2 }
}

/// Whether both runs have panicked, and different code has led there. One helper can panic for many bugs. Either
/// list of callers may end early, so it is enough that one has the first location of the other.
fn have_other_callers(own: &FailureSummary, found: &FailureSummary) -> bool {
    let begins_outside = |one: &FailureSummary, other: &FailureSummary| {
        is_bare_panic(one) && other.places.iter().all(|(_, location)| *location != one.places[0].1)
    };
    begins_outside(own, found) && begins_outside(found, own)
}

/// Whether a failure has no diagnosis, and its own line is one of its locations in the student's code.
fn is_bare_panic(summary: &FailureSummary) -> bool {
    let line = summary.symptom.strip_prefix("failure at ");
    line.is_some_and(|line| summary.places.iter().any(|(_, location)| location.contains(line)))
}

fn shrunk(walk: Walk, trials: &mut Trials<'_>) -> Walk {
    let runs_max = trials.runs + SHRINKING_RUNS_MAX;
    let whole = Candidate { servers: walk.setting.servers, moves: walk.moves() };
    let beginning = Candidate { moves: whole.moves[..walk.until_fault().len()].to_vec(), ..whole };
    let mut best = walk;
    let mut test = |Candidate { servers, moves }: &Candidate| {
        if trials.runs >= runs_max || trials.has_lost_run {
            return None;
        }
        if *servers < servers_min(best.setting.checks_promises) {
            return None;
        }
        let setting = Setting { servers: *servers, ..best.setting.clone() };
        let smaller = Walk::make(&setting, &Plan::Replay(moves.clone()), trials)?;
        let is_same = smaller.run.summary.symptom == best.run.summary.symptom;
        best = Some(smaller).filter(|smaller| is_same && smaller.is_incomplete() <= best.is_incomplete())?;
        Some(best.moves())
    };
    let first = if beginning != whole && test(&beginning).is_some() { beginning } else { whole };
    shrink(first, &mut test);
    best
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use suite_protocol::counterexample::{Chronicle, Counterexample};
    use suite_protocol::{Outcome, Sealed, Status};
    use test_runner::scenario::search_within;

    use super::*;
    use crate::counterexample::moves::{Address, Move};
    use crate::scene::message::Kind;

    const DELIVERY: MoveKind = MoveKind::Deliver(Address { kind: Kind::Append, from: 0, to: 1, origin: 1 });
    /// The moves of every random walk.
    const DRAWN: [MoveKind; 5] =
        [MoveKind::Timeout(0), MoveKind::Snapshot(0), MoveKind::Restart(1), DELIVERY, MoveKind::Recover];

    /// An invented solution. It gets the played statements and the seed, and returns its symptom if it fails.
    type Solution = fn(&[&str], u64) -> Option<&'static str>;

    fn statement(move_kind: MoveKind) -> &'static str {
        match move_kind {
            MoveKind::Timeout(_) => "timeout",
            MoveKind::Restart(_) => "restart",
            MoveKind::Deliver(_) => "deliver",
            MoveKind::Recover => "recover",
            MoveKind::RecoverAfterLoss => "recover after loss",
            _ => "other",
        }
    }

    /// Makes a run of the invented solution, without a process.
    fn run(job: &Trial<'_>, nature: Nature, solution: Solution) -> Outcome {
        let move_kinds = |moves: &[Move]| Vec::from_iter(moves.iter().map(|one| one.kind));
        let move_kinds = match &job.plan.as_ref().and_then(Sealed::open) {
            Some(Plan::Draw(_)) => DRAWN.to_vec(),
            Some(Plan::Replay(moves)) => move_kinds(moves),
            Some(Plan::SpellOut(moves)) => {
                [move_kinds(moves), vec![DELIVERY, MoveKind::RecoverAfterLoss]].concat()
            }
            None => {
                let move_kind = |line| DRAWN.into_iter().find(|move_kind| statement(*move_kind) == line);
                job.scenario.lines().filter_map(move_kind).collect()
            }
        };
        let (mut made, mut statements) = (Vec::new(), Vec::new());
        for (id, move_kind) in (1..).zip(move_kinds) {
            made.push(RecordedMove {
                what: Move { id, kind: move_kind },
                statement: statement(move_kind).into(),
                event: id.into(),
            });
            statements.push(statement(move_kind));
            if let Some(symptom) = solution(&statements, job.seed) {
                let chronicle = Chronicle { walked: Sealed::new(&made), ..Chronicle::default() };
                let fault = Some(Fault { nature, ..Fault::default() });
                let summary =
                    Some(FailureSummary { symptom: symptom.into(), fault, ..FailureSummary::default() });
                return Outcome { summary, chronicle, ..Outcome::default() };
            }
        }
        Outcome { status: Status::Passed, ..Outcome::default() }
    }

    /// Searches with 20 walks.
    fn search_for(target: FailedRun, runner: &dyn Fn(Trial<'_>) -> Outcome) -> Option<Counterexample> {
        let walks = RaftWalks { target, needs: Ingredients { servers: 3, ..Ingredients::default() } };
        search_within(&walks, 20, &mut Trials::new(runner, RaftWalks::EFFORT.switches_per_run))
    }

    /// Searches for the symptom "sought".
    fn search_with(nature: Nature, runner: &dyn Fn(Trial<'_>) -> Outcome) -> Option<Counterexample> {
        let mut target = FailedRun::default();
        (target.summary.symptom, target.fault.nature) = ("sought".into(), nature);
        search_for(target, runner)
    }

    /// Whether the counterexample has the same fault, and its statements.
    fn counterexample_of(nature: Nature, solution: Solution) -> Option<(bool, String)> {
        let counterexample = search_with(nature, &|job| run(&job, nature, solution))?;
        Some((
            counterexample.is_same,
            counterexample.scenario.split_once("pause\n")?.1.trim_end().replace('\n', ", "),
        ))
    }

    #[test]
    fn a_counterexample_has_only_the_moves_that_its_fault_needs() {
        let counterexample = counterexample_of(Nature::Wrong, |made, _| {
            matches!(made, ["timeout", .., "restart"]).then_some("sought")
        });
        assert_eq!(counterexample, Some((true, "timeout, restart".into())));
    }

    #[test]
    fn a_failed_walk_is_shrunk_although_no_other_walk_has_its_fault() {
        let solution: Solution = |made, _| matches!(made, ["restart", .., "timeout"]).then_some("sought");
        let kinds = [MoveKind::Restart(0), DELIVERY, MoveKind::Timeout(0)];
        let plan = Plan::Replay((1..).zip(kinds).map(|(id, kind)| Move { id, kind }).collect());
        let own = Trial { scenario: "", seed: SEED, plan: Some(Sealed::new(&plan)), finds_locations: false };
        let failed = FailedRun::of(&run(&own, Nature::Wrong, solution)).unwrap();
        let found = search_for(failed, &|job| run(&job, Nature::Wrong, solution)).unwrap();
        assert!(found.is_same && found.scenario.ends_with("pause\nrestart\ntimeout\n"), "{found:?}");
        assert_eq!(counterexample_of(Nature::Wrong, solution), None);
    }

    #[test]
    fn another_fault_is_not_called_the_same() {
        let counterexample =
            counterexample_of(Nature::Wrong, |made, _| made.contains(&"restart").then_some("another"));
        assert_eq!(counterexample, Some((false, "restart".into())));
    }

    /// Regression test: a panic below `send` was shown as the counterexample of one below `run_applier`.
    #[test]
    fn panics_in_one_helper_are_the_same_bug_unless_their_callers_differ() {
        const PANIC: &str = "failure at a.rs:9:1";
        let locations = |lines: &[u32]| {
            Vec::from_iter(
                lines.iter().map(|line| (lines[0].to_string(), format!("showed at a.rs:{line}:1"))),
            )
        };
        let summary = FailureSummary {
            symptom: PANIC.into(),
            places: locations(&[1, 5, 9]),
            ..FailureSummary::default()
        };
        let target = FailedRun { summary, ..FailedRun::default() };
        // Each counterexample that is examined gets the next of these stacks, and the last one repeats.
        let is_same = |stacks: &[&[u32]]| {
            let next = Cell::new(0);
            let runner = |job: Trial<'_>| {
                let mut outcome =
                    run(&job, Nature::Wrong, |made, _| made.contains(&"restart").then_some(PANIC));
                if let Some(found) = outcome.summary.as_mut().filter(|_| job.finds_locations) {
                    found.places = locations(stacks[next.replace(next.get() + 1).min(stacks.len() - 1)]);
                }
                outcome
            };
            search_for(target.clone(), &runner).unwrap().is_same
        };
        assert!(!is_same(&[&[2, 5, 9]]));
        assert!(is_same(&[&[5, 9]]), "the caller is unknown");
        assert!(is_same(&[&[2, 9], &[1, 5, 9]]), "the search goes on after another bug");
    }

    #[test]
    fn a_counterexample_says_so_unless_each_seed_shows_the_same_fault() {
        let solutions: [Solution; 3] = [
            |_, _| Some("sought"),
            |_, seed| (seed != 3).then_some("sought"),
            |_, seed| Some(if seed == 3 { "another" } else { "sought" }),
        ];
        let says_so = |solution| {
            let found = search_with(Nature::Wrong, &|job| run(&job, Nature::Wrong, solution)).unwrap();
            found.text.contains("depends on the order of threads")
        };
        assert_eq!(solutions.map(says_so), [false, true, true]);
    }

    #[test]
    fn a_cluster_that_fails_without_any_move_has_no_counterexample() {
        assert_eq!(
            counterexample_of(Nature::Stall, |made, _| made.contains(&"recover").then_some("sought")),
            None
        );
    }

    #[test]
    fn the_message_that_leaves_a_cluster_stuck_keeps_its_move() {
        let counterexample = counterexample_of(Nature::Stall, |made, _| {
            matches!(made, ["timeout", .., "recover"] | ["timeout", .., "deliver", "recover after loss"])
                .then_some("sought")
        });
        assert_eq!(counterexample, Some((true, "timeout, deliver, recover".into())));
    }

    #[test]
    fn a_wrong_action_during_the_recovery_gets_its_move() {
        let counterexample = counterexample_of(Nature::Wrong, |made, _| {
            matches!(made, ["timeout", .., "restart", "deliver", "deliver" | "recover"]).then_some("sought")
        });
        assert_eq!(counterexample, Some((true, "timeout, restart, deliver, deliver".into())));
    }

    #[test]
    fn a_search_ends_with_its_budget_or_with_a_lost_run() {
        use Status::{Failed, Passed};
        for (status, switches, expected) in [(Passed, 0, 20), (Passed, 40_000, 2), (Failed, 0, 1)] {
            let runs = Cell::new(0);
            let counterexample = search_with(Nature::Wrong, &|_| {
                runs.set(runs.get() + 1);
                Outcome { status, switches, ..Outcome::default() }
            });
            assert_eq!((counterexample, runs.get()), (None, expected));
        }
    }
}
