//! The part of a failure report that explains why a clerk waits: the owner of each shard, the answers to the
//! clerk, and the calls between groups.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;
use std::time::Duration;

use labrpc::Network;
use labtest::{Rule, Run, Subject, observe, rules, seconds, servers};
use parking_lot::Mutex;
use service_testbed::shards::{Configuration, Configurations};
use service_testbed::{Endpoint, RecentCalls, clerk_name};
use shardctrler::SHARDS;

use super::{End, GROUPS, members};

/// The callers whose calls are remembered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Caller {
    Clerk(usize),
    /// A server of this group, which calls another group.
    Group(u64),
}

impl Caller {
    fn of(caller: Endpoint, called: Endpoint) -> Option<Caller> {
        match (End::of(caller), End::of(called)) {
            (End::Clerk(number), End::Member(..)) => Some(Caller::Clerk(number)),
            (End::Member(id, _), End::Member(other, _)) if id != other => Some(Caller::Group(id)),
            _ => None,
        }
    }
}

/// Adds the waiting clerks and the calls between groups to the report of a failure.
pub(super) struct WaitingReport {
    configurations: Arc<Configurations>,
    calls: Arc<RecentCalls<Caller>>,
    /// The clerks whose operations have not returned, and the times at which these began.
    waiting: Mutex<BTreeMap<usize, Duration>>,
}

impl WaitingReport {
    pub(super) fn watch(
        run: &Run,
        network: &Network,
        configurations: &Arc<Configurations>,
    ) -> Arc<WaitingReport> {
        let calls = RecentCalls::watch(run, network, Caller::of);
        let report = Arc::new(WaitingReport {
            configurations: configurations.clone(),
            calls,
            waiting: Mutex::default(),
        });
        run.attach(report.clone());
        report
    }

    /// Records that a clerk begins an operation.
    pub(super) fn begin(&self, clerk: usize, now: Duration) {
        observe(|| self.waiting.lock().insert(clerk, now));
    }

    /// Records that the operation has returned.
    pub(super) fn end(&self, clerk: usize) {
        observe(|| self.waiting.lock().remove(&clerk));
        self.calls.forget(Caller::Clerk(clerk));
    }

    /// The outcome of the last calls of a clerk.
    pub(super) fn last_calls(&self, clerk: usize) -> Option<String> {
        self.calls.why_unanswered(Caller::Clerk(clerk), Endpoint::Clerk(clerk))
    }

    /// Says so if all recent calls of a clerk went to a group that does not own the shard.
    pub(super) fn asks_wrong_group(&self, clerk: usize, shard: usize) -> Option<String> {
        let (_, latest) = self.configurations.all().pop_last()?;
        wrong_group(&self.calls.called(Caller::Clerk(clerk)), shard, &latest)
    }
}

/// Reports a violation if all `called` servers belong to one group, and the shard belongs to another.
fn wrong_group(called: &[Endpoint], shard: usize, latest: &Configuration) -> Option<String> {
    let End::Member(asked, _) = End::of(*called.last()?) else { return None };
    let is_member = |server: &Endpoint| matches!(End::of(*server), End::Member(id, _) if id == asked);
    let owner = latest.shards[shard];
    (owner != asked && owner != 0 && called.iter().all(is_member)).then(|| {
        format!(
            "the clerk still calls group {asked}, but configuration {} gives the shard to group {owner}",
            latest.number
        )
    })
}

impl Subject for WaitingReport {
    /// Empty if a safety rule was broken, because then waiting is not the problem.
    fn report(&self, broken: Option<&'static Rule>) -> String {
        if broken.is_some_and(rules::is_of_safety) {
            return String::new();
        }
        let mut out =
            self.configurations.all().last_entry().map_or(String::new(), |latest| owners(latest.get()));
        observe(|| {
            let waiting = self.waiting.lock();
            if let Some((&clerk, since)) = waiting.iter().min_by_key(|(_, since)| **since) {
                let (name, since) = (clerk_name(clerk), seconds(*since));
                let _ = writeln!(out, "{name} waits since {since}; its last calls to groups:");
                out += &self.calls.report(Caller::Clerk(clerk));
            }
        });
        for id in GROUPS {
            let _ = writeln!(out, "the last calls of group {id} to other groups:");
            out += &self.calls.report(Caller::Group(id));
        }
        out
    }

    fn summary(&self) -> String {
        let latest = self.configurations.all().into_keys().next_back().unwrap_or_default();
        format!("configuration {latest}")
    }

    fn shut_down(&self) {}
}

/// Lists the shards of each group.
fn owners(config: &Configuration) -> String {
    let mut out = format!("configuration {}, the latest that the test knows:\n", config.number);
    for id in GROUPS {
        let has = |shard: &usize| config.shards[*shard] == id;
        let shards: Vec<String> = (0..SHARDS).filter(has).map(|shard| shard.to_string()).collect();
        let shards = if shards.is_empty() { "none".to_owned() } else { shards.join(", ") };
        let members: Vec<usize> = members(id).collect();
        let _ = writeln!(out, "  group {id}, {}: shards {shards}", servers(&members));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_group_is_listed_with_its_servers_and_shards() {
        let shards = vec![100, 100, 102, 100, 100, 102, 100, 100, 100, 100];
        let config = Configuration { number: 7, shards, ..Configuration::default() };
        let expected = "\
configuration 7, the latest that the test knows:
  group 100, servers 3, 4 and 5: shards 0, 1, 3, 4, 6, 7, 8, 9
  group 101, servers 6, 7 and 8: shards none
  group 102, servers 9, 10 and 11: shards 2, 5
";
        assert_eq!(owners(&config), expected);
    }

    #[test]
    fn a_clerk_that_calls_only_another_group_is_named() {
        let shards = vec![100, 101, 0, 100, 100, 100, 100, 100, 100, 100];
        let config = Configuration { number: 7, shards, ..Configuration::default() };
        let said = |called: [usize; 2], shard| wrong_group(&called.map(Endpoint::Server), shard, &config);
        let text = said([3, 4], 1).expect("group 101 has the shard");
        assert!(text.starts_with(
            "the clerk still calls group 100, but configuration 7 gives the shard to group 101"
        ));
        assert_eq!(said([3, 4], 0), None, "it is the right group");
        assert_eq!(said([3, 4], 2), None, "no group is right");
        assert_eq!(said([6, 4], 1), None, "it has called the right group, too");
    }

    #[test]
    fn calls_of_clerks_and_between_groups_are_remembered() {
        let group = Caller::of(Endpoint::Server(3), Endpoint::Server(6));
        assert_eq!(group, Some(Caller::Group(100)));
        assert_eq!(Caller::of(Endpoint::Clerk(4), Endpoint::Server(6)), Some(Caller::Clerk(4)));
        assert_eq!(
            (
                Caller::of(Endpoint::Server(3), Endpoint::Server(4)),
                Caller::of(Endpoint::Server(3), Endpoint::Server(0))
            ),
            (None, None)
        );
    }
}
