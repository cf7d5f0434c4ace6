//! **A leader has a majority.** "A candidate wins an election if it receives votes from a majority of the servers in
//! the full cluster for the same term" (section 5.2; figure 2, rules for candidates).
//!
//! Harm: a partition separates the server from a majority, which elects another leader of that term, or has committed
//! entries that the server lacks. If only `state` or `start` pairs the role with a wrong term, a service takes the
//! entry of that term's real leader for its own.
//!
//! Why it has no false positives: a leader has counted votes that were given before. Each reply that grants a
//! vote in that term counts from the moment it is sent, whether or not it arrives and even if the voter or the
//! candidate has crashed since. Votes count if they are from members of the configuration in the candidate's log, and
//! its own vote always does if it is one. A server that leads a term in which it sent no RequestVote is not judged if
//! custom messages can have brought it the votes.
//! *Assumed:* a candidate that asks for votes with RequestVote counts only the replies to RequestVote.

use std::collections::BTreeMap;

use litemap::LiteMap;

use super::rules::ELECTION_MAJORITY as RULE;
use super::{CustomMessages, Judged, Observed, Witness};
use crate::events::{Configurations, Content, EventKind, EventView, Number, ServerSet};
use crate::text;

#[derive(Default)]
pub(crate) struct ElectionMajority {
    /// Elections by candidate and term.
    elections: BTreeMap<(usize, u64), Election>,
}

#[derive(Default)]
struct Election {
    /// Servers that have granted their vote, without the candidate, each with the event that shows it.
    voters: LiteMap<usize, Number>,
    /// Servers that have rejected its request.
    refused: Vec<usize>,
    /// The last server that has granted its vote a second time.
    repeated: Option<usize>,
    /// Whether the candidate has shown that it leads, with a majority.
    won: bool,
}

impl Election {
    fn is_won(&self, candidate: usize, members: ServerSet) -> bool {
        self.voters.keys().filter(|&&voter| members.contains(voter)).count() >= members.needed_by(candidate)
    }
}

impl ElectionMajority {
    pub(crate) fn see(
        &mut self,
        seen: &EventView<'_>,
        configurations: &Configurations,
        custom: &CustomMessages,
    ) -> Judged {
        if let Some((from, _, Content::RequestVote(asked))) = seen.sent {
            self.elections.entry((from.server, asked.term)).or_default();
        }
        if let Some(answer) = seen.answer {
            if let (Content::RequestVote(asked), Content::RequestVoteReply(reply)) =
                (answer.request, answer.reply)
            {
                let (voter, candidate) = (answer.from.server, answer.to.server);
                if voter != candidate {
                    let election = self.elections.entry((candidate, asked.term)).or_default();
                    if reply.granted && election.voters.contains_key(&voter) {
                        election.repeated = Some(voter);
                    } else if reply.granted {
                        election.voters.insert(voter, seen.number);
                    } else if !election.refused.contains(&voter) {
                        election.refused.push(voter);
                    }
                }
            }
        }
        let Some((life, term)) = seen.leads else { return Ok(()) };
        let server = life.server;
        let witness = match self.elections.get_mut(&(server, term)) {
            None if configurations.last_alone(server).is_some() => return Ok(()),
            None if custom.relaxes_for_leader(&RULE, server, term) => return Ok(()),
            None => self.no_election(seen.observed(), term),
            Some(election) => {
                let Some(members) = configurations.of_candidate(server, term) else { return Ok(()) };
                election.won = election.won || election.is_won(server, members);
                if election.won {
                    return Ok(());
                }
                self.too_few_votes(seen.observed(), term, members, configurations.can_change())
            }
        };
        // `state` may pair a term that the server did not win with its role in a later one.
        let mut later = self.elections.range((server, term.saturating_add(1))..(server + 1, 0));
        let won = later.find(|((_, term), election)| {
            configurations.of_candidate(server, *term).is_some_and(|members| election.is_won(server, members))
        });
        let won = won.filter(|_| matches!(seen.what, EventKind::State { .. }));
        witness.note(won.map(|(&election, _)| majority_in(election))).term(term).breaks(&RULE)
    }

    /// The witness against a server that acts as leader of a term in which it has not asked for votes.
    fn no_election(&self, leads: Observed, term: u64) -> Witness {
        let server = leads.by.server;
        let won = self.elections.range((server, 0)..(server, term)).rfind(|(_, election)| election.won);
        Witness::of(leads)
            .although("it had asked no server for a vote in that term")
            .note(won.map(|(&election, _)| majority_in(election)))
    }

    /// The witness against a server that acts as leader, and has asked for votes, but has no majority of `members`.
    fn too_few_votes(&self, leads: Observed, term: u64, members: ServerSet, can_change: bool) -> Witness {
        let server = leads.by.server;
        let election = &self.elections[&(server, term)];
        let (voters, outsiders): (Vec<usize>, Vec<usize>) =
            election.voters.keys().partition(|&&voter| members.contains(voter));
        let votes = voters.len() + usize::from(members.contains(server));
        let from = match (members.contains(server), voters.is_empty()) {
            (true, true) => "itself".to_string(),
            (true, false) => format!("itself and {}", text::servers(&voters)),
            (false, _) => text::servers(&voters),
        };
        let stale =
            self.elections.range((server, 0)..(server, term)).rev().find_map(|((_, then), earlier)| {
                let others =
                    Vec::from_iter(earlier.voters.keys().copied().filter(|voter| !voters.contains(voter)));
                (!others.is_empty())
                    .then(|| format!("In term {then}, {} voted for server {server}", text::servers(&others)))
            });
        let mut refused = election.refused.clone();
        refused.sort_unstable();
        let refused = (!refused.is_empty() && votes + refused.len() >= members.majority())
            .then(|| format!("In term {term}, {} rejected its RequestVote", text::servers(&refused)));
        let of = members.count();
        Witness::of(leads)
            .although(format_args!("it can count only {votes} of {of} votes for that term, from {from}"))
            .citing(election.voters.values().copied())
            .involving(voters)
            .note(can_change.then(|| text::configuration(members, server, outsiders)))
            .note(election.repeated.map(|voter| format!("Server {voter} granted its vote more than once")))
            .note(stale.filter(|_| !can_change))
            .note(refused.filter(|_| !can_change))
    }
}

fn majority_in((candidate, term): (usize, u64)) -> String {
    format!("In term {term}, a majority voted for server {candidate}")
}
