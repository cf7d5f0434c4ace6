//! One run while it executes.
//!
//! Its [`state`] and the record of each [`thread`] refer to each other. A thread that enters the runtime
//! waits, switches or ends the run through [`runtime_ops`], and [`scope`] offers this to the crate's public
//! functions. The other files find out why a run is stuck: [`lock_holders`], [`deadlock`], [`watchdog`] and
//! [`diagnosis`]. [`blocking_holds`] finds threads that wait while they hold a lock, and [`foreign_wakes`]
//! threads that several nodes share. [`nested_reads`] finds read locks that a thread takes twice. [`coverage`] records
//! the lines that threads run, and [`sampling`] reads the state of nodes.

mod blocking_holds;
pub(crate) mod coverage;
mod deadlock;
pub(super) mod debugger;
pub(super) mod diagnosis;
mod foreign_wakes;
mod lock_holders;
mod nested_reads;
pub(super) mod runtime_ops;
pub(crate) mod sampling;
pub(super) mod scope;
pub(super) mod state;
pub(super) mod thread;
pub(super) mod watchdog;
