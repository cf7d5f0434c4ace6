//! Servers on a simulated network, the events of a run as one stream, and the rules of Raft that are checked on it.
//!
//! This code runs at every message, unlike that of `failure-report`. As a crate of its own, it is optimised more, and
//! compiled while other crates still are.
//!
//! Suites use `labtest` and `service-testbed`, which re-export what suites need of this crate. The rest is public for
//! the harness alone. Log lines name `labtest`, because users filter them by that name.
//!
//! The folders are layers. Each uses only those below it, and the files beside the folders:
//!
//! | layer | what it is |
//! |---|---|
//! | `logger` | log lines and prints, for the event log and the terminal |
//! | `cluster` | servers that can be crashed, disconnected and connected, their disks, and the commands they apply |
//! | `run` | one run of a test: clock, waits, threads, the first failure |
//! | `costs` | storms of RPCs on a link, stalemates, stuck handlers, and the stages of a command's latency |
//! | `oracles` | the rules of Raft, checked in every run |
//! | `events` | the events of a run, as one stream |
//!
//! The oracles and the events describe Raft as the paper does.
#![forbid(unsafe_code)]

pub mod cluster;
mod costs;
pub mod events;
pub mod explainer;
pub mod limit;
pub mod logger;
pub mod name;
pub mod oracles;
pub mod order;
pub mod out_of_line;
pub mod rule;
pub mod run;
#[cfg(test)]
#[path = "../tests/script/mod.rs"]
mod script;
pub mod style;
pub mod text;
pub mod wording;

// `Cargo.toml` says why this crate is needed. Without this line, Cargo warns that it is unused.
use futures_macro as _;
