//! [`Manager`]: lets groups join and leave, one at a time, through the student's [`Controller`].
//!
//! Its disk has the change in progress. So the next process completes a change that was interrupted, and a solution
//! of lab 5A needs the recovery of lab 5B only then.

use std::io;
use std::sync::Arc;

use labnode::Persister;
use parking_lot::{Condvar, Mutex};

use super::state::{Assignment, Change, ShardState};
use crate::adapter::{Controller, Servers, Sharding};
use crate::threads::{fail, spawn};

/// A new store begins with this many groups. Each joins with a configuration of its own.
const FIRST_GROUPS: u64 = 2;

/// Why a change cannot begin.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("TRYAGAIN the last change has not ended")]
    Busy,
    #[error("ERR group {0} has joined already")]
    Joined(u64),
    #[error("ERR group {0} has not joined")]
    Absent(u64),
    #[error("ERR group {0} is the last one, and no other could take its shards")]
    Last(u64),
}

pub(crate) struct Manager {
    state: Mutex<ShardState>,
    has_change: Condvar,
    persister: Persister,
}

impl Manager {
    pub(crate) fn start(
        sharding: Sharding,
        servers: Servers,
        persister: Persister,
    ) -> io::Result<Arc<Manager>> {
        let change = Change::from_field(&String::from_utf8_lossy(&persister.state()));
        let state = ShardState { change, ..ShardState::default() }.into();
        let manager = Arc::new(Manager { state, has_change: Condvar::new(), persister });
        let running = Arc::clone(&manager);
        spawn("manager", move || running.run(&mut *(sharding.controller)(&servers)))?;
        Ok(manager)
    }

    pub(crate) fn state(&self) -> ShardState {
        self.state.lock().clone()
    }

    /// Begins a change. Does not block.
    pub(crate) fn begin(&self, change: Change) -> Result<(), Refusal> {
        let mut state = self.state.lock();
        let is_done = change.is_done_in(&state.current);
        match change {
            _ if !state.is_settled() => return Err(Refusal::Busy),
            Change::Join(group) if is_done => return Err(Refusal::Joined(group)),
            Change::Leave(group) if is_done => return Err(Refusal::Absent(group)),
            Change::Leave(group) if state.current.groups.len() == 1 => return Err(Refusal::Last(group)),
            _ => state.change = Some(change),
        }
        self.has_change.notify_one();
        Ok(())
    }

    fn run(&self, controller: &mut dyn Controller) {
        let (interrupted, current) = (self.state().change, controller.query());
        if let Some(change) = interrupted {
            self.state.lock().current = current;
            controller.resume();
            self.carry_out(change, controller);
        }
        loop {
            let change = self.next_change(controller.query());
            // The controller's calls wait until this is on the disk.
            self.persister.save(change.words(',').into_bytes(), None);
            self.carry_out(change, controller);
        }
    }

    /// Ends the last change, and blocks until there is another.
    fn next_change(&self, current: Assignment) -> Change {
        self.persister.save(Vec::new(), None);
        let change = (current.number < FIRST_GROUPS).then_some(Change::Join(current.number + 1));
        let mut state = self.state.lock();
        *state = ShardState { current, change, next_shards: Vec::new() };
        loop {
            match state.change {
                Some(change) => return change,
                None => self.has_change.wait(&mut state),
            }
        }
    }

    fn carry_out(&self, change: Change, controller: &mut dyn Controller) {
        if change.is_done_in(&controller.query()) {
            return;
        }
        if let Err(why) = controller.change(change, &|next| self.state.lock().next_shards = next.shards) {
            // The last request of a killed predecessor may have arrived only now, and begun the same change.
            controller.resume();
            if !change.is_done_in(&controller.query()) {
                fail(format_args!("your controller has refused the change \"{change}\": {why}"));
            }
        }
    }
}
