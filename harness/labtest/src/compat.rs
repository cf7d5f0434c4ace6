//! The names of earlier releases, for suites that use them. Our own code does not.

#[doc(hidden)]
pub use labcluster::{
    cluster::FreshCluster as Beside, cluster::NodeContext as Seat, rule::Objection as Finding,
    run::ClientHost as Station,
};
