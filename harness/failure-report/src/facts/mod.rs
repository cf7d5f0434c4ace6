//! The facts of a run: its calls and operations, the events that concern a failure, and the threads that hang.
//!
//! Nothing here says whose mistake it was.

pub(crate) mod action;
pub(crate) mod backtrace;
pub(crate) mod basis;
pub(crate) mod ending;
pub(crate) mod failure_scope;
pub(crate) mod history;
pub(crate) mod lost_entry;
pub(crate) mod message_text;
pub(crate) mod readings;
pub(crate) mod record;
pub(crate) mod relevant_events;
pub(crate) mod requests;
pub(crate) mod rows;
pub mod stuck;
pub(crate) mod trail;
pub(crate) mod variable;
