pub(crate) mod deadlines;
pub(crate) mod gradebook;
pub(crate) mod roster;
