//! The situations that the exercises ask for. They are recognised in the state that the messages show.

use labtest::events::cluster_state::{Changes, ClusterState, Peer, Role};
use labtest::events::{EventKind, Events, Number};
use labtest::{count, seconds, servers};

#[derive(Clone, Copy, Debug)]
pub(super) enum Situation {
    SplitVote,
    LostEntry,
    Figure8c,
}

impl Situation {
    pub(super) fn parse(word: &str) -> Result<Situation, String> {
        match word {
            "split-vote" => Ok(Situation::SplitVote),
            "lost-entry" => Ok(Situation::LostEntry),
            "figure-8c" => Ok(Situation::Figure8c),
            _ => Err(format!("expected `split-vote`, `lost-entry` or `figure-8c`, found `{word}`")),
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
        let found = || match situation {
            Situation::SplitVote => split_vote(all),
            Situation::LostEntry => self.accepted.iter().find_map(|entry| lost_entry(all, *entry)),
            Situation::Figure8c => (0..all.len()).find_map(|leader| figure_8c(&self.state, leader)),
        };
        let dated = |text| format!("This was the state at {}. {text}", seconds(labtest::now()));
        self.reached = self.reached.take().or_else(|| found().map(dated));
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

/// A leader knows that a majority has an entry of an earlier term, and a server with a later entry could replace it.
fn figure_8c(state: &ClusterState, leader: usize) -> Option<String> {
    let is = state.servers[leader].is;
    let (index, term) = (is.role == Role::Leader).then(|| state.of_majority(leader))?;
    let later = |peer| term_at(peer, index).filter(|other| 0 < term && term < *other && *other < is.term);
    let (rival, its) =
        state.servers.iter().enumerate().find_map(|(rival, peer)| Some((rival, later(peer)?)))?;
    Some(format!(
        "Server {leader} leads term {}, and knows that a majority has entry {index} of term {term}. Yet it must not \
         commit it: server {rival} has an entry of term {its} there, so it can still be elected and replace it.",
        is.term
    ))
}

/// The term of a server's entry, if it is known.
fn term_at(peer: &Peer, index: u64) -> Option<u64> {
    let (at, cell) = peer.log.from(index).next()?;
    (at == index && cell.term > 0).then_some(cell.term)
}
