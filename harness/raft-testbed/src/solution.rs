//! [`Solution`]: the code under test, without its types.

use std::any::Any;
use std::sync::{Arc, OnceLock};

use crossbeam_channel::Sender;
use labnode::membership::{MemberChange, Members, Refused};
use labnode::{ApplyMsg, Inspect, NotLeader, Persister, Start, State};
use labrpc::{AnyMessage, Client, Method, Service};
use test_runner::events::Content;

/// A handle of the student's `Raft`.
pub type Peer = Arc<dyn Contract>;

/// The functions of `Raft` that `raft/tests/contract.rs` lists.
pub trait Contract: Send + Sync {
    fn start(&self, command: Vec<u8>) -> Result<Start, NotLeader>;
    fn state(&self) -> State;
    fn snapshot(&self, index: u64, data: Vec<u8>);
    fn kill(&self);
    fn service(&self) -> Service;
    /// The `Raft` itself.
    fn as_any(&self) -> &dyn Any;
    /// The same, if it implements that trait: see [`MaybeInspect`].
    fn as_inspect(&self) -> Option<&dyn Inspect>;

    /// Panics except in the suite of lab 2E.
    fn membership(&self) -> &dyn Membership {
        panic!("only the suite of lab 2E changes the members")
    }
}

/// Finds out whether a concrete type implements [`Inspect`]: `MaybeInspect(&raft).get()`. If it does not, the call goes
/// through `Deref` to [`NoInspect`].
pub struct MaybeInspect<'a, T>(pub &'a T);
pub struct NoInspect;

impl<'a, T: Inspect> MaybeInspect<'a, T> {
    pub fn get(&self) -> Option<&'a dyn Inspect> {
        Some(self.0)
    }
}

impl<T> std::ops::Deref for MaybeInspect<'_, T> {
    type Target = NoInspect;

    fn deref(&self) -> &NoInspect {
        &NoInspect
    }
}

impl NoInspect {
    pub fn get(&self) -> Option<&'static dyn Inspect> {
        None
    }
}

/// The functions that lab 2E adds.
pub trait Membership {
    fn change(&self, change: MemberChange) -> Result<Start, Refused>;
    fn members(&self) -> Members;
    fn transfer(&self, target: usize) -> Result<(), Refused>;
}

/// The fields of a RequestVote that a test may change.
pub struct VoteFields<'a> {
    pub candidate_id: &'a mut usize,
    pub last_log_index: &'a mut u64,
    pub last_log_term: &'a mut u64,
}

/// The fields of an AppendEntries that a test may change.
pub struct AppendFields<'a> {
    pub leader_id: &'a mut usize,
    pub prev_log_index: &'a mut u64,
    pub prev_log_term: &'a mut u64,
    pub leader_commit: &'a mut u64,
    pub clear_entries: &'a mut dyn FnMut(),
}

/// Starts the student's servers, and reads their messages.
///
/// Students may add fields, so a test never constructs a message. It can only change one that the student's code has
/// encoded. The functions that do so block until the reply, and return `None` without one.
pub trait Solution: Sync {
    /// Calls `Raft::new`.
    fn new_peer(&self, peers: Vec<Client>, me: usize, disk: Persister, apply: Sender<ApplyMsg>) -> Peer;
    /// Translates a message to the paper's terms.
    fn decode(&self, method: &Method, message: &dyn AnyMessage) -> Content;
    /// The commands of an AppendEntries. [`decode`](Solution::decode) gives only their digests.
    fn commands(&self, message: &dyn AnyMessage) -> Vec<Vec<u8>>;
    /// Whether an AppendEntries has only the paper's fields.
    fn has_plain_append(&self) -> bool;
    /// Sends a changed RequestVote, and returns whether the vote is granted.
    fn resend_vote(&self, to: &Client, request: &[u8], change: &dyn Fn(VoteFields<'_>)) -> Option<bool>;
    /// Sends a changed AppendEntries, and returns whether it succeeds. A reply of another term counts as none.
    fn resend_append(&self, to: &Client, request: &[u8], change: &dyn Fn(AppendFields<'_>)) -> Option<bool>;
}

/// A suite has one solution. It is a static because probes, shadows and the recorder take plain function pointers.
static SOLUTION: OnceLock<&dyn Solution> = OnceLock::new();

pub(crate) fn install(solution: &'static dyn Solution) {
    SOLUTION.get_or_init(|| solution);
}

pub(crate) fn solution() -> &'static dyn Solution {
    *SOLUTION.get().expect("the runner installs the solution before a test begins")
}
