//! [`Row`]: a line of "what led there". Raft's events and a service's calls both become rows, and [`select`] chooses
//! those that a report shows.

use std::fmt;
use std::time::Duration;

use labrpc::CallId;
use test_cluster::events::Number;
use test_cluster::text::seconds;

use super::history::Moment;

/// The reason for showing a row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Strand {
    /// An event that shows the failure, or a call of an operation that it is about.
    Suspected,
    /// The last crash or restart, or one of the last snapshots of a server that the failure is about.
    Origin,
    /// The election of a leader that the failure is about.
    Election,
    /// One of several calls from equal activities, such as two reports of one task.
    Redone,
    /// A request that came late or twice, or whose reply was late or lost.
    Disturbed,
    /// A call that belongs to no client's operation, such as the move of a shard.
    Internal,
    /// An internal call that repeats again and again.
    Loop,
    /// A call of another operation.
    Client,
    Activity,
    /// A crash, a partition, a new leader or another change in Raft.
    Fault,
    /// A request that did not arrive, or that its caller took to another server. It only fills spare rows.
    Detour,
}

#[derive(Clone)]
pub(crate) struct Row {
    pub(crate) moment: Moment,
    /// The time of its last repetition, or of its late reply.
    pub(crate) last_at: Duration,
    pub(crate) strand: Strand,
    pub(crate) text: String,
    /// The first of the calls that the row stands for, and their number.
    pub(crate) calls: Option<(CallId, usize)>,
    /// The name on the network of whoever has made those calls.
    pub(crate) caller: Option<String>,
    /// The client's operation that has made the first of them.
    pub(crate) operation: Option<Number>,
}

impl Row {
    pub(crate) fn new(moment: Moment, strand: Strand, text: String) -> Row {
        Row { moment, last_at: moment.at, strand, text, calls: None, caller: None, operation: None }
    }

    /// Whether even the shortest form of a report has this row.
    pub(crate) fn is_essential(&self) -> bool {
        matches!(self.strand, Strand::Suspected | Strand::Origin)
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = if self.strand == Strand::Suspected { '*' } else { ' ' };
        write!(f, "{mark} {:>9}  {}", seconds(self.moment.at), self.text)
    }
}

/// At most `most` rows, in their given order. In each of its `turns`, a strand gives its newest remaining row.
pub(crate) fn select<'a>(rows: &'a [Row], turns: &[Strand], most: usize) -> Vec<&'a Row> {
    let mut shown = Vec::new();
    for &strand in turns {
        let remaining = (0..rows.len())
            .filter(|it| shown.len() < most && rows[*it].strand == strand && !shown.contains(it));
        shown.extend(remaining.max_by_key(|&it| rows[it].last_at));
    }
    shown.sort_unstable();
    shown.into_iter().map(|it| &rows[it]).collect()
}
