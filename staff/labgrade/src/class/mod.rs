//! A class: [`roster`] finds the students of each submission, [`deadlines`] says how late it is, and [`gradebook`]
//! turns points into grades.
//!
//! This is no crate of its own, because the gradebook reads the results of single tests and writes reports. It would
//! need most of the earlier folders, and with them the `lab` crate.

pub(crate) mod deadlines;
pub(crate) mod gradebook;
pub(crate) mod roster;
