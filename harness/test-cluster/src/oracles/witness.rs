//! [`Witness`]: the actions and values that an oracle has compared. It is the only way in which an oracle makes a
//! violation. The sentence, the suspected servers and the marked events all come from it, so they cannot disagree.
//!
//! | method | its part of the sentence |
//! |---|---|
//! | `of` | server 1 granted server 0 its vote for term 2 |
//! | `with` | (the request had last_log_index 0, last_log_term 0) |
//! | `against` | , although it had accepted server 2's AppendEntries of term 1 |
//! | `with` | (up to entry 1 of term 1) |
//!
//! A text that an oracle passes in names compared values, or the absence of an event. It does not say what the code did
//! or must do: the rule's page lists the usual causes.

use std::fmt::{Display, Write};

use super::{Judged, Observed, Rule};
use crate::events::Number;

#[must_use]
pub(crate) struct Witness {
    /// The action that breaks the rule.
    wrong: Observed,
    headline: String,
    /// Whether the server restarted between the wrong action and its own action that contradicts it.
    has_restart: bool,
    /// Further facts, as sentences for the second line.
    notes: Vec<String>,
    /// A statement of the paper, for the last line.
    paper: Option<&'static str>,
    servers: Vec<usize>,
    evidence: Vec<Number>,
    index: Option<u64>,
    term: Option<u64>,
}

impl Witness {
    /// Begins with the action that breaks the rule. Its server is the first suspect.
    pub(crate) fn of(wrong: Observed) -> Witness {
        Witness {
            wrong,
            headline: format!("server {} {wrong}", wrong.by.server),
            has_restart: false,
            notes: Vec::new(),
            paper: None,
            servers: [wrong.by.server].into_iter().chain(wrong.caller()).collect(),
            evidence: vec![wrong.acted, wrong.event],
            index: None,
            term: None,
        }
    }

    /// Two replies by which one server granted its vote for `term`.
    pub(crate) fn of_two_votes(first: Observed, second: Observed, term: u64) -> Witness {
        let voter = second.by.server;
        let [one, other] = [first, second].map(|vote| match vote.caller() {
            Some(candidate) if candidate != voter => format!("server {candidate}"),
            _ => "itself".to_owned(),
        });
        let headline = format!("server {voter} voted twice in term {term}: for {one} and for {other}");
        Witness { headline, ..Witness::of(second).against(first).involving(first.caller()) }
    }

    /// Adds the compared values of the action that was named last.
    pub(crate) fn with(mut self, values: impl Display) -> Witness {
        let _ = write!(self.headline, " ({values})");
        self
    }

    /// Adds the action that contradicts the wrong one.
    pub(crate) fn against(mut self, other: Observed) -> Witness {
        let is_own = other.by.server == self.wrong.by.server;
        let subject = if is_own { "it".to_owned() } else { format!("server {}", other.by.server) };
        // Requests may arrive in another order than they were sent.
        let tense = if other.acted < self.wrong.acted { "had" } else { "later" };
        self.has_restart |= is_own && other.by != self.wrong.by;
        self.although(format_args!("{subject} {tense} {other}"))
            .involving([other.by.server])
            .citing([other.event])
    }

    /// Adds the contradiction, if it is a count or the absence of an event.
    pub(crate) fn although(mut self, fact: impl Display) -> Witness {
        let _ = write!(self.headline, ", although {fact}");
        self
    }

    /// Adds a sentence about a further fact, without its full stop.
    pub(crate) fn note(mut self, sentence: Option<String>) -> Witness {
        self.notes.extend(sentence.map(|sentence| sentence + "."));
        self
    }

    /// Adds a sentence about a further action. `when` relates it to the headline, as in "In between".
    pub(crate) fn note_action(self, when: &str, action: Option<Observed>) -> Witness {
        self.note(action.map(|action| format!("{when}, server {} {action}", action.by.server)))
    }

    /// Adds the statement of the paper that makes the actions contradict each other. It begins with its source.
    pub(crate) fn by_the_paper(self, statement: &'static str) -> Witness {
        Witness { paper: Some(statement), ..self }
    }

    /// Adds events from which a count or a value in the text comes.
    pub(crate) fn citing(mut self, events: impl IntoIterator<Item = Number>) -> Witness {
        self.evidence.extend(events);
        self
    }

    /// Adds servers that the text names.
    pub(crate) fn involving(mut self, servers: impl IntoIterator<Item = usize>) -> Witness {
        for server in servers {
            if !self.servers.contains(&server) {
                self.servers.push(server);
            }
        }
        self
    }

    pub(crate) fn index(self, index: u64) -> Witness {
        Witness { index: Some(index), ..self }
    }

    pub(crate) fn term(self, term: u64) -> Witness {
        Witness { term: Some(term), ..self }
    }

    pub(crate) fn breaks(mut self, rule: &'static Rule) -> Judged {
        let restart = if self.has_restart { ". It restarted in between." } else { "" };
        let notes = Some(self.notes.join(" ")).filter(|notes| !notes.is_empty());
        let lines = [self.headline + restart].into_iter().chain(notes).chain(self.paper.map(str::to_owned));
        self.evidence.sort_unstable();
        self.evidence.dedup();
        // A server that calls itself is its own caller.
        self.servers.dedup();
        let mut violation = rule.broken(Vec::from_iter(lines).join("\n"));
        (violation.index, violation.term) = (self.index, self.term);
        violation.servers(self.servers).shown_by(self.evidence).err()
    }
}
