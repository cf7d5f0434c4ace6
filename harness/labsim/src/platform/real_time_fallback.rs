//! Replaces the simulation where it is not available: on other systems, with a static C library, and under
//! Miri and the sanitizers. Runs take real time, and nodes are only names.

use std::alloc::{GlobalAlloc, Layout, System};
use std::time::Duration;

use crate::sim::options::Options;
use crate::sim::report::{Examined, NoAnswer, RunReport, ThreadDump};

/// The system's allocator. Without a simulation, no other is needed.
#[derive(Clone, Copy, Debug, Default)]
pub struct Alloc;

// SAFETY: passes everything on.
unsafe impl GlobalAlloc for Alloc {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's layout.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller's block and layout.
        unsafe { System.dealloc(block, layout) }
    }
}

#[derive(Debug)]
pub(crate) struct Scope;

impl Scope {
    pub(crate) fn shield() -> Self {
        Scope
    }

    pub(crate) fn observe() -> Self {
        Scope
    }
}

pub(crate) fn unsupported() -> Option<&'static str> {
    Some(if cfg!(target_os = "linux") {
        "virtual time needs x86_64 or aarch64 with a shared glibc, and neither Miri nor a sanitizer"
    } else {
        "virtual time needs Linux, or a container of Docker or Podman"
    })
}

pub(crate) fn run<R, F>(options: &Options, _locks: Option<&[u64]>, f: F) -> RunReport<R>
where
    R: Send + 'static,
    F: FnOnce() -> R + Send + 'static,
{
    super::real_time::run(options, f)
}

#[cfg(target_os = "linux")]
pub(crate) fn end_rather_than_wait() {}

pub(crate) fn cpu_with_children() -> Duration {
    Duration::ZERO
}

pub(crate) fn debugged() -> bool {
    false
}

pub(crate) fn mark() -> Option<(u64, u32)> {
    None
}

pub(crate) fn is_simulated() -> bool {
    false
}

pub(crate) fn now() -> Option<Duration> {
    None
}

pub(crate) fn eprint(text: &str) {
    eprint!("{text}");
}

pub(crate) fn diagnose(_examined: Examined) {}

pub(crate) fn trace_event(_value: u64) {}

pub(crate) fn preemption_point() {}

pub(crate) fn heap_bytes() -> Option<usize> {
    None
}

pub(crate) fn populate(_start: usize, _bytes: usize) {}

pub(crate) fn what_if(_f: impl FnOnce() -> Vec<u8>) -> Option<Result<Vec<u8>, NoAnswer>> {
    None
}

pub(crate) fn add_node(_name: &str) -> Option<u32> {
    None
}

pub(crate) fn current_node() -> Option<(u32, String)> {
    None
}

pub(crate) fn visit<T>(_node: u32, f: impl FnOnce() -> T) -> T {
    f()
}

pub(crate) fn crash_node(_node: u32) {}

pub(crate) fn stop_here() {}

pub(crate) fn abandon_node(_node: u32) {}

pub(crate) fn freeze_node(_node: u32) {}

pub(crate) fn thaw_node(_node: u32) {}

pub(crate) fn set_node_clock(_node: u32, _wall_offset: i64, _drift_ppm: i64) {}

pub(crate) fn set_node_clock_stopped(_node: u32, _is_stopped: bool) {}

pub(crate) fn set_node_stalls(_node: u32, _one_in: u32, _max: Duration) {}

pub(crate) fn last_stall_end() -> Duration {
    Duration::ZERO
}

pub(crate) fn add_stall_suspensions(_change: i32) {}

pub(crate) fn set_node_late_timeouts(_node: u32, _max: Duration) {}

pub(crate) fn plan_node_stall(_node: u32, _nth: u32, _duration: Duration) {}

pub(crate) fn watch_node_locks(_: u32) {}

pub(crate) fn find_thread(_: Option<&str>) -> Option<ThreadDump> {
    None
}

pub(crate) fn threads_on(_: u32) -> Vec<ThreadDump> {
    Vec::new()
}

pub(crate) fn alive_on(_node: u32) -> Vec<String> {
    Vec::new()
}

pub(crate) fn busiest_on(_node: u32) -> Option<(String, Duration)> {
    None
}

pub(crate) mod coverage {
    use std::ops::Range;

    use crate::sim::coverage::{Coverage, OnLine, Wanted};

    const REASON: &str = "lines are recorded only in virtual time";

    pub(crate) fn begin(_: Wanted<'_>, _: Vec<Range<u64>>, _: Option<OnLine>) -> Result<(), &'static str> {
        Err(REASON)
    }

    pub(crate) fn checkpoint(_: u64) {}

    pub(crate) fn result() -> Result<Coverage, &'static str> {
        Err(REASON)
    }
}

pub(crate) mod sampling {
    pub(crate) fn on_rest(_: Box<dyn Fn() + Send>) {}

    pub(crate) fn try_read(_: &mut dyn FnMut(), _: bool) -> bool {
        false
    }
}
