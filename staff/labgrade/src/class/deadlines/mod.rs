pub(crate) mod clones;
pub(crate) mod commits;
pub(crate) mod late;
pub(crate) mod roster_times;
