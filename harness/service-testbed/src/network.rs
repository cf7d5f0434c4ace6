//! [`SharedNetwork`]: a cluster's network, for the parts of this crate that need not know the type of its servers.

use std::ops::Deref;
use std::sync::Arc;

use labrpc::Network;
use test_runner::{Cluster, Node};

#[derive(Clone)]
pub(crate) struct SharedNetwork(Arc<dyn HasNetwork>);

trait HasNetwork: Send + Sync {
    fn network(&self) -> &Network;
}

impl<N: Node> HasNetwork for Cluster<N> {
    fn network(&self) -> &Network {
        Cluster::network(self)
    }
}

impl SharedNetwork {
    pub(crate) fn of<N: Node>(cluster: &Cluster<N>) -> SharedNetwork {
        SharedNetwork(Arc::new(cluster.clone()))
    }
}

impl Deref for SharedNetwork {
    type Target = Network;

    fn deref(&self) -> &Network {
        self.0.network()
    }
}
