//! Random mixes of faults and operations.

use crate::config::{NO_SNAPSHOTS, Net, VERSIONED_OPERATIONS, kv_test, replicated_store};

#[test]
fn mixed_faults_KV4() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| replicated_store(cfg, &[], VERSIONED_OPERATIONS));
}

#[test]
fn mixed_faults_4C() {
    kv_test(3, Net::Near, Some(500), |cfg| replicated_store(cfg, &[], VERSIONED_OPERATIONS));
}
