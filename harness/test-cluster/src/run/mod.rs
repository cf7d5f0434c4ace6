//! One run of a test: its clock, random numbers, phases, waits, and first failure.
//!
//! All waits of the harness are in this module and use condition variables. So they end as soon as the run is over: a
//! failure anywhere unwinds the test's body and its helper threads, whatever they are waiting for.
//!
//! | file | what it is |
//! |---|---|
//! | `timeline_setting`, `log_buffer`, `failure`, `attachments` | the data of a run: where files go, the last log lines, the first failure, objects attached by the test |
//! | `incarnation` | the lives of servers, and calls into them |
//! | `inspect` | reads the servers' own variables |
//! | `narration` | the lab's names for its servers and their activities |
//! | `threads` | finds the server that a thread belongs to |
//! | `active`, `panics` | turn a panic in a thread of the active run into a failure |
//! | `demand`, `margins` | waits that prepare or demand something, and the share of each limit that a run uses |
//! | `busy_machine` | decides whether delays can explain a failure in real time |
//! | `take_over` | lets another thread drive the run from one event on |
//! | `checks`, `reply_counts`, `speed`, `calls`, `task`, `tap`, `client_host`, `files` | the actions of a run: fail, measure, call servers, start helpers, watch a network, write files |

mod active;
mod attachments;
mod busy_machine;
mod calls;
mod checks;
mod client_host;
mod demand;
mod failure;
mod files;
mod incarnation;
mod inspect;
pub mod log_buffer;
mod margins;
mod narration;
mod panics;
mod reply_counts;
mod speed;
mod take_over;
mod tap;
mod task;
pub mod threads;
pub mod timeline_setting;
mod tolerated_violations;

use std::fmt;
use std::panic;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};
use rand::SeedableRng;
use rand::rngs::StdRng;
use suite_protocol::{Notes, RelaxedCheck, Warning, WarningKind};

use crate::costs::stalemates::Stalemates;
use crate::costs::storms::Storms;
use crate::costs::stuck_handlers::StuckHandlers;
use crate::events::{Consequences, EventKind, Events, Groups, Hook, Number, Promise};
use crate::name::TestName;
use crate::oracles::timing::Uneven;
use crate::oracles::{self, evidence};
use crate::rule::{Rule, Violation};
use crate::text;
pub use active::{active, set_active};
pub(crate) use attachments::Attachments;
pub use attachments::Subject;
pub use client_host::ClientHost;
pub use demand::Demand;
pub use failure::Failure;
pub use incarnation::Incarnation;
pub(crate) use incarnation::Lives;
pub use incarnation::{Busy, ServerCall, SlowCall};
use log_buffer::{Line, LogBuffer};
use margins::Shares;
pub use panics::install_hook;
pub use panics::panic_message;
pub use reply_counts::RepliesSoFar;
use reply_counts::ReplyCounts;
pub use speed::Speed;
use take_over::TakeOver;
pub(crate) use tap::Tap;
pub use task::Task;
pub use timeline_setting::TimelineSetting;

/// Time limits of a run.
#[derive(Clone, Copy)]
pub struct Limits {
    /// The limit for the whole test.
    pub test: Duration,
    /// The limit for one call of the harness into a server's code. Such a call may wait only for the server's own lock
    /// or event loop.
    pub call: Duration,
}

/// A run of one test with one seed. Clones are handles to the same run.
#[derive(Clone)]
pub struct Run {
    pub shared: Arc<Shared>,
}

pub struct Shared {
    pub name: TestName,
    pub(crate) seed: u64,
    pub started: Instant,
    /// The start in nanoseconds of the run's own clock.
    began_ns: u64,
    is_simulated: bool,
    pub limits: Limits,
    /// Whether and where files about the run are written.
    pub files: TimelineSetting,
    take_over: OnceLock<TakeOver>,
    /// The number of the body's thread. Threads with lower numbers do not belong to the run.
    pub first_thread: OnceLock<u64>,
    pub progress: Mutex<RunProgress>,
    pub phases: Mutex<Vec<Phase>>,
    pub lives: Mutex<Lives>,
    pub attached: Mutex<Attachments>,
    /// Only observers lock this field and the next three, so no thread ever waits for them in virtual time.
    pub events: Mutex<Events>,
    pub lines: Mutex<LogBuffer>,
    pub notes: Mutex<Notes>,
    pub(crate) storms: Mutex<Storms>,
    /// The rejections that leaders have got.
    stalemates: Mutex<Stalemates>,
    handlers: Mutex<StuckHandlers>,
    /// Only observers lock this field and the next.
    reply_counts: Mutex<ReplyCounts>,
    shares: Mutex<Shares>,
    /// When a fault of the test last began or ended, since the start of the run.
    last_fault_ns: AtomicU64,
    /// Wakes threads in [`Run::wait_until`] when the epoch has changed or the run is over.
    changed: Condvar,
    /// Wakes threads in [`Run::sleep`] when the run is over.
    over: Condvar,
    /// Wakes the thread that started the run when there is a failure or the body has ended.
    pub news: Condvar,
}

/// The progress of a run, for threads that wait for it.
#[derive(Default)]
pub struct RunProgress {
    /// Increases with every change that a waiting thread may be waiting for.
    epoch: u64,
    /// Whether the test has failed or ended. Then no thread waits any longer.
    pub over: bool,
    pub failure: Option<Failure>,
    pub body_ended: bool,
    /// The locations of failed checks that a busy machine can explain.
    doubtful_checks: Vec<String>,
    /// Whether the test has made a [`ClientHost`]. Only runs in real time note this.
    has_clients: bool,
    /// The server that the test last took for the leader, and its term. Only runs in real time note this.
    assumed_leader: Option<(usize, u64)>,
}

/// A phase of a test, as shown in reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phase {
    pub at: Duration,
    pub title: String,
}

/// The payload for unwinding a harness thread when the run is over. It does not mean a failure.
pub struct Over;

impl Run {
    pub fn new(name: TestName, seed: u64, limits: Limits, files: TimelineSetting) -> Run {
        let shared = Shared {
            name,
            seed,
            started: Instant::now(),
            began_ns: labsim::now().as_nanos() as u64,
            is_simulated: labsim::is_simulated(),
            limits,
            files,
            take_over: OnceLock::new(),
            first_thread: OnceLock::new(),
            progress: Mutex::default(),
            phases: Mutex::default(),
            lives: Mutex::default(),
            attached: Mutex::default(),
            events: Mutex::default(),
            lines: Mutex::default(),
            notes: Mutex::default(),
            storms: Mutex::default(),
            stalemates: Mutex::default(),
            handlers: Mutex::default(),
            reply_counts: Mutex::default(),
            shares: Mutex::default(),
            last_fault_ns: AtomicU64::new(0),
            changed: Condvar::new(),
            over: Condvar::new(),
            news: Condvar::new(),
        };
        Run { shared: Arc::new(shared) }
    }

    /// The seed from which all randomness of the run is drawn.
    pub fn seed(&self) -> u64 {
        self.shared.seed
    }

    /// A separate random stream for each `purpose`. It depends only on the seed and the purpose.
    pub fn rng(&self, purpose: &str) -> StdRng {
        // This is the FNV-1a hash. Any fixed hash would do, as long as it is the same on all platforms.
        let mixed = purpose.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
        });
        StdRng::seed_from_u64(self.shared.seed ^ mixed)
    }

    /// Reads or changes the run's [`RunProgress`]. A crash does not stop a server's thread while it does so.
    pub fn progress<T>(&self, f: impl FnOnce(&mut RunProgress) -> T) -> T {
        labsim::no_preempt(|| f(&mut self.shared.progress.lock()))
    }

    /// Like [`progress`](Run::progress), for the lives of the servers and the calls into them.
    pub fn lives<T>(&self, f: impl FnOnce(&mut Lives) -> T) -> T {
        labsim::no_preempt(|| f(&mut self.shared.lives.lock()))
    }

    /// Like [`progress`](Run::progress), for the objects that the test has attached to the run.
    pub fn attached<T>(&self, f: impl FnOnce(&mut Attachments) -> T) -> T {
        labsim::no_preempt(|| f(&mut self.shared.attached.lock()))
    }

    /// Time since the run began, by the run's own clock. It is the same for the threads of all servers.
    pub fn elapsed(&self) -> Duration {
        labsim::now().saturating_sub(Duration::from_nanos(self.shared.began_ns))
    }

    /// Begins a phase of the test. Reports show its title, such as "cut the leader off".
    pub fn phase(&self, title: impl Into<String>) {
        self.begin_phase(Phase { at: self.elapsed(), title: title.into() });
    }

    fn begin_phase(&self, phase: Phase) {
        log::info!(target: "labtest::run", "phase: {}", phase.title);
        let title = phase.title.clone();
        self.note(|events, at| events.beside(at, EventKind::Phase { title }));
        labsim::no_preempt(|| self.shared.phases.lock().push(phase));
    }

    /// Records that a client of the service begins an operation. `value` is the value to put or append. Returns the
    /// number of the operation, for [`client_told`](Run::client_told).
    pub fn client_asks(&self, client: &str, op: &'static str, key: &str, value: Option<&str>) -> u64 {
        let whole = (key, value);
        let (client, key, value) = (client.to_string(), text::shorten(key), value.map(text::shorten));
        let mut operation = 0;
        self.note(|events, at| {
            operation = events.next();
            if let Some(transcript) = &mut events.transcript {
                transcript.asked(operation, whole.0, whole.1);
            }
            events.beside(at, EventKind::Call { id: operation, client, op, key, value })
        });
        operation
    }

    /// Records that an operation has returned. `value` is the value that was read, if it was a read.
    pub fn client_told(&self, operation: u64, value: Option<&str>) {
        let value = value.map(text::shorten);
        self.note(|events, at| events.beside(at, EventKind::Return { id: operation, value }));
    }

    /// Records the outcome of an operation that has returned. `outcome` is called only if the run keeps a
    /// [`Transcript`](crate::events::Transcript).
    pub fn client_got(&self, operation: u64, outcome: &dyn Fn() -> Option<crate::events::Outcome>) {
        labsim::observe(|| {
            if let Some(transcript) = &mut self.shared.events.lock().transcript {
                transcript.returned(operation, outcome());
            }
        });
    }

    /// Warns of something suspicious that is not a failure. `cargo test`, `cargo lab` and the grader show it.
    pub fn warn(&self, message: impl fmt::Display) {
        self.add_warning(WarningKind::Suspicious, &message);
    }

    /// [Warns](Run::warn) if `is_wrong`.
    pub fn warn_if(&self, is_wrong: bool, message: impl fmt::Display) {
        if is_wrong {
            self.warn(message);
        }
    }

    /// Warns that the test's precondition was not met in this run, and `why`. The run still passes,
    /// because some correct designs never meet the precondition.
    pub fn not_exercised(&self, why: impl fmt::Display) {
        self.add_warning(WarningKind::NotExercised, &why);
    }

    /// Notes that the test checks nothing here, and `why`. The caller then returns from the test. Under `cargo test`,
    /// that is too late to ignore the test, so it does not pass. Prefer `labtest::needs_virtual_time`.
    pub fn skipped(&self, why: impl fmt::Display) {
        self.add_warning(WarningKind::Skipped, &why);
    }

    /// Notes that the check of `rule` is off in this run, or less strict than usual. `cargo test`, `cargo lab` and the
    /// grader show it once: "the rule RULE was not fully checked: WHY". So `why` must not name a server, a term or a
    /// time.
    pub fn check_relaxed(&self, rule: &Rule, why: impl fmt::Display) {
        labsim::observe(|| {
            let check = RelaxedCheck { rule: rule.id.to_owned(), why: why.to_string() };
            self.shared.notes.lock().relax(check);
        });
    }

    fn add_warning(&self, kind: WarningKind, text: &dyn fmt::Display) {
        labsim::observe(|| {
            let text = text.to_string();
            // The printed line shows when it happened, among the log lines.
            labsim::eprint(&(Warning::line(self.shared.name.short(), &text) + "\n"));
            self.shared.notes.lock().warn(kind, &text);
        });
    }

    /// Declares that many clerks share the machine with this name. Together they may make RPCs at any rate.
    pub fn note_crowd(&self, machine: &str) {
        labsim::observe(|| self.shared.storms.lock().set_crowd(machine));
    }

    /// Reads the event stream, as an observer.
    pub fn events<T>(&self, look: impl FnOnce(&Events) -> T) -> T {
        labsim::observe(|| look(&self.shared.events.lock()))
    }

    /// Calls `hook` with each promise that a server makes by a reply, and with the encoded request. The call comes
    /// before the reply is sent, on the thread that replies, with no lock of the harness held. The hook may do
    /// whatever an observer may do.
    pub(crate) fn on_promise(&self, hook: impl Fn(&Promise, &[u8]) + Send + Sync + 'static) {
        labsim::observe(|| self.shared.events.lock().hook(Arc::new(hook)));
    }

    /// From now on, lets the oracles judge the events of a cluster of `servers` servers, each of its groups separately.
    pub fn judge_events(&self, servers: usize, uneven: Uneven) {
        labsim::observe(|| {
            let run = Arc::downgrade(&self.shared);
            let warnings = oracles::Warnings::new(move |warned| {
                let Some(shared) = run.upgrade() else { return };
                match warned {
                    oracles::Warned::Relaxed(rule, why) => Run { shared }.check_relaxed(rule, why),
                    oracles::Warned::Habit(warning) => Run { shared }.warn(warning),
                }
            });
            let run = Arc::downgrade(&self.shared);
            let tolerance = oracles::Tolerance::new(oracles::DisabledRules::here(), move |violation| {
                run.upgrade().is_some_and(|shared| Run { shared }.tolerates(violation))
            });
            let mut events = self.shared.events.lock();
            let watcher = oracles::watcher(&groups_of(&events, servers), uneven, warnings, tolerance);
            events.judge(servers, watcher);
        });
    }

    /// Records an event. If an oracle detects a violation, the run fails. Returns the promise that the event contains,
    /// with the hook to call, if a hook is set.
    pub fn note(
        &self,
        record: impl FnOnce(&mut Events, Duration) -> Consequences,
    ) -> Option<(Promise, Hook)> {
        self.note_with(&[], record)
    }

    /// Like [`note`](Run::note), for a step of a call with these encoded arguments.
    fn note_with(
        &self,
        args: &[u8],
        record: impl FnOnce(&mut Events, Duration) -> Consequences,
    ) -> Option<(Promise, Hook)> {
        let (number, violation, promise) = labsim::observe(|| {
            let at = self.elapsed();
            let mut events = self.shared.events.lock();
            let number = events.next();
            let Consequences { violation, promise } = record(&mut events, at);
            self.note_if_fault(events.get(number));
            self.watch_costs(&events, number, args);
            (number, violation.or_else(|| self.doom(&events, number)), promise)
        });
        if let Some(violation) = violation {
            self.object(*violation);
        }
        self.hand_over_after(number);
        promise
    }

    /// Warns of handlers that will never return. Call it at the end of the test, while the servers still live.
    pub fn warn_of_stuck_handlers(&self) {
        labsim::observe(|| {
            let warnings = self.shared.handlers.lock().warnings();
            warnings.iter().for_each(|warning| self.warn(warning));
        });
    }

    /// The failure of a run whose servers call each other without end, if event `number` shows that. It is counted, so
    /// that the run ends at the same event on every machine.
    fn doom(&self, events: &Events, number: Number) -> Option<Box<Violation>> {
        let stalemate = self.shared.stalemates.lock().see(events.get(number)?);
        match stalemate.filter(|_| !oracles::DisabledRules::here().all()) {
            Some(stalemate) => self.first_tolerated_as_failure().or(Some(Box::new(stalemate))),
            None => self.tolerated_in_long_storm(number),
        }
    }

    /// Keeps track of running handlers, and warns if this event completes a storm.
    fn watch_costs(&self, events: &Events, number: Number, args: &[u8]) {
        let Some(event) = events.get(number) else { return };
        self.shared.handlers.lock().see(event);
        let warning = self.shared.storms.lock().see(event, args, events);
        if let Some(warning) = warning.filter(|_| !oracles::DisabledRules::here().all()) {
            self.warn(warning);
        }
    }

    /// Locks a part of [`Shared`] when the run is over. Returns `None` if its holder was stopped for good. In virtual
    /// time that is true of every holder. In real time threads still run, so this waits for up to a second.
    pub fn lock_after_end<'a, T>(&self, part: &'a Mutex<T>) -> Option<MutexGuard<'a, T>> {
        if self.shared.is_simulated { part.try_lock() } else { part.try_lock_for(Duration::from_secs(1)) }
    }

    /// The summary of a run that passed: `3 peers, 84 RPCs, 9,120 bytes, index 3`.
    pub fn summary(&self) -> String {
        self.attached(|attached| attached.summary.join(", "))
    }

    /// The warnings and measurements of a run that is over, and the diagnosis of its failure.
    pub fn notes(&self) -> Notes {
        let notes = self.lock_after_end(&self.shared.notes).map(|notes| notes.clone()).unwrap_or_default();
        let progress = self.lock_after_end(&self.shared.progress);
        let diagnosis = progress.and_then(|progress| progress.failure.as_ref()?.diagnosis);
        Notes { diagnosis: diagnosis.map(str::to_owned), ..notes }
    }

    /// Keeps a log line. Only an observer may call this.
    pub fn keep_line(&self, line: impl FnOnce(Number, Duration) -> Line) {
        // The events may be locked by this very thread: code under test may log while the recorder decodes one of its
        // messages.
        let before = self.shared.events.try_lock().map(|events| events.next());
        let before = before.unwrap_or_else(|| self.shared.lines.lock().last());
        let line = line(before, self.elapsed());
        self.shared.lines.lock().push(line);
    }

    /// How many servers have ever been started; 0 while another thread is using the event stream.
    pub fn servers_seen(&self) -> usize {
        self.shared.events.try_lock().map_or(0, |events| events.servers())
    }

    /// Fails the run because a rule was broken. It is called by threads other than the test's own.
    pub fn object(&self, violation: Violation) {
        let failure = Failure::new(violation, self.elapsed());
        if let Some(later) = self.record(failure) {
            log::warn!(target: "labtest::run", "a rule was broken after the end: {later}");
        }
    }

    /// The number of rounds of a loop. No run shortens it, but the tests of courses may call this.
    pub fn rounds(&self, rounds: u32) -> u32 {
        rounds
    }

    /// Waits for `duration`. Like every wait here, it unwinds when the run is over.
    pub fn sleep(&self, duration: Duration) {
        let deadline = Instant::now() + duration;
        let mut progress = self.shared.progress.lock();
        loop {
            if progress.over {
                drop(progress);
                unwind();
            }
            if self.wait_for(&self.shared.over, &mut progress, deadline) {
                return;
            }
        }
    }

    /// Waits until `ready` returns a value, for at most `limit`. `ready` is called again after each
    /// [`notify`](Run::notify). Returns `None` when the time is up.
    pub fn wait_until<T>(&self, limit: Duration, mut ready: impl FnMut() -> Option<T>) -> Option<T> {
        let mut answer = None;
        self.wait_until_true(limit, &mut || {
            answer = ready();
            answer.is_some()
        });
        answer
    }

    /// This is not generic, so that no suite compiles it.
    fn wait_until_true(&self, limit: Duration, is_ready: &mut dyn FnMut() -> bool) {
        let deadline = Instant::now() + limit;
        loop {
            // Read the epoch before calling `is_ready`, so that a change in between is not missed.
            let seen = {
                let progress = self.shared.progress.lock();
                if progress.over {
                    drop(progress);
                    unwind();
                }
                progress.epoch
            };
            if is_ready() {
                return;
            }
            let mut progress = self.shared.progress.lock();
            while progress.epoch == seen && !progress.over {
                if self.wait_for(&self.shared.changed, &mut progress, deadline) {
                    return;
                }
            }
            if Instant::now() >= deadline {
                return;
            }
        }
    }

    /// Waits for a signal. Returns whether the deadline came first. If the test was taken over, its threads wait here
    /// until the run is over.
    fn wait_for(
        &self,
        signal: &Condvar,
        progress: &mut MutexGuard<'_, RunProgress>,
        deadline: Instant,
    ) -> bool {
        let is_late = signal.wait_until(progress, deadline).timed_out();
        if !self.is_replaced() {
            return is_late;
        }
        self.shared.over.wait_while(progress, |progress| !progress.over);
        false
    }

    /// Tells threads in [`wait_until`](Run::wait_until) that something they check may have changed.
    pub fn notify(&self) {
        self.progress(|progress| progress.epoch += 1);
        self.shared.changed.notify_all();
    }

    /// Unwinds the calling thread if the run is over. It is for loops that do not wait.
    pub fn check_on(&self) {
        if self.progress(|progress| progress.over) {
            unwind();
        }
    }

    /// Adds a subject to the run's reports. The run shuts it down at its end.
    pub fn attach(&self, subject: Arc<dyn Subject>) {
        self.attached(|attached| attached.subjects.push(subject));
    }

    /// Calls `judge` when the run is over, whether or not it passed. Its work takes none of the run's time. If it
    /// returns an error, the run fails, or the error is added to the report of the failure.
    ///
    /// By then the run's threads have been stopped for good, wherever they were. So `judge` may only take locks that
    /// those threads took within [`labsim::observe`] or [`labsim::no_preempt`].
    pub fn judge_afterwards(&self, judge: impl FnOnce() -> Result<(), Violation> + Send + 'static) {
        self.add_judge(Box::new(judge));
    }

    /// This is not generic, so that `failure-report` [compiles no lock](crate::out_of_line).
    #[inline(never)]
    fn add_judge(&self, judge: attachments::Judge) {
        self.attached(|attached| attached.judges.push(judge));
    }

    /// Leaves evidence for the review that a grader may ask for ([`is_reviewed`](suite_protocol::Order::is_reviewed)).
    /// Call it only once.
    pub fn leave_evidence(&self, evidence: Vec<u8>) {
        self.attached(|attached| attached.evidence = evidence);
    }

    /// The evidence that the run leaves for its review. Call it when the run is over.
    pub fn evidence(&self) -> Vec<u8> {
        let of_suite = self.attached(|attached| std::mem::take(&mut attached.evidence));
        self.events(|events| {
            let groups = groups_of(events, events.judged_servers().unwrap_or(0));
            evidence::encode(&groups, events.kept(), &self.shared.notes.lock().tolerated, &of_suite)
        })
    }

    /// Makes `failure` the failure of the run. If the run already has one or is over, returns `failure` instead.
    pub fn record(&self, failure: Failure) -> Option<Failure> {
        self.progress(|progress| {
            if progress.over {
                return Some(failure);
            }
            progress.failure = Some(failure);
            self.end(progress);
            None
        })
    }

    /// Ends the run, and with it every wait.
    pub fn end(&self, progress: &mut RunProgress) {
        progress.over = true;
        labsim::observe(|| self.shared.events.lock().close());
        self.shared.changed.notify_all();
        self.shared.over.notify_all();
        self.shared.news.notify_all();
    }
}

/// The groups of the run's cluster if it has `servers` servers, and otherwise a single group of that size.
fn groups_of(events: &Events, servers: usize) -> Groups {
    let known = events.groups().filter(|groups| groups.servers() == servers);
    known.cloned().unwrap_or_else(|| Groups::single(servers))
}

pub(crate) fn unwind() -> ! {
    panic::resume_unwind(Box::new(Over))
}
