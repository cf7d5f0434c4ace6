//! Descriptions of threads for reports: what each thread waits for, and where, in terms of the user's code.

use std::backtrace::Backtrace;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::state::{Runtime, Waits};
use crate::platform::os::backtrace::{at_bucket_lock, at_lock, user_frames};
use crate::platform::os::lock_layout::{LockWait, SlowPath, is_known_record};
use crate::sim::ids::{Nanos, ThreadId};
use crate::sim::report::ThreadDump;
use crate::sim::scheduler::{Scheduler, State, Waiting};

/// The thread that holds the lock that the thread with this stack waits for. Of several readers, it is the
/// thread itself if possible, or else one that waits for a lock too.
fn holder(runtime: &Runtime, id: ThreadId, stack: &Backtrace) -> Option<ThreadId> {
    let wait = LockWait::on_path(futex_of(runtime, id)?, at_lock(stack)?)?;
    let holders = &runtime.lock_holders;
    if holders.reads(id, wait.lock) {
        return Some(id);
    }
    let is_blocked = |id| futex_of(runtime, id).is_some_and(|futex| !holders.blockers_at(futex).is_empty());
    holders.blockers(wait).into_iter().min_by_key(|blocker| !is_blocked(*blocker))
}

/// The address of the futex at which the thread waits.
fn futex_of(runtime: &Runtime, id: ThreadId) -> Option<usize> {
    match runtime.scheduler.borrow().thread(id).state {
        State::Waiting(Waiting { futex: Some((address, _)), .. }) => Some(address),
        _ => None,
    }
}

/// Whether a thread seems to wait for a lock, judged without its stack.
pub(crate) fn seems_at_lock(runtime: &Runtime, id: ThreadId) -> bool {
    futex_of(runtime, id).and_then(LockWait::at_futex).is_some()
}

/// Separates threads that wait for a lock from others, by their stacks.
pub(crate) fn waits(runtime: &Runtime, stacks: &[(ThreadId, Backtrace)]) -> Waits {
    let mut waits = Waits::default();
    for (id, stack) in stacks {
        // Resolving the names of a stack takes a while, but it is not a busy loop.
        runtime.progress.fetch_add(1, Ordering::Relaxed);
        let dump = dump(runtime, *id, Some(stack));
        let Some(path) = at_lock(stack) else {
            waits.elsewhere.push(dump);
            continue;
        };
        waits.at_lock.push(dump);
        let Some(futex) = futex_of(runtime, *id) else { continue };
        waits.locks.extend(LockWait::on_path(futex, path).map(|wait| wait.lock));
        waits.unknown_layout |=
            path == SlowPath::ParkingLotMutex && !is_known_record(futex) && !at_bucket_lock(stack);
    }
    waits
}

/// Describes a thread of a run that is over or paused.
pub(crate) fn dump(runtime: &Runtime, id: ThreadId, stack: Option<&Backtrace>) -> ThreadDump {
    let name = runtime.name_of(id);
    let holder = stack.and_then(|stack| holder(runtime, id, stack));
    let scheduler = runtime.scheduler.borrow();
    let slot = scheduler.thread(id);
    ThreadDump {
        name,
        node: scheduler.node(slot.node).name.clone(),
        state: describe(runtime, &scheduler, slot.state, slot.since)
            + &held_by(runtime, &scheduler, id, holder),
        holder: holder.map(|holder| runtime.name_of(holder)),
        number: Some(id.0),
        holder_number: holder.map(|holder| holder.0),
        stack: stack.map(user_frames).unwrap_or_default(),
    }
}

fn describe(runtime: &Runtime, scheduler: &Scheduler, state: State, since: Nanos) -> String {
    let waiting = match state {
        State::Runnable => return "can run".into(),
        State::Held => return "can run, but its node is frozen".into(),
        State::Finished => return "has ended".into(),
        State::Crashed => return "its node crashed".into(),
        State::Waiting(waiting) => waiting,
    };
    let mut text = if let Some(target) = waiting.join {
        let state = if scheduler.is_stopped(target) { ", whose node crashed," } else { "" };
        format!("waits for the end of thread '{}'{state}", runtime.name_of(target))
    } else if waiting.futex.is_some() {
        "waits for a lock or a signal".into()
    } else if waiting.stalled {
        "can run, but has lost its processor".into()
    } else {
        "sleeps".into()
    };
    text += &format!(" since {:.6} s", seconds(since));
    if let Some(deadline) = waiting.deadline {
        text += &format!(", until {:.6} s", seconds(deadline));
    }
    text
}

/// Describes the holder of the lock that `id` waits for, if it is known.
fn held_by(runtime: &Runtime, scheduler: &Scheduler, id: ThreadId, holder: Option<ThreadId>) -> String {
    match holder {
        None => String::new(),
        Some(holder) if holder == id => "; it holds that lock itself".into(),
        Some(holder) => {
            let (crashed, ended) =
                (scheduler.is_stopped(holder), scheduler.thread(holder).state == State::Finished);
            let state = if crashed {
                ", whose node crashed,"
            } else if ended {
                ", which has ended,"
            } else {
                ""
            };
            format!("; thread '{}'{state} holds that lock", runtime.name_of(holder))
        }
    }
}

fn seconds(at: Nanos) -> f64 {
    Duration::from_nanos(at).as_secs_f64()
}
