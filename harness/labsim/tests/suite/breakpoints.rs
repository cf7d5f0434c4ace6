//! The breakpoints that record lines do not disturb the watchdog, which takes stacks in a signal handler.

use std::hint::black_box;
use std::ops::Range;
use std::path::Path;
use std::thread;
use std::time::Duration;

use labsim::{Options, Test, coverage};

use crate::common::own_process::alone;
use crate::common::{fails_saying, is_inner};

const FIRST_LINE: u32 = line!() + 3;
/// Its first instruction moves the stack pointer, so the unwinder must know whether that one has run.
#[inline(never)]
fn outer(value: u64) -> u64 {
    inner(value) + value
}

#[inline(never)]
fn inner(value: u64) -> u64 {
    black_box(value)
}

fn record_outer() {
    const ALL_LABELS: Range<u64> = 0..u64::MAX;
    let mut wanted = |path: &Path| path.ends_with("suite/breakpoints.rs").then(|| (0, [FIRST_LINE].into()));
    coverage::begin(&mut wanted, vec![ALL_LABELS]).unwrap();
}

/// The thread spends nearly all its time at the entry to a signal handler, in it, or in the return from it.
#[inline(never)]
fn reach_breakpoint(times: u64) {
    for call in 0..times {
        // This sets the breakpoint again.
        coverage::checkpoint(call);
        black_box(outer(call));
    }
}

#[test]
fn a_sample_of_the_stack_may_interrupt_a_breakpoint() {
    /// The calls of one burst take long enough for a sample. Even in an emulator, they are no busy loop.
    const CALLS: u64 = 5_000;
    const BURSTS: u64 = 20;
    alone(|| {
        record_outer();
        let report = labsim::run(Options::new(1), || {
            for _ in 0..BURSTS {
                reach_breakpoint(CALLS);
                thread::sleep(Duration::from_millis(1));
            }
        });
        report.result.unwrap();
        assert_eq!(coverage::result().unwrap().stretches.len() as u64, BURSTS * CALLS);
    });
}

#[test]
fn bad_loop() {
    if is_inner() {
        record_outer();
        let options = Options { busy_max: Duration::from_millis(100), ..Options::new(0) };
        Test::new("breakpoints::bad_loop").options(options).run(|_| {
            reach_breakpoint(u64::MAX);
            String::new()
        });
    }
}

#[test]
fn a_busy_loop_through_a_breakpoint_is_stopped_with_its_stack() {
    // The watchdog's signal arrives at another instruction in each run.
    for _ in 0..5 {
        fails_saying("breakpoints::bad_loop", &[], &["busy loop", "reach_breakpoint"]);
    }
}
