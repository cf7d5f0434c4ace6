//! The search for a counterexample: random walks until one has the fault, then its shrinking, then the check of its
//! scenario with other seeds.
//!
//! All limits are amounts of work, and all seeds are fixed. So the same code and the same failure give the same
//! counterexample.

use labsim::process::terminal::{show, show_during};
use suite_protocol::counterexample::{self, Chronicle, Counterexample, Fault, USUAL_WALKS};
use test_cluster::order::order;

use super::trials::{FailedRun, Trial, Trials};
use crate::count;
use crate::process::{Searched, has_failure};

/// The seed of all walks.
pub const SEED: u64 = 1;
/// A counterexample should show the same fault with these seeds. Otherwise an edit could make it pass by chance.
const OTHER_SEEDS: [u64; 2] = [2, 3];
/// How many walks may be shrunk. The first minimal scenario is often long, depends on its seed, or shows another fault.
const ATTEMPTS: usize = 3;
/// The part of a large budget that buys one more counterexample. The shortest wins, because shrinking may get stuck.
const BUDGET_PER_ATTEMPT: u32 = 500;

const UNRELIABLE: &str = ".\nIt depends on the order of threads, so the counterexample may pass after an \
                          edit that repairs nothing";

/// The walks of a test bed, for one failure.
pub trait Walks {
    /// A run of moves that has shown a fault.
    type Walk;

    /// How the search spends its budget.
    const EFFORT: Effort;

    /// The failed run that a counterexample should explain.
    fn target(&self) -> &FailedRun;

    /// Repeats the moves of that run, if it was a walk itself.
    fn own(&self, trials: &mut Trials<'_>) -> Option<Self::Walk>;

    /// Makes the random walk with this number.
    fn draw(&self, number: u32, trials: &mut Trials<'_>) -> Option<Self::Walk>;

    /// How well a walk suits the search, and its number of moves up to its fault.
    fn rate(&self, walk: &Self::Walk) -> (Fit, usize);

    /// The simplest forms of a walk that have its fault, the clearest first. There is none if the servers fail without
    /// any move, because the test has then shown no less.
    fn shrink(&self, walk: Self::Walk, trials: &mut Trials<'_>) -> Vec<Self::Walk>;

    /// Whether a walk has its fault with this seed too.
    fn repeats(&self, walk: &Self::Walk, seed: u64, trials: &mut Trials<'_>) -> bool;

    /// Runs a walk as a scenario, until its locations are known.
    fn examine(&self, walk: &Self::Walk, trials: &mut Trials<'_>) -> Option<Examined>;
}

/// The figures of a search that depend on the test bed.
pub struct Effort {
    /// The number of walks for each unit of the user's budget.
    pub walks_per_unit: u32,
    /// The number of switches between threads that counts as a further run.
    pub switches_per_run: u64,
    /// Once it has something to show, the search goes on for at most this part of its budget.
    pub patience_one_in: u32,
    /// The search ends with a reliable counterexample of no more moves than this.
    pub short: usize,
}

/// How well a walk suits the search, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fit {
    /// The moves end before another fault.
    Incomplete,
    /// It has another fault.
    Other,
    /// The moves end before the fault that is wanted.
    WantedButIncomplete,
    /// It has the fault that is wanted.
    Wanted,
}

/// The scenario of a shrunk walk, with its run.
pub struct Examined {
    /// The text of the scenario.
    pub scenario: String,
    /// Its number of moves.
    pub moves: usize,
    /// The number of its servers, unless the lab fixes that.
    pub servers: Option<usize>,
    /// Its run.
    pub run: FailedRun,
    /// Whether it stands for the failure of the test, and for no other one.
    pub is_same: bool,
}

struct Candidate {
    examined: Examined,
    /// Whether it has the same fault with [`OTHER_SEEDS`].
    is_reliable: bool,
}

/// Searches with as many walks as the user allows, and says so.
pub fn search<W: Walks>(test: &str, walks: &W) -> Searched {
    // A program that runs the tests, such as the grader, gets no counterexample unless it asks for one.
    let is_for_program = order().is_for_program;
    let usual = if is_for_program { 0 } else { USUAL_WALKS };
    let budget = counterexample::walks().ok().flatten().unwrap_or(usual);
    if budget == 0 {
        return Searched::Skipped;
    }
    let search =
        || match search_within(walks, budget, &mut Trials::new(&Trial::run, W::EFFORT.switches_per_run)) {
            Some(found) => Searched::Found(Box::new(found)),
            None => Searched::InVain,
        };
    // A program shows its progress itself.
    if is_for_program {
        return search();
    }
    // A test that has left its report to the end has been announced.
    if !has_failure() {
        let headline = walks.target().summary.headline.lines().next().unwrap_or_default();
        show(&format!("{} FAILED: {headline}", test.rsplit("::").next().unwrap_or(test)));
    }
    show_during(counterexample::SEARCHING, search)
}

/// Makes walks for this budget. A walk that takes more work counts several times. Shrinking has a budget of its own.
pub fn search_within<W: Walks>(walks: &W, budget: u32, trials: &mut Trials<'_>) -> Option<Counterexample> {
    let Effort { walks_per_unit, patience_one_in, short, .. } = W::EFFORT;
    let (walks_max, spare) = (budget.saturating_mul(walks_per_unit), (budget / BUDGET_PER_ATTEMPT) as usize);
    let (mut spent, mut runs_max) = (0, u64::from(walks_max));
    let (mut candidates, mut attempts) = (Vec::<Candidate>::new(), 0);
    let mut second_best: Option<(Fit, usize, W::Walk)> = None;
    let mut own = walks.own(trials);
    for number in 0..walks_max {
        let is_good = |Candidate { examined, is_reliable }: &&Candidate| {
            *is_reliable && examined.is_same && examined.moves <= short
        };
        let has_enough = candidates.iter().filter(is_good).count() > spare || attempts >= ATTEMPTS + spare;
        if has_enough || spent >= runs_max || trials.has_lost_run {
            break;
        }
        let before = trials.runs;
        let walk = own.take().or_else(|| walks.draw(number, trials));
        spent += trials.runs - before;
        let Some(walk) = walk else { continue };
        let (fit, moves) = walks.rate(&walk);
        if fit > Fit::Incomplete {
            runs_max = runs_max.min(spent + u64::from(walks_max / patience_one_in));
        }
        if fit == Fit::Wanted {
            attempts += 1;
            candidates.extend(candidate(walks, walk, trials));
        } else if second_best.as_ref().is_none_or(|(best, fewest, _)| (fit, *fewest) > (*best, moves)) {
            second_best = Some((fit, moves, walk));
        }
    }
    let rank =
        |Candidate { examined, is_reliable }: &Candidate| (!examined.is_same, !is_reliable, examined.moves);
    let best =
        candidates.into_iter().min_by_key(rank).or_else(|| candidate(walks, second_best?.2, trials))?;
    Some(counterexample(walks.target(), best))
}

/// Shrinks a walk, and examines the clearest form that is reliable, or else the last.
fn candidate<W: Walks>(walks: &W, walk: W::Walk, trials: &mut Trials<'_>) -> Option<Candidate> {
    let forms = walks.shrink(walk, trials);
    let reliable =
        forms.iter().find(|form| OTHER_SEEDS.into_iter().all(|seed| walks.repeats(form, seed, trials)));
    Some(Candidate {
        examined: walks.examine(reliable.or(forms.last())?, trials)?,
        is_reliable: reliable.is_some(),
    })
}

fn counterexample(target: &FailedRun, Candidate { examined, is_reliable }: Candidate) -> Counterexample {
    let Examined { scenario, moves, servers, run, is_same } = examined;
    let servers = servers.map(|servers| format!(" with {servers} servers")).unwrap_or_default();
    let likeness = if is_same { likeness(target, &run) } else { "also found, another failure" };
    let caveat = if is_reliable { "" } else { UNRELIABLE };
    let heading = format!("{likeness} in {}{servers}{caveat}:", count(moves, "move"));
    let FailedRun {
        fault: Fault { headline, diagnosis, .. },
        chronicle: Chronicle { told, brief, .. },
        log,
        ..
    } = run;
    let moves = [vec![heading.clone()], brief.unwrap_or_else(|| told.clone())].concat();
    let failure = diagnosis.statement.is_none().then_some(headline);
    let lines = [heading].into_iter().chain(told).chain(failure).chain(diagnosis.below_moves());
    Counterexample { is_same, text: lines.map(|line| line + "\n").collect(), scenario, moves, diagnosis, log }
}

/// The words that say how alike two failures with one cause are.
fn likeness(target: &FailedRun, found: &FailedRun) -> &'static str {
    match [target, found].map(|run| run.fault.wrong_step.as_ref().map(|step| &step.check)) {
        [Some(own), Some(other)] if own == other => "the same wrong action",
        _ if target.summary.bare_symptom() == found.summary.bare_symptom() => "the same failure",
        _ if target.summary.has_location_of(&found.summary) => "a failure at the same location",
        _ => "a failure of the same kind",
    }
}
