//! Random mixes of faults and operations.

use labtest::swarm::Fault;

use crate::config::{NO_SNAPSHOTS, Net, kv_operations, kv_test, replicated_store};

#[test]
fn mixed_faults_3A() {
    kv_test(3, Net::Near, NO_SNAPSHOTS, |cfg| {
        replicated_store(cfg, &[Fault::ClientCopies], &kv_operations())
    });
}

#[test]
fn mixed_faults_3B() {
    kv_test(3, Net::Near, Some(500), |cfg| replicated_store(cfg, &[Fault::ClientCopies], &kv_operations()));
}
