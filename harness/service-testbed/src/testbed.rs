//! [`Testbed`]: the servers of a test, and everything that a test does to them.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use test_runner::events::{Cast, Endpoint};
use test_runner::testbed::{BaseTestbed, ELECTION, new_network};
use test_runner::{Cluster, Limit, Node, NodeContext, Run, Task, observe, rules, servers};

use crate::hosts::{Host, Hosts};
use crate::limits::LEADER;
use crate::network::SharedNetwork;
use crate::setup::Setup;

/// Time between two looks for a leader.
const LEADER_PAUSE: Duration = ELECTION.checked_div(10).unwrap();

/// Servers on a network, and the machines of their clerks. Clones refer to the same ones.
///
/// Many threads can use it at once. Its waits end when the run is over. Its checks fail the run with a
/// message for the student, at the line of the test.
#[derive(Clone)]
pub struct Testbed<N> {
    base: BaseTestbed<N>,
    hosts: Arc<Hosts>,
    was_partitioned: Arc<AtomicBool>,
}

impl<N> Deref for Testbed<N> {
    type Target = BaseTestbed<N>;

    fn deref(&self) -> &BaseTestbed<N> {
        &self.base
    }
}

impl<N: Node> Testbed<N> {
    /// Makes the network and the cluster. `make` makes a server, at each start. No server runs before
    /// [`start_all`](Testbed::start_all).
    pub fn new(
        run: &Run,
        setup: Setup,
        make: impl Fn(NodeContext) -> N + Send + Sync + 'static,
    ) -> Testbed<N> {
        Testbed::from_boxed(run, setup, Box::new(make))
    }

    pub(crate) fn from_boxed(
        run: &Run,
        setup: Setup,
        make: Box<dyn Fn(NodeContext) -> N + Send + Sync>,
    ) -> Self {
        let network = new_network::<N>(run, setup.latency, setup.faults);
        let cluster = Cluster::in_groups(run, network, setup.groups, make);
        cluster.watch(setup.decoder);
        run.set_cast(Cast::default);
        let hosts = Hosts::new(run, SharedNetwork::of(&cluster), cluster.servers());
        Testbed { base: BaseTestbed::new(run, cluster), hosts, was_partitioned: observe(Arc::default) }
    }

    /// Starts all servers for the first time, and connects them.
    pub fn start_all(&self) {
        self.all().for_each(|server| self.cluster().start(server));
        self.all().for_each(|server| self.cluster().connect(server));
    }

    // Time.

    /// Demands that `task` ends within `limit`, by the clock of a [`Demand`](test_runner::Demand). Returns false if it
    /// does not. The caller then fails the run.
    #[must_use]
    pub fn finishes<T>(&self, task: &Task<T>, limit: Limit) -> bool {
        let demand = self.demand(limit);
        while !task.is_done_within(demand.next_wait()) {
            if demand.is_overdue() {
                return false;
            }
        }
        demand.met();
        true
    }

    /// Yields the numbers below `count`, until half the time of the test is over. A solution with long timeouts then
    /// plays fewer rounds, and does not run out of time.
    pub fn rounds_in_time(&self, count: usize) -> impl Iterator<Item = usize> {
        (0..count).take_while(|&round| round == 0 || self.elapsed() < Limit::TEST.duration() / 2)
    }

    // The machines of clerks.

    /// Makes the machine of the next clerk, which knows all servers and reaches only these.
    pub fn clerk_host(&self, reach: &[usize]) -> Host {
        self.hosts.add_clerk(reach)
    }

    /// Makes a machine that is no clerk of the service and reaches all servers. Returns its client for each
    /// server.
    pub fn other_host(&self, name: &str) -> Vec<labrpc::Client> {
        self.hosts.add_other(name)
    }

    pub(crate) fn hosts(&self) -> &Arc<Hosts> {
        &self.hosts
    }

    // Links.

    /// Connects all servers with each other, and every clerk with every server.
    pub fn connect_all(&self) {
        self.note("all are connected");
        self.all().for_each(|server| self.cluster().connect(server));
        let all: Vec<usize> = self.all().collect();
        self.hosts.set_reach(|| &all);
    }

    /// Cuts the links between servers of different sides. Clerks still reach the same servers as before.
    pub fn partition(&self, sides: &[&[usize]]) {
        let shown: Vec<String> = sides.iter().map(|side| servers(side)).collect();
        self.note(format!("partition: {}", shown.join(" | ")));
        self.expect_partitions();
        self.cluster().partition(sides);
    }

    pub(crate) fn expect_partitions(&self) {
        self.was_partitioned.store(true, Ordering::SeqCst);
    }

    /// Whether the test has ever called [`partition`](Testbed::partition), or has random partitions.
    pub fn was_partitioned(&self) -> bool {
        self.was_partitioned.load(Ordering::SeqCst)
    }

    /// Decides at random, for each existing clerk, whether it reaches all servers or only those of one side.
    pub fn scatter_clerks(&self, sides: [&[usize]; 2]) {
        let all: Vec<usize> = self.all().collect();
        self.hosts.set_reach(|| sides.get(self.random_below(4) as usize).copied().unwrap_or(&all));
    }

    /// Opens or cuts the links between a server and the others of its group. Its links to clerks and to other
    /// groups stay as they are.
    pub fn set_group_links(&self, server: usize, open: bool) {
        self.note_fault();
        let groups = self.cluster().groups();
        for other in groups.members(groups.id_of(server)).filter(|&other| other != server) {
            for (from, to) in [(server, other), (other, server)] {
                if let Some(client) = self.cluster().client(from, to) {
                    self.network().enable(&client, open);
                }
            }
        }
    }

    // Leaders.

    /// The server that leads the highest term of the first group at this moment, if there is one.
    pub fn leader_now(&self) -> Option<usize> {
        self.cluster().leader(self.cluster().groups().id_of(0))
    }

    /// The server that leads the highest term of a group. `None` if there is no leader within [`LEADER`].
    pub fn wait_for_leader(&self, group: u64) -> Option<usize> {
        self.demand_leader(group, None)
    }

    fn demand_leader(&self, group: u64, except: Option<usize>) -> Option<usize> {
        let demand = self.demand(LEADER);
        loop {
            if let Some(leader) = self.cluster().leader(group).filter(|&leader| Some(leader) != except) {
                demand.met();
                return Some(leader);
            }
            if demand.is_overdue() {
                return None;
            }
            self.sleep(LEADER_PAUSE);
        }
    }

    /// The server that leads the highest term of the first group. Fails if there is no leader within
    /// [`LEADER`]. Call it while all servers are connected.
    #[track_caller]
    pub fn leader(&self) -> usize {
        let Some(leader) = self.wait_for_leader(self.cluster().groups().id_of(0)) else {
            self.fail_under(
                &rules::NO_AGREEMENT,
                format!(
                    "no leader was elected within {LEADER}, although all servers are connected (section 5.2)"
                ),
            )
        };
        leader
    }

    /// The server that leads in place of `old`, which is cut off from a majority of the first group. Fails if there is
    /// none within [`LEADER`]. A write that has returned proves no election, because the clerk may be wrong.
    #[track_caller]
    pub fn successor_of(&self, old: usize) -> usize {
        if let Some(leader) = self.demand_leader(self.cluster().groups().id_of(0), Some(old)) {
            return leader;
        }
        let text =
            format!("the majority without server {old} elected no leader within {LEADER} (section 5.2)");
        self.fail_under(&rules::NO_AGREEMENT, text)
    }

    /// Whether a server leads its group at one of `times` moments, which are `pause` apart.
    pub fn leads_within(&self, times: u32, pause: Duration, server: usize) -> bool {
        (0..times).any(|_| {
            self.sleep(pause);
            self.cluster().leader(self.cluster().groups().id_of(server)) == Some(server)
        })
    }

    /// Runs `operation`, in which a clerk is meant to ask `old`, a leader that is cut off from its group. The run
    /// counts as not exercised if that server has stepped down before, or gets no request.
    pub fn ask_old_leader(&self, old: usize, operation: impl FnOnce()) {
        let requests = || self.network().counts(&Endpoint::Server(old).to_string()).delivered;
        let (leads, before) = (self.cluster().state(old).is_some_and(|state| state.is_leader), requests());
        operation();
        self.reached(leads && requests() > before, "no clerk asked the old leader before it stepped down");
    }

    /// Returns a majority of the servers without the leader, and the other servers with the leader.
    #[track_caller]
    pub fn majority_without_leader(&self) -> (Vec<usize>, Vec<usize>) {
        let leader = self.leader();
        let (mut majority, mut minority) = (Vec::new(), vec![leader]);
        for server in self.all().filter(|&server| server != leader) {
            let side = if majority.len() <= self.servers() / 2 { &mut majority } else { &mut minority };
            side.push(server);
        }
        (majority, minority)
    }

    // Crashes, stalls and clocks.

    /// Crashes a server. Its disk stays.
    pub fn shut_down(&self, server: usize) {
        self.note(format!("server {server} crashes"));
        self.cluster().crash(server);
    }

    /// Like [`shut_down`](Testbed::shut_down), but always calls the server's `kill`. After `shut_down` the
    /// threads may just stop, as when the power is cut.
    pub fn kill(&self, server: usize) {
        self.note(format!("server {server} is killed"));
        self.cluster().kill(server);
    }

    /// Starts a server from its disk, but does not connect it.
    pub fn start(&self, server: usize) {
        self.note(format!("server {server} starts"));
        self.cluster().start(server);
    }

    /// Starts a server from its disk, and connects it.
    pub fn start_server(&self, server: usize) {
        self.cluster().start(server);
        self.cluster().connect(server);
    }

    /// Stops a server's threads until [`thaw`](Testbed::thaw), like a machine that stalls. Works in virtual
    /// time only.
    pub fn freeze(&self, server: usize) {
        self.note(format!("server {server} stalls"));
        self.cluster().freeze(server);
    }

    /// Ends a [`freeze`](Testbed::freeze).
    pub fn thaw(&self, server: usize) {
        self.note(format!("server {server} goes on"));
        self.cluster().thaw(server);
    }

    /// Makes the threads of a server stall for up to `max`, after one in `one_in` of the schedule's
    /// preemptions. If `one_in` is 0, the stalls end. Works in virtual time only.
    pub fn set_stalls(&self, server: usize, one_in: u32, max: Duration) {
        self.cluster().set_stalls(server, one_in, max);
    }

    /// Makes a server's clock run fast by `ppm` parts per million, or slow if `ppm` is negative. Works in
    /// virtual time only.
    pub fn set_drift(&self, server: usize, ppm: i64) {
        self.note_fault();
        self.cluster().set_drift(server, ppm);
    }

    /// Fails if a server that was killed at least 10 s ago still has threads. In real time the threads are
    /// unknown, and nothing is checked.
    #[track_caller]
    pub fn check_killed_threads_ended(&self) {
        self.check_no_overdue_threads(|overdue| format!("{}: `kill` must end every thread", overdue[0]));
    }
}
