//! **The commit rule.** "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and
//! log[N].term == currentTerm: set commitIndex = N" (figure 2, rules for leaders; section 5.4.2, figure 8). A server
//! applies only committed entries. A follower learns from leader_commit what is committed, up to the last entry that it
//! knows to match the leader's log (AppendEntries, receiver 5).
//!
//! The oracle keeps a bound for each server: the highest index that the server can know to be committed. The bound
//! rises
//!
//! - at a leader, when a majority, the leader included, has acknowledged an entry of the leader's own term. A success
//!   reply to its AppendEntries of that term acknowledges the log up to prev_log_index + entries.len() of that request.
//!   A reply to its InstallSnapshot acknowledges the log up to the snapshot's last index;
//! - at a leader, when all servers have acknowledged an entry of any term. Section 5.4.2 allows this, because no server
//!   without the entry is left to be elected;
//! - at a follower, when a leader's message reaches it. The bound becomes the highest leader_commit that ever reached
//!   the follower, as far as its log was seen to match the log of that leader or a later one. A snapshot raises it to
//!   the snapshot's last index.
//!
//! The oracle reports a violation if a server sends a leader_commit or a snapshot above its bound, or applies an index
//! above it.
//!
//! Harm:
//!
//! - A leader commits an entry that a minority has, and is cut off with it. The others elect a leader that replaces it.
//! - A leader commits an entry of an earlier term that one server lacks. That server has a later entry there, is
//!   elected, and replaces it (figure 8).
//! - A follower applies beyond its bound, where it still has a deposed leader's entries.
//!
//! Why it has no false positives: the bound is generous.
//!
//! - Acknowledgements count from the moment they are sent, whether or not they arrive, and also if their sender has
//!   crashed.
//! - The leader's own copy always counts, if it is a member.
//! - A leader whose members change may commit an entry with the majority of any configuration that it had while the
//!   entry was in its log. It is not judged during a call of `change`, nor while it may be the only member.
//! - A message counts for a follower as soon as it arrives, before its handler has processed it.
//! - The bound never falls, not even in a crash, since a solution may save its commit index.
//! - Old messages only carry lower indexes.
//!
//! A server may go beyond its bound if a custom message or an added field can have told it more. A custom message can
//! speak of any entry that an earlier message has named. An added field can pass on its sender's commit index, as the
//! votes of TiKV's `raft` crate do. But no message makes an entry committed: the entry, or a later one, must still have
//! reached a majority in its own term. Only if custom messages can have carried the entry is that not checked.
//!
//! *Assumed:* without custom messages, a leader learns what its followers have only from success replies, not from
//! hints in rejections.

use std::collections::BTreeMap;

use super::rules::{APPLY, COMMIT, ONE_CHANGE};
use super::{CustomMessages, Judged, Observed, Witness};
use crate::events::{
    Answer, AppendEntries, Arrival, Configurations, Content, EventKind, EventView, InstallSnapshot, Number,
    ServerSet,
};
use crate::text::{self, servers};

/// An action by which a server treats an index as committed.
#[derive(Clone, Copy)]
struct Claim {
    action: Observed,
    index: u64,
    /// The field of the message that has the index. `None` if the server has applied the index.
    field: Option<&'static str>,
}

pub(crate) struct CommitRule {
    servers: Vec<Server>,
    /// Acknowledgements of the followers, by leader and term.
    reigns: BTreeMap<(usize, u64), Reign>,
    /// The highest index of an entry that any message named.
    highest: u64,
    /// The index and term of the last entry that the paper's messages have committed.
    committed: (u64, u64),
}

/// The oracle's knowledge of one server.
#[derive(Default)]
struct Server {
    /// The highest index that the server can know to be committed.
    bound: u64,
    /// The event that raised `bound` to its present value.
    event: Option<Number>,
    /// The leaders' messages that reached this server, ordered by term.
    received: Vec<Received>,
    /// Whether a custom message was sent to the server.
    has_custom: bool,
    /// The highest index of which a custom message or an added field can have told it.
    told: u64,
    /// Whether the server has restarted and has not heard from a leader since.
    is_new: bool,
    /// The term and index of the last entry that the server has committed together with other members.
    in_company: (u64, u64),
}

struct Received {
    term: u64,
    /// The last index up to which the logs match, if the consistency check succeeded.
    matched: u64,
    /// The highest leader_commit of this leader or an earlier one.
    committed: u64,
}

/// Acknowledgements of the followers to one leader in one term.
struct Reign {
    /// The last entry that each server has acknowledged.
    acknowledged: Vec<Ack>,
    /// The last entry that has reached each server. A custom message may acknowledge it.
    reached: Vec<Ack>,
    /// How many entries each server has acknowledged more than once. A leader that adds up the replies counts these
    /// twice.
    again: Vec<u64>,
    /// The last entry that a majority has, the leader included. It may be of any term.
    majority: Ack,
}

/// A follower's acknowledgement that it has the leader's log up to this entry.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Ack {
    index: u64,
    term: u64,
    event: Number,
}

impl CommitRule {
    pub(crate) fn new(servers: usize) -> CommitRule {
        let servers = (0..servers).map(|_| Server::default()).collect();
        CommitRule { servers, reigns: BTreeMap::new(), highest: 0, committed: (0, 0) }
    }

    /// Whether a leader can have committed an entry of its term, at `index` or later, with a majority of `members`.
    pub(crate) fn can_have_committed(
        &self,
        (leader, term): (usize, u64),
        index: u64,
        members: ServerSet,
        custom: &CustomMessages,
    ) -> bool {
        let reign = self.reigns.get(&(leader, term));
        let holds = |acks: &[Ack]| commits(acks, (leader, term), index, Some(members));
        if reign.is_some_and(|reign| holds(&reign.acknowledged)) || members.needed_by(leader) == 0 {
            return true;
        }
        let may_be =
            reign.is_some_and(|reign| holds(&reign.reached)) || custom.may_hide_entries_after(self.committed);
        custom.warnings.relax(may_be && self.servers[leader].has_custom, &ONE_CHANGE, "acknowledgements")
    }

    pub(crate) fn see(
        &mut self,
        seen: &EventView<'_>,
        configurations: &Configurations,
        custom: &CustomMessages,
    ) -> Judged {
        if let Some((_, _, content)) = seen.sent {
            self.names(content, custom);
        }
        if let Some((from, to, extra)) = seen.extra() {
            let of_sender = self.servers[from].bound.max(self.servers[from].told);
            let told = if extra.is_custom { self.highest } else { extra.commit.min(of_sender) };
            let server = &mut self.servers[to];
            server.told = server.told.max(told);
            server.has_custom |= extra.is_custom;
        }
        if let Some(arrival) = seen.arrival {
            self.sender(seen, arrival, configurations, custom)?;
            self.receiver(arrival);
        }
        if let Some(answer) = seen.answer {
            self.acknowledges(answer, configurations);
        }
        match *seen.what {
            EventKind::Start { life, .. } => {
                self.servers[life.server].is_new = life.incarnation > 0;
                Ok(())
            }
            EventKind::Apply { index, .. } | EventKind::ApplySnapshot { index, .. } => {
                self.applies(Claim { action: seen.observed(), index, field: None }, configurations, custom)
            }
            // A smaller majority may have acknowledged enough already.
            EventKind::Accept { life, term, command, .. } if command.members().is_some() => {
                self.advance(life.server, term, seen.number, configurations);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Notes the entries that a message names.
    fn names(&mut self, content: &Content, custom: &CustomMessages) {
        let (base, last) = match content {
            Content::AppendEntries(append) => (append.prev_log_index, append.last_index()),
            Content::InstallSnapshot(install) => (install.last_included_index, install.last_included_index),
            _ => return,
        };
        // None of the paper's messages has carried the entry at `base`, so earlier custom messages may have.
        if base > self.highest && custom.may_hide_entries_after(self.committed) {
            for server in self.servers.iter_mut().filter(|server| server.has_custom) {
                server.told = server.told.max(base);
            }
        }
        self.highest = self.highest.max(last);
    }

    /// Reports a violation if a leader's message claims that more is committed than the leader can know.
    fn sender(
        &mut self,
        seen: &EventView<'_>,
        arrival: Arrival<'_>,
        configurations: &Configurations,
        custom: &CustomMessages,
    ) -> Judged {
        let (term, index, field) = match arrival.request {
            Content::AppendEntries(AppendEntries { term, leader_commit, .. }) => {
                (*term, *leader_commit, "leader_commit")
            }
            Content::InstallSnapshot(InstallSnapshot { term, last_included_index, .. }) => {
                (*term, *last_included_index, "last_included_index")
            }
            _ => return Ok(()),
        };
        let leader = arrival.from.server;
        self.reign(leader, term);
        if self.may_know(leader, index, configurations)
            || self.is_relaxed(leader, index, configurations, custom)
        {
            return Ok(());
        }
        self.unjustified(Claim { action: seen.observed(), index, field: Some(field) }, term, configurations)
    }

    /// Whether a server can know from the paper's messages that `index` is committed.
    fn may_know(&self, server: usize, index: u64, configurations: &Configurations) -> bool {
        let known = &self.servers[server];
        index <= known.bound
            || configurations.is_changing(server)
            // A single member commits without a message.
            || configurations.last_alone(server).is_some_and(|alone| alone >= known.in_company)
    }

    /// Whether `index` may be committed, and a custom message or an added field can have told the server so.
    fn is_relaxed(
        &self,
        server: usize,
        index: u64,
        configurations: &Configurations,
        custom: &CustomMessages,
    ) -> bool {
        let known = &self.servers[server];
        if index > known.told && !(known.has_custom && index > self.highest) {
            return false;
        }
        let has_majority = |(&(leader, term), reign): (&(usize, u64), &Reign)| {
            configurations
                .of_reign(term)
                .any(|(_, members)| commits(&reign.reached, (leader, term), index, members))
        };
        let is_committed = (0..self.servers.len()).any(|any| self.may_know(any, index, configurations))
            || self.reigns.iter().any(has_majority);
        custom.warnings.relax(is_committed, &COMMIT, "acknowledgements or a commit index")
            || custom.warnings.relax(custom.may_hide_entries_after(self.committed), &COMMIT, "entries")
    }

    /// Raises the bound of the server that receives a leader's message.
    fn receiver(&mut self, arrival: Arrival<'_>) {
        let (term, matched, last_term, leader_commit) = match arrival.request {
            Content::AppendEntries(append) => {
                (append.term, append.last_index(), append.last_term(), append.leader_commit)
            }
            Content::InstallSnapshot(install) => (
                install.term,
                install.last_included_index,
                install.last_included_term,
                install.last_included_index,
            ),
            _ => return,
        };
        let reached = &mut self.reign(arrival.from.server, term).reached[arrival.to.server];
        *reached = Ack { index: matched, term: last_term, event: arrival.number }.max(*reached);
        let server = &mut self.servers[arrival.to.server];
        server.is_new = false;
        let at = server.received.partition_point(|received| received.term < term);
        // An entry committed in one term is committed in all later ones, whose leaders have the same entry there.
        let mut committed =
            leader_commit.max(at.checked_sub(1).map_or(0, |at| server.received[at].committed));
        if server.received.get(at).is_none_or(|received| received.term != term) {
            server.received.insert(at, Received { term, matched: 0, committed });
        }
        server.received[at].matched = server.received[at].matched.max(matched);
        let mut bound = 0;
        for received in &mut server.received[at..] {
            committed = committed.max(received.committed);
            received.committed = committed;
            bound = bound.max(received.matched.min(committed));
        }
        server.raise(bound, arrival.number);
    }

    fn acknowledges(&mut self, answer: Answer<'_>, configurations: &Configurations) {
        let (reign, index, term) = match (answer.request, answer.reply) {
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) if reply.success => {
                (asked.term, asked.last_index(), asked.last_term())
            }
            (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { .. }) => {
                (asked.term, asked.last_included_index, asked.last_included_term)
            }
            _ => return,
        };
        let (follower, leader) = (answer.from.server, answer.to.server);
        let Reign { acknowledged, again, .. } = self.reign(leader, reign);
        if follower == leader {
            return;
        }
        if let Content::AppendEntries(asked) = answer.request {
            let known = acknowledged[follower].index.min(index);
            again[follower] += known.saturating_sub(asked.prev_log_index);
        }
        if acknowledged[follower].index >= index {
            return;
        }
        acknowledged[follower] = Ack { index, term, event: answer.number };
        if !configurations.can_change() {
            let members = configurations.of_leader(reign).unwrap_or_default();
            let others = members.iter().filter(|&server| server != leader);
            let everywhere = others.map(|server| acknowledged[server].index).min().unwrap_or(0);
            self.servers[leader].raise(everywhere, answer.number);
        }
        self.advance(leader, reign, answer.number, configurations);
    }

    /// Raises a leader's bound to the last entry of its term that a majority has acknowledged.
    fn advance(&mut self, leader: usize, term: u64, event: Number, configurations: &Configurations) {
        let mut all = configurations.of_reign(term).peekable();
        while let Some((from, members)) = all.next() {
            let reign = self.reign(leader, term);
            let Some(majority) = held_by_majority(&reign.acknowledged, leader, members) else { continue };
            reign.majority = majority;
            if majority.term == term {
                let index =
                    all.peek().map_or(majority.index, |(next, _)| majority.index.min(next.saturating_sub(1)));
                let server = &mut self.servers[leader];
                server.raise(index, event);
                if index >= from && members.is_some() {
                    self.committed = self.committed.max((index, term));
                    server.in_company = server.in_company.max((term, index));
                }
            }
        }
    }

    fn reign(&mut self, leader: usize, term: u64) -> &mut Reign {
        let servers = self.servers.len();
        self.reigns.entry((leader, term)).or_insert_with(|| Reign {
            acknowledged: vec![Ack::default(); servers],
            reached: vec![Ack::default(); servers],
            again: vec![0; servers],
            majority: Ack::default(),
        })
    }

    fn applies(&self, claim: Claim, configurations: &Configurations, custom: &CustomMessages) -> Judged {
        let (me, index) = (claim.action.by.server, claim.index);
        if self.may_know(me, index, configurations) || self.is_relaxed(me, index, configurations, custom) {
            return Ok(());
        }
        let server = &self.servers[me];
        // A leader decides by itself what is committed. Any other server must have been told.
        let reign = self.reigns.range((me, 0)..=(me, u64::MAX)).next_back();
        let newest = server.received.last().map_or(0, |received| received.term);
        match reign {
            Some((&(_, term), _)) if term >= newest => self.unjustified(claim, term, configurations),
            _ => Witness::of(claim.action)
                .although(format_args!("the messages to it allow a commit index of at most {}", server.bound))
                .citing(server.event)
                .note(
                    server
                        .is_new
                        .then(|| format!("No leader's message had reached server {me} since its restart")),
                )
                .index(index)
                .breaks(&APPLY),
        }
    }

    /// The violation in an index that the leader of `term` takes for committed. It names what was acknowledged.
    fn unjustified(&self, claim: Claim, term: u64, configurations: &Configurations) -> Judged {
        let (leader, index) = (claim.action.by.server, claim.index);
        let server = &self.servers[leader];
        let reign = &self.reigns[&(leader, term)];
        let members = configurations.of_leader(term).unwrap_or_else(|| (0..self.servers.len()).collect());
        let noun = if configurations.can_change() { "member" } else { "server" };
        let others = members.iter().filter(|&member| member != leader).count();
        let needed = format!("a majority needs {} of {others} other {noun}s", members.needed_by(leader));
        let acks = reign.acknowledged.iter().enumerate().filter(|(_, ack)| ack.index >= index);
        let counted = acks.clone().map(|(server, _)| server).collect();
        let acks = acks.filter(|(server, _)| members.contains(*server));
        let who: Vec<usize> = acks.clone().map(|(server, _)| server).collect();
        let mut witness = Witness::of(claim.action);
        if let Some(field) = claim.field {
            witness = witness.with(format_args!("{field} {index}"));
        }
        let Ack { index: last, term: of, .. } = reign.majority;
        let witness = if last >= index && of < term {
            // A leader that applies an old entry may have committed a later one of its own term, with too few copies.
            let own = acks.clone().filter(|(_, ack)| ack.term == term && claim.field.is_none());
            let own: Vec<usize> = own.map(|(server, _)| server).collect();
            witness
                .although(format_args!(
                    "in term {term} a majority had acknowledged its log only up to entry {last}, which is \
                     from term {of}"
                ))
                .note((!own.is_empty()).then(|| {
                    format!("Only {} had acknowledged an entry of term {term}, and {needed}", servers(&own))
                }))
        } else {
            let fact = match &who[..] {
                [] => format!("no other {noun} had acknowledged entry {index} in term {term}"),
                who => format!(
                    "only {} had acknowledged entry {index} in term {term}, and {needed}",
                    servers(who)
                ),
            };
            witness
                .although(fact)
                .note(Some(format!(
                    "The messages allow server {leader} a commit index of at most {}",
                    server.bound
                )))
                .note(match configurations.can_change() {
                    true => Some(text::configuration(members, leader, counted)),
                    false => self.miscounted((leader, term), index, &who),
                })
        };
        let events = server.event.into_iter().chain(acks.map(|(_, ack)| ack.event));
        witness.citing(events).involving(who).index(index).term(term).breaks(&COMMIT)
    }

    /// Describes the replies that a leader may have counted for `index`, although only `who` has acknowledged it.
    fn miscounted(&self, (leader, term): (usize, u64), index: u64, who: &[usize]) -> Option<String> {
        let reign = &self.reigns[&(leader, term)];
        // Servers that acknowledged the index to the same leader in an earlier term.
        let earlier = self.reigns.range((leader, 0)..(leader, term)).rev().find_map(|((_, then), reign)| {
            let acks = reign.acknowledged.iter().enumerate().filter(|(_, ack)| ack.index >= index);
            let stale: Vec<usize> =
                acks.map(|(server, _)| server).filter(|server| !who.contains(server)).collect();
            (!stale.is_empty())
                .then(|| format!("In term {then}, {} acknowledged index {index}", servers(&stale)))
        });
        // Servers whose replies, added up, reach the index although none of them does alone.
        let twice = reign.acknowledged.iter().zip(&reign.again).enumerate();
        let twice = twice.filter(|(_, (ack, again))| ack.index < index && index <= ack.index + **again);
        let twice: Vec<usize> = twice.map(|(server, _)| server).collect();
        let twice = (!twice.is_empty())
            .then(|| format!("Some entries were acknowledged more than once by {}", servers(&twice)));
        earlier.or(twice)
    }
}

/// The last entry that enough other members have. `None` if the leader is a majority by itself.
fn held_by_majority(acks: &[Ack], leader: usize, members: Option<ServerSet>) -> Option<Ack> {
    let counts = |server: usize| server != leader && members.is_none_or(|members| members.contains(server));
    let acks = acks.iter().enumerate().filter(|(server, _)| counts(*server));
    let mut acks: Vec<Ack> = acks.map(|(_, ack)| *ack).collect();
    acks.sort_unstable();
    // Of an unknown configuration, any other server may complete the majority.
    let needed = members.map_or(1, |members| members.needed_by(leader));
    acks.get(acks.len().checked_sub(needed)?).copied()
}

/// Whether enough other members have an entry of the leader's own term, at `index` or later.
fn commits(acks: &[Ack], (leader, term): (usize, u64), index: u64, members: Option<ServerSet>) -> bool {
    held_by_majority(acks, leader, members).is_some_and(|held| held.term == term && held.index >= index)
}

impl Server {
    fn raise(&mut self, bound: u64, event: Number) {
        if bound > self.bound {
            (self.bound, self.event) = (bound, Some(event));
        }
    }
}
