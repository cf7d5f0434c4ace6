//! Limits how many runs in real time execute at once. A run mostly sleeps, so several share a processor.

use std::sync::{Mutex, PoisonError, RwLock};
use std::time::{Duration, Instant};
use std::{env, thread};

/// Concurrent runs per processor. All tests of lab 2B together use a processor for a fiftieth of their time.
const PER_PROCESSOR: usize = 8;
/// A short sleep, and the delay after which we call the machine busy. Election timeouts are a few hundred
/// milliseconds.
const NAP: Duration = Duration::from_millis(5);
const LATE: Duration = Duration::from_millis(10);
/// The time between two checks of a busy machine.
const BUSY: Duration = Duration::from_millis(100);
/// The number of tests that the test harness runs at once. Its default is one per processor.
const TEST_THREADS: &str = "RUST_TEST_THREADS";

/// Raises the number of concurrent tests if runs take real time.
fn set_test_threads() {
    let is_real = cfg!(not(simulated)) || env::var_os("LAB_TIME").is_some_and(|time| time == "real");
    if is_real && env::var_os(TEST_THREADS).is_none() {
        let processors = thread::available_parallelism().map_or(1, usize::from);
        // SAFETY: called before `main`, when there is no other thread.
        unsafe { env::set_var(TEST_THREADS, (PER_PROCESSOR * processors).to_string()) };
    }
}

crate::before_main!(set_test_threads);

/// Held for reading by each run of this process, and for writing by a run that must be alone.
static TOGETHER: RwLock<()> = RwLock::new(());
/// The number of runs in progress, and the number of runs started.
static RUNS: Mutex<(usize, usize)> = Mutex::new((0, 0));

/// Calls `run`, possibly beside other runs, as soon as threads wake up on time. Also returns whether another
/// run was in progress at any time.
pub fn together<T>(run: impl FnOnce() -> T) -> (T, bool) {
    let count = |change: fn(&mut (usize, usize))| {
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut runs);
        *runs
    };
    while count(|_| ()).0 > 0 && !wakes_in_time() {
        thread::sleep(BUSY);
    }
    let _together = TOGETHER.read().unwrap_or_else(PoisonError::into_inner);
    let (under_way, number) = count(|(under_way, begun)| (*under_way, *begun) = (*under_way + 1, *begun + 1));
    let result = run();
    let (_, begun) = count(|(under_way, _)| *under_way -= 1);
    (result, under_way > 1 || begun > number)
}

/// Calls `run` when no other run is in progress, and lets no other one start until it returns.
pub fn alone<T>(run: impl FnOnce() -> T) -> T {
    let _alone = TOGETHER.write().unwrap_or_else(PoisonError::into_inner);
    run()
}

fn wakes_in_time() -> bool {
    let begun = Instant::now();
    thread::sleep(NAP);
    begun.elapsed() < NAP + LATE
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn a_run_knows_whether_there_was_another() {
        assert!(!together(|| ()).1);
        let (begun, over) = (Barrier::new(2), Barrier::new(2));
        thread::scope(|scope| {
            let first = scope.spawn(|| {
                together(|| {
                    begun.wait();
                    over.wait();
                })
            });
            begun.wait();
            assert!(together(|| ()).1);
            over.wait();
            assert!(first.join().unwrap().1, "the other is over, but was there");
        });
        assert!(alone(|| TOGETHER.try_read().is_err()), "no other begins beside a run that is alone");
    }
}
