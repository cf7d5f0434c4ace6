//! Tests of clusters, in runs of their own.

use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use labnode::{Persister, State};
use labrpc::{Network, NetworkOptions, RpcError, Service};
use parking_lot::Mutex;

use crate::{Cluster, Node, NodeContext, Run, runner};

labrpc::service! {
    /// Answers with the server's number.
    service "toy" {
        trait ToyService; client ToyClient;
        rpc number(()) -> usize;
    }
}

/// A server that knows its number. Its `kill` tries to do what a dying server must not be able to do.
#[derive(Clone)]
struct Toy {
    me: usize,
    peers: Vec<ToyClient>,
    disk: Persister,
    killed: Arc<AtomicUsize>,
    /// Whether `state()` never answers.
    hangs: bool,
    /// Whether `kill()` panics.
    panics: bool,
}

impl Toy {
    fn reaches(&self, other: usize) -> bool {
        self.peers[other].number(&()).wait() == Ok(other)
    }
}

impl ToyService for Toy {
    fn number(&self, (): ()) -> labrpc::Result<usize> {
        Ok(self.me)
    }
}

impl Node for Toy {
    fn services(&self) -> Vec<Service> {
        vec![self.clone().into_service()]
    }

    fn state(&self) -> State {
        if self.hangs {
            loop {
                std::thread::park();
            }
        }
        State { term: 7, is_leader: self.me == 1 }
    }

    fn kill(&self) {
        self.killed.fetch_add(1, Ordering::SeqCst);
        assert!(!self.panics, "the toy does not want to die");
        assert!(!self.reaches(0), "a dying server reached another");
        self.disk.append(b" written late");
    }
}

fn toy(context: NodeContext) -> Toy {
    Toy {
        me: context.me,
        peers: context.peers.into_iter().map(ToyClient::new).collect(),
        disk: context.disk,
        killed: Arc::default(),
        hangs: false,
        panics: false,
    }
}

/// Starts servers that `make` makes.
fn cluster(
    run: &Run,
    servers: usize,
    make: impl Fn(NodeContext) -> Toy + Send + Sync + 'static,
) -> Cluster<Toy> {
    let cluster = Cluster::new(run, Network::new(NetworkOptions::default()), servers, make);
    (0..servers).for_each(|server| cluster.start(server));
    cluster
}

/// The report of a run of `body`, which must fail. The run is in real time, so that its servers can be asked
/// afterwards.
fn report_of(body: impl FnOnce(&Run) + Send + 'static) -> String {
    runner::tests::in_real_time(runner::LIMITS, body).expect_err("the run passed")
}

fn node(cluster: &Cluster<Toy>, server: usize) -> Toy {
    cluster.node(server).expect("it is alive").0
}

/// The servers that each server can reach.
fn links(cluster: &Cluster<Toy>) -> Vec<Vec<usize>> {
    let all = 0..cluster.servers();
    all.clone()
        .map(|from| {
            all.clone().filter(|&to| cluster.node(from).is_some_and(|(toy, _)| toy.reaches(to))).collect()
        })
        .collect()
}

#[test]
fn links_are_open_between_connected_servers_on_one_side() {
    crate::run(|run| {
        let cluster = cluster(run, 4, toy);
        assert_eq!(links(&cluster), [[0; 0]; 4]);
        (0..3).for_each(|server| cluster.connect(server));
        assert_eq!(links(&cluster), [vec![0, 1, 2], vec![0, 1, 2], vec![0, 1, 2], vec![]]);
        cluster.disconnect(1);
        assert_eq!(links(&cluster), [vec![0, 2], vec![], vec![0, 2], vec![]]);
        cluster.partition(&[&[0, 1], &[3]]);
        assert_eq!(links(&cluster), [vec![0, 1], vec![0, 1], vec![], vec![3]]);
        assert!(cluster.is_connected(3) && !cluster.is_connected(2));
    });
}

#[test]
fn a_crash_takes_effect_before_the_server_is_told() {
    crate::run(|run| {
        let cluster = cluster(run, 2, toy);
        (0..2).for_each(|server| cluster.connect(server));
        let (old, incarnation) = cluster.node(1).unwrap();
        old.disk.save(b"saved".to_vec(), None);

        cluster.kill(1);
        cluster.kill(1);
        assert_eq!(old.killed.load(Ordering::SeqCst), 1);
        assert!(!incarnation.is_alive() && cluster.node(1).is_none() && cluster.state(1).is_none());
        assert_eq!(old.disk.state(), b"saved written late");
        assert_eq!(cluster.disk(1).state(), b"saved");
        assert_eq!(old.peers[0].number(&()).wait(), Err(RpcError::Stopped));
        assert_eq!(links(&cluster), [vec![0], vec![]]);

        cluster.start(1);
        assert_eq!(node(&cluster, 1).disk.state(), b"saved");
        assert_eq!(links(&cluster), [vec![0], vec![]]);
        cluster.connect(1);
        assert_eq!(links(&cluster), [[0, 1], [0, 1]]);
        assert_eq!(old.peers[0].number(&()).wait(), Err(RpcError::Stopped));
    });
}

#[test]
fn starting_a_living_server_crashes_it_first() {
    crate::run(|run| {
        let cluster = cluster(run, 1, toy);
        let (old, incarnation) = cluster.node(0).unwrap();
        cluster.start(0);
        assert!(!incarnation.is_alive() && cluster.node(0).unwrap().1.is_alive());
        assert!(old.killed.load(Ordering::SeqCst) <= 1, "it is killed, or its power is cut");
        assert_eq!(node(&cluster, 0).killed.load(Ordering::SeqCst), 0);
    });
}

#[test]
fn a_panic_in_kill_fails_its_server_and_the_others_are_still_killed() {
    for crashed_by_the_test in [true, false] {
        let toys = Arc::new(Mutex::new(Vec::new()));
        let seen = toys.clone();
        let report = report_of(move |run| {
            let cluster = cluster(run, 3, |context| Toy { panics: context.me == 1, ..toy(context) });
            *seen.lock() = (0..3).map(|server| node(&cluster, server)).collect();
            if crashed_by_the_test {
                cluster.kill(1);
            }
        });
        let place = concat!("at ", file!(), ":");
        for part in ["the toy does not want to die", place, "thread `test` of server 1"] {
            assert!(report.contains(part), "{part:?} is missing in: {report}");
        }
        assert!(!report.contains("no failure"), "{report}");
        if crashed_by_the_test {
            assert!(!report.contains("\n0       crashed"), "a server was ended before the report: {report}");
        }
        for toy in &*toys.lock() {
            assert_eq!(toy.killed.load(Ordering::SeqCst), 1, "kills of server {}", toy.me);
            assert_eq!(toy.peers[0].number(&()).wait(), Err(RpcError::Stopped));
        }
    }
}

#[test]
fn a_server_that_panics_while_it_is_made_can_send_nothing_more() {
    let answer = Arc::new(Mutex::new(None));
    let its = answer.clone();
    let report = report_of(move |run| {
        let clients = Arc::new(Mutex::new(Vec::new()));
        let seen = clients.clone();
        let network = Network::new(NetworkOptions::default());
        let cluster: Cluster<Toy> = Cluster::new(run, network, 1, move |context| {
            *seen.lock() = context.peers;
            panic!("not me")
        });
        let starting = panic::catch_unwind(AssertUnwindSafe(|| cluster.start(0)));
        assert!(starting.is_err());
        let client = ToyClient::new(clients.lock()[0].clone());
        *its.lock() = Some(client.number(&()).wait());
    });
    assert!(report.contains("not me") && report.contains("of server 0"), "{report}");
    assert_eq!(*answer.lock(), Some(Err(RpcError::Stopped)));
}

#[test]
fn the_report_does_not_wait_for_a_server_that_hangs() {
    crate::run(|run| {
        let cluster = cluster(run, 3, |context| Toy { hangs: context.me == 2, ..toy(context) });
        cluster.connect(1);
        cluster.crash(0);
        let subjects = run.attached(|attached| attached.subjects.clone());
        let report = subjects[0].report(None);
        assert_eq!(report, "state() of server 2 does not answer\n");
    });
}
