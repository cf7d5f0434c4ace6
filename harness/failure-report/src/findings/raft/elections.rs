//! Finders for runs in which no server is elected, or no leader lasts.

use std::collections::BTreeSet;
use std::time::Duration;

use litemap::LiteMap;
use test_cluster::events::cluster_state::Role;
use test_cluster::events::{Content, EventKind, Transition};
use test_cluster::text::{count, seconds, servers};

use crate::facts::history::{Election, Moment};
use crate::facts::variable::{Variable, before_and_after};
use crate::findings::case::{Case, OFTEN};
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Link, Origin, WriteFault};

/// Elections that begin within this time of each other split the votes.
const TOGETHER: Duration = Duration::from_millis(5);

pub(crate) const ONE_BY_ONE: Finder = Finder {
    name: "elections::one_by_one",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Waiting,
    needs: Ingredients::FixedMembers,
    rank: Rank::WrongStep,
    find: one_by_one,
};

/// A candidate that asks the next server only after the previous one has replied or failed.
fn one_by_one(case: &Case<'_>) -> Option<Finding> {
    const LONG: Duration = Duration::from_millis(500);
    case.elections().filter(|_| !case.stalls).find_map(|election| {
        let (first, begun) = *election.asked.first()?;
        let (next, at) = election.asked.iter().find(|(_, at)| *at >= begun + LONG)?;
        let text = format!(
            "server {} asked server {first} for its vote in term {}, but server {next} only {} later",
            election.server,
            election.term,
            seconds(*at - begun)
        );
        let found =
            Finding::cause(text).with_note("rule of section 5.2: a candidate asks all servers in parallel");
        Some(found.shown_in(election.server, case.origin(Origin::Rpc, election.begun.number)))
    })
}

pub(crate) const RIVALS: Finder = Finder {
    name: "elections::rivals",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Waiting,
    needs: Ingredients::FixedMembers,
    rank: Rank::Repeated,
    find: rivals,
};

/// Candidates that start elections at the same moment, again and again.
fn rivals(case: &Case<'_>) -> Option<Finding> {
    let (mut who, mut terms) = (BTreeSet::new(), BTreeSet::new());
    for one in case.elections() {
        let is_rival = |other: &Election| {
            (other.term == one.term && other.server != one.server)
                && other.begun.at.abs_diff(one.begun.at) <= TOGETHER
        };
        if case.elections().any(is_rival) {
            who.insert(one.server);
            terms.insert(one.term);
        }
    }
    (terms.len() >= OFTEN).then(|| {
        let text = format!(
            "in {}, two of {} began to ask for votes within {} ms of each other",
            count(terms.len(), "term"),
            servers(&Vec::from_iter(who)),
            TOGETHER.as_millis()
        );
        Finding::cause(text).with_note("usual causes: election timeouts that are not random (section 5.2)")
    })
}

pub(crate) const IDLE: Finder = Finder {
    name: "elections::idle",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Waiting,
    needs: Ingredients::FixedMembers,
    rank: Rank::Missing,
    find: idle,
};

/// A server that has not heard from a leader for a long time and does not start an election.
fn idle(case: &Case<'_>) -> Option<Finding> {
    const LONG: Duration = Duration::from_secs(3);
    const HEARD: &str = "has received no AppendEntries, granted no vote and asked for none since TIME";
    const STOOD: &str =
        "asked for votes at TIME, and has since sent no request and received no AppendEntries";
    const LED: &str =
        "sent its last AppendEntries or snapshot at TIME, and has since received none and asked for no votes";
    const RULE: &str =
        "rule of section 5.2: a server that does not lead starts an election when its timeout expires";
    if !case.history.now.reads {
        return None;
    }
    // When each server last began to wait, and the text for a server that waits for ever. There is no text after a
    // custom message, such as a pre-vote, because we cannot know what the server waits for then.
    let mut since: LiteMap<usize, (Moment, Option<&str>)> = LiteMap::new();
    for event in &case.history.events {
        let seen = event.seen();
        let who = match (&event.what, seen.answer, seen.sent, seen.arrival) {
            (EventKind::Start { life, .. } | EventKind::Thaw { life }, ..) => {
                Some((life.server, Some(HEARD)))
            }
            // This arm comes first because replies are messages that are sent, too. A server that denies its vote
            // keeps waiting.
            (_, Some(answer), ..) => match answer.reply {
                Content::RequestVoteReply(reply) if reply.granted => Some((answer.from.server, Some(HEARD))),
                Content::Other => Some((answer.from.server, None)),
                _ => None,
            },
            (_, _, Some((from, _, request)), _) => match request {
                Content::RequestVote(_) => Some((from.server, Some(STOOD))),
                Content::AppendEntries(_) | Content::InstallSnapshot(_) => Some((from.server, Some(LED))),
                _ => Some((from.server, None)),
            },
            (_, _, _, Some(arrival)) if !matches!(arrival.request, Content::RequestVote(_)) => {
                Some((arrival.to.server, Some(HEARD)))
            }
            _ => None,
        };
        if let Some((server, what)) = who {
            since.insert(server, (Moment::of(event), what));
        }
    }
    since.iter().find_map(|(&server, &(began, what))| {
        let peer = case.history.now.servers.get(server)?;
        let waits = matches!(peer.is.role, Role::Follower | Role::Candidate) && !peer.frozen;
        let what = what.filter(|_| waits && case.at >= began.at + LONG)?.replace("TIME", &seconds(began.at));
        let text = format!("server {server} {what}");
        let found = Finding::stuck(Link::Elected, Some(server), text, Origin::Unknown);
        let found = match without_timer(server, case) {
            Some(position) => with_lost_timer(found, position, case),
            None => found,
        };
        Some(found.with_note(RULE))
    })
}

/// Points a finding to the step with this position, since which its server has no election timer.
fn with_lost_timer(found: Finding, position: usize, case: &Case<'_>) -> Finding {
    let Transition { from, to, .. } = &case.steps()[position];
    let variable = match from.values.election_due {
        Some(_) => Variable::Timer,
        None if to.values.role.is_some() => Variable::Role,
        None => Variable::Term,
    };
    Finding {
        text: format!("{}. `inspect` has shown no election timer since {}", found.text, seconds(to.at)),
        evidence: before_and_after(&from.values, to),
        origin: Origin::Write(position, variable, WriteFault::Nearby),
        event: to.event,
        ..found
    }
}

/// The step after which `inspect` shows no election timer any more, although the server does not lead.
fn without_timer(server: usize, case: &Case<'_>) -> Option<usize> {
    let steps = case.steps();
    let own = || (0..steps.len()).filter(|position| steps[*position].life.server == server);
    let has_timer = |position: &usize| steps[*position].to.values.election_due.is_some();
    let needs_none = |position: &usize| {
        let values = &steps[*position].to.values;
        let has_led = case
            .history
            .reigns
            .iter()
            .any(|reign| (reign.server, reign.term) == (server, values.current_term));
        values.role.map_or(has_led, |role| role == labnode::Role::Leader)
    };
    own().find(has_timer)?; // Otherwise `inspect` leaves the timer out.
    own().rev().take_while(|position| !has_timer(position) && !needs_none(position)).last()
}
