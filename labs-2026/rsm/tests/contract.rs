//! The public contract of the `rsm` crate: each item once, with its type.
//!
//! The suite and later labs use nothing else of the crate. If the crate does not compile with this file, the error
//! names the item whose signature has changed. You may add anything.
// This file is about types, however complex they are.
#![allow(clippy::type_complexity)]

use std::cell::Cell;

use labnode::Persister;
use raft::{Raft, RaftClient};
use rsm::{Rsm, StateMachine, SubmitError};
use serde::{Deserialize, Serialize};

/// A state machine, its operation and its reply need no more traits than this type has. It is not `Clone`, `Debug`
/// or `Sync`.
#[derive(Serialize, Deserialize)]
struct Plain(Cell<u8>);

impl StateMachine for Plain {
    type Op = Plain;
    type Reply = Plain;

    fn apply(&mut self, op: Plain) -> Plain {
        op
    }

    fn snapshot(&self) -> Vec<u8> {
        Vec::new()
    }

    fn restore(&mut self, _: &[u8]) {}
}

// The limit and the errors.
const _: () = assert!(rsm::MAX_OP_BYTES == 1_000_000);
const _: [SubmitError; 2] = [SubmitError::WrongLeader, SubmitError::TooLarge];

// A server's copy of a state machine.
const _: fn(Vec<RaftClient>, usize, Persister, Option<usize>, Plain) -> Rsm<Plain> = Rsm::new;
const _: fn(&Rsm<Plain>, Plain) -> Result<Plain, SubmitError> = Rsm::submit;
const _: fn(&Rsm<Plain>) -> Raft = Rsm::raft;
const _: fn(&Rsm<Plain>) = Rsm::kill;

// The traits that these types implement.
const _: () = {
    const fn handle<T: Clone + Send + Sync + 'static>() {}
    const fn error<T: Copy + Eq + std::error::Error>() {}
    handle::<Rsm<Plain>>();
    error::<SubmitError>();
};
