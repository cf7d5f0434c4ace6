//! The guides' demands that no other test of their lab checks. A violation gets a warning.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use kvsharded::SHARDS;
use labrpc::Priority;

use crate::config::{Config, Endpoint, NO_SNAPSHOTS, group_of, member, targeted_test};
use crate::load::Keys;
use crate::targeted::loses_against_same_change;

/// A shard of group 1.
const MOVING: usize = 0;

/// Calls `work`, and counts the requests of clerks to the servers that `selects` accepts.
fn requests_to(
    cfg: &Config,
    selects: impl Fn(usize) -> bool + Send + Sync + 'static,
    work: impl FnOnce(),
) -> usize {
    let (rules, count) = (cfg.network().rules(), Arc::new(AtomicUsize::new(0)));
    let counter = count.clone();
    rules.add(Priority::High, "count the requests of clerks", move |message| {
        let counts = Endpoint::of(message.from).clerk().is_some() && member(message.to).is_some_and(&selects);
        counter.fetch_add(counts.into(), Ordering::SeqCst);
        None
    });
    work();
    rules.clear();
    count.load(Ordering::SeqCst)
}

#[test]
fn advice_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let mut keys = Keys::in_shards(&mut clerk, [MOVING]);
        // The first leader may be the first server, which a clerk finds by luck.
        let first = cfg.leader(1);
        cfg.cut_off(first);
        keys.check(&mut clerk);
        cfg.reconnect(first);
        cfg.sleep_ms(1000);
        keys.check(&mut clerk);
        let leader = cfg.leader(1);
        let term = || cfg.cluster().state(leader).map(|state| state.term);
        let before = term();
        let strays =
            requests_to(cfg, move |server| server != leader, || (0..20).for_each(|_| keys.check(&mut clerk)));
        cfg.warn_if(
            cfg.reached(term() == before, "the leader changed while requests were counted") && strays > 10,
            "a clerk keeps asking followers; usual causes: it asks all servers at once, or forgets the leader",
        );

        cfg.phase("one shard should move to group 2, which is down for 15 s; a clerk writes to it");
        cfg.shut_down_group(2);
        let (new, calls) = (cfg.swapped(&[MOVING]), cfg.group_calls().len());
        let controller = cfg.begin_change(&new);
        controller.check_waits_for(2);
        let is_published = cfg.controller().query().num == new.num;
        cfg.warn_if(is_published, "a configuration is published before its shards have moved");
        let writer = cfg.spawn("writer", move |cfg| {
            keys.write(&mut cfg.clerk());
            keys
        });
        let asked = requests_to(cfg, |server| group_of(server) == 1, || cfg.sleep_ms(15_000));
        cfg.warn_if(
            (1..30).contains(&asked),
            "a waiting clerk asked its group fewer than 30 times in 15 s; usual causes: it pauses for long",
        );
        cfg.start_group(2);
        controller.check_succeeds();
        writer.join().check(&mut clerk);
        let moves_all = cfg.group_calls().len() >= calls + SHARDS;
        cfg.warn_if(
            moves_all,
            "one shard moved, and the controller made a call for each shard or more; usual causes: calls for \
             shards that do not move",
        );
    });
}

#[test]
fn advice_5C() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        cfg.warn_if(
            loses_against_same_change(cfg),
            "a controller loses against its own configuration; rule: it continues as the winner",
        );
    });
}
