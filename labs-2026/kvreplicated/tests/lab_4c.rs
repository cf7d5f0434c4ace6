//! Lab 4C: the store makes snapshots, so that the log does not grow for ever (section 7).

use crate::config::{Net, kv_test, scenarios};
use crate::load::{self, Load};

/// Size of the Raft state, in bytes, at which the servers make a snapshot.
const MAX_RAFT_STATE: Option<usize> = Some(1000);

/// A server that has missed more entries than the log keeps gets a snapshot, and is then needed for a majority.
#[test]
fn snapshot_rpc_4C() {
    kv_test(3, Net::Reliable, MAX_RAFT_STATE, |cfg| {
        scenarios::snapshot_rpc(cfg);
    });
}

/// A snapshot holds the current state, not the history.
#[test]
fn snapshot_size_4C() {
    kv_test(3, Net::Near, MAX_RAFT_STATE, |cfg| {
        scenarios::snapshot_size(cfg, "the current values and versions")
    });
}

/// Snapshots do not slow the service down.
#[test]
fn speed_4C() {
    kv_test(3, Net::Near, MAX_RAFT_STATE, |cfg| {
        load::speed(cfg);
    });
}

/// All servers crash, and continue from their snapshots.
#[test]
fn snapshot_recover_4C() {
    kv_test(5, Net::Reliable, MAX_RAFT_STATE, |cfg| Load::of(1).with_restarts().run(cfg));
}

/// Like `snapshot_recover_4C`, with many clerks.
#[test]
fn snapshot_recover_many_clients_4C() {
    kv_test(5, Net::Reliable, MAX_RAFT_STATE, |cfg| Load::of(20).with_restarts().run(cfg));
}

/// Snapshots on an unreliable network.
#[test]
fn snapshot_unreliable_4C() {
    kv_test(5, Net::Unreliable, MAX_RAFT_STATE, |cfg| Load::of(5).run(cfg));
}

/// An unreliable network, and crashes of all servers.
#[test]
fn snapshot_unreliable_recover_4C() {
    kv_test(5, Net::Unreliable, MAX_RAFT_STATE, |cfg| Load::of(5).with_restarts().run(cfg));
}

/// An unreliable network, partitions, and crashes of all servers.
#[test]
fn snapshot_unreliable_recover_concurrent_partition_4C() {
    kv_test(5, Net::Unreliable, MAX_RAFT_STATE, |cfg| Load::of(5).with_partitions().with_restarts().run(cfg));
}

/// All these faults, with more servers, clerks and keys.
#[test]
fn snapshot_unreliable_recover_concurrent_partition_linearizable_4C() {
    kv_test(7, Net::Unreliable, MAX_RAFT_STATE, |cfg| {
        Load::of(15).on_keys(100).with_partitions().with_restarts().run(cfg)
    });
}
