//! Asks the finders of the table in turn, and keeps the best findings.

use std::path::Path;
use std::time::Duration;

use test_cluster::events::{EventKind, Events};
use test_cluster::oracles::rules;
use test_cluster::rule::{Rule, Violation};
use test_cluster::run::Failure;

use super::case::{Case, CheckedVariables};
use super::finder::{Finder, Layer, Rank, Seeks};
use super::finding::{Finding, Kind, Origin};
use super::requests::{Inquiry, suspected_operations};
use super::steps::doubt::Doubt;
use super::steps::wrong_step;
use super::table;
use super::threads::blocker;
use crate::facts::history::History;
use crate::facts::message_text;
use crate::facts::requests::Requests;
use crate::facts::stuck::Stuck;

/// The best findings of a run.
#[derive(Default)]
pub(crate) struct Findings {
    /// Why the run failed.
    pub(crate) cause: Option<Finding>,
    /// The finding that points to the responsible code.
    pub(crate) lead: Option<Finding>,
    /// The thread that kept others waiting.
    blocker: Option<Finding>,
    /// Why the variables were not used.
    pub(crate) fault: Option<Doubt>,
}

/// The cause of a failure in the form in which it is stored: the name of its finder, and its sentence.
pub(crate) fn cause(case: &Case<'_>) -> Option<(&'static str, String)> {
    let mut finders = table::for_case(case).into_iter().filter(|finder| finder.seeks == Seeks::Cause);
    finders.find_map(|finder| Some((finder.name, (finder.find)(case)?.text)))
}

impl Findings {
    /// Searches a run that is over. With `is_strict`, only an unsafe step can be the lead, because nothing has failed,
    /// or because a panic or a thread that hangs already gives a location. `demanded` is the check that a
    /// counterexample names, and `is_minimal` says that the run is a counterexample.
    pub(crate) fn of(
        events: &Events,
        failure: Option<&Failure>,
        stuck: &Stuck,
        is_strict: bool,
        demanded: Option<&str>,
        is_minimal: bool,
    ) -> Findings {
        let (wrong_step, fault) = match wrong_step::first(events, failure, is_strict, demanded) {
            Ok(found) => (found, None),
            Err(fault) => (None, Some(fault)),
        };
        let suspected = failure.map(|failure| suspected_operations(failure, events));
        let is_followed = !is_strict && suspected.as_ref().is_none_or(|suspected| !suspected.is_empty());
        let requests = is_followed.then(|| Requests::of(events)).flatten();
        let inquiries = requests
            .as_ref()
            .map_or_else(Vec::new, |requests| Inquiry::all(requests, suspected.as_deref(), is_minimal));
        let Some(failure) = failure else {
            let lead = lead_of_passed_run(wrong_step, events, &inquiries);
            return Findings { lead, fault, ..Findings::default() };
        };
        let inspection = events.inspection();
        let steps = if inspection.is_full { &[][..] } else { &inspection.steps };
        let variables =
            fault.is_none().then_some(CheckedVariables { steps, first_wrong_step: wrong_step.as_ref() });
        let found = History::with(events, |history| {
            let case = Case {
                variables,
                stuck: Some(stuck),
                inquiries: &inquiries,
                ..Case::of(failure, events, history)
            };
            Findings::search(&case, is_strict)
        });
        Findings { fault, ..found }
    }

    fn search(case: &Case<'_>, is_strict: bool) -> Findings {
        let (mut found, mut broken_rule) = (Findings::default(), None);
        for finder in table::for_case(case) {
            let may_lead = found.lead.is_none() && (!is_strict || finder.rank == Rank::RejectedStep);
            let is_wanted = match finder.seeks {
                // The failure has kept only the sentence of its cause, so that finder is asked for the rest.
                Seeks::Cause => found.cause.is_none() && finder.has_explained(case.failure),
                Seeks::Lead => may_lead,
                Seeks::Blocker => found.blocker.is_none(),
            };
            let finding = match finder.rank {
                _ if !is_wanted => None,
                Rank::BrokenRequest => {
                    broken_rule.get_or_insert_with(|| table::earliest_broken_rule(case)).clone()
                }
                _ => (finder.find)(case),
            };
            let Some(mut finding) = finding else { continue };
            if finding.kind == Kind::Cause {
                finder.name.clone_into(&mut finding.name);
            }
            match finder.seeks {
                Seeks::Cause => found.cause = Some(finding.clone()),
                Seeks::Blocker => found.blocker = Some(finding.clone()),
                Seeks::Lead => {}
            }
            if may_lead && can_lead(&finding, case) {
                found.lead = Some(with_arrival(finding, case.events));
            }
        }
        // A command that is stuck behind a shared thread would point to correct code.
        if found.blocker.as_ref().is_some_and(|blocker| blocker.kind == Kind::SharedThread) {
            found.lead.take_if(|lead| lead.kind != Kind::WrongStep);
        }
        // The way of a request says more than a cause from the calls alone, and may contradict it.
        found.cause.take_if(|_| found.lead.as_ref().is_some_and(|lead| lead.life.is_some()));
        found
    }

    /// The finding whose headline stands for the failure in the list of causes.
    pub(crate) fn first(&self) -> Option<&Finding> {
        let has_headline = |finding: &&Finding| finding.headline().is_some();
        // A held lock gives a location, and then only an unsafe step can be the lead. That is the greater mistake.
        self.lead.iter().chain(&self.blocker).find(has_headline)
    }

    /// Makes the blocker the first of the failure's causes. Returns whether there is one.
    pub(crate) fn add_blocker_to(&self, failure: &mut Failure) -> bool {
        let Some(found) = &self.blocker else { return false };
        failure.causes.insert(0, found.text.clone());
        failure.diagnosis = Some(blocker::BLOCKER.name);
        true
    }

    /// The rule that a wrong action has broken. A stuck link or a repeated behaviour may follow from a mistake in any
    /// step of the guide, so neither gives one.
    pub(crate) fn rule(&self) -> Option<&'static Rule> {
        let is_action = |finding: &&Finding| !matches!(finding.kind, Kind::StuckLink(_) | Kind::Cause);
        self.first().into_iter().chain(&self.lead).filter(is_action).find_map(|finding| finding.rule)
    }
}

/// The first wrong action, or the first rule that a request has broken.
fn lead_of_passed_run(
    wrong_step: Option<Finding>,
    events: &Events,
    inquiries: &[Inquiry<'_, '_>],
) -> Option<Finding> {
    let (passed, empty) =
        (Failure::new(Violation::default(), Duration::ZERO), History::of(events.before(), []));
    wrong_step
        .or_else(|| table::earliest_broken_rule(&Case { inquiries, ..Case::of(&passed, events, &empty) }))
}

fn can_lead(finding: &Finding, case: &Case<'_>) -> bool {
    match finding.kind {
        Kind::WrongStep | Kind::Decision => true,
        // A command that waits does not explain a wrong result.
        Kind::StuckLink(_) => case.lacks_progress(),
        Kind::Cause => finding.server.is_some(),
        Kind::HeldLock | Kind::SharedThread => false,
    }
}

/// Begins the evidence against a handler with the message that it got. A wrong step lists its inputs itself.
fn with_arrival(mut finding: Finding, events: &Events) -> Finding {
    if let (Origin::Handler(event), false) = (&finding.origin, finding.kind == Kind::WrongStep) {
        if let EventKind::Message(message) = &event.what {
            finding.evidence.insert(0, message_text::arrival(message, events));
        }
    }
    finding
}

/// Whether Raft caused the failure, and not a service: Raft is the lab, or an oracle, the cause or a panic points to
/// it.
pub(crate) fn is_of_raft(failure: &Failure, events: &Events) -> bool {
    let Violation { rule, place, servers, .. } = &failure.violation;
    let suspects_raft = |finder: &&Finder| finder.layer == Layer::Raft && finder.has_explained(failure);
    events.before().cast.is_none()
        || events.has_violation()
        || table::FINDERS.iter().any(suspects_raft)
        || place.as_ref().is_some_and(|place| Path::new(place).starts_with("raft/src"))
        || *rule == Some(&rules::NO_AGREEMENT) && servers.is_empty()
}

#[cfg(test)]
pub(super) mod tests {
    use crate::script::{self, Script};

    use super::*;

    /// The question is `? RULE [server 1] [index 2] [term 3] [since 9] [until 12]`, where the last two are events that
    /// the failure cites. With `last`, it cites the last event.
    /// The answer has the name of the cause's finder, the lead with its origin, and the rule that
    /// chooses the step of the guide. With `evidence` at its end, it has all of the lead's evidence.
    fn found(script: &Script, question: &str) -> String {
        let (events, value) = (&script.recorder, |name| script::value(question, name));
        let mut failure = Failure::new("it is wrong", script.events.last().expect("an event").at);
        let violation = &mut failure.violation;
        violation.rule = Some(question.split(' ').find_map(rules::named).expect("a rule"));
        violation.servers.extend(value("server").map(|server| server as usize));
        (violation.index, violation.term) = (value("index"), value("term"));
        violation.evidence.extend(value("since").into_iter().chain(value("until")));
        let cites_last = question.split(' ').any(|word| word == "last");
        violation.evidence.extend(script.events.last().filter(|_| cites_last).map(|event| event.number));
        let stored = History::with(events, |history| cause(&Case::of(&failure, events, history)));
        stored.into_iter().for_each(|cause| failure.explain(cause));
        let findings = Findings::of(events, Some(&failure), &Stuck::default(), false, None, false);
        let mut lines = Vec::from_iter(failure.diagnosis.map(|name| format!("cause: {name}")));
        lines.extend(findings.fault.as_ref().map(Doubt::text));
        if let Some(lead) = &findings.lead {
            lines.extend(lead.headline());
            let part = if lead.has_right_inputs { "caused by" } else { "showed in" };
            let machine = lead.server.map(|server| format!(" on server {server}")).unwrap_or_default();
            lines.push(format!("{part}: {}{machine}", origin(&lead.origin)));
            let action = lead.action.filter(|action| action.next_event != lead.event);
            lines.extend(action.map(|action| format!("the page opens before event {}", action.next_event)));
            let is_shown = |line: &&String| question.ends_with(" evidence") || line.starts_with("server ");
            lines.extend(lead.details().filter(is_shown).cloned());
        }
        lines.extend(findings.rule().map(|rule| format!("step: {}", rule.id)));
        lines.join("\n")
    }

    fn origin(origin: &Origin) -> String {
        match origin {
            Origin::Unknown => "unknown".to_owned(),
            Origin::Handler(event) => format!("the handler of event {}", event.number),
            Origin::Sender(event) => format!("the sender of event {}", event.number),
            Origin::Rpc(event) => format!("the call of event {}", event.number),
            Origin::Write(_, variable, _) => format!("the write of {}", variable.name()),
            Origin::Restart(event) => format!("the restart of event {}", event.number),
            Origin::Function(name) => format!("`{name}`"),
            Origin::Save(_) => "a save".to_owned(),
            _ => "other".to_owned(),
        }
    }

    /// The question is `? read`, `? last` or `? hang`: the failure is about the last read, the last operation, or one
    /// that has not returned. After `? passed` nothing has failed.
    pub(crate) fn lead_in(script: &Script, question: &str, is_minimal: bool) -> Option<Finding> {
        let (events, kind) = (&script.recorder, question.split(' ').next().expect("a word"));
        let mut failure = Failure::new("it is wrong", script.events.last().expect("an event").at);
        let operations = History::of(events.before(), events.kept()).operations;
        let suspected = operations.iter().rfind(|operation| match kind {
            "read" => operation.value.is_none(),
            "hang" => operation.returned.is_none(),
            _ => true,
        });
        match suspected.filter(|_| kind != "hang") {
            Some(operation) => failure.violation.core = vec![operation.asked.number],
            None => failure.violation.rule = Some(&rules::CLERKS_ANSWERED),
        }
        let failure = (kind != "passed").then_some(&failure);
        Findings::of(events, failure, &Stuck::default(), false, None, is_minimal).lead
    }

    /// The lead, with its owner and its step. With the word `life`, also its label and its evidence, and the labels and
    /// calls for the timeline.
    fn followed(script: &Script, question: &str) -> String {
        let Some(lead) = lead_in(script, question, false) else { return String::new() };
        let Some(life) = &lead.life else {
            return format!("no request is followed: {}; {}", lead.text, origin(&lead.origin));
        };
        let machine = lead.server.map_or("the client".to_owned(), |server| format!("server {server}"));
        let owner = match &lead.origin {
            Origin::Stage(stage, _) => format!("{stage:?}"),
            Origin::Handler(_) => "the handler".to_owned(),
            Origin::Rpc(_) => "the call".to_owned(),
            other => origin(other),
        };
        let part = if lead.has_right_inputs { "caused by" } else { "showed in" };
        let step = lead.rule.map(|rule| format!(", step {}", rule.id)).unwrap_or_default();
        let summary = format!("{}: {part} {owner} on {machine}{step}", lead.name);
        let labels = life.labels.iter().map(|(event, text)| format!("label of event {event}: {text}"));
        let calls = format!("calls: {:?}", Vec::from_iter(life.calls.iter().map(|call| call.0)));
        let text =
            lead.headline().filter(|_| question.ends_with(" life")).unwrap_or_else(|| lead.text.clone());
        let evidence =
            lead.details().cloned().chain(labels).chain([calls]).filter(|_| question.ends_with(" life"));
        Vec::from_iter([text, summary].into_iter().chain(evidence)).join("\n")
    }

    #[test]
    fn a_request_is_followed_to_the_first_rule_that_it_breaks() {
        for file in ["answers.txt", "effects.txt", "shards.txt", "progress.txt", "ids.txt", "suspects.txt"] {
            script::check(&format!("requests/{file}"), followed);
        }
    }

    #[test]
    fn a_failure_gets_its_cause_its_lead_and_its_step() {
        script::check("leads.txt", found);
    }
}
