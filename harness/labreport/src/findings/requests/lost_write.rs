//! Finds the stage at which the effect of a committed write was lost.
//!
//! The search begins at the server that answered the wrong read, and goes back along the snapshots and shards from
//! which its state stems. The first of them that should have the write, and lacks it, names the stage.

use labcluster::events::Number;

use super::answers::{shared_id, without_result};
use super::demands::{Demand, FIRST_COPY, OWN_SHARD, WHOLE_SHARD, WHOLE_SNAPSHOT};
use super::owners::Owner;
use super::reads::{is_logged, unconfirmed_read};
use super::{Inquiry, earliest, safety};
use crate::facts::history::Moment;
use crate::facts::requests::Requests;
use crate::facts::requests::exchange::Exchange;
use crate::facts::requests::key::{Followed, Key, Transfer};
use crate::facts::requests::life::Life;
use crate::facts::requests::logs::Entry;
use crate::facts::requests::values::Flaw;
use crate::findings::finder::Finder;
use crate::findings::finding::Finding;

pub(crate) const LOST_WRITE: Finder = safety("requests::lost_write", |case| earliest(case, &lost_write));

/// How many of a group's last writes are searched for in a shard that it sends.
const LAST_WRITES: usize = 32;

/// A write that a read or a shard lacks.
struct Lost<'i, 'r, 'a> {
    inquiry: &'i Inquiry<'r, 'a>,
    key: &'i Key<'r, 'a>,
    requests: &'r Requests<'a>,
    write: &'i Followed<'r, 'a>,
    /// Its position in the key's operations.
    position: usize,
    /// The entry at which the write has taken effect, if it has.
    entry: &'r Entry<'a>,
    read: &'i Followed<'r, 'a>,
    answer: &'r Exchange<'a>,
}

/// A server whose state lacks the write at an event.
#[derive(Clone, Copy)]
struct Witness<'i, 'r, 'a> {
    server: usize,
    at: Number,
    /// The shard that shows this. Without one, the wrong read does.
    transfer: Option<&'i Transfer<'r, 'a>>,
}

fn lost_write(inquiry: &Inquiry<'_, '_>) -> Option<Finding> {
    let ((read, write), requests) = (inquiry.flawed(Flaw::Missing)?, inquiry.key.requests);
    let answer = read.operation.last_heard()?;
    let answered = answer.reply?.moment.number;
    if unconfirmed_read(inquiry).is_some() {
        return None;
    }
    let lost = Lost::of(inquiry, inquiry.wrong_read?.write, read)?;
    if let Some(accepted) = write.operation.last_heard().filter(|_| write.operation.is_done()) {
        // A write that a read or a snapshot has shown was not taken for a repetition.
        let snapshot = requests.snapshots.behind(answer.server, answered);
        let was_executed = lost.was_read_before(answered)
            || snapshot.is_some_and(|(_, snapshot)| lost.is_kept(snapshot.bytes) == Some(true));
        let by_id = || shared_id(write, accepted, requests).filter(|_| !was_executed);
        if let Some(finding) = without_result(write, requests).or_else(by_id) {
            return Some(finding);
        }
    }
    // One lost write may confuse a group so that it loses others, and a shard shows that before any read does.
    let mut departures = inquiry.key.departures().take_while(|transfer| transfer.sent().number < answered);
    let earlier = departures.find_map(|transfer| left_behind(inquiry, transfer, read));
    let own = lost.trace(Witness { server: answer.server, at: answered, transfer: None });
    earlier.into_iter().chain(own).min_by_key(|finding| finding.event)
}

/// Traces a write that a group has answered while it had this copy of the shard, or after that had left, and that the
/// copy lacks.
fn left_behind<'i, 'r, 'a>(
    inquiry: &'i Inquiry<'r, 'a>,
    transfer: &'i Transfer<'r, 'a>,
    read: &'i Followed<'r, 'a>,
) -> Option<Finding> {
    let (key, server, sent) = (&inquiry.key, transfer.sender()?, transfer.sent().number);
    let group = key.requests.groups.id_of(server);
    let to_group = key
        .transfers
        .iter()
        .filter(|other| other.receiver().is_some_and(|to| key.requests.groups.id_of(to) == group));
    let returned =
        to_group.filter_map(|other| Some(other.arrived?.number)).filter(|arrived| *arrived > sent).min();
    let writes =
        (0..key.operations.len()).rev().filter(|position| key.operations[*position].operation.is_done());
    let its = writes.filter_map(|position| Lost::of(inquiry, position, read)).filter(|lost| {
        lost.entry.group == group && lost.entry.is_committed_before(returned.unwrap_or(Number::MAX))
    });
    let lacking = its.take(LAST_WRITES).filter(|lost| lost.is_kept(transfer.bytes) == Some(false));
    lacking.last()?.trace(Witness { server, at: sent, transfer: Some(transfer) })
}

impl<'i, 'r, 'a> Lost<'i, 'r, 'a> {
    /// Returns `None` if the write at this position was not committed.
    fn of(
        inquiry: &'i Inquiry<'r, 'a>,
        position: usize,
        read: &'i Followed<'r, 'a>,
    ) -> Option<Lost<'i, 'r, 'a>> {
        let key = &inquiry.key;
        let (requests, write, answer) =
            (key.requests, &key.operations[position], read.operation.last_heard()?);
        // A group that lacked the shard has refused the earlier copies.
        let accepted = write
            .operation
            .last_heard()
            .filter(|_| write.operation.is_done() && !requests.groups.is_single());
        let own =
            accepted.and_then(|accepted| write.entry_of(accepted)).filter(|entry| entry.committed.is_some());
        let entry = own.or_else(|| Some(write.committed().first()?.entry))?;
        Some(Lost { inquiry, key, requests, write, position, entry, read, answer })
    }

    /// Whether a snapshot or a shard has the write.
    fn is_kept(&self, state: &[u8]) -> Option<bool> {
        self.inquiry.writes.is_kept(self.position, self.key.name, state)
    }

    fn trace(&self, witness: Witness<'i, 'r, 'a>) -> Option<Finding> {
        let group = self.requests.groups.id_of(witness.server);
        let mut installs = self.key.installs(group);
        installs.retain(|(entry, _)| entry.is_committed_before(witness.at));
        // A correct group ignores a shard that is in its log a second time.
        let is_first =
            |at: &usize| installs[..*at].iter().all(|(_, earlier)| earlier.bytes != installs[*at].1.bytes);
        let arrival = (0..installs.len()).rfind(is_first).map(|at| installs[at]);
        let is_home = self.entry.group == group;
        match arrival.filter(|(install, _)| !is_home || install.order() > self.entry.order()) {
            None if is_home => self.after_execution(witness, arrival.map(|(install, _)| install)),
            None => self.without_key(witness),
            Some((install, transfer)) if self.is_kept(transfer.bytes)? => {
                self.after_install(witness, install, transfer)
            }
            Some((install, transfer)) => self.before_transfer(witness, install, transfer),
        }
    }

    /// The witness's group has executed the write, and has got no new shard since. Its last one came at `arrival`.
    fn after_execution(&self, witness: Witness<'i, 'r, 'a>, arrival: Option<&Entry<'_>>) -> Option<Finding> {
        let (operation, index) = (self.write.operation, self.entry.index);
        let departure = self.departure(self.entry.group, arrival);
        if let Some(departure) =
            departure.filter(|transfer| !self.entry.is_committed_before(transfer.sent().number))
        {
            return self.after_departure(departure);
        }
        if let Some(finding) = self.in_group(witness, self.entry, departure) {
            return Some(finding);
        }
        if let Some(transfer) = witness.transfer {
            if !self.was_read_before(transfer.sent().number) {
                return self.after_departure(transfer);
            }
            let text =
                format!("group {} sent a shard without {operation}, which it had executed", self.entry.group);
            let owner = Owner::builder(&transfer.message, transfer.sender());
            return self.finding(&WHOLE_SHARD, text, owner, self.row_of(transfer));
        }
        // A read that skips the log may also have come before its server applied the write.
        let has_answered_it = operation.last_heard().is_some_and(|accepted| {
            let since = accepted.request.moment.number;
            accepted.server == witness.server
                && !self.requests.snapshots.has_restarted(witness.server, since, witness.at)
        });
        let server = self.requests.name(witness.server);
        let is_applied = has_answered_it || is_logged(self.read, self.answer);
        if is_applied && self.requests.snapshots.is_known(witness.server, witness.at) {
            let text = format!("{operation} was committed at {index}, and a later read on {server} lacks it");
            // If only other servers have answered it, this one may have skipped the command before executing it.
            let owner = match has_answered_it {
                true => Owner::executor(self.entry, operation),
                false => Owner::applier(self.entry, Vec::new()),
            };
            return self.finding(&FIRST_COPY, text, owner, None);
        }
        let text =
            format!("{operation} was committed at {index}, and {server} lacked it when it answered a read");
        self.finding(&FIRST_COPY, text, Owner::unknown(witness.server), None)
    }

    /// The witness's group has got the shard with the write.
    fn after_install(
        &self,
        witness: Witness<'i, 'r, 'a>,
        install: &Entry<'_>,
        transfer: &Transfer<'_, '_>,
    ) -> Option<Finding> {
        self.in_group(witness, install, self.departure(install.group, Some(install))).or_else(|| {
            let (group, operation) = (install.group, self.write.operation);
            let text = format!(
                "group {group} committed a shard with {operation} at {}, and did not keep it",
                install.index
            );
            self.finding(&WHOLE_SHARD, text, Owner::installer(install, transfer), self.row_of(transfer))
        })
    }

    /// The stages that can lose a write within a group, after the entry that has brought it there.
    fn in_group(
        &self,
        witness: Witness<'i, 'r, 'a>,
        entry: &Entry<'_>,
        departure: Option<&Transfer<'_, '_>>,
    ) -> Option<Finding> {
        let departure =
            departure.filter(|transfer| transfer.sent().number < witness.at && witness.transfer.is_none());
        if let Some(departure) = departure.filter(|transfer| self.is_kept(transfer.bytes) == Some(true)) {
            return self.read_without_shard("after the shard had left", self.row_of(departure));
        }
        let is_old = |(install, transfer): &(&Entry<'_>, &Transfer<'_, '_>)| {
            let is_between = install.order() > entry.order() && install.is_committed_before(witness.at);
            is_between && self.is_kept(transfer.bytes) == Some(false)
        };
        let Some((install, transfer)) = self.key.installs(entry.group).into_iter().find(is_old) else {
            return self.in_snapshot(witness.server, witness.at, entry);
        };
        let (group, operation) = (entry.group, self.write.operation);
        let text = format!(
            "group {group} committed an old copy of a shard again at {}, and then lacked {operation}",
            install.index
        );
        let method = transfer.message.message.method;
        let row = (
            install.committed?,
            format!(
                "group {group} commits the `{method}` of a shard that it had before, at {}",
                install.index
            ),
        );
        self.finding(&WHOLE_SHARD, text, Owner::installer(install, transfer), Some(row))
    }

    /// A server's state stems from a snapshot that covers the entry.
    fn in_snapshot(&self, server: usize, at: Number, entry: &Entry<'_>) -> Option<Finding> {
        let (requests, operation) = (self.requests, self.write.operation);
        let (load, snapshot) =
            requests.snapshots.behind(server, at).filter(|(_, snapshot)| snapshot.index >= entry.index)?;
        let row = Some(load.row(snapshot, requests));
        if self.is_kept(snapshot.bytes)? {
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
            let was_in_state = requests.groups.is_single() && self.was_read_before(snapshot.saved.number);
            self.finding(&WHOLE_SNAPSHOT, text, Owner::maker(snapshot).cause_if(was_in_state), row)
        })
    }

    /// The last shard that the witness's group has got lacks the write.
    fn before_transfer(
        &self,
        witness: Witness<'i, 'r, 'a>,
        install: &Entry<'_>,
        transfer: &'i Transfer<'r, 'a>,
    ) -> Option<Finding> {
        let (group, operation) = (install.group, self.write.operation);
        if let Some(departure) = self.departure(group, Some(install)).filter(|_| witness.transfer.is_none()) {
            if departure.sent().number < witness.at {
                return self.read_without_shard("after the shard had left", self.row_of(departure));
            }
        }
        let has_left_since = self
            .departure(group, Some(self.entry))
            .is_some_and(|left| left.sent().number < install.appended.number);
        if group == self.entry.group && !has_left_since {
            let (index, arrival) = (self.entry.index, install.index);
            let text = format!(
                "group {group} executed {operation} at {index}, before its shard arrived at {arrival}"
            );
            return self.finding(
                &OWN_SHARD,
                text,
                Owner::executor(self.entry, operation),
                self.row_of(transfer),
            );
        }
        let source = self.key.source_of_transfer(transfer)?;
        if self.is_kept(source.bytes)? {
            let text = format!("the controller got a shard with {operation}, and passed it on without");
            return self.finding(
                &WHOLE_SHARD,
                text,
                Owner::builder(&transfer.message, None),
                self.row_of(transfer),
            );
        }
        let (server, at) = (source.sender()?, source.sent().number);
        if self.requests.groups.id_of(server) != self.entry.group && at < operation.asked.number {
            // This copy of the shard is older than the write, and has never been at the write's group since.
            let row = self.row_of(transfer);
            return self
                .read_without_shard("from an old copy of the shard", row)
                .filter(|_| witness.transfer.is_none());
        }
        self.trace(Witness { server, at: at.min(witness.at - 1), transfer: Some(source) })
    }

    /// No shard with the key has reached the witness's group.
    fn without_key(&self, witness: Witness<'i, 'r, 'a>) -> Option<Finding> {
        let group = self.requests.groups.id_of(witness.server);
        if let Some(departure) = self.departure(group, None).filter(|_| witness.transfer.is_none()) {
            return self.read_without_shard("after the shard had left", self.row_of(departure));
        }
        let has_left_whole =
            self.key.transfers.iter().any(|transfer| self.is_kept(transfer.bytes) == Some(true));
        match self.key.last_mention(group, witness.at).filter(|_| !has_left_whole) {
            // The shard was empty when it moved, so its message does not show which group lacked it.
            Some(handover) => {
                let (home, operation) = (self.entry.group, self.write.operation);
                let text = format!(
                    "groups {home} and {group} both served a shard, and {operation} did not move with it"
                );
                let row = format!("the last call that names the shard: {}", handover.text(None));
                self.finding(&OWN_SHARD, text, Owner::unknown(witness.server), Some((handover.moment(), row)))
            }
            None if witness.transfer.is_none() => {
                self.read_without_shard("before the shard had arrived", None)
            }
            None => None,
        }
    }

    fn after_departure(&self, departure: &Transfer<'_, '_>) -> Option<Finding> {
        let (operation, Entry { group, index, .. }) = (self.write.operation, self.entry);
        // A group may set a shard aside long before it sends it. No message shows that moment.
        let answered = operation.last_heard().and_then(|accepted| accepted.reply);
        let text = match answered.is_some_and(|reply| departure.sent().number < reply.moment.number) {
            true => format!("group {group} executed {operation} at {index}, after its shard had left"),
            false => format!("group {group} executed {operation} at {index}, but its shard left without it"),
        };
        self.finding(&OWN_SHARD, text, Owner::executor(self.entry, operation), self.row_of(departure))
    }

    fn read_without_shard(&self, when: &str, row: Option<(Moment, String)>) -> Option<Finding> {
        let text =
            format!("{} answered {} {when}", self.requests.name(self.answer.server), self.read.operation);
        let owner = match self.read.entry_of(self.answer).filter(|_| is_logged(self.read, self.answer)) {
            Some(entry) => Owner::executor(entry, self.read.operation),
            None => Owner::handler(self.answer, self.requests),
        };
        self.finding(&OWN_SHARD, text, owner, row)
    }

    /// The first new copy of the shard that a group has sent after an entry.
    fn departure(&self, group: u64, after: Option<&Entry<'_>>) -> Option<&'i Transfer<'r, 'a>> {
        self.key.departures().find(|transfer| {
            transfer.sender().is_some_and(|server| self.requests.groups.id_of(server) == group)
                && after.is_none_or(|entry| entry.is_committed_before(transfer.sent().number))
        })
    }

    /// Whether a read has shown the write before this event.
    fn was_read_before(&self, event: Number) -> bool {
        let (Some(text), asked) = (self.write.operation.value, self.write.operation.asked.number) else {
            return false;
        };
        self.key.operations.iter().map(|followed| followed.operation).any(|read| {
            let is_between = read.returned.is_some_and(|returned| (asked..event).contains(&returned.number));
            is_between && read.result().is_some_and(|value| value.contains(text))
        })
    }

    fn row_of(&self, transfer: &Transfer<'_, '_>) -> Option<(Moment, String)> {
        let sender =
            transfer.sender().map_or("the controller".to_owned(), |server| self.requests.name(server));
        let with = if self.is_kept(transfer.bytes)? { "with" } else { "without" };
        Some((transfer.sent(), format!("{sender} sends the shard {with} this write")))
    }

    fn finding(
        &self,
        demand: &Demand,
        text: String,
        owner: Owner,
        row: Option<(Moment, String)>,
    ) -> Option<Finding> {
        let mut life = Life::of(self.write, self.requests);
        if self.inquiry.wrong_read?.write == self.position {
            life.add_read(self.read, self.requests);
        }
        let event =
            row.iter().map(|(moment, _)| moment.number).chain([self.entry.committed?.number]).max()?;
        if let Some((moment, text)) = row {
            let transfers = self.key.transfers.iter().filter(|transfer| transfer.has_event(moment.number));
            life.calls.extend(transfers.map(|transfer| transfer.exchange.call()));
            life.add(moment, text);
        }
        Some(demand.broken(event, text, owner, life))
    }
}
