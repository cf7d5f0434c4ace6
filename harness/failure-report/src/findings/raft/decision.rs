//! Finds, from the messages alone, the code that has made the output which breaks a rule of Raft.

use test_cluster::events::{Event, EventKind};
use test_cluster::oracles::rules::{self, is_of_safety};

use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Origin};
use test_cluster::events::ServerMessage;

pub(crate) const DECISION: Finder = Finder {
    name: "decision::decision",
    seeks: Seeks::Lead,
    layer: Layer::Raft,
    when: When::Always,
    needs: Ingredients::Events,
    rank: Rank::WrongStep,
    find: decision,
};

fn decision(case: &Case<'_>) -> Option<Finding> {
    let rule = case.violation.rule.filter(|rule| is_of_safety(rule) || *rule == &rules::START_AND_STATE)?;
    let server = case.violation.servers.first().copied().or(case.failure.server)?;
    let output = output_in(case.events.get(*case.violation.evidence.last()?)?, server, case)?;
    // Under the other rules, such an output only passes on what an earlier action has decided.
    let makes_it = [&rules::SNAPSHOT_BOUNDARY, &rules::CONSISTENCY_CHECK].contains(&rule);
    let (origin, did) = match (&output.what, output.seen().answer) {
        (EventKind::State { .. }, _) if rule == &rules::START_AND_STATE => {
            (Origin::Function("state"), "gave this result")
        }
        (EventKind::Accept { command, .. }, _) => (
            Origin::Function(if command.members().is_some() { "change" } else { "start" }),
            "gave this result",
        ),
        (EventKind::Apply { .. }, _) if rule == &rules::APPLIED_IN_ORDER => {
            (Origin::Sender(output.clone()), "made the ApplyMsg that broke the rule")
        }
        (EventKind::Message(message), _) if message.content.name().is_none() => return None,
        // A handler that began before the other evidence may have decided rightly, and then stalled.
        (_, Some(answer))
            if case
                .violation
                .evidence
                .iter()
                .any(|other| (answer.begun + 1..output.number).contains(other)) =>
        {
            return None;
        }
        (_, Some(answer)) => {
            (case.origin(Origin::Handler, answer.begun), "gave the reply that broke the rule")
        }
        (EventKind::Message(_), None) if makes_it => {
            (Origin::Sender(output.clone()), "made the message that broke the rule")
        }
        _ => return None,
    };
    Some(Finding { name: rule.id.to_owned(), ..Finding::decision(Some(server), did, origin) })
}

/// The server's output that shows in an event. For a message, that is its departure.
fn output_in<'a>(event: &'a Event, server: usize, case: &Case<'a>) -> Option<&'a Event> {
    match &event.what {
        EventKind::Apply { life, .. }
        | EventKind::ApplySnapshot { life, .. }
        | EventKind::State { life, .. }
        | EventKind::Accept { life, .. } => (life.server == server).then_some(event),
        EventKind::Message(message) => case.events.kept().rev().find(|earlier| {
            earlier.number <= event.number
                && earlier.seen().sent.is_some_and(|(from, ..)| from.server == server)
                && ServerMessage::of(earlier).is_some_and(|sent| {
                    (sent.message.call, sent.message.is_reply) == (message.call, message.is_reply)
                })
        }),
        _ => None,
    }
}
