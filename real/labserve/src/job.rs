//! [`Job`]: one command of a client, which can be abandoned while a clerk works on it.
//!
//! The labs' clerk retries until it has an answer, and the contract has no way to stop it. But `labrpc` passes
//! each call through [`Spawn::shield`], where a harness may end the thread. There the thread of an abandoned
//! job unwinds out of the student's code. That clerk is not used again, because it may have stopped anywhere.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::thread;
use std::time::Instant;

use labcodec::EncodeError;
use labrpc::{Client, Network, RawCall, RpcError, Spawn};
use parking_lot::Mutex;

use crate::adapter::{Adapter, Clerk, Servers, WriteError};
use crate::layout::Layout;
use crate::threads::Node;

/// Why a command has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoreError {
    /// This server is not connected to a majority. Nothing was executed.
    NoMajority,
    /// No leader has answered in time. Nothing was executed.
    Late,
    /// The store has no room. Nothing was executed.
    Full,
    /// A write was sent. It may have been executed, or may be executed later.
    Unknown,
    /// The result of a write that is not a success.
    Write(WriteError),
}

pub(crate) struct Job(Mutex<State>);

struct State {
    /// The error for the client if the job is abandoned now.
    failure: StoreError,
    /// The start of the command, or the time when its latest key was done.
    progress: Instant,
    is_abandoned: bool,
    /// The client has closed its side of the connection.
    has_left: bool,
    /// The links of the clerk that works on the job now.
    links: Option<Arc<Links>>,
}

impl Job {
    pub(crate) fn new() -> Arc<Job> {
        let progress = Instant::now();
        Arc::new(Job(State {
            failure: StoreError::Late,
            progress,
            is_abandoned: false,
            has_left: false,
            links: None,
        }
        .into()))
    }

    pub(crate) fn progress(&self) -> Instant {
        self.0.lock().progress
    }

    /// Gives the next key of a command its own time. The write and the read of an `APPEND` share theirs,
    /// because a client that waits for longer may send it again.
    pub(crate) fn note_progress(&self) {
        self.0.lock().progress = Instant::now();
    }

    /// Records that the client has closed its connection, so that the job stops waiting for a majority.
    pub(crate) fn client_has_left(&self) {
        self.0.lock().has_left = true;
    }

    /// Stops the job: nothing more is sent for it. Returns what that means for the client.
    pub(crate) fn abandon(&self) -> StoreError {
        let mut state = self.0.lock();
        state.is_abandoned = true;
        state.links.iter().for_each(|links| links.enable(false));
        state.failure
    }

    /// Records why the job waits. Returns an error if it must stop waiting.
    pub(crate) fn waits(&self, why: StoreError) -> Result<(), StoreError> {
        let mut state = self.0.lock();
        if !matches!(state.failure, StoreError::Unknown | StoreError::Write(_)) {
            state.failure = why;
        }
        let gives_up = state.is_abandoned || state.has_left && why == StoreError::NoMajority;
        if gives_up { Err(state.failure) } else { Ok(()) }
    }
}

/// The clients through which one clerk reaches the servers.
struct Links {
    network: Arc<Network>,
    servers: Servers,
}

impl Links {
    fn enable(&self, yes: bool) {
        self.servers.clients.iter().for_each(|client| self.network.enable(client, yes));
    }
}

thread_local! {
    /// The job whose clerk runs on this thread.
    static RUNNING: RefCell<Option<Arc<Job>>> = const { RefCell::new(None) };
}

/// A call on its way to a server, with the job whose clerk has made it.
pub(crate) struct ForwardedCall {
    pub(crate) call: RawCall,
    job: Option<Arc<Job>>,
}

impl ForwardedCall {
    /// The network has no latency, so it forwards a call on the caller's thread.
    pub(crate) fn new(call: RawCall) -> ForwardedCall {
        ForwardedCall { call, job: RUNNING.with_borrow(Clone::clone) }
    }

    /// Ends the call and its job, because the server has refused it as too large. The clerk of lab 4B cannot return an
    /// error, so it would panic or ask for ever.
    pub(crate) fn refuse(self) {
        if let Some(job) = self.job {
            let mut state = job.0.lock();
            (state.failure, state.is_abandoned) = (StoreError::Write(WriteError::ShardFull), true);
        }
    }
}

/// Whether a handler has refused its call as too large.
pub(crate) fn is_too_large(reply: &labrpc::Result<Vec<u8>>) -> bool {
    matches!(reply, Err(RpcError::Encode(EncodeError::TooLarge { .. })))
}

/// The node of the clerks, which ends the calls of abandoned jobs.
struct Cancelling(Node);

impl Spawn for Cancelling {
    fn spawn(&self, name: String, work: Box<dyn FnOnce() + Send>) {
        self.0.spawn(name, work);
    }

    fn shield(&self, call: &mut dyn FnMut()) {
        let is_abandoned =
            RUNNING.with_borrow(|job| job.as_ref().is_some_and(|job| job.0.lock().is_abandoned));
        if is_abandoned && !thread::panicking() {
            // Unlike `panic!`, this does not run the panic hook, which would end the server.
            resume_unwind(Box::new(()));
        }
        call();
    }
}

/// Connects clerks to the servers.
#[derive(Clone)]
pub(crate) struct Connector {
    network: Arc<Network>,
    node: Arc<dyn Spawn>,
    pub(crate) adapter: Adapter,
    layout: Layout,
    /// The number of this server.
    me: usize,
}

impl Connector {
    pub(crate) fn new(
        network: Arc<Network>,
        node: Node,
        adapter: Adapter,
        layout: Layout,
        me: usize,
    ) -> Connector {
        Connector { network, node: Arc::new(Cancelling(node)), adapter, layout, me }
    }

    /// New clients for all servers, beginning with this one.
    pub(crate) fn servers(&self) -> Servers {
        let names = (self.me..self.layout.servers().end).chain(0..self.me).map(|server| server.to_string());
        let clients = names.map(|to| self.network.client("clerk", &to, Arc::clone(&self.node)));
        let clients: Vec<Client> = clients.inspect(|client| self.network.enable(client, true)).collect();
        Servers { layout: self.layout.clone(), clients }
    }

    pub(crate) fn clerk(&self) -> Box<dyn Clerk> {
        (self.adapter.clerk)(&self.servers())
    }
}

/// A clerk that serves one job after the other. Each clerk stays in the service's table of clients for ever,
/// so it is replaced only after a job was abandoned in it.
pub(crate) struct SharedClerk {
    connector: Connector,
    idle: Option<(Box<dyn Clerk>, Arc<Links>)>,
}

impl SharedClerk {
    pub(crate) fn new(connector: Connector) -> SharedClerk {
        SharedClerk { connector, idle: None }
    }

    /// Runs one operation of the clerk. `if_abandoned` says what it means to stop the job from now on. Blocks
    /// until the operation is done or the job is abandoned.
    pub(crate) fn run<T>(
        &mut self,
        job: &Arc<Job>,
        if_abandoned: StoreError,
        operation: impl FnOnce(&mut dyn Clerk) -> T,
    ) -> Result<T, StoreError> {
        job.waits(if_abandoned)?;
        let new_links =
            || Links { network: Arc::clone(&self.connector.network), servers: self.connector.servers() };
        let (clerk, links) = self.idle.take().unzip();
        let links = links.unwrap_or_else(|| Arc::new(new_links()));
        {
            // A clerk may call from threads of its own. These do not unwind, but their links are cut.
            let mut state = job.0.lock();
            if state.is_abandoned {
                self.idle = clerk.zip(Some(links));
                return Err(state.failure);
            }
            state.links = Some(Arc::clone(&links));
        }
        RUNNING.set(Some(Arc::clone(job)));
        let done = catch_unwind(AssertUnwindSafe(|| {
            let mut clerk = clerk.unwrap_or_else(|| (self.connector.adapter.clerk)(&links.servers));
            (operation(&mut *clerk), clerk)
        }));
        RUNNING.set(None);
        let mut state = job.0.lock();
        state.links = None;
        let (result, clerk) = done.map_err(|_| state.failure)?;
        if state.is_abandoned {
            links.enable(true);
        }
        self.idle = Some((clerk, links));
        Ok(result)
    }
}
