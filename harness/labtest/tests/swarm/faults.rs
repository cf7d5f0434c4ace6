//! The effect of each fault on messages or servers, and that it ends.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use labrpc::{Event, Faults, Kind, Observer, Step};
use labtest::swarm::{Fault, Swarm};
use labtest::{Cluster, Run};

use super::{EchoClient, Server, cluster};

const LONG: Duration = Duration::from_secs(5);

/// The number by which [`Toy::failing`] names the client.
const CLIENT: usize = 3;

/// Three connected servers, and a client.
struct Toy {
    run: Run,
    cluster: Cluster<Server>,
    clients: Vec<EchoClient>,
    delivered: Arc<Requests>,
}

#[derive(Default)]
struct Requests(AtomicUsize);

impl Observer for Requests {
    fn observe(&self, event: &Event<'_>) {
        let is_delivered = (event.envelope.kind, event.step) == (Kind::Request, Step::Delivered);
        self.0.fetch_add(is_delivered.into(), Ordering::SeqCst);
    }
}

impl Toy {
    /// The time that a call takes, if it is answered within `limit`.
    fn call(&self, from: usize, to: usize, limit: Duration) -> Option<Duration> {
        let client = match from {
            CLIENT => self.clients[to].clone(),
            _ => EchoClient::new(self.cluster.client(from, to)?),
        };
        let begun = self.run.elapsed();
        client.echo(&1).timeout(limit).wait().ok().map(|_| self.run.elapsed() - begun)
    }

    /// The callers and servers between which a call fails.
    fn failing(&self) -> BTreeSet<(usize, usize)> {
        let pairs = (0..=CLIENT).flat_map(|from| (0..3).map(move |to| (from, to)));
        pairs.filter(|&(from, to)| from != to && self.call(from, to, LONG / 50).is_none()).collect()
    }

    /// The times of 200 calls of the client to server 0.
    fn times(&self) -> Vec<Option<Duration>> {
        (0..200).map(|_| self.call(CLIENT, 0, 2 * LONG)).collect()
    }

    fn losses(&self) -> usize {
        self.times().iter().filter(|time| time.is_none()).count()
    }

    fn slowest(&self) -> Duration {
        self.times().into_iter().map(|time| time.expect("no call is lost")).max().unwrap()
    }

    fn running(&self) -> usize {
        (0..3).filter(|&server| self.cluster.node(server).is_some()).count()
    }

    /// The requests that arrive when the faults end, after 30 calls from `from`.
    fn copies(&self, from: usize, swarm: &mut Swarm<'_, Server>) -> usize {
        (0..30).for_each(|_| assert!(self.call(from, 1, LONG).is_some()));
        let before = self.delivered.0.load(Ordering::SeqCst);
        swarm.finish();
        self.run.sleep(LONG);
        self.delivered.0.load(Ordering::SeqCst) - before
    }
}

/// Begins a fault at server 0 and calls `check`. After the fault's end, all calls must be quick again.
fn with(fault: Fault, run: &Run, check: impl FnOnce(&Toy, &mut Swarm<'_, Server>)) {
    let (cluster, clients) = cluster(run);
    (0..3).for_each(|server| cluster.connect(server));
    let toy = Toy { run: run.clone(), cluster, clients, delivered: Arc::default() };
    toy.cluster.network().observe(toy.delivered.clone());
    let mut swarm = Swarm::new(run, &toy.cluster, &[fault]);
    assert_eq!(toy.failing(), [].into());
    swarm.inject(fault, 0, LONG);
    check(&toy, &mut swarm);
    swarm.finish();
    assert_eq!(toy.failing(), [].into());
    assert!(toy.slowest() < Duration::from_millis(4));
}

#[test]
fn a_crash_stops_one_server() {
    labtest::run(|run| {
        with(Fault::Crash, run, |toy, swarm| assert_eq!((toy.running(), swarm.awake()), (2, vec![1, 2])))
    });
}

#[test]
fn a_group_crash_stops_all_its_servers() {
    labtest::run(|run| with(Fault::GroupCrash, run, |toy, _| assert_eq!(toy.running(), 0)));
}

#[test]
fn a_frozen_server_answers_when_it_thaws() {
    labtest::run(|run| {
        with(Fault::Freeze, run, |toy, swarm| {
            assert_eq!(toy.call(CLIENT, 0, LONG), None);
            let call = toy.clients[0].echo(&7);
            toy.run.sleep(LONG);
            swarm.finish();
            assert_eq!(call.wait(), Ok(7));
        });
    });
}

#[test]
fn stalls_delay_a_handler() {
    labtest::run(|run| with(Fault::Stalls, run, |toy, _| assert!(toy.slowest() > Duration::from_millis(4))));
}

#[test]
fn only_clients_reach_an_isolated_server() {
    labtest::run(|run| {
        with(Fault::Isolation, run, |toy, _| {
            assert_eq!(toy.failing(), [(0, 1), (0, 2), (1, 0), (2, 0)].into())
        });
    });
}

#[test]
fn a_partition_has_two_sides() {
    labtest::run(|run| {
        with(Fault::Partition, run, |toy, _| {
            let apart = |alone| {
                BTreeSet::from_iter(
                    (0..3).filter(|&it| it != alone).flat_map(|it| [(it, alone), (alone, it)]),
                )
            };
            assert!((0..3).any(|alone| toy.failing() == apart(alone)), "{:?}", toy.failing());
        });
    });
}

#[test]
fn a_one_way_cut_loses_the_requests_of_one_server_and_the_replies_to_the_other() {
    labtest::run(|run| {
        with(Fault::OneWayCut, run, |toy, _| {
            let before = toy.delivered.0.load(Ordering::SeqCst);
            let failing = toy.failing();
            assert!([1, 2].iter().any(|&other| failing == [(0, other), (other, 0)].into()), "{failing:?}");
            assert_eq!(toy.delivered.0.load(Ordering::SeqCst) - before, 8, "of nine requests");
        });
    });
}

#[test]
fn no_client_reaches_an_unreachable_group() {
    labtest::run(|run| {
        with(Fault::UnreachableGroup, run, |toy, _| {
            assert_eq!(toy.failing(), [0, 1, 2].map(|to| (CLIENT, to)).into())
        });
    });
}

#[test]
fn random_loss_adds_to_the_faults_of_the_test() {
    labtest::run(|run| {
        with(Fault::Loss, run, |toy, swarm| {
            assert!((10..80).contains(&toy.losses()));
            toy.cluster.network().set_faults(Faults { reply_loss: 1.0, ..Faults::reliable() });
            assert_eq!(toy.losses(), 200);
            swarm.finish();
            assert_eq!(toy.losses(), 200);
            toy.cluster.network().set_faults(Faults::reliable());
        });
    });
}

#[test]
fn a_lost_kind_stops_each_call_of_a_procedure() {
    labtest::run(|run| with(Fault::LostKind, run, |toy, _| assert_eq!(toy.losses(), 200)));
}

#[test]
fn a_late_kind_delays_some_messages_and_loses_none() {
    labtest::run(|run| {
        with(Fault::LateKind, run, |toy, _| {
            let calls =
                Vec::from_iter((0..40).map(|_| toy.call(CLIENT, 0, 2 * LONG).expect("no call is lost")));
            assert!(
                calls.iter().any(|time| *time > LONG / 10) && calls.iter().any(|time| *time < LONG / 1000)
            );
        });
    });
}

#[test]
fn copies_repeat_only_requests_of_servers() {
    labtest::run(|run| {
        with(Fault::Copies, run, |toy, swarm| {
            assert!(toy.copies(0, swarm) > 0);
            swarm.inject(Fault::Copies, 0, LONG);
            assert_eq!(toy.copies(CLIENT, swarm), 0);
        });
    });
}

#[test]
fn client_copies_repeat_only_requests_of_clients() {
    labtest::run(|run| {
        with(Fault::ClientCopies, run, |toy, swarm| {
            assert!(toy.copies(CLIENT, swarm) > 0);
            swarm.inject(Fault::ClientCopies, 0, LONG);
            assert_eq!(toy.copies(0, swarm), 0);
        });
    });
}
