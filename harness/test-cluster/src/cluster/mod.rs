//! A cluster of servers that a test can crash, restart, disconnect and connect.

mod applied;
mod applied_events;
mod applier;
mod fresh_cluster;
mod membership;
mod outage;
mod shadow;
mod snapshot;
pub mod table;

use std::mem;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError};
use labnode::{NotLeader, Persister, Start, State};
use labrpc::{AnyMessage, Client, Method, Network, Server, Service, Spawn};
use litemap::LiteMap;
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::StdRng;

use crate::events::{self, Command, Content, Death, Endpoint, EventKind, Groups};
use crate::oracles::DisabledRules;
use crate::oracles::timing::Uneven;
use crate::rule::Rule;
use crate::run::threads::{self, NodeThreads};
use crate::run::{Incarnation, Run, Subject, Tap};
use crate::text;
pub use applied::Applied;
pub use applier::Applier;
pub use fresh_cluster::FreshCluster;
pub use shadow::{Question, Shadow};
pub use snapshot::ServiceSnapshot;

/// The largest clock error, in parts per million, at which a server must still meet the usual timing rules.
const DRIFT_USUAL_PPM: i64 = 100_000;

/// A living server: a cheap handle to the code under test.
pub trait Node: Clone + Send + Sync + 'static {
    /// The services the server offers on the network.
    fn services(&self) -> Vec<Service>;

    /// The server's own view of its term and role. A server without Raft leaves this out: it never leads, and reports
    /// show no terms.
    fn state(&self) -> State {
        State { term: 0, is_leader: false }
    }

    /// A function that returns the server's variables, if it implements [`labnode::Inspect`].
    fn inspector(&self) -> Option<events::Inspector> {
        None
    }

    /// Calls `kill` of the code under test. Then ends everything that the harness attached to the server, such as the
    /// receiver of its apply channel.
    fn kill(&self);
}

/// Everything that is needed to make a new incarnation of a server.
pub struct NodeContext {
    /// The server's number, from 0.
    pub me: usize,
    /// A client to each server, itself included.
    pub peers: Vec<Client>,
    /// The server's disk.
    pub disk: Persister,
    /// The new incarnation: the server from this start until its next crash.
    pub incarnation: Arc<Incarnation>,
    /// The cluster's record of applied commands.
    pub applied: Arc<Mutex<Applied>>,
}

/// Servers on a simulated network. Clones are handles to the same cluster.
///
/// A link is open if both its ends are connected and on the same side of a [`partition`](Cluster::partition).
pub struct Cluster<N> {
    inner: Arc<Inner<N>>,
}

impl<N> Clone for Cluster<N> {
    fn clone(&self) -> Cluster<N> {
        Cluster { inner: self.inner.clone() }
    }
}

struct Inner<N> {
    run: Run,
    network: Network,
    groups: Groups,
    applied: Arc<Mutex<Applied>>,
    make: Box<dyn Fn(NodeContext) -> N + Send + Sync>,
    slots: Mutex<Vec<Slot<N>>>,
    /// Chooses at random between the two kinds of crash.
    deaths: Mutex<StdRng>,
    /// The servers whose threads stall or whose clocks are wrong.
    uneven: Uneven,
}

/// The part of a server that outlives its incarnations.
struct Slot<N> {
    /// The server's side of the partition; `None` if it is disconnected.
    side: Option<usize>,
    disk: Persister,
    /// The error of the server's clock in parts per million. A positive value makes it fast.
    drift_ppm: i64,
    life: Option<Life<N>>,
}

struct Life<N> {
    node: N,
    incarnation: Arc<Incarnation>,
    peers: Vec<Client>,
}

impl<N: Node> Cluster<N> {
    /// Creates a cluster of `servers` servers on `network`. No server is started yet. `make` makes a server's node.
    pub fn new(
        run: &Run,
        network: Network,
        servers: usize,
        make: impl Fn(NodeContext) -> N + Send + Sync + 'static,
    ) -> Cluster<N> {
        Cluster::in_groups(run, network, Groups::single(servers), make)
    }

    /// Like [`new`](Cluster::new), for servers that form several Raft groups on one network.
    pub fn in_groups(
        run: &Run,
        network: Network,
        groups: Groups,
        make: impl Fn(NodeContext) -> N + Send + Sync + 'static,
    ) -> Cluster<N> {
        labsim::observe(|| run.shared.events.lock().set_groups(groups.clone()));
        let servers = groups.servers();
        let slots = (0..servers)
            .map(|_| {
                let disk = Persister::shielded(threads::shield);
                Slot { side: None, disk, drift_ppm: 0, life: None }
            })
            .collect();
        let inner = Arc::new(Inner {
            run: run.clone(),
            network,
            groups,
            applied: Arc::new(Mutex::new(Applied::new(servers))),
            make: Box::new(make),
            slots: Mutex::new(slots),
            deaths: Mutex::new(run.rng("deaths")),
            uneven: Uneven::default(),
        });
        run.attach(inner.clone());
        Cluster { inner }
    }

    /// Lets the oracles watch the cluster. Call it before any server is started. `neutral` decodes one of the student's
    /// messages into the paper's fields, given its RPC method and its type.
    pub fn watch(&self, neutral: fn(&Method, &dyn AnyMessage) -> Content) {
        let Inner { run, network, .. } = &*self.inner;
        let off = DisabledRules::here();
        off.with_reasons().for_each(|(rule, why)| run.check_relaxed(rule, why));
        if !off.events() {
            run.judge_events(self.servers(), self.inner.uneven.clone());
            labsim::observe(|| network.observe(Arc::new(Tap::new(run, neutral))));
        }
    }

    /// The run's clock. Use it for a network whose servers may have [wrong clocks](Cluster::set_drift).
    pub fn clock() -> labrpc::Clock {
        if !labsim::is_simulated() {
            return labrpc::Clock::default();
        }
        let (start, at) = (std::time::Instant::now(), labsim::now());
        labrpc::Clock::new(move || start + (labsim::now() - at))
    }

    /// A weak handle: the closure returns the cluster as long as it exists.
    pub(crate) fn downgrade(&self) -> impl Fn() -> Option<Cluster<N>> + Send + Sync + 'static {
        let inner = Arc::downgrade(&self.inner);
        move || inner.upgrade().map(|inner| Cluster { inner })
    }

    pub(crate) fn run(&self) -> &Run {
        &self.inner.run
    }

    /// The number of servers and the disk of one of them. Returns `None` if another thread is using the list of
    /// servers.
    pub(crate) fn try_disk(&self, server: usize) -> Option<(usize, Persister)> {
        let slots = self.inner.slots.try_lock()?;
        Some((slots.len(), slots[server].disk.clone()))
    }

    pub(crate) fn make(&self, context: NodeContext) -> N {
        (self.inner.make)(context)
    }

    /// The number of servers, dead or alive.
    pub fn servers(&self) -> usize {
        self.inner.slots.lock().len()
    }

    /// The groups that the servers form.
    pub fn groups(&self) -> &Groups {
        &self.inner.groups
    }

    /// The network between the servers.
    pub fn network(&self) -> &Network {
        &self.inner.network
    }

    /// The record of the commands that the servers applied.
    pub fn applied(&self) -> &Arc<Mutex<Applied>> {
        &self.inner.applied
    }

    /// The name of a server on the network.
    pub fn name(server: usize) -> String {
        Endpoint::Server(server).to_string()
    }

    /// The handle and the incarnation of a server, if the server is alive.
    pub fn node(&self, server: usize) -> Option<(N, Arc<Incarnation>)> {
        let slots = self.inner.slots.lock();
        slots[server].life.as_ref().map(|life| (life.node.clone(), life.incarnation.clone()))
    }

    /// Whether a server is connected.
    pub fn is_connected(&self, server: usize) -> bool {
        self.inner.slots.lock()[server].side.is_some()
    }

    /// A server's own view of its term and role; `None` if the server is crashed.
    pub fn state(&self, server: usize) -> Option<State> {
        let run = &self.inner.run;
        run.check_on();
        let (node, incarnation) = self.node(server)?;
        let asked = run.events(|events| events.next());
        let State { term, is_leader } = run.calling(&incarnation, "state()", || node.state())?;
        // If the server has crashed in the meantime, its answer no longer counts.
        incarnation.is_alive().then(|| {
            run.note(|events, at| {
                events.of_living(at, server, |life| EventKind::State { life, asked, term, is_leader })
            });
            State { term, is_leader }
        })
    }

    /// The server that leads the highest term of a group at this moment, if there is one.
    pub fn leader(&self, group: u64) -> Option<usize> {
        let states = self.groups().members(group).filter_map(|server| Some((server, self.state(server)?)));
        states
            .filter(|(_, state)| state.is_leader)
            .max_by_key(|(_, state)| state.term)
            .map(|(server, _)| server)
    }

    /// Gives a command to `incarnation` by calling `start`, and records the command if it is accepted. Returns
    /// `NotLeader` without a call if the incarnation is dead.
    pub fn offer(
        &self,
        incarnation: &Arc<Incarnation>,
        command: &[u8],
        start: impl FnOnce() -> Result<Start, NotLeader>,
    ) -> Result<Start, NotLeader> {
        let run = &self.inner.run;
        let asked = labsim::observe(|| run.shared.events.lock().offer(command));
        let start = run.calling(incarnation, "start()", start).ok_or(NotLeader)??;
        self.accepted(incarnation, asked, start, command);
        Ok(start)
    }

    /// Records that a leader has put `command` into its log. `asked` is the first event after the call began.
    fn accepted(&self, incarnation: &Incarnation, asked: events::Number, start: Start, command: &[u8]) {
        let (run, server) = (&self.inner.run, incarnation.server());
        let judged = {
            let mut applied = self.applied().lock();
            let judged = applied.is_new_place(server, start, command);
            applied.given(server, start, command);
            judged
        };
        if let Err(violation) = judged {
            run.fail_server(incarnation, *violation);
        }
        let Start { index, term } = start;
        if incarnation.is_alive() {
            run.note(|events, at| {
                let command = Command::of(command);
                events.of_living(at, server, |life| EventKind::Accept { life, asked, index, term, command })
            });
        }
    }

    /// A server's disk. The handle is valid until the server's next crash.
    pub fn disk(&self, server: usize) -> Persister {
        self.inner.slots.lock()[server].disk.clone()
    }

    /// Connects a server with all other connected servers.
    pub fn connect(&self, server: usize) {
        self.inner.set_sides([(server, Some(0))]);
    }

    /// Disconnects a server from all others, in both directions.
    pub fn disconnect(&self, server: usize) {
        self.inner.set_sides([(server, None)]);
    }

    /// Connects the servers of each side with each other and with no others. A server on no side is disconnected.
    pub fn partition(&self, sides: &[&[usize]]) {
        let side = |server| sides.iter().position(|side| side.contains(&server));
        self.inner.set_sides((0..self.servers()).map(|server| (server, side(server))));
    }

    /// Crashes a server if it is alive. The next start finds everything that it saved before the crash, and nothing
    /// that it saves afterwards. Half of the crashes, chosen by the seed, are [power cuts](Cluster::cut_power), and the
    /// others are a [`kill`](Cluster::kill).
    pub fn crash(&self, server: usize) {
        let cut_power = self.draws_power_cut();
        if cut_power { self.cut_power(server) } else { self.kill(server) }
    }

    fn draws_power_cut(&self) -> bool {
        self.inner.deaths.lock().random_bool(0.5)
    }

    /// Crashes a server if it is alive, without telling it: its threads just stop, and nothing is unwound. In real time
    /// threads cannot be stopped, so this is a [`kill`](Cluster::kill).
    pub fn cut_power(&self, server: usize) {
        self.end(server, if labsim::is_simulated() { Death::PowerCut } else { Death::Kill });
    }

    /// Crashes a server if it is alive, and tells it by calling its `kill`.
    pub fn kill(&self, server: usize) {
        self.end(server, Death::Kill);
    }

    fn end(&self, server: usize, death: Death) {
        self.inner.crash(server, death);
        // If `kill` has panicked, the test ends here.
        self.inner.run.check_on();
    }

    /// Ignores everything that a living server does from now on, as if it had already crashed. Call
    /// [`crash_back_to`](Cluster::crash_back_to) afterwards.
    pub fn take_for_lost(&self, server: usize) {
        self.inner.run.note(|events, at| events.crash(at, server, Death::Lost));
    }

    /// Kills a server if it is alive, and lets it restart from `disk`. This is the disk as it was when the test
    /// [treated the machine as lost](Cluster::take_for_lost).
    pub fn crash_back_to(&self, server: usize, disk: &Persister) {
        let cuts_power = self.draws_power_cut() && labsim::is_simulated();
        // A shortened run must not leave out this crash, because the server's actions no longer count.
        self.inner.crash(server, if cuts_power { Death::PowerCut } else { Death::Kill });
        self.inner.run.check_on();
        self.inner.slots.lock()[server].disk = disk.fork();
    }

    /// The client with which the server `from` calls the server `to`, if `from` is alive.
    pub fn client(&self, from: usize, to: usize) -> Option<Client> {
        let slots = self.inner.slots.lock();
        slots[from].life.as_ref().map(|life| life.peers[to].clone())
    }

    /// Makes a server's clock fast by `ppm` parts per million, or slow if `ppm` is negative (down to a tenth of the
    /// normal speed). The setting survives restarts. In real time this does nothing.
    pub fn set_drift(&self, server: usize, ppm: i64) {
        if ppm.abs() > DRIFT_USUAL_PPM {
            self.inner.uneven.add(server);
        }
        labsim::observe(|| self.inner.run.shared.storms.lock().set_drift(server, ppm));
        let mut slots = self.inner.slots.lock();
        slots[server].drift_ppm = ppm;
        if let Some(life) = &slots[server].life {
            life.incarnation.node().set_clock(0, ppm);
        }
    }

    /// Stops a living server's clock and the timeouts of its RPCs, or lets them continue. Meanwhile the server handles
    /// messages, but none of its timers fires. Its timing is not judged any more. In real time only its RPCs wait.
    pub fn set_clock_stopped(&self, server: usize, is_stopped: bool) {
        self.inner.uneven.add(server);
        if let Some((_, incarnation)) = self.node(server) {
            incarnation.node().set_clock_stopped(is_stopped);
            self.inner.network.set_timeouts_stopped(incarnation.node().name(), is_stopped);
        }
    }

    /// Lets each thread of a living server stall at random, for up to `max` each time, until the server is killed. See
    /// [`Node::set_stalls`](labsim::node::Node::set_stalls). In real time this does nothing.
    pub fn set_stalls(&self, server: usize, one_in: u32, max: Duration) {
        if let Some((_, incarnation)) = self.node(server) {
            self.inner.uneven.add(server);
            incarnation.set_stalls(one_in, max);
        }
    }

    /// Lets each thread of a living server stall for up to `max` after each timeout, until `max` is zero. See
    /// [`Node::set_late_timeouts`](labsim::node::Node::set_late_timeouts).
    pub fn set_late_timeouts(&self, server: usize, max: Duration) {
        if let Some((_, incarnation)) = self.node(server) {
            self.inner.uneven.add(server);
            incarnation.set_late_timeouts(max);
        }
    }

    /// Lets one thread of a living server stall. See [`Node::stall_at_release`](labsim::node::Node::stall_at_release).
    pub fn stall_at_release(&self, server: usize, nth: u32, duration: Duration) {
        if let Some((_, incarnation)) = self.node(server) {
            self.inner.uneven.add(server);
            incarnation.stall_at_release(nth, duration);
        }
    }

    /// Stops a living server's threads until [`thaw`](Cluster::thaw), like a machine that stalls. Messages to the
    /// server wait. Do not call the server in the meantime, because it does not answer. In real time this does nothing.
    pub fn freeze(&self, server: usize) {
        if let Some((_, incarnation)) = self.node(server) {
            self.inner.note_of(server, |life| EventKind::Freeze { life });
            incarnation.node().freeze();
        }
    }

    /// Ends a [`freeze`](Cluster::freeze). Does nothing if the server is not frozen.
    pub fn thaw(&self, server: usize) {
        if let Some((_, incarnation)) = self.node(server) {
            self.inner.note_of(server, |life| EventKind::Thaw { life });
            incarnation.node().thaw();
        }
    }

    /// Starts a server from its disk, after a [`crash`](Cluster::crash) if it is alive. The server is not connected
    /// yet.
    pub fn start(&self, server: usize) {
        self.crash(server);
        if self.node(server).is_some() {
            // A shortened run left out the crash, so it leaves out the restart too.
            return;
        }
        let Inner { run, network, applied, make, slots, .. } = &*self.inner;
        let incarnation = Incarnation::new(run, server);
        incarnation.node().set_clock(0, slots.lock()[server].drift_ppm);
        let on: Arc<dyn Spawn> = Arc::new(NodeThreads(incarnation.clone()));
        let client = |to| network.client(&Self::name(server), &Self::name(to), on.clone());
        let peers: Vec<Client> = (0..self.servers()).map(client).collect();
        let disk = slots.lock()[server].disk.clone();
        run.note(|events, at| events.start(at, server, disk.state_size(), disk.snapshot_size()));
        let context = NodeContext {
            me: server,
            peers: peers.clone(),
            disk: incarnation.recording_saves(disk),
            incarnation: incarnation.clone(),
            applied: applied.clone(),
        };
        let make =
            || run.calling(&incarnation, "new()", || make(context)).expect("a life that has not ended");
        let node = panic::catch_unwind(AssertUnwindSafe(|| threads::born_during(run, &incarnation, make)))
            .unwrap_or_else(|payload| {
                // Threads that the server had already started can no longer reach any server. The ends of other
                // channels that the server was given were dropped by the unwinding.
                incarnation.die();
                peers.iter().for_each(|peer| network.retire(peer));
                panic::resume_unwind(payload)
            });
        labsim::observe(|| {
            if let Some(inspector) = node.inspector() {
                run.shared.events.lock().inspection.offer(server, incarnation.node(), inspector);
            }
        });
        let mut host = Server::new(&Self::name(server), on);
        node.services().into_iter().for_each(|service| host.add(service));
        slots.lock()[server].life = Some(Life { node, incarnation, peers });
        network.add_server(host);
    }
}

/// The sets of servers that can reach each other.
fn connected<N>(slots: &[Slot<N>]) -> Vec<Vec<usize>> {
    let mut sides: LiteMap<usize, Vec<usize>> = LiteMap::new();
    for (server, slot) in slots.iter().enumerate() {
        if let Some(side) = slot.side {
            sides.entry(side).or_default().push(server);
        }
    }
    sides.into_tuple_vec().into_iter().map(|(_, side)| side).collect()
}

impl<N: Node> Inner<N> {
    /// Puts servers on a side of the partition, or disconnects them (`None`).
    fn set_sides(&self, sides: impl IntoIterator<Item = (usize, Option<usize>)>) {
        let mut slots = self.slots.lock();
        let before = connected(&slots);
        for (server, side) in sides {
            slots[server].side = side;
            self.relink(&slots, server);
        }
        let groups = connected(&slots);
        drop(slots);
        if groups != before {
            self.run.note(|events, at| events.beside(at, EventKind::Links { groups }));
        }
    }

    /// Records an event that happens to a living server.
    fn note_of(&self, server: usize, what: impl FnOnce(events::Life) -> EventKind) {
        self.run.note(|events, at| events.of_living(at, server, what));
    }

    /// Opens or closes every link from and to `server`.
    fn relink(&self, slots: &[Slot<N>], server: usize) {
        let enable = |from: usize, to: usize| {
            if let Some(life) = &slots[from].life {
                let open = slots[from].side.is_some() && slots[from].side == slots[to].side;
                self.network.enable(&life.peers[to], open);
            }
        };
        for other in 0..slots.len() {
            enable(server, other);
            if other != server {
                enable(other, server);
            }
        }
    }

    /// The order matters. First the server is cut off from the others and from its disk. So everything that the others
    /// heard from it is on the disk from which it will restart. Only then is its `kill` called.
    fn crash(&self, server: usize, death: Death) {
        // Record the crash before anything is cut off. Every promise recorded before it is then on the disk.
        self.run.note(|events, at| events.crash(at, server, death));
        self.set_sides([(server, None)]);
        let life = {
            let mut slots = self.slots.lock();
            let slot = &mut slots[server];
            let Some(life) = slot.life.take() else { return };
            self.network.delete_server(&Cluster::<N>::name(server));
            slot.disk = slot.disk.fork();
            life
        };
        self.run.end_life(&life.incarnation);
        self.applied.lock().end(server);
        // A frozen machine would block the thread that calls `kill`, and calls that must end.
        life.incarnation.node().thaw();
        match death {
            Death::Kill => life.incarnation.call_kill(|| life.node.kill()),
            Death::PowerCut | Death::Lost => self.run.stop_life(&life.incarnation),
        }
        // Its threads may go on calling for a while. Those RPCs must not count as RPCs of its next life.
        life.peers.iter().for_each(|peer| self.network.retire(peer));
        if death == Death::PowerCut {
            // Do not drop the node: that might wait for a stopped thread, or for a lock that it holds.
            mem::forget(life.node);
        }
    }
}

impl<N: Node> Subject for Inner<N> {
    fn report(&self, _broken: Option<&'static Rule>) -> String {
        // Each server is asked by a thread of its own, all at the same time. A server that does not answer within this
        // time is shown as silent. Its thread has then waited long enough for the report to show where it hangs.
        const PATIENCE: Duration = Duration::from_millis(1100);
        let asked: Vec<_> = self
            .slots
            .lock()
            .iter()
            .map(|slot| {
                let life = slot.life.as_ref()?;
                let (answer, answered) = crossbeam_channel::bounded(1);
                let (node, incarnation) = (life.node.clone(), life.incarnation.clone());
                incarnation.spawn("report".to_string(), move || {
                    // Sending fails if the receiver is gone because the answer came too late.
                    let _ = answer.send(node.state());
                });
                Some((incarnation, answered))
            })
            .collect();
        let deadline = std::time::Instant::now() + PATIENCE;
        let answer = |(incarnation, answered): (Arc<Incarnation>, Receiver<State>)| {
            let state = answered.recv_deadline(deadline);
            // A server may shut down when its apply channel closes. Its answer would then show what we did to it.
            let is_disturbed = incarnation.has_lost_applier.load(Ordering::Relaxed);
            (!is_disturbed).then_some(state)
        };
        let states: Vec<_> = asked.into_iter().map(|asked| asked.and_then(answer)).collect();

        let mut remarks = String::new();
        for (server, state) in states.into_iter().enumerate() {
            match state {
                Some(Ok(state)) => self.run.note_answer(server, state),
                Some(Err(RecvTimeoutError::Timeout)) => {
                    remarks += &format!("state() of server {server} does not answer\n")
                }
                Some(Err(RecvTimeoutError::Disconnected)) => {
                    remarks += &format!("state() of server {server} panics\n")
                }
                None => {}
            }
        }
        remarks
    }

    fn saved(&self, server: usize) -> Option<Vec<u8>> {
        Some(self.slots.try_lock()?.get(server)?.disk.state())
    }

    fn summary(&self) -> String {
        let total = self.network.total();
        let highest = self.applied.lock().highest();
        format!(
            "{}, {} RPCs, {} bytes{}",
            text::count(self.slots.lock().len(), "peer"),
            text::thousands(total.calls),
            text::thousands(total.request_bytes + total.reply_bytes),
            if highest > 0 { format!(", index {highest}") } else { String::new() }
        )
    }

    fn shut_down(&self) {
        let servers = self.slots.lock().len();
        (0..servers).for_each(|server| self.crash(server, Death::Kill));
    }
}
