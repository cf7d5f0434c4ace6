//! Records which lines of the sources each thread runs, without changing the run.
//!
//! It needs no debugger and no special build, only line tables (`debug = "line-tables-only"`). Each wanted line gets a
//! breakpoint, which costs microseconds whenever it is reached. So use it when a failed run is
//! repeated, and ask for details only where they matter.
//!
//! In optimised code, some lines have no machine code of their own, and the order of lines may differ from the source.

use std::ops::Range;

use crate::platform;
pub use crate::sim::coverage::{Coverage, Line, OnLine, RARE, Stretch, Wanted};

/// Starts to record. Call it before the only run of a process. While the label of the last [`checkpoint`] is in one of
/// the `detailed` ranges, every stretch is complete. Elsewhere a line is recorded only for its first [`RARE`] times.
///
/// Returns the reason if nothing can be recorded.
pub fn begin(wanted: Wanted<'_>, detailed: Vec<Range<u64>>) -> Result<(), &'static str> {
    platform::coverage::begin(wanted, detailed, None)
}

/// As [`begin`], but records nothing outside the range, and also calls `on_line`. A range that ends at [`u64::MAX`]
/// includes that label. A line is also reported when the thread returns to it from a call.
pub fn follow(wanted: Wanted<'_>, range: Range<u64>, on_line: OnLine) -> Result<(), &'static str> {
    platform::coverage::begin(wanted, vec![range], Some(on_line))
}

/// Begins a new [`Stretch`], and gives this label to the following ones. Does nothing unless [`begin`] was called.
#[inline]
pub fn checkpoint(label: u64) {
    platform::coverage::checkpoint(label);
}

/// The record, once the run is over. Returns an error if nothing was recorded, or if the run has executed more than two
/// million recorded lines.
pub fn result() -> Result<Coverage, &'static str> {
    platform::coverage::result()
}
