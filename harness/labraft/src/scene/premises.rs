//! The premises of the rules of safety: the state that makes a [`Witness`] wrong.
//!
//! A scenario means to create that state, such as a candidate that lacks an entry. But its servers run on between its
//! lines, and one message that the author did not expect can make the forbidden behaviour right. So each premise is
//! checked against the run's [`History`], and no scenario has to state it.

use std::time::Duration;

use labrunner::{Rule, rules};

use super::history::History;
use super::possible_logs::{LogEnd, possible_ends};
use super::witness::Witness;

/// The shortest election timeout that the paper suggests (section 5.2).
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(150);

/// Returns an error if `witness` does not break `rule` in this history. The error says what the history lacks.
pub(super) fn check(history: History<'_>, witness: &Witness, rule: &Rule) -> Result<(), String> {
    if !rules::is_of_safety(rule) {
        return Ok(());
    }
    match *witness {
        Witness::Vote { voter, candidate, term, named } if *rule == rules::ELECTION_RESTRICTION => {
            candidate_is_behind(history, voter, candidate, term, named)
        }
        Witness::Vote { voter, candidate, term, .. } if *rule == rules::ONE_VOTE => {
            has_voted_for_another(history, voter, candidate, term)
        }
        Witness::Vote { voter: server, term, .. } | Witness::Acceptance { follower: server, term }
            if *rule == rules::STALE_TERM =>
        {
            knew_term(history, server, term.saturating_add(1))
        }
        Witness::Candidacy { candidate, term } if *rule == rules::TERMS => {
            knew_term(history.before_candidacy(candidate, term), candidate, term)
        }
        Witness::Candidacy { candidate, term } if *rule == rules::STEP_DOWN => {
            let history = history.before_candidacy(candidate, term);
            was_told_of_term(history, candidate, term).or_else(|_| had_leader(history, candidate, term))
        }
        Witness::LastEntry { candidate, term, named } => log_cannot_end_with(history, candidate, term, named),
        Witness::Leads { server, term } => {
            let is_unelected = lacks_majority(history, server, term);
            let is_deposed = was_told_of_term(history, server, term.saturating_add(1));
            match rule {
                _ if *rule == rules::ELECTION_MAJORITY => is_unelected,
                _ if *rule == rules::STEP_DOWN => is_deposed,
                _ => is_unelected.or(is_deposed),
            }
        }
        Witness::Applied { index, ref servers } => is_applied_too_early(history, index, servers),
        _ => Ok(()),
    }
}

/// The voter's log is more up-to-date than the one that the candidate has `named`, or than any that it can have.
fn candidate_is_behind(
    history: History<'_>,
    voter: usize,
    candidate: usize,
    term: u64,
    named: LogEnd,
) -> Result<(), String> {
    let Some(voter_has) = possible_ends(history, voter, u64::MAX).into_iter().min() else { return Ok(()) };
    let candidate_has = possible_ends(history, candidate, term).into_iter().max().unwrap_or(named).min(named);
    require(candidate_has < voter_has, || {
        format!(
            "server {candidate} has {candidate_has}, and its voter, server {voter}, was not seen to have more"
        )
    })
}

fn has_voted_for_another(
    history: History<'_>,
    voter: usize,
    candidate: usize,
    term: u64,
) -> Result<(), String> {
    require(history.votes_of(voter, term).iter().any(|other| other != candidate), || {
        format!("server {voter} was not seen to vote for another server than {candidate} in term {term}")
    })
}

fn knew_term(history: History<'_>, server: usize, term: u64) -> Result<(), String> {
    require(history.term_known_by(server) >= term, || {
        format!("server {server} was not seen in term {term} or a later one before")
    })
}

fn was_told_of_term(history: History<'_>, server: usize, term: u64) -> Result<(), String> {
    require(history.term_delivered_to(server) >= term, || {
        format!("no message of term {term} or a later one has reached server {server}")
    })
}

/// The candidate of `term` has just heard from the leader of the term before.
fn had_leader(history: History<'_>, candidate: usize, term: u64) -> Result<(), String> {
    let silence = history.silence_of_leader(candidate, term.saturating_sub(1));
    require(silence.is_some_and(|silence| silence <= ELECTION_TIMEOUT_MIN), || {
        format!("server {candidate} had not just heard from its leader when it stood for term {term}")
    })
}

fn log_cannot_end_with(
    history: History<'_>,
    candidate: usize,
    term: u64,
    named: LogEnd,
) -> Result<(), String> {
    // A leader's snapshot may name an entry that never existed, and its receiver would repeat that.
    let exists = named.index == 0 || history.has_entry((named.index, named.term));
    require(!exists || !possible_ends(history, candidate, term).contains(&named), || {
        format!("the log of server {candidate} may rightly end with {named}")
    })
}

fn lacks_majority(history: History<'_>, server: usize, term: u64) -> Result<(), String> {
    require(!history.is_majority(history.voters_of(server, term).count()), || {
        format!("a majority has voted for server {server} in term {term}")
    })
}

/// No leader can have committed the index, or one of the `servers` that have applied it cannot know of that.
fn is_applied_too_early(history: History<'_>, index: u64, servers: &[usize]) -> Result<(), String> {
    let is_committed = (0..history.servers()).any(|leader| history.can_commit(leader, index));
    let knows =
        |&server: &usize| history.can_commit(server, index) || history.was_told_of_commit(server, index);
    require(!is_committed || !servers.iter().all(knows), || format!("entry {index} was rightly committed"))
}

fn require(is_seen: bool, missed: impl FnOnce() -> String) -> Result<(), String> {
    if is_seen { Ok(()) } else { Err(missed()) }
}

#[cfg(test)]
mod tests {
    use labrpc::Step;
    use labrunner::events::{Content, script};

    use super::*;
    use crate::scene::history::Hop;

    /// The witness that a question describes, with the history that it is judged by.
    fn witness<'a>(history: History<'a>, words: &[&str]) -> (Witness, History<'a>) {
        let server = |word: &str| word.parse().unwrap();
        let number = |word: &str| word.parse().unwrap();
        match words {
            ["leads", leader, term] => {
                return (Witness::Leads { server: server(leader), term: number(term) }, history);
            }
            ["applied", index, "by", appliers @ ..] => {
                let servers = appliers.iter().map(|word| server(word)).collect();
                return (Witness::Applied { index: number(index), servers }, history);
            }
            _ => {}
        }
        let last = history.events().filter_map(Hop::of).rfind(|hop| hop.step == Step::Sent).unwrap();
        let request = last.request.unwrap_or(last.content);
        let (from, term) = (last.from, request.term().unwrap());
        let named = || match request {
            Content::RequestVote(request) => LogEnd::new(request.last_log_index, request.last_log_term),
            _ => panic!("the last message is not about a vote"),
        };
        let witness = match words {
            ["vote"] => Witness::Vote { voter: from, candidate: last.to, term, named: named() },
            ["acceptance"] => Witness::Acceptance { follower: from, term },
            ["candidacy"] => Witness::Candidacy { candidate: from, term },
            ["last-entry"] => Witness::LastEntry { candidate: from, term, named: named() },
            _ => panic!("{words:?} is no witness"),
        };
        (witness, history.before_message(last.message.id))
    }

    #[test]
    fn a_rule_of_safety_is_broken_only_with_its_premise() {
        script::check("premises.txt", |script, question| {
            let words = Vec::from_iter(question.split(' '));
            let (witness, history) = witness(History::of(&script.recorder), &words[1..]);
            match check(history, &witness, rules::named(words[0]).unwrap()) {
                Ok(()) => "broken".to_owned(),
                Err(missed) => format!("missed: {missed}"),
            }
        });
    }
}
