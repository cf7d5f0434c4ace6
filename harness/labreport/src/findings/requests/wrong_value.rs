//! Follows a write that a read lacks or has twice, through the shards and snapshots that had to carry it.

use labcluster::events::Number;

use super::answers::{answered_early, shared_id, without_result};
use super::demands::{self, Demand};
use super::owners::Owner;
use super::{Inquiry, earliest, safety};
use crate::facts::readings;
use crate::facts::requests::exchange::{Exchange, exchanges};
use crate::facts::requests::id::Id;
use crate::facts::requests::key::{Followed, Key, LogCopy};
use crate::facts::requests::life::Life;
use crate::facts::requests::logs::Entry;
use crate::facts::requests::messages::is_refusal;
use crate::facts::requests::values::{Flaw, Mismatch, Write, flaw};
use crate::facts::requests::{Requests, bytes};
use crate::findings::case::Case;
use crate::findings::finder::{Finder, Needs, Rank, When};
use crate::findings::finding::Finding;

pub(crate) const WRONG_VALUE: Finder = safety("requests::wrong_value", |case| earliest(case, &wrong_value));

pub(crate) const SECOND_ENTRY: Finder = Finder {
    when: When::WrongResult,
    needs: Needs::Events,
    rank: Rank::Outcome,
    ..safety("requests::second_entry", second_entry)
};

/// A controller has no keys whose values could be followed. But its log shows whether a change came twice.
fn second_entry(case: &Case<'_>) -> Option<Finding> {
    let requests = Requests::of(case.events)
        .filter(|requests| requests.operations.is_empty() && requests.groups.is_single())?;
    let mut calls = exchanges(case.events);
    calls.retain(|call| requests.entry_of(call).is_some());
    let is_second = |call: &&Exchange<'_>| {
        let mut earlier = calls.iter().filter(|first| first.moment().number < call.moment().number);
        earlier.any(|first| first.asks_as(call) && (first.heard.is_none() || first.call() == call.call()))
    };
    let entry = requests.entry_of(calls.iter().find(is_second)?)?;
    let owner = Owner::applier(entry, vec!["seq", "serial", "dup", "client", "clerk"]);
    Some(Finding::decision(
        owner.server,
        &format!("ran after the commit of entry {}, which followed a repeated request", entry.index),
        owner.origin,
    ))
}

/// The demand that was broken, what the run shows about the way of the write, and the code of that stage.
type Verdict = (Demand, Option<String>, Owner);

/// Marks a statement about the contents of a snapshot or a shard, whose format is the student's.
const BY_BYTES: &str = "(inferred from its bytes)";

/// A wrong value that a clerk has read, in the run or in an experiment.
struct Wrong<'k, 'r, 'a> {
    key: &'k Key<'r, 'a>,
    /// Whether the run is a counterexample, and so needs each of its faults.
    is_minimal: bool,
    requests: &'r Requests<'a>,
    flaw: Flaw,
    write: Write<'k, 'r, 'a>,
    /// See [`Mismatch::comparison`].
    comparison: Option<String>,
    /// The read with its last attempt, unless a new clerk has made it.
    read: Option<(&'k Followed<'r, 'a>, &'r Exchange<'a>)>,
    /// The group that has answered, and the event by which it had.
    group: u64,
    until: Number,
}

fn wrong_value(inquiry: &Inquiry<'_, '_>) -> Option<Finding> {
    let wrong = Wrong::of_clerk(inquiry).or_else(|| Wrong::of_new_clerk(inquiry, 0))?;
    if let Some(finding) = wrong.without_right().filter(|_| wrong.flaw == Flaw::Missing) {
        return Some(finding);
    }
    // If new clerks get right values afterwards, only the answer was wrong.
    let is_asked = inquiry.new_reads().any(|(event, ..)| event > wrong.until);
    let is_whole = is_asked.then(|| Wrong::of_new_clerk(inquiry, wrong.until).is_none());
    let (demand, way, owner) = match wrong.flaw {
        // The other demands and the write's way explain only a write that was left out.
        Flaw::Missing if wrong.comparison.is_some() => {
            (demands::CURRENT_VALUE, None, wrong.missing(is_whole).2)
        }
        Flaw::Missing => wrong.missing(is_whole),
        Flaw::Repeated => wrong.repeated()?,
    };
    let mut later =
        inquiry.new_reads().filter(|(event, ..)| *event > wrong.until).filter_map(|(.., value)| value);
    let is_kept = wrong.flaw == Flaw::Missing
        && wrong.comparison.is_none()
        && is_whole == Some(true)
        && later.any(|value| wrong.write.followed.operation.is_shown_by(value));
    let kept = if is_kept { ", and which a new clerk gets" } else { "" };
    let text =
        format!("{}{kept}{}", wrong.sentence(), way.map(|way| format!(".\n{way}")).unwrap_or_default());
    let mut life = Life::of(wrong.write.followed, wrong.requests);
    wrong.read.into_iter().for_each(|(read, _)| life.add_read(read, wrong.requests));
    Some(demand.broken(wrong.until.min(wrong.requests.end()?.number), text, owner, life))
}

impl<'k, 'r, 'a> Wrong<'k, 'r, 'a> {
    fn of_clerk(inquiry: &'k Inquiry<'r, 'a>) -> Option<Self> {
        let (key, requests) = (&inquiry.key, inquiry.key.requests);
        inquiry.suspected().find_map(|read| {
            let (operation, until) = (read.operation, read.operation.returned?.number);
            let (value, answer) = (operation.result()?, operation.last_heard()?);
            let has_key = !value.is_empty() || requests.result_text(operation)?.contains('"');
            let Mismatch { flaw, write, comparison } =
                flaw(key, has_key.then_some(value), [operation.asked.number, until])?;
            let group = requests.groups.id_of(answer.server);
            Some(Wrong {
                key,
                is_minimal: inquiry.is_minimal(),
                requests,
                flaw,
                write,
                comparison,
                read: Some((read, answer)),
                group,
                until,
            })
        })
    }

    /// The first wrong value of a new clerk after the event `since`.
    fn of_new_clerk(inquiry: &'k Inquiry<'r, 'a>, since: Number) -> Option<Self> {
        let (key, requests) = (&inquiry.key, inquiry.key.requests);
        let since = readings::end_of(inquiry.moves, readings::first_impossible(inquiry.moves)?).max(since);
        inquiry.new_reads().filter(|(event, ..)| *event >= since).find_map(|(event, group, value)| {
            let Mismatch { flaw, write, comparison } = flaw(key, value, [event, event])?;
            let group = group.unwrap_or(write.entry.group);
            Some(Wrong {
                key,
                is_minimal: inquiry.is_minimal(),
                requests,
                flaw,
                write,
                comparison,
                read: None,
                group,
                until: event - 1,
            })
        })
    }

    /// The committed copies of the write, from the one that had to take effect until the read.
    fn copies(&self) -> Vec<&'k LogCopy<'r, 'a>> {
        let mut copies = self.write.followed.committed();
        copies.retain(|copy| {
            copy.entry.order() >= self.write.entry.order() && copy.entry.is_committed_before(self.until)
        });
        copies
    }

    /// The comparison that has failed: the read, the write, and the entries of that write.
    fn sentence(&self) -> String {
        let (write, first, is_single) =
            (self.write.followed.operation, self.write.entry, self.requests.groups.is_single());
        let of_new_clerk = || format!("a new clerk's get({})", self.key.name);
        let reader = self.read.map_or_else(of_new_clerk, |(read, _)| read.operation.to_string());
        let from = if is_single { String::new() } else { format!(" from group {}", self.group) };
        if let Some(comparison) = &self.comparison {
            return format!("{reader}{from} {comparison}");
        }
        let at = |entry: &Entry<'_>| match is_single {
            true => format!("at index {}", entry.index),
            false => format!("at index {} in group {}", entry.index, entry.group),
        };
        let (verb, again) = match (self.flaw, &self.copies()[..]) {
            (Flaw::Missing, _) => ("lacks", String::new()),
            (Flaw::Repeated, [_, .., last]) if write.is_append() => {
                ("repeats", format!(" and again {}", at(last.entry)))
            }
            (Flaw::Repeated, [_, .., last]) => ("goes back to", format!(" and again {}", at(last.entry))),
            (Flaw::Repeated, _) => ("repeats", String::new()),
        };
        format!("{reader}{from} {verb} {write}, which was committed {}{again}", at(first))
    }

    /// A clerk or a server has given a result that it could not know.
    fn without_right(&self) -> Option<Finding> {
        let (write, requests) = (self.write.followed, self.requests);
        let of_read = self.read.and_then(|(read, answer)| {
            without_result(read, requests).or_else(|| unconfirmed(read, answer, requests))
        });
        // A write that some read has shown was not taken for a repetition.
        let shows_it = |read: &Followed<'_, '_>| {
            read.operation.result().is_some_and(|value| value.contains(self.write.text))
        };
        let accepted = write.operation.last_heard().filter(|_| !self.key.operations.iter().any(shows_it));
        of_read.or_else(|| without_result(write, requests)).or_else(|| shared_id(write, accepted?, requests))
    }

    /// `is_whole` says whether new clerks still get the write, if any were asked.
    fn missing(&self, is_whole: Option<bool>) -> Verdict {
        let (write, entry, requests) = (self.write.followed.operation, self.write.entry, self.requests);
        let of_read = self.read.map(|(read, answer)| match read.entry_of(answer) {
            Some(entry) => Owner::executor(entry, read.operation),
            None => Owner::handler(answer, requests),
        });
        let on_the_way = self.after_departure().or_else(|| self.in_shard()).or_else(|| self.in_snapshot());
        let is_retry = self.read.is_some_and(|(read, _)| read.committed().len() > 1);
        let is_of_read = is_whole.unwrap_or(on_the_way.is_none() && (is_retry || self.group != entry.group));
        if let Some(owner) = of_read.filter(|_| is_of_read) {
            return (demands::CURRENT_VALUE, None, owner);
        }
        on_the_way.unwrap_or_else(|| {
            if self.group == entry.group {
                return self.after_later_call().unwrap_or((
                    demands::FIRST_COPY,
                    None,
                    Owner::executor(entry, write),
                ));
            }
            let is_served =
                |call: &&Exchange<'_>| call.reply.as_ref().is_some_and(|reply| !is_refusal(reply));
            // The shard has moved without its key. Of the calls for that move, the first one had to carry it.
            let calls =
                self.key.calls(self.until).take_while(|call| entry.is_committed_before(call.moment().number));
            let owner = calls.filter(is_served).last().map(|call| Owner::of_call(call, requests));
            (demands::WHOLE_SHARD, None, owner.unwrap_or_else(|| Owner::executor(entry, write)))
        })
    }

    /// The write's group has since executed a call for its shard. A counterexample would lack that call if it were
    /// harmless, even where the shard is empty and so cannot be followed.
    fn after_later_call(&self) -> Option<Verdict> {
        let entry = Some(self.write.entry).filter(|_| self.is_minimal)?;
        let executed =
            self.key.calls(self.until).filter_map(|call| Some((call, self.requests.entry_of(call)?)));
        let (call, later) =
            executed.filter(|(_, its)| its.group == entry.group && its.index > entry.index).last()?;
        let way = format!(
            "That group also got `{}`, and then committed entry {}",
            call.request.message.method, later.index
        );
        Some((demands::WHOLE_SHARD, Some(way), Owner::changer(later, self.requests)))
    }

    /// A group has accepted the write after a controller's call that takes the shard away.
    fn after_departure(&self) -> Option<Verdict> {
        let (write, entry) = (self.write.followed.operation, self.write.entry);
        let is_earlier = |own: &Entry<'_>| own.group == entry.group && own.index < entry.index;
        let is_step = |call: &&Exchange<'_>| {
            call.is_of_controller() && self.requests.entry_of(call).is_some_and(is_earlier)
        };
        let mut steps = self.key.calls(entry.appended.number).filter(is_step);
        let brings_shard = |call: &Exchange<'_>| call.request_text(None).to_lowercase().contains("install");
        let last = steps.next().filter(|last| !brings_shard(last))?;
        let way = format!("Before that write, group {} had got {}", entry.group, last.request_text(None));
        // After a freeze and a delete, the delete has made the state.
        let is_second = steps.next().is_some_and(|earlier| !brings_shard(earlier) && !earlier.asks_as(last));
        let owner =
            if is_second { Owner::of_call(last, self.requests) } else { Owner::executor(entry, write) };
        Some((demands::OWN_SHARD, Some(way), owner))
    }

    fn has_write(&self, state: &[u8]) -> bool {
        bytes::values_of(state, self.key.name)
            .iter()
            .any(|value| self.write.followed.operation.is_shown_by(value))
    }

    /// The first copy of the shard that was committed after the write and lacks it, or else the last one.
    fn in_shard(&self) -> Option<Verdict> {
        let (write, entry) = (self.write.followed.operation, self.write.entry);
        let mut installs = self.key.installs_before(self.until);
        let first_later = installs.iter().position(|(install, _)| install.order() > entry.order());
        // The write's group may have gone on serving a shard that the reader's group had got.
        let earlier = installs
            .iter()
            .rposition(|(install, _)| install.group == self.group && self.group != entry.group);
        let later = installs.split_off(first_later.or(earlier)?);
        let lacking = later.iter().find(|(_, transfer)| !self.has_write(transfer.bytes));
        let &(install, transfer) = lacking.or(later.last())?;
        let (group, index, installer) =
            (install.group, install.index, Owner::changer(install, self.requests));
        let with = if lacking.is_some() { "without" } else { "with" };
        let way =
            Some(format!("Group {group} committed a shard {with} that write at index {index} {BY_BYTES}"));
        if lacking.is_none() {
            return self.in_snapshot().or(Some((demands::WHOLE_SHARD, way, installer)));
        }
        let home = entry.group;
        let source = self.key.source_of_transfer(transfer)?;
        let is_foreign = self.requests.groups.id_of(source.sender()?) != home;
        let had_shard = installs.iter().any(|(other, _)| other.group == home);
        let is_again =
            installs.iter().any(|(other, its)| other.group == group && its.bytes == transfer.bytes);
        if is_again && first_later.is_some() || is_foreign && (had_shard || group != home) {
            return Some((demands::WHOLE_SHARD, way, installer));
        }
        let is_sent_early = match self.requests.entry_of(source.exchange) {
            Some(own) => own.index > entry.index,
            None => source.sent().number < entry.appended.number,
        };
        if is_sent_early && !is_foreign && source.message.message.is_reply {
            return Some((demands::WHOLE_SHARD, way, Owner::handler(source.exchange, self.requests)));
        }
        self.in_snapshot().or(Some((demands::OWN_SHARD, way, Owner::executor(entry, write))))
    }

    fn in_snapshot(&self) -> Option<Verdict> {
        let (way, owner) = self.loaded("that write", &|state| Some(self.has_write(state)))?;
        Some((demands::WHOLE_SNAPSHOT, Some(way), owner))
    }

    /// The first snapshot that has replaced the write's entry, and was loaded before the read. It must have `what`.
    fn loaded(&self, what: &str, has_it: &dyn Fn(&[u8]) -> Option<bool>) -> Option<(String, Owner)> {
        // In a long run of a sharded store, snapshots come all the time, and rightly lack the shards that have left.
        let entry = Some(self.write.entry).filter(|_| self.is_minimal || self.requests.groups.is_single())?;
        let load = self.requests.loads().find(|load| {
            let is_relevant = self.read.is_none_or(|(_, answer)| answer.server == load.server)
                || !self.requests.groups.is_single();
            is_relevant
                && [entry.group, self.group].contains(&self.requests.groups.id_of(load.server))
                && load.moment.number < self.until
                && entry.is_committed_before(load.snapshot.before)
                && bytes::rfind(&load.snapshot.state, entry.command).is_none()
        })?;
        let (server, verb) =
            (self.requests.name(load.server), if load.is_restart { "started with" } else { "got" });
        let (has, owner) = match has_it(&load.snapshot.snapshot)? {
            true => ("has", Owner::restorer(&load)),
            false => ("lacks", Owner::maker(load.snapshot, self.flaw)),
        };
        Some((format!("In between, {server} {verb} a snapshot that {has} {what} {BY_BYTES}"), owner))
    }

    fn repeated(&self) -> Option<Verdict> {
        let (write, first) = (self.write.followed.operation, self.write.entry);
        let copies = self.copies();
        let (attempt, last) = (copies.first()?.attempt, copies.last()?.entry);
        if copies.len() == 1 {
            let owner = match self.requests.loads().filter(|load| load.moment.number < self.until).last() {
                // The snapshot has the write, but has not replaced its entry.
                Some(load)
                    if self.has_write(&load.snapshot.snapshot)
                        && bytes::rfind(&load.snapshot.state, first.command).is_some() =>
                {
                    Owner::maker(load.snapshot, Flaw::Missing)
                }
                Some(load) => Owner::restorer(&load),
                None => Owner::executor(first, write),
            };
            return Some((
                demands::SECOND_COPY,
                Some("The report found no second entry with it".to_owned()),
                owner,
            ));
        }
        let id = Id::of(attempt, write).filter(|_| self.requests.needs_ids());
        if id.as_ref().is_some_and(|id| !id.can_identify()) {
            let way = format!("The report found no id in its request: {}", attempt.request_text(None));
            return Some((demands::OWN_ID, Some(way), Owner::builder(&attempt.request, None)));
        }
        if let Some(other) = copies.iter().find(|copy| id.is_some() && Id::of(copy.attempt, write) != id) {
            let [one, another] = [attempt, other.attempt].map(|attempt| attempt.request_text(None));
            let way = format!("Its requests differ: {one} and {another}");
            return Some((demands::SAME_REQUEST, Some(way), Owner::builder(&other.attempt.request, None)));
        }
        let has_clerk = |state: &[u8]| bytes::has_number(state, id.as_ref()?.clerk()?);
        let mut installs = self.key.installs_before(last.committed?.number);
        installs.retain(|(install, _)| install.order() > first.order());
        let after_move = installs.first().and_then(|(install, transfer)| {
            let (with, owner) = match has_clerk(transfer.bytes)? {
                true => ("with", Owner::changer(install, self.requests)),
                false => ("without", Owner::builder(&transfer.message, transfer.sender())),
            };
            Some((
                format!("In between, group {} got a shard {with} the clerk's id {BY_BYTES}", install.group),
                owner,
            ))
        });
        if let Some((way, owner)) = after_move {
            return Some((demands::TABLE_MOVES, Some(way), owner));
        }
        Some(match self.loaded("the clerk's id", &has_clerk) {
            Some((way, owner)) => (demands::TABLE_KEPT, Some(way), owner),
            None => (demands::SECOND_COPY, None, Owner::executor(last, write)),
        })
    }
}

/// A server that has answered a read, although it could not know that its state was the latest (section 8).
fn unconfirmed(read: &Followed<'_, '_>, answer: &Exchange<'_>, requests: &Requests<'_>) -> Option<Finding> {
    let (logs, server) = (&requests.logs, answer.server);
    let (arrived, answered) = (answer.arrived?.number, answer.reply?.moment.number);
    if read.entry_of(answer).is_some_and(|entry| !entry.is_committed_before(answered)) {
        return answered_early(read, answer, requests);
    }
    if !logs.is_visible(server) || read.copies.iter().any(|copy| copy.entry.is_committed_before(answered)) {
        return None;
    }
    let has_committed = |term| {
        logs.log_of(server, answered).any(|entry| entry.term == term && entry.is_committed_before(answered))
    };
    let lack = match logs.term_led(server, arrived) {
        None => "although it did not act as the leader when the request arrived".to_owned(),
        Some(_) if !logs.is_confirmed(server, arrived, answered) => {
            "before a majority had answered an AppendEntries that it sent after the request arrived"
                .to_owned()
        }
        Some(term) if !has_committed(term) => format!("before an entry of its term {term} was committed"),
        Some(_) => return None,
    };
    let text =
        format!("{} answered {} with {}, {lack}", requests.name(server), read.operation, answer.reply_text());
    let owner = Owner::handler(answer, requests);
    Some(demands::CONFIRMED_READ.broken(answered, text, owner, Life::of(read, requests)))
}
