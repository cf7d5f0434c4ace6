//! The finder that holds each step of a server's own variables against figures 2 and 13.

mod checks;
pub(super) mod doubt;
pub(super) mod step;
pub(super) mod wrong_step;
