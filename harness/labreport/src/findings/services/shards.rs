//! Finders for stores in which several Raft groups share the shards. These finders see no content of messages.

use labcluster::events::EventKind;
use labcluster::oracles::rules;
use labcluster::text::{count, seconds};

use crate::facts::history::Call;
use crate::findings::case::{Case, OFTEN, RECENT};
use crate::findings::finder::{Finder, Layer, Needs, Rank, Seeks, When};
use crate::findings::finding::Finding;
use crate::sort;

pub(crate) const NO_LEADER: Finder = Finder {
    name: "shards::no_leader",
    seeks: Seeks::Cause,
    layer: Layer::Service,
    when: When::Rule(&rules::SHARDS_SERVED),
    needs: Needs::Events,
    rank: Rank::Repeated,
    find: no_leader,
};

/// A group whose servers keep asking each other for votes, and in which none has led recently.
fn no_leader(case: &Case<'_>) -> Option<Finding> {
    let are_peers = |one, other| case.history.are_peers(one, other);
    let led =
        sort::distinct(case.calls().filter(|call| call.method == "append_entries").map(|call| call.from));
    let is_vain = |call: &&Call<'_>| {
        call.method == "request_vote"
            && call.arrived.is_some()
            && !led.iter().any(|it| are_peers(*it, call.from))
    };
    let last = case.calls().rfind(is_vain)?;
    let times =
        case.calls().filter(is_vain).filter(|call| (call.from, call.to) == (last.from, last.to)).count();
    (times >= OFTEN).then(|| {
        Finding::cause(format!(
            "server {} has asked server {} for its vote {} since {}, and no server of their group has led \
             since then. Run the tests of lab 2A.",
            last.from,
            last.to,
            count(times, "time"),
            seconds(case.since())
        ))
    })
}

pub(crate) const NOT_REPEATED: Finder = Finder {
    name: "shards::not_repeated",
    seeks: Seeks::Cause,
    layer: Layer::Service,
    when: When::Rule(&rules::SHARDS_SERVED),
    needs: Needs::Events,
    rank: Rank::Missing,
    find: not_repeated,
};

/// A group that called another one, got no answer, and has not repeated the call for a long time.
fn not_repeated(case: &Case<'_>) -> Option<Finding> {
    let (calls, are_peers) = (&case.history.calls, |one, other| case.history.are_peers(one, other));
    let is_forgotten = |(place, call): &(usize, &Call<'_>)| {
        let is_again = |later: &Call<'_>| {
            later.method == call.method
                && !are_peers(later.from, later.to)
                && are_peers(later.from, call.from)
        };
        let is_old = call.heard.is_none() && call.sent.at + RECENT < case.at;
        is_old && !are_peers(call.from, call.to) && !calls[place + 1..].iter().any(is_again)
    };
    let (_, call) = calls.iter().enumerate().rev().find(is_forgotten)?;
    let restarts = case.history.events.iter().any(|event| {
        let is_its = matches!(event.what, EventKind::Start { life, .. } if are_peers(life.server, call.from));
        event.number > call.sent.number && is_its
    });
    Some(Finding::cause(format!(
        "server {} called `{}` of server {}, another group, at {}, got no answer, and no server of its \
         group has repeated the call{}",
        call.from,
        call.method,
        call.to,
        seconds(call.sent.at),
        if restarts { ", though they have restarted since" } else { "" }
    )))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labcluster::events::cluster_state::ClusterState;
    use labcluster::events::{Content, Events, Groups};
    use labcluster::run::Failure;
    use labrpc::Reason;

    use super::*;
    use crate::facts::history::{Call, History, Moment, Operation, Request};

    /// The cause for a run with these calls, each with its time in seconds, and whether they were answered.
    fn cause_for(calls: &[(usize, usize, &'static str, u64)], answered: bool) -> String {
        let before = ClusterState::default();
        let mut history = History::of(&before, []);
        let now = |number, at| Moment { number, at: Duration::from_secs(at) };
        history.groups = Some(Groups::new(&[(1, 3), (2, 3), (0, 3)]));
        let groups = [(2, 0, "append_entries", 1), (2, 1, "append_entries", 1), (3, 4, "append_entries", 1)];
        history.calls =
            Vec::from_iter(groups.iter().chain(calls).zip(1..).map(|(&(from, to, method, at), number)| {
                let (sent, heard) = (now(number, at), answered.then_some(now(number, at)));
                Call {
                    from,
                    to,
                    method,
                    request: &Content::Other,
                    sent,
                    arrived: heard,
                    reply: None,
                    heard,
                    lost: (!answered).then_some(Reason::Loss),
                }
            }));
        // Both groups have answered a clerk.
        history.operations = Vec::from_iter([1, 4].map(|server| {
            let (sent, heard) = (now(0, 0), Some(now(1, 0)));
            let request = Request { server, sent, arrived: vec![sent], answered: heard, heard };
            let (asked, returned, requests) = (sent, Some(now(2, 0)), vec![request]);
            Operation {
                client: "clerk 0",
                op: "get",
                key: "k",
                value: None,
                asked,
                returned,
                result: None,
                requests,
            }
        }));
        let failure = Failure::new("it is wrong", Duration::from_secs(30));
        let events = Events::default();
        let case = Case::of(&failure, &events, &history);
        [no_leader, not_repeated]
            .iter()
            .find_map(|find| find(&case))
            .map(|found| found.text)
            .unwrap_or_default()
    }

    #[test]
    fn a_group_without_a_leader_is_named() {
        let votes = [(0, 1, "request_vote", 25); 5];
        let with = |call| cause_for(&[&votes[..], &[call]].concat(), true);
        let text = with((3, 4, "append_entries", 26));
        assert!(
            text.starts_with("server 0 has asked server 1 for its vote 5 times since 20.000 s"),
            "{text}"
        );
        assert_eq!(with((2, 1, "append_entries", 26)), "", "the group has a leader");
        assert_eq!(cause_for(&votes[1..], true), "", "the next election may succeed");
        assert_eq!(cause_for(&votes, false), "", "the candidate is cut off");
    }

    #[test]
    fn a_call_to_another_group_that_is_not_repeated_is_named() {
        let text = cause_for(&[(0, 3, "install", 2)], false);
        assert!(
            text.starts_with(
                "server 0 called `install` of server 3, another group, at 2.000 s, got no answer"
            ),
            "{text}"
        );
        assert_eq!(
            cause_for(&[(0, 3, "install", 2), (1, 4, "install", 25)], false),
            "",
            "another server repeats it"
        );
        assert_eq!(cause_for(&[(0, 1, "install_snapshot", 2)], false), "", "this is no other group");
    }
}
