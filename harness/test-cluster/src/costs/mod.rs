//! The costs of a design, from the events of a run: the RPCs on each link, handlers that never return, and the time
//! in each stage of a command.
//!
//! Computing takes no virtual time, so these are facts about the design and not about the machine.

pub(crate) mod stages;
pub(crate) mod stalemates;
pub(crate) mod storms;
pub(crate) mod stuck_handlers;
