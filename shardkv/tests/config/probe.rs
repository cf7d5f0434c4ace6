//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].

use labtest::{Probe, ProbeCluster, ProbeServer};
use service_testbed::Endpoint;

use super::adapter::{clerk, controller_clerk, server};
use super::{GROUPS, members};

/// The probe of this lab. It moves a shard, so it needs the controller and two groups.
pub(super) fn probe(snapshots: bool) -> Probe {
    Probe {
        work: "a put, a move of its shard and a get",
        is_due: true,
        servers: 9,
        holders: &[&[3, 4, 5], &[6, 7, 8]],
        durable: 3..9,
        snapshots,
        start: |context, limit| ProbeServer::of(server(context, limit)),
        write: put_and_move,
        read: |cluster| clerk(cluster.readers_clients()).get("k"),
    }
}

fn put_and_move(cluster: &ProbeCluster, value: &str) {
    let group = |id| [(id, members(id).map(|server| Endpoint::Server(server).to_string()).collect())].into();
    let mut admin = controller_clerk(&cluster.clients());
    admin.join(group(GROUPS[0])).expect("the group is new");
    clerk(cluster.clients()).put("k", value);
    admin.join(group(GROUPS[1])).expect("the group is new");
    admin.leave(&[GROUPS[0]]).expect("the group has joined");
    // A new clerk asks the new owner, which answers when the shard has arrived.
    clerk(cluster.clients()).get("k");
}
