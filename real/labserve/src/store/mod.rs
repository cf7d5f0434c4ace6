//! [`Store`]: executes the commands of all clients with a pool of the student's clerks.

mod admission;
pub(crate) mod capacity;

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::thread::{self, Thread};
use std::time::Duration;

use labnode::Persister;
use parking_lot::{Mutex, MutexGuard};

use crate::adapter::{Clerk, WriteError};
use crate::job::{Connector, Job, SharedClerk, StoreError};
use crate::layout::Lab;
use crate::limits::Limits;
use crate::peers::Peers;
use crate::threads::spawn;
use admission::{Admission, PAUSE};
use capacity::{LEASE_BYTES, stored_bytes};

/// Maximum length of a key and its value together: Raft's limit for a command is 1 MiB, and the service adds
/// its own fields.
pub(crate) const MAX_WRITE_BYTES: usize = 1_048_000;
/// The most bytes that a write adds to the store beyond its key and value.
const OVERHEAD_BYTES: usize = 128;
/// A shard moves in one command of Raft, so none of its values is longer.
const MAX_SHARD_BYTES: usize = 1 << 20;
const _: () = assert!(MAX_WRITE_BYTES + OVERHEAD_BYTES <= LEASE_BYTES);

/// A command for the store. The labs' store does not distinguish an empty value from a missing key.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Command {
    Get(String),
    Length(String),
    Exists(Vec<String>),
    Set(String, String),
    Append(String, String),
    Delete(Vec<String>),
}

impl Command {
    /// The length of its keys and value.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Command::Get(key) | Command::Length(key) => key.len(),
            Command::Exists(keys) | Command::Delete(keys) => keys.iter().map(String::len).sum(),
            Command::Set(key, value) | Command::Append(key, value) => key.len() + value.len(),
        }
    }

    fn is_within_limits(&self, lab: Lab) -> bool {
        match self {
            Command::Get(key) | Command::Length(key) => lab.allows(key.len(), 0),
            Command::Exists(keys) | Command::Delete(keys) => keys.iter().all(|key| lab.allows(key.len(), 0)),
            Command::Set(key, value) | Command::Append(key, value) => lab.allows(key.len(), value.len()),
        }
    }
}

pub(crate) enum Answer {
    Done,
    Value(String),
    Number(usize),
}

type Task = (Command, Arc<Job>, Box<dyn FnOnce(Result<Answer, StoreError>) + Send>);

pub(crate) struct Store {
    peers: Arc<Peers>,
    persister: Persister,
    connector: Connector,
    admission: Admission,
    max_clerks: usize,
    pool: Mutex<Pool>,
}

#[derive(Default)]
struct Pool {
    tasks: VecDeque<Task>,
    /// The thread that worked last is used first, so that few clerks enter the service's table of clients.
    idle: Vec<Thread>,
    threads: usize,
    /// Whether a thread was woken or started, and has not yet looked for a task. Until it has, no other is woken,
    /// because threads that finish meanwhile take tasks too.
    is_waking: bool,
}

impl Store {
    pub(crate) fn start(
        peers: Arc<Peers>,
        persister: Persister,
        connector: Connector,
        limits: Limits,
    ) -> io::Result<Arc<Store>> {
        // The student's code limits each shard, so a sharded store is never full as a whole.
        let leaders = (!connector.adapter.lab.is_sharded()).then(|| connector.servers().clients);
        let admission = Admission::new(leaders, limits.buffer_bytes / 2);
        let pool = Pool { threads: 1, is_waking: true, ..Pool::default() }.into();
        let store =
            Arc::new(Store { peers, persister, connector, admission, max_clerks: limits.clerks, pool });
        store.add_thread()?;
        Ok(store)
    }

    /// Starts a command, and calls `done` with its result, unless it is abandoned first. Does not block.
    pub(crate) fn submit(
        self: &Arc<Self>,
        command: Command,
        job: Arc<Job>,
        done: impl FnOnce(Result<Answer, StoreError>) + Send + 'static,
    ) {
        let mut pool = self.pool.lock();
        pool.tasks.push_back((command, job, Box::new(done)));
        self.wake_thread(pool);
    }

    /// The time that a slow disk adds to a command: the sync in progress, a mark and its own sync. It has a limit,
    /// because a sync may never end.
    pub(crate) fn disk_time(&self) -> Duration {
        3 * self.peers.disk.slow_sync().unwrap_or_default().min(Duration::from_secs(3))
    }

    /// Wakes or starts a thread if tasks are waiting, unless one is waking up already.
    fn wake_thread(self: &Arc<Self>, mut pool: MutexGuard<'_, Pool>) {
        if pool.is_waking || pool.tasks.is_empty() {
            return;
        }
        if let Some(thread) = pool.idle.pop() {
            pool.is_waking = true;
            drop(pool);
            thread.unpark();
        } else if pool.threads < self.max_clerks && self.add_thread().is_ok() {
            // If the system refuses a thread, the task waits for one of the others.
            (pool.is_waking, pool.threads) = (true, pool.threads + 1);
        }
    }

    /// Drops the command of a job if it still waits for a clerk. Returns whether it did.
    pub(crate) fn withdraw(&self, job: &Arc<Job>) -> bool {
        let tasks = &mut self.pool.lock().tasks;
        let place = tasks.iter().position(|(_, other, _)| Arc::ptr_eq(job, other));
        place.and_then(|place| tasks.remove(place)).is_some()
    }

    /// Stops a job, and returns what that means for its client.
    pub(crate) fn abandon(&self, job: &Arc<Job>) -> StoreError {
        self.withdraw(job);
        match job.abandon() {
            StoreError::Late if self.lacks_majority() => StoreError::NoMajority,
            failure => failure,
        }
    }

    /// Whether no command can succeed now. In a sharded store, the key may belong to another group than this server.
    fn lacks_majority(&self) -> bool {
        !self.lab().is_sharded() && !self.peers.reaches_majority()
    }

    fn lab(&self) -> Lab {
        self.connector.adapter.lab
    }

    fn add_thread(self: &Arc<Self>) -> io::Result<()> {
        let store = Arc::clone(self);
        spawn("clerk", move || store.work()).map(drop)
    }

    fn work(self: &Arc<Self>) {
        let (mut clerk, me) = (SharedClerk::new(self.connector.clone()), thread::current());
        loop {
            let mut pool = self.pool.lock();
            pool.is_waking = false;
            let mut task = self.next_task(pool, &me);
            while let Some((command, job, done)) = task {
                let result = Execution { store: self, clerk: &mut clerk, job: &job }.run(command);
                self.peers.disk.wait(self.peers.committed());
                // Becomes idle before it answers, so that the client's next command finds this clerk.
                task = self.next_task(self.pool.lock(), &me);
                done(result);
            }
            // The student's code may use `park` too, so a wake-up alone means nothing.
            thread::park();
            while self.pool.lock().idle.iter().any(|idle| idle.id() == me.id()) {
                thread::park();
            }
        }
    }

    /// Takes a task, or adds the thread to the idle ones.
    fn next_task(self: &Arc<Self>, mut pool: MutexGuard<'_, Pool>, me: &Thread) -> Option<Task> {
        let task = pool.tasks.pop_front();
        if task.is_none() {
            pool.idle.push(me.clone());
        }
        self.wake_thread(pool);
        task
    }
}

/// One command, as operations of a clerk.
struct Execution<'a> {
    store: &'a Store,
    clerk: &'a mut SharedClerk,
    job: &'a Arc<Job>,
}

impl Execution<'_> {
    fn run(&mut self, command: Command) -> Result<Answer, StoreError> {
        if !command.is_within_limits(self.store.lab()) {
            return Err(StoreError::Write(WriteError::TooLong));
        }
        // Without a majority nothing is sent, so that the client can be told that nothing was executed.
        while self.store.lacks_majority() {
            self.job.waits(StoreError::NoMajority)?;
            thread::sleep(PAUSE);
        }
        match command {
            Command::Get(key) => self.get(&key).map(Answer::Value),
            Command::Length(key) => self.length(&key),
            Command::Exists(keys) => self.count(&keys, |this, key| Ok(!this.get(key)?.is_empty())),
            Command::Delete(keys) => self.count(&keys, Self::delete),
            Command::Set(key, value) if value.is_empty() => self.delete(&key).map(|_| Answer::Done),
            Command::Set(key, value) => {
                self.write(key.len() + value.len(), |clerk| clerk.put(&key, &value)).map(|()| Answer::Done)
            }
            Command::Append(key, value) => {
                self.write(key.len() + value.len(), |clerk| clerk.append(&key, &value))?;
                self.length(&key)
            }
        }
    }

    fn count(
        &mut self,
        keys: &[String],
        counts: impl Fn(&mut Self, &str) -> Result<bool, StoreError>,
    ) -> Result<Answer, StoreError> {
        let mut count = 0;
        for key in keys {
            count += usize::from(counts(self, key)?);
            self.job.note_progress();
        }
        Ok(Answer::Number(count))
    }

    fn get(&mut self, key: &str) -> Result<String, StoreError> {
        // One value can be as long as its shard, or as the whole store.
        let is_sharded = self.store.lab().is_sharded();
        let longest = if is_sharded { MAX_SHARD_BYTES } else { stored_bytes(&self.store.persister) };
        let _permit = self.store.admission.read(self.job, key.len() + longest)?;
        self.clerk.run(self.job, StoreError::Late, |clerk| clerk.get(key))
    }

    fn length(&mut self, key: &str) -> Result<Answer, StoreError> {
        self.get(key).map(|value| Answer::Number(value.len()))
    }

    fn write(
        &mut self,
        bytes: usize,
        write: impl FnOnce(&mut dyn Clerk) -> Result<(), WriteError>,
    ) -> Result<(), StoreError> {
        let _permit = self.store.admission.write(self.job, bytes + OVERHEAD_BYTES)?;
        self.clerk.run(self.job, StoreError::Unknown, write)?.map_err(StoreError::Write)
    }

    /// Returns whether the key had a value. A missing key is not written, because that would add it to the
    /// store. So a deletion never needs room.
    fn delete(&mut self, key: &str) -> Result<bool, StoreError> {
        let exists = !self.get(key)?.is_empty();
        if exists {
            let _permit = self.store.admission.read(self.job, key.len())?;
            self.clerk
                .run(self.job, StoreError::Unknown, |clerk| clerk.put(key, ""))?
                .map_err(StoreError::Write)?;
        }
        Ok(exists)
    }
}
