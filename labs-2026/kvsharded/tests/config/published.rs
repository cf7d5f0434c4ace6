//! [`Published`]: checks that all controllers see one sequence of configurations.

use std::collections::BTreeMap;

use kvsharded::Config as Configuration;

/// The configurations that the test has given to controllers, and those that are known to be published.
#[derive(Default)]
pub(super) struct Published {
    proposed: Vec<Configuration>,
    /// Each published configuration, with the function that first showed it.
    by_number: BTreeMap<u64, (Configuration, &'static str)>,
}

impl Published {
    pub(super) fn propose(&mut self, config: &Configuration) {
        self.proposed.push(config.clone());
    }

    /// The published configuration with the highest number.
    pub(super) fn latest(&self) -> Configuration {
        self.by_number.values().next_back().map(|(config, _)| config.clone()).unwrap_or_default()
    }

    /// Records that `function` has shown `config` to be published. When the call began, the latest number was `before`.
    /// If this contradicts earlier calls, the error says how, as the end of a sentence.
    pub(super) fn add(
        &mut self,
        function: &'static str,
        config: &Configuration,
        before: u64,
    ) -> Result<(), String> {
        let contradicts = |(known, function): &(Configuration, &str)| {
            let result = if *function == "query" { "" } else { "`Ok` for " };
            Err(format!("but `{function}` had returned {result}{}", describe(known)))
        };
        if config.num < before {
            return contradicts(&self.by_number[&before]);
        }
        if *config != Configuration::default() && !self.proposed.contains(config) {
            return Err("but no controller was given this configuration".to_owned());
        }
        let known = self.by_number.entry(config.num).or_insert_with(|| (config.clone(), function));
        if known.0 == *config { Ok(()) } else { contradicts(known) }
    }
}

/// A configuration in a few words, with the group of each shard.
pub(super) fn describe(config: &Configuration) -> String {
    format!("configuration {} {:?}", config.num, config.shards)
}
