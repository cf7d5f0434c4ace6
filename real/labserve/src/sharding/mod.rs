//! The parts that only a sharded store has.

pub(crate) mod manager;
pub(crate) mod recorded;
pub(crate) mod state;
