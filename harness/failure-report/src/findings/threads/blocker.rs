//! The finder for a thread that has kept others from their work.

use labsim::ThreadDump;
use test_cluster::events::Endpoint;
use test_cluster::oracles::rules;
use test_cluster::rule::Rule;

use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Kind, Origin};

pub(crate) const BLOCKER: Finder = Finder {
    name: "stuck::blocker",
    seeks: Seeks::Blocker,
    layer: Layer::Any,
    when: When::Always,
    needs: Ingredients::Threads,
    rank: Rank::SlowCode,
    find: blocker,
};

fn blocker(case: &Case<'_>) -> Option<Finding> {
    let stuck = case.stuck?;
    // Shared threads disturb the clocks and crashes that any check relies on.
    if let Some(text) = &stuck.sharing {
        // A wrong message, a deadlock or the panic of a server is a mistake of its own.
        let is_own = |rule| rules::is_of_safety(rule) || rule == &rules::NO_DEADLOCK;
        return Some(match case.violation.rule.map_or(case.failure.server.is_some(), is_own) {
            true => Finding::cause(text.clone()),
            false => Finding::new(Kind::SharedThread, "shared thread", None, text.clone(), Origin::Unknown),
        });
    }
    // Threads that wait do not explain a wrong message, and the report of a deadlock names them itself.
    if case.violation.rule.is_some_and(|rule| rules::is_of_safety(rule) || rule == &rules::NO_DEADLOCK) {
        return None;
    }
    let text = stuck.blocker()?;
    let Some(culprit) = stuck.culprit(case.failure) else { return Some(Finding::cause(text)) };
    // Its location comes from its stack, so no further run has to look for an origin.
    let server = Endpoint::of(&culprit.node).server();
    Some(Finding::new(Kind::HeldLock, "lock", server, text, Origin::Unknown).taught_by(rule_of(culprit)))
}

/// The rule that leads to the step in which a student writes such a wait.
fn rule_of(culprit: &ThreadDump) -> &'static Rule {
    let is_channel = |frame: &String| frame.contains("crossbeam-channel") || frame.contains("/mpsc");
    if culprit.holder.is_some() {
        // It waits for a lock itself, which any function may do.
        &rules::CALLS_RETURN
    } else if culprit.stack.first().is_some_and(is_channel) {
        &rules::APPLIED_IN_ORDER
    } else {
        &rules::NO_WAIT_WITH_LOCK
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::time::Duration;

    use test_cluster::events::Events;
    use test_cluster::run::Failure;

    use super::*;
    use crate::facts::stuck::Stuck;
    use crate::facts::stuck::blocking_holds::tests::delayed;
    use crate::findings::Findings;

    /// The headline in the list of causes, for a failure under this rule.
    fn headline(rule: &'static Rule, stuck: &Stuck) -> Option<String> {
        let failure = Failure::new(rule.broken("it is wrong".to_owned()), Duration::ZERO);
        Findings::of(&Events::default(), Some(&failure), stuck, true, None, false).first()?.headline()
    }

    #[test]
    fn a_shared_thread_is_the_headline_unless_the_failure_is_a_mistake_of_its_own() {
        let mut stuck = Stuck::default();
        stuck.sharing = Some("shared".to_owned());
        assert_eq!(headline(&rules::ELECTION_TIMEOUT, &stuck), stuck.sharing);
        assert_eq!(headline(&rules::KILL_ENDS, &stuck), stuck.sharing);
        assert_eq!(headline(&rules::COMMIT, &stuck), None);
        assert_eq!(headline(&rules::NO_DEADLOCK, &stuck), None);
    }

    #[test]
    fn a_lock_that_was_held_over_a_call_is_the_headline_if_too_little_happened() {
        let stuck = delayed(70, "wait at /labs/labrpc/src/client.rs:9:1");
        let said = headline(&rules::ELECTION_TIMEOUT, &stuck).expect("a headline");
        assert!(said.contains("waits for the reply to an RPC while it holds a lock: send at"), "{said}");
        assert_eq!(headline(&rules::COMMIT, &stuck), None);
        assert_eq!(headline(&rules::KILL_ENDS, &stuck), None);
    }

    #[test]
    fn a_wait_on_a_channel_is_the_headline_only_if_it_is_long() {
        let after =
            |ms| headline(&rules::NO_AGREEMENT, &delayed(ms, "send at crossbeam-channel/src/lib.rs:1:1"));
        assert_eq!(after(70), None);
        assert!(after(1000).is_some_and(|said| said.contains("on a channel while it holds a lock")));
    }

    #[test]
    fn the_advice_depends_on_what_the_holder_waits_for() {
        let rule = |wait| {
            let failure = Failure::new(rules::CALLS_RETURN.broken("it is late".to_owned()), Duration::ZERO);
            Findings::of(&Events::default(), Some(&failure), &delayed(1000, wait), true, None, false).rule()
        };
        assert_eq!(rule("wait at /labs/labrpc/src/client.rs:9:1"), Some(&rules::NO_WAIT_WITH_LOCK));
        assert_eq!(rule("send at crossbeam-channel/src/lib.rs:1:1"), Some(&rules::APPLIED_IN_ORDER));
    }
}
