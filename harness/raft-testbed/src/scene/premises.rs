//! The premises of the rules of safety: the state that makes an [`Observation`] wrong.
//!
//! A scenario means to create that state, such as a candidate that lacks an entry. But its servers run on between its
//! lines, and one message that the author did not expect can make the forbidden behaviour right. So each premise is
//! checked against the run's [`EventsSoFar`], and no scenario has to state it.

use std::time::Duration;

use test_runner::events::ServerMessage;
use test_runner::events::{Event, ServerSet};
use test_runner::{Rule, rules};

use super::history::EventsSoFar;
use super::message::Message;
use super::possible_logs::{LogEnd, possible_ends};
use super::witness::{Forbidden, Meaning, Observation};

/// The shortest election timeout that the paper suggests (section 5.2).
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(150);

/// The part of a history that makes a server's action wrong.
pub(super) enum Premise<'a> {
    /// The rule needs none, or no single event shows it.
    None,
    /// The server's log has this entry.
    Has(LogEnd),
    /// A candidate's log is no more up-to-date than this.
    EndsAtMost(LogEnd),
    /// No leader has appended this entry.
    NoSuchEntry(LogEnd),
    /// The server has voted for another one by this message.
    Voted(ServerMessage<'a>),
    /// The server has shown a term that is too high for its action.
    KnewTerm(&'a Event),
    /// This message with a term that is too high for the action has reached the server.
    WasTold(ServerMessage<'a>),
    /// The server has just sent this reply to its leader.
    HadLeader(ServerMessage<'a>),
    /// Only these votes have reached the server.
    Votes(Vec<ServerMessage<'a>>),
}

/// A premise, or what the history lacks of it.
type Found<'a> = Result<Premise<'a>, String>;

/// Returns an error if `observation` does not break `rule` in this history.
pub(super) fn check<'a>(history: EventsSoFar<'a>, observation: &Observation, rule: &Rule) -> Found<'a> {
    match *observation {
        _ if !rules::is_of_safety(rule) => Ok(Premise::None),
        Observation::Sent(ref forbidden) => {
            check_message(history.before_message(forbidden.message.id), forbidden, rule)
        }
        Observation::Leads { server, term } => {
            let is_unelected = lacks_majority(history, server, term);
            let is_deposed = was_told_of_term(history, server, term.saturating_add(1));
            match rule {
                _ if *rule == rules::ELECTION_MAJORITY => is_unelected,
                _ if *rule == rules::STEP_DOWN => is_deposed,
                _ => is_unelected.or(is_deposed),
            }
        }
        Observation::Applied { ref command, ref servers } => {
            is_applied_too_early(history, command.index, servers)
        }
        _ => Ok(Premise::None),
    }
}

fn check_message<'a>(history: EventsSoFar<'a>, forbidden: &Forbidden, rule: &Rule) -> Found<'a> {
    let Message { from, to, asked_in: term, last: (index, last_term), .. } = forbidden.message;
    let named = LogEnd::new(index, last_term);
    match forbidden.meaning {
        Meaning::Vote if *rule == rules::ELECTION_RESTRICTION => {
            candidate_is_behind(history, from, to, term, named)
        }
        Meaning::Vote if *rule == rules::ONE_VOTE => has_voted_for_another(history, from, to, term),
        Meaning::Vote | Meaning::Acceptance if *rule == rules::STALE_TERM => {
            knew_term(history, from, term.saturating_add(1))
        }
        Meaning::Candidacy if *rule == rules::TERMS => {
            knew_term(history.before_candidacy(from, term), from, term)
        }
        Meaning::Candidacy if *rule == rules::STEP_DOWN => {
            let history = history.before_candidacy(from, term);
            was_told_of_term(history, from, term).or_else(|_| had_leader(history, from, term))
        }
        Meaning::LastEntry => log_cannot_end_with(history, from, term, named),
        _ => Ok(Premise::None),
    }
}

/// The voter's log is more up-to-date than the one that the candidate has `named`, or than any that it can have.
fn candidate_is_behind(
    history: EventsSoFar<'_>,
    voter: usize,
    candidate: usize,
    term: u64,
    named: LogEnd,
) -> Found<'_> {
    let Some(voter_has) = possible_ends(history, voter, u64::MAX).into_iter().min() else {
        return Ok(Premise::None);
    };
    let candidate_has = possible_ends(history, candidate, term).into_iter().max().unwrap_or(named).min(named);
    require(candidate_has < voter_has, || {
        format!(
            "server {candidate} has {candidate_has}, and its voter, server {voter}, was not seen to have more"
        )
    })?;
    Ok(if named < voter_has { Premise::Has(voter_has) } else { Premise::EndsAtMost(candidate_has) })
}

fn has_voted_for_another(history: EventsSoFar<'_>, voter: usize, candidate: usize, term: u64) -> Found<'_> {
    history.other_vote(voter, term, candidate).map(Premise::Voted).ok_or_else(|| {
        format!("server {voter} was not seen to vote for another server than {candidate} in term {term}")
    })
}

fn knew_term(history: EventsSoFar<'_>, server: usize, term: u64) -> Found<'_> {
    match history.terms_known_by(server).rfind(|(known, _)| *known >= term) {
        Some((_, event)) => Ok(Premise::KnewTerm(event)),
        // Every server begins in term 0.
        None if term == 0 => Ok(Premise::None),
        None => Err(format!("server {server} was not seen in term {term} or a later one before")),
    }
}

fn was_told_of_term(history: EventsSoFar<'_>, server: usize, term: u64) -> Found<'_> {
    match history.delivered_to(server).find(|hop| hop.content.term() >= Some(term)) {
        Some(hop) => Ok(Premise::WasTold(hop)),
        None if term == 0 => Ok(Premise::None),
        None => Err(format!("no message of term {term} or a later one has reached server {server}")),
    }
}

/// The candidate of `term` has just heard from the leader of the term before.
fn had_leader(history: EventsSoFar<'_>, candidate: usize, term: u64) -> Found<'_> {
    match history.last_reply_to_leader(candidate, term.saturating_sub(1)) {
        Some((reply, silence)) if silence <= ELECTION_TIMEOUT_MIN => Ok(Premise::HadLeader(reply)),
        _ => Err(format!(
            "server {candidate} had not just heard from its leader when it stood for term {term}"
        )),
    }
}

fn log_cannot_end_with(history: EventsSoFar<'_>, candidate: usize, term: u64, named: LogEnd) -> Found<'_> {
    // A leader's snapshot may name an entry that never existed, and its receiver would repeat that.
    let exists = named.index == 0 || history.has_entry((named.index, named.term));
    let ends = possible_ends(history, candidate, term);
    require(!exists || !ends.contains(&named), || {
        format!("the log of server {candidate} may rightly end with {named}")
    })?;
    Ok(match (ends.iter().min(), ends.iter().max()) {
        (Some(&least), _) if named < least || named.index < least.index => Premise::Has(least),
        _ if !exists => Premise::NoSuchEntry(named),
        (_, Some(&most)) if named > most => Premise::EndsAtMost(most),
        _ => Premise::None,
    })
}

fn lacks_majority(history: EventsSoFar<'_>, server: usize, term: u64) -> Found<'_> {
    let votes = history.votes_for(server, term);
    let voters = ServerSet::from_iter(votes.iter().map(|vote| vote.from).chain([server]));
    require(!history.is_majority(voters.count()), || {
        format!("a majority has voted for server {server} in term {term}")
    })?;
    Ok(Premise::Votes(votes))
}

/// No leader can have committed the index, or one of the `servers` that have applied it cannot know of that.
fn is_applied_too_early<'a>(history: EventsSoFar<'a>, index: u64, servers: &[usize]) -> Found<'a> {
    let is_committed = (0..history.servers()).any(|leader| history.can_commit(leader, index));
    let knows = |&server: &usize| history.knows_commit(server, index);
    require(!is_committed || !servers.iter().all(knows), || format!("entry {index} was rightly committed"))?;
    Ok(Premise::None)
}

fn require(is_seen: bool, missed: impl FnOnce() -> String) -> Result<(), String> {
    if is_seen { Ok(()) } else { Err(missed()) }
}

#[cfg(test)]
mod tests {
    use crate::script;

    use super::*;
    use crate::scene::questions::witness;

    #[test]
    fn a_rule_of_safety_is_broken_only_with_its_premise() {
        script::check("premises.txt", |script, question| {
            let (history, words) = (EventsSoFar::of(&script.recorder), Vec::from_iter(question.split(' ')));
            match check(history, &witness(history, &words[1..]).observation, rules::named(words[0]).unwrap())
            {
                Ok(_) => "broken".to_owned(),
                Err(missed) => format!("missed: {missed}"),
            }
        });
    }
}
