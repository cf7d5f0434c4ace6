//! Random mixes of faults and operations.

use labtest::swarm::Fault;
use service_testbed::mixed_faults::{kv_operations, replicated_store};

use crate::config::{NO_SNAPSHOTS, Net, kv_test};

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
