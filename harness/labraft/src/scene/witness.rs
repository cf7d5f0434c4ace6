//! [`Witness`]: what a failed check of a scenario has seen.

use labrunner::{Rule, rules};

use super::message::{Kind, Message};
use super::pattern::Pattern;
use super::possible_logs::LogEnd;

/// The observation that contradicts a check.
#[derive(Clone, Debug)]
pub(super) enum Witness {
    /// Something has not happened in time.
    Timeout,
    /// A server asks for votes or pre-votes in a term.
    Candidacy { candidate: usize, term: u64 },
    /// The same, for a check of the last entry that the request names.
    LastEntry { candidate: usize, term: u64, named: LogEnd },
    /// A server grants its vote. `named` is the last entry in the candidate's request.
    Vote { voter: usize, candidate: usize, term: u64, named: LogEnd },
    /// A server accepts entries or a snapshot from the leader of a term.
    Acceptance { follower: usize, term: u64 },
    /// A server says that it leads a term.
    Leads { server: usize, term: u64 },
    /// The entry at an index was applied. `servers` has those of its appliers that the check is about.
    Applied { index: u64, servers: Vec<usize> },
    /// Anything else. It has no premise but the scenario's own waits.
    Other,
}

impl Witness {
    /// The witness of a `never` whose `pattern` selects `message`.
    pub(super) fn of_message(message: &Message, pattern: &Pattern) -> Witness {
        let Message { from, to, asked_in: term, last: (index, last_term), .. } = *message;
        let named = LogEnd::new(index, last_term);
        match message.kind {
            Kind::Vote | Kind::PreVote if pattern.is_about_last_entry() => {
                Witness::LastEntry { candidate: from, term, named }
            }
            Kind::Vote | Kind::PreVote => Witness::Candidacy { candidate: from, term },
            Kind::VoteReply if message.yes => Witness::Vote { voter: from, candidate: to, term, named },
            Kind::AppendReply | Kind::SnapshotReply if message.yes => {
                Witness::Acceptance { follower: from, term }
            }
            _ => Witness::Other,
        }
    }

    /// The rule that this breaks, if the scenario's author has `named` one. A timeout shows only that the servers made
    /// no progress, whatever bug the author suspects behind it.
    pub(super) fn broken_rule(&self, named: &'static Rule) -> &'static Rule {
        match self {
            Witness::Timeout if rules::is_of_safety(named) => &rules::NO_AGREEMENT,
            _ => named,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_breaks_only_rules_of_progress() {
        for named in rules::RULES.into_iter().chain(rules::CHECKED) {
            let broken = Witness::Timeout.broken_rule(named);
            assert!(!rules::is_of_safety(broken), "{}", named.id);
            assert!(broken == named || rules::is_of_safety(named), "{}", named.id);
            assert_eq!(Witness::Other.broken_rule(named), named);
        }
    }
}
