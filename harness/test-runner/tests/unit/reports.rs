//! The tests of `failure-report` that need a simulated run.

use std::sync::Arc;
use std::time::Duration;

use failure_report::stuck::stuck;
use labsim::node::Node;
use linearizability::models::{KvInput, KvRecorder, KvStore};
use linearizability::{Options, Verdict, Wording, check};
use suite_protocol::narration::clerk_letter;
use test_cluster::style::Style;
use test_cluster::wording::operation_text;

use crate::events::{Endpoint, Event, EventKind};
use crate::runner::tests::{alone, report_of};
use crate::script::{self, Script, value};
use crate::{Rule, Run, Subject, Violation, rules, seconds, table};

/// Height of a terminal, in lines.
const LINES: usize = 46;

/// Reports the state of the servers as the events show it.
struct Servers(Run);

impl Subject for Servers {
    fn report(&self, _broken: Option<&'static Rule>) -> String {
        self.0.events(|events| table(&events.cluster_state()))
    }

    fn summary(&self) -> String {
        String::new()
    }

    fn shut_down(&self) {}
}

/// Repeats the events in a run, at the same times.
fn play(events: Vec<Event>, run: &Run) {
    for Event { at, what, .. } in events {
        run.sleep(at.saturating_sub(run.elapsed()));
        match what {
            EventKind::Phase { title } => run.phase(title),
            what => _ = run.note(|events, at| events.beside(at, what)),
        }
    }
    run.check_on();
}

/// The verdict on the answers that clients got, as the tests of a service make it.
fn judge(events: &[Event]) -> Result<(), Violation> {
    let (recorder, mut numbers) = (KvRecorder::new(), Vec::new());
    for event in events {
        let EventKind::Call { id, client, op, key, value } = &event.what else { continue };
        let (key, value) = (key.as_str(), value.clone().unwrap_or_default());
        let input = match *op {
            "get" => KvInput::get(key),
            "put" => KvInput::put(key, value),
            _ => KvInput::append(key, value),
        };
        let log = recorder.client(Endpoint::of(client).clerk().expect("a clerk") as u64);
        let call = log.call(input).note(format!("from {}", seconds(event.at)));
        // The clients in these histories take turns.
        let returned = events.iter().find_map(|event| match &event.what {
            EventKind::Return { id: its, value } if its == id => Some(value.as_deref()),
            _ => None,
        });
        match returned.expect("it returns") {
            Some(value) => call.returned_value(value),
            None => call.returned(),
        }
        numbers.push(*id);
    }
    let wording = Wording { client: |clerk| clerk_letter(clerk as usize), operation: operation_text };
    let history = recorder.finish().of("clerk").worded(wording);
    let verdict = check(&KvStore, &history, &Options::default());
    let Verdict::Violation(violation) = &verdict else { return Ok(()) };
    let text = linearizability::report(&KvStore, &history, &verdict);
    let core = violation.core.iter().map(|&id| numbers[id]).collect();
    let file = Some("all operations, on another: none".to_string());
    Err(Violation { text, rule: Some(&rules::LINEARIZABLE), core, file, ..Violation::default() })
}

/// The question is `? COLUMNS [RULE TEXT]`: the width of the screen, and the failure if no oracle detects a violation.
/// The text may name a server and an index.
fn report(script: &Script, question: &str) -> String {
    let (columns, failure) = question.split_once(' ').unwrap_or((question, ""));
    let columns = columns.parse().expect("a width");
    let (rule, text) = failure.split_once(' ').unwrap_or_default();
    let violation = Violation {
        rule: rules::named(rule),
        text: text.to_owned(),
        servers: value(text, "server").into_iter().map(|server| server as usize).collect(),
        index: value(text, "index"),
        ..Violation::default()
    };
    let events = script.events.clone();
    let report = report_of(Style { colour: false, width: Some(columns) }, move |run| {
        run.judge_events(3, Default::default());
        run.attach(Arc::new(Servers(run.clone())));
        let judged = events.clone();
        run.judge_afterwards(move || judge(&judged));
        play(events, run);
        run.object(violation);
    });
    let (_, report) = report.split_once("FAILED with seed 7\n").expect("a title");
    let (report, _) = report.split_once("\nto see it again:\n").expect("a command");
    assert!(report.lines().count() <= LINES || columns < 80, "it does not fit on a screen: {report}");
    let too_long = report.lines().find(|line| line.chars().count() > columns);
    assert_eq!(too_long, None, "in {report}");
    report.split("\nthe rule's usual causes: ").next().unwrap_or(report).to_owned()
}

/// Regression test: lines of pictures, tables and message counts were not broken.
#[test]
fn the_first_screen_shows_the_failure() {
    if labsim::unsupported().is_none() {
        alone(|| script::check("reports.txt", report));
    }
}

/// Of the three threads, one waits for ever, one waits again and again, and one belongs to a living server and may
/// wait.
#[test]
fn threads_of_killed_servers_are_shown_with_the_location_where_they_wait() {
    static OVERDUE: std::sync::OnceLock<Vec<labsim::ThreadDump>> = std::sync::OnceLock::new();
    alone(|| {
        let report = labsim::run(labsim::Options::new(1), || -> String {
            let (sends, receives) = std::sync::mpsc::channel::<()>();
            let killed = Node::new("server 1");
            let _reads = killed.spawn("reads".to_string(), move || receives.recv());
            let _loops = killed.spawn("loops".to_string(), || {
                loop {
                    std::thread::sleep(Duration::from_millis(100));
                }
            });
            let other = Node::new("server 2");
            let _sleeps = other.spawn("loops".to_string(), || std::thread::sleep(Duration::from_secs(60)));
            std::thread::sleep(Duration::from_secs(10));
            std::mem::forget(sends);
            labsim::observe(|| OVERDUE.get_or_init(|| killed.threads()));
            panic!("threads are still there")
        });
        let shown = stuck(&report, OVERDUE.get().unwrap()).all();
        let [reads, loops] = &shown[..] else { panic!("{shown:?}") };
        assert!(reads.name == "reads" && reads.stack.iter().any(|frame| frame.contains("recv")), "{reads:?}");
        assert!(loops.name == "loops" && loops.node == "server 1", "{loops:?}");
        assert!(loops.state.starts_with("sleeps since 9.9"), "{loops:?}");
        assert!(stuck(&report, &[]).all().is_empty());
    });
}
