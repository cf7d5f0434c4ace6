//! Lab 3A: a key/value service that clerks see as one server (section 8), without snapshots.

use crate::appends;
pub(crate) use crate::config::one_partition;
use crate::config::{Config, NO_SNAPSHOTS, Net, kv_test};
use crate::load::{self, Load};

/// One client reads its own writes.
#[test]
fn basic_3A() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(1).run(cfg));
}

/// Operations do not wait for heartbeats.
#[test]
fn speed_3A() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        load::speed(cfg);
    });
}

/// Many clients at once.
#[test]
fn concurrent_3A() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(5).run(cfg));
}

/// Requests and replies are lost. A request that a clerk repeats is executed once.
#[test]
fn unreliable_3A() {
    kv_test(5, Net::Unreliable, NO_SNAPSHOTS, |cfg| Load::of(5).run(cfg));
}

/// Requests arrive twice, or so late that their clerk has already begun other operations. Late requests must
/// not be executed. (The original labs have no such network, and this is not one of their tests.)
#[test]
fn late_requests_3A() {
    kv_test(5, Net::Overtaking, NO_SNAPSHOTS, |cfg| Load::of(5).run(cfg));
}

/// Many clerks append to one key on an unreliable network. No text is lost, doubled or out of order.
#[test]
fn unreliable_one_key_3A() {
    kv_test(3, Net::Unreliable, NO_SNAPSHOTS, |cfg| {
        one_key(cfg);
    });
}

pub(crate) fn one_key(cfg: &Config) {
    const CLIENTS: usize = 5;
    const APPENDS: usize = 10;
    let mut clerk = cfg.clerk();
    clerk.put("k", "");

    cfg.phase("clerks append to one key");
    let clients: Vec<_> = (0..CLIENTS)
        .map(|client| {
            cfg.spawn(format!("worker {client}"), move |cfg| {
                let mut clerk = cfg.clerk();
                (0..APPENDS).for_each(|number| clerk.append("k", &appends::text(client, number)));
            })
        })
        .collect();
    clients.into_iter().for_each(|client| client.join());

    cfg.phase("the key holds all appends");
    for client in 0..CLIENTS {
        clerk.check_appends("k", client, APPENDS);
    }
}

/// A majority continues. The minority cannot, although it has the old leader.
#[test]
fn one_partition_3A() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| {
        one_partition(cfg);
    });
}

/// Partitions come and go while one client works.
#[test]
fn many_partitions_one_client_3A() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(1).with_partitions().run(cfg));
}

/// Partitions come and go while many clients work.
#[test]
fn many_partitions_many_clients_3A() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_partitions().run(cfg));
}

/// Operations that have returned to a client survive a crash of all servers.
#[test]
fn persist_one_client_3A() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(1).with_restarts().run(cfg));
}

/// Like `persist_one_client_3A`, with many clients.
#[test]
fn persist_concurrent_3A() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_restarts().run(cfg));
}

/// Like `persist_concurrent_3A`, on an unreliable network.
#[test]
fn persist_concurrent_unreliable_3A() {
    kv_test(5, Net::Unreliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_restarts().run(cfg));
}

/// Partitions, and crashes of all servers.
#[test]
fn persist_partition_3A() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_partitions().with_restarts().run(cfg));
}

/// Like `persist_partition_3A`, on an unreliable network.
#[test]
fn persist_partition_unreliable_3A() {
    kv_test(5, Net::Unreliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_partitions().with_restarts().run(cfg));
}

/// All these faults, with more clients, which use the same keys: the hardest test for linearizability.
#[test]
fn persist_partition_unreliable_linearizable_3A() {
    kv_test(7, Net::Unreliable, NO_SNAPSHOTS, |cfg| {
        Load::of(15).on_random_keys().with_partitions().with_restarts().run(cfg);
    });
}
