//! One run while it executes.
//!
//! Its [`state`] and the record of each [`thread`] refer to each other. A thread that enters the runtime
//! waits, switches or ends the run through [`runtime_ops`], and [`scope`] offers this to the crate's public
//! functions. The other files find out why a run is stuck: [`lock_holders`], [`deadlock`], [`watchdog`] and
//! [`diagnosis`]. [`blocking_holds`] finds threads that wait while they hold a lock, and [`foreign_wakes`]
//! threads that several nodes share. [`nested_reads`] finds read locks that a thread takes twice. [`coverage`] records
//! the lines that threads run, and [`sampling`] reads the state of nodes. The watchdog follows long [`bursts`] of
//! computing, and recognises endless loops by their [`loop_hashes`]. [`resources`] limits threads and files.
//!
//! # Why nine of these files import each other
//!
//! [`state`], [`thread`], [`runtime_ops`], [`scope`], [`coverage`], [`sampling`], [`watchdog`], [`diagnosis`] and
//! [`resources`] are one unit. They share one invariant, the *baton* of [`state`]: only the thread that executes uses
//! the state of the run. Read the first four in this order. The cycle has two causes:
//!
//! - A run lists its threads, and each thread points to its run. A replaced function of libc gets no argument from us,
//!   so it finds the run through the calling thread.
//! - [`runtime_ops`] calls the other files at fixed points, such as the end of a turn, and they use the same run.
//!   [`coverage`] and [`sampling`] also call observers, under a [`scope`] that keeps them from changing the run.
//!
//! Callbacks would remove the second cause from the imports, but hide which code runs during a switch of threads. The
//! safety arguments in these files depend on that.

mod blocking_holds;
mod bursts;
pub(crate) mod coverage;
mod deadlock;
pub(super) mod debugger;
pub(super) mod diagnosis;
mod foreign_wakes;
mod lock_holders;
mod loop_hashes;
mod nested_reads;
pub(super) mod resources;
pub(super) mod runtime_ops;
pub(crate) mod sampling;
pub(super) mod scope;
pub(super) mod state;
pub(super) mod thread;
pub(super) mod watchdog;
