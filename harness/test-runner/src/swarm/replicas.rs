//! Asks every replica, although clients only ever hear from the leader.

use std::time::Duration;

use crate::{Cluster, Node, Run, rules};
use labrpc::Priority;

use crate::swarm::links::{LOST, PassingMessage};

/// The error of the other servers' clocks during an election, in parts per million: a quarter of the normal
/// speed.
const SLOW_PPM: i64 = -750_000;

/// Time for a follower to get the last entries, without which it cannot win.
pub(crate) const CATCH_UP: Duration = Duration::from_millis(200);

/// How many elections the test arranges for one server.
pub(crate) const ELECTIONS: u32 = 2;

/// How often the test looks for the new leader before it gives up, and the pause between two looks. A voter may
/// ignore candidates for an election timeout (section 6), which takes up to 4 s on a slow clock.
const POLLS: u32 = 110;
const POLL: Duration = Duration::from_millis(50);

/// Lets each server of a group lead in turn, and calls `ask` meanwhile. No server restarts, so a wrong state
/// in its memory shows. All servers must be connected.
///
/// A server that wins no election is left out, with a note. In real time no clock can be slowed, so only
/// the present leader is asked.
pub fn ask_each_replica<N: Node>(run: &Run, cluster: &Cluster<N>, group: u64, mut ask: impl FnMut()) {
    ask();
    if !crate::is_simulated() {
        return run
            .check_relaxed(&rules::LINEARIZABLE, "in real time, only the leader is asked for its state");
    }
    let asked = cluster.leader(group);
    for server in cluster.groups().members(group).filter(|&server| Some(server) != asked) {
        run.phase(format!("server {server} becomes the leader, and must give the same answers"));
        // A late request may give the other servers a longer log just as the election begins.
        let was_asked = (0..ELECTIONS).any(|_| {
            run.sleep(CATCH_UP);
            let is_elected = elect(run, cluster, group, server);
            ask();
            is_elected
        });
        if !was_asked {
            let why = "one replica was not asked for its state, because it did not win an election";
            run.check_relaxed(&rules::LINEARIZABLE, why);
        }
    }
}

/// Arranges elections until `server` leads its group, and returns whether it does. No server restarts. It must be
/// connected to a majority.
#[must_use]
pub fn make_leader<N: Node>(run: &Run, cluster: &Cluster<N>, group: u64, server: usize) -> bool {
    (0..ELECTIONS).any(|_| {
        run.sleep(CATCH_UP);
        elect(run, cluster, group, server)
    })
}

/// Loses the requests of the group's other servers to each other and to `server`, until that one leads.
pub(crate) fn elect<N: Node>(run: &Run, cluster: &Cluster<N>, group: u64, server: usize) -> bool {
    let members = Vec::from_iter(cluster.groups().members(group));
    let others = Vec::from_iter(members.iter().copied().filter(|&other| other != server));
    let rules = cluster.network().rules();
    rules.add(Priority::High, format!("only server {server} can call its group"), move |envelope| {
        let message = PassingMessage::of(envelope);
        let is_muted = message.from != Some(server) && message.ends_in(&members) == [true; 2];
        (message.class.is_request && is_muted).then_some(LOST)
    });
    others.iter().for_each(|&other| cluster.set_drift(other, SLOW_PPM));
    let is_elected = (0..POLLS).any(|_| {
        run.sleep(POLL);
        // A leader that was cut off may not know of a later term yet.
        let term = |server| cluster.state(server).map(|state| state.term);
        cluster.leader(group) == Some(server) && others.iter().all(|&other| term(other) <= term(server))
    });
    others.iter().for_each(|&other| cluster.set_drift(other, 0));
    rules.clear();
    is_elected
}
