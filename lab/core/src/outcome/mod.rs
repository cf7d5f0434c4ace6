//! Results as data: a [`run::FinishedRun`] for each seed, which a [`tally::Tally`] adds up to the [`tally::Outcome`] of
//! a test. Every command and the grader use these types, and never parse a report's text to learn what happened.

pub mod cause;
pub mod locations;
pub mod run;
pub mod tally;
pub mod verdict;
pub mod violation_summary;
pub mod warnings;

pub use locations::first_location;
