//! The breakpoints that record lines do not disturb the watchdog's samples of the stack.

use std::hint::black_box;
use std::ops::Range;
use std::path::Path;
use std::thread;
use std::time::Duration;

use labsim::{Options, coverage};

use crate::common::own_process::alone;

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

/// A thread spends nearly all its time at the entry to a signal handler, in it, or in the return from it.
#[test]
fn a_sample_of_the_stack_may_interrupt_a_breakpoint() {
    /// The calls of one burst take long enough for a sample. Even in an emulator, they are no busy loop.
    const CALLS: u64 = 5_000;
    const BURSTS: u64 = 20;
    const ALL_LABELS: Range<u64> = 0..u64::MAX;
    alone(|| {
        let mut wanted =
            |path: &Path| path.ends_with("suite/breakpoints.rs").then(|| (0, [FIRST_LINE].into()));
        coverage::begin(&mut wanted, vec![ALL_LABELS]).unwrap();
        let report = labsim::run(Options::new(1), || {
            for _ in 0..BURSTS {
                for call in 0..CALLS {
                    // This sets the breakpoint again.
                    coverage::checkpoint(call);
                    black_box(outer(call));
                }
                thread::sleep(Duration::from_millis(1));
            }
        });
        report.result.unwrap();
        assert_eq!(coverage::result().unwrap().stretches.len() as u64, BURSTS * CALLS);
    });
}
