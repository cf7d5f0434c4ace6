//! Finders for functions and threads that make others wait, in any lab.

pub(super) mod blocker;
pub(super) mod busy_loop;
pub(super) mod slow_code;
