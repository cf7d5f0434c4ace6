//! Says how far an operation has got that does not return, and in a sharded store how far its shard has.

use test_cluster::text::seconds;

use super::owners::Owner;
use super::{Inquiry, safety};
use crate::facts::requests::exchange::Exchange;
use crate::facts::requests::key::{Followed, Key};
use crate::facts::requests::life::RequestTrace;
use crate::facts::requests::logs::Entry;
use crate::facts::requests::{Operation, Requests, server_of};
use crate::findings::case::{Case, OFTEN, PATIENCE, RECENT, SETTLED};
use crate::findings::finder::{Finder, Rank, When};
use crate::findings::finding::{Finding, Link, Origin};

pub(crate) const HANG: Finder =
    Finder { when: When::NoProgress, rank: Rank::Missing, ..safety("requests::hang", hang) };

fn hang(case: &Case<'_>) -> Option<Finding> {
    case.inquiries.iter().find_map(|inquiry| {
        let mut waiting = inquiry.suspected().filter(|followed| followed.operation.returned.is_none());
        waiting.find_map(|followed| statement(inquiry, followed))
    })
}

fn statement(inquiry: &Inquiry<'_, '_>, followed: &Followed<'_, '_>) -> Option<Finding> {
    let (operation, requests) = (followed.operation, inquiry.key.requests);
    let (link, text, owner) = match at_last_leader(operation, requests) {
        Some(attempt) => at_leader(inquiry, followed, attempt)?,
        None => astray(operation, requests).map(|(text, owner)| (Link::Asked, text, owner))?,
    };
    let (life, event) =
        (RequestTrace::of(followed, requests), operation.attempts.last()?.moment().number + 1);
    let finding = Finding::stuck(link, owner.server, text, owner.origin);
    Some(Finding { event, evidence: life.lines(), life: Some(life), ..finding })
}

/// The last attempt at a server that has led with a majority ever since, and has answered it or had the time to.
fn at_last_leader<'r, 'a>(operation: &'r Operation<'a>, requests: &Requests<'_>) -> Option<&'r Exchange<'a>> {
    let (end, logs) = (requests.end()?, &requests.logs);
    let is_idle = operation.attempts.last()?.request.moment.at + RECENT < end.at;
    let is_recent = |attempt: &&Exchange<'_>| is_idle || attempt.moment().at + RECENT > end.at;
    operation.attempts.iter().rev().take_while(is_recent).find(|attempt| {
        let (Some(arrived), Some((_, since))) = (attempt.arrived, logs.reign(attempt.server, end.number))
        else {
            return false;
        };
        let is_settled = attempt.reply.is_some() || arrived.at + SETTLED < end.at;
        since < arrived.number && is_settled && logs.is_confirmed(attempt.server, arrived.number, end.number)
    })
}

/// A clerk whose requests reach no leader with a majority.
fn astray(operation: &Operation<'_>, requests: &Requests<'_>) -> Option<(String, Owner)> {
    let (end, last, logs) = (requests.end()?, operation.attempts.last()?, &requests.logs);
    let (server, sent) = (requests.name(last.server), last.request.moment);
    if last.reply.is_none() && last.lost.is_none() && sent.at + PATIENCE < end.at {
        logs.term_led(last.server, end.number).filter(|_| logs.is_visible(last.server))?;
        let has_moved_on = operation.last_query.is_some_and(|query| query.number > sent.number);
        if has_moved_on || logs.is_confirmed(last.server, sent.number, end.number) {
            return None;
        }
        let since = seconds(sent.at);
        let text = format!(
            "{operation} has waited since {since} for {server}, which no majority has answered since"
        );
        return Some((text, Owner::caller(last, requests)));
    }
    let recent = || operation.attempts.iter().filter(|attempt| attempt.request.moment.at + RECENT > end.at);
    let members = requests.groups.members(requests.groups.id_of(last.server));
    let reigns = members.filter_map(|server| Some((logs.term_led(server, end.number)?, server)));
    let leader = reigns.max().map(|(_, server)| server);
    let is_missed = recent().count() >= OFTEN && recent().all(|attempt| Some(attempt.server) != leader);
    let leader = leader.filter(|_| is_missed && !requests.groups.is_single())?;
    let text = format!(
        "{operation} last went to {server}. None of its last {} requests went to server {leader}, which acts as that \
         group's leader",
        recent().count()
    );
    Some((text, Owner::caller(last, requests)))
}

/// The stage that an attempt has reached at a leader.
fn at_leader(
    inquiry: &Inquiry<'_, '_>,
    followed: &Followed<'_, '_>,
    attempt: &Exchange<'_>,
) -> Option<(Link, String, Owner)> {
    let (operation, key, requests) = (followed.operation, &inquiry.key, inquiry.key.requests);
    let entry = followed.entry_of(attempt);
    let sent = |index, who| format!(", sent it as entry {index}, which {who} majority acknowledged");
    let (link, logged) = match entry.map(|entry| (entry.index, entry.committed)) {
        Some((index, Some(_))) => (Link::Answered, sent(index, "a")),
        Some((index, None)) => (Link::Committed, sent(index, "no")),
        // The command of a read need not have its key.
        None if operation.is_read() || !key.are_commands_readable() => (Link::Answered, String::new()),
        None => (Link::Appended, ", sent no new entry with it".to_owned()),
    };
    let answer =
        attempt.reply.map_or("has not answered".to_owned(), |reply| format!("answered {}", reply.text(None)));
    let fate =
        if attempt.reply.is_some() && attempt.heard.is_none() { ", which the clerk did not get" } else { "" };
    let (server, at) = (requests.name(attempt.server), seconds(attempt.moment().at));
    let mut text =
        format!("{server}, acting as the leader, got {operation} at {at}{logged}, and {answer}{fate}");
    let (last, method) = (operation.attempts.last()?, attempt.request.message.method);
    if attempt.reply.is_none() {
        return Some((link, text, Owner::new(Some(attempt.server), Origin::Thread(method.to_owned()))));
    }
    if requests.groups.is_single() {
        return Some((Link::Answered, text, Owner::handler(attempt, requests)));
    }
    if operation.last_query.is_none_or(|query| query.at + RECENT < last.request.moment.at) {
        let since = seconds(operation.last_query.unwrap_or(operation.asked).at);
        text += &format!(
            ".\nSince {since}, the clerk has made no other call, such as a query for a configuration"
        );
        return Some((Link::Asked, text, Owner::caller(last, requests)));
    }
    // A group rightly refuses a shard that it lacks, so its handler is not the place.
    text.extend(hand_over(key, attempt.server).map(|step| format!(".\n{step}")));
    Some((Link::Answered, text, Owner::unknown(attempt.server)))
}

/// The last step of a key's shard towards a leader that does not serve it.
fn hand_over(key: &Key<'_, '_>, leader: usize) -> Option<String> {
    let (requests, end) = (key.requests, key.requests.end()?);
    let announced = requests.announced(leader);
    let is_stuck = |entry: &&Entry<'_>| entry.appended.at + PATIENCE < end.at && announced < entry.index;
    if let Some(Entry { index, term, .. }) = requests.logs.log_of(leader, end.number).next().filter(is_stuck)
    {
        return Some(format!(
            "It sends leader_commit {announced}, but has sent or accepted entry {index} of term {term}"
        ));
    }
    // A caller tries the servers in turn, and the answer of their leader says most.
    let is_at_leader = |call: &&Exchange<'_>| {
        call.reply.is_some() && requests.logs.term_led(call.server, call.moment().number).is_some()
    };
    let call = key.calls(end.number).find(is_at_leader)?;
    let caller = server_of(call.request.message.from).map_or(call.caller(), |server| requests.name(server));
    let (callee, at, text) =
        (requests.name(call.server), seconds(call.moment().at), call.text(Some(key.name)));
    Some(format!("At {at}, {caller} called {callee}: {text}"))
}
