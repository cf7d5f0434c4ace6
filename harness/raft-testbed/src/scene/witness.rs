//! [`Witness`]: what a failed check of a scenario has seen. [`violation`](super::violation) puts it into words.

use labnode::State;
use test_runner::{Limit, Rule, rules};

use super::message::{Kind, Message};
use super::pattern::{Command, Names, Pattern};
use crate::testbed::ApplyProgress;

/// The values that a failed check has compared.
#[derive(Clone, Debug)]
pub(super) struct Witness {
    pub(super) observation: Observation,
    /// The limit that ran out, if the check waited.
    pub(super) waited: Option<Limit>,
}

/// The observation that contradicts a check.
#[derive(Clone, Debug)]
pub(super) enum Observation {
    /// A server sent a message that a `never` forbids.
    Sent(Forbidden),
    /// No message matched a pattern. `wanted` is the pattern in words, and the rest is what it names.
    NotSent { wanted: String, from: Option<usize>, to: Option<usize>, term: Option<u64> },
    /// `state` returned that the server leads this term.
    Leads { server: usize, term: u64 },
    /// `state` did not return that the server leads `term`. `returned` is `None` for a crashed server.
    NotLeading { server: usize, term: u64, returned: Option<State> },
    /// None of the `candidates` led a term that a majority shared. `states` has the connected servers' last answers.
    NoLeader { candidates: Vec<usize>, states: Vec<(usize, State)> },
    /// A command was applied. `servers` has those of its running appliers that the check is about.
    Applied { command: Command, servers: Vec<usize> },
    /// Fewer than `wanted` servers have applied a command.
    NotApplied { command: Command, wanted: usize, progress: ApplyProgress },
}

/// A message, and the `never` that selects it.
#[derive(Clone, Debug)]
pub(super) struct Forbidden {
    pub(super) message: Message,
    pub(super) meaning: Meaning,
    /// The pattern, with the numbers of its servers and terms.
    pub(super) pattern: String,
    /// The command whose index or term the pattern compares with the message's.
    pub(super) command: Option<Command>,
}

/// The side of a forbidden message that a premise is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Meaning {
    /// A server asks for votes or pre-votes in a term.
    Candidacy,
    /// The same, for a check of the last entry that the request names.
    LastEntry,
    /// A server grants its vote.
    Vote,
    /// A server accepts entries or a snapshot.
    Acceptance,
    /// Anything else. It has no premise but the scenario's own waits.
    Other,
}

impl Forbidden {
    pub(super) fn new(message: &Message, pattern: &Pattern, names: &Names) -> Forbidden {
        let meaning = match message.kind {
            Kind::Vote | Kind::PreVote if pattern.is_about_last_entry() => Meaning::LastEntry,
            Kind::Vote | Kind::PreVote => Meaning::Candidacy,
            Kind::VoteReply if message.yes => Meaning::Vote,
            Kind::AppendReply | Kind::SnapshotReply if message.yes => Meaning::Acceptance,
            _ => Meaning::Other,
        };
        let command = pattern.compared_command(names).cloned();
        Forbidden { message: message.clone(), meaning, pattern: pattern.with_numbers(names), command }
    }
}

impl Witness {
    /// The rule that this breaks, if the scenario's author has `named` one. A timeout shows only that the servers made
    /// no progress, whatever bug the author suspects behind it.
    pub(super) fn broken_rule(&self, named: &'static Rule) -> &'static Rule {
        use Observation::*;
        let is_timeout = match self.observation {
            // An `expect applied` has given the servers their time by the lines before it.
            NotSent { .. } | NoLeader { .. } | NotApplied { .. } => true,
            NotLeading { .. } => self.waited.is_some(),
            // A wait was only a period of grace. The server still does what it must not do.
            Sent(_) | Leads { .. } | Applied { .. } => false,
        };
        if is_timeout && rules::is_of_safety(named) { &rules::NO_AGREEMENT } else { named }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::RESPONSE;

    #[test]
    fn a_timeout_breaks_only_rules_of_progress() {
        let not_leading = Observation::NotLeading { server: 0, term: 1, returned: None };
        let leads = Observation::Leads { server: 0, term: 1 };
        for named in rules::RULES.into_iter().chain(rules::CHECKED) {
            let broken = |observation: &Observation, waited| {
                Witness { observation: observation.clone(), waited }.broken_rule(named)
            };
            let by_timeout = broken(&not_leading, Some(RESPONSE));
            assert!(!rules::is_of_safety(by_timeout), "{}", named.id);
            assert!(by_timeout == named || rules::is_of_safety(named), "{}", named.id);
            assert_eq!([broken(&not_leading, None), broken(&leads, Some(RESPONSE))], [named; 2]);
        }
    }
}
