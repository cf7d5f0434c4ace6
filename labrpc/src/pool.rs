//! [`Pool`]: the threads of one node, which run its handlers and callbacks.
//!
//! Handlers may block for any time, and must not delay each other. So the pool grows while all its threads
//! are busy, by this rule: *while jobs are queued, some thread is on its way to the queue.* A thread is
//! called when a job is added, and when a thread takes a job and leaves others in the queue, because the job
//! it took may block. While a called thread is still on its way, no other is called. So a burst of jobs does
//! not wake or start a thread for each of them.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::message::Method;

/// Starts the threads of one node, so that they belong to the node and not to the network. The node can count
/// and name them, and end them with itself.
pub trait Spawn: Send + Sync {
    /// Runs `f` on a new thread. `name` describes the thread's purpose. It is not unique, not even within the
    /// node.
    fn spawn(&self, name: String, f: Box<dyn FnOnce() + Send>);

    /// Runs `f` once, on the calling thread. During this call, the thread may hold locks of the network, or
    /// wait for them or for a reply. A harness that stops a node's threads for good, to simulate a crash,
    /// must not stop this thread before `f` returns.
    fn shield(&self, f: &mut dyn FnMut()) {
        f();
    }
}

/// Starts ordinary threads that do not belong to any node.
///
/// The network identifies a node by its [`Spawn`] (the `Arc`, not the type). Each node has its own threads.
#[derive(Clone, Copy, Debug, Default)]
pub struct Threads;

impl Spawn for Threads {
    /// # Panics
    ///
    /// Panics if the system cannot start another thread.
    fn spawn(&self, name: String, f: Box<dyn FnOnce() + Send>) {
        thread::Builder::new().name(name).spawn(f).expect("cannot start a thread");
    }
}

/// The maximum number of threads of a node for its handlers and callbacks.
pub(crate) const MAX_THREADS: usize = 4096;

/// How long a thread waits for its next job before it ends.
const IDLE_MAX: Duration = Duration::from_secs(2);

/// A running procedure, and the time of its call.
pub(crate) type Handler = (&'static Method, Instant);

/// A piece of work for a thread of the pool.
pub(crate) struct Job {
    /// The handler that the job runs, if any.
    handler: Option<Handler>,
    run: Box<dyn FnOnce() + Send>,
}

impl Job {
    pub(crate) fn new(handler: Option<Handler>, run: impl FnOnce() + Send + 'static) -> Job {
        Job { handler, run: Box::new(run) }
    }
}

/// The threads of one node.
pub(crate) struct Pool {
    spawn: Arc<dyn Spawn>,
    max_threads: usize,
    linger: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    queue: VecDeque<Job>,
    /// Sleeping threads; the last one went to sleep last. It is woken first, so that the others can end if
    /// they are not needed.
    idle: Vec<Arc<Condvar>>,
    /// The number of threads that still watch the queue before they go to sleep.
    lingering: usize,
    /// A thread was called and has not arrived at the queue yet.
    called: bool,
    /// The activity of each thread, by thread number. `None` for numbers not in use.
    threads: Vec<Option<Doing>>,
    /// The thread limit has been reported. Cleared when the queue is empty.
    reported: bool,
}

#[derive(Clone, Copy)]
enum Doing {
    /// The thread was called by starting it, and has not arrived yet.
    Coming,
    Waiting,
    Callback,
    Handler(Handler),
}

/// The thread to call after releasing the lock.
enum Call {
    Nobody,
    Sleeper(Arc<Condvar>),
    New(usize),
}

impl Pool {
    pub(crate) fn new(spawn: Arc<dyn Spawn>, max_threads: usize, linger: Duration) -> Self {
        Pool { spawn, max_threads, linger, state: Mutex::default() }
    }

    pub(crate) fn is_of(&self, spawn: &Arc<dyn Spawn>) -> bool {
        Arc::ptr_eq(&self.spawn, spawn)
    }

    /// Runs `f` inside [`Spawn::shield`] and returns its result.
    pub(crate) fn shield<T>(&self, f: impl FnOnce() -> T) -> T {
        let (mut f, mut result) = (Some(f), None);
        self.spawn.shield(&mut || result = f.take().map(|f| f()));
        result.expect("`Spawn::shield` runs what it is given")
    }

    /// Runs `job` on a thread of the node; never blocks.
    pub(crate) fn submit(self: &Arc<Self>, job: Job) {
        let mut state = self.state.lock();
        state.queue.push_back(job);
        self.call(state);
    }

    /// Calls a thread to the queue if there are jobs and none is on its way.
    fn call(self: &Arc<Self>, mut state: MutexGuard<'_, State>) {
        let call = state.whom_to_call(self.max_threads);
        drop(state);
        match call {
            Call::Nobody => (),
            Call::Sleeper(sleeper) => drop(sleeper.notify_one()),
            Call::New(number) => {
                let thread = Thread { pool: Arc::clone(self), number, wake: Arc::default() };
                self.spawn.spawn(format!("rpc-{number}"), Box::new(move || thread.run()));
            }
        }
    }
}

impl State {
    fn whom_to_call(&mut self, max_threads: usize) -> Call {
        if self.called || self.queue.is_empty() {
            return Call::Nobody;
        }
        if self.lingering > 0 {
            self.called = true;
            return Call::Nobody;
        }
        if let Some(sleeper) = self.idle.pop() {
            self.called = true;
            return Call::Sleeper(sleeper);
        }
        let number = self.threads.iter().position(Option::is_none).unwrap_or(self.threads.len());
        if number >= max_threads {
            self.report();
            return Call::Nobody;
        }
        if number == self.threads.len() {
            self.threads.push(None);
        }
        self.threads[number] = Some(Doing::Coming);
        self.called = true;
        Call::New(number)
    }

    /// Logs that calls are waiting, once each time the thread limit is reached.
    fn report(&mut self) {
        if !std::mem::replace(&mut self.reported, true) {
            log::error!("{}", self.complaint());
        }
    }

    fn complaint(&self) -> String {
        let handlers = self.threads.iter().filter_map(|doing| match doing {
            Some(Doing::Handler((method, called))) => Some((called, method)),
            _ => None,
        });
        let oldest = match handlers.min_by_key(|(called, _)| *called) {
            Some((called, method)) => format!("the oldest is in {method}, called {:?} ago", called.elapsed()),
            None => "all are in callbacks of on_reply".to_owned(),
        };
        format!("all {} threads of a node are busy, and further calls wait: {oldest}", self.threads.len())
    }
}

/// One thread of the pool.
struct Thread {
    pool: Arc<Pool>,
    number: usize,
    wake: Arc<Condvar>,
}

impl Thread {
    fn run(&self) {
        self.pool.shield(|| self.pool.state.lock().called = false);
        while let Some(job) = self.pool.shield(|| self.next_job()) {
            // Handlers are foreign code. The panic hook has already reported a panic.
            let _ = catch_unwind(AssertUnwindSafe(job.run));
        }
    }

    /// Takes the next job, or waits for one. Returns `None` if none came in time.
    fn next_job(&self) -> Option<Job> {
        let mut state = self.pool.state.lock();
        state.threads[self.number] = Some(Doing::Waiting);
        loop {
            if let Some(job) = state.queue.pop_front() {
                state.threads[self.number] = Some(job.handler.map_or(Doing::Callback, Doing::Handler));
                self.pool.call(state);
                return Some(job);
            }
            if !self.wait(&mut state) {
                return None;
            }
        }
    }

    /// Waits for a job. Returns false if none came in time.
    fn wait(&self, state: &mut MutexGuard<'_, State>) -> bool {
        state.reported = false;
        if self.pool.linger > Duration::ZERO && self.linger(state) {
            return true;
        }
        state.idle.push(Arc::clone(&self.wake));
        let deadline = Instant::now() + IDLE_MAX;
        loop {
            let late = self.wake.wait_until(state, deadline).timed_out();
            // The thread that wakes a sleeper removes it from the list.
            match state.idle.iter().position(|sleeper| Arc::ptr_eq(sleeper, &self.wake)) {
                None => break,
                Some(position) if late => {
                    state.idle.remove(position);
                    return false;
                }
                Some(_) => (),
            }
        }
        state.called = false;
        true
    }

    /// Yields the processor for up to `linger`. Returns true if a job came.
    fn linger(&self, state: &mut MutexGuard<'_, State>) -> bool {
        let start = Instant::now();
        state.lingering += 1;
        while state.queue.is_empty() && start.elapsed() < self.pool.linger {
            MutexGuard::unlocked(state, thread::yield_now);
        }
        state.lingering -= 1;
        state.called = false;
        !state.queue.is_empty()
    }
}

impl Drop for Thread {
    /// Runs when the thread has ended, or when a crashed node did not start it.
    fn drop(&mut self) {
        self.pool.shield(|| {
            let mut state = self.pool.state.lock();
            match state.threads[self.number].take() {
                // Do not call another thread instead: a crashed node would not start that one either.
                Some(Doing::Coming) => state.called = false,
                // At the thread limit, jobs that came after this thread found none have not called a thread.
                _ => self.pool.call(state),
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{self, Receiver, Sender};

    use super::*;

    const SOON: Duration = Duration::from_secs(4);

    /// For tests that depend on the time after which an idle thread ends.
    fn in_virtual_time(test: impl FnOnce() + Send + 'static) {
        labsim::Test::new(&labsim::name_of(&test)).run(|_| {
            test();
            String::new()
        });
    }

    struct Bench {
        pool: Arc<Pool>,
        started: Receiver<u32>,
        sender: Sender<u32>,
    }

    impl Bench {
        fn new(max_threads: usize) -> Self {
            let (sender, started) = mpsc::channel();
            let pool = Arc::new(Pool::new(Arc::new(Threads), max_threads, Duration::ZERO));
            Bench { pool, started, sender }
        }

        /// Submits a job that reports its start and then runs until the returned sender is dropped.
        fn submit(&self, job: u32) -> Sender<()> {
            let (end, until_end) = mpsc::channel();
            let started = self.sender.clone();
            let run = move || {
                started.send(job).unwrap();
                until_end.recv().unwrap_err();
            };
            self.pool.submit(Job::new(None, run));
            end
        }

        fn until_started(&self) -> u32 {
            self.started.recv_timeout(SOON).expect("a job starts")
        }

        fn threads(&self) -> usize {
            self.pool.state.lock().threads.iter().flatten().count()
        }

        fn until(&self, what: impl Fn(&State) -> bool) {
            let start = Instant::now();
            while !what(&self.pool.state.lock()) {
                assert!(start.elapsed() < SOON);
                thread::sleep(Duration::from_millis(1));
            }
        }
    }

    #[test]
    fn blocked_jobs_each_get_a_thread() {
        let bench = Bench::new(100);
        let jobs: Vec<_> = (0..50).map(|job| bench.submit(job)).collect();
        let mut started: Vec<_> = (0..50).map(|_| bench.until_started()).collect();
        started.sort_unstable();
        assert_eq!(started, (0..50).collect::<Vec<_>>());
        assert_eq!(bench.threads(), 50);
        drop(jobs);
    }

    #[test]
    fn the_thread_that_went_to_sleep_last_is_reused() {
        in_virtual_time(|| {
            let bench = Bench::new(100);
            let (first, second) = (bench.submit(1), bench.submit(2));
            bench.until_started();
            bench.until_started();
            drop(first);
            bench.until(|state| state.idle.len() == 1);
            drop(second);
            bench.until(|state| state.idle.len() == 2);
            let last = Arc::clone(&bench.pool.state.lock().idle[1]);
            let third = bench.submit(3);
            bench.until_started();
            assert_eq!(bench.threads(), 2);
            assert!(!bench.pool.state.lock().idle.iter().any(|sleeper| Arc::ptr_eq(sleeper, &last)));
            drop(third);
        });
    }

    #[test]
    fn at_the_cap_jobs_wait_their_turn() {
        in_virtual_time(|| {
            let bench = Bench::new(2);
            let (first, second) = (bench.submit(1), bench.submit(2));
            assert_eq!(bench.until_started() + bench.until_started(), 3);
            assert!(!bench.pool.state.lock().reported);
            let (third, fourth) = (bench.submit(3), bench.submit(4));
            assert!(bench.pool.state.lock().reported);
            assert!(bench.started.try_recv().is_err());
            drop(first);
            assert_eq!(bench.until_started(), 3);
            drop(second);
            assert_eq!(bench.until_started(), 4);
            assert_eq!(bench.threads(), 2);
            drop((third, fourth));
            bench.until(|state| state.idle.len() == 2 && !state.reported);
        });
    }

    #[test]
    fn the_complaint_names_the_oldest_handler() {
        static OLD: Method = Method::new::<u8, u8>("kv", "get");
        static NEW: Method = Method::new::<u8, u8>("kv", "put");
        let now = Instant::now();
        let handler = |method, called| Some(Doing::Handler((method, called)));
        let threads = vec![
            Some(Doing::Callback),
            handler(&NEW, now),
            handler(&OLD, now - Duration::from_secs(3)),
            Some(Doing::Waiting),
        ];
        let mut state = State { threads, ..State::default() };
        let text = state.complaint();
        assert!(text.starts_with("all 4 threads of a node are busy"), "{text}");
        assert!(text.contains("the oldest is in kv.get, called 3"), "{text}");
        state.threads.truncate(1);
        assert!(state.complaint().ends_with("all are in callbacks of on_reply"));
    }

    #[test]
    fn a_panicking_job_costs_no_thread() {
        let bench = Bench::new(1);
        bench.pool.submit(Job::new(None, || panic!("on purpose")));
        let job = bench.submit(1);
        assert_eq!(bench.until_started(), 1);
        drop(job);
    }

    #[test]
    fn idle_threads_end_and_yet_jobs_run() {
        in_virtual_time(|| {
            let bench = Bench::new(10);
            drop(bench.submit(1));
            bench.until_started();
            bench.until(|state| state.idle.len() == 1);
            bench.until(|state| state.threads.iter().all(Option::is_none));
            let job = bench.submit(2);
            assert_eq!(bench.until_started(), 2);
            drop(job);
            bench.until(|state| state.threads.iter().all(Option::is_none));
        });
    }

    /// A node that runs its threads only when the test asks for it.
    #[derive(Default)]
    struct Later {
        threads: Mutex<Vec<Box<dyn FnOnce() + Send>>>,
    }

    impl Spawn for Later {
        fn spawn(&self, _: String, f: Box<dyn FnOnce() + Send>) {
            self.threads.lock().push(f);
        }
    }

    impl Later {
        /// Runs the next thread to its end.
        fn run(&self) {
            let thread = self.threads.lock().remove(0);
            thread();
        }
    }

    fn job(f: impl FnOnce() + Send + 'static) -> Job {
        Job::new(None, f)
    }

    /// Regression test: a thread that ended cleared the flag of another thread already called, so the next
    /// job called a third one.
    #[test]
    fn a_thread_that_ends_leaves_the_call_for_another_standing() {
        let node = Arc::new(Later::default());
        let pool = Arc::new(Pool::new(node.clone(), 10, Duration::ZERO));
        let other = Arc::clone(&pool);
        pool.submit(job(move || other.submit(job(|| ()))));
        node.run();
        assert!(pool.state.lock().queue.is_empty(), "the first thread has taken both jobs");
        pool.submit(job(|| ()));
        assert_eq!(node.threads.lock().len(), 1, "the second thread is on its way");
        node.run();
        assert!(pool.state.lock().queue.is_empty());
        assert!(!pool.state.lock().called);
    }

    /// Regression test: at the thread limit, a job that arrived while the last thread was ending got no
    /// thread.
    #[test]
    fn at_the_cap_a_job_that_comes_as_a_thread_ends_gets_another() {
        let node = Arc::new(Later::default());
        let pool = Arc::new(Pool::new(node.clone(), 1, Duration::ZERO));
        pool.state.lock().threads.push(Some(Doing::Waiting));
        let thread = Thread { pool: Arc::clone(&pool), number: 0, wake: Arc::default() };
        thread.run();
        let (sender, done) = mpsc::channel();
        pool.submit(job(move || sender.send(()).unwrap()));
        assert!(node.threads.lock().is_empty(), "there is no number for another thread");
        drop(thread);
        node.run();
        assert_eq!(done.try_recv(), Ok(()));
    }

    /// A crashed node does not start threads.
    #[test]
    fn a_thread_that_is_never_started_leaves_nothing_behind() {
        struct Gone;
        impl Spawn for Gone {
            fn spawn(&self, _: String, _: Box<dyn FnOnce() + Send>) {}
        }
        let pool = Arc::new(Pool::new(Arc::new(Gone), 10, Duration::ZERO));
        pool.submit(Job::new(None, || ()));
        let state = pool.state.lock();
        assert_eq!(state.threads.iter().flatten().count(), 0);
        assert!(!state.called);
    }
}
