//! [`RequestTrace`]: the way of one request, in about ten lines.

use labrpc::CallId;
use test_cluster::events::{EventKind, Number, Outcome};
use test_cluster::text::{count, seconds, servers};
use test_cluster::wording::machine_name;

use super::Requests;
use super::exchange::Exchange;
use super::key::Followed;
use crate::facts::history::Moment;

use crate::facts::rows::{Row, Strand};
use crate::sort;

/// How many attempts of an operation get rows of their own: the first ones, and the last two.
const ATTEMPTS: usize = 3;

#[derive(Clone, Default)]
pub(crate) struct RequestTrace {
    rows: Vec<(Moment, String)>,
    /// The events that the timeline marks: the messages with the entries, and the rows that show the bug.
    pub(crate) marks: Vec<Number>,
    /// The meaning of some marks. A message of Raft does not tell a reader which command it carries or commits.
    pub(crate) labels: Vec<(Number, String)>,
    /// The calls in the rows.
    pub(crate) calls: Vec<CallId>,
}

impl RequestTrace {
    /// The way of an operation.
    pub(crate) fn of(followed: &Followed<'_, '_>, requests: &Requests<'_>) -> RequestTrace {
        let (mut life, operation) = (RequestTrace::default(), followed.operation);
        life.rows.push((operation.asked, format!("{operation} begins")));
        let accepted = operation.last_heard();
        let matters = |attempt: &&Exchange<'_>| {
            followed.entry_of(attempt).is_some()
                || accepted.is_some_and(|accepted| std::ptr::eq(accepted, *attempt))
        };
        let mut shown = Vec::from_iter(operation.attempts.iter().filter(matters));
        if operation.returned.is_none() || shown.is_empty() {
            let is_at_leader = |attempt: &&Exchange<'_>| {
                attempt
                    .arrived
                    .is_some_and(|arrived| requests.logs.term_led(attempt.server, arrived.number).is_some())
            };
            let last = operation.attempts.iter().rfind(is_at_leader).or(operation.attempts.last());
            shown.extend(last.filter(|last| !matters(last)));
        }
        if shown.len() > ATTEMPTS {
            shown.drain(ATTEMPTS - 2..shown.len() - 2);
        }
        shown.iter().for_each(|attempt| life.add_attempt(attempt, followed, requests));
        let is_hidden = |attempt: &&Exchange<'_>| !shown.iter().any(|other| std::ptr::eq(*other, *attempt));
        life.add_others(&Vec::from_iter(operation.attempts.iter().filter(is_hidden)));
        if let Some(returned) = operation.returned {
            let result = match operation.outcome {
                Some(Outcome::Read(value)) => format!(" {}", result_text(value, returned, requests)),
                _ => requests.result_text(operation).map(|text| format!(" {text}")).unwrap_or_default(),
            };
            life.rows.push((returned, format!("{} returns{result}", machine_name(operation.client))));
        }
        life
    }

    fn add_attempt(&mut self, attempt: &Exchange<'_>, followed: &Followed<'_, '_>, requests: &Requests<'_>) {
        let (server, call) = (requests.name(attempt.server), followed.operation.call_text());
        let kind = match (attempt.is_stray(), attempt.is_copy) {
            (true, true) => "a copy of ",
            (true, false) => "a delayed ",
            (false, _) => "",
        };
        let got = format!("{server} gets {kind}{call}");
        self.calls.push(attempt.call());
        let Some(arrived) = attempt.arrived else {
            return self
                .rows
                .push((attempt.request.moment, format!("a request to {server} does not arrive")));
        };
        match followed.entry_of(attempt) {
            Some(entry) => {
                self.rows.push((
                    arrived,
                    format!("{got}, and appends it at index {} in term {}", entry.index, entry.term),
                ));
                let label = format!("{server} sends entry {}: {call}", entry.index);
                self.mark(entry.appended, label);
                match (
                    entry.committed,
                    followed.rival(entry, &requests.logs).and_then(|rival| rival.committed),
                ) {
                    (Some(committed), _) => {
                        self.rows.push((committed, format!("entry {} is committed", entry.index)))
                    }
                    (None, Some(lost)) => {
                        self.add(lost, format!("another command is committed at index {}", entry.index))
                    }
                    (None, None) => {}
                }
            }
            None => self.rows.push((arrived, got)),
        }
        if let Some(reply) = attempt.reply {
            let fate = if attempt.heard.is_some() { "" } else { ", which the clerk does not get" };
            self.rows.push((reply.moment, format!("{server} answers {}{fate}", attempt.reply_text())));
        }
    }

    /// One row for the attempts that have none of their own.
    fn add_others(&mut self, attempts: &[&Exchange<'_>]) {
        let Some(first) = attempts.first() else { return };
        let mut asked = Vec::from_iter(attempts.iter().map(|attempt| attempt.server));
        asked.sort_unstable();
        asked.dedup();
        let text = format!("({}, to {})", count(attempts.len(), "other attempt"), servers(&asked));
        self.rows.push((first.request.moment, text));
    }

    /// Adds a row that shows the bug.
    pub(crate) fn add(&mut self, moment: Moment, text: String) {
        self.mark(moment, text.clone());
        self.rows.push((moment, text));
    }

    fn mark(&mut self, moment: Moment, label: String) {
        self.marks.push(moment.number);
        self.labels.push((moment.number, label));
    }

    /// Adds the read that shows the bug.
    pub(crate) fn add_read(&mut self, read: &Followed<'_, '_>, requests: &Requests<'_>) {
        let operation = read.operation;
        let (Some(returned), Some(value)) = (operation.returned, operation.result()) else { return };
        let answer = operation.last_heard();
        self.calls.extend(answer.map(Exchange::call));
        let from = answer.map(|answer| format!(" from {}", requests.name(answer.server))).unwrap_or_default();
        let (asked, result) = (seconds(operation.asked.at), result_text(value, returned, requests));
        self.add(returned, format!("{operation} of {asked} returns {result}{from}"));
    }

    /// The rows, oldest first.
    pub(crate) fn rows(&self) -> Vec<Row> {
        let row = |(moment, text): &(Moment, String)| Row::new(*moment, Strand::Client, text.clone());
        let mut rows = Vec::from_iter(self.rows.iter().map(row));
        sort::by_key(&mut rows, |row| row.moment.number);
        rows
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        self.rows().iter().map(|row| format!("{:>9}  {}", seconds(row.moment.at), row.text)).collect()
    }
}

/// What a read has returned. A missing key has an empty value too, so the test's own words tell the two apart.
fn result_text(value: &str, returned: Moment, requests: &Requests<'_>) -> String {
    match &requests.event(returned.number).what {
        EventKind::Return { value: Some(words), .. } if value.is_empty() && !words.is_empty() => {
            words.clone()
        }
        _ => ending(value),
    }
}

/// The end of a value, because appends change that.
fn ending(value: &str) -> String {
    const SHOWN: usize = 32;
    match value.char_indices().nth_back(SHOWN) {
        Some((start, _)) => format!("\"...{}\"", value[start..].escape_debug()),
        None => format!("{value:?}"),
    }
}
