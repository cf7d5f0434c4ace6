//! The lines that a run has executed, as plain data.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

/// How often a line is recorded at least, outside the detailed ranges. This is enough for code that runs at each
/// election or restart, and keeps code that runs at each message from taking the time.
pub const RARE: u32 = 24;

/// Chooses the lines to record. It gets the path of a source file, relative to the directory in which the compiler
/// ran, or absolute for a file elsewhere. It returns a number for the file and the wanted lines, counted from
/// 1, or `None`.
pub type Wanted<'a> = &'a mut dyn FnMut(&Path) -> Option<(usize, BTreeSet<u32>)>;

/// An [observer](crate::observe) that gets the lines which a thread is about to run. There are several if functions
/// were inlined, the outermost first. It runs in a signal handler.
pub type OnLine = fn(&[Line]);

/// A line of a source file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Line {
    /// The number that [`Wanted`] has given the file.
    pub file: usize,
    /// Counted from 1.
    pub number: u32,
}

/// The code that a thread ran without a switch or a [checkpoint](crate::coverage::checkpoint) in between.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stretch {
    /// The label of the last checkpoint, or 0.
    pub label: u64,
    /// The time since the start of the run.
    pub at: Duration,
    /// The number of the thread.
    pub thread: u32,
    /// The name of the thread's node, or of the node that it visits. `None` in a [copy](crate::what_if) of the run.
    pub node: Option<String>,
    /// Whether the label is in one of the detailed ranges. Otherwise lines that have often run before are missing.
    pub is_complete: bool,
    /// The lines in the order in which they first ran.
    pub lines: Vec<Line>,
}

/// The record of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The wanted lines that have machine code. Nothing is known about the others.
    pub lines: BTreeSet<Line>,
    /// The stretches in which any of these ran, in order.
    pub stretches: Vec<Stretch>,
}
