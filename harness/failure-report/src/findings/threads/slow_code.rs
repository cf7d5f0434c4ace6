//! Finders for slow functions of the solution, which make others wait.

use test_cluster::oracles::rules;
use test_cluster::run::SlowCall;
use test_cluster::text::seconds;

use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::Finding;

pub(crate) const SLOW_CALL: Finder = Finder {
    name: "slow_code::slow_call",
    seeks: Seeks::Cause,
    layer: Layer::Any,
    when: When::Waiting,
    needs: Ingredients::Events,
    rank: Rank::SlowCode,
    find: slow_call,
};

pub(crate) const SLOW_CALL_BEFORE_PANIC: Finder = Finder {
    name: "slow_code::slow_call",
    seeks: Seeks::Cause,
    layer: Layer::Any,
    when: When::Thread,
    needs: Ingredients::Events,
    rank: Rank::Repeated,
    find: slow_call,
};

/// During a slow call the test counts more heartbeats, and leaders are deposed.
pub(crate) const SLOW_CALL_OVER_BUDGET: Finder = Finder {
    name: "slow_code::slow_call",
    seeks: Seeks::Cause,
    layer: Layer::Any,
    when: When::Rule(&rules::RPC_BUDGET),
    needs: Ingredients::Events,
    rank: Rank::Repeated,
    find: slow_call,
};

/// The longest of the recent calls into servers that were slow.
fn slow_call(case: &Case<'_>) -> Option<Finding> {
    let recent = case.slow.iter().filter(|call| call.since + call.took >= case.since());
    let SlowCall { what, server, took, .. } = recent.max_by_key(|call| call.took)?;
    let found = Finding::cause(format!("{what} of server {server} took {}", seconds(*took)));
    Some(found.with_note("usual causes: a wait for other servers, or for a lock whose holder waits"))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use test_cluster::events::Events;
    use test_cluster::events::cluster_state::ClusterState;
    use test_cluster::run::Failure;

    use super::*;
    use crate::facts::history::History;

    #[test]
    fn calls_that_took_long_of_late_are_named() {
        let (before, events) = (ClusterState::default(), Events::default());
        let cause_for = |slow: &[SlowCall]| {
            let failure = Failure::new("it is wrong", Duration::from_secs(25));
            let history = History::of(&before, []);
            let case = Case { slow, ..Case::of(&failure, &events, &history) };
            crate::findings::cause(&case).unwrap_or_default().1
        };
        let call = |since, took| SlowCall {
            what: "start()",
            server: 1,
            since: Duration::from_secs(since),
            took: Duration::from_secs(took),
        };
        assert!(cause_for(&[call(1, 9), call(20, 2)]).starts_with("start() of server 1 took 2.000 s"));
        assert_eq!(cause_for(&[call(1, 2)]), "", "that was long ago");
    }
}
