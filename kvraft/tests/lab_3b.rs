//! Lab 3B: the service makes snapshots, so that the log does not grow for ever (section 7).

use crate::config::{Net, SNAPSHOT_CONTENT, kv_test, scenarios};
use crate::load::{self, Load};

/// Size of the Raft state, in bytes, at which the service makes a snapshot.
const MAX_RAFT_STATE: Option<usize> = Some(1000);

/// A server that was cut off until the log no longer has the entries it needs gets a snapshot, and then has
/// every value.
#[test]
fn snapshot_rpc_3B() {
    kv_test(3, Net::Reliable, MAX_RAFT_STATE, |cfg| {
        scenarios::snapshot_rpc(cfg);
    });
}

/// A snapshot holds the current state, not the history.
#[test]
fn snapshot_size_3B() {
    kv_test(3, Net::Near, MAX_RAFT_STATE, |cfg| scenarios::snapshot_size(cfg, SNAPSHOT_CONTENT));
}

/// Snapshots do not slow the service down.
#[test]
fn speed_3B() {
    kv_test(3, Net::Near, MAX_RAFT_STATE, |cfg| {
        load::speed(cfg);
    });
}

/// All servers crash, and continue from their snapshots.
#[test]
fn snapshot_recover_3B() {
    kv_test(5, Net::Reliable, MAX_RAFT_STATE, |cfg| Load::of(1).with_restarts().run(cfg));
}

/// Like `snapshot_recover_3B`, with many clients.
#[test]
fn snapshot_recover_many_clients_3B() {
    kv_test(5, Net::Reliable, MAX_RAFT_STATE, |cfg| Load::of(20).with_restarts().run(cfg));
}

/// Snapshots on an unreliable network.
#[test]
fn snapshot_unreliable_3B() {
    kv_test(5, Net::Unreliable, MAX_RAFT_STATE, |cfg| Load::of(5).run(cfg));
}

/// An unreliable network, and crashes of all servers.
#[test]
fn snapshot_unreliable_recover_3B() {
    kv_test(5, Net::Unreliable, MAX_RAFT_STATE, |cfg| Load::of(5).with_restarts().run(cfg));
}

/// An unreliable network, partitions, and crashes of all servers.
#[test]
fn snapshot_unreliable_recover_concurrent_partition_3B() {
    kv_test(5, Net::Unreliable, MAX_RAFT_STATE, |cfg| {
        Load::of(5).with_partitions().with_restarts().run(cfg);
    });
}

/// All these faults, with more clients, which use the same keys: the hardest test for linearizability.
#[test]
fn snapshot_unreliable_recover_concurrent_partition_linearizable_3B() {
    kv_test(7, Net::Unreliable, MAX_RAFT_STATE, |cfg| {
        Load::of(15).on_random_keys().with_partitions().with_restarts().run(cfg);
    });
}
