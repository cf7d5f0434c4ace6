//! [`Setup`]: the servers and the network with which a test begins.

use std::ops::RangeInclusive;
use std::time::Duration;

use labrpc::{AnyMessage, Faults, Method, NetworkOptions};
use test_runner::events::{Content, Groups};
use test_runner::testbed::Net;

/// `max_raft_state` for tests in which the service makes no snapshots.
pub const NO_SNAPSHOTS: Option<usize> = None;

/// The latency of a message.
///
/// It is longer than the millisecond or so of the Raft tests. With that latency, clerks that work for five seconds would
/// make some 5,000 operations, more than they ever could in real time. A solution may save its whole log with each
/// entry, and would need minutes for that.
fn latency(net: Net) -> RangeInclusive<Duration> {
    match net {
        Net::Near => NetworkOptions::default().latency,
        _ => Duration::from_millis(1)..=Duration::from_millis(10),
    }
}

/// The servers and the network of a [`Testbed`](crate::Testbed).
#[derive(Clone)]
pub struct Setup {
    /// The servers, by their groups.
    pub groups: Groups,
    /// The network's random faults.
    pub faults: Faults,
    /// The latency of a message.
    pub latency: RangeInclusive<Duration>,
    /// Translates messages for the oracles, which then check the rules of Raft: see
    /// [`raft_decoder`](crate::raft_decoder). Each group is judged separately.
    pub decoder: fn(&Method, &dyn AnyMessage) -> Content,
}

impl Setup {
    /// One group of this many servers, whose messages are not decoded.
    pub fn new(servers: usize, net: Net) -> Setup {
        Setup::in_groups(Groups::single(servers), net)
    }

    /// Several groups on one network, whose messages are not decoded.
    pub fn in_groups(groups: Groups, net: Net) -> Setup {
        Setup { groups, faults: net.faults(), latency: latency(net), decoder: |_, _| Content::Other }
    }
}
