//! Finds the first step of a run that departs from figures 2 and 13.

use std::mem;

use test_cluster::events::{Content, Event, EventKind, Events};
use test_cluster::rule::Rule;
use test_cluster::run::Failure;
use test_cluster::text::seconds;

use super::checks::{CHECKS, Check, Omissions, Recovery, Relevance, Severity, Wrong};
use super::doubt::{Doubt, DoubtKind};
use super::step::{Knowledge, Step, Trace};
use crate::facts::message_text;
use crate::facts::variable::{Variable, before_and_after, restored};
use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{ActionEnd, Finding, Kind, Origin, RejectedStep, WriteFault};
use test_cluster::events::ServerMessage;

/// How many of a step's inputs are shown.
const INPUTS: usize = 2;

/// The rule of these checks only selects the step of the guide. The action that they reject may have kept it.
const BESIDE_THEIR_RULE: [&str; 3] = ["entry_not_stored", "log_too_long", "message_misquotes_log"];

pub(crate) const FIRST_WRONG_STEP: Finder = Finder {
    name: "wrong_step::first",
    seeks: Seeks::Lead,
    layer: Layer::Raft,
    when: When::Always,
    needs: Ingredients::Variables,
    rank: Rank::RejectedStep,
    // The steps are checked before any finder is asked, because only that shows whether the variables can be trusted.
    find: |case: &Case<'_>| case.variables?.first_wrong_step.cloned(),
};

/// Whether there is a check of this name.
pub fn is_check(name: &str) -> bool {
    CHECKS.iter().any(|check| check.name == name)
}

/// Whether [`first`] accepts the variables. For a run that has failed, that does not depend on its `is_strict`.
pub(crate) fn trusts_variables(events: &Events, failure: Option<&Failure>, demanded: Option<&str>) -> bool {
    first(events, failure, true, demanded).is_ok()
}

/// The variables that the run has called for, and `inspect()` has never shown.
pub(crate) fn left_out(events: &Events) -> Vec<&'static str> {
    Omissions::of(&events.inspection().steps).names()
}

/// Returns an error if the variables cannot be trusted. With `is_strict`, only unsafe steps count. The check with the
/// name `demanded` counts in any run, as if it were of an unsafe step.
pub(crate) fn first(
    events: &Events,
    failure: Option<&Failure>,
    is_strict: bool,
    demanded: Option<&str>,
) -> Result<Option<Finding>, Doubt> {
    let inspection = events.inspection();
    if let Some(fault) = &inspection.fault {
        return Err(Doubt::unreadable(fault));
    }
    let members_can_change = !inspection.steps.is_empty() && events.cluster_state().members_can_change();
    let servers = events.groups().map_or(events.servers(), |groups| groups.servers());
    let trace = &Trace { steps: &inspection.steps, servers, members_can_change, failure };
    let broken = failure.and_then(|failure| failure.violation.rule);
    let is_among = |rules: &[&Rule]| broken.is_some_and(|rule| rules.contains(&rule));
    let (omissions, recovery) = (Omissions::of(trace.steps), Recovery::of(trace));
    if let Some(misfit) = &inspection.misfit {
        let doubt = Doubt { kind: DoubtKind::Placeholder, reason: misfit.clone(), fields: Vec::new() };
        return Err(omissions.fault().unwrap_or(doubt));
    }
    // The table of the servers is made before `is_strict` is known, and must agree with the rest of the report.
    let is_strict = is_strict && (failure.is_none() || omissions.fault().is_none());
    let mut knowledge = Vec::from_iter((0..servers.max(events.servers())).map(|_| Knowledge::default()));
    let (mut certain, mut suspects) = (None, Suspects::default());
    // A later contradiction also discredits an earlier step, so all steps are checked.
    for (position, transition) in trace.steps.iter().enumerate() {
        let step = Step::new(trace, position, mem::take(&mut knowledge[transition.life.server]));
        for check in CHECKS {
            let severity = if demanded == Some(check.name) { Severity::Unsafe } else { check.severity };
            let is_wanted = match severity {
                Severity::Contradiction(_) => true,
                Severity::Unsafe => certain.is_none(),
                Severity::Explains(harm, rules) => {
                    certain.is_none()
                        && !is_strict
                        && (broken.is_none() || is_among(rules))
                        && suspects.wants(check, recovery.relevance(harm, &step))
                }
            };
            if !is_wanted {
                continue;
            }
            let Some(Wrong { origin, action }) = (check.finds)(&step) else { continue };
            if let Some(fault) = omissions.fault() {
                return Err(fault);
            }
            match severity {
                Severity::Contradiction(rules) if !is_among(rules) => {
                    return Err(contradiction(check, &step, &action));
                }
                Severity::Contradiction(_) | Severity::Unsafe => {
                    certain.get_or_insert_with(|| finding(check, &step, &action, origin, events));
                }
                Severity::Explains(harm, _) => suspects.all.push(Suspect {
                    check: check.name,
                    relevance: recovery.relevance(harm, &step),
                    finding: finding(check, &step, &action, origin, events),
                }),
            }
        }
        knowledge[step.me] = step.known;
    }
    let Some(mut found) = certain.or_else(|| suspects.best()) else { return Ok(None) };
    found.evidence.extend(omissions.note());
    found.has_right_inputs &= !found.rule.is_some_and(|rule| omissions.hide_input_of(rule));
    Ok(Some(found))
}

/// The doubt about variables that a check finds at odds with the server's action. It says nothing on which is wrong.
fn contradiction(check: &Check, step: &Step<'_>, action: &str) -> Doubt {
    let fields = compared_fields(check).to_vec();
    // The other checks have both sides in their action.
    let shown = match check.name {
        "state_misreports" => {
            let role = step.after.role.map(|role| format!(" and role {role:?}")).unwrap_or_default();
            format!(", with current_term {}{role}", step.term())
        }
        _ => String::new(),
    };
    let reason = format!("at {}, server {} {action}{shown}", seconds(step.transition.to.at), step.me);
    Doubt { kind: DoubtKind::Contradiction, reason, fields }
}

/// The fields of [`labnode::Variables`] that a check of a contradiction compares with the server's action.
fn compared_fields(check: &Check) -> &'static [&'static str] {
    match check.name {
        "not_empty_at_first" => &["log_terms", "commit_index", "last_applied", "snapshot_index"],
        "term_not_held" => &["current_term"],
        "state_misreports" => &["current_term", "role"],
        "snapshot_not_held" => &["snapshot_index", "snapshot_term"],
        "command_not_held" => &["log_terms"],
        "progress_not_held" => &["next_index", "match_index"],
        "commit_not_held" => &["commit_index"],
        _ => &[],
    }
}

/// The steps that depart from figure 2 but may be harmless, in the order of the run.
#[derive(Default)]
struct Suspects {
    all: Vec<Suspect>,
}

struct Suspect {
    check: &'static str,
    relevance: Relevance,
    finding: Finding,
}

impl Suspects {
    /// Whether a further violation found by this check could change the result.
    fn wants(&self, check: &Check, relevance: Relevance) -> bool {
        !self.all.iter().any(|earlier| {
            earlier.relevance == Relevance::Possible
                || earlier.check == check.name && earlier.relevance >= relevance
        })
    }

    /// The first step of the most relevant mistake. Without one, the search for the stuck link takes over.
    fn best(self) -> Option<Finding> {
        // Of equal elements, `max_by_key` returns the last.
        let best = self.all.iter().rev().max_by_key(|suspect| suspect.relevance)?;
        if best.relevance == Relevance::Refuted {
            return None;
        }
        let name = best.finding.name.clone();
        self.all.into_iter().map(|suspect| suspect.finding).find(|finding| finding.name == name)
    }
}

fn finding(check: &Check, step: &Step<'_>, action: &str, origin: Origin, events: &Events) -> Finding {
    let name = cause_name(check, &origin);
    let sentence = format!("server {} {action}", step.me);
    let text = format!("at {}, {sentence}", seconds(step.transition.to.at));
    Finding {
        event: step.transition.to.event,
        action: Some(ActionEnd { at: step.transition.to.at, next_event: step.transition.to.event }),
        evidence: evidence(step, &origin, events),
        demand: Some(check.paper.to_owned()),
        rule: Some(check.rule),
        has_right_inputs: !has_unseen_input(check, &origin, step),
        step: Some(RejectedStep {
            check: check.name,
            sentence,
            paper: check.paper,
            rule: (!BESIDE_THEIR_RULE.contains(&check.name)).then_some(check.rule),
        }),
        ..Finding::new(Kind::WrongStep, &name, Some(step.me), text, origin)
    }
}

/// Whether the action depends on more than the variables and the paper's fields, which the checks have judged.
fn has_unseen_input(check: &Check, origin: &Origin, step: &Step<'_>) -> bool {
    let is_refusal = |input: &ServerMessage<'_>| matches!(input.content, Content::AppendEntriesReply(reply) if !reply.success);
    match *origin {
        // Variables show no commands, so an earlier action may have put the wrong one into the log.
        _ if check.name == "other_command_applied" => true,
        // A value that was saved is lost by the save or by the restore.
        Origin::Write(position, _, WriteFault::Lost) => !step.trace.steps[position].saves.is_empty(),
        // A rejection may carry a hint.
        Origin::Write(_, Variable::Next, _) => step.arrived.iter().any(is_refusal),
        _ => false,
    }
}

/// The check's name, and the message or the write that it finds wrong. One check can find several mistakes.
fn cause_name(check: &Check, origin: &Origin) -> String {
    let occasion = match origin {
        // The variables show such a deletion as a write, or only as a missing entry.
        _ if check.name == "deleted_without_conflict" => None,
        Origin::Handler(event) | Origin::Sender(event) => {
            ServerMessage::of(event).and_then(|message| message.content.name()).map(str::to_owned)
        }
        Origin::Write(_, variable, fault) => Some(format!("{variable:?} {fault:?}")),
        _ => None,
    };
    match occasion {
        Some(occasion) => format!("{} {occasion}", check.name),
        None => check.name.to_owned(),
    }
}

/// The lines below the headline: the step's last inputs, and its variables.
fn evidence(step: &Step<'_>, origin: &Origin, events: &Events) -> Vec<String> {
    let mut lines = Vec::new();
    let shown = step.transition;
    let shown_events = match origin {
        Origin::Handler(event) if step.contains(event) => std::slice::from_ref(event),
        _ => &shown.events[..],
    };
    let messages = shown_events.iter().filter_map(ServerMessage::of);
    let inputs = Vec::from_iter(messages.filter(|message| message.step == labrpc::Step::Delivered));
    let last_inputs = &inputs[inputs.len().saturating_sub(INPUTS)..];
    lines.extend(last_inputs.iter().map(|input| message_text::arrival(input.message, events)));
    if is_cut_by_crash(step) {
        lines.push(restored(step.after));
    } else {
        lines.extend(before_and_after(&shown.from.values, &shown.to));
    }
    // The step that wrote a value may be earlier than the one that shows it to be wrong.
    match *origin {
        Origin::Write(position, variable, _) if position != step.position => {
            let write = &step.trace.steps[position].to;
            let (name, value) = (variable.name(), variable.of(&write.values));
            lines.push(format!("earlier: {name} became {value} at {}", seconds(write.at)));
        }
        _ => {}
    }
    lines
}

/// Whether the server crashed before it rested. Its last variables were never read, so we cannot say what has changed.
fn is_cut_by_crash(step: &Step<'_>) -> bool {
    let Some((start, _)) = step.start else { return false };
    let is_unread =
        |event: &Event| event.number < start.number && !matches!(event.what, EventKind::State { .. });
    step.transition.events.iter().any(is_unread)
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use crate::script;
    use test_cluster::oracles::rules;

    use super::*;
    use crate::locations::InspectAdvice;

    #[test]
    fn each_contradiction_names_the_lines_to_check() {
        for check in CHECKS {
            let is_contradiction = matches!(check.severity, Severity::Contradiction(_));
            assert_eq!(compared_fields(check).is_empty(), !is_contradiction, "{}", check.name);
        }
    }

    /// The question is `? CHECK [RULE]`: the check that must fail, or `nothing`, and the failure's rule.
    /// With `, with omissions` at its end, the answer includes the note on the variables that are left out.
    #[test]
    fn each_check_rejects_a_wrong_step() {
        let tried = RefCell::new(Vec::new());
        script::check("steps.txt", |script, question| {
            let (question, shows_omissions) = match question.strip_suffix(", with omissions") {
                Some(question) => (question, true),
                None => (question, false),
            };
            let (name, rule) = question.split_once(' ').unwrap_or((question, ""));
            let mut failure = Failure::new("it is wrong", Default::default());
            failure.at = script.events.last().map(|event| event.at).unwrap_or_default();
            failure.violation.rule = rules::named(rule);
            let is_output = |event: &&Event| {
                event.seen().answer.is_some() || matches!(event.what, EventKind::Apply { .. })
            };
            failure
                .violation
                .evidence
                .extend(script.events.iter().rfind(is_output).map(|event| event.number));
            tried.borrow_mut().push(name.to_owned());
            let is_trusted = trusts_variables(&script.recorder, Some(&failure), None);
            assert_eq!(is_trusted, first(&script.recorder, Some(&failure), false, None).is_ok());
            let found = match first(&script.recorder, Some(&failure), false, None) {
                Ok(found) => found,
                Err(doubt) => return InspectAdvice::ignored(&doubt).text,
            };
            assert_eq!(
                found.as_ref().and_then(|found| found.name.split(' ').next()).unwrap_or("nothing"),
                name
            );
            let Some(Finding { text, mut evidence, .. }) = found else { return String::new() };
            evidence.retain(|line| shows_omissions && line.contains("leaves out"));
            format!("{text}\n{}", evidence.join("\n"))
        });
        for check in CHECKS {
            assert!(
                tried.borrow().iter().any(|name| name == check.name),
                "{} has no wrong input",
                check.name
            );
        }
    }
}
