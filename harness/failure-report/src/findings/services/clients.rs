//! Finders for a client that gets no answer although the servers have a leader.

use test_cluster::events::cluster_state::Role;
use test_cluster::text::{count, seconds, servers};
use test_cluster::wording::machine_name;

use crate::facts::history::{Operation, Request};
use crate::findings::case::{Case, OFTEN, SETTLED};
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Link, Origin};
use crate::sort;

/// The operation that has waited longest, with the latest leader and its term.
fn longest<'a>(case: &Case<'a>) -> Option<(&'a Operation<'a>, usize, u64)> {
    // Several groups have several leaders, and we do not know which one the client needs.
    if case.history.is_sharded() || !case.history.now.reads {
        return None;
    }
    // A client has only one operation at a time.
    let mut last: Vec<&Operation<'_>> = Vec::new();
    for operation in case.history.operations.iter().filter(|it| it.returned.is_none()) {
        last.retain(|it| it.client != operation.client);
        last.push(operation);
    }
    let servers = case.history.now.servers.iter().enumerate();
    let leaders = servers.filter(|(_, peer)| peer.is.role == Role::Leader);
    let (leader, peer) = leaders.max_by_key(|(_, peer)| peer.is.term)?;
    Some((last.into_iter().min_by_key(|it| it.asked.at)?, leader, peer.is.term))
}

pub(crate) const MISSES_LEADER: Finder = Finder {
    name: "clients::misses_leader",
    seeks: Seeks::Cause,
    layer: Layer::Service,
    when: When::Waiting,
    needs: Ingredients::FixedMembers,
    rank: Rank::Missing,
    find: misses_leader,
};

/// A client that asks every server except the leader, or does not wait for the leader's answers.
fn misses_leader(case: &Case<'_>) -> Option<Finding> {
    let (Operation { client, requests, asked, .. }, leader, term) = longest(case)?;
    let client = machine_name(client);
    let call_site = case.origin(Origin::Rpc, requests.last()?.sent.number);
    let whom = sort::distinct(requests.iter().map(|request| request.server));
    if requests.len() >= OFTEN && !whom.contains(&leader) {
        let is_silent = requests.iter().all(|request| request.heard.is_none());
        let silence = if is_silent { ". It has got no reply" } else { "" };
        let text = format!(
            "{client} has asked {} {} since {}, but never server {leader}, which acts as the leader of term \
             {term}{silence}",
            servers(&whom),
            count(requests.len(), "time"),
            seconds(asked.at)
        );
        return Some(Finding::stuck(Link::Asked, None, text, call_site));
    }
    // Whether the answer came after the client had turned to another server.
    let is_late = |pair: &&[Request]| {
        pair[0].server == leader && pair[0].answered.is_some_and(|answered| answered.at > pair[1].sent.at)
    };
    let late: Vec<_> = requests.windows(2).filter(is_late).collect();
    let answered = requests.iter().filter(|it| it.server == leader && it.answered.is_some()).count();
    let waited = late.iter().map(|pair| pair[1].sent.at - pair[0].sent.at).max()?;
    // A lossy network makes a few answers late.
    (late.len() >= OFTEN && 2 * late.len() > answered).then(|| {
        let text = format!(
            "server {leader}, acting as the leader of term {term}, has answered {client} {} too late: the \
             clerk had sent its next request after at most {}",
            count(late.len(), "time"),
            seconds(waited)
        );
        Finding::stuck(Link::Asked, None, text, call_site)
    })
}

pub(crate) const NO_RESULT: Finder = Finder {
    name: "clients::no_result",
    seeks: Seeks::Cause,
    layer: Layer::Service,
    when: When::Waiting,
    needs: Ingredients::FixedMembers,
    rank: Rank::Missing,
    find: no_result,
};

/// A leader that has had a request for a long time, and gives no result. The finding says what its log did.
fn no_result(case: &Case<'_>) -> Option<Finding> {
    let (operation, leader, term) = longest(case)?;
    let mut arrivals = operation.arrivals();
    arrivals.retain(|(request, _)| request.server == leader);
    let since = arrivals.first()?.1.at;
    let did = match arrivals.iter().filter(|(request, _)| request.answered.is_some()).count() {
        0 if since + SETTLED < case.at => format!("has not answered {operation} since {}", seconds(since)),
        times @ OFTEN.. => {
            format!(
                "has answered {operation} {} since {}, but the operation has not returned",
                count(times, "time"),
                seconds(since)
            )
        }
        _ => return None,
    };
    let now = case.history.now.servers.get(leader)?;
    let before = case.state_at(since).servers.get(leader).map_or(0, |peer| peer.log.last());
    let last = now.log.from(now.log.last()).next().map_or(0, |(_, cell)| cell.term);
    let text = format!(
        "server {leader}, acting as the leader of term {term}, {did}. By its messages, its log ended with \
         entry {before} then, now ends with entry {} of term {last}, and is committed up to index {}.",
        now.log.last(),
        now.is.commit
    );
    Some(match arrivals.iter().rfind(|(request, _)| request.answered.is_some()) {
        Some((_, arrived)) => {
            Finding::stuck(Link::Answered, Some(leader), text, case.origin(Origin::Handler, arrived.number))
        }
        None => Finding::cause(text),
    })
}
