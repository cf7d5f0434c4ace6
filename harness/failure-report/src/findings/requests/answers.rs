//! Finders for a write that returned too early, or with a result that its clerk could not know.

use test_cluster::events::Outcome;
use test_cluster::text::count;
use test_cluster::wording::machine_name;

use super::demands::{AWAITS_RESULT, KNOWS_DOUBT, OWN_COMMAND, OWN_ID, PASSES_RESULT};
use super::owners::Owner;
use super::{Inquiry, earliest, safety};
use crate::facts::requests::Requests;
use crate::facts::requests::exchange::Exchange;
use crate::facts::requests::id::Id;
use crate::facts::requests::key::{Followed, Key};
use crate::facts::requests::life::RequestTrace;
use crate::facts::requests::messages::stated_outcome;
use crate::findings::finder::Finder;
use crate::findings::finding::Finding;

pub(crate) const UNCOMMITTED: Finder = safety("requests::uncommitted", |case| earliest(case, &uncommitted));

/// A write that returned as done, although no entry with it was committed.
fn uncommitted(Inquiry { key, .. }: &Inquiry<'_, '_>) -> Option<Finding> {
    let requests = key.requests;
    let early = key.operations.iter().filter(|write| is_early(write, key));
    let write = early.min_by_key(|write| write.operation.returned.map(|returned| returned.number))?;
    if !key.are_commands_readable() {
        return None;
    }
    if let Some(finding) = without_result(write, requests) {
        return Some(finding);
    }
    let accepted = write.operation.last_heard()?;
    if write.copies.is_empty() {
        // The handler may have taken it for a repetition, and rightly so.
        if let Some(finding) = shared_id(write, accepted, requests) {
            return Some(finding);
        }
    }
    answered_early(write, accepted, requests)
}

fn is_early(write: &Followed<'_, '_>, key: &Key<'_, '_>) -> bool {
    let (operation, logs) = (write.operation, &key.requests.logs);
    // A clerk need not send an append that changes nothing.
    let is_needed = operation.is_done() && !(operation.is_append() && operation.value == Some(""));
    let Some(returned) = operation.returned.filter(|_| is_needed) else { return false };
    // A clerk that asks several servers at once may have accepted any reply, so the last one that was sent counts.
    let heard = operation
        .attempts
        .iter()
        .filter(|attempt| attempt.heard.is_some_and(|heard| heard.number < returned.number));
    let end = heard.filter_map(|attempt| Some(attempt.reply?.moment.number)).max().unwrap_or(returned.number);
    if write.copies.iter().any(|copy| copy.entry.is_committed_before(end)) {
        return false;
    }
    // If several operations write the same text, its entry may have been counted for another one.
    let later =
        &logs.entries[logs.entries.partition_point(|entry| entry.appended.number < operation.asked.number)..];
    let mut meanwhile = later.iter().take_while(|entry| entry.appended.number < end);
    operation.attempts.iter().any(|attempt| logs.is_visible(attempt.server))
        && !meanwhile.any(|entry| entry.is_committed_before(end) && operation.is_in(entry.command))
}

/// A reply that a clerk took for its result, and that was sent before the operation's entry was committed.
pub(super) fn answered_early(
    followed: &Followed<'_, '_>,
    accepted: &Exchange<'_>,
    requests: &Requests<'_>,
) -> Option<Finding> {
    let reply = accepted.reply?.moment;
    let own = followed.entry_of(accepted).or(followed.copies.last().map(|copy| copy.entry));
    let is_replaced = |entry| {
        followed.rival(entry, &requests.logs).is_some_and(|rival| rival.is_committed_before(reply.number))
    };
    let although = match own {
        Some(entry) if is_replaced(entry) => {
            format!("although another command was committed at its index {}", entry.index)
        }
        Some(entry) => format!("before its entry {} was committed", entry.index),
        None => "although no entry with its key and value was committed meanwhile".to_owned(),
    };
    // The reply may be a refusal which the clerk has misread, so the sentence must be true of both mistakes.
    let (server, operation) = (requests.name(accepted.server), followed.operation);
    let text = format!(
        "{operation} took {} from {server} as its result, which was sent {although}",
        accepted.reply_text()
    );
    let mut life = RequestTrace::of(followed, requests);
    life.marks.push(reply.number);
    let owner = Owner::waiter(accepted, reply.number);
    Some(OWN_COMMAND.broken(reply.number, text, owner, life))
}

/// A clerk that returned although it had got no reply, or only one after which it had asked again before.
pub(super) fn without_result(followed: &Followed<'_, '_>, requests: &Requests<'_>) -> Option<Finding> {
    let operation = followed.operation;
    let returned = operation.returned?.number;
    let is_sent = |attempt: &&Exchange<'_>| !attempt.is_copy && attempt.request.moment.number < returned;
    let sent = operation.attempts.iter().filter(is_sent).map(|attempt| attempt.request.moment.number);
    let (attempts, last_sent) = (sent.clone().count(), sent.max());
    // A reply after which the clerk has sent a further request was not its result.
    let accepted =
        operation.last_heard().filter(|accepted| accepted.heard.map(|heard| heard.number) > last_sent);
    let after = |last: &str| format!("{operation} returned after {}, {last}", count(attempts, "attempt"));
    let text = match accepted {
        None if attempts == 0 => {
            format!("{operation} returned, although its clerk sent no request with its arguments")
        }
        None => after("although the last one got no reply"),
        Some(accepted) => {
            let mut earlier = operation.attempts.iter().filter(|other| operation.goes_on_after(other));
            earlier.find(|other| other.ends_as(accepted))?;
            after(&format!("although the last one got {}, as an earlier one did", accepted.reply?.text(None)))
        }
    };
    let mut life = RequestTrace::of(followed, requests);
    life.marks.push(returned);
    Some(AWAITS_RESULT.broken(returned, text, Owner::result(operation, returned), life))
}

/// A write whose request has the id of another operation, so that servers must take it for a repetition.
pub(super) fn shared_id<'a>(
    write: &Followed<'_, '_>,
    attempt: &Exchange<'a>,
    requests: &Requests<'a>,
) -> Option<Finding> {
    let id = Id::of(attempt, write.operation).filter(|id| id.can_identify() && requests.needs_ids())?;
    let other = requests.with_same_id(&id, write.operation)?;
    let text = format!("{} was sent with the same id as {other}", write.operation);
    let mut life = RequestTrace::of(write, requests);
    let its = other.last_heard().or(other.attempts.first())?;
    life.add(its.request.moment, format!("{} sends {}", machine_name(other.client), its.request_text(None)));
    let is_own = other.client == write.operation.client;
    let owner = if is_own { Owner::builder(&attempt.request, None) } else { Owner::constructor(attempt) };
    Some(OWN_ID.broken(attempt.request.moment.number, text, owner, life))
}

pub(crate) const DOUBT_IGNORED: Finder =
    safety("requests::doubt_ignored", |case| earliest(case, &doubt_ignored));

/// Whether a put has reported a conflict that the run disputes: the failure is about it, or a read has its value.
/// Any other conflict may be true, and its clerk may have known that from a table of results.
fn is_disputed(put: &Followed<'_, '_>, inquiry: &Inquiry<'_, '_>) -> bool {
    let (put, all) = (put.operation, || inquiry.key.operations.iter().map(|other| other.operation));
    let is_read = || {
        all().any(|read| read.result() == put.value)
            && all().filter(|other| other.value == put.value).count() == 1
    };
    put.outcome == Some(&Outcome::Conflict)
        && (inquiry.suspected().any(|other| std::ptr::eq(other.operation, put)) || is_read())
}

/// A put that reported a conflict, although it may have been with its own earlier attempt.
fn doubt_ignored(inquiry: &Inquiry<'_, '_>) -> Option<Finding> {
    let key = &inquiry.key;
    key.operations.iter().filter(|put| is_disputed(put, inquiry)).find_map(|put| {
        let (operation, requests) = (put.operation, key.requests);
        let (accepted, returned) = (operation.last_heard()?, operation.returned?.number);
        let is_earlier =
            |attempt: &&Exchange<'_>| attempt.request.moment.number < accepted.request.moment.number;
        let doubt = operation.attempts.iter().filter(is_earlier).find_map(|attempt| {
            let entry = put.entry_of(attempt).filter(|entry| entry.is_committed_before(returned));
            // The network's copy of a request may have brought the reply.
            let mut copies = operation.attempts.iter().filter(|copy| copy.call() == attempt.call());
            let heard = copies.rfind(|copy| copy.heard.is_some_and(|heard| heard.number < returned));
            match (heard, entry) {
                // The logs show that it was not executed. The clerk may have known that, from a table of results.
                (None, None) if requests.logs.is_visible(attempt.server) && key.are_commands_readable() => {
                    None
                }
                (None, None) => Some("got no reply".to_owned()),
                (None, Some(entry)) => {
                    Some(format!("got no reply, and was committed at index {}", entry.index))
                }
                // The clerk asked again, so the reply was no result. Only a group without the shard knows that
                // the entry had no effect, and only after the commit.
                (Some(copy), Some(entry))
                    if requests.groups.is_single()
                        || !entry.is_committed_before(copy.reply?.moment.number) =>
                {
                    Some(format!(
                        "got {}, and was committed at index {}",
                        copy.reply?.text(None),
                        entry.index
                    ))
                }
                (Some(_), _) => None,
            }
        })?;
        let text = format!("{operation} reported a wrong version, although an earlier attempt {doubt}");
        let mut life = RequestTrace::of(put, requests);
        life.marks.push(returned);
        Some(KNOWS_DOUBT.broken(returned, text, Owner::result(operation, returned), life))
    })
}

pub(crate) const RESULT_CHANGED: Finder = safety("requests::result_changed", |case| {
    earliest(case, &|inquiry| {
        inquiry.suspected().find_map(|followed| result_changed(followed, inquiry.key.requests))
    })
});

/// An operation that did not return the result which its server had given, or that had got none.
fn result_changed(followed: &Followed<'_, '_>, requests: &Requests<'_>) -> Option<Finding> {
    let operation = followed.operation;
    let (outcome, returned) = (operation.outcome?, operation.returned?.number);
    let last = operation.attempts.iter().max_by_key(|attempt| attempt.request.moment.number)?;
    if operation.last_query.is_some_and(|query| query.number > last.request.moment.number) {
        // The clerk may have found the result by another call.
        return None;
    }
    let Some(accepted) = operation.last_heard() else { return without_result(followed, requests) };
    let reply = accepted.reply.filter(|_| accepted.call() == last.call() && !requests.needs_ids())?;
    let is_repeated = operation.attempts.iter().any(|attempt| attempt.call() != last.call());
    match (stated_outcome(&reply)?, outcome) {
        (stated, _) if stated == *outcome => return None,
        (Outcome::Conflict, Outcome::Uncertain) if is_repeated => return None,
        (_, Outcome::Read(_)) => return None,
        _ => {}
    }
    let (result, which) = (requests.result_text(operation)?, if is_repeated { "last" } else { "only" });
    let text =
        format!("{operation} returned `{result}`, although its {which} attempt got {}", reply.text(None));
    let mut life = RequestTrace::of(followed, requests);
    life.marks.push(returned);
    Some(PASSES_RESULT.broken(returned, text, Owner::result(operation, returned), life))
}
