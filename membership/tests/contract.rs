//! The contract of lab 2E: four more functions of `Raft`. Write them in `raft/src`; docs/lab-2e.md describes them.
//!
//! If the suite does not compile with this file, the error names the function whose signature differs.
// This file is about types, however complex they are.
#![allow(clippy::type_complexity)]

use std::any::Any;

use crossbeam_channel::Sender;
use labnode::membership::{MemberChange, Members, Refused};
use raft::{ApplyMsg, Persister, Raft, RaftClient, Start};

const _: fn(Vec<RaftClient>, usize, Members, Persister, Sender<ApplyMsg>) -> Raft = Raft::with_members;
const _: fn(&Raft, MemberChange) -> Result<Start, Refused> = Raft::change;
const _: fn(&Raft) -> Members = Raft::members;
const _: fn(&Raft, usize) -> Result<(), Refused> = Raft::transfer;

/// Stands in for the functions that `Raft` does not have yet, so that the suite compiles with every solution. Rust
/// prefers a type's own public function to that of a trait.
#[allow(dead_code, clippy::todo)]
pub(crate) trait NotWritten {
    fn with_members(_: Vec<RaftClient>, _: usize, _: Members, _: Persister, _: Sender<ApplyMsg>) -> Raft {
        todo!("2E: add `pub fn with_members` to `Raft`, in raft/src")
    }

    fn change(&self, _: MemberChange) -> Result<Start, Refused> {
        todo!("2E: add `pub fn change` to `Raft`, in raft/src")
    }

    fn members(&self) -> Members {
        todo!("2E: add `pub fn members` to `Raft`, in raft/src")
    }

    fn transfer(&self, _: usize) -> Result<(), Refused> {
        todo!("2E: add `pub fn transfer` to `Raft`, in raft/src")
    }
}

impl NotWritten for Raft {}

/// Whether the solution has begun this lab. Each function has a type of its own, which tells the two apart.
pub(crate) fn is_begun() -> bool {
    Raft::with_members.type_id() != <Raft as NotWritten>::with_members.type_id()
}
