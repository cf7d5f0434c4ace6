//! The runs: a [`session`] takes a submission through intake and sandbox, runs its tests, and fills in its [`results`].
//!
//! 1. [`lab_core::engine::protocol`] runs each test in a sandbox over its seeds, each seed in a process of its own.
//!    Verdicts come back over a socket that the student's code cannot access. They are marked with a random number for
//!    this test, and without the end message none of them counts. No verdict comes from standard output.
//!    [`rounds`] orders the runs, so that a shortage of time loses secret seeds and no tests. A test ends with its
//!    first [runaway run](suite_protocol::channel::Runaways), and passes the loops that it has found on to the next.
//! 2. [`trial`]: a test scores if all its runs pass. A run is inconclusive if the system killed it or gave it
//!    no process. Such a run is tried again. If it stays inconclusive, the test is *not judged*. This is not
//!    a zero but a separate state, and makes the result incomplete.
//! 3. [`causes`] groups the failures, and [`evidence`] repeats one run of each cause for its report and its page.
//! 4. [`counterexample`] searches for a few moves that show the first cause on any machine.

mod causes;
pub(crate) mod costly_rules;
mod counterexample;
mod evidence;
mod launch;
pub(crate) mod policy_check;
mod prepared;
pub(crate) mod results;
mod rounds;
pub(crate) mod self_test;
pub(crate) mod session;
pub(crate) mod trial;
