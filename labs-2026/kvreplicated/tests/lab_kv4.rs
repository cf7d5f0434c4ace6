//! Lab KV4: the store with versions on several servers, without snapshots.

use kvsingle::{MAX_KEY_BYTES, MAX_VALUE_BYTES};

use crate::config::versioned::scenarios;
use crate::config::{
    NO_SNAPSHOTS, Net, ReplicatedStore, kv_test, never_gives_up, one_partition, remembers_leader,
};
use crate::load::{self, Load};

/// A put takes effect at the key's version, and only there. The clerk remembers the leader.
#[test]
fn versions_KV4() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        scenarios::versions(&mut clerk);
        remembers_leader(cfg, &mut clerk);
    });
}

/// The clerk refuses keys and values above the limits.
#[test]
fn too_large_KV4() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        scenarios::limits(&mut cfg.clerk(), MAX_KEY_BYTES, MAX_VALUE_BYTES)
    });
}

/// One clerk reads its own writes.
#[test]
fn basic_KV4() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(1).run(cfg));
}

/// Operations do not wait for heartbeats.
#[test]
fn speed_KV4() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        load::speed(cfg);
    });
}

/// Of all clerks that put at one version, one succeeds.
#[test]
fn concurrent_KV4() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(5).run(cfg));
}

/// A repeated put that succeeds is certain. One that is refused need not be.
#[test]
fn lost_requests_KV4() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        scenarios::lost_requests(&mut cfg.clerk(), &cfg.control_messages())
    });
}

/// A put whose reply is lost takes effect once, and does not return `Version`.
#[test]
fn lost_replies_KV4() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        scenarios::lost_replies(&mut cfg.clerk(), &cfg.control_messages())
    });
}

/// A put and a get outlast a long outage.
#[test]
fn clerks_never_give_up_KV4() {
    labtest::needs_virtual_time("the outage is long");
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| never_gives_up(cfg, [cfg.clerk(), cfg.clerk()]));
}

/// Requests and replies are lost.
#[test]
fn unreliable_KV4() {
    kv_test(5, Net::Unreliable, NO_SNAPSHOTS, |cfg| Load::of(5).run(cfg));
}

/// A put takes effect although its server has answered that it does not lead.
#[test]
fn deposed_leader_KV4() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        clerk.write("k", "old", 0);
        let leader = cfg.leader();
        scenarios::deposed_leader(cfg, [leader, (leader + 1) % 3, (leader + 2) % 3], clerk, "k");
        cfg.clerk().check("k", "new", 2);
    });
}

/// The server that two clerks take for the leader is cut off from the other servers, and does not know that it was
/// replaced. It must not answer from its old table, and the clerks must not wait for it.
#[test]
fn silent_leader_KV4() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        let (mut getter, mut putter) = (cfg.clerk(), cfg.clerk());
        putter.write("k", "old", 0);
        getter.check("k", "old", 1);

        cfg.phase("the other servers elect a leader and change the key");
        let (majority, minority) = cfg.majority_without_leader();
        cfg.partition(&[&majority, &minority]);
        cfg.clerk_at(&majority).write("k", "new", 1);

        cfg.phase("the clerks ask the old leader first");
        let why = "a get must see every put that has returned";
        cfg.ask_old_leader(minority[0], || getter.check_get("k", Some(("new", 2)), why));
        cfg.ask_old_leader(minority[0], || putter.write("k", "newest", 2));
        getter.check("k", "newest", 3);
    });
}

/// A majority continues. The minority cannot, although it has the old leader.
#[test]
fn one_partition_KV4() {
    kv_test(5, Net::Unreliable, NO_SNAPSHOTS, |cfg| {
        one_partition(cfg);
    });
}

/// Partitions come and go while one clerk works.
#[test]
fn many_partitions_one_client_KV4() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(1).with_partitions().run(cfg));
}

/// Partitions come and go while many clerks work.
#[test]
fn many_partitions_many_clients_KV4() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_partitions().run(cfg));
}

/// Puts that have returned survive a crash of all servers.
#[test]
fn persist_one_client_KV4() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(1).with_restarts().run(cfg));
}

/// Like `persist_one_client_KV4`, with many clerks.
#[test]
fn persist_concurrent_KV4() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_restarts().run(cfg));
}

/// Like `persist_concurrent_KV4`, on an unreliable network.
#[test]
fn persist_concurrent_unreliable_KV4() {
    kv_test(5, Net::Unreliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_restarts().run(cfg));
}

/// Partitions, and crashes of all servers.
#[test]
fn persist_partition_KV4() {
    kv_test(5, Net::Reliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_partitions().with_restarts().run(cfg));
}

/// Like `persist_partition_KV4`, on an unreliable network.
#[test]
fn persist_partition_unreliable_KV4() {
    kv_test(5, Net::Unreliable, NO_SNAPSHOTS, |cfg| Load::of(5).with_partitions().with_restarts().run(cfg));
}

/// All these faults, with more servers, clerks and keys.
#[test]
fn persist_partition_unreliable_linearizable_KV4() {
    kv_test(7, Net::Unreliable, NO_SNAPSHOTS, |cfg| {
        Load::of(15).on_keys(100).with_partitions().with_restarts().run(cfg)
    });
}
