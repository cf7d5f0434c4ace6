//! Follows a command that is not executed: appended, sent, accepted, counted, committed, announced, applied. Finds the
//! first link that is missing. It reads the messages, and the servers' own variables where it has them.
//!
//! The roles, logs and commit indexes of [`ClusterState`] are inferred from messages. They choose where to look, and a
//! sentence that quotes one says so.

use std::collections::BTreeSet;
use std::time::Duration;

use test_cluster::events::cluster_state::{ClusterState, Role};
use test_cluster::events::{Content, Event, EventKind, Transition, Values};
use test_cluster::text::{count, seconds};

use crate::facts::history::{Election, History, Moment, Reign, Rpc};
use crate::facts::variable::{Variable, before_and_after};
use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Link, Origin, WriteFault};
use crate::sort;

/// How long a link may take.
const PATIENCE: Duration = Duration::from_secs(1);
/// A search for the index at which two logs part takes fewer rejections than this.
const REFUSALS: usize = 5;

struct Chain<'a> {
    history: &'a History<'a>,
    steps: &'a [Transition],
    /// The time by which a link must have been due, and the servers at that time.
    due: Duration,
    then: ClusterState,
}

/// An election that gave no leader.
struct Candidacy<'a> {
    election: &'a Election,
    /// The running servers that the candidate can reach.
    voters: Vec<usize>,
    /// The granted votes, each with its voter, in the order in which they reached the candidate.
    votes: Vec<(usize, Moment)>,
    /// When the candidate had to leave the term.
    end: Option<Moment>,
}

impl Candidacy<'_> {
    fn is_in_time(&self, vote: Moment) -> bool {
        self.end.is_none_or(|end| vote.number < end.number)
    }

    fn text(&self, did: &str) -> String {
        let Election { server, term, begun, .. } = self.election;
        format!("server {server} asked for votes in term {term} at {}, {did}", seconds(begun.at))
    }
}

/// The stuck link as the cause, if nothing more specific is known.
pub(crate) const STUCK_LINK: Finder = Finder {
    name: "replication::stuck_link",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Waiting,
    needs: Ingredients::FixedMembers,
    rank: Rank::Missing,
    find: first_missing,
};

/// The stuck link as the lead, whatever the cause is.
pub(crate) const FIRST_MISSING: Finder = Finder {
    name: "links::first_missing",
    seeks: Seeks::Lead,
    when: When::NoProgress,
    needs: Ingredients::Events,
    ..STUCK_LINK
};

/// The first link that is missing at the time of the failure.
pub(crate) fn first_missing(case: &Case<'_>) -> Option<Finding> {
    let (history, steps, at) = (case.history, case.steps(), case.at);
    let due = at.saturating_sub(PATIENCE);
    let chain = Chain { history, steps, due, then: history.state_until(|event| event.at > due) };
    let servers = Vec::from_iter((0..chain.then.servers.len()).filter(|it| chain.is_running(*it)));
    let leads = |it: &usize| {
        let [then, now] = [&chain.then, &history.now].map(|cluster_state| cluster_state.servers[*it].is);
        (then.role, now.role, then.term) == (Role::Leader, Role::Leader, now.term)
    };
    let leader = servers.iter().copied().filter(leads).max_by_key(|it| history.now.servers[*it].is.term);
    let of_leader = leader.filter(|_| !history.now.members_can_change()).and_then(|leader| {
        let followers = || servers.iter().copied().filter(|it| chain.are_linked(leader, *it));
        (followers().find_map(|it| chain.stored(leader, it)))
            .or_else(|| chain.committed(leader))
            .or_else(|| followers().find_map(|it| chain.announced(leader, it)))
    });
    of_leader.or_else(|| servers.iter().find_map(|server| chain.applied(*server))).or_else(|| {
        let candidates = servers.iter().filter(|_| !history.now.members_can_change());
        let elections =
            Vec::from_iter(candidates.filter_map(|server| chain.vain_election(*server, &servers)));
        // A slow network makes votes late too, so any other finding is better.
        let mistake = elections.iter().find_map(|candidacy| chain.elected(candidacy));
        mistake.or_else(|| elections.iter().find_map(|candidacy| chain.gave_up_early(candidacy)))
    })
}

impl<'a> Chain<'a> {
    fn is_running(&self, server: usize) -> bool {
        let now = &self.history.now.servers[server];
        self.then.servers[server].life == now.life && now.is.role != Role::Dead && !now.frozen
    }

    fn are_linked(&self, one: usize, other: usize) -> bool {
        let has_both = |side: &Vec<usize>| side.contains(&one) && side.contains(&other);
        one != other && self.then.groups.iter().any(has_both) && self.history.now.groups.iter().any(has_both)
    }

    fn values(&self, server: usize) -> Option<&'a Values> {
        Some(&self.steps.iter().rfind(|it| it.life.server == server)?.to.values)
    }

    /// A leader's RPCs in its term, to one follower or to all.
    fn calls(&self, leader: usize, to: Option<usize>) -> Vec<&'a Rpc<'a>> {
        let term = Some(self.then.servers[leader].is.term);
        let is_its =
            |it: &&Rpc<'_>| it.from == leader && to.is_none_or(|to| to == it.to) && it.request.term() == term;
        self.history.calls.iter().filter(is_its).filter(|it| last_index(it).is_some()).collect()
    }

    fn origin(&self, kind: fn(Event) -> Origin, moment: Option<Moment>) -> Origin {
        let event = moment.and_then(|moment| self.history.event(moment.number));
        event.map_or(Origin::Unknown, |event| kind(event.clone()))
    }

    fn missing(&self, link: Link, server: usize, origin: Origin, text: String) -> Option<Finding> {
        let mut found = Finding::stuck(link, Some(server), text, origin);
        let last_step = match found.origin {
            Origin::Write(at, ..) => self.steps.get(at),
            _ => self.steps.iter().find(|it| it.life.server == server && it.to.event >= found.event),
        };
        if let Some(step) = last_step {
            (found.event, found.evidence) = (step.to.event, before_and_after(&step.from.values, &step.to));
        }
        Some(found)
    }

    /// A server's last election that has had its time, unless a leader has come since.
    fn vain_election(&self, server: usize, running: &[usize]) -> Option<Candidacy<'a>> {
        let History { elections, reigns, calls, .. } = self.history;
        let election =
            elections.iter().rfind(|election| election.server == server && election.begun.at < self.due)?;
        let voters = Vec::from_iter(running.iter().copied().filter(|other| self.are_linked(server, *other)));
        let replaces_it = |reign: &Reign| {
            reign.term >= election.term || reign.last.at > self.due && voters.contains(&reign.server)
        };
        if reigns.iter().any(replaces_it) {
            return None;
        }
        let is_vote = |call: &Rpc<'_>| {
            call.from == server
                && call
                    .asked_vote()
                    .is_some_and(|(request, granted)| granted && request.term == election.term)
        };
        let votes = calls.iter().filter(|call| is_vote(call)).filter_map(|call| Some((call.to, call.heard?)));
        let mut votes = Vec::from_iter(votes);
        sort::by_key(&mut votes, |(_, heard)| heard.number);
        Some(Candidacy { election, voters, votes, end: self.history.end_of(election) })
    }

    /// The vote with which a candidate had a majority, if that came.
    fn deciding_vote(&self, candidacy: &Candidacy<'_>) -> Option<Moment> {
        let mut counted = BTreeSet::new();
        let mut votes = candidacy.votes.iter().filter(|(voter, _)| candidacy.voters.contains(voter));
        votes.find_map(|(voter, heard)| {
            counted.insert(*voter);
            (counted.len() >= self.history.now.servers.len() / 2).then_some(*heard)
        })
    }

    /// Without a leader no command is appended. Says what a candidate has failed to do.
    fn elected(&self, candidacy: &Candidacy<'_>) -> Option<Finding> {
        let Election { server, term, begun, ref asked } = *candidacy.election;
        let no_leader = |origin, did: &str| self.missing(Link::Elected, server, origin, candidacy.text(did));
        if self.deciding_vote(candidacy).is_some_and(|vote| candidacy.is_in_time(vote)) {
            let last_vote =
                candidacy.votes.iter().map(|(_, heard)| *heard).rfind(|vote| candidacy.is_in_time(*vote));
            // Only `state` can tell a silent leader from a candidate that has not counted its votes.
            let says_so = |event: &&Event| {
                matches!(event.what, EventKind::State { life, term: said, is_leader: true, .. }
                    if (life.server, said) == (server, term))
            };
            let did = if self.history.events.iter().any(says_so) {
                "returned is_leader true from `state` in"
            } else {
                "got the votes of a majority in"
            };
            let text = format!("server {server} {did} term {term}, but sent no AppendEntries in it");
            return self.missing(Link::Sent, server, self.origin(Origin::Handler, last_vote), text);
        }
        let call_site = self.origin(Origin::Rpc, Some(begun));
        if let Some(other) = candidacy.voters.iter().find(|voter| asked.iter().all(|(to, _)| to != *voter)) {
            return no_leader(call_site, &format!("and never asked server {other} for its vote"));
        }
        let mut own_calls = self.history.calls.iter().filter(|call| call.from == server);
        let is_idle = begun.at + 2 * PATIENCE < self.due
            && own_calls.all(|call| call.request.term() <= Some(term) && call.sent.at < self.due)
            && self.history.now.servers[server].is.term == term;
        if !is_idle {
            return None;
        }
        Some(Finding {
            overdue: Some("RequestVoteArgs"),
            ..no_leader(call_site, "and has asked in no later term")?
        })
    }

    /// A candidate whose own timer ended an election that it would have won. It was right to ignore the late votes, so
    /// no handler is the cause.
    fn gave_up_early(&self, candidacy: &Candidacy<'_>) -> Option<Finding> {
        let Election { server, begun, .. } = *candidacy.election;
        let end = candidacy.end?;
        let vote = self.deciding_vote(candidacy).filter(|vote| !candidacy.is_in_time(*vote))?;
        // A rival's higher term or a crash may end any election.
        self.history
            .elections
            .iter()
            .find(|next| next.server == server && next.begun.number == end.number)?;
        let text = candidacy.text(&format!(
            "and in a later term after {}, but the votes of a majority took {} to arrive",
            seconds(end.at - begun.at),
            seconds(vote.at - begun.at)
        ));
        let usual =
            "usual causes: an election timeout that is not much longer than a round trip (section 5.6)";
        Some(self.missing(Link::Elected, server, Origin::Unknown, text)?.with_note(usual))
    }

    /// The links "sent" and "accepted".
    fn stored(&self, leader: usize, follower: usize) -> Option<Finding> {
        let matched = self.history.now.servers[leader].progress.get(follower).map_or(0, |it| it.matched);
        let last = Some(self.then.servers[leader].log.last()).filter(|last| matched < *last)?;
        let calls = self.calls(leader, Some(follower));
        let heard = calls.iter().rev().filter(|it| it.heard.is_some());
        let refused = Vec::from_iter(heard.map_while(|it| Some((it.heard, it.refused()?.prev_log_index))));
        let next = self.values(leader).and_then(|it| it.next_index.get(follower).copied());
        // There, the handler cannot backtrack any further.
        let base =
            self.values(leader).map_or(self.then.servers[leader].log.base().0, |own| own.snapshot_index);
        let is_at_snapshot = |prev_log_index| base > 0 && next.unwrap_or(prev_log_index + 1) <= base + 1;
        if refused.len() >= REFUSALS {
            let (last, same) = (refused[0].1, refused.iter().take_while(|it| it.1 == refused[0].1).count());
            let refusals = count(refused.len(), "rejection");
            let same = if same == 1 { "one".to_owned() } else { same.to_string() };
            let text = format!(
                "server {leader} got {refusals} in a row from server {follower}, the last {same} for \
                 prev_log_index {last}"
            );
            let origin = match is_at_snapshot(last) {
                true => self.origin(Origin::Sender, calls.last().map(|call| call.sent)),
                // Every log matches at index 0, so the leader could not have done better.
                false if last == 0 => Origin::Unknown,
                false => self.origin(Origin::Handler, refused[0].0),
            };
            return self.missing(Link::Accepted, leader, origin, text);
        }
        let is_offered = |it: &&Rpc<'_>| it.sent.at >= self.due && last_index(it) > Some(matched);
        // A leader need not send entries to a follower that does not answer.
        let is_answering = calls.iter().any(|it| it.sent.at >= self.due && it.heard.is_some());
        let latest = calls
            .last()
            .filter(|it| !calls.iter().any(is_offered) && (it.heard.is_some() || is_answering))?;
        let text = format!(
            "server {leader} has got no acknowledgement beyond index {matched} from server {follower}, and has sent \
             it no later entry since {}. Its log ends at index {last} (inferred from messages)",
            seconds(self.due)
        );
        // A snapshot that is sent again shows that its reply had no effect, unless next_index has moved on.
        let answered = calls
            .iter()
            .rfind(|it| it.heard.is_some())
            .filter(|it| it.installed() >= Some(next.unwrap_or(0)));
        let origin = answered.map_or_else(
            || self.origin(Origin::Sender, Some(latest.sent)),
            |it| self.origin(Origin::Handler, it.heard),
        );
        self.missing(Link::Sent, leader, origin, text)
    }

    /// The links "counted" and "committed".
    fn committed(&self, leader: usize) -> Option<Finding> {
        let ((index, term), now, values) =
            (self.then.of_majority(leader), self.history.now.servers[leader].is, self.values(leader));
        let commit = values.map_or(now.commit, |it| it.commit_index.max(now.commit));
        let mut answers = self.calls(leader, None);
        answers.retain(|it| {
            it.heard.is_some()
                && it.appended().is_some_and(|(asked, reply)| reply.success && asked.last_index() >= index)
        });
        let answer = answers
            .iter()
            .rfind(|it| it.appended().is_some_and(|(asked, _)| !asked.entries.is_empty()))
            .or(answers.last());
        let origin =
            self.origin(Origin::Handler, answer.filter(|_| term == now.term && commit < index)?.heard);
        let matched = values.map_or(&[][..], |it| &it.match_index);
        if let Some(it) = answers.iter().find(|it| matched.get(it.to).is_some_and(|matched| *matched < index))
        {
            let text = format!(
                "server {} has acknowledged index {index}, but match_index of server {leader} is {matched:?}",
                it.to
            );
            return self.missing(Link::Counted, leader, self.origin(Origin::Handler, it.heard), text);
        }
        let is_needed = matched.iter().filter(|it| **it >= index).count() <= matched.len() / 2;
        let text = format!(
            "server {leader} has got a majority's acknowledgements for entry {index} of term {term} in that term, \
             counting its own, but has sent no leader_commit above {}",
            now.commit
        );
        let found = match values {
            // Without variables, only its messages are known to lack the commit.
            None => self.missing(Link::Announced, leader, origin, text)?,
            Some(values) => {
                let own = matched.get(leader).filter(|_| is_needed);
                let own = own.map(|own| format!(", and its own match_index is {own}")).unwrap_or_default();
                let text = format!("{text}. Its commit_index is {}{own}", values.commit_index);
                self.missing(Link::Committed, leader, origin, text)?
            }
        };
        Some(found.with_note("rule of figure 2: a leader commits an entry of its term that a majority has"))
    }

    fn announced(&self, leader: usize, follower: usize) -> Option<Finding> {
        let then = &self.then.servers[leader];
        let (commit, told) = (
            then.is.commit.min(then.progress.get(follower)?.matched),
            self.history.now.servers[follower].is.commit,
        );
        let calls = self.calls(leader, Some(follower));
        let latest =
            calls.last().filter(|it| told < commit && it.arrived.is_some() && it.refused().is_none())?;
        let text = format!(
            "server {leader} knows that index {commit} is committed (inferred from messages), but server {follower} \
             has accepted no message that lets it commit beyond index {told}"
        );
        self.missing(Link::Announced, leader, self.origin(Origin::Sender, Some(latest.sent)), text)
    }

    fn applied(&self, server: usize) -> Option<Finding> {
        let (peer, committed) = (&self.history.now.servers[server], self.then.servers[server].is.commit);
        let applied = peer.is.applied.max(
            self.steps
                .iter()
                .find(|it| Some(it.life) == peer.life)
                .map_or(0, |it| it.to.values.snapshot_index),
        );
        // The harness does not see what a student's service applies.
        (applied < committed && self.history.now.cast.is_none() && self.history.operations.is_empty())
            .then_some(())?;
        self.shows_commit(server, committed)?;
        // The location is about the first entry that was not applied, so the sentence is too.
        let witness = self.shows_commit(server, applied + 1)?;
        let snapshot = self.history.pending_snapshot(server, None).map(|(upto, _)| match upto == applied {
            true => format!(": its service got the snapshot up to index {upto}, and nothing since"),
            false => format!(": it has not handed the snapshot up to index {upto} to its service"),
        });
        let text = format!(
            "server {server} {witness}, but has applied nothing beyond index {applied}{}",
            snapshot.unwrap_or_default()
        );
        let passes = |variable, index: fn(&Values) -> u64| {
            let at = self
                .steps
                .iter()
                .position(|it| Some(it.life) == peer.life && index(&it.to.values) > applied)?;
            Some(Origin::Write(at, variable, WriteFault::Value))
        };
        let origin = passes(Variable::Applied, |it| it.last_applied)
            .or_else(|| passes(Variable::Commit, |it| it.commit_index));
        let told = || {
            let tells = |it: &&Rpc<'_>| match it.appended() {
                Some((asked, reply)) if reply.success && asked.last_index() > applied => {
                    it.from == server || it.to == server && asked.leader_commit > applied
                }
                _ => it.to == server && it.installed() > Some(applied),
            };
            let call = self.history.calls.iter().find(tells);
            self.origin(
                Origin::Handler,
                call.and_then(|it| if it.to == server { it.arrived } else { it.heard }),
            )
        };
        let overdue = matches!(origin, Some(Origin::Write(_, Variable::Commit, _))).then_some("ApplyMsg");
        let origin = origin.unwrap_or_else(told);
        let found = Finding { overdue, ..self.missing(Link::Applied, server, origin, text)? };
        Some(found.with_note("rule of figure 2: a server applies each entry that it knows to be committed"))
    }

    /// The first message since a server's start by which it must know that this index is committed, as the middle of a
    /// sentence about that server.
    fn shows_commit(&self, server: usize, index: u64) -> Option<String> {
        let started = self.history.starts(server).next_back().map_or(0, |start| start.number);
        self.history.events.iter().filter(|event| event.number > started).find_map(|event| {
            let seen = event.seen();
            let answer = seen.answer.filter(|answer| answer.from.server == server);
            let sent = seen.sent.filter(|(from, ..)| from.server == server).map(|(.., request)| request);
            let (did, committed) = match (answer.map(|answer| (answer.request, answer.reply)), sent) {
                (Some((Content::AppendEntries(append), Content::AppendEntriesReply(reply))), _)
                    if reply.success =>
                {
                    (
                        "accepted an AppendEntries that commits index",
                        append.leader_commit.min(append.last_index()),
                    )
                }
                (Some((Content::InstallSnapshot(snapshot), reply)), _)
                    if reply.term() <= Some(snapshot.term) =>
                {
                    ("acknowledged a snapshot up to index", snapshot.last_included_index)
                }
                (None, Some(Content::AppendEntries(append))) => ("sent leader_commit", append.leader_commit),
                (None, Some(Content::InstallSnapshot(snapshot))) => {
                    ("sent a snapshot up to index", snapshot.last_included_index)
                }
                _ => return None,
            };
            (committed >= index).then(|| format!("{did} {committed} at {}", seconds(event.at)))
        })
    }
}

/// The last index that a leader's message covers.
fn last_index(call: &Rpc<'_>) -> Option<u64> {
    match call.request {
        Content::AppendEntries(it) => Some(it.last_index()),
        Content::InstallSnapshot(it) => Some(it.last_included_index),
        _ => None,
    }
}
