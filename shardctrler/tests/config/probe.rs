//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].

use labtest::{Probe, ProbeServer};

use super::adapter::{clerk, server};

/// The value is the name of a group's server.
pub(super) fn probe() -> Probe {
    Probe {
        work: "a join and a query",
        is_due: true,
        servers: 3,
        holders: &[&[0, 1, 2]],
        durable: 0..3,
        snapshots: false,
        start: |context, _| ProbeServer::of(server(context)),
        write: |cluster, value| _ = clerk(cluster.clients()).join([(1, vec![value.to_owned()])].into()),
        read: |cluster| format!("{:?}", clerk(cluster.readers_clients()).query(None).groups),
    }
}
