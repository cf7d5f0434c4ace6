//! Finds the fact that explains a failure. It reads events and variables, and no code: [`places`](crate::places) does that.
//!
//! | module | the fact | needs |
//! |---|---|---|
//! | `wrong_step`, `checks` | the first step that departs from figure 2 | [`labnode::Inspect`] |
//! | `links` | the link at which a command is stuck | messages |
//! | `decision` | the message on which a server broke a rule | messages |
//! | `service` | the call of a service that is stuck, or gave a wrong result | messages |

mod checks;
mod decision;
mod finding;
pub(crate) mod links;
mod service;
mod step;
mod variable;
mod wrong_step;

use labcluster::events::{EventKind, Events};
use labcluster::oracles::rules;
use labcluster::run::Failure;

use crate::history::History;
use crate::message_text;
pub(crate) use finding::{Blame, Diagnosis, Kind, Origin};
pub(crate) use variable::Variable;

/// Returns the diagnosis, and the reason why the variables were not used, if there is one. With `is_strict`, only an
/// unsafe step counts, because nothing has failed, or a panic or a thread that hangs already gives a place.
pub(crate) fn of(
    events: &Events,
    failure: Option<&Failure>,
    is_strict: bool,
) -> (Option<Diagnosis>, Option<String>) {
    let (found, fault) = match wrong_step::first(events, failure, is_strict) {
        Ok(found) => (found, None),
        Err(fault) => (None, Some(fault)),
    };
    let Some(failure) = failure.filter(|_| found.is_none() && !is_strict) else { return (found, fault) };
    let steps =
        if fault.is_some() || events.inspection().is_full { &[][..] } else { &events.inspection().steps };
    let mut found = History::with(events, |history| {
        // Variables without a wrong step clear a handler, if its request was the only one of a step.
        let is_cleared = |it: &Diagnosis| {
            matches!(it.origin, Origin::Handler(_))
                && steps.iter().any(|step| {
                    let arrivals = step.events.iter().filter(|event| event.seen().arrival.is_some());
                    arrivals.map(|event| event.number + 1).eq([it.event])
                })
        };
        let decision = decision::of(failure, events).filter(|it| !is_cleared(it));
        if !failure.objection.core.is_empty() || events.has_objection() || failure.server.is_some() {
            return decision.or_else(|| service::wrong_result(failure, events, history));
        }
        (decision.or_else(|| links::first_missing(history, steps, failure.at)))
            .or_else(|| service::stuck(failure, events, history))
            .or_else(|| {
                service::wrong_result(failure, events, history)
                    .filter(|_| failure.objection.rule.is_none_or(rules::is_of_safety))
            })
    });
    if let Some(Diagnosis { origin: Origin::Handler(event), details, .. }) = &mut found {
        if let EventKind::Message(message) = &event.what {
            details.insert(0, message_text::arrival(message, events));
        }
    }
    (found, fault)
}
