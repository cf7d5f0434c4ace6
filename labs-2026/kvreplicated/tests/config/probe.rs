//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].

use labtest::{Probe, ProbeServer};

use super::adapter::{clerk, server};

pub(super) fn probe(snapshots: bool) -> Probe {
    Probe {
        work: "a put and a get",
        is_due: true,
        servers: 3,
        holders: &[&[0, 1, 2]],
        durable: 0..3,
        snapshots,
        start: |context, limit| ProbeServer::of(server(context, limit)),
        write: |cluster, value| _ = clerk(cluster.clients()).put("k", value, 0),
        read: |cluster| clerk(cluster.readers_clients()).get("k").unwrap_or_default().0,
    }
}
