//! [`Key`]: all that concerns one key: its operations, their entries in the logs, and the messages that moved it
//! between groups.

use test_cluster::events::Number;

use super::exchange::{Exchange, Sent};
use super::logs::{Entry, Logs};
use super::topic::names_part;
use super::{CONTROLLER, Operation, Requests, bytes, server_of};
use crate::facts::history::Moment;
use crate::sort;

/// How many of a leader's last messages may be the source of an entry. It bounds the work for a busy key.
const SOURCES: usize = 256;
/// How many bytes a command may have beyond those of its request, such as an id that the server adds.
const ADDED_MAX: usize = 64;
/// How many bytes after the key must be the same in a command and in the message that brought its shard.
const COMPARED: usize = 16;

/// No lab has more shards.
const SHARDS_MAX: usize = 12;

pub(crate) struct Key<'r, 'a> {
    pub(crate) requests: &'r Requests<'a>,
    pub(crate) name: &'a str,
    /// In the order in which they were called.
    pub(crate) operations: Vec<Followed<'r, 'a>>,
    /// In the order in which they were sent.
    pub(crate) transfers: Vec<Transfer<'r, 'a>>,
}

/// An operation with its entries.
pub(crate) struct Followed<'r, 'a> {
    pub(crate) operation: &'r Operation<'a>,
    /// In the order in which they were appended.
    pub(crate) copies: Vec<LogCopy<'r, 'a>>,
}

/// An entry with an operation's command, and the attempt that led to it.
#[derive(Clone)]
pub(crate) struct LogCopy<'r, 'a> {
    pub(crate) entry: &'r Entry<'a>,
    pub(crate) attempt: &'r Exchange<'a>,
}

/// A message with the key that no clerk has sent or asked for. It moves the key's shard.
pub(crate) struct Transfer<'r, 'a> {
    pub(crate) exchange: &'r Exchange<'a>,
    pub(crate) message: Sent<'a>,
    pub(crate) bytes: &'a [u8],
    pub(crate) arrived: Option<Moment>,
    /// The committed entries that its receiver has made of it.
    pub(crate) installs: Vec<&'r Entry<'a>>,
}

/// A message that has reached a server, and may have become an entry there.
struct Arrival {
    server: usize,
    number: Number,
    source: Source,
    has_entry: bool,
}

#[derive(Clone, Copy)]
enum Source {
    /// The positions of an operation and of its attempt.
    Attempt(usize, usize),
    Transfer(usize),
}

impl<'r, 'a> Key<'r, 'a> {
    pub(crate) fn of(name: &'a str, requests: &'r Requests<'a>) -> Key<'r, 'a> {
        let own = requests.operations.iter().filter(|operation| operation.key == name);
        let operations = own.map(|operation| Followed { operation, copies: Vec::new() }).collect();
        let mut key = Key { requests, name, operations, transfers: transfers(name, requests) };
        let mut arrivals = key.arrivals();
        for entry in requests.logs.entries.iter().filter(|entry| bytes::has_text(entry.command, name)) {
            let earlier = arrivals.partition_point(|arrival| arrival.number < entry.appended.number);
            let Some(arrival) = key.source_of(entry, &mut arrivals[..earlier]) else { continue };
            arrival.has_entry = true;
            match arrival.source {
                Source::Attempt(operation, attempt) => {
                    let followed = &mut key.operations[operation];
                    followed.copies.push(LogCopy { entry, attempt: &followed.operation.attempts[attempt] });
                }
                Source::Transfer(transfer) => {
                    key.transfers[transfer].installs.extend(entry.committed.map(|_| entry))
                }
            }
        }
        key
    }

    fn arrivals(&self) -> Vec<Arrival> {
        let mut arrivals = Vec::new();
        let mut add = |server: Option<usize>, arrived: Option<Moment>, source| {
            if let Some((server, arrived)) = server.zip(arrived) {
                arrivals.push(Arrival { server, number: arrived.number, source, has_entry: false });
            }
        };
        for (operation, followed) in self.operations.iter().enumerate() {
            for (position, attempt) in followed.operation.attempts.iter().enumerate() {
                add(Some(attempt.server), attempt.arrived, Source::Attempt(operation, position));
            }
        }
        for (position, transfer) in self.transfers.iter().enumerate() {
            add(transfer.receiver(), transfer.arrived, Source::Transfer(position));
        }
        sort::by_key(&mut arrivals, |arrival| arrival.number);
        arrivals
    }

    /// The message that has led to an entry: the last one at its leader that fits the command. A shared value is
    /// better evidence than a shared key alone. Then a message without an entry comes before one that has an entry.
    fn source_of<'s>(&self, entry: &Entry<'_>, arrivals: &'s mut [Arrival]) -> Option<&'s mut Arrival> {
        let mut best: Option<((bool, bool), &mut Arrival)> = None;
        let at_leader = arrivals.iter_mut().rev().filter(|arrival| arrival.server == entry.leader);
        for arrival in at_leader.take(SOURCES).filter(|arrival| self.is_in_term(arrival, entry)) {
            let Some(shares_value) = self.fits(entry.command, arrival.source) else { continue };
            let rank = (shares_value, !arrival.has_entry);
            if rank == (true, true) {
                return Some(arrival);
            }
            if best.as_ref().is_none_or(|(best, _)| rank > *best) {
                best = Some((rank, arrival));
            }
        }
        best.map(|(_, arrival)| arrival)
    }

    /// Whether a message can have become an entry of this term. A reign shows only with its first AppendEntries, so a
    /// message at a server that led no term counts too, unless it was answered before the entry was sent.
    fn is_in_term(&self, arrival: &Arrival, entry: &Entry<'_>) -> bool {
        if let Some(term) = self.requests.logs.term_led(arrival.server, arrival.number) {
            return term == entry.term;
        }
        let Source::Attempt(operation, attempt) = arrival.source else { return true };
        let reply = self.operations[operation].operation.attempts[attempt].reply;
        reply.is_none_or(|reply| reply.moment.number > entry.appended.number)
    }

    /// Returns `None` if a command cannot stem from this message, and otherwise whether they share a value.
    fn fits(&self, command: &[u8], source: Source) -> Option<bool> {
        match source {
            Source::Attempt(operation, attempt) => {
                let operation = self.operations[operation].operation;
                let is_small = command.len() <= operation.attempts[attempt].request.message.bytes + ADDED_MAX;
                (is_small && operation.is_in(command))
                    .then(|| operation.value.is_some_and(|value| !value.is_empty()))
            }
            Source::Transfer(transfer) => {
                let is_in_command = |sent: &[u8]| {
                    let value = bytes::values_of(self.transfers[transfer].bytes, self.name).pop();
                    let compared =
                        value.map_or(COMPARED, |value| size_of::<u64>() + value.len()).min(sent.len());
                    bytes::after_text(command, self.name).any(|rest| rest.starts_with(&sent[..compared]))
                };
                bytes::after_text(self.transfers[transfer].bytes, self.name)
                    .any(is_in_command)
                    .then_some(true)
            }
        }
    }

    /// The committed entries with the key's shard in the log of a group, in their order.
    pub(crate) fn installs(&self, group: u64) -> Vec<(&'r Entry<'a>, &Transfer<'r, 'a>)> {
        let all = self
            .transfers
            .iter()
            .flat_map(|transfer| transfer.installs.iter().map(move |entry| (*entry, transfer)));
        let mut installs = Vec::from_iter(all.filter(|(entry, _)| entry.group == group));
        sort::by_key(&mut installs, |(entry, _)| entry.index);
        installs
    }

    /// The entries with the key's shard that any group has committed before this event, in that order.
    pub(crate) fn installs_before(&self, event: Number) -> Vec<(&'r Entry<'a>, &Transfer<'r, 'a>)> {
        let mut installs = Vec::from_iter(self.requests.groups.iter().flat_map(|(id, _)| self.installs(id)));
        installs.retain(|(entry, _)| entry.is_committed_before(event));
        sort::by_key(&mut installs, |(entry, _)| entry.order());
        installs
    }

    /// The calls before this event that name the key's shard, or no single one. The latest comes first.
    pub(crate) fn calls(&self, until: Number) -> impl Iterator<Item = &'r Exchange<'a>> {
        let (requests, name) = (self.requests, self.name);
        let names_shard = move |call: &&Exchange<'_>| {
            let (text, partitioning) = (call.request.whole().unwrap_or_default(), requests.partitioning);
            // A call that moves several shards has their numbers in a list or a table.
            partitioning.is_some_and(|parts| {
                names_part(&text, parts.noun, (parts.of_key)(name))
                    || !(0..SHARDS_MAX).any(|other| names_part(&text, parts.noun, other))
            })
        };
        let arrived = requests
            .internal
            .iter()
            .rev()
            .filter(move |call| call.arrived.is_some_and(|arrived| arrived.number < until));
        arrived.filter(|call| requests.groups.id_of(call.server) != CONTROLLER).filter(names_shard)
    }

    /// The message in which a group first sent this copy of the shard. A controller passes on the last one that it got.
    pub(crate) fn source_of_transfer<'k>(
        &'k self,
        transfer: &'k Transfer<'r, 'a>,
    ) -> Option<&'k Transfer<'r, 'a>> {
        let first = |bytes| self.transfers.iter().find(|other| other.bytes == bytes);
        let transfer = first(transfer.bytes)?;
        if transfer.sender().is_some() {
            return Some(transfer);
        }
        let is_its_input = |other: &&Transfer<'_, '_>| {
            let has_arrived = other.arrived.is_some_and(|arrived| arrived.number < transfer.sent().number);
            other.receiver().is_none() && has_arrived && other.exchange.caller() == transfer.exchange.caller()
        };
        self.transfers.iter().rfind(is_its_input)
    }

    /// Whether some request has been recognised in a log. If none has, the commands may have another encoding.
    pub(crate) fn are_commands_readable(&self) -> bool {
        const TRIED: usize = 200;
        let Requests { operations, logs, .. } = self.requests;
        let writes = || operations.iter().filter(|operation| !operation.is_read()).take(TRIED);
        self.operations.iter().any(|followed| !followed.copies.is_empty())
            || logs.entries.iter().take(TRIED).any(|entry| writes().any(|write| write.is_in(entry.command)))
    }
}

fn transfers<'r, 'a>(key: &str, requests: &'r Requests<'a>) -> Vec<Transfer<'r, 'a>> {
    let mut transfers = Vec::new();
    // Calls with the controller's own store or group move no shard, whatever their bytes are.
    let is_with_group = |exchange: &&Exchange<'_>| requests.logs.is_visible(exchange.server);
    for exchange in requests.internal.iter().filter(is_with_group).filter(|_| requests.partitioning.is_some())
    {
        let messages =
            [(Some(&exchange.request), exchange.arrived), (exchange.reply.as_ref(), exchange.heard)];
        for (message, arrived) in messages {
            let Some((message, bytes)) = message.and_then(|message| Some((*message, message.bytes()?)))
            else {
                continue;
            };
            if !bytes::values_of(bytes, key).is_empty() {
                transfers.push(Transfer { exchange, message, bytes, arrived, installs: Vec::new() });
            }
        }
    }
    sort::by_key(&mut transfers, |transfer| transfer.message.moment.number);
    transfers
}

impl<'r, 'a> Followed<'r, 'a> {
    /// The copies that were committed, in that order.
    pub(crate) fn committed(&self) -> Vec<&LogCopy<'r, 'a>> {
        let mut committed = Vec::from_iter(self.copies.iter().filter(|copy| copy.entry.committed.is_some()));
        sort::by_key(&mut committed, |copy| copy.entry.order());
        committed
    }

    /// The entry of another command that was committed in place of this one. The clerk's retry may get the same index
    /// from a new leader, and is no other command.
    pub(crate) fn rival<'l>(&self, entry: &Entry<'_>, logs: &'l Logs<'_>) -> Option<&'l Entry<'l>> {
        logs.replacement(entry)
            .filter(|rival| self.copies.iter().all(|copy| !std::ptr::eq(copy.entry, *rival)))
    }

    /// The entry that an attempt has led to.
    pub(crate) fn entry_of(&self, attempt: &Exchange<'_>) -> Option<&'r Entry<'a>> {
        self.copies.iter().find(|copy| std::ptr::eq(copy.attempt, attempt)).map(|copy| copy.entry)
    }
}

impl Transfer<'_, '_> {
    /// `None` for a controller, which passes shards on.
    pub(crate) fn sender(&self) -> Option<usize> {
        server_of(self.message.message.from)
    }

    pub(crate) fn receiver(&self) -> Option<usize> {
        server_of(self.message.message.to)
    }

    pub(crate) fn sent(&self) -> Moment {
        self.message.moment
    }
}
