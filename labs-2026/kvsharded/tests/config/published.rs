//! [`Published`]: checks that all controllers see one sequence of configurations.

use std::collections::BTreeMap;

use kvsharded::Config as Configuration;

/// The configurations that the test has given to controllers, and those that are known to be published.
#[derive(Default)]
pub(super) struct Published {
    proposed: Vec<Configuration>,
    by_number: BTreeMap<u64, Configuration>,
}

impl Published {
    pub(super) fn propose(&mut self, config: &Configuration) {
        self.proposed.push(config.clone());
    }

    /// The published configuration with the highest number.
    pub(super) fn latest(&self) -> Configuration {
        self.by_number.values().next_back().cloned().unwrap_or_default()
    }

    /// Records that a call has shown `config` to be published. When the call began, the latest number was
    /// `before`. Returns the end of a sentence if that is impossible.
    pub(super) fn add(&mut self, config: &Configuration, before: u64) -> Result<(), String> {
        if config.num < before {
            return Err(format!("but an earlier call has shown that configuration {before} is published"));
        }
        if *config != Configuration::default() && !self.proposed.contains(config) {
            return Err("but no controller was given this configuration".to_owned());
        }
        let known = self.by_number.entry(config.num).or_insert_with(|| config.clone());
        if known != config {
            return Err(format!("but another call has shown that {} is published", describe(known)));
        }
        Ok(())
    }
}

/// A configuration in a few words, with the group of each shard.
pub(super) fn describe(config: &Configuration) -> String {
    format!("configuration {} {:?}", config.num, config.shards)
}
