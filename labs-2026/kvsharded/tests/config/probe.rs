//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use kvsharded::{Clerk, Config as Configuration, Controller, Gid};
use labrpc::{Client, Event, Observer};
use labtest::{Probe, ProbeCluster, ProbeServer, TestName};
use service_testbed::{ELECTION, Endpoint};

use super::adapter::{connections, server};
use super::controller::recovers;
use super::{STORE, member, members};

pub(super) fn probes(test: TestName, snapshots: bool) -> Vec<Probe> {
    [of_shard(snapshots)].into_iter().chain(recovers(test).then(of_change)).collect()
}

/// The probe that moves a shard. It needs the store and two groups.
fn of_shard(snapshots: bool) -> Probe {
    Probe {
        work: "a put, a move of its shard and a get",
        is_due: true,
        servers: 7,
        holders: &[&[1, 2, 3], &[4, 5, 6]],
        durable: 1..7,
        snapshots,
        start: |context, limit| ProbeServer::of(server(context, limit, None)),
        write: put_and_move,
        read: |cluster| clerk(&cluster.readers_clients()).get("k").unwrap_or_default().0,
    }
}

fn put_and_move(cluster: &ProbeCluster, value: &str) {
    let (mut controller, first) = (controller(&cluster.clients()), Configuration::first(names(1)));
    controller.init_config(&first).expect("the store is empty");
    _ = clerk(&cluster.clients()).put("k", value, 0);
    let next = with_shard_moved(first, names(2));
    controller.change_config_to(&next).expect("no controller competes");
    assert!(controller.query() == next, "the change is published");
}

/// The probe that interrupts a change. The next controller must learn of the change through the store.
fn of_change() -> Probe {
    Probe {
        work: "a change that another controller has begun",
        holders: &[&[STORE]],
        durable: 0..0,
        write: begin_change,
        read: |cluster| {
            let mut controller = controller(&cluster.readers_clients());
            controller.init_controller();
            format!("{:?}", controller.query().groups)
        },
        ..of_shard(false)
    }
}

/// Begins a change that cannot finish: the controller reaches only the store. `value` is in the new servers' names.
fn begin_change(cluster: &ProbeCluster, value: &str) {
    let (clients, first) = (cluster.clients(), Configuration::first(names(1)));
    let mut controller = controller(&clients);
    controller.init_config(&first).expect("the store is empty");
    clients[STORE + 1..].iter().for_each(|client| cluster.network().enable(client, false));
    let next = with_shard_moved(first, names(2).iter().map(|name| format!("{name}/{value}")).collect());
    let first_move = Arc::new(FirstMove::default());
    cluster.network().observe(first_move.clone());
    let change = thread::spawn(move || controller.change_config_to(&next));
    // The probe's own time limit ends this loop.
    while !first_move.0.load(Ordering::SeqCst) && !change.is_finished() {
        thread::sleep(ELECTION / 20);
    }
}

/// Whether a controller has called a group. It must have stored its configuration by then.
#[derive(Default)]
struct FirstMove(AtomicBool);

impl Observer for FirstMove {
    fn observe(&self, Event { envelope, .. }: &Event<'_>) {
        self.0.fetch_or(member(envelope.from).is_none() && member(envelope.to).is_some(), Ordering::SeqCst);
    }
}

/// The next configuration, in which group 2 has these servers and the shard of the key.
fn with_shard_moved(mut config: Configuration, servers: Vec<String>) -> Configuration {
    config.num += 1;
    config.groups.insert(2, servers);
    config.shards[kvsharded::shard_of("k")] = 2;
    config
}

fn names(gid: Gid) -> Vec<String> {
    members(gid).map(|server| Endpoint::Server(server).to_string()).collect()
}

/// Makes a controller that ignores the part of a server's name after a slash, where `begin_change` puts the value.
fn controller(clients: &[Client]) -> Controller {
    let (store, make_end) = connections(clients, |server| server);
    Controller::new(store, Arc::new(move |name| make_end(name.split('/').next().unwrap_or(name))))
}

fn clerk(clients: &[Client]) -> Clerk {
    Clerk::new(controller(clients), connections(clients, |server| server).1)
}
