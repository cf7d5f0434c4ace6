//! Random mixes of faults and operations.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use labrpc::Faults;
use labtest::rules;
use labtest::swarm::{Fault, Operation, Swarm};
use rand::RngExt;
use shardctrler::SHARDS;

use crate::admin::Admin;
use crate::config::{STORM, ctrler_test};

/// A clerk, and the number of changes that all clerks were granted.
type Client = (Admin, Arc<AtomicU64>);

const OPERATIONS: &[Operation<Client>] = &[
    // An id returns with other servers.
    ("join or leave", |(admin, granted), random| {
        let (id, server) = (random.random_range(1..=4), format!("s{}", random.random::<u16>()));
        let result = admin.try_join([(id, vec![server])].into()).or_else(|_| admin.try_leave(&[id]));
        granted.fetch_add(result.is_ok().into(), Ordering::SeqCst);
    }),
    ("move", |(admin, granted), random| {
        let result = admin.try_move(random.random_range(0..SHARDS), random.random_range(1..=4));
        granted.fetch_add(result.is_ok().into(), Ordering::SeqCst);
    }),
    ("query", |(admin, _), _| drop(admin.latest())),
];

#[test]
fn mixed_faults_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let mut swarm = Swarm::new(cfg, cfg.cluster(), &[Fault::USUAL, &[Fault::ClientCopies]].concat());
        let granted = Arc::new(AtomicU64::new(0));
        (0..2).for_each(|_| _ = swarm.client((cfg.admin(), granted.clone()), OPERATIONS));
        swarm.round_without_leaders();
        swarm.round(STORM);
        swarm.round_with_comeback(0, |_| ());
        let (made, granted) = (cfg.admin().latest().number, granted.load(Ordering::SeqCst));
        let (mut admin, too_high) = (cfg.admin(), made + 1);
        let found = admin.query(Some(too_high)).number;
        cfg.check(found == made, || {
            let handler = labtest::last_handler(cfg, admin.name());
            let hint = handler.map(|handler| format!(". Look at the handler {handler}")).unwrap_or_default();
            format!("a query for configuration {too_high} returned number {found}, and not the latest, {made}{hint}")
        });
        cfg.check_under(&rules::EXECUTED_ONCE, made == granted, || {
            format!("{granted} changes returned `Ok`, but there are {made} new configurations")
        });
    });
}
