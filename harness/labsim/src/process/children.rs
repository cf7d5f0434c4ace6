//! [`Children`]: each run of a test has its own process, with as many at a time as there are processors.

use std::time::Duration;
#[cfg(target_os = "linux")]
use std::{
    sync::atomic::{AtomicBool, Ordering},
    sync::{Mutex, PoisonError},
    thread,
    time::Instant,
};

use super::child_messages::{Ended, Finished, Task};
#[cfg(target_os = "linux")]
use super::cpu_slots;
use super::host::{Host, known_loops};
use super::verdict::Obstacle;
use super::{cache, child};

/// A process keeps its slot for several short runs until this time has passed. An ordinary run takes about as
/// long.
#[cfg(target_os = "linux")]
const SLOT_TIME: Duration = Duration::from_millis(100);

/// The key of the known loops in the cache.
const LOOPS: &str = "known loops";

/// Starts the processes for the runs of one test.
#[derive(Clone, Debug, Default)]
pub struct Children {
    /// The full name of the test.
    pub test: String,
    /// Limit of real time for each run.
    pub wall_max: Duration,
    /// Whether runs take real time. Then the runs of this test are sequential, but may be concurrent with
    /// those of other tests.
    pub real: bool,
    /// Whether to run every seed twice and fail if the two runs differ.
    pub check: bool,
    /// Environment variables for the child processes.
    pub variables: Vec<(&'static str, String)>,
}

impl Children {
    /// Calls `work` for each of `seeds`, started in this order, until it returns `false`. Blocks until the last call
    /// has returned. Calls `waits` if none can start for a few seconds, because other test runs use all processors.
    #[cfg_attr(not(target_os = "linux"), expect(unused_variables, reason = "processes share no slots there"))]
    pub fn for_each(&self, seeds: &[u64], work: &(dyn Fn(u64) -> bool + Sync), waits: &(dyn Fn() + Sync)) {
        #[cfg(target_os = "linux")]
        if !self.real {
            return in_parallel(seeds, work, waits);
        }
        #[cfg(target_os = "linux")]
        let _machine = cpu_slots::share_all(waits);
        seeds.iter().all(|seed| work(*seed));
    }

    /// Makes a run with these instructions of a harness. Blocks until it ends, or for a little more than its limit.
    pub fn run(&self, seed: u64, payload: Vec<u8>) -> Ended {
        let task = Task { record: self.check, ..self.task(seed, payload) };
        let mut ended = self.start(&task);
        if self.check && ended.finished.has_passed() {
            let again = self.start(&task).finished;
            if again.verdict.is_undecided() {
                ended.finished = again;
            } else if again.has_failed() {
                let text = format!("the same seed passed, and then failed:\n{}", again.text);
                ended.finished = Finished { text, ..again };
            } else if ended.finished.trace != again.trace {
                ended.finished = Finished::failed(difference(&ended.finished, &again));
            }
        }
        ended
    }

    /// Makes the run that has given `first` again, with other instructions.
    pub fn repeat(&self, seed: u64, first: &Finished, payload: Vec<u8>) -> Ended {
        let mut task = Task { is_repetition: true, locks: first.locks.clone(), ..self.task(seed, payload) };
        if first.is_at_resource_limit {
            // The run's loop is known now, and would end the second run at an earlier point.
            task.known_loops.clear();
        }
        self.start(&task)
    }

    fn task(&self, seed: u64, payload: Vec<u8>) -> Task {
        let cached = cache::values(LOOPS).into_iter().filter_map(|loops| bincode::deserialize(&loops).ok());
        let known_loops = known_loops(&cached.collect::<Vec<Vec<u64>>>().concat());
        Task {
            test: self.test.clone(),
            seed,
            payload,
            known_loops,
            host: Host::get().clone(),
            ..Task::default()
        }
    }

    /// Runs a child, and keeps the loops that it has found.
    fn start(&self, task: &Task) -> Ended {
        let ended = child::run(task, self.wall_max, &self.variables).unwrap_or_else(|error| Ended {
            finished: Finished::undecided(Obstacle::NoProcess, format!("no process for the run: {error}")),
            output: String::new(),
        });
        let (before, after) = (known_loops(&[]), known_loops(&ended.finished.known_loops));
        if after != before {
            cache::add(LOOPS, &bincode::serialize(&after).expect("numbers can be written to memory"));
        }
        ended
    }
}

#[cfg(target_os = "linux")]
fn in_parallel(seeds: &[u64], work: &(dyn Fn(u64) -> bool + Sync), waits: &(dyn Fn() + Sync)) {
    let workers = seeds.len().min(cpu_slots::count());
    let (seeds, stopped) = (Mutex::new(seeds.iter()), AtomicBool::new(false));
    let next = || {
        let mut seeds = seeds.lock().unwrap_or_else(PoisonError::into_inner);
        seeds.next().filter(|_| !stopped.load(Ordering::Relaxed))
    };
    let worker = || {
        loop {
            let _slot = cpu_slots::take_one(waits);
            let begun = Instant::now();
            while begun.elapsed() < SLOT_TIME {
                let Some(seed) = next() else { return };
                if !work(*seed) {
                    stopped.store(true, Ordering::Relaxed);
                }
            }
        }
    };
    thread::scope(|scope| {
        // If the system refuses a thread, the others take its seeds.
        (1..workers).for_each(|_| drop(thread::Builder::new().spawn_scoped(scope, worker)));
        worker();
    });
}

/// Describes the first difference between two runs of a seed.
fn difference(one: &Finished, other: &Finished) -> String {
    let at = one.steps.iter().zip(&other.steps).position(|(a, b)| a != b);
    let at = at.unwrap_or(one.steps.len().min(other.steps.len()));
    let show = |finished: &Finished| match finished.steps.get(at) {
        Some([thread, now, _]) => {
            let name = finished.names.get(*thread as usize).map_or("?", String::as_str);
            format!("resumed thread #{thread} '{name}' at {:.9} s", Duration::from_nanos(*now).as_secs_f64())
        }
        None => "had ended".into(),
    };
    format!(
        "not deterministic: the same seed gave traces {:016x} and {:016x}\nfirst difference at switch {at}: one run \
         {}, the other {}",
        one.trace,
        other.trace,
        show(one),
        show(other)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_difference_is_pointed_at() {
        let run = |trace, steps: &[[u64; 3]]| Finished {
            trace,
            names: vec!["main".into(), "worker".into()],
            steps: steps.to_vec(),
            ..Finished::default()
        };
        let one = run(1, &[[0, 0, 9], [1, 5, 8]]);
        let text = difference(&one, &run(2, &[[0, 0, 9], [2, 5_000_000, 7]]));
        assert!(text.contains("switch 1: one run resumed thread #1 'worker' at 0.000000005 s"), "{text}");
        assert!(text.ends_with("the other resumed thread #2 '?' at 0.005000000 s"), "{text}");
        assert!(difference(&one, &run(2, &[[0, 0, 9]])).ends_with("the other had ended"));
    }
}
