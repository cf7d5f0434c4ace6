//! Explains a read that lacks a committed write.
//!
//! Only an experiment tells a wrong answer from a store that has lost the write: see [`NewReads`]. In the second case,
//! the search goes back along the snapshots and shards from which the server's state stems, whose bytes show whether
//! they have the write. If none is in between, further experiments find the moment at which it went.

use labcluster::events::Number;
use labcluster::text::seconds;

use super::answers::{shared_id, without_result};
use super::demands::{CURRENT_VALUE, Demand, FIRST_COPY, OWN_SHARD, WHOLE_SHARD, WHOLE_SNAPSHOT};
use super::owners::Owner;
use super::reads::{is_logged, unconfirmed_read};
use super::{Inquiry, earliest, safety};
use crate::facts::history::Moment;
use crate::facts::requests::Requests;
use crate::facts::requests::exchange::Exchange;
use crate::facts::requests::key::{Followed, Key, Transfer};
use crate::facts::requests::life::Life;
use crate::facts::requests::logs::Entry;
use crate::facts::requests::new_reads::{NewRead, NewReads};
use crate::facts::requests::values::Flaw;
use crate::findings::finder::Finder;
use crate::findings::finding::Finding;

pub(crate) const LOST_WRITE: Finder = safety("requests::lost_write", |case| earliest(case, &lost_write));

/// How many new clerks may be asked in a search for the moment. Each takes a repetition of the run.
const READS_MAX: u64 = 7;

/// A write that a read lacks.
struct Lost<'i, 'r, 'a> {
    inquiry: &'i Inquiry<'r, 'a>,
    key: &'i Key<'r, 'a>,
    requests: &'r Requests<'a>,
    write: &'i Followed<'r, 'a>,
    /// The entry at which the write had to take effect.
    entry: &'r Entry<'a>,
    read: &'i Followed<'r, 'a>,
    answer: &'r Exchange<'a>,
    answered: Moment,
}

fn lost_write(inquiry: &Inquiry<'_, '_>) -> Option<Finding> {
    let lost = Lost::of(inquiry).filter(|_| unconfirmed_read(inquiry).is_none())?;
    if let Some(finding) = lost.by_clerk() {
        return Some(finding);
    }
    let write = lost.write.operation.asked.number;
    let Some(reads) = inquiry.new_reads.filter(|reads| reads.write == write) else {
        let most =
            if lost.on_the_way(lost.answer.server, lost.answered.number).is_some() { 1 } else { READS_MAX };
        let experiment = Some(NewReads::plan(write, [lost.last_told()?, lost.answered.number], most));
        return Some(Finding { experiment, ..lost.unexplained()? });
    };
    match reads.at_answer() {
        None => lost.unexplained(),
        Some(read) if read.has_write => lost.wrong_answer(read),
        Some(read) => lost.on_the_way(read.server, read.event).or_else(|| lost.in_state(reads)),
    }
}

impl<'i, 'r, 'a> Lost<'i, 'r, 'a> {
    /// Returns `None` unless the first wrong read lacks a write that was committed.
    fn of(inquiry: &'i Inquiry<'r, 'a>) -> Option<Lost<'i, 'r, 'a>> {
        let ((read, write), key) = (inquiry.flawed(Flaw::Missing)?, &inquiry.key);
        let (requests, answer) = (key.requests, read.operation.last_heard()?);
        // A group that lacked the shard has refused the earlier copies.
        let accepted = write
            .operation
            .last_heard()
            .filter(|_| write.operation.is_done() && !requests.groups.is_single());
        let own =
            accepted.and_then(|accepted| write.entry_of(accepted)).filter(|entry| entry.committed.is_some());
        let entry = own.or_else(|| Some(write.committed().first()?.entry))?;
        Some(Lost { inquiry, key, requests, write, entry, read, answer, answered: answer.reply?.moment })
    }

    /// The write's clerk has returned without a result, or has sent it with the id of another write.
    fn by_clerk(&self) -> Option<Finding> {
        let accepted = self.write.operation.last_heard().filter(|_| self.write.operation.is_done())?;
        // A write that a read or a snapshot has shown was not taken for a repetition.
        let snapshot = self.requests.snapshots.behind(self.answer.server, self.answered.number);
        let was_executed = self.last_read_before(self.answered.number).is_some()
            || snapshot.is_some_and(|(_, snapshot)| self.inquiry.is_kept(snapshot.bytes) == Some(true));
        let by_id = || shared_id(self.write, accepted, self.requests).filter(|_| !was_executed);
        without_result(self.write, self.requests).or_else(by_id)
    }

    /// No experiment has given a result.
    fn unexplained(&self) -> Option<Finding> {
        let (server, read, write) =
            (self.requests.name(self.answer.server), self.read.operation, self.write.operation);
        let text =
            format!("{server} answered {read} without {write}, which was committed at {}", self.entry.index);
        self.finding(
            &CURRENT_VALUE,
            text,
            self.reader(),
            self.load_row(self.answer.server, self.answered.number),
        )
    }

    /// The store is whole, so the report follows the read.
    fn wrong_answer(&self, new: NewRead) -> Option<Finding> {
        let (read, write, copies) = (self.read.operation, self.write.operation, self.read.committed().len());
        let (server, other) = (self.requests.name(self.answer.server), self.requests.name(new.server));
        let again = if copies > 1 { format!(", which is in the log {copies} times,") } else { String::new() };
        let departure = self.departure(self.answer.server, self.answered.number);
        let late = if departure.is_some() { " after its group had sent the shard away," } else { "" };
        let text = format!(
            "{server} answered {read}{again}{late} without {write}. The store has it: a new clerk gets it from {other}"
        );
        let mut life = Life::of(self.read, self.requests);
        let rows = [
            self.load_row(self.answer.server, self.answered.number),
            departure.and_then(|transfer| self.transfer_row(transfer)),
            Some(self.new_read_row(new)),
        ];
        rows.into_iter().flatten().for_each(|(moment, text)| life.add(moment, text));
        Some(CURRENT_VALUE.broken(self.answered.number, text, self.reader(), life))
    }

    /// The snapshot or the shard from which a server's state stems at this event, if it came after the write.
    fn on_the_way(&self, server: usize, at: Number) -> Option<Finding> {
        let group = self.requests.groups.id_of(server);
        let mut installs = self.key.installs(group);
        installs.retain(|(install, _)| install.is_committed_before(at));
        // Another group may have got its last shard before the write, if the write's group went on serving it.
        let earlier = installs.partition_point(|(install, _)| install.order() < self.entry.order());
        let keeps_last = group != self.entry.group && earlier == installs.len();
        installs.drain(..earlier.saturating_sub(usize::from(keeps_last)));
        let Some(&(last, _)) = installs.last() else {
            return self.in_snapshot(server, at, self.entry).filter(|_| group == self.entry.group);
        };
        // A correct group ignores a shard that is in its log a second time, so the first one with the write comes
        // first.
        let with_write =
            installs.iter().rfind(|(_, transfer)| self.inquiry.is_kept(transfer.bytes) == Some(true));
        match with_write {
            Some((install, transfer)) => {
                self.in_snapshot(server, at, install).or_else(|| self.after_install(install, transfer, last))
            }
            None => self.in_shard(installs[0].0, installs[0].1),
        }
    }

    /// The group has committed a shard with the write. `last` is its last entry with that shard, in any version.
    fn after_install(
        &self,
        install: &Entry<'_>,
        transfer: &Transfer<'_, '_>,
        last: &Entry<'_>,
    ) -> Option<Finding> {
        let (group, write, index) = (install.group, self.write.operation, install.index);
        let other = match last.index {
            other if other == index => String::new(),
            other => format!(" and an older copy without it at {other}"),
        };
        let text = format!(
            "group {group} committed a shard with {write} at {index}{other}, and later lacks that write"
        );
        let rows = self.transfer_row(transfer).into_iter().chain(install_row(last));
        self.finding(&WHOLE_SHARD, text, Owner::installer(last, transfer), rows)
    }

    /// The group has committed a shard that lacks the write.
    fn in_shard(&self, install: &Entry<'_>, transfer: &'i Transfer<'r, 'a>) -> Option<Finding> {
        let (write, Entry { group: home, index, .. }) = (self.write.operation, self.entry);
        let source = self.key.source_of_transfer(transfer)?;
        let (sender, sent, row) = (source.sender()?, source.sent().number, self.transfer_row(source));
        let (demand, text, owner) = if self.inquiry.is_kept(source.bytes)? {
            let text = format!("the controller got a shard with {write}, and passed it on without");
            (&WHOLE_SHARD, text, Owner::builder(&transfer.message, None))
        } else if let Some(earlier) = self.on_the_way(sender, sent) {
            return Some(earlier);
        } else if install.group == *home && self.requests.groups.id_of(sender) != *home {
            let (committed, later) = (format!("group {home} committed {write} at {index}"), install.index);
            let is_same = |(other, its): &(&Entry<'_>, &Transfer<'_, '_>)| {
                other.index < *index && its.bytes == transfer.bytes
            };
            if self.key.installs(*home).iter().any(is_same) {
                let text = format!("{committed}, and then an old copy of the shard again at {later}");
                let rows = row.into_iter().chain(install_row(install));
                return self.finding(&WHOLE_SHARD, text, Owner::installer(install, transfer), rows);
            }
            let text = format!("{committed}, and a shard without it at {later}");
            (&OWN_SHARD, text, Owner::executor(self.entry, write))
        } else if self.last_read_before(sent).is_some() {
            let text = format!(
                "{} sent a shard without {write}, which a clerk had read",
                self.requests.name(sender)
            );
            (&WHOLE_SHARD, text, Owner::builder(&source.message, Some(sender)))
        } else if self.requests.groups.id_of(sender) != *home || self.has_returned_since(sent) {
            // This copy says nothing about whether the write's group had the shard.
            let text = format!(
                "group {home} committed {write} at {index}, and group {} a shard without it at {}",
                install.group, install.index
            );
            let rows = row.into_iter().chain(install_row(install));
            return self.finding(&WHOLE_SHARD, text, Owner::installer(install, transfer), rows);
        } else {
            let text = match self.entry.is_committed_before(sent) {
                true => {
                    format!("group {home} accepted {write} at {index}, but then sent the shard without it")
                }
                false => {
                    format!("group {home} accepted {write} at {index}, after it had sent the shard away")
                }
            };
            (&OWN_SHARD, text, Owner::executor(self.entry, write))
        };
        self.finding(demand, text, owner, row)
    }

    /// Whether the write's group has committed the shard after this event, and before the write in its log.
    fn has_returned_since(&self, event: Number) -> bool {
        let installs = self.key.installs(self.entry.group);
        installs
            .iter()
            .any(|(install, _)| install.index < self.entry.index && !install.is_committed_before(event))
    }

    /// A server's state stems from a snapshot that covers the entry.
    fn in_snapshot(&self, server: usize, at: Number, entry: &Entry<'_>) -> Option<Finding> {
        let (requests, operation) = (self.requests, self.write.operation);
        let (load, snapshot) =
            requests.snapshots.behind(server, at).filter(|(_, snapshot)| snapshot.index >= entry.index)?;
        let row = Some(load.row(snapshot, requests));
        if self.inquiry.is_kept(snapshot.bytes)? {
            let source = if load.is_restart { "on its disk" } else { "of its leader" };
            let text =
                format!("{} lacks {operation}, although the snapshot {source} has it", requests.name(server));
            // In a sharded store, a later command may have deleted the key.
            let owner = Owner::restorer(load).cause_if(requests.groups.is_single());
            return self.finding(&WHOLE_SNAPSHOT, text, owner, row);
        }
        self.in_snapshot(snapshot.maker, snapshot.saved.number.min(load.moment.number), entry).or_else(|| {
            let (maker, index) = (requests.name(snapshot.maker), entry.index);
            let text = format!("a snapshot of {maker} replaced entry {index}, but lacks {operation}");
            let was_in_state =
                requests.groups.is_single() && self.last_read_before(snapshot.saved.number).is_some();
            self.finding(&WHOLE_SNAPSHOT, text, Owner::maker(snapshot).cause_if(was_in_state), row)
        })
    }

    /// No snapshot and no shard explains the loss, so the new clerks' reads are all that is known.
    fn in_state(&self, reads: &NewReads) -> Option<Finding> {
        let (write, index, without) = (self.write.operation, self.entry.index, reads.first_without()?);
        let rows = reads.last_with_write().into_iter().chain([without]).map(|read| self.new_read_row(read));
        let Some(with) = reads.last_with_write() else {
            let when = if reads.was_never_there() { "even directly afterwards" } else { "later" };
            let text =
                format!("{write} was committed at {index}, but a new clerk does not see its effect {when}");
            return self.finding(&FIRST_COPY, text, Owner::executor(self.entry, write), rows);
        };
        // Only the beginning of such a read has a known time.
        let [first, second] = [with, without].map(|read| seconds(self.requests.event(read.event).at));
        let [server, other] = [with, without].map(|read| self.requests.name(read.server));
        let mut text = format!(
            "a new clerk that asks at {first} gets {write} from {server}, but one that asks at {second} does not get \
             it from {other}"
        );
        let group = self.requests.groups.id_of(without.server);
        let has_shard =
            self.key.installs(group).iter().any(|(install, _)| install.is_committed_before(without.event));
        if group != self.entry.group && !has_shard {
            text += ", whose group has committed no shard with that key";
        }
        let is_between = |entry: &&Entry<'_>| entry.group == group && entry.appended.number <= without.event;
        let owner = match self.requests.logs.entries.iter().rfind(is_between) {
            Some(last) if with.server == without.server => Owner::applier(last, Vec::new()),
            // Two servers have different states, although they have the same log.
            _ if group == self.entry.group => Owner::applier(self.entry, Vec::new()),
            _ => self.reader(),
        };
        self.finding(if group == self.entry.group { &FIRST_COPY } else { &WHOLE_SHARD }, text, owner, rows)
    }

    /// The code that has computed the wrong answer.
    fn reader(&self) -> Owner {
        let logged = self.read.entry_of(self.answer).filter(|_| is_logged(self.read, self.answer));
        logged.map_or_else(
            || Owner::handler(self.answer, self.requests),
            |entry| Owner::executor(entry, self.read.operation),
        )
    }

    /// The last message in which a server's group has sent the shard before this event, unless the shard came back.
    fn departure(&self, server: usize, at: Number) -> Option<&'i Transfer<'r, 'a>> {
        let group = self.requests.groups.id_of(server);
        let is_its = |transfer: &&Transfer<'_, '_>| {
            transfer.sent().number < at
                && transfer.sender().is_some_and(|sender| self.requests.groups.id_of(sender) == group)
        };
        let last = self.key.departures().filter(is_its).last()?;
        let is_return = |(install, _): &(&Entry<'_>, _)| {
            install.is_committed_before(at) && !install.is_committed_before(last.sent().number)
        };
        (!self.key.installs(group).iter().any(is_return)).then_some(last)
    }

    /// The last event before the wrong read in which a clerk learned of the write's effect.
    fn last_told(&self) -> Option<Number> {
        let asked = self.read.operation.asked.number;
        let returned =
            self.write.operation.returned.map(|returned| returned.number).filter(|number| *number < asked);
        returned.max(self.last_read_before(asked))
    }

    /// The return of the last read before this event that has shown the write.
    fn last_read_before(&self, event: Number) -> Option<Number> {
        let (text, asked) =
            (self.write.operation.value.filter(|text| !text.is_empty())?, self.write.operation.asked);
        let operations = self.key.operations.iter().map(|followed| followed.operation);
        let showing = operations.filter(|read| read.result().is_some_and(|value| value.contains(text)));
        let returns = showing.filter_map(|read| Some(read.returned?.number));
        returns.filter(|returned| (asked.number..event).contains(returned)).max()
    }

    fn transfer_row(&self, transfer: &Transfer<'_, '_>) -> Option<(Moment, String)> {
        let sender =
            transfer.sender().map_or("the controller".to_owned(), |server| self.requests.name(server));
        let with = if self.inquiry.is_kept(transfer.bytes)? { "with" } else { "without" };
        Some((transfer.sent(), format!("{sender} sends the shard {with} this write")))
    }

    fn load_row(&self, server: usize, at: Number) -> Option<(Moment, String)> {
        let (load, snapshot) = self.requests.snapshots.behind(server, at)?;
        Some(load.row(snapshot, self.requests))
    }

    fn new_read_row(&self, read: NewRead) -> (Moment, String) {
        let (server, has) =
            (self.requests.name(read.server), if read.has_write { "with" } else { "without" });
        let text = format!("(in a repetition, a new clerk asks now, and {server} answers {has} that write)");
        (Moment::of(self.requests.event(read.event)), text)
    }

    /// A finding that follows the write. `rows` are added to its life.
    fn finding(
        &self,
        demand: &Demand,
        text: String,
        owner: Owner,
        rows: impl IntoIterator<Item = (Moment, String)>,
    ) -> Option<Finding> {
        let (mut life, mut event) = (Life::of(self.write, self.requests), self.entry.committed?.number);
        life.add_read(self.read, self.requests);
        for (moment, text) in rows {
            let transfers = self.key.transfers.iter().filter(|transfer| transfer.has_event(moment.number));
            life.calls.extend(transfers.map(|transfer| transfer.exchange.call()));
            life.add(moment, text);
            event = event.max(moment.number);
        }
        Some(demand.broken(event, text, owner, life))
    }
}

/// The moment at which a group commits an entry with a shard.
fn install_row(install: &Entry<'_>) -> Option<(Moment, String)> {
    Some((
        install.committed?,
        format!("group {} commits a copy of the shard at {}", install.group, install.index),
    ))
}
