//! [`ClusterState`]: the state of a cluster's servers, as far as messages and answers show it.
//!
//! This estimate is for reports, not for oracles. It assumes that a server follows figures 2 and 13 until one
//! of the server's messages shows otherwise. It then believes the message. It also assumes that servers save what they
//! should.

use labrpc::Step;

use super::seen_log::{Cell, SeenLog};
use super::{
    Actor, AppendEntries, Cast, Configurations, Content, Endpoint, Event, EventKind, InstallSnapshot, Life,
    MessageStep, Party, RequestVote, ServerSet,
};

/// The role of a server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    /// The server was never started, or has crashed.
    #[default]
    Dead,
    Follower,
    Candidate,
    Leader,
}

impl Role {
    pub fn name(self) -> &'static str {
        match self {
            Role::Dead => "dead",
            Role::Follower => "follower",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        }
    }
}

/// The state of all servers.
#[derive(Clone, Debug, Default)]
pub struct ClusterState {
    /// The lab's names for the servers, if the run tests a service.
    pub cast: Option<Cast>,
    pub servers: Vec<Peer>,
    /// The sides of the partition: the sets of servers that reach each other.
    pub groups: Vec<Vec<usize>>,
    /// Whether any applied entry was recorded. In lab 3 the student's own service consumes the applied entries, so the
    /// test does not see them.
    pub applies: bool,
    /// Whether any Raft message was decoded.
    pub reads: bool,
    /// The members, if they can change.
    pub configurations: Configurations,
}

/// The state of one server.
#[derive(Clone, Debug, Default)]
pub struct Peer {
    /// The server's present life, or its last one if it is dead.
    pub life: Option<Life>,
    pub frozen: bool,
    pub is: Standing,
    pub log: SeenLog,
    /// The entry that the failure has shown to be missing. The log is then unknown from there on.
    pub disproved: Option<u64>,
    /// For a leader: its progress with each follower.
    pub progress: Vec<FollowerProgress>,
}

/// The part of a server's state that is small and cheap to copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    pub role: Role,
    pub term: u64,
    /// The server's vote in `term`.
    pub voted_for: Option<usize>,
    /// The leader of `term`.
    pub leader: Option<usize>,
    pub commit: u64,
    pub applied: u64,
}

/// A leader's progress with one follower.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FollowerProgress {
    /// The `nextIndex` of figure 2, which only a reply raises; 0 if the leader has sent nothing.
    pub next: u64,
    /// The highest index that the follower has acknowledged.
    pub matched: u64,
}

/// The changes that an event made to the state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// Servers whose state may have changed.
    pub servers: Vec<usize>,
    /// Servers whose log has changed, each with the first index that is different.
    pub logs: Vec<(usize, u64)>,
    /// Servers with a new snapshot.
    pub compacted: Vec<usize>,
    /// Pairs of leader and follower whose progress has changed.
    pub progress: Vec<(usize, usize)>,
}

impl ClusterState {
    /// A server as the lab has declared it, or else as the messages show it.
    pub fn actor(&self, server: usize) -> Actor {
        let declared = self.cast.as_ref().and_then(|cast| cast.actors.get(server)).cloned();
        declared.unwrap_or_else(|| Actor {
            has_raft: self.reads,
            ..Actor::named(&Endpoint::Server(server).to_string())
        })
    }

    /// Updates the state with an event, and adds the differences to `changes`.
    pub fn see(&mut self, event: &Event, changes: &mut Changes) {
        *changes = Changes::default();
        self.configurations.see(event);
        match &event.what {
            EventKind::Start { life, state_bytes, .. } => self.start(*life, *state_bytes, changes),
            EventKind::Crash { life, .. } => {
                let is = &mut self.peer(*life, changes).is;
                (is.role, is.leader) = (Role::Dead, None);
            }
            EventKind::Freeze { life } => self.peer(*life, changes).frozen = true,
            EventKind::Thaw { life } => self.peer(*life, changes).frozen = false,
            EventKind::Links { groups } => self.groups.clone_from(groups),
            EventKind::Message(message) => self.message(message, event, changes),
            EventKind::Apply { life, index, command } => {
                self.applies = true;
                let peer = self.peer(*life, changes);
                peer.applies(*index);
                if let Some(from) = peer.log.shows(*index, *command) {
                    changes.logs.push((life.server, from));
                }
            }
            EventKind::ApplySnapshot { life, index, term } => {
                self.applies = true;
                let peer = self.peer(*life, changes);
                peer.applies(*index);
                // The server's own statement overrides the term in the snapshot that it was sent.
                if peer.log.has_base(*index, *term) {
                    changes.compacted.push(life.server);
                }
                self.installs(life.server, *index, *term, changes);
            }
            EventKind::State { life, term, is_leader, .. } => {
                let peer = self.peer(*life, changes);
                peer.learn(*term);
                if peer.is.term == *term {
                    if *is_leader {
                        self.leads(life.server, *term, changes);
                    } else if peer.is.role == Role::Leader {
                        peer.is.role = Role::Follower;
                    }
                }
            }
            EventKind::Accept { life, index, term, command, .. } => {
                self.peer(*life, changes);
                self.leads(life.server, *term, changes);
                let cell = Cell { term: *term, command: Some(*command) };
                let changed = self.servers[life.server].log.has_cell(*index, cell);
                changes.logs.extend(changed.map(|from| (life.server, from)));
            }
            EventKind::Snapshot { life, index } => {
                if self.peer(*life, changes).log.compact(*index, None) {
                    changes.compacted.push(life.server);
                }
            }
            EventKind::Members { .. } | EventKind::Ask { .. } | EventKind::Refuse { .. } => {}
            EventKind::Phase { .. } | EventKind::Call { .. } | EventKind::Return { .. } => {}
        }
    }

    /// Whether the members of the cluster can change.
    pub fn members_can_change(&self) -> bool {
        self.configurations.can_change()
    }

    /// The latest configuration in a server's log. `None` if the members are fixed, or if the messages do not show it.
    pub fn members_of(&self, server: usize) -> Option<ServerSet> {
        let log = &self.servers.get(server).filter(|_| self.members_can_change())?.log;
        let (index, term) = log.from(0).next_back().map_or(log.base(), |(index, cell)| (index, cell.term));
        self.configurations.of_log(index, term)
    }

    /// Notes that a server lacks the entry at `index`, although its replies have acknowledged it.
    pub fn disprove(&mut self, server: usize, index: u64) {
        if let Some(peer) = self.servers.get_mut(server) {
            peer.log.forget_from(index);
            peer.disproved = Some(index);
        }
    }

    /// The index and term of the last entry that a majority has, as far as the replies have told the leader. It
    /// assumes that the members are fixed.
    pub fn of_majority(&self, leader: usize) -> (u64, u64) {
        let mut matched = vec![0; self.servers.len()];
        matched.iter_mut().zip(&self.servers[leader].progress).for_each(|(it, known)| *it = known.matched);
        matched.sort_unstable();
        matched.reverse();
        // The leader itself counts, so half of the cluster's servers, rounded down, must have acknowledged the entry.
        let index = (matched.len() / 2).checked_sub(1).map_or(0, |place| matched[place]);
        let log = &self.servers[leader].log;
        let (base, term) = log.base();
        let cell = log.from(index).next().filter(|(at, _)| *at == index);
        (index, if index <= base { term } else { cell.map_or(0, |(_, cell)| cell.term) })
    }

    fn peer(&mut self, life: Life, changes: &mut Changes) -> &mut Peer {
        if self.servers.len() <= life.server {
            self.servers.resize_with(life.server + 1, Peer::default);
        }
        if !changes.servers.contains(&life.server) {
            changes.servers.push(life.server);
        }
        &mut self.servers[life.server]
    }

    fn start(&mut self, life: Life, state_bytes: usize, changes: &mut Changes) {
        let peer = self.peer(life, changes);
        if state_bytes == 0 {
            *peer = Peer::default();
        }
        let base = peer.log.base().0;
        peer.life = Some(life);
        peer.frozen = false;
        peer.log.is_applied_inferred = base > 0;
        peer.progress.clear();
        let Standing { term, voted_for, .. } = peer.is;
        peer.is =
            Standing { role: Role::Follower, term, voted_for, leader: None, commit: base, applied: base };
        changes.logs.push((life.server, base.saturating_add(1)));
    }

    fn message(&mut self, message: &MessageStep, event: &Event, changes: &mut Changes) {
        let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return };
        self.reads |= !matches!(*message.content, Content::Other);
        if let Some(answer) = event.seen().answer {
            if answer.sender_lives {
                self.peer(from, changes);
                self.answers(from.server, to.server, answer.request, answer.reply, changes);
            }
        } else if message.answers.is_none() && message.step == Step::Sent && message.sender_lives {
            self.peer(from, changes);
            self.asks(from.server, to.server, &message.content, changes);
        } else if let (Some(answered), Step::Delivered) = (&message.answers, message.step) {
            let lives = |peer: &Peer| peer.life == Some(to) && peer.is.role != Role::Dead;
            if self.servers.get(to.server).is_some_and(lives) {
                self.peer(to, changes);
                self.receives_reply(to.server, from.server, &answered.request, &message.content, changes);
            }
        }
    }

    /// Updates the state of a server that sends a request.
    fn asks(&mut self, server: usize, to: usize, request: &Content, changes: &mut Changes) {
        let peer = &mut self.servers[server];
        match request {
            Content::RequestVote(RequestVote { term, last_log_index, last_log_term }) => {
                peer.learn(*term);
                let is_late = peer.is.term != *term || peer.is.role == Role::Leader;
                if is_late || peer.is.voted_for.is_some_and(|other| other != server) {
                    return;
                }
                (peer.is.role, peer.is.voted_for) = (Role::Candidate, Some(server));
                let changed = peer.log.ends(*last_log_index, *last_log_term);
                changes.logs.extend(changed.map(|from| (server, from)));
            }
            Content::AppendEntries(append) => {
                let AppendEntries { term, prev_log_index, prev_log_term, entries, leader_commit } = append;
                if !self.leads(server, *term, changes) {
                    return;
                }
                let peer = &mut self.servers[server];
                peer.is.commit = peer.is.commit.max(*leader_commit);
                let changed = peer.log.has(*prev_log_index, *prev_log_term, entries);
                changes.logs.extend(changed.map(|from| (server, from)));
                self.sends_from(server, to, prev_log_index.saturating_add(1), changes);
            }
            Content::InstallSnapshot(install) => {
                let InstallSnapshot { term, last_included_index: index, last_included_term, .. } = *install;
                if !self.leads(server, term, changes) {
                    return;
                }
                let peer = &mut self.servers[server];
                peer.is.commit = peer.is.commit.max(index);
                if peer.log.compact(index, Some(last_included_term)) {
                    changes.compacted.push(server);
                }
                self.sends_from(server, to, index, changes);
            }
            _ => {}
        }
    }

    /// Updates the state of a server that replies to a request of `asker`.
    fn answers(
        &mut self,
        server: usize,
        asker: usize,
        request: &Content,
        reply: &Content,
        changes: &mut Changes,
    ) {
        let peer = &mut self.servers[server];
        match (request, reply) {
            (Content::RequestVote(asked), Content::RequestVoteReply(reply)) => {
                peer.learn(reply.term);
                if reply.granted {
                    peer.learn(asked.term);
                    if peer.is.term == asked.term {
                        peer.is.voted_for = Some(asker);
                    }
                }
            }
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) => {
                peer.learn(reply.term);
                if !peer.follows(asker, asked.term) || !reply.success {
                    return;
                }
                let changed = peer.log.has(asked.prev_log_index, asked.prev_log_term, &asked.entries);
                changes.logs.extend(changed.map(|from| (server, from)));
                peer.is.commit = peer.is.commit.max(asked.leader_commit.min(asked.last_index()));
            }
            (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { term, .. }) => {
                peer.learn(*term);
                if peer.follows(asker, asked.term) {
                    self.installs(server, asked.last_included_index, asked.last_included_term, changes);
                }
            }
            _ => {}
        }
    }

    /// Updates the state of a leader or candidate that receives a reply of `follower`.
    fn receives_reply(
        &mut self,
        server: usize,
        follower: usize,
        request: &Content,
        reply: &Content,
        changes: &mut Changes,
    ) {
        let (term, acknowledged) = match (request, reply) {
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) => {
                (reply.term, reply.success.then_some((asked.term, asked.last_index())))
            }
            (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { term, .. }) => {
                (*term, (*term <= asked.term).then_some((asked.term, asked.last_included_index)))
            }
            (_, Content::RequestVoteReply(reply)) => (reply.term, None),
            _ => return,
        };
        let peer = &mut self.servers[server];
        peer.learn(term);
        let Some((reign, index)) = acknowledged else { return };
        if (peer.is.role, peer.is.term) == (Role::Leader, reign) {
            let progress = peer.progress_of(follower);
            let before = *progress;
            progress.matched = progress.matched.max(index);
            progress.next = progress.next.max(index.saturating_add(1));
            if *progress != before {
                changes.progress.push((server, follower));
            }
        }
    }

    /// Notes that the server shows that it leads `term`. Returns whether `term` is its current term.
    fn leads(&mut self, server: usize, term: u64, changes: &mut Changes) -> bool {
        let peer = &mut self.servers[server];
        peer.learn(term);
        if peer.is.term != term || peer.is.role == Role::Dead {
            return false;
        }
        if peer.is.role != Role::Leader {
            (peer.is.role, peer.is.leader) = (Role::Leader, Some(server));
            peer.progress.clear();
        }
        if !changes.servers.contains(&server) {
            changes.servers.push(server);
        }
        true
    }

    /// Notes that a leader sends a follower its log from `first` on, or a snapshot that covers `first`.
    fn sends_from(&mut self, server: usize, to: usize, first: u64, changes: &mut Changes) {
        let progress = self.servers[server].progress_of(to);
        if progress.next == 0 || first < progress.next {
            progress.next = first;
            changes.progress.push((server, to));
        }
    }

    /// "If existing log entry has same index and term as snapshot's last included entry, retain log entries following
    /// it"; else "discard the entire log" (figure 13).
    fn installs(&mut self, server: usize, index: u64, term: u64, changes: &mut Changes) {
        let Peer { log, is, .. } = &mut self.servers[server];
        if index <= log.base().0 {
            return;
        }
        let news = if log.term_is(index, term) {
            log.compact(index, Some(term))
        } else {
            changes.logs.push((server, index.saturating_add(1)));
            log.replace(index, term)
        };
        if news {
            changes.compacted.push(server);
        }
        is.commit = is.commit.max(index);
    }
}

impl Peer {
    /// "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to follower" (figure 2).
    fn learn(&mut self, term: u64) {
        let is = &mut self.is;
        if term > is.term {
            let role = if is.role == Role::Dead { Role::Dead } else { Role::Follower };
            *is = Standing { role, term, voted_for: None, leader: None, ..*is };
        }
    }

    /// Notes that the server has heard from the leader of `term`. Returns whether `term` is its current term.
    fn follows(&mut self, leader: usize, term: u64) -> bool {
        let is = &mut self.is;
        if is.term != term {
            return false;
        }
        if matches!(is.role, Role::Follower | Role::Candidate) {
            (is.role, is.leader) = (Role::Follower, Some(leader));
        }
        true
    }

    fn applies(&mut self, index: u64) {
        self.is.applied = index;
        self.log.is_applied_inferred = false;
        self.is.commit = self.is.commit.max(index);
    }

    fn progress_of(&mut self, follower: usize) -> &mut FollowerProgress {
        if self.progress.len() <= follower {
            self.progress.resize(follower + 1, FollowerProgress::default());
        }
        &mut self.progress[follower]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script;

    /// The question `? 1` asks for the state of server 1, and `? compacted` for the servers whose logs the last event
    /// compacted. `? progress` asks for server 0's progress with server 1.
    #[test]
    fn the_state_follows_the_events() {
        script::check("cluster_state.txt", |script, question| {
            let (mut cluster_state, mut changes) = (ClusterState::default(), Changes::default());
            script.events.iter().for_each(|event| cluster_state.see(event, &mut changes));
            if question == "progress" {
                return format!("{:?}", cluster_state.servers[0].progress[1]);
            }
            let Some(peer) =
                question.parse().ok().and_then(|server: usize| cluster_state.servers.get(server))
            else {
                return format!("{:?}", changes.compacted);
            };
            let Peer { is, log, .. } = peer;
            let (role, (base, of)) = (is.role.name(), log.base());
            let (term, applied, commit, last) = (is.term, is.applied, is.commit, log.last());
            format!(
                "{role}, term {term}, applied {applied}, commit {commit}, snapshot {base}/{of}, last entry {last}"
            )
        });
    }
}
