//! Starts the threads of a server, and ends its process after an error or a signal.

use std::fmt::Display;
use std::io;
use std::process;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use crossbeam_channel::{Sender, unbounded};
use parking_lot::Mutex;

/// Half of Rust's default, because a busy server has hundreds of threads.
const STACK_BYTES: usize = 1 << 20;
/// The number of threads that are started in advance, for when the system refuses more.
const SPARE_THREADS: usize = 4;
/// The exit code of a server that had to stop because of an error.
pub(crate) const FAILED: i32 = 1;

/// Ends this server.
pub(crate) fn fail(why: impl Display) -> ! {
    labchannel::complain!("error: {why}");
    process::exit(FAILED)
}

/// The first process of a container ignores a signal unless it has a handler. A server may end at any moment,
/// because it has acknowledged only what is on its disk.
pub(crate) fn end_on_sigterm() -> io::Result<()> {
    #[cfg(unix)]
    signal_hook::flag::register_conditional_shutdown(signal_hook::consts::SIGTERM, 0, Arc::new(true.into()))?;
    Ok(())
}

pub(crate) fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    thread::Builder::new().name(name.to_owned()).stack_size(STACK_BYTES).spawn(run)
}

type Work = Box<dyn FnOnce() + Send>;

/// Starts the threads for `labrpc`'s handlers and callbacks. If the system refuses a thread, its work waits
/// for a spare one; [`labrpc::Threads`] would panic.
#[derive(Clone)]
pub(crate) struct Node {
    spare: Sender<Work>,
}

impl Node {
    pub(crate) fn new() -> io::Result<Node> {
        let (spare, work) = unbounded::<Work>();
        for _ in 0..SPARE_THREADS {
            let work = work.clone();
            spawn("spare", move || work.iter().for_each(|work| work()))?;
        }
        Ok(Node { spare })
    }
}

impl labrpc::Spawn for Node {
    fn spawn(&self, name: String, work: Work) {
        // A thread that fails to start drops its closure, so the closure must not own the work.
        let work = Arc::new(Mutex::new(Some(work)));
        let run = move || {
            let work = work.lock().take();
            work.into_iter().for_each(|work| work());
        };
        if spawn(&name, run.clone()).is_err() {
            self.spare.send(Box::new(run)).expect("the spare threads never end");
        }
    }
}
