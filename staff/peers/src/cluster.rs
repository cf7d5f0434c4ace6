//! [`Cluster`]: what the benchmark needs from an implementation, and the settings that all share.

use futures::future::BoxFuture;

pub(crate) const PEERS: u64 = 3;
/// The number of commands after which a service makes a snapshot, so that logs stay short as in real use.
pub(crate) const SNAPSHOT_INTERVAL: u64 = 20_000;

/// A running cluster that has a leader.
pub(crate) trait Cluster {
    /// Proposes a command. The future is ready when the leader has applied it. Only one thread calls this.
    fn write(&self, command: Vec<u8>) -> BoxFuture<'static, ()>;
}
