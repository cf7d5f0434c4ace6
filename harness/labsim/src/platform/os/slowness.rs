//! Measures the speed of the processor, so that a limit of CPU time allows about the same work on a slow one.

use std::hint::black_box;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use super::raw;

/// The CPU time of [`compute`] on a processor that needs no allowance: a Xeon at 2 GHz.
const USUAL: Duration = Duration::from_micros(350);
/// An emulator is not slower than this, and a wrong measurement must not switch a limit off.
const PERCENT_MAX: u32 = 5000;

/// `limit`, extended in proportion if this processor is slower than the usual one. It is never shortened. The first
/// call takes a millisecond.
pub(crate) fn allow_for(limit: Duration) -> Duration {
    // Not a `OnceLock`, which a fork could leave locked.
    static PERCENT: AtomicU32 = AtomicU32::new(0);
    if PERCENT.load(Ordering::Relaxed) == 0 {
        PERCENT.store(percent(measure().min(measure()).min(measure())), Ordering::Relaxed);
    }
    limit.saturating_mul(PERCENT.load(Ordering::Relaxed)) / 100
}

fn percent(measured: Duration) -> u32 {
    (100 * measured.as_nanos() / USUAL.as_nanos()).clamp(100, PERCENT_MAX.into()) as u32
}

fn measure() -> Duration {
    let begun = raw::cpu_of(raw::thread_id());
    black_box(compute(black_box(1)));
    raw::cpu_of(raw::thread_id()).saturating_sub(begun)
}

/// Each step needs the result of the one before it, so no compiler can shorten the work.
fn compute(start: u64) -> u64 {
    (0..120_000).fold(start, |value, _| (value ^ (value >> 29)).wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_grows_on_a_slow_processor_and_never_shrinks() {
        let measured = [Duration::ZERO, USUAL / 3, USUAL * 3, USUAL * 1000];
        assert_eq!(measured.map(percent), [100, 100, 300, PERCENT_MAX]);
    }
}
