//! Habits that harm no client within a test. They get a warning.

use labtest::swarm::warn_of_growth;

use crate::config::{ALL, rsm_test};

/// With snapshots, the log does not grow.
const MAX_RAFT_STATE: Option<usize> = Some(500);

#[test]
fn advice_RSM4() {
    rsm_test(MAX_RAFT_STATE, |cfg| {
        cfg.increment(&ALL, 1);
        warn_of_growth(cfg, cfg.cluster(), || cfg.increment(&ALL, 1));
    });
}
