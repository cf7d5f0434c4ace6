//! The situations that the exercises ask for. They are recognised in the state that the messages show.

use suite_protocol::narration::Bilingual;
use test_runner::events::cluster_state::{Changes, ClusterState, Peer, Role};
use test_runner::events::{EventKind, Events, Number};
use test_runner::{count, seconds, servers};

use super::milestones;

#[derive(Clone, Copy, Debug)]
pub(super) enum Situation {
    SplitVote,
    LostEntry,
    Figure7,
    Figure8c,
    Figure8d,
    Figure8e,
}

impl Situation {
    pub(super) fn parse(word: &str) -> Result<Situation, String> {
        match word {
            "split-vote" => Ok(Situation::SplitVote),
            "lost-entry" => Ok(Situation::LostEntry),
            "figure-7" => Ok(Situation::Figure7),
            "figure-8c" => Ok(Situation::Figure8c),
            "figure-8d" => Ok(Situation::Figure8d),
            "figure-8e" => Ok(Situation::Figure8e),
            _ => {
                Err(format!("expected a goal, found `{word}`: harness/raft-testbed/scenarios.md lists them"))
            }
        }
    }
}

/// Follows the events of a run, and notes when a situation occurs. Only an observer may use it.
#[derive(Default)]
pub(super) struct Watcher {
    state: ClusterState,
    next: Number,
    /// Server, index and term of each entry that a leader has accepted.
    accepted: Vec<(usize, u64, u64)>,
    /// Index and term of the entry that was at risk in figure 8 (c), and a description of that moment.
    at_risk: Option<(u64, u64, String)>,
    /// The milestones that have held at some moment, by their positions.
    passed: Vec<bool>,
    /// A description of the situation, once it has occurred.
    pub(super) reached: Option<String>,
}

impl Watcher {
    pub(super) fn look(&mut self, situation: Situation, events: &Events) {
        for event in (self.next..events.next()).filter_map(|number| events.get(number)) {
            self.state.see(event, &mut Changes::default());
            if let EventKind::Accept { life, index, term, .. } = event.what {
                self.accepted.push((life.server, index, term));
            }
        }
        self.next = events.next();
        let all = &self.state.servers;
        let lost = || self.accepted.iter().find_map(|entry| lost_entry(all, *entry));
        let at_risk = || (0..all.len()).find_map(|leader| figure_8c(&self.state, leader));
        self.at_risk = self.at_risk.take().or_else(at_risk);
        let found = || match (situation, &self.at_risk) {
            (Situation::SplitVote, _) => split_vote(all),
            (Situation::LostEntry, _) => lost(),
            (Situation::Figure7, _) => lost().and((0..all.len()).find_map(|leader| figure_7(all, leader))),
            (_, None) => None,
            (Situation::Figure8c, Some((.., text))) => Some(text.clone()),
            (Situation::Figure8d, Some((index, term, _))) => figure_8d(all, *index, *term),
            (Situation::Figure8e, Some((index, term, _))) => figure_8e(all, *index, *term),
        };
        let dated =
            |text| format!("The messages showed this state at {}. {text}", seconds(test_runner::now()));
        self.reached = self.reached.take().or_else(|| found().map(dated));
        let now = milestones::of(situation, &self.state, &self.accepted);
        self.passed.resize(now.len(), false);
        self.passed.iter_mut().zip(now).for_each(|(passed, (_, holds))| *passed |= holds);
    }

    /// The stages on the way to the goal, each with whether it was reached. The last is the goal itself.
    pub(super) fn milestones(&self, situation: Situation) -> Vec<(Bilingual, bool)> {
        let is_reached = self.reached.is_some();
        let stages = milestones::of(situation, &self.state, &self.accepted).into_iter().zip(&self.passed);
        let stages = stages.map(|((text, _), passed)| (text, *passed || is_reached));
        stages.chain([(milestones::last(situation), is_reached)]).collect()
    }
}

/// No candidate of the highest term can get a majority, even with the votes that are not cast yet.
fn split_vote(all: &[Peer]) -> Option<String> {
    let term = all.iter().map(|peer| peer.is.term).max()?;
    let votes = Vec::from_iter(all.iter().map(|peer| peer.is.voted_for.filter(|_| peer.is.term == term)));
    let votes_for = |candidate| votes.iter().filter(|vote| **vote == candidate).count();
    let candidates = Vec::from_iter((0..all.len()).filter(|server| votes_for(Some(*server)) > 0));
    let most = candidates.iter().map(|candidate| votes_for(Some(*candidate))).max()?;
    (most + votes_for(None) <= all.len() / 2).then(|| {
        format!(
            "Term {term} will have no leader: {} are candidates, and none can get {}. A server votes only once in a \
             term, so it takes a timeout and a new term to go on.",
            servers(&candidates),
            count(all.len() / 2 + 1, "vote")
        )
    })
}

/// The server that accepted an entry now has another one at its index.
fn lost_entry(all: &[Peer], (server, index, term): (usize, u64, u64)) -> Option<String> {
    let other = term_at(&all[server], index).filter(|other| *other != term)?;
    Some(format!(
        "Server {server} accepted a command at index {index} as leader of term {term}, and now has an entry of term \
         {other} there. An answer of `start` promises nothing: only a committed entry is safe."
    ))
}

/// Every follower has acknowledged the leader's whole log, and has nothing after it.
fn figure_7(all: &[Peer], leader: usize) -> Option<String> {
    let (Peer { is, progress, .. }, last) = (&all[leader], all[leader].log.last());
    let has_all = |server: usize| progress.get(server).is_some_and(|known| known.matched == last);
    let agrees = |server: usize| server == leader || has_all(server) && all[server].log.last() == last;
    (is.role == Role::Leader && (0..all.len()).all(agrees)).then(|| {
        format!("All logs equal that of server {leader}. Missing entries were sent, and extra ones replaced.")
    })
}

/// A leader knows that a majority has an entry of an earlier term, and a server with a later entry could replace it.
fn figure_8c(state: &ClusterState, leader: usize) -> Option<(u64, u64, String)> {
    let is = state.servers[leader].is;
    let (index, term) = (is.role == Role::Leader).then(|| state.of_majority(leader))?;
    let later = |peer| term_at(peer, index).filter(|other| 0 < term && term < *other && *other < is.term);
    let (rival, its) =
        state.servers.iter().enumerate().find_map(|(rival, peer)| Some((rival, later(peer)?)))?;
    let text = format!(
        "Server {leader} leads term {}, and knows that a majority has entry {index} of term {term}. Yet it must not \
         commit it: server {rival} has an entry of term {its} there, so it can still be elected and replace it.",
        is.term
    );
    Some((index, term, text))
}

/// A majority has another entry in place of the one that was at risk.
fn figure_8d(all: &[Peer], index: u64, term: u64) -> Option<String> {
    let others = all.iter().filter(|peer| term_at(peer, index).is_some_and(|other| other != term));
    (others.count() > all.len() / 2).then(|| {
        format!("A majority had entry {index} of term {term}, and now has another. Copies alone make no entry safe.")
    })
}

/// A server has applied the entry that was at risk, and an entry of a later term after it.
fn figure_8e(all: &[Peer], index: u64, term: u64) -> Option<String> {
    let mut keepers = all.iter().filter(|peer| term_at(peer, index) == Some(term));
    let later = keepers.find_map(|peer| term_at(peer, peer.is.applied).filter(|later| *later > term))?;
    Some(format!(
        "Entry {index} of term {term} is committed, because a majority has an entry of term {later} after it. \
         That majority votes for no server that lacks them."
    ))
}

/// The term of a server's entry, if it is known.
pub(super) fn term_at(peer: &Peer, index: u64) -> Option<u64> {
    let (at, cell) = peer.log.from(index).next()?;
    (at == index && cell.term > 0).then_some(cell.term)
}
