//! Finders that read the messages of Raft. They need no variables.

pub(super) mod decision;
pub(super) mod elections;
pub(super) mod heartbeats;
pub(super) mod links;
pub(super) mod log;
pub(super) mod snapshots;
pub(super) mod terms;
pub(super) mod unasked_entry;
