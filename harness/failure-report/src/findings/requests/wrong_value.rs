//! Follows a write that a read lacks or has twice, through the shards and snapshots that had to carry it.

use test_cluster::events::Number;

use super::answers::{answered_early, shared_id, without_result};
use super::demands::{self, Demand};
use super::owners::Owner;
use super::{Inquiry, earliest, safety};
use crate::facts::requests::exchange::Exchange;
use crate::facts::requests::id::Id;
use crate::facts::requests::key::{Followed, Key, LogCopy};
use crate::facts::requests::life::RequestTrace;
use crate::facts::requests::logs::Entry;
use crate::facts::requests::values::{Flaw, Mismatch, Write, flaw};
use crate::facts::requests::{Requests, bytes};
use crate::findings::finder::Finder;
use crate::findings::finding::Finding;

pub(crate) const WRONG_VALUE: Finder = safety("requests::wrong_value", |case| earliest(case, &wrong_value));

/// The demand that was broken, what the run shows about the way of the write, and the code of that stage.
type Verdict = (Demand, Option<String>, Owner);

/// A wrong value that a clerk has read.
struct Wrong<'k, 'r, 'a> {
    key: &'k Key<'r, 'a>,
    /// Whether the run is a counterexample, and so needs each of its faults.
    is_minimal: bool,
    requests: &'r Requests<'a>,
    flaw: Flaw,
    write: Write<'k, 'r, 'a>,
    /// See [`Mismatch::comparison`].
    comparison: Option<String>,
    read: &'k Followed<'r, 'a>,
    /// The read's last attempt.
    answer: &'r Exchange<'a>,
    /// The group that has answered, and the event by which it had.
    group: u64,
    until: Number,
}

fn wrong_value(inquiry: &Inquiry<'_, '_>) -> Option<Finding> {
    let wrong = Wrong::of_clerk(inquiry)?;
    if let Some(finding) = wrong.without_right().filter(|_| wrong.flaw == Flaw::Missing) {
        return Some(finding);
    }
    let (demand, way, owner) = match wrong.flaw {
        // The other demands and the write's way explain only a write that was left out.
        Flaw::Missing if wrong.comparison.is_some() => (demands::CURRENT_VALUE, None, wrong.missing().2),
        Flaw::Missing => wrong.missing(),
        Flaw::Repeated => wrong.repeated()?,
    };
    let text = format!("{}{}", wrong.sentence(), way.map(|way| format!(".\n{way}")).unwrap_or_default());
    let mut life = RequestTrace::of(wrong.write.followed, wrong.requests);
    life.add_read(wrong.read, wrong.requests);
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
                is_minimal: inquiry.is_minimal,
                requests,
                flaw,
                write,
                comparison,
                read,
                answer,
                group,
                until,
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
        let reader = self.read.operation;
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
        let of_read =
            without_result(self.read, requests).or_else(|| unconfirmed(self.read, self.answer, requests));
        // A write that some read has shown was not taken for a repetition.
        let shows_it = |read: &Followed<'_, '_>| {
            read.operation.result().is_some_and(|value| value.contains(self.write.text))
        };
        let accepted = write.operation.last_heard().filter(|_| !self.key.operations.iter().any(shows_it));
        of_read.or_else(|| without_result(write, requests)).or_else(|| shared_id(write, accepted?, requests))
    }

    fn missing(&self) -> Verdict {
        let (entry, requests) = (self.write.entry, self.requests);
        let on_the_way = self.in_shard().or_else(|| self.in_snapshot()).or_else(|| self.after_later_call());
        on_the_way.unwrap_or_else(|| {
            let is_of_read = self.read.committed().len() > 1 || self.group != entry.group;
            match self.read.entry_of(self.answer) {
                Some(own) if is_of_read => (demands::CURRENT_VALUE, None, Owner::executor(own, requests)),
                Some(_) => (demands::FIRST_COPY, None, Owner::executor(entry, requests)),
                // The handler may only have read what an earlier command has left.
                None => (demands::CURRENT_VALUE, None, Owner::unknown(self.answer.server)),
            }
        })
    }

    /// The write's group has since executed a call for its shard. A counterexample would lack that call if it were
    /// harmless, even where the shard is empty and so cannot be followed.
    fn after_later_call(&self) -> Option<Verdict> {
        let entry = Some(self.write.entry).filter(|entry| self.is_minimal && entry.group == self.group)?;
        let executed =
            self.key.calls(self.until).filter_map(|call| Some((call, self.requests.entry_of(call)?)));
        let (call, later) =
            executed.filter(|(_, its)| its.group == entry.group && its.index > entry.index).last()?;
        let way = format!(
            "That group also got `{}`, and then committed entry {}",
            call.request.message.method, later.index
        );
        Some((demands::WHOLE_SHARD, Some(way), Owner::executor(later, self.requests)))
    }

    fn has_write(&self, state: &[u8]) -> bool {
        bytes::values_of(state, self.key.name)
            .iter()
            .any(|value| self.write.followed.operation.is_shown_by(value))
    }

    /// The first copy of the shard that was committed after the write and lacks it, or else the last one.
    fn in_shard(&self) -> Option<Verdict> {
        let entry = self.write.entry;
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
            (install.group, install.index, Owner::executor(install, self.requests));
        let with = if lacking.is_some() { "without" } else { "with" };
        let way = Some(format!("Group {group} committed a shard {with} that write at index {index}"));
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
        self.in_snapshot().or(Some((demands::OWN_SHARD, way, Owner::executor(entry, self.requests))))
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
            let is_relevant = self.answer.server == load.server || !self.requests.groups.is_single();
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
            false => ("lacks", Owner::maker(load.snapshot)),
        };
        Some((format!("In between, {server} {verb} a snapshot that {has} {what}"), owner))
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
                    Owner::maker(load.snapshot)
                }
                Some(load) => Owner::restorer(&load),
                None => Owner::executor(first, self.requests),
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
                true => ("with", Owner::executor(install, self.requests)),
                false => ("without", Owner::builder(&transfer.message, transfer.sender())),
            };
            Some((format!("In between, group {} got a shard {with} the clerk's id", install.group), owner))
        });
        if let Some((way, owner)) = after_move {
            return Some((demands::TABLE_MOVES, Some(way), owner));
        }
        Some(match self.loaded("the clerk's id", &has_clerk) {
            Some((way, owner)) => (demands::TABLE_KEPT, Some(way), owner),
            None => (demands::SECOND_COPY, None, Owner::executor(last, self.requests)),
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
        None => "although that server did not act as the leader when the request arrived".to_owned(),
        Some(_) if !logs.is_confirmed(server, arrived, answered) => {
            "before a majority had answered an AppendEntries that this server sent after the request arrived"
                .to_owned()
        }
        Some(term) if !has_committed(term) => {
            format!("before this server had committed an entry of its term {term}")
        }
        Some(_) => return None,
    };
    let (operation, reply) = (read.operation, answer.reply_text());
    let text = format!(
        "{operation} took {reply} from {} as its result, which was sent {lack}",
        requests.name(server)
    );
    // An empty value may come from a refusal that the clerk has misread.
    let owner = if operation.result() == Some("") && logs.term_led(server, arrived).is_none() {
        Owner::unknown(server)
    } else {
        Owner::handler(answer, requests)
    };
    Some(demands::CONFIRMED_READ.broken(answered, text, owner, RequestTrace::of(read, requests)))
}
