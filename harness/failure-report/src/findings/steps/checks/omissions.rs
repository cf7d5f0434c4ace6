//! [`Omissions`]: the variables that `inspect()` leaves out.
//!
//! A variable that is left out looks like one that keeps its default, as `commit_index` rightly does in lab 2A. So
//! it counts as left out if no server ever shows another value, although the run has called for one. Code that never
//! sets the variable looks the same, and the report says so.

use labnode::Role;
use test_cluster::events::{Content, EventKind, Transition};
use test_cluster::oracles::rules;
use test_cluster::rule::Rule;
use test_cluster::text::seconds;

use crate::findings::steps::doubt::{Doubt, DoubtKind};
use test_cluster::events::ServerMessage;

/// A field of [`labnode::Variables`].
struct Field {
    name: &'static str,
    /// Whether the checks take its default for a real value. They skip an empty list or a missing role, and none
    /// detects a `last_applied` that stays at 0.
    misleads: bool,
    /// Whether a step proves that `inspect()` fills it in.
    is_shown: fn(&Transition) -> bool,
    /// The server's action in a step, if that calls for another value than the default.
    is_due: fn(&Transition) -> Option<&'static str>,
}

const FIELDS: &[Field] = &[
    Field {
        name: "current_term",
        misleads: true,
        is_shown: |step| step.to.values.current_term > 0,
        is_due: uses_term,
    },
    Field {
        name: "log_terms",
        misleads: true,
        is_shown: |step| !step.to.values.log.is_empty(),
        is_due: uses_log,
    },
    Field {
        name: "voted_for",
        misleads: true,
        is_shown: |step| step.to.values.voted_for.is_some(),
        is_due: takes_part_in_election,
    },
    Field {
        name: "commit_index",
        misleads: true,
        is_shown: |step| step.to.values.commit_index > 0,
        is_due: uses_commit_index,
    },
    Field {
        name: "snapshot_index",
        misleads: true,
        is_shown: |step| step.to.values.snapshot_index > 0,
        is_due: uses_snapshot,
    },
    Field {
        name: "snapshot_term",
        misleads: true,
        is_shown: |step| step.to.values.snapshot_term > 0 || names_entry_of_term_zero(step),
        is_due: |step| (step.to.values.snapshot_index > 0).then_some("had a snapshot"),
    },
    Field {
        name: "last_applied",
        misleads: false,
        is_shown: |step| step.to.values.last_applied > 0,
        is_due: applies,
    },
    Field {
        name: "next_index",
        misleads: false,
        is_shown: |step| !step.to.values.next_index.is_empty(),
        is_due: sends_entries,
    },
    Field {
        name: "match_index",
        misleads: false,
        is_shown: |step| !step.to.values.match_index.is_empty(),
        is_due: sends_entries,
    },
    Field {
        name: "role",
        misleads: false,
        is_shown: |step| step.to.values.role.is_some(),
        is_due: asks_for_votes,
    },
    Field {
        name: "votes",
        misleads: false,
        is_shown: |step| step.to.values.votes.is_some(),
        is_due: asks_for_votes,
    },
    Field {
        name: "election_due",
        misleads: false,
        is_shown: |step| step.to.values.election_due.is_some(),
        is_due: asks_for_votes,
    },
];

/// The variables that `inspect()` leaves out in a run.
pub(in crate::findings::steps) struct Omissions {
    /// Each field, with the first action that called for a value.
    fields: Vec<(&'static Field, String)>,
    /// The fields that the guide adds in a later step than the run has reached.
    premature: Vec<&'static str>,
}

impl Omissions {
    pub(in crate::findings::steps) fn of(steps: &[Transition]) -> Omissions {
        let never_shown = FIELDS.iter().filter(|field| !steps.iter().any(field.is_shown));
        let fields = never_shown.filter_map(|field| {
            let (step, action) = steps.iter().find_map(|step| Some((step, (field.is_due)(step)?)))?;
            Some((field, format!("at {}, server {} {action}", seconds(step.to.at), step.life.server)))
        });
        // Votes are requested two steps before they are counted, and so are entries before they are committed.
        let is_leader = |step: &Transition| {
            step.to.values.role == Some(Role::Leader)
                || has_sent(step, |content| matches!(content, Content::AppendEntries(_)))
        };
        let commits =
            |step: &Transition| step.to.values.commit_index > 0 || uses_commit_index(step).is_some();
        let reached = [("votes", steps.iter().any(is_leader)), ("match_index", steps.iter().any(commits))];
        let premature = reached.into_iter().filter_map(|(name, is_reached)| (!is_reached).then_some(name));
        Omissions { fields: fields.collect(), premature: premature.collect() }
    }

    /// The variables that the student should have added by now.
    pub(in crate::findings::steps) fn names(&self) -> Vec<&'static str> {
        self.fields
            .iter()
            .map(|(field, _)| field.name)
            .filter(|name| !self.premature.contains(name))
            .collect()
    }

    /// The reason why no check can be trusted.
    pub(in crate::findings::steps) fn fault(&self) -> Option<Doubt> {
        let misleading = Vec::from_iter(self.fields.iter().filter(|(field, _)| field.misleads));
        let (first, occasion) = misleading.first()?;
        let names = list(misleading.iter().map(|(field, _)| field.name))?;
        let unset = if misleading.len() == 1 { "it" } else { first.name };
        let mut fields = Vec::from_iter(misleading.iter().map(|(field, _)| field.name));
        // Its term would be missed next.
        fields.extend(fields.contains(&"snapshot_index").then_some("snapshot_term"));
        Some(Doubt {
            kind: DoubtKind::LeftOut,
            reason: format!(
                "`inspect()` leaves out {names}, or your code never sets {unset}, although {occasion}"
            ),
            fields,
        })
    }

    /// Whether the decisions under this rule read a variable that is left out. It may have been wrong already.
    pub(in crate::findings::steps) fn hide_input_of(&self, rule: &Rule) -> bool {
        let inputs = [
            (&rules::ELECTION_MAJORITY, "votes"),
            (&rules::ELECTION_MAJORITY, "role"),
            (&rules::COMMIT, "match_index"),
            (&rules::APPLIED_IN_ORDER, "last_applied"),
        ];
        self.fields.iter().any(|(field, _)| inputs.contains(&(rule, field.name)))
    }

    /// A line for a wrong step, because an earlier one may hide in a variable that is left out.
    pub(in crate::findings::steps) fn note(&self) -> Option<String> {
        let names = list(self.names().into_iter())?;
        Some(format!("not checked: `inspect()` leaves out {names}"))
    }
}

/// `a, b and c`, or `None` without a name.
fn list(names: impl Iterator<Item = &'static str>) -> Option<String> {
    let names = Vec::from_iter(names);
    let (last, others) = names.split_last()?;
    Some(if others.is_empty() { (*last).to_owned() } else { format!("{} and {last}", others.join(", ")) })
}

fn has_event(step: &Transition, is_wanted: impl Fn(&EventKind) -> bool) -> bool {
    step.events.iter().any(|event| is_wanted(&event.what))
}

/// Whether the server has sent or received such a message.
fn has_message(step: &Transition, is_wanted: impl Fn(&Content) -> bool) -> bool {
    step.events.iter().filter_map(ServerMessage::of).any(|message| is_wanted(message.content))
}

fn has_sent(step: &Transition, is_wanted: impl Fn(&Content) -> bool) -> bool {
    step.events
        .iter()
        .filter_map(ServerMessage::of)
        .any(|message| message.is_sent() && is_wanted(message.content))
}

fn uses_term(step: &Transition) -> Option<&'static str> {
    if has_message(step, |content| content.term() > Some(0)) {
        return Some("sent or received a term above 0");
    }
    has_event(step, |event| {
        matches!(event, EventKind::State { term: 1.., .. } | EventKind::Accept { term: 1.., .. })
    })
    .then_some("returned a term above 0")
}

fn takes_part_in_election(step: &Transition) -> Option<&'static str> {
    if has_message(step, |content| matches!(content, Content::RequestVote(_) | Content::RequestVoteReply(_)))
    {
        return Some("took part in an election");
    }
    // A server that is alone votes for itself without a message.
    let leads = step.to.values.role == Some(Role::Leader)
        || has_sent(step, |content| {
            matches!(content, Content::AppendEntries(_) | Content::InstallSnapshot(_))
        })
        || has_event(step, |event| {
            matches!(event, EventKind::Accept { .. } | EventKind::State { is_leader: true, .. })
        });
    leads.then_some("led a term")
}

fn uses_log(step: &Transition) -> Option<&'static str> {
    if has_event(step, |event| matches!(event, EventKind::Accept { .. })) {
        return Some("accepted a command");
    }
    has_message(step, |content| last_entry(content).is_some_and(|(index, _)| index > 0))
        .then_some("sent or received a message that names an entry")
}

fn uses_commit_index(step: &Transition) -> Option<&'static str> {
    if has_message(
        step,
        |content| matches!(content, Content::AppendEntries(append) if append.leader_commit > 0),
    ) {
        return Some("sent or received a leader_commit above 0");
    }
    // An applier may count an entry before it sends it. A value that a server starts with was not counted.
    let (before, after) = (&step.from.values, &step.to.values);
    let counts_entry = after.last_applied > before.last_applied.max(after.snapshot_index)
        && !has_event(step, |event| matches!(event, EventKind::Start { .. }));
    applies(step).or(counts_entry.then_some("raised last_applied"))
}

fn uses_snapshot(step: &Transition) -> Option<&'static str> {
    let is_with_service = has_event(step, |event| {
        matches!(event, EventKind::Snapshot { .. } | EventKind::ApplySnapshot { .. })
    });
    let is_in_message = has_message(step, |content| matches!(content, Content::InstallSnapshot(_)));
    // A test may call `snapshot` itself, and then only the disk shows it.
    let is_on_disk = step.snapshot_save.is_some_and(|(_, bytes)| bytes > 0);
    (is_with_service || is_in_message || is_on_disk).then_some("had a snapshot")
}

fn applies(step: &Transition) -> Option<&'static str> {
    has_event(step, |event| matches!(event, EventKind::Apply { .. })).then_some("applied an entry")
}

fn sends_entries(step: &Transition) -> Option<&'static str> {
    let has_entries =
        |content: &Content| matches!(content, Content::AppendEntries(append) if !append.entries.is_empty());
    (may_have_role(step, Role::Leader) && has_sent(step, has_entries)).then_some("sent entries")
}

fn asks_for_votes(step: &Transition) -> Option<&'static str> {
    let has_asked = has_sent(step, |content| matches!(content, Content::RequestVote(_)));
    (may_have_role(step, Role::Candidate) && has_asked).then_some("asked for votes")
}

/// A design may keep the variables of a role only while it has that role.
fn may_have_role(step: &Transition, role: Role) -> bool {
    step.to.values.role.is_none_or(|shown| shown == role)
}

/// Whether a request gives the snapshot's last entry the term 0. Then the server's own variable is 0 too.
fn names_entry_of_term_zero(step: &Transition) -> bool {
    let entry = (step.to.values.snapshot_index, 0);
    entry.0 > 0
        && has_sent(step, |content| match content {
            Content::AppendEntries(append) => (append.prev_log_index, append.prev_log_term) == entry,
            _ => last_entry(content) == Some(entry),
        })
}

/// The index and the term of the last entry that a request names.
fn last_entry(request: &Content) -> Option<(u64, u64)> {
    match request {
        Content::RequestVote(candidate) => Some((candidate.last_log_index, candidate.last_log_term)),
        Content::AppendEntries(append) => Some((append.last_index(), append.last_term())),
        Content::InstallSnapshot(snapshot) => {
            Some((snapshot.last_included_index, snapshot.last_included_term))
        }
        _ => None,
    }
}
