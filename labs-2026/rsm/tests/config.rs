//! The harness of the suite: three servers that replicate a counter with the student's library.

mod counter;
pub(crate) mod limits;
mod mit;
pub(crate) mod play;
mod probe;
mod submit;

use std::ops::Deref;
use std::sync::{Arc, Weak};

use labtest::events::Suspect;
use labtest::{Incarnation, Limit, NodeContext, Run, TestName, Violation, no_preempt, rules, servers};
use parking_lot::Mutex;
use raft::{RaftClient, RaftService};
use rsm::Rsm;
use service_testbed::limits::LEADER;
pub(crate) use service_testbed::limits::THREADS_END;
pub(crate) use service_testbed::mixed_faults::STORM;
use service_testbed::{AnyServer, Net, Setup, Testbed, raft_decoder};
pub(crate) use service_testbed::{ELECTION, NO_SNAPSHOTS};

use counter::{Counter, Ledger};
use limits::CATCH_UP;
pub(crate) use submit::Submit;

/// Number of seeds for each test, unless the environment sets another.
const SEEDS: u32 = 10;

/// The numbers of the servers.
pub(crate) const ALL: [usize; 3] = [0, 1, 2];

/// Number of attempts at a step that an election may interrupt.
const TRIES: usize = 5;

/// Runs a test with three connected servers. They make a snapshot when their Raft state has `max_raft_state` bytes.
pub(crate) fn rsm_test<F: Fn(&Config) + Send + Sync + 'static>(max_raft_state: Option<usize>, body: F) {
    service_testbed::play::offer_counterexamples(play::LABS);
    let probes = vec![probe::probe(max_raft_state.is_some())];
    labtest::run_probed(TestName::of::<F>(), SEEDS, Some(counter::review), probes, move |run| {
        let cfg = Config::new(run, max_raft_state);
        body(&cfg);
        run.leave_evidence(cfg.ledger.evidence());
    });
}

/// A cluster under test. Clones refer to the same cluster.
#[derive(Clone)]
pub(crate) struct Config {
    testbed: Testbed<AnyServer>,
    ledger: Arc<Ledger>,
    /// The last life of each server. The test bed owns them, so that a crash drops the student's handle.
    lives: Arc<Mutex<[Weak<RunningServer>; ALL.len()]>>,
}

/// Tests use the test bed directly for servers and links, and its run for phases, checks and time.
impl Deref for Config {
    type Target = Testbed<AnyServer>;

    fn deref(&self) -> &Testbed<AnyServer> {
        &self.testbed
    }
}

/// A server between a start and a crash.
struct RunningServer {
    rsm: Rsm<Counter>,
    incarnation: Arc<Incarnation>,
}

impl RunningServer {
    fn into_server(self: Arc<RunningServer>) -> AnyServer {
        let raft = self.rsm.raft();
        let peer = raft.clone();
        AnyServer {
            services: Arc::new(move || vec![peer.clone().into_service()]),
            state: Arc::new(move || raft.state()),
            kill: Arc::new(move || self.rsm.kill()),
        }
    }
}

impl Config {
    fn new(run: &Run, max_raft_state: Option<usize>) -> Config {
        let (ledger, lives) = (Arc::new(Ledger::default()), Arc::new(Mutex::new(ALL.map(|_| Weak::new()))));
        let (shared, all) = (ledger.clone(), lives.clone());
        let make = move |NodeContext { me, peers, disk, incarnation, .. }| {
            let peers = peers.into_iter().map(RaftClient::new).collect();
            let rsm = Rsm::new(peers, me, disk, max_raft_state, Counter::new(incarnation.clone(), &shared));
            let life = Arc::new(RunningServer { rsm, incarnation });
            no_preempt(|| all.lock()[me] = Arc::downgrade(&life));
            life.into_server()
        };
        let setup = Setup { decoder: raft_decoder!(raft), ..Setup::new(ALL.len(), Net::Near) };
        let testbed = Testbed::new(run, setup, make);
        testbed.start_all();
        Config { testbed, ledger, lives }
    }

    /// `None` if the server is down.
    fn life(&self, server: usize) -> Option<Arc<RunningServer>> {
        no_preempt(|| self.lives.lock()[server].upgrade()).filter(|life| life.incarnation.is_alive())
    }

    /// Cuts a server off from the other two, and returns them.
    pub(crate) fn cut_off(&self, server: usize) -> [usize; 2] {
        let others = [(server + 1) % 3, (server + 2) % 3];
        self.partition(&[&[server], &others]);
        others
    }

    /// Crashes all servers that still run, and starts all from their disks.
    pub(crate) fn restart_all(&self) {
        self.phase("all servers restart");
        self.all().for_each(|server| self.shut_down(server));
        self.all().for_each(|server| self.start(server));
        self.connect_all();
    }

    /// The leader of these servers, which must be a connected majority. Fails if they have none within [`LEADER`].
    #[track_caller]
    pub(crate) fn leader_among(&self, majority: &[usize]) -> usize {
        let leader = || self.leader_now().filter(|leader| majority.contains(leader));
        self.must(LEADER, leader, || {
            rules::NO_AGREEMENT.broken(format!("{} elected no leader within {LEADER}", servers(majority)))
        })
    }

    /// Increments the counter `times` times through the leader of these servers, and checks each reply.
    #[track_caller]
    pub(crate) fn increment(&self, majority: &[usize], times: usize) {
        let (mut done, mut failed) = (0, 0);
        while done < times {
            match self.submit(self.leader_among(majority)).succeeds() {
                true => (done, failed) = (done + 1, 0),
                false => failed += 1,
            }
            self.check_under(&rules::NO_AGREEMENT, failed < TRIES, || {
                format!("{TRIES} leaders in a row lost the lead before their `submit` had succeeded")
            });
        }
    }

    /// Fails unless every server soon has the newest count. All must be connected.
    #[track_caller]
    pub(crate) fn check_copies(&self) {
        self.check_copies_within(CATCH_UP, &|| self.increment(&ALL, 1));
    }

    #[track_caller]
    fn check_copies_within(&self, limit: Limit, increment: &dyn Fn()) {
        let demand = self.demand(limit);
        loop {
            self.wait_until(ELECTION, || self.ledger.straggler().is_none().then_some(()));
            let Some((server, straggler)) = self.ledger.straggler() else { return demand.met() };
            let advice =
                "every server must apply each command and each snapshot, whether or not a `submit` waits";
            self.check_under(&rules::NO_AGREEMENT, !demand.is_overdue(), || {
                self.suspect(&Suspect::Restorer(server));
                Violation::new(format!("{straggler}\nrule: {advice}")).server(server)
            });
            // A new leader commits nothing before it has an entry of its own term.
            increment();
        }
    }
}
