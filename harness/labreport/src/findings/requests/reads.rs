//! Finds a wrong read whose server had no right to answer it, or whose clerk had no answer.

use super::answers::{answered_early, without_result};
use super::demands::{AWAITS_RESULT, CONFIRMED_READ};
use super::owners::Owner;
use super::{Inquiry, earliest, safety};
use crate::facts::requests::exchange::Exchange;
use crate::facts::requests::key::Followed;
use crate::facts::requests::life::Life;
use crate::facts::requests::values::Flaw;
use crate::facts::requests::{Requests, bytes};
use crate::findings::finder::Finder;
use crate::findings::finding::Finding;

pub(crate) const UNCONFIRMED_READ: Finder =
    safety("requests::unconfirmed_read", |case| earliest(case, &unconfirmed_read));

/// Returns `None` if the read has passed all its stages, and so shows the true state of its server.
pub(super) fn unconfirmed_read(inquiry: &Inquiry<'_, '_>) -> Option<Finding> {
    let ((read, write), requests) = (inquiry.flawed(Flaw::Missing)?, inquiry.key.requests);
    if let Some(finding) = without_result(read, requests) {
        return Some(finding);
    }
    let (operation, accepted) = (read.operation, read.operation.last_heard()?);
    let (reply, returned, value) = (accepted.reply?, operation.returned?, operation.result()?);
    let mut life = Life::of(read, requests);
    if let Some(done) = write.operation.returned {
        life.add(done, format!("{} returns, and the read lacks it", write.operation));
    }
    if !value.is_empty() && bytes::rfind(reply.bytes()?, value.as_bytes()).is_none() {
        let text = format!("{operation} returned a value that is not in the reply");
        return Some(AWAITS_RESULT.broken(
            returned.number,
            text,
            Owner::result(operation, returned.number),
            life,
        ));
    }
    if !requests.logs.is_visible(accepted.server) || is_logged(read, accepted) {
        return None;
    }
    let lack = unconfirmed(accepted, requests)?;
    if read.entry_of(accepted).is_some() {
        return answered_early(read, accepted, requests);
    }
    life.marks.push(reply.moment.number);
    let text = format!(
        "{} answered {operation} without an entry in its log, {lack}",
        requests.name(accepted.server)
    );
    // A handler that has waited may have got a wrong confirmation from Raft, which no event shows.
    let has_waited = reply.moment.number > accepted.arrived?.number + 1;
    Some(CONFIRMED_READ.broken(
        reply.moment.number,
        text,
        Owner::handler(accepted, requests).cause_if(!has_waited),
        life,
    ))
}

/// Whether a read's own entry was committed before this reply.
pub(super) fn is_logged(read: &Followed<'_, '_>, accepted: &Exchange<'_>) -> bool {
    accepted.reply.is_some_and(|reply| {
        read.copies.iter().any(|copy| copy.entry.is_committed_before(reply.moment.number))
    })
}

/// Why a server could not know that its state was the latest (section 8), as the end of a sentence.
fn unconfirmed(attempt: &Exchange<'_>, requests: &Requests<'_>) -> Option<String> {
    let (logs, server) = (&requests.logs, attempt.server);
    let (arrived, answered) = (attempt.arrived?.number, attempt.reply?.moment.number);
    let Some(term) = logs.term_led(server, arrived) else {
        return Some("although it did not lead".to_owned());
    };
    if logs.term_led(server, answered) != Some(term) {
        return Some(format!("after it had lost the lead of term {term}"));
    }
    if !logs.is_confirmed(server, arrived, answered) {
        return Some(format!("before a majority had confirmed that it still led term {term}"));
    }
    let has_committed =
        logs.log_of(server, answered).any(|entry| entry.term == term && entry.is_committed_before(answered));
    (!has_committed).then(|| format!("before it had committed an entry of its term {term}"))
}
