//! Completes a [`Report`] when the run is over, and makes its forms for the terminal and for a file.

use std::time::Duration;

use suite_protocol::counterexample::Counterexample;
use suite_protocol::diagnosis::Diagnosis;
use test_cluster::events::{Circumstances, Events, Number};
use test_cluster::oracles::rules;
use test_cluster::rule::{Rule, Violation};
use test_cluster::run::Failure;
use test_cluster::style::Style;

use super::Report;
use crate::facts::failure_scope::About;
use crate::facts::record::RunRecord;
use crate::facts::relevant_events;
use crate::facts::stuck::Stuck;
use crate::facts::trail::{self, Trail};
use crate::findings::is_of_raft;
use crate::locations::Locations;
use crate::output::guide_step::{GuideStep, Selector};
use crate::output::location_list;
use crate::output::thread_list::threads;
use crate::output::{counterexample, lesson};

/// The forms of a finished report.
pub(crate) struct Forms {
    /// The first screen, with its colours.
    pub(crate) screen: String,
    pub(crate) full: String,
    /// The full form without colours.
    pub(crate) for_file: String,
}

/// Completes the report when the run is over. Adds the threads that wait, the locations, the calls of a service,
/// and the step of the guide.
pub(crate) fn afterwards(
    mut report: Report,
    record: &RunRecord<'_>,
    stuck: &Stuck,
    locations: &Locations,
    counterexample: Option<&Counterexample>,
    style: Style,
) -> Forms {
    let rule = record.failure().and_then(|failure| failure.violation.rule);
    let blocking_threads =
        threads("threads that wait while they hold a lock that other threads need", &stuck.holders, style);
    // If too little happened, the waiting threads are the likely cause, and come before the events.
    if rule.is_some_and(rules::is_of_safety) {
        report.rest += &blocking_threads;
    } else {
        report.blocking_threads = blocking_threads;
    }
    let Report { rest, .. } = &mut report;
    *rest += &threads("threads that have waited long for a lock", &stuck.at_lock, style);
    let title = "calls that have waited long for something other than a lock";
    *rest += &threads(title, &stuck.in_calls, style);
    *rest += &threads("threads of killed servers, and what they wait for", &stuck.overdue, style);
    forms(report, record, rule, locations, counterexample, style)
}

/// Adds the parts that belong to the lab, and chooses those of the first screen.
fn forms(
    mut full: Report,
    record: &RunRecord<'_>,
    rule: Option<&Rule>,
    locations: &Locations,
    counterexample: Option<&Counterexample>,
    style: Style,
) -> Forms {
    let (recorded, events) = (record.failure(), record.events());
    // A run that was ended from outside has not recorded a failure.
    let ended = Failure::new(Violation::default(), Duration::ZERO);
    let failure = recorded.unwrap_or(&ended);
    let of_raft = events.is_none_or(|events| is_of_raft(failure, events));
    let has_raft = events.is_some_and(|events| events.cluster_state().reads);
    let part = |text: &str, indent| {
        if text.is_empty() { String::new() } else { format!("\n{}\n", style.wrap(text.trim_end(), indent)) }
    };
    // The rules' pages assume that the lab uses Raft. Those of the oracles' rules also assume that Raft has the bug.
    let page = rule.filter(|rule| of_raft || has_raft && !suite_protocol::is_watched(rule.id));
    if !of_raft && !has_raft {
        full.led_there.clear();
    }
    let mut screen = full.clone();
    if let Some(advice) = &locations.advice {
        full.advice = part(&format!("note: {}", advice.text), 2);
        screen.advice = part(&format!("note: {} (see the full report)", advice.brief), 2);
    }
    full.locations = part(&location_list::text(locations, style), 6);
    full.counterexample = counterexample::part(&record.chronicle, counterexample, style);
    let mut listed = Vec::new();
    if let Some(mut trail) = events.and_then(|events| Trail::of(failure, events)) {
        trail.suspect(locations.arrival());
        full.trail = part(&trail.full_text(), 13);
        listed.extend(trail.rows(trail::FEW).iter().map(|row| row.moment.number));
        trail.keep_witness();
        screen.trail = part(&if of_raft { String::new() } else { trail.short_text() }, 13);
    }
    if let Some(events) = events.filter(|_| !of_raft) {
        full.trail += &part(&origins(failure, locations, &listed, events), 13);
        screen.key_events.clear();
    }
    let pages = [
        page.map(|rule| format!("the rule's usual causes: docs/rules/{}.md\n", rule.id)),
        lesson::of_run(locations, page).map(|name| format!("why the rule exists: docs/lessons/{name}.md")),
    ];
    let circumstances = events.map(|events| events.circumstances()).unwrap_or_default();
    let selector = selector(locations, rule, circumstances);
    // A busy loop or an exceeded limit has nothing to do with a step.
    let step = recorded.and_then(|_| GuideStep::of(record.run.shared.name.short(), selector));
    let GuideStep { citation, task } = step.unwrap_or_default();
    full.step = part(&format!("{citation}{task}{}", String::from_iter(pages.into_iter().flatten())), 4);

    let (own, same) = (locations.diagnosis(), counterexample.filter(|counterexample| counterexample.is_same));
    let moves = same.map_or_else(|| counterexample::own_moves(&record.chronicle), |same| same.moves.clone());
    // The diagnosis speaks of the servers and clerks of its own run, so it belongs with the moves.
    let of_moves =
        same.map(|same| &same.diagnosis).filter(|its| its.statement.is_some() || own.statement.is_none());
    let diagnosis = of_moves.map_or(own, |its| Diagnosis {
        statement: its.statement.as_ref().map(|statement| format!("in the moves below, {statement}")),
        ..its.clone()
    });
    let screen = screen.into_screen(recorded, &diagnosis, &moves, style);
    Forms { screen: screen.painted(rule, style), full: full.painted(rule, style), for_file: full.to_string() }
}

/// The last crash, restart and snapshots of the server at which a service's failure showed, as far as they are not
/// `listed` already. They are often what the bug needs, and a list of calls has little room for them.
fn origins(failure: &Failure, locations: &Locations, listed: &[Number], events: &Events) -> String {
    let of_lead = locations.findings.lead.as_ref().and_then(|lead| Some((lead.server?, lead.event)));
    let about = About::of(failure, events);
    let of_answer = about.answers.last().map(|answer| (answer.server, answer.returned));
    let of_failure = about.servers.first().map(|server| (*server, events.next()));
    let Some((server, until)) = of_lead.or(of_answer).or(of_failure) else { return String::new() };
    let mut rows = relevant_events::origins(server, until, events);
    rows.retain(|row| !listed.contains(&row.moment.number));
    let lines = String::from_iter(rows.iter().map(|row| format!("{row}\n")));
    if lines.is_empty() { lines } else { format!("earlier, at server {server}:\n{lines}") }
}

/// The rule that selects a step of the guide: that of an action whose inputs were right, or else a broken rule.
fn selector(
    locations: &Locations,
    broken: Option<&Rule>,
    circumstances: Circumstances,
) -> Option<Selector<'static>> {
    let of_finding = locations.findings.rule();
    let is_mistake = locations.root().is_some_and(|root| root.has_right_inputs);
    let mistake = of_finding.filter(|_| is_mistake).map(|rule| Selector::Mistake(rule.id));
    let is_late = circumstances.restarts || circumstances.snapshots;
    let symptom = rules::to_teach(None, of_finding.or(broken).map(|rule| rule.id));
    let symptom = symptom.map(if is_late { Selector::LateSymptom } else { Selector::Symptom });
    mistake.or(symptom)
}
