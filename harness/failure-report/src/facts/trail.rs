//! [`Trail`]: the calls, activities and faults that led to the failure of a service. It only chooses the rows
//! that a report shows, and no finder reads it.
//!
//! It follows the failure's key back through the content of the calls, and folds those that repeat. If the
//! rest does not fit, each [`Strand`] in turn gives its newest row, so that busy clerks cannot crowd out one
//! late message.

use std::collections::BTreeMap;
use std::time::Duration;

use test_cluster::events::cluster_state::ClusterState;
use test_cluster::events::{Activity, Endpoint, Events, Number, Suspect};
use test_cluster::oracles::rules;
use test_cluster::run::Failure;
use test_cluster::text::{self, is_shortened, list, seconds};
use test_cluster::wording::machine_name;

use super::history::{History, Moment, Operation};
use super::message_text::Form;
use super::relevant_events;
use super::requests::bytes::{has_text, rfind};
use super::requests::exchange::{self, Exchange, exchanges};
use super::requests::server_of;
use super::requests::topic::Topic;
use super::rows::{Row, Strand, select};
use crate::sort;

/// How many rows a short report shows.
pub(crate) const FEW: usize = 10;
/// How many earlier calls of the failure's own callers a first screen shows.
const OWN_CALLS: usize = 3;
/// How many rows a full report shows.
const MANY: usize = 40;
/// The room for the text of a row, in characters: 120 columns without its mark and its time.
const WIDTH: usize = 107;
/// How many folds are searched for a repetition. It bounds the work for a long run.
const NEARBY: usize = 200;
/// An exchange that repeats this often is a loop, and not a retry.
const LOOP: usize = 8;

/// The rows that show the failure have this much room. Further ones make the list longer.
const USUALLY_STARRED: usize = 2;

/// The order in which the other strands give their rows.
const TURNS: [Strand; 9] = {
    use Strand::*;
    [Redone, Redone, Disturbed, Internal, Loop, Client, Activity, Fault, Internal]
};

pub(crate) struct Trail {
    /// The key and the shard that it follows.
    pub(crate) subject: Option<String>,
    /// Whether the operations that the failure is about have not returned.
    hangs: bool,
    /// The arrival of the request whose answer led to the action that the test has checked.
    checked: Option<Number>,
    /// Oldest first.
    rows: Vec<Row>,
    /// For the full report: the texts of the calls' rows with the raw messages, by the rows' events.
    raw: BTreeMap<Number, String>,
    /// How many servers the calls of a row went to, by the rows' events.
    pub(crate) receivers: BTreeMap<Number, usize>,
}

/// Equal exchanges with the servers of one group.
struct Fold<'a> {
    first: Exchange<'a>,
    last_at: Duration,
    times: usize,
    servers: Vec<usize>,
    /// The servers that have given the same reply since the last exchange, but slowly. Those exchanges have rows of
    /// their own, and count here too if the fold goes on after them.
    slow: Vec<usize>,
    strand: Strand,
    /// The caller's activity.
    during: Option<&'a str>,
}

impl Trail {
    /// Returns `None` unless the run tests a service, and its calls may show the failure.
    pub(crate) fn of(failure: &Failure, events: &Events) -> Option<Trail> {
        let cast = events.before().cast.as_ref()?;
        if failure.violation.rule == Some(&rules::NO_SHARED_STATE) {
            // This rule is checked on other clusters, so no call of the run shows the failure.
            return None;
        }
        let History { operations, now, .. } =
            History::of(events.before(), events.kept()).with_versions(events);
        let mut topic = Topic::of(failure, &operations, cast);
        let (checked, end) = checked_action(failure, events).unzip();
        topic.until = topic.until.or(end);
        let folds = folds(&topic, checked, events);
        let mut servers = failure.violation.servers.clone();
        servers.extend(failure.server);
        for fold in &folds {
            servers.extend(fold.servers.iter().copied().chain(Endpoint::of(&fold.first.caller()).server()));
        }
        servers.sort_unstable();
        servers.dedup();

        let mut rows = Vec::new();
        for Activity { before, at, lane, name } in events.activities() {
            let is_concerned = match Endpoint::of(lane).server() {
                Some(server) => servers.is_empty() || servers.contains(&server),
                None => topic.key.is_none() || topic.is_in(lane),
            };
            if let Some(name) = name.as_ref().filter(|_| is_concerned) {
                let text = format!("{}: {name}", called(lane, &now));
                rows.push(Row::new(Moment { number: *before, at: *at }, Strand::Activity, text));
            }
        }
        rows.extend(relevant_events::faults(&servers, events));
        let (key, mut raw) = (topic.key.as_deref(), BTreeMap::new());
        for fold in &folds {
            let (parties, remarks) = (fold.parties(&now), fold.remarks());
            let width = WIDTH.saturating_sub(parties.len() + "  ".len() + remarks.len());
            rows.push(
                fold.row(format!("{parties}  {}{remarks}", outline(&fold.first, &operations, key, width))),
            );
            raw.insert(fold.first.moment().number, format!("{parties}  {}{remarks}", fold.first.text(key)));
        }
        rows.retain(|row| topic.until.is_none_or(|until| row.moment.number <= until));
        sort::by_key(&mut rows, |row| row.moment.number);
        let (subject, hangs) = (topic.name(), topic.until.is_none());
        let receivers = folds.iter().map(|fold| (fold.first.moment().number, fold.servers.len())).collect();
        Some(Trail { subject, hangs, checked, rows, raw, receivers })
    }

    /// Stars the row of the request that arrived at this event.
    pub(crate) fn suspect(&mut self, arrived: Option<Number>) {
        let is_it = |row: &&mut Row| row.calls.is_some() && Some(row.moment.number) == arrived;
        self.rows.iter_mut().filter(is_it).for_each(|row| row.strand = Strand::Suspected);
    }

    /// Keeps only the rows that show the failure, and the last other calls of their callers. An operation keeps all
    /// its attempts, because the reply to a retry may follow from the first attempt.
    pub(crate) fn keep_witness(&mut self) {
        let is_witness = |row: &Row| row.strand == Strand::Suspected;
        let caller = |row: &Row| row.caller.clone();
        let callers = Vec::from_iter(self.rows.iter().filter(|row| is_witness(row)).filter_map(caller));
        let is_theirs =
            |row: &&Row| !is_witness(row) && caller(row).is_some_and(|its| callers.contains(&its));
        let last = Vec::from_iter(self.rows.iter().rev().filter(is_theirs).take(OWN_CALLS).cloned());
        let belongs_to = |row: &Row, kept: &Row| match row.operation {
            Some(_) => row.operation == kept.operation,
            None => row.calls.is_some() && row.moment.number == kept.moment.number,
        };
        self.rows.retain(|row| is_witness(row) || last.iter().any(|kept| belongs_to(row, kept)));
    }

    /// The rows that matter most, oldest first: up to `most` that show the failure, and nearly as many others.
    pub(crate) fn rows(&self, most: usize) -> Vec<&Row> {
        let starred = self.rows.iter().filter(|row| row.strand == Strand::Suspected).count().min(most);
        let turns = [vec![Strand::Suspected; starred], TURNS.repeat(most), vec![Strand::Detour; most / 4]];
        select(&self.rows, &turns.concat(), most + starred.saturating_sub(USUALLY_STARRED))
    }

    /// The event at which a page opens: the last call before the loops with which the run ends, if there are
    /// any.
    pub(crate) fn focus(&self) -> Option<Number> {
        let rows = self.rows(FEW);
        let loops = |row: &Row| row.calls.is_some_and(|(_, times)| times >= LOOP);
        let hang = rows.iter().position(|row| self.hangs && row.strand == Strand::Suspected && loops(row));
        let before = &rows[..hang.unwrap_or(rows.len())];
        let counts =
            |row: &Row| row.strand != Strand::Detour && (hang.is_none() || row.strand != Strand::Suspected);
        let last_call = before.iter().rfind(|row| row.calls.is_some() && !loops(row) && counts(row));
        self.checked.or(last_call.or(before.last()).or(rows.first()).map(|row| row.moment.number))
    }

    /// The text for the first screen, which shows operations and the outlines of other messages.
    pub(crate) fn short_text(&self) -> String {
        self.text(&Vec::from_iter(self.rows(FEW).into_iter().cloned()))
    }

    /// The text for the full report, which has more rows and the raw messages.
    pub(crate) fn full_text(&self) -> String {
        let raw = |row: &Row| {
            let text = row.calls.and(self.raw.get(&row.moment.number)).unwrap_or(&row.text);
            Row { text: text.clone(), ..row.clone() }
        };
        self.text(&Vec::from_iter(self.rows(MANY).into_iter().map(raw)))
    }

    /// A heading and these rows. Empty if there are none.
    fn text(&self, rows: &[Row]) -> String {
        if rows.is_empty() {
            return String::new();
        }
        let mut notes = Vec::from_iter(self.subject.clone());
        if rows.len() < self.rows.len() {
            notes.push(format!("{} of {} rows", rows.len(), self.rows.len()));
        }
        if rows.iter().any(|row| row.strand == Strand::Suspected) {
            notes.push("* shows the failure".to_owned());
        }
        let mut out = format!("what led there{}:\n", bracketed(&notes));
        rows.iter().for_each(|row| out += &format!("{row}\n"));
        out
    }
}

/// If the test has checked an earlier action of a server: the arrival of the last request that was answered by then,
/// and the first event after the action.
fn checked_action(failure: &Failure, events: &Events) -> Option<(Number, Number)> {
    let is_its = |checker: &String| failure.thread.as_ref().is_none_or(|name| name == checker);
    let suspicion = events.suspicions().iter().find(|suspicion| is_its(&suspicion.checker))?;
    let Suspect::AnswerBefore(server, time) = suspicion.suspect else { return None };
    let call = exchanges(events).into_iter().rfind(|call| {
        server_of(call.request.message.from) == Some(server)
            && call.heard.is_some_and(|heard| heard.at <= time)
    })?;
    let after = events.kept().find(|event| event.at > time);
    Some((call.moment().number, after.map_or(events.next(), |event| event.number)))
}

/// The exchanges that concern the topic. The one that arrived at `checked` begins a row of its own.
fn folds<'a>(topic: &Topic, checked: Option<Number>, events: &'a Events) -> Vec<Fold<'a>> {
    let group =
        |server| events.groups().and_then(|it| it.iter().position(|(_, members)| members.contains(&server)));
    let mut folds: Vec<Fold<'a>> = Vec::new();
    // A row has the time of its first exchange, and a request may overtake one that was sent before it.
    let mut exchanges = exchanges(events);
    sort::by_key(&mut exchanges, |exchange| exchange.moment().number);
    for exchange in exchanges {
        let Some(strand) = strand(&exchange, topic) else { continue };
        let (server, at, during) = (exchange.server, exchange.moment().at, activity(&exchange, events));
        // A retry belongs to the activity of the first attempt.
        let previous = folds.iter().rev().take(NEARBY).find(|fold| fold.first.asks_as(&exchange));
        let during =
            during.or(previous.filter(|fold| fold.first.lost.is_some()).and_then(|fold| fold.during));
        let mut is_folded = false;
        let alike = |fold: &&mut Fold<'_>| {
            // A client that polls makes many operations. Those that the failure is about stay apart.
            let is_suspected = strand == Strand::Suspected || fold.strand == Strand::Suspected;
            fold.first.asks_as(&exchange)
                && checked != Some(exchange.moment().number)
                && (fold.during, group(fold.first.server)) == (during, group(server))
                && (!is_suspected || fold.first.operation == exchange.operation)
        };
        for fold in folds.iter_mut().rev().take(NEARBY).filter(alike) {
            fold.slow.extend(exchange.is_slow_form_of(&fold.first).then_some(server));
        }
        for fold in folds.iter_mut().rev().take(NEARBY).filter(alike) {
            if fold.first.ends_as(&exchange) {
                fold.add(server, at);
                is_folded = true;
                break;
            }
            let is_retry = fold.first.operation == exchange.operation && !fold.servers.contains(&server);
            if is_retry && matches!(fold.strand, Strand::Internal | Strand::Client) && !exchange.is_stray() {
                fold.strand = Strand::Detour;
            }
        }
        // The end of the run interrupts the last turn of a loop.
        let is_open = exchange.reply.is_none() && exchange.lost.is_none();
        let is_at_end = events.kept().next_back().is_some_and(|last| last.at < at + exchange::LATE);
        let is_cut_short =
            is_open && is_at_end && folds.iter().any(|it| it.times >= LOOP && it.first.asks_as(&exchange));
        if !is_folded && !is_cut_short {
            folds.push(Fold {
                first: exchange,
                last_at: at,
                times: 1,
                servers: vec![server],
                slow: Vec::new(),
                strand,
                during,
            });
        }
    }
    let work: Vec<_> = folds.iter().filter_map(Fold::work).collect();
    for fold in folds.iter_mut().filter(|fold| fold.strand != Strand::Suspected) {
        if fold.work().is_some_and(|its| work.iter().filter(|other| **other == its).nth(1).is_some()) {
            fold.strand = Strand::Redone;
        } else if fold.times >= LOOP && fold.first.operation.is_none() && fold.strand != Strand::Disturbed {
            fold.strand = Strand::Loop;
        }
    }
    folds
}

/// `None` if the exchange does not concern the topic.
fn strand(exchange: &Exchange<'_>, topic: &Topic) -> Option<Strand> {
    if topic.until.is_some_and(|until| exchange.moment().number > until) {
        return None;
    }
    if exchange.operation.is_some_and(|operation| topic.operations.contains(&operation)) {
        // A clerk also makes calls that are not about its key, as for a configuration.
        return Some(if topic.key.is_none() || mentions(exchange, topic) {
            Strand::Suspected
        } else {
            Strand::Detour
        });
    }
    (topic.key.is_none() || mentions(exchange, topic)).then(|| match exchange {
        Exchange { arrived: None, .. } => Strand::Detour,
        _ if exchange.is_stray() || exchange.lost.is_some() || exchange.late_reply().is_some() => {
            Strand::Disturbed
        }
        Exchange { operation: None, .. } => Strand::Internal,
        _ => Strand::Client,
    })
}

fn mentions(exchange: &Exchange<'_>, topic: &Topic) -> bool {
    let mut texts = [Some(exchange.request), exchange.reply].into_iter().filter_map(|sent| sent?.whole());
    texts.any(|text| topic.is_in(&text))
}

/// The activity of the calling server when it made the call.
fn activity<'a>(exchange: &Exchange<'_>, events: &'a Events) -> Option<&'a str> {
    let (caller, sent) = (exchange.caller(), exchange.request.moment.number);
    Endpoint::of(&caller).server()?;
    events.activities().rfind(|it| it.before <= sent && it.lane == caller)?.name.as_deref()
}

impl<'a> Fold<'a> {
    fn add(&mut self, server: usize, at: Duration) {
        self.last_at = at.max(self.last_at);
        for server in self.slow.drain(..).chain([server]) {
            self.times += 1;
            self.servers.extend((!self.servers.contains(&server)).then_some(server));
        }
    }

    /// The caller's activity and the procedure, if the call has arrived.
    fn work(&self) -> Option<(&'a str, &'static str)> {
        self.first.arrived.and(self.during).map(|during| (during, self.first.request.message.method))
    }

    /// ` (272 times, until 32.299 s)`, or an empty text.
    fn remarks(&self) -> String {
        let Fold { first, last_at, times, servers, during, .. } = self;
        let mut remarks = first.remarks();
        remarks.extend(during.map(|during| format!("after it began {during}")));
        if *times > servers.len() {
            remarks.push(format!("{times} times, until {}", seconds(*last_at)));
        }
        bracketed(&remarks)
    }

    /// `clerk D -> server 8 (group 101)`.
    fn parties(&self, state: &ClusterState) -> String {
        let Fold { first, servers, .. } = self;
        let names: Vec<String> = servers.iter().map(|&server| state.actor(server).name).collect();
        let is_numbered = names.iter().all(|name| Endpoint::of(name).server().is_some());
        let names = if is_numbered { text::servers(servers) } else { list(&names) };
        let group = bracketed(state.actor(first.server).group.as_slice());
        format!("{} -> {names}{group}", called(&first.caller(), state))
    }

    fn row(&self, text: String) -> Row {
        let Fold { first, last_at, times, strand, .. } = self;
        Row {
            moment: first.moment(),
            last_at: first.late_reply().unwrap_or_default().max(*last_at),
            strand: *strand,
            text,
            calls: Some((first.call(), *times)),
            caller: Some(first.caller()),
            operation: first.operation,
        }
    }
}

/// `get(k) -> WrongGroup`, in about `width` characters. `key` is the failure's, which no outline drops.
fn outline(exchange: &Exchange<'_>, operations: &[Operation<'_>], key: Option<&str>, width: usize) -> String {
    let beside = |other: &str| Form::Outline { width: width.saturating_sub(other.len() + " -> ".len()) };
    let request = match carried(exchange, operations) {
        Some(operation) => operation.call_text(),
        None => {
            // The request leaves room for the procedure, and for the shortest form of the reply.
            let least = exchange.result_in(Form::Outline { width: 0 }, key);
            exchange.request_in(beside(&format!("{} {least}", exchange.request.message.method)), key)
        }
    };
    format!("{request} -> {}", exchange.result_in(beside(&request), key))
}

/// The operation whose key and value are in the request. A clerk also makes other calls, as for a configuration.
fn carried<'a>(exchange: &Exchange<'_>, operations: &'a [Operation<'a>]) -> Option<&'a Operation<'a>> {
    let place =
        operations.binary_search_by_key(&exchange.operation?, |operation| operation.asked.number).ok()?;
    let (operation, request) = (&operations[place], exchange.request.bytes()?);
    // Of a long text, the event has only the beginning.
    let has = |text: &str| match text.strip_suffix("...").filter(|_| is_shortened(text)) {
        Some(beginning) => rfind(request, beginning.as_bytes()).is_some(),
        None => has_text(request, text),
    };
    (!operation.key.is_empty() && has(operation.key) && operation.value.is_none_or(has)).then_some(operation)
}

/// The lab's name for a machine or a lane.
fn called(name: &str, state: &ClusterState) -> String {
    let actor = Endpoint::of(name).server().map(|server| state.actor(server));
    actor.map_or_else(|| machine_name(name), |actor| actor.name + &bracketed(actor.group.as_slice()))
}

fn bracketed(remarks: &[String]) -> String {
    if remarks.is_empty() { String::new() } else { format!(" ({})", remarks.join("; ")) }
}

#[cfg(test)]
mod tests {
    use crate::script::Script;
    use test_cluster::rule::Violation;

    use super::*;

    #[test]
    fn the_first_screen_shows_operations_and_the_full_report_raw_messages() {
        let script = Script::of("service\nservers 3\nclerk3: append k x\nclerk3>0\nclerk3<0 WrongLeader");
        let failure =
            Failure::new(rules::CLERKS_ANSWERED.broken("it hangs".to_owned()), Duration::from_secs(30));
        let trail = Trail::of(&failure, &script.recorder).unwrap();
        let (short, full) = (trail.short_text(), trail.full_text());
        assert!(short.contains("clerk D -> server 0  append(k, x) -> WrongLeader"), "{short}");
        assert!(
            full.contains("clerk D -> server 0  ") && full.contains(r#""k", "x") -> WrongLeader"#),
            "{full}"
        );
    }

    #[test]
    fn a_retry_is_shown_with_its_first_attempt_and_without_other_clerks() {
        let script = Script::of(
            "service\nservers 3\nclerk1: put k old\nclerk1>0\nclerk1<0 Done\nclerk1: returns\n\
             clerk1: put k x\nclerk1>0\nclerk1<0 First\nclerk1>0 lost\nclerk1>0\nclerk1<0 Third\n\
             clerk1>0\nclerk1<0 Fourth\nclerk1: returns\n\
             clerk2: put k y\nclerk2>0\nclerk2<0 Done\nclerk2: returns\n\
             clerk1: get k\nclerk1>0\nclerk1<0 Done y\nclerk1: returns y",
        );
        let failure = Failure::new(Violation::default(), script.events.last().unwrap().at);
        let mut trail = Trail::of(&failure, &script.recorder).unwrap();
        trail.keep_witness();
        let short = trail.short_text();
        assert!(short.contains("put(k, x) -> First") && short.contains("put(k, x) -> Fourth"), "{short}");
        assert!(!short.contains("old") && !short.contains("clerk C"), "{short}");
    }

    fn short_text_of(script: &str) -> String {
        let (script, failure) = (Script::of(script), Failure::new(Violation::default(), Duration::ZERO));
        Trail::of(&failure, &script.recorder).unwrap().short_text()
    }

    #[test]
    fn a_count_includes_the_slow_replies_of_its_period() {
        let (fast, slow) = ("1>0 ask task 1\n1<0 Wait\n", "1>0 ask task 1\nwait 400\n1<0 Wait\n");
        let short = short_text_of(&format!("service\nservers 3\n{fast}{slow}{fast}{slow}"));
        assert!(short.contains("-> Wait (3 times, until "), "{short}");
    }

    /// Regression test: a row had the time of the request that was sent first, and counted one that had overtaken it.
    #[test]
    fn a_row_has_the_time_of_its_first_arrival() {
        let short = short_text_of(
            "service\nservers 3\n1>0 ask task 1 sent @a\nwait 10\n1>0 ask task 1 @b\n1<0 Wait @b\n\
             wait 10\narrive @a\n1<0 Wait @a",
        );
        assert!(
            short.contains("0.015 s  server 1 -> server 0  ask task(1) -> Wait (2 times, until 0.028 s)"),
            "{short}"
        );
    }

    #[test]
    fn the_rows_end_with_the_action_that_the_test_has_checked() {
        let short = short_text_of(
            "service\nservers 3\n1>0 ask task 1\n1<0 Wait\n1>0 ask task 1\n1<0 Wait\n\
             suspect answer 1 now\nwait 10\n1>0 ask task 1\n1<0 Exit",
        );
        assert!(short.matches("Wait").count() == 2 && !short.contains("Exit"), "{short}");
    }

    #[test]
    fn newer_rows_do_not_displace_those_that_show_the_failure() {
        let strands = [vec![Strand::Suspected; 6], TURNS.repeat(5)].concat();
        let row = |(number, strand)| {
            Row::new(Moment { number, at: Duration::from_secs(number) }, strand, String::new())
        };
        let rows = (0..).zip(strands).map(row).collect();
        let trail = Trail {
            subject: None,
            hangs: false,
            checked: None,
            rows,
            raw: BTreeMap::new(),
            receivers: BTreeMap::new(),
        };
        let count = |strand| trail.rows(FEW).iter().filter(|row| row.strand == strand).count();
        assert_eq!([Strand::Suspected, Strand::Fault].map(count), [6, 1]);
    }

    #[test]
    fn a_call_for_something_else_is_not_shown_as_the_operation() {
        let script = Script::of("service\nservers 3\nclerk3: append k x\nclerk3>0 ask task 1\nclerk3<0 Wait");
        let failure = Failure::new(Violation::default(), Duration::ZERO);
        let short = Trail::of(&failure, &script.recorder).unwrap().short_text();
        assert!(short.contains("clerk D -> server 0  ask task(1) -> Wait"), "{short}");
    }

    /// Regression test: the last read of a correct run got a star for the failure of an experiment.
    #[test]
    fn no_call_is_suspected_for_the_check_for_shared_state() {
        let script = Script::of("service\nservers 3\nclerk1: get k\nclerk1: returns \"\"");
        let has_trail = [&rules::LINEARIZABLE, &rules::NO_SHARED_STATE].map(|rule| {
            let failure = Failure::new(rule.broken("it failed".to_owned()), Duration::ZERO);
            Trail::of(&failure, &script.recorder).is_some()
        });
        assert_eq!(has_trail, [true, false]);
    }
}
