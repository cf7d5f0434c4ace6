//! The part of a failure report that lists the shards of each group.

use std::fmt::Write;
use std::sync::Arc;

use labtest::{Rule, Subject, rules, servers};
use service_testbed::shards::{Configuration, Configurations};
use shardctrler::SHARDS;

use super::{GROUPS, members};

pub(super) struct ShardTable(pub(super) Arc<Configurations>);

impl Subject for ShardTable {
    /// Empty if a safety rule was broken, because the table only explains why a clerk waits.
    fn report(&self, broken: Option<&'static Rule>) -> String {
        if broken.is_some_and(rules::is_of_safety) {
            return String::new();
        }
        self.0.all().last_entry().map_or(String::new(), |latest| owners(latest.get()))
    }

    fn summary(&self) -> String {
        let latest = self.0.all().into_keys().next_back().unwrap_or_default();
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
}
