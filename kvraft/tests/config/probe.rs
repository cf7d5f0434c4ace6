//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].

use labtest::{Probe, ProbeServer};

use super::Op;
use super::adapter::{server, store, students};

pub(super) fn probe(snapshots: bool) -> Probe {
    Probe {
        work: "a put and a get",
        is_due: true,
        servers: 3,
        holders: &[&[0, 1, 2]],
        durable: 0..3,
        snapshots,
        start: |context, limit| ProbeServer::of(server(context.me, context.peers, context.disk, limit)),
        write: |cluster, value| _ = store(students, cluster.clients())(Op::Put("k", value)),
        read: |cluster| store(students, cluster.readers_clients())(Op::Get("k")),
    }
}
