//! Deadlines: the cost of [`late`] work, the times and extensions in the roster, and the commit of a clone that counts.

pub(crate) mod clones;
pub(crate) mod commits;
pub(crate) mod late;
pub(crate) mod roster_times;
