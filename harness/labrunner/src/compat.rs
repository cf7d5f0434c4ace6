//! The names of earlier releases, for suites that use them. Our own code does not.

#[doc(hidden)]
pub use labcluster::{
    cluster::FreshCluster as Beside, cluster::NodeContext as Seat, rule::Violation as Finding,
    rule::Violation as Objection, run::ClientHost as Station,
};
