//! [`Setup`]: the servers and the network with which a test begins.

use std::ops::RangeInclusive;
use std::time::Duration;

use labrpc::{AnyMessage, Faults, Method, NetworkOptions};
use test_runner::events::{Content, Groups};

/// Time in which a cluster should elect a leader. It is enough for several elections.
pub const ELECTION: Duration = Duration::from_secs(1);

/// `max_raft_state` for tests in which the service makes no snapshots.
pub const NO_SNAPSHOTS: Option<usize> = None;

/// The behaviour of the network. A call to an unreachable server fails within 0.1 s.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Net {
    /// A message takes 1 to 10 ms.
    ///
    /// This is longer than the millisecond or so of the Raft tests. With that latency, clerks that work for
    /// five seconds would make some 5,000 operations, more than they ever could in real time. A solution may
    /// save its whole log with each entry, and would need minutes for that.
    Reliable,
    /// A message takes about 1 ms, as in the Raft tests. For tests that measure time or play one schedule.
    Near,
    /// Requests arrive up to 26 ms late, and a tenth of all requests and replies is lost.
    Unreliable,
    /// As `Unreliable`, and a tenth of the requests arrives twice, and a tenth 0.2 to 2.2 s late.
    Overtaking,
}

impl Net {
    fn faults(self) -> Faults {
        match self {
            Net::Reliable | Net::Near => Faults::reliable(),
            Net::Unreliable => Faults::unreliable(),
            Net::Overtaking => Faults { duplicate: 0.1, long_request_delay: 0.1, ..Faults::unreliable() },
        }
    }

    fn latency(self) -> RangeInclusive<Duration> {
        match self {
            Net::Near => NetworkOptions::default().latency,
            _ => Duration::from_millis(1)..=Duration::from_millis(10),
        }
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
        Setup { groups, faults: net.faults(), latency: net.latency(), decoder: |_, _| Content::Other }
    }
}
