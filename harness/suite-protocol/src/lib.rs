//! What a command orders from a suite, and the outcome that it gets back.
//!
//! `cargo lab` and the grader send an [`Order`] with some seeds through a [`channel`], and get an [`Outcome`] for each.
//! A suite gives the same two records to the processes of its own runs.
//!
//! ```
//! use suite_protocol::channel::Request;
//! use suite_protocol::{Order, Report};
//!
//! let order = Order { report: Report::FirstScreen, ..Order::default() };
//! let request = Request { nonce: [7; 16], seeds: vec![1, 2], order };
//! assert_eq!(Request::read(&mut &request.encode()?[..])?, request);
//! # std::io::Result::Ok(())
//! ```
//!
//! The other modules have the parts of those records. This is a separate crate, so that the commands need not compile
//! the harness.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

pub mod channel;
pub mod counterexample;
pub mod diagnosis;
pub mod interleaving;
pub mod limits;
pub mod narration;
mod notes;
mod order;
mod outcome;
pub mod page;
mod platform;
pub mod play;
mod relaxed_check;
pub mod rules;
mod sealed;
mod source_location;
mod violation;

pub use notes::{Measurement, Notes, ToleratedViolation, Warning, WarningKind};
pub use order::{Layout, Order, Preflight, Purpose, Report};
pub use outcome::{FailureSummary, Outcome, Status};
pub use platform::Platform;
pub use relaxed_check::RelaxedCheck;
pub use sealed::Sealed;
pub use source_location::{NoLocation, SourceLocation};
pub use violation::{Violation, is_in_harness};

/// The file, beside the reports, with the test and the seed of the last failure that was shown.
pub const LAST_FAILURE: &str = "last-failure";
/// The name of the test that runs the simulator's known races. It passes with a [limitation](RelaxedCheck::limitation)
/// if it misses one.
pub const SELF_TEST: &str = "simulator_self_test";

/// The user's variable with the rules that the harness does not check, separated by commas.
pub const WITHOUT: &str = "LAB_WITHOUT";
/// The user's variable with the names of those that a run sees, separated by commas. With `*`, it sees everything.
pub const SHOWN: &str = "LAB_ENV";

/// The names of the rules that oracles check in every run. Single tests check the other rules.
pub const WATCHED: [&str; rules::RULES.len()] = {
    let mut names = [""; rules::RULES.len()];
    let mut place = 0;
    while place < names.len() {
        names[place] = rules::RULES[place].id;
        place += 1;
    }
    names
};

/// Whether an oracle checks the rule with this name.
pub fn is_watched(rule: &str) -> bool {
    WATCHED.contains(&rule)
}
