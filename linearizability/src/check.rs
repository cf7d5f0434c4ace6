//! Decides a history: splits it into partitions, shares them among threads, and keeps to the budget.
//!
//! Partitions are decided in rounds. In each round, every undecided partition gets a slice of the budget, and
//! the slices double from round to round. Easy partitions are therefore decided first, and a violation on any
//! key is found even if the search on another key would never end. Rounds also make the result independent of
//! the speed of the threads: with a budget of configurations, the same history always gets the same verdict.

use std::num::NonZero;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::history::{History, Interval, intervals};
use crate::model::Model;
use crate::part::split;
use crate::procedure::{Decision, Procedure, Slice};
use crate::verdict::{Unknown, Verdict, Violation, Witness};
use crate::witness::verify;

/// Limits of a check.
#[derive(Debug, Clone)]
pub struct Options {
    /// The maximum number of configurations (states of the search) over all partitions. Each takes about 100
    /// bytes and one or two microseconds, more with many pending operations. The exact key/value method uses
    /// none.
    pub configurations: u64,
    /// The maximum time for the search, or `None` for no limit. With a limit, the verdict may depend on the
    /// machine.
    pub time: Option<Duration>,
    /// The maximum number of threads, or `None` for one per core. With one, the check runs on the caller's
    /// thread.
    pub threads: Option<NonZero<usize>>,
}

impl Default for Options {
    /// Three million configurations (a few hundred megabytes and a few seconds), no time limit, all cores.
    fn default() -> Self {
        Options { configurations: 3_000_000, time: None, threads: None }
    }
}

/// Configurations that each partition gets in the first round.
const FIRST_SLICE: u64 = 1024;

/// Histories with fewer operations are checked on the caller's thread, because starting threads would take
/// longer.
const WORTH_THREADS: usize = 1000;

/// Decides whether the history is linearizable with respect to the model.
///
/// Blocks until there is a verdict or the budget is used up.
///
/// ```
/// use linearizability::models::{CasInput, CasOutput, CasRegister};
/// use linearizability::{History, Operation, Options, Verdict, check};
///
/// let history = History::new(vec![
///     Operation::new(0, 1, CasInput::Write(Some(1)), 2, CasOutput::Done),
///     Operation::new(1, 3, CasInput::Read, 4, CasOutput::Value(None)),
/// ])?;
/// let Verdict::Violation(violation) = check(&CasRegister, &history, &Options::default()) else {
///     panic!("the read is stale");
/// };
/// assert_eq!(violation.core, [0, 1]);
/// # Ok::<(), linearizability::MalformedHistory>(())
/// ```
pub fn check<M: Model>(model: &M, history: &History<M::Input, M::Output>, options: &Options) -> Verdict {
    let deadline = options.time.map(|t| Instant::now() + t);
    let ranks = intervals(history.operations());
    let parts = split(history, &ranks, |input| model.partition(input));
    let jobs: Vec<Job<'_>> =
        parts.into_iter().map(|part| Job { procedure: model.procedure(part), outcome: None }).collect();
    // Asking the system for the number of cores takes longer than checking a short history.
    let threads = match options.threads {
        _ if history.len() < WORTH_THREADS => 1,
        Some(threads) => threads.get(),
        None => std::thread::available_parallelism().map_or(1, NonZero::get),
    };
    match run(jobs, options.configurations, deadline, threads) {
        Err(verdict) => verdict,
        Ok(orders) => {
            let order = merge(orders, &ranks);
            match verify(model, history, &order) {
                Ok(()) => Verdict::Linearizable(Witness { order }),
                Err(refuted) => Verdict::Unknown(Unknown::Defect(refuted)),
            }
        }
    }
}

struct Job<'a> {
    procedure: Box<dyn Procedure + 'a>,
    outcome: Option<Decision>,
}

/// Runs the jobs until all are decided, and returns the orders that they have found.
fn run(
    jobs: Vec<Job<'_>>,
    configurations: u64,
    deadline: Option<Instant>,
    threads: usize,
) -> Result<Vec<Vec<usize>>, Verdict> {
    let partitions = jobs.len();
    let mut open: Vec<Mutex<Job<'_>>> = jobs.into_iter().map(Mutex::new).collect();
    let mut orders = Vec::with_capacity(partitions);
    let mut spent = 0;
    let mut slice = FIRST_SLICE;
    while !open.is_empty() {
        let undecided = open.len();
        let share = slice.min((configurations - spent) / undecided as u64);
        let (used, out_of_time) = round(&open, share, deadline, threads.min(undecided));
        spent += used;
        let mut violations: Vec<Violation> = Vec::new();
        let mut still_open = Vec::new();
        for job in open {
            let mut job = job.into_inner();
            match job.outcome.take().expect("each job ran") {
                Decision::Linearizable(order) => orders.push(order),
                Decision::Violation(violation) => violations.push(*violation),
                Decision::Undecided => still_open.push(Mutex::new(job)),
            }
        }
        // If a round finds several violations, report the one with the smallest core, which is the easiest to
        // understand.
        if let Some(best) = (0..violations.len()).min_by_key(|&v| violations[v].core.len()) {
            let mut violation = violations.remove(best);
            violation.also = violations.into_iter().map(|v| v.partition).collect();
            return Err(Verdict::Violation(violation));
        }
        open = still_open;
        let undecided = open.len();
        if undecided > 0 && out_of_time {
            return Err(Verdict::Unknown(Unknown::OutOfTime { undecided, partitions }));
        }
        if undecided > 0 && configurations - spent < undecided as u64 {
            let why = Unknown::OutOfConfigurations { configurations: spent, undecided, partitions };
            return Err(Verdict::Unknown(why));
        }
        slice = slice.saturating_mul(2);
    }
    Ok(orders)
}

/// Runs one slice of every job. Returns the configurations used, and whether the deadline passed.
fn round(jobs: &[Mutex<Job<'_>>], share: u64, deadline: Option<Instant>, threads: usize) -> (u64, bool) {
    let next = AtomicUsize::new(0);
    let work = || {
        let (mut used, mut late) = (0, false);
        while let Some(job) = jobs.get(next.fetch_add(1, Ordering::Relaxed)) {
            let mut job = job.lock();
            let mut slice = Slice::new(share, deadline);
            job.outcome = Some(job.procedure.run(&mut slice));
            used += slice.used();
            late |= slice.out_of_time();
        }
        (used, late)
    };
    if threads <= 1 {
        return work();
    }
    std::thread::scope(|scope| {
        // If the system refuses a thread, the others take its jobs.
        let spawn = |_| std::thread::Builder::new().spawn_scoped(scope, work).ok();
        let workers: Vec<_> = (1..threads).filter_map(spawn).collect();
        workers.into_iter().fold(work(), |(used, late), worker| {
            let (u, l) = worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            (used + u, late | l)
        })
    })
}

/// Merges the orders of independent partitions into one. Each operation gets a time: the latest call up to it
/// in its own order, which is the earliest moment it can have taken effect there. Sorting by this time
/// respects real time across partitions.
fn merge(mut orders: Vec<Vec<usize>>, ranks: &[Interval]) -> Vec<usize> {
    if orders.len() == 1 {
        return orders.remove(0);
    }
    let mut placed: Vec<(u32, u32, usize)> = Vec::with_capacity(ranks.len());
    for order in orders {
        let mut point = 0;
        for (position, &id) in order.iter().enumerate() {
            point = point.max(ranks[id].call);
            placed.push((point, position as u32, id));
        }
    }
    // Ranks are unique, so equal times belong to one partition, and the position decides.
    placed.sort_unstable();
    placed.into_iter().map(|(_, _, id)| id).collect()
}
