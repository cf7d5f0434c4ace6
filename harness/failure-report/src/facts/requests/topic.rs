//! [`Topic`]: the operations, the key and the shard that a failure is about.

use std::time::Duration;

use test_cluster::events::{Cast, Number};
use test_cluster::oracles::rules;
use test_cluster::run::Failure;
use test_cluster::text::is_shortened;

use crate::facts::history::Operation;

/// An operation that has waited this long hangs.
const HANGS: Duration = Duration::from_secs(1);
/// A check that fails so soon after an operation has returned is about its result.
const AT_ONCE: Duration = Duration::from_millis(1);

#[derive(Default)]
pub(crate) struct Topic {
    /// The operations that contradict each other, gave a wrong result, or hang.
    pub(crate) operations: Vec<Number>,
    /// When the last of them returned. Later events did not lead to the failure.
    pub(crate) until: Option<Number>,
    /// The key, as `Debug` shows it.
    pub(crate) key: Option<String>,
    /// The part that has the key, such as shard 3.
    part: Option<(&'static str, usize)>,
}

impl Topic {
    pub(crate) fn of(failure: &Failure, all: &[Operation<'_>], cast: &Cast) -> Topic {
        let violation = &failure.violation;
        let mut suspected: Vec<_> =
            all.iter().filter(|operation| violation.core.contains(&operation.asked.number)).collect();
        if suspected.is_empty() && failure.server.is_none() {
            let is_of_result = violation.rule.map(rules::is_of_results);
            let checked =
                all.iter().filter(|it| it.returned.is_some_and(|end| end.at + AT_ONCE >= failure.at));
            let checked = checked.max_by_key(|it| it.returned.map(|end| end.number));
            let mut waiting =
                all.iter().filter(|one| one.returned.is_none() && one.asked.at + HANGS <= failure.at);
            // A fault may rightly keep older operations waiting.
            let named =
                waiting.clone().find(|operation| violation.evidence.contains(&operation.asked.number));
            let hanging = named.or_else(|| waiting.next());
            suspected.extend(match is_of_result {
                Some(true) => checked,
                Some(false) => hanging,
                None => checked.or(hanging),
            });
        }
        let key = suspected
            .last()
            .map(|operation| operation.key)
            .filter(|key| !key.is_empty() && !is_shortened(key));
        Topic {
            operations: suspected.iter().map(|operation| operation.asked.number).collect(),
            until: suspected.iter().filter_map(|operation| Some(operation.returned?.number)).max(),
            key: key.map(|key| format!("{key:?}")),
            part: key.zip(cast.partitioning).map(|(key, parts)| (parts.noun, (parts.of_key)(key))),
        }
    }

    /// `key "k3", shard 3`.
    pub(crate) fn name(&self) -> Option<String> {
        let part = self.part.map_or_else(String::new, |(noun, number)| format!(", {noun} {number}"));
        Some(format!("key {}{part}", self.key.as_ref()?))
    }

    /// Whether a message or a lane names the key or its part.
    pub(crate) fn is_in(&self, text: &str) -> bool {
        self.key.as_ref().is_some_and(|key| text.contains(key))
            || self.part.is_some_and(|(noun, number)| names_part(text, noun, number))
    }
}

/// Whether a text names a part: `shard: 3`, `shard_id: Some(3)`, `Shard(3)`.
pub(super) fn names_part(text: &str, noun: &str, number: usize) -> bool {
    text.to_ascii_lowercase().split(noun).skip(1).any(|after| {
        let value = after.trim_start_matches(|sign: char| sign.is_alphabetic() || "_: (".contains(sign));
        value.split(|sign: char| !sign.is_ascii_digit()).next() == Some(&number.to_string())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_keys_and_shards_are_not_followed() {
        let topic = Topic { key: Some("\"k1\"".into()), part: Some(("shard", 1)), ..Topic::default() };
        for text in ["Get(\"k1\")", "Move { shard_id: Some(1) }", "Shard(1)", "shard 1"] {
            assert!(topic.is_in(text), "{text}");
        }
        for text in ["Get(\"k11\")", "Move { shard: 11, num: 1 }", "Config { shards: [1, 2] }", "shard 10"] {
            assert!(!topic.is_in(text), "{text}");
        }
    }
}
