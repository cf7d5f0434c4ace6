//! Random mixes of faults and operations.

use std::cell::RefCell;

use labtest::swarm::{Fault, Moment, Swarm};
use rand::seq::IndexedRandom;

use crate::config::limits::SUBMIT;
use crate::config::{ALL, STORM, Submit, rsm_test};

const MAX_RAFT_STATE: Option<usize> = Some(500);

#[test]
fn mixed_faults_RSM4() {
    rsm_test(MAX_RAFT_STATE, |cfg| {
        let calls: RefCell<Vec<Submit<'_>>> = RefCell::default();
        let submit = |moment: Moment<'_>, times: usize, bytes: usize| {
            let Some(&server) = moment.awake.choose(moment.random) else { return false };
            calls.borrow_mut().extend((0..times).map(|_| cfg.submit_padded(server, bytes)));
            true
        };
        let mut swarm = Swarm::new(cfg, cfg.cluster(), Fault::USUAL);
        swarm.action("submit", |moment| submit(moment, 1, 0));
        swarm.action("submit several", |moment| submit(moment, 3, 0));
        swarm.action("submit enough for a snapshot", |moment| submit(moment, 1, 600));
        // No new operation helps the waiting calls along.
        let check_calls_return = |servers: &[usize]| {
            let (demand, why) =
                (cfg.demand(SUBMIT), format!("the server has reached a majority for {SUBMIT}"));
            for call in calls.borrow().iter().filter(|call| call.has_returned() || call.runs_on(servers)) {
                let _ = call.result(&demand, &why);
            }
        };
        for _ in swarm.rounds(2) {
            swarm.storm(STORM);
            let core = swarm.keep_majorities();
            check_calls_return(&core);
            cfg.increment(&core, 2);
            swarm.finish();
            check_calls_return(&ALL);
            cfg.check_copies();
        }
        swarm.round_with_comeback(0, |leader| calls.borrow_mut().extend((0..20).map(|_| cfg.submit(leader))));
        check_calls_return(&ALL);
        cfg.restart_all();
        cfg.increment(&ALL, 1);
        cfg.check_logs_trimmed(ALL, MAX_RAFT_STATE);
        cfg.check_killed_threads_ended();
    });
}
