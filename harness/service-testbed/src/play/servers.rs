//! [`Servers`]: finds the servers that have a role, and cuts, crashes and restarts them.

use std::collections::BTreeSet;
use std::ops::Range;

use super::moves::{Group, Role};
use super::wire::Wire;
use crate::{AnyServer, Testbed};

pub(super) struct Servers {
    testbed: Testbed<AnyServer>,
    wire: Wire,
    /// The servers of the groups that have been started.
    started: BTreeSet<usize>,
    down: BTreeSet<usize>,
    /// The servers that were cut off or crashed, oldest first.
    away: Vec<usize>,
}

impl Servers {
    pub(super) fn new(testbed: &Testbed<AnyServer>, wire: &Wire) -> Servers {
        let started = testbed.all().filter(|server| testbed.cluster().node(*server).is_some()).collect();
        Servers {
            testbed: testbed.clone(),
            wire: wire.clone(),
            started,
            down: BTreeSet::new(),
            away: Vec::new(),
        }
    }

    /// The id of a group in the cluster.
    pub(super) fn id(&self, group: Group) -> u64 {
        group.unwrap_or_else(|| self.group_of(0))
    }

    pub(super) fn group_of(&self, server: usize) -> u64 {
        self.testbed.cluster().groups().id_of(server)
    }

    pub(super) fn members(&self, id: u64) -> Range<usize> {
        self.testbed.cluster().groups().members(id)
    }

    /// The ids of the Raft groups that have been started.
    pub(super) fn groups(&self) -> Vec<u64> {
        let groups = self.testbed.cluster().groups().iter();
        groups.filter(|(id, members)| members.len() > 1 && self.is_started(*id)).map(|(id, _)| id).collect()
    }

    pub(super) fn is_started(&self, id: u64) -> bool {
        self.started.contains(&self.members(id).start)
    }

    pub(super) fn down(&self) -> Vec<usize> {
        self.down.iter().copied().collect()
    }

    pub(super) fn cut(&self) -> Vec<usize> {
        self.wire.with(|links| links.cut.iter().copied().collect())
    }

    /// The servers of a group that run, and are not cut off.
    pub(super) fn healthy(&self, id: u64) -> Vec<usize> {
        let cut = self.cut();
        let runs = |server: &usize| self.started.contains(server) && !self.down.contains(server);
        self.members(id).filter(|server| runs(server) && !cut.contains(server)).collect()
    }

    pub(super) fn has_majority(&self, id: u64) -> bool {
        2 * self.healthy(id).len() > self.members(id).len()
    }

    /// Whether every group that has been started has a majority.
    pub(super) fn all_have_majorities(&self) -> bool {
        self.groups().into_iter().all(|id| self.has_majority(id))
    }

    /// The healthy server that took itself for the leader at the last [look](Servers::look_for_leaders). `None` if
    /// there are two, because the earlier one is about to step down.
    pub(super) fn leader(&self, id: u64) -> Option<usize> {
        let mut leaders = self.healthy(id);
        self.wire.with(|links| leaders.retain(|server| links.leaders.contains(server)));
        leaders.pop().filter(|_| leaders.is_empty())
    }

    /// Asks each server whether it leads.
    pub(super) fn look_for_leaders(&self) {
        let leads =
            |server: &&usize| self.testbed.cluster().state(**server).is_some_and(|state| state.is_leader);
        let leaders = self.started.iter().filter(leads).copied().collect();
        self.wire.with(|links| links.leaders = leaders);
    }

    /// The servers that have a role now. The error says why there is none.
    pub(super) fn with_role(&self, role: Role, id: u64) -> Result<Vec<usize>, String> {
        if !self.is_started(id) {
            return Err(format!("group {id} has not joined yet, so its servers do not run"));
        }
        let chosen = match role {
            Role::All => return Ok(self.members(id).collect()),
            Role::Leader => self.leader(id).ok_or("no server that reaches its peers leads now")?,
            Role::Follower => *self.followers(id).first().ok_or("no follower runs and reaches its peers")?,
            Role::Server(server) if self.healthy(id).contains(&server) => server,
            Role::Server(server) => return Err(format!("S{server} is down, cut off or not in this group")),
        };
        Ok(vec![chosen])
    }

    /// The server for a `submit`: by preference one that is cut off, or one that is not, and among those one that
    /// leads.
    pub(super) fn for_submit(&self, is_cut_off: bool) -> Result<usize, String> {
        let (cut, leaders) = (self.cut(), self.wire.with(|links| links.leaders.clone()));
        let best = self.started.difference(&self.down).copied();
        best.min_by_key(|server| (cut.contains(server) != is_cut_off, !leaders.contains(server)))
            .ok_or_else(|| "no server runs".to_owned())
    }

    /// The healthy followers, beginning with the one after the leader.
    fn followers(&self, id: u64) -> Vec<usize> {
        let (mut followers, leader) = (self.healthy(id), self.leader(id));
        followers.retain(|server| Some(*server) != leader);
        let before = followers.partition_point(|server| Some(*server) < leader);
        followers.rotate_left(before);
        followers
    }

    /// The follower whose state is most likely to differ from the leader's: the one that was away last.
    pub(super) fn next_leader(&self, id: u64) -> Result<usize, String> {
        let followers = self.followers(id);
        let chosen = self.away.iter().rfind(|server| followers.contains(server)).or(followers.first());
        chosen
            .copied()
            .filter(|_| self.has_majority(id))
            .ok_or_else(|| "the group has no majority".to_owned())
    }

    /// Arranges elections until the server leads, and returns whether it does.
    pub(super) fn elect(&mut self, id: u64, server: usize) -> bool {
        // The next election is for the third server.
        self.away.retain(|other| *other != server);
        test_runner::swarm::make_leader(&self.testbed, self.testbed.cluster(), id, server)
    }

    pub(super) fn cut_off(&mut self, servers: &[usize]) {
        self.away.extend(servers);
        self.wire.with(|links| links.cut.extend(servers));
        self.apply_cuts();
    }

    pub(super) fn join_all(&mut self) {
        let cut = self.cut();
        self.wire.with(|links| links.cut.clear());
        cut.into_iter().for_each(|server| self.testbed.set_group_links(server, true));
    }

    pub(super) fn crash(&mut self, servers: &[usize]) {
        self.away.extend(servers);
        self.down.extend(servers);
        servers.iter().for_each(|server| self.testbed.cluster().crash(*server));
        self.wire.with(|links| links.note_crash(servers));
    }

    /// Starts servers from their disks. Those that were cut off stay so.
    pub(super) fn start(&mut self, servers: &[usize]) {
        self.started.extend(servers);
        self.down.retain(|server| !servers.contains(server));
        servers.iter().for_each(|server| self.testbed.start_server(*server));
        // A start opens all links of its server.
        self.apply_cuts();
    }

    fn apply_cuts(&self) {
        self.cut().into_iter().for_each(|server| self.testbed.set_group_links(server, false));
    }

    /// The pairs of servers whose link is cut.
    pub(super) fn cut_links(&self) -> Vec<[usize; 2]> {
        let peers = |server: usize| self.members(self.group_of(server));
        let links = self.cut().into_iter().flat_map(|one| {
            peers(one).filter(move |other| *other != one).map(move |other| [one.min(other), one.max(other)])
        });
        BTreeSet::from_iter(links).into_iter().collect()
    }
}
