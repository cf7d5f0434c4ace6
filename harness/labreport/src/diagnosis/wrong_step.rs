//! Finds the first step of a run that departs from figures 2 and 13.

use std::mem;

use labcluster::events::{Events, Values};
use labcluster::rule::Rule;
use labcluster::run::Failure;
use labcluster::text::seconds;

use super::checks::{CHECKS, Check, Severity};
use super::finding::{Diagnosis, Kind, Origin};
use super::step::{Knowledge, Message, Step, Trace};
use super::variable::{Variable, before_and_after};
use crate::message_text;

/// How many of a step's inputs are shown.
const INPUTS: usize = 2;

/// Returns an error, which ends a sentence about `inspect()`, if the variables cannot be trusted. With `is_strict`, only
/// unsafe steps count.
pub(super) fn first(
    events: &Events,
    failure: Option<&Failure>,
    is_strict: bool,
) -> Result<Option<Diagnosis>, String> {
    let inspection = events.inspection();
    inspection.fault.clone().map_or(Ok(()), Err)?;
    let members_can_change = !inspection.steps.is_empty() && events.picture().members_can_change();
    let servers = events.groups().map_or(events.servers(), |it| it.servers());
    let trace = &Trace { steps: &inspection.steps, servers, members_can_change, failure };
    let broken = failure.and_then(|it| it.objection.rule);
    let is_among = |rules: &[&Rule]| broken.is_some_and(|rule| rules.contains(&rule));
    let is_left_out =
        |it: &&Variable| !trace.steps.iter().any(|step| it.differs(&step.to.values, &Values::default()));
    let mut knowledge = Vec::from_iter((0..servers.max(events.servers())).map(|_| Knowledge::default()));
    // A later contradiction also discredits an earlier step, so all steps are checked.
    let (mut found, mut harmless) = (None, None);
    for (position, transition) in trace.steps.iter().enumerate() {
        let step = Step::new(trace, position, mem::take(&mut knowledge[transition.life.server]));
        for check in CHECKS {
            let is_wanted = match check.severity {
                Severity::Explains(rules) => {
                    found.is_none()
                        && harmless.is_none()
                        && !is_strict
                        && (broken.is_none() || is_among(rules))
                }
                Severity::Unsafe => found.is_none(),
                Severity::Contradiction(_) => true,
            };
            let Some((origin, did)) = is_wanted.then(|| (check.finds)(&step)).flatten() else { continue };
            let text = format!("at {}, server {} {did}", seconds(transition.to.at), step.me);
            if let Some(variable) = check.needs.iter().find(is_left_out) {
                return Err(format!("never shows a {}, although {text}", variable.name()));
            }
            let slot = match check.severity {
                Severity::Contradiction(rules) if !is_among(rules) => {
                    return Err(format!("contradicts what the server did: {text} ({})", check.paper));
                }
                Severity::Explains(_) => &mut harmless,
                _ => &mut found,
            };
            slot.get_or_insert_with(|| diagnosis(check, &step, text, origin, events));
        }
        knowledge[step.me] = step.known;
    }
    Ok(found.or(harmless))
}

fn diagnosis(check: &Check, step: &Step<'_>, text: String, origin: Origin, events: &Events) -> Diagnosis {
    // The step that wrote a value may be earlier than the one that shows it to be wrong.
    let shown = if let Origin::Write(at, ..) = origin { &step.trace.steps[at] } else { step.transition };
    let all = if let Origin::Handler(event) = &origin { std::slice::from_ref(event) } else { &shown.events };
    let mut inputs = Vec::from_iter(all.iter().filter_map(Message::of));
    inputs.retain(|it| it.step.step == labrpc::Step::Delivered);
    let mut details = Vec::new();
    if !std::ptr::eq(shown, step.transition) {
        details.push(format!("the value was written at {}", seconds(shown.to.at)));
    }
    details.extend(
        inputs
            .iter()
            .skip(inputs.len().saturating_sub(INPUTS))
            .map(|it| message_text::arrival(it.step, events)),
    );
    details.extend(before_and_after(&shown.from.values, &shown.to));
    details.push(check.paper.to_owned());
    let occasion = match &origin {
        Origin::Handler(event) | Origin::Sender(event) => {
            Message::of(event).and_then(|it| it.content.name()).unwrap_or_default().to_owned()
        }
        Origin::Write(_, variable, blame) => format!("{variable:?} {blame:?}"),
        _ => String::new(),
    };
    let name = format!("{} {occasion}", check.name);
    let (event, rule) = (step.transition.to.event, Some(check.rule));
    Diagnosis {
        event,
        details,
        rule,
        ..Diagnosis::new(Kind::WrongStep, name.trim(), Some(step.me), text, origin)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use labcluster::events::{Event, EventKind, script};
    use labcluster::oracles::rules;

    use super::*;

    /// The question is `? CHECK [RULE]`: the check that must object to the last step, or `nothing`, and the failure's rule.
    #[test]
    fn each_check_rejects_a_wrong_step() {
        let tried = RefCell::new(Vec::new());
        script::check("steps.txt", |script, question| {
            let (name, rule) = question.split_once(' ').unwrap_or((question, ""));
            let mut failure = Failure::new("it is wrong", Default::default());
            failure.objection.rule = rules::named(rule);
            let is_output =
                |it: &&Event| it.seen().answer.is_some() || matches!(it.what, EventKind::Apply { .. });
            failure.objection.evidence.extend(script.events.iter().rfind(is_output).map(|it| it.number));
            tried.borrow_mut().push(name.to_owned());
            let found = match first(&script.recorder, Some(&failure), false) {
                Ok(found) => found,
                Err(fault) => return format!("inspect() {fault}"),
            };
            assert_eq!(found.as_ref().and_then(|it| it.name.split(' ').next()).unwrap_or("nothing"), name);
            found.map(|it| it.text).unwrap_or_default()
        });
        for check in CHECKS {
            assert!(tried.borrow().iter().any(|it| it == check.name), "{} has no wrong input", check.name);
        }
    }
}
