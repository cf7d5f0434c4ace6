//! [`Race`]: names the threads that stood still while their server sent the first of two contradictory messages.
//!
//! Such a thread goes on with what it had read before that message. The run shows the stall, but not that it is the
//! cause, so its line is no location of a finding.

use std::time::Duration;

use labsim::node::Stall;
use test_cluster::events::{EventKind, Events};
use test_cluster::oracles::rules;
use test_cluster::run::Failure;
use test_cluster::text::seconds;

use super::sources::Sources;
use super::stops::lines_of;
use crate::facts::backtrace;
use crate::facts::requests::server_of;

/// The time in which a server has sent the messages that break a rule together.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Race {
    server: usize,
    /// A reply counts from the arrival of its request, because its handler may have decided rightly, and then stalled.
    begun: Duration,
    ended: Duration,
}

impl Race {
    /// `None` unless the failure cites at least two messages of the server that has broken a rule of safety.
    pub(super) fn of(failure: &Failure, events: &Events) -> Option<Race> {
        failure.violation.rule.filter(|rule| rules::is_of_safety(rule))?;
        let server = *failure.violation.servers.first()?;
        // Each message once: the failure may cite its departure and its arrival.
        let (mut messages, mut begun, mut ended) = (Vec::new(), Duration::MAX, Duration::ZERO);
        for event in failure.violation.evidence.iter().filter_map(|number| events.get(*number)) {
            let EventKind::Message(message) = &event.what else { continue };
            if server_of(message.from) == Some(server) && !messages.contains(&message.id) {
                messages.push(message.id);
                let request = event.seen().answer.and_then(|answer| events.get(answer.begun));
                (begun, ended) = (begun.min(request.unwrap_or(event).at), event.at);
            }
        }
        (messages.len() >= 2).then_some(Race { server, begun, ended })
    }

    /// The server, and the time that a stall must span.
    pub(super) fn begin(&self) -> (usize, Duration) {
        (self.server, self.begun)
    }

    /// A sentence for each of those stalls that was in the student's code, and ended before the last message.
    pub(super) fn rows(&self, stalls: &[Stall], sources: &mut Sources) -> Vec<String> {
        let row = |Stall { thread, during }: &Stall| {
            let line = *lines_of(&backtrace::of_thread(thread), sources).first()?;
            let (at, function) = (sources.location(line), &sources.function_of(line).name);
            let (server, from, to) = (self.server, seconds(during.start), seconds(during.end));
            Some(format!(
                "{at}: `{function}` is where a thread of server {server} stood still from {from} to {to}"
            ))
        };
        stalls.iter().filter(|stall| stall.during.end <= self.ended).filter_map(row).collect()
    }
}

#[cfg(test)]
mod tests {
    use labsim::ThreadDump;

    use super::*;
    use crate::script::Script;

    #[test]
    fn a_race_begins_when_the_request_of_its_slow_reply_arrives() {
        let script = Script::of("servers 3\n1>0 vote 1 last 0/0\nwait 100\n0>2 vote 1 last 0/0\n1<0 yes");
        let arrival = script.events.iter().find(|event| event.seen().arrival.is_some()).unwrap();
        let sent = script.events.iter().filter(|event| event.seen().sent.is_some());
        let [_, request, reply] = Vec::from_iter(sent)[..] else { panic!("there are three messages") };
        let race = |evidence: [u64; 2]| {
            let violation = rules::ONE_VOTE.broken("twice".to_owned()).server(0).shown_by(evidence);
            Race::of(&Failure::new(violation, reply.at), &script.recorder)
        };
        let expected = Race { server: 0, begun: arrival.at, ended: reply.at };
        assert_eq!(race([request.number, reply.number]), Some(expected));
        assert_eq!(race([arrival.number, reply.number]), None, "one message is another server's");
        assert_eq!(race([request.number, request.number + 1]), None, "both events are of one message");
    }

    #[test]
    fn only_a_thread_of_the_student_that_went_on_in_time_is_named() {
        let mut sources = Sources::at("".into());
        sources.add("failure-report/src/a.rs".into(), "fn stand() {\nspawn()\n}");
        let stall = |folder: &str, end_ms| Stall {
            thread: ThreadDump {
                stack: vec![format!("f at failure-report/{folder}/a.rs:2:1")],
                ..ThreadDump::default()
            },
            during: Duration::ZERO..Duration::from_millis(end_ms),
        };
        let race = Race { server: 2, begun: Duration::from_millis(5), ended: Duration::from_millis(20) };
        let rows = race.rows(&[stall("tests", 9), stall("src", 10), stall("src", 30)], &mut sources);
        let did = "`stand` is where a thread of server 2 stood still from 0.000 s to 0.010 s";
        assert_eq!(rows, [format!("failure-report/src/a.rs:2:1: {did}")]);
    }
}
