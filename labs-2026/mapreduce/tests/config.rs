//! The harness of lab MR1: a coordinator, and workers that the test can stall, hold and crash.
//!
//! Server 0 is the coordinator, and the other servers are the workers. In our own tests, `machine` checks each call
//! that a worker makes, and a supervisor checks that `done` is not true too early. MIT's tests see only the output,
//! so theirs use `counterpart`.

mod contacts;
mod counterpart;
mod journal;
pub(crate) mod limits;
mod machine;
mod probe;
mod shared;
mod stale_replies;
mod store;
mod workload;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use labrpc::{Client, Faults, Network, NetworkOptions};
use labtest::events::{Actor, Cast, Content, Endpoint, Suspect};
use labtest::swarm::{Fault, Swarm};
use labtest::{Cluster, Limit, Node, NodeContext, Run, TestName};
use mapreduce::{Coordinator, CoordinatorClient, CoordinatorService};
use rand::rngs::StdRng;

use contacts::Contacts;
pub(crate) use counterpart::counterpart_test;
pub(crate) use journal::{Event, Fate, Point};
use limits::{DUE_TASK, EXIT, JOB};
use machine::{Machine, TaskEnds};
use shared::{Checks, Shared};
use stale_replies::StaleReplies;
pub(crate) use workload::{INPUTS, N_REDUCE, Workload};

const COORDINATOR: usize = 0;

/// How often the supervisor calls `done`.
const POLL: Duration = Duration::from_millis(250);

/// A free worker that has made no call for this long hangs.
const SILENCE: Duration = Duration::from_secs(5);

/// A job under test. Clones refer to the same one.
#[derive(Clone)]
pub(crate) struct Job {
    run: Run,
    cluster: Cluster<Server>,
    shared: Arc<Shared>,
    contacts: Arc<Contacts>,
}

/// Tests use the run directly for their phases, checks, time and random numbers.
impl Deref for Job {
    type Target = Run;

    fn deref(&self) -> &Run {
        &self.run
    }
}

#[derive(Clone)]
pub(crate) enum Server {
    Coordinator(Coordinator),
    /// A worker's connection to the coordinator.
    Worker(Client),
}

impl Node for Server {
    fn services(&self) -> Vec<labrpc::Service> {
        match self {
            Server::Coordinator(coordinator) => vec![coordinator.clone().into_service()],
            Server::Worker(_) => Vec::new(),
        }
    }

    /// Does nothing, because the coordinator and the workers are not told when they crash.
    fn kill(&self) {}
}

/// Runs a test with a running coordinator and this many workers, which wait for [`Job::start`].
pub(crate) fn job_test<F>(workload: fn(&mut StdRng) -> Workload, workers: usize, body: F)
where
    F: Fn(&Job) + Send + Sync + 'static,
{
    run_job(TestName::of::<F>(), Checks::EachCall, workload, workers, body);
}

fn run_job(
    name: TestName,
    checks: Checks,
    workload: fn(&mut StdRng) -> Workload,
    workers: usize,
    body: impl Fn(&Job) + Send + Sync + 'static,
) {
    let probes = vec![probe::probe()];
    labtest::run_probed(name, labtest::DEFAULT_SEEDS, Some(shared::review), probes, move |run| {
        let job = Job::new(run, checks, workload(&mut run.rng("inputs")), workers);
        body(&job);
        run.leave_evidence(job.shared.evidence());
    });
}

impl Job {
    fn new(run: &Run, checks: Checks, workload: Workload, workers: usize) -> Job {
        let inputs: Vec<String> = workload.inputs.iter().map(|(name, _)| name.clone()).collect();
        let n_reduce = workload.n_reduce();
        let network = Network::new(NetworkOptions { seed: run.seed(), ..NetworkOptions::default() });
        let cluster = Cluster::new(run, network, 1 + workers, move |context: NodeContext| match context.me {
            COORDINATOR => Server::Coordinator(Coordinator::new(inputs.clone(), n_reduce)),
            _ => Server::Worker(context.peers[COORDINATOR].clone()),
        });
        cluster.watch(|_, _| Content::Other);
        let worker = |number| Actor::named(&format!("worker {number}"));
        run.set_cast(|| Cast::of([Actor::named("coordinator")].into_iter().chain((1..=workers).map(worker))));
        labtest::observe(|| cluster.network().observe(Arc::new(TaskEnds(run.clone()))));
        let contacts = Arc::new(Contacts::new(run));
        cluster.network().observe(contacts.clone());
        let shared = Arc::new(Shared::new(workload, checks));
        run.attach(shared.clone());
        cluster.start(COORDINATOR);
        cluster.connect(COORDINATOR);
        Job { run: run.clone(), cluster, shared, contacts }
    }

    /// Starts the workers. `script` decides what happens to them.
    pub(crate) fn start(&self, script: impl FnMut(&Event) -> Fate + Send + 'static) {
        self.ask_coordinator();
        self.start_workers(script);
        let job = self.clone();
        drop(self.spawn("supervisor", move || {
            loop {
                job.replace_doomed_worker();
                job.ask_coordinator();
            }
        }));
    }

    pub(crate) fn set_script(&self, script: impl FnMut(&Event) -> Fate + Send + 'static) {
        self.shared.state(|state| state.journal.script = Some(Box::new(script)));
    }

    pub(crate) fn set_faults(&self, faults: Faults) {
        self.cluster.network().set_faults(faults);
        self.note_fault();
    }

    /// Calls `begin`, and lets all calls fail for [`Limit::OUTAGE`].
    pub(crate) fn outage(&self, begin: impl FnOnce()) {
        self.cluster.outage(|_, _| true, begin);
    }

    /// The longest time between a reply to a worker and its next call. It includes the time for a task.
    pub(crate) fn longest_silence(&self, worker: usize) -> Duration {
        self.contacts.of(worker).longest_silence
    }

    /// The events so far: those of all tasks, and those of files at which the test did something.
    pub(crate) fn history(&self) -> Vec<Event> {
        self.shared.state(|state| state.journal.events.clone())
    }

    /// Demands a value of `ready`. Returns `None` if `limit` is used up first, and the caller then fails the run.
    /// Unlike [`Run::must`], it looks only after an event of the job, because these waits last many seconds.
    pub(crate) fn within<T>(&self, limit: Limit, mut ready: impl FnMut() -> Option<T>) -> Option<T> {
        let demand = self.demand(limit);
        loop {
            let answer = self.wait_until(demand.next_wait(), &mut ready).inspect(|_| demand.met());
            if answer.is_some() || demand.is_overdue() {
                return answer;
            }
        }
    }

    /// Demands the `nth` event at `point` in the [history](Job::history), from 1.
    #[track_caller]
    pub(crate) fn wait_for(&self, point: Point, nth: usize) -> Event {
        let find =
            |events: &[Event]| events.iter().filter(|event| event.point == point).nth(nth - 1).copied();
        let event = self.within(JOB, || self.shared.state(|state| find(&state.journal.events)));
        let Some(event) = event else {
            let again = if nth > 1 {
                " again\nrule: after 10 s without a result, another worker gets the task"
            } else {
                ""
            };
            self.suspect_idleness();
            self.fail(format!("within {JOB}, no worker has begun {point}{again}"))
        };
        event
    }

    /// Prepares the report of a task: waits for the next call of the worker that has begun it.
    pub(crate) fn wait_for_report(&self, task: Event) {
        let has_called = || (self.contacts.of(task.worker).last_call > task.at).then_some(());
        let _ = self.prepare(DUE_TASK.duration(), "a worker did not report its task", has_called);
    }

    /// Lets the worker of a held event go on.
    pub(crate) fn release(&self, held: Event) {
        log::info!(target: "suite::config", "worker {} goes on with {}", held.worker, held.point);
        self.release_all(|event| (event.point, event.attempt) == (held.point, held.attempt));
    }

    /// Ends the script and the faults of the network, and lets all held workers go on.
    pub(crate) fn calm(&self) {
        self.set_script(|_| Fate::Go);
        self.set_faults(Faults::reliable());
        self.release_all(|event| event.fate == Fate::Hold);
    }

    /// Waits until the coordinator says that the job is done, for at most `limit`. Returns whether it is.
    pub(crate) fn is_done_within(&self, limit: Duration) -> bool {
        self.wait_until(limit, || self.shared.state(|state| state.is_done).then_some(())).is_some()
    }

    /// Makes a [`Swarm`], which injects random faults into a job that has started. Only workers fail.
    pub(crate) fn swarm(&self) -> Swarm<'_, Server> {
        use Fault::{Copies, Crash, Freeze, GroupCrash, Isolation, LateKind, Loss, LostKind};
        let faults = [Crash, GroupCrash, Freeze, Isolation, Loss, LostKind, LateKind, Copies];
        let mut swarm = Swarm::new(self, &self.cluster, &faults);
        swarm.spare(COORDINATOR);
        swarm.crash_with(|worker| self.cluster.cut_power(worker), |worker| self.start_worker(worker));
        swarm
    }

    /// Counts the replies that do not arrive from now on.
    pub(crate) fn watch_stale_replies(&self) -> Arc<StaleReplies> {
        let replies = Arc::new(StaleReplies::default());
        self.cluster.network().observe(replies.clone());
        replies
    }

    /// Fails unless the coordinator has said that the job is done. `waited` is how long the test has waited for it.
    #[track_caller]
    pub(crate) fn check_is_done(&self, waited: Duration) {
        self.check(self.is_done_within(Duration::ZERO), || self.why_not_done(waited));
    }

    /// Points the report to the reason why no work gets done, as the worker that has called last shows it.
    pub(crate) fn suspect_idleness(&self) {
        let workers = 1..self.cluster.servers();
        if let Some(worker) = workers.max_by_key(|worker| self.contacts.of(*worker).last_call) {
            self.suspect_idle_worker(worker);
        }
    }

    /// Adds to a `failure` the first mistake that did not fail the run, if there was one, and names its suspect.
    pub(crate) fn with_first_mistake(&self, failure: String) -> String {
        let Some(mistake) = self.shared.state(|state| state.first_mistake.clone()) else { return failure };
        self.suspect(&mistake.suspect);
        format!("{failure}\n{}", mistake.text)
    }

    /// A worker that keeps asking does what the coordinator says.
    fn suspect_idle_worker(&self, worker: usize) {
        self.suspect(&match self.contacts.of(worker).last_call + SILENCE < self.elapsed() {
            true => Suspect::Waiting(format!("worker {worker}")),
            false => Suspect::AnswerTo(worker),
        });
    }

    /// The failure of a job that the test has `waited` for. It also names the suspect.
    pub(crate) fn why_not_done(&self, waited: Duration) -> String {
        let why = self.shared.check_outputs().err().unwrap_or("the output is complete".into());
        let text =
            self.with_first_mistake(format!("`done` is still false after {} s: {why}", waited.as_secs()));
        if self.shared.state(|state| state.running.is_empty()) {
            self.suspect(&Suspect::Function("done"));
        } else {
            self.suspect_idleness();
        }
        text
    }

    /// Waits until the job is done and all workers have returned, and checks the output.
    #[track_caller]
    pub(crate) fn finish(&self) {
        self.within(JOB, || self.shared.state(|state| state.is_done).then_some(()));
        self.check_is_done(JOB.duration());
        self.phase("the job is done, and the workers return");
        self.calm();
        let stalls = self.shared.state(|state| state.journal.end_of_stalls()).saturating_sub(self.elapsed());
        let running = || self.shared.state(|state| state.running.first().copied());
        let have_returned = || running().is_none().then_some(());
        self.wait_until(stalls, have_returned);
        self.within(EXIT, have_returned);
        if let Some(worker) = running() {
            self.suspect_idle_worker(worker);
            self.fail(format!("worker {worker} has not returned {EXIT} after the end of the job"));
        }
        if let Err(what) = self.shared.check_outputs() {
            self.fail(format!("the output has changed after the end of the job: {what}"));
        }
        self.ask_coordinator();
    }

    fn release_all(&self, is_meant: impl Fn(&Event) -> bool) {
        self.shared.state(|state| state.journal.waiting.retain(|(event, _)| !is_meant(event)));
    }

    /// The workers that have returned. They are all running at first.
    fn returned_workers(&self) -> Vec<usize> {
        let workers = 1..self.cluster.servers();
        self.shared.state(|state| workers.filter(|worker| !state.running.contains(worker)).collect())
    }

    fn start_workers(&self, script: impl FnMut(&Event) -> Fate + Send + 'static) {
        self.set_script(script);
        (1..self.cluster.servers()).for_each(|worker| self.start_worker(worker));
    }

    fn start_worker(&self, worker: usize) {
        self.cluster.start(worker);
        self.cluster.connect(worker);
        self.run_worker(worker);
    }

    /// Calls the student's `worker` on a machine that has started.
    fn run_worker(&self, worker: usize) {
        let Some((Server::Worker(client), life)) = self.cluster.node(worker) else { return };
        self.shared.state(|state| state.running.insert(worker));
        let replies = self.replies_to(&Endpoint::Server(worker).to_string());
        let machine = Machine {
            shared: self.shared.clone(),
            contacts: self.contacts.clone(),
            life: life.clone(),
            replies,
        };
        life.spawn(format!("worker {worker}"), move || machine.run(CoordinatorClient::new(client)));
    }

    /// Waits up to [`POLL`] for a worker whose fate is `Crash`. Crashes and replaces it.
    fn replace_doomed_worker(&self) {
        let doomed = || {
            let is_doomed = |event: &Event| (event.fate == Fate::Crash).then_some(event.worker);
            self.shared.state(|state| state.journal.waiting.iter().find_map(|(event, _)| is_doomed(event)))
        };
        let Some(worker) = self.wait_until(POLL, doomed) else { return };
        self.cluster.cut_power(worker);
        self.release_all(|event| event.worker == worker);
        // A shortened run may leave out the crash.
        if self.cluster.node(worker).is_none() {
            self.start_worker(worker);
        }
    }

    /// Calls `done`, and checks the answer.
    fn ask_coordinator(&self) {
        let Some((Server::Coordinator(coordinator), life)) = self.cluster.node(COORDINATOR) else { return };
        let was_done = self.shared.state(|state| state.is_done);
        let Some(is_done) = self.calling(&life, "done()", || coordinator.done()) else { return };
        self.check(is_done || !was_done, || {
            self.suspect(&Suspect::Function("done"));
            "`done` is false, although it was true before"
        });
        if is_done && !was_done {
            if let Err(what) = self.shared.check_outputs() {
                self.suspect(&Suspect::Function("done"));
                self.fail(format!("`done` is true before the job is done: {what}"));
            }
            self.shared.state(|state| state.is_done = true);
            self.notify();
        }
    }
}
