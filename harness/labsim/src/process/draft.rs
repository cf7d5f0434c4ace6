//! Drafts: runs whose report will probably not be shown, so that they need not write its files.
//!
//! One mistake fails many tests, and writing the page of a run costs more than the run. So the parent asks for drafts,
//! and repeats only the run that it shows.

use std::sync::atomic::{AtomicBool, Ordering};

use super::briefing::Briefing;
use crate::sim::report::{RunFailure, RunReport};

static IS_DRAFT: AtomicBool = AtomicBool::new(false);

/// Whether the run of this process will be repeated before its report is shown. A harness then need not write files
/// for a failure. The answer may change to `false` when the run ends, before [`Test::after`](crate::Test::after).
pub fn is_draft() -> bool {
    IS_DRAFT.load(Ordering::Relaxed)
}

/// Called in a child process before its run.
pub(super) fn begin(real: bool) {
    IS_DRAFT.store(!real && Briefing::received().is_draft, Ordering::Relaxed);
}

/// Called when the run is over. A run that a clock of the machine has ended would take as long again, and might end
/// at another point, so it must write its files now.
pub(super) fn end<R>(report: &RunReport<R>) {
    use RunFailure::{BusyLoop, CpuLimit, OutsideWait, WallLimit};
    if matches!(report.result, Err(BusyLoop(_) | CpuLimit(..) | OutsideWait(_) | WallLimit(..))) {
        IS_DRAFT.store(false, Ordering::Relaxed);
    }
}
