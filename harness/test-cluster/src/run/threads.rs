//! Finds the server that a thread belongs to.
//!
//! A thread started by the harness knows its owner. A thread started by the code under test does not. In virtual time,
//! it belongs to the same node as the thread that started it, and each incarnation of a server has its own node. Real
//! time has no nodes. But the standard library numbers threads in the order in which they are made, so a thread belongs
//! to a server if its number was given out while the server was being made. (If another server starts a thread within
//! the same microseconds, that thread is attributed to the wrong server. Threads started later are known only by their
//! names.)

use std::cell::RefCell;
use std::ops::Range;
use std::sync::Arc;
use std::thread;

use labrpc::Spawn;
use labsim::ThreadDump;
use labsim::node::{self, Node};

use super::{Incarnation, Run};
use crate::events::Endpoint;
use crate::text;

thread_local! {
    static OWNER: RefCell<Option<Owner>> = const { RefCell::new(None) };
}

/// The owner of a thread.
#[derive(Clone)]
pub(crate) struct Owner {
    run: Run,
    /// `None` for a thread of the harness, or one whose server is unknown.
    pub(crate) incarnation: Option<Arc<Incarnation>>,
}

/// Starts a thread that knows its owner.
pub fn spawn(
    name: String,
    run: Run,
    incarnation: Option<Arc<Incarnation>>,
    f: impl FnOnce() + Send + 'static,
) {
    let node = incarnation.as_ref().map(|incarnation| incarnation.node().clone());
    spawn_on(node.as_ref(), name, Owner { run, incarnation }, Box::new(f));
}

impl Incarnation {
    /// Runs `f` on a new thread of this server.
    pub fn spawn(self: &Arc<Self>, name: String, f: impl FnOnce() + Send + 'static) {
        spawn(name, self.run().clone(), Some(self.clone()), f);
    }
}

/// Lets the network start threads that belong to one incarnation.
pub struct NodeThreads(pub(crate) Arc<Incarnation>);

impl Spawn for NodeThreads {
    fn spawn(&self, name: String, f: Box<dyn FnOnce() + Send>) {
        self.0.spawn(name, f);
    }

    fn shield(&self, f: &mut dyn FnMut()) {
        shield(f);
    }
}

/// Starts a thread of the harness on `node`.
pub(crate) fn spawn_at(node: &Node, name: String, run: Run, f: impl FnOnce() + Send + 'static) {
    spawn_on(Some(node), name, Owner { run, incarnation: None }, Box::new(f));
}

/// This function is not generic, so a suite does not compile the start of a thread again for each closure.
fn spawn_on(node: Option<&Node>, name: String, owner: Owner, f: Box<dyn FnOnce() + Send>) {
    let thread = move || {
        OWNER.set(Some(owner));
        f();
    };
    let spawned = match node {
        Some(node) => node.spawn(name, thread),
        None => thread::Builder::new().name(name).spawn(thread),
    };
    spawned.expect("the system refused a thread");
}

/// Runs `f` on this thread on behalf of a server.
pub(crate) fn acting_for<T>(run: &Run, incarnation: &Arc<Incarnation>, f: impl FnOnce() -> T) -> T {
    struct Restore(Option<Owner>);
    impl Drop for Restore {
        fn drop(&mut self) {
            OWNER.set(self.0.take());
        }
    }
    let owner = Owner { run: run.clone(), incarnation: Some(incarnation.clone()) };
    let _restore = Restore(OWNER.replace(Some(owner)));
    incarnation.node().visit(f)
}

/// Runs `f` on a thread of a server, where it uses or waits for something shared with other threads. A crash does not
/// stop the thread before `f` has returned. In virtual time another thread may run before `f` begins, so `f` is not
/// always executed directly after the code before it.
pub(crate) fn shield(f: &mut dyn FnMut()) {
    labsim::preemption_point();
    labsim::no_preempt(f);
}

/// Calls `f` on a thread of a server that uses something shared with other threads. No other thread runs during `f`
/// unless `f` waits, and a crash does not stop it.
pub fn shielded<T>(f: impl FnOnce() -> T) -> T {
    labsim::no_preempt(f)
}

/// Runs `birth`, which makes an incarnation. In virtual time, its locks are watched from now on. In real time this
/// records the numbers of the threads made during `birth`. They are attributed to the incarnation from the start,
/// because one of them may panic before `birth` returns.
pub fn born_during<T>(run: &Run, incarnation: &Arc<Incarnation>, birth: impl FnOnce() -> T) -> T {
    if labsim::is_simulated() {
        incarnation.node().watch_locks();
        return birth();
    }
    let set_range = |range: Range<u64>| {
        let births = &mut run.shared.lives.lock().births;
        births.retain(|(_, other)| !Arc::ptr_eq(other, incarnation));
        births.push((range, incarnation.clone()));
    };
    let Some(first) = next_number() else { return birth() };
    set_range(first..u64::MAX);
    let made = birth();
    set_range(first..next_number().unwrap_or(first));
    made
}

/// The owner of the calling thread, if it belongs to `run`.
pub(crate) fn owner_in(run: &Run) -> Option<Owner> {
    if let Some(owner) = OWNER.try_with(|owner| owner.borrow().clone()).ok().flatten() {
        return Arc::ptr_eq(&owner.run.shared, &run.shared).then_some(owner);
    }
    if labsim::is_simulated() {
        // In a simulation all threads belong to the run.
        let node = node::current();
        let of_node = |it: &&Arc<Incarnation>| node.as_ref() == Some(it.node());
        let incarnation = run.lives(|lives| lives.all.iter().rfind(of_node).cloned());
        return Some(Owner { run: run.clone(), incarnation });
    }
    let me = current_number()?;
    if me < *run.shared.first_thread.get()? {
        return None;
    }
    let lives = run.shared.lives.lock();
    let incarnation = lives.births.iter().find(|(range, _)| range.contains(&me)).map(|(_, it)| it.clone());
    Some(Owner { run: run.clone(), incarnation })
}

/// The number of the server that the calling thread works for, as far as the thread itself knows.
pub fn current_server() -> Option<usize> {
    let owner = OWNER.try_with(|owner| Some(owner.borrow().as_ref()?.incarnation.as_ref()?.server()));
    owner.ok().flatten().or_else(|| Endpoint::of(node::current()?.name()).server())
}

/// The name of the server that the calling thread works for, as far as the thread itself knows. Without a server, the
/// thread's name.
pub fn current() -> String {
    let server =
        || OWNER.try_with(|owner| Some(owner.borrow().as_ref()?.incarnation.as_ref()?.node().clone()));
    let node = node::current().or_else(|| server().ok().flatten());
    node.map_or_else(current_name, |node| node.name().to_string())
}

pub fn current_name() -> String {
    labsim::text_limits::name(thread::current().name().unwrap_or("unnamed"))
}

pub fn current_number() -> Option<u64> {
    number(&thread::current())
}

/// The lab whose solution contains a frame of a [`ThreadDump`], by the name of its folder: `raft` for `start at
/// /labs/raft/src/raft.rs:1:2`. `None` for frames of libraries, of suites and of the harness.
pub fn lab_of(frame: &str) -> Option<&str> {
    const HARNESS: [&str; 9] = [
        "/labcodec",
        "/labnode",
        "/labrpc",
        "/labtest",
        "/harness/test-cluster",
        "/harness/service-testbed",
        "/harness/raft-testbed",
        "/harness/failure-report",
        "/harness/test-runner",
    ];
    // The paths of libraries have been shortened.
    let (_, place) = frame.split_once(" at ").filter(|(_, place)| place.starts_with('/'))?;
    let (folder, file) = place.rsplit_once("/src/")?;
    let is_solution = !file.contains("/tests/") && !HARNESS.iter().any(|harness| folder.ends_with(harness));
    folder.rsplit('/').next().filter(|_| is_solution)
}

/// Names the threads, grouped by the lab in whose code each has begun: "2 in the code of `raft` (election,
/// applier) and 1 in the code of `kvraft` (#7)". This tells a service's own threads from those of its Raft.
pub(super) fn by_lab(threads: &[ThreadDump]) -> String {
    /// A leader may have many threads with one name, or without any.
    const NAMES_MAX: usize = 4;
    let mut groups: Vec<(Option<&str>, Vec<&str>)> = Vec::new();
    for thread in threads {
        let lab = thread.stack.iter().rev().find_map(|frame| lab_of(frame));
        match groups.iter_mut().find(|(other, _)| *other == lab) {
            Some((_, names)) => names.push(&thread.name),
            None => groups.push((lab, vec![&thread.name])),
        }
    }
    let show = |(lab, names): &(Option<&str>, Vec<&str>)| {
        let more = if names.len() > NAMES_MAX { ", ..." } else { "" };
        let shown = names[..names.len().min(NAMES_MAX)].join(", ") + more;
        match lab {
            Some(lab) if groups.len() == 1 => format!("all in the code of `{lab}` ({shown})"),
            Some(lab) => format!("{} in the code of `{lab}` ({shown})", names.len()),
            None if groups.len() == 1 => shown,
            None => format!("{} of the test ({shown})", names.len()),
        }
    };
    text::list(&groups.iter().map(show).collect::<Vec<_>>())
}

/// Takes the next thread number and returns it. The only way to learn the number is to start a thread.
fn next_number() -> Option<u64> {
    let thread = thread::Builder::new().spawn(|| ()).expect("the system refused a thread");
    number(thread.thread())
}

/// A thread's number. Returns `None` if the standard library ever changes the format of thread identifiers.
fn number(thread: &thread::Thread) -> Option<u64> {
    format!("{:?}", thread.id()).strip_prefix("ThreadId(")?.strip_suffix(')')?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_belongs_to_the_lab_in_whose_code_it_has_begun() {
        let thread = |name: &str, places: &[&str]| ThreadDump {
            name: name.to_string(),
            stack: places.iter().map(|place| format!("run at {place}.rs:1:2")).collect(),
            ..ThreadDump::default()
        };
        let election = thread("election", &["std/src/thread/mod", "/src/me/raft/src/raft"]);
        let handler = ["/src/me/raft/src/raft", "/src/me/kvraft/src/server", "/src/me/labrpc/src/pool"];
        let of_suite =
            thread("service", &["/src/me/raft/tests/config", "/src/me/harness/test-cluster/src/run/task"]);
        assert_eq!(by_lab(std::slice::from_ref(&election)), "all in the code of `raft` (election)");
        assert_eq!(
            by_lab(&[election, thread("rpc-0", &handler), of_suite]),
            "1 in the code of `raft` (election), 1 in the code of `kvraft` (rpc-0) and 1 of the test (service)"
        );
    }

    #[test]
    fn threads_are_numbered_in_the_order_of_their_making() {
        let before = next_number().unwrap();
        let thread = thread::spawn(|| ());
        let its = number(thread.thread()).unwrap();
        assert!(before < its);
        assert!(its < next_number().unwrap());
    }
}
