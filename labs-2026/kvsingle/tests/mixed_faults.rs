//! Random mixes of faults and operations.

use std::time::Duration;

use labtest::swarm::{Fault, Operation, Swarm, warn_of_growth};

use crate::config::{Answers, Client, Locks, Net, TestLock, VERSIONED_OPERATIONS, lock_test};

/// This server never fails, and its requests are neither late nor copied.
const FAULTS: &[Fault] = &[Fault::Loss, Fault::LostKind, Fault::UnreachableGroup];

const LOCK_OPERATIONS: &[Operation<TestLock>] = &[
    ("take a lock briefly", |lock, _| {
        lock.acquire();
        lock.release();
    }),
    ("keep a lock", |lock, _| {
        lock.acquire();
        lock.keep();
        lock.release();
    }),
];

#[test]
fn mixed_faults_KV2() {
    lock_test(Net::Near, |cfg| {
        let (locks, mut swarm) = (Locks::new(cfg), Swarm::new(cfg, cfg.cluster(), FAULTS));
        let handle = |answers| locks.handle(&locks.clerk(answers), "l");
        for answers in [Answers::Unchanged, Answers::Unchanged, Answers::OftenMaybe] {
            swarm.client(handle(answers), LOCK_OPERATIONS);
        }
        cfg.phase("three clients wait for a lock that another keeps");
        let mut holder = handle(Answers::Unchanged);
        holder.acquire();
        swarm.warn_of_idle_calls();
        holder.release();
        swarm.finish();

        for cfg in [cfg.clone(), cfg.clone()] {
            swarm.client(Client::new(&[String::new()], move || cfg.clerk()), VERSIONED_OPERATIONS);
        }
        swarm.rounds(3).for_each(|_| swarm.round(Duration::from_secs(2)));
        warn_of_growth(cfg, cfg.cluster(), || {
            holder.acquire();
            holder.release();
        });
    });
}
