//! [`Clerks`]: records and supervises the operations of all clerks, and reports those that wait.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::panic::Location;
use std::sync::Arc;
use std::thread;

use labrpc::Client;
use parking_lot::Mutex;
use rand::seq::SliceRandom;
use test_cluster::wording::clerk_name;
use test_runner::events::Endpoint;
use test_runner::{Node, Rule, Run, Subject, TestName, count, observe, rules, seconds, servers, thousands};

use crate::deferred::Deferred;
use crate::history::{ClerkHistory, ClerkLog, ClerkResult, Recordable};
use crate::hosts::{Host, Hosts};
use crate::network::SharedNetwork;
use crate::recent_calls::RecentCalls;
use crate::testbed::Testbed;
use crate::watchdog::{PATIENCE, PendingOperation, Watchdog};
use crate::wording::call_text;

/// Number of waiting clerks that a report names.
const CLERKS_NAMED: usize = 5;

/// The clerks of a service whose answers must fit the model `M`.
pub struct Clerks<M: Recordable> {
    pub(crate) run: Run,
    pub(crate) network: SharedNetwork,
    hosts: Arc<Hosts>,
    history: Arc<ClerkHistory<M>>,
    calls: Arc<RecentCalls<usize>>,
    watchdog: Watchdog,
    /// Only observers lock this field and the next.
    operations: Mutex<Operations<M::Input>>,
    /// The clerks that are in their `Clerk::new`, and reach all servers.
    being_made: Arc<Mutex<BTreeSet<usize>>>,
}

struct Operations<I> {
    /// The operations that have not returned, by clerk.
    waiting: BTreeMap<usize, (I, PendingOperation)>,
    /// Number of operations that have returned.
    done: u64,
}

/// Records and supervises the operations of one clerk. When it is dropped, the clerk's connections close.
pub struct Clerk<M: Recordable> {
    host: Host,
    log: ClerkLog<M>,
    clerks: Arc<Clerks<M>>,
}

impl<M: Recordable> Clerks<M> {
    /// Supervises clerks from now on. Their history is checked when the run is over. `name` is the test's.
    pub fn new<N: Node>(testbed: &Testbed<N>, name: TestName) -> Arc<Clerks<M>> {
        let run: &Run = testbed;
        let clerks = Arc::new(Clerks {
            run: run.clone(),
            network: SharedNetwork::of(testbed.cluster()),
            hosts: testbed.hosts().clone(),
            history: ClerkHistory::new(testbed, name),
            calls: RecentCalls::watch(run, testbed.network(), |caller, _| caller.clerk()),
            watchdog: Watchdog::start(run),
            operations: Mutex::new(Operations { waiting: BTreeMap::new(), done: 0 }),
            being_made: Arc::default(),
        });
        run.attach(clerks.clone());
        clerks
    }

    /// Adds the clerk that runs on this machine.
    pub fn clerk(self: &Arc<Self>, host: Host) -> Clerk<M> {
        Clerk { log: self.history.log(host.number()), host, clerks: self.clone() }
    }

    /// Whether a message is from or for a clerk that is in its `Clerk::new`, and reaches all servers. Any other clerk
    /// may never get further, so its messages stand for those of its operation.
    pub(crate) fn is_of_new(&self, message: &labrpc::Envelope<'_>) -> bool {
        observe(|| {
            let being_made = self.being_made.lock();
            let is_being_made =
                |end| Endpoint::of(end).clerk().is_some_and(|clerk| being_made.contains(&clerk));
            !being_made.is_empty() && (is_being_made(message.from) || is_being_made(message.to))
        })
    }

    /// How many times a clerk has switched to another server.
    pub fn server_switches(&self) -> u64 {
        self.calls.switches()
    }

    /// The outcome of the last calls of the clerk that has waited longest, as the end of a sentence. Empty if
    /// they show nothing.
    pub fn why_unanswered(&self) -> String {
        let longest = observe(|| self.waiting().first().map(|(clerk, ..)| *clerk));
        longest.map_or_else(String::new, |clerk| self.why_waiting(clerk))
    }

    fn why_waiting(&self, clerk: usize) -> String {
        let why = observe(|| self.calls.why_unanswered(clerk, &clerk_name(clerk)));
        why.map_or_else(String::new, |why| format!(": {why}"))
    }

    /// The waiting clerks with their operations, beginning with the longest wait. Call it as an observer.
    fn waiting(&self) -> Vec<(usize, String, PendingOperation)> {
        let operations = self.operations.lock();
        let describe = |(&clerk, (input, pending)): (_, &(_, PendingOperation))| {
            (clerk, call_text::<M>(input), *pending)
        };
        let mut waiting: Vec<_> = operations.waiting.iter().map(describe).collect();
        waiting.sort_by_key(|(.., pending)| pending.since);
        waiting
    }

    /// The servers that a clerk is cut off from. An open link proves nothing, because a server may be down or a test
    /// may drop its messages.
    fn cut_links(&self, clerk: usize) -> String {
        match &self.hosts.cut_off_from(clerk)[..] {
            [] => String::new(),
            cut if cut.len() == self.hosts.servers() => "; it reaches no server".to_owned(),
            cut => format!("; it is cut off from {}", servers(cut)),
        }
    }

    fn overdue(&self, clerk: usize, input: &M::Input, pending: PendingOperation) -> String {
        let (operation, name) = (call_text::<M>(input), clerk_name(clerk));
        let why = self.why_waiting(clerk);
        let (place, limit) = (pending.shown_place(", called at ", ","), PATIENCE.as_secs());
        format!("{operation} of {name}{place} has not returned within {limit} s{why}")
    }
}

impl<M: Recordable> Subject for Clerks<M> {
    /// Lists the waiting clerks and their operations. Empty if a safety rule was broken, because then waiting
    /// is not the problem.
    fn report(&self, broken: Option<&'static Rule>) -> String {
        if broken.is_some_and(rules::is_of_safety) {
            return String::new();
        }
        observe(|| {
            let (waiting, mut out) = (self.waiting(), String::new());
            for (clerk, operation, pending) in waiting.iter().take(CLERKS_NAMED) {
                let _ = writeln!(
                    out,
                    "{} waits for {operation} since {}{}{}",
                    clerk_name(*clerk),
                    seconds(pending.since),
                    pending.shown_place(" (", ")"),
                    self.cut_links(*clerk)
                );
            }
            if waiting.len() > CLERKS_NAMED {
                let _ = writeln!(out, "(and {})", count(waiting.len() - CLERKS_NAMED, "more clerk"));
            }
            out
        })
    }

    fn summary(&self) -> String {
        let done = observe(|| self.operations.lock().done);
        format!("{} operations by {}", thousands(done), count(self.hosts.made(), "clerk"))
    }

    fn shut_down(&self) {}
}

impl<M: Recordable> Clerk<M> {
    /// The clerk's number, from 0.
    pub fn number(&self) -> usize {
        self.host.number()
    }

    /// A client for each server, to make the student's clerk with. Their order is random, because a clerk
    /// must not rely on it.
    pub fn clients(&self) -> Vec<Client> {
        let mut clients = self.host.clients().to_vec();
        clients.shuffle(&mut self.clerks.run.rng(&format!("servers of {}", self.host.endpoint())));
        clients
    }

    /// Leaves it to the first operation to `make` the student's clerk from the [clients](Clerk::clients).
    pub fn defer<T>(&self, make: impl FnOnce(Vec<Client>) -> T + Send + 'static) -> Deferred<T> {
        let (clients, number, being_made) = (self.clients(), self.number(), self.clerks.being_made.clone());
        let hosts = self.clerks.hosts.clone();
        Deferred::new(move || {
            if hosts.cut_off_from(number).is_empty() {
                observe(|| being_made.lock().insert(number));
            }
            let clerk = make(clients);
            observe(|| being_made.lock().remove(&number));
            clerk
        })
    }

    /// Runs `operation`, which executes `input` with the student's clerk, and records it with its answer.
    /// Fails the run if it has not returned within [`PATIENCE`] after the test's last fault.
    #[track_caller]
    pub fn execute(&self, input: &M::Input, operation: impl FnOnce() -> ClerkResult<M>) -> ClerkResult<M> {
        self.execute_boxed(input, Box::new(operation))
    }

    #[track_caller]
    pub(crate) fn execute_boxed(
        &self,
        input: &M::Input,
        operation: Box<dyn FnOnce() -> ClerkResult<M> + '_>,
    ) -> ClerkResult<M> {
        let (clerks, number) = (&self.clerks, self.number());
        clerks.run.check_on();
        let pending = PendingOperation { since: clerks.run.elapsed(), place: Location::caller() };
        observe(|| drop(clerks.operations.lock().waiting.insert(number, (input.clone(), pending))));
        let (all, asked) = (clerks.clone(), input.clone());
        let message = move |pending| all.overdue(number, &asked, pending);
        let answer =
            clerks.watchdog.call(&rules::CLERKS_ANSWERED, message, || self.log.record(input, operation));
        observe(|| {
            let mut operations = clerks.operations.lock();
            operations.waiting.remove(&number);
            operations.done += 1;
        });
        answer
    }
}

impl<M: Recordable> Drop for Clerk<M> {
    fn drop(&mut self) {
        // If the clerk's thread fails the test, the report must still describe the clerk's calls.
        if !thread::panicking() {
            self.clerks.calls.forget(self.number());
        }
    }
}
