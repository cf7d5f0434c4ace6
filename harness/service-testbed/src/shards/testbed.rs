//! [`ShardedTestbed`]: the groups of a sharded store, and what a test does to them.

use std::ops::Deref;
use std::time::Duration;

use test_runner::events::{Actor, Cast, Partitioning};
use test_runner::rules;

use crate::limits::LEADER;
use crate::{AnyServer, Testbed};

/// A test bed whose group 0 keeps the configurations, and whose other groups serve the shards.
#[derive(Clone)]
pub struct ShardedTestbed {
    testbed: Testbed<AnyServer>,
    topic: &'static str,
}

impl Deref for ShardedTestbed {
    type Target = Testbed<AnyServer>;

    fn deref(&self) -> &Testbed<AnyServer> {
        &self.testbed
    }
}

impl ShardedTestbed {
    /// Names the servers for reports: those of group 0 by `controller`, and the others by their groups. The functions of
    /// this type log under `topic`.
    pub fn new(
        testbed: Testbed<AnyServer>,
        controller: fn(usize) -> Actor,
        shard_of: fn(&str) -> usize,
        topic: &'static str,
    ) -> ShardedTestbed {
        let actor = |server| match testbed.cluster().groups().id_of(server) {
            0 => controller(server),
            id => Actor::replica(server, &format!("group {id}")),
        };
        let partitioning = Some(Partitioning { noun: "shard", of_key: shard_of });
        testbed.set_cast(|| Cast { partitioning, ..Cast::of(testbed.all().map(actor)) });
        ShardedTestbed { testbed, topic }
    }

    /// Records an event under this test bed's topic.
    pub fn announce(&self, text: String) {
        self.note_under(self.topic, &text);
    }

    /// Waits for `ms` milliseconds.
    pub fn sleep_ms(&self, ms: u64) {
        self.sleep(Duration::from_millis(ms));
    }

    /// Starts all servers of a group from their disks.
    pub fn start_group(&self, id: u64) {
        self.announce(format!("group {id} starts"));
        self.cluster().groups().members(id).for_each(|server| self.start_server(server));
    }

    /// Crashes all servers of a group. Their disks stay.
    pub fn shut_down_group(&self, id: u64) {
        self.announce(format!("group {id} is shut down"));
        self.cluster().groups().members(id).for_each(|server| self.cluster().crash(server));
    }

    /// The server that leads a group. Fails if there is no leader within [`LEADER`].
    #[track_caller]
    pub fn leader(&self, id: u64) -> usize {
        let Some(leader) = self.wait_for_leader(id) else {
            self.fail_under(&rules::NO_AGREEMENT, format!("group {id} elected no leader within {LEADER}"))
        };
        leader
    }

    /// Cuts a server off from the others of its group, but not from clerks, controllers and other groups.
    pub fn cut_off_from_group(&self, server: usize) {
        self.announce(format!("server {server} is cut off from its group"));
        self.set_group_links(server, false);
    }

    /// Connects a server with its group again.
    pub fn join_with_group(&self, server: usize) {
        self.announce(format!("server {server} is back in its group"));
        self.set_group_links(server, true);
    }

    /// Removes the test's rule for messages, so that the network alone decides their fate.
    pub fn calm(&self) {
        self.network().script().clear();
    }
}
