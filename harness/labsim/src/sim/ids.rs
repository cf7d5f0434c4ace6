//! Numbers for time, threads and nodes of the simulation.

/// Virtual nanoseconds since the run started.
pub(crate) type Nanos = u64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct ThreadId(pub(crate) u32);

/// The first thread of a run. The run ends with it.
pub(crate) const FIRST: ThreadId = ThreadId(0);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NodeId(pub(crate) u32);

/// The node number of threads that belong to no node.
pub(crate) const OUTSIDE: NodeId = NodeId(0);
