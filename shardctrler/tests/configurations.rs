//! The student's configurations, as [`service_testbed::shards`] checks and shows them.

use service_testbed::shards::Configuration;
use shardctrler::Config;

/// Copies the fields of the contract.
pub(crate) fn configuration(config: &Config) -> Configuration {
    Configuration { number: config.number, shards: config.shards.to_vec(), groups: config.groups.clone() }
}

/// Describes a configuration in a few words: its number, the group of each shard, and the ids of the groups.
pub(crate) fn shown(config: &Config) -> String {
    configuration(config).to_string()
}
