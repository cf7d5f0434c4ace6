//! The lines that explain the logs of a service: the operation or the shard in each entry, and the reach of each
//! snapshot. Only a run with a transcript has them.

use test_cluster::events::{Events, Number, SavedSnapshot};
use test_cluster::run::Failure;

use super::writer::Writer;
use crate::facts::requests::key::{Key, Transfer};
use crate::facts::requests::logs::{Entry, Logs};
use crate::facts::requests::{Requests, bytes};
use crate::findings::suspected_operations;

/// A run with more operations has only the key of its failure followed, because each key takes a pass over all entries.
const OPERATIONS_MAX: usize = 200;
/// How many of the last snapshots are written.
const SNAPSHOTS_MAX: usize = 500;

enum Content {
    /// The operation that began with this event.
    Operation(Number),
    /// A shard, and the server that sent this copy of it, if that is known.
    Shard(usize, Option<usize>),
    /// None of the clerks' keys.
    Own,
}

pub(super) fn write(writer: &mut Writer<'_>, events: &Events, failure: Option<&Failure>) {
    let Some((requests, transcript)) = Requests::of(events).zip(events.transcript()) else { return };
    for (entry, content) in contents(&requests, events, failure) {
        let object = writer.object("entry").plain("server", entry.leader);
        let object = object.plain("index", entry.index).plain("term", entry.term);
        let object = entry.committed.iter().fold(object, |object, at| object.plain("committed", at.number));
        match content {
            Content::Operation(id) => object.plain("op", id),
            Content::Shard(shard, None) => object.plain("shard", shard),
            Content::Shard(shard, Some(sender)) => object.plain("shard", shard).plain("sender", sender),
            Content::Own => object.plain("own", true),
        }
        .end();
    }
    let saves = transcript.snapshots();
    for save in &saves[saves.len().saturating_sub(SNAPSHOTS_MAX)..] {
        let Some(index) = last_covered(save, &requests.logs) else { continue };
        let object = writer.object("snapshot").plain("server", save.server);
        object.plain("event", save.before).plain("index", index).end();
    }
}

fn contents<'r, 'a>(
    requests: &'r Requests<'a>,
    events: &Events,
    failure: Option<&Failure>,
) -> Vec<(&'r Entry<'a>, Content)> {
    let is_short = requests.operations.len() <= OPERATIONS_MAX;
    let names = if is_short {
        Vec::from_iter(requests.keys())
    } else {
        let suspected = failure.map(|failure| suspected_operations(failure, events)).unwrap_or_default();
        Vec::from_iter(suspected.last().and_then(|asked| Some(requests.operation(*asked)?.key)))
    };
    let keys = Vec::from_iter(names.iter().map(|name| Key::of(name, requests)));
    let mut all = Vec::from_iter(keys.iter().flat_map(with_key));
    // If no finished write shows in a log, the commands may have an encoding that hides their keys.
    let is_readable = keys.iter().any(Key::are_commands_readable)
        || !requests.operations.iter().any(|operation| operation.is_done());
    if is_short && is_readable {
        let is_own = |entry: &&Entry<'_>| !names.iter().any(|name| bytes::has_text(entry.command, name));
        all.extend(requests.logs.entries.iter().filter(is_own).map(|entry| (entry, Content::Own)));
    }
    all
}

/// The entries with an operation on this key, and those with its shard.
fn with_key<'r, 'a>(key: &Key<'r, 'a>) -> Vec<(&'r Entry<'a>, Content)> {
    let mut entries = Vec::new();
    for followed in &key.operations {
        let id = followed.operation.asked.number;
        entries.extend(followed.copies.iter().map(|copy| (copy.entry, Content::Operation(id))));
    }
    let Some(partitioning) = key.requests.partitioning else { return entries };
    let shard = (partitioning.of_key)(key.name);
    for transfer in key.transfers.iter().filter(|transfer| !transfer.installs.is_empty()) {
        // A controller passes on the last copy that it has received.
        let is_its_input = |other: &&Transfer<'_, '_>| {
            let has_arrived = other.arrived.is_some_and(|arrived| arrived.number < transfer.sent().number);
            has_arrived && other.receiver().is_none() && other.exchange.caller() == transfer.exchange.caller()
        };
        let sender = transfer.sender().or_else(|| key.transfers.iter().rfind(is_its_input)?.sender());
        entries.extend(transfer.installs.iter().map(|entry| (*entry, Content::Shard(shard, sender))));
    }
    entries
}

/// The index of the last committed entry that is no longer in the Raft state which was saved with a snapshot.
fn last_covered(save: &SavedSnapshot, logs: &Logs<'_>) -> Option<u64> {
    let (mut rest, log) = (&save.state[..], logs.log_of(save.server, save.before.saturating_sub(1)));
    // An empty command cannot be searched for.
    for entry in log.filter(|entry| !entry.command.is_empty()) {
        match bytes::rfind(rest, entry.command) {
            Some(start) => rest = &rest[..start],
            None if entry.is_committed_before(save.before) => return Some(entry.index),
            None => {}
        }
    }
    None
}
