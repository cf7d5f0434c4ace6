//! The interface between a lab server, its disk and its service.
//!
//! A lab server has a [`Persister`], the disk that survives its crashes, and sends [`ApplyMsg`]s to the
//! service above it. These types belong to the course. The students' crates (`raft`, `kvraft`) re-export
//! them, and the test harness uses them too. This crate depends on neither the students' crates nor the
//! harness.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod inspect;
pub mod membership;
mod messages;
mod persister;
mod storage;

pub use inspect::{Inspect, Role, Variables};
pub use messages::{ApplyMsg, NotLeader, Start, State};
pub use persister::Persister;
pub use storage::{Change, Storage};
