//! [`Newest`]: checks during the run that versions never go back.
//!
//! The history would show that too. But the run would go on, and the contradiction would involve all earlier puts.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use test_runner::{observe, seconds};

use super::{VersionedInput, VersionedOutput};

/// The highest version of each key that an answer has shown. Only observers lock it.
#[derive(Default)]
pub(super) struct Newest(Mutex<BTreeMap<String, KnownVersion>>);

#[derive(Clone, Copy, Default)]
pub(super) struct KnownVersion {
    version: u64,
    since: Duration,
}

impl Newest {
    pub(super) fn of(&self, key: &str) -> KnownVersion {
        observe(|| self.0.lock().get(key).copied().unwrap_or_default())
    }

    /// Records an answer. Returns a violation if it shows an older version than was `known` when its operation began.
    pub(super) fn enter(
        &self,
        known: KnownVersion,
        input: &VersionedInput,
        output: &VersionedOutput,
        now: Duration,
    ) -> Option<String> {
        let (found, left) = match (input, output) {
            (_, VersionedOutput::Get(None)) => (0, 0),
            (_, VersionedOutput::Get(Some((_, version)))) => (*version, *version),
            (VersionedInput::Put { version, .. }, VersionedOutput::Put(Ok(()))) => (*version, version + 1),
            _ => return None,
        };
        observe(|| {
            let mut keys = self.0.lock();
            let newest = keys.entry(input.key().to_owned()).or_default();
            if left > newest.version {
                *newest = KnownVersion { version: left, since: now };
            }
        });
        (found < known.version).then(|| {
            format!(
                "although an answer at {}, before this operation began, implied version {}",
                seconds(known.since),
                known.version
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Newest, VersionedInput, VersionedOutput};

    #[test]
    fn only_an_operation_that_began_earlier_may_find_an_older_version() {
        let newest = Newest::default();
        let put = VersionedInput::Put { key: "k".into(), value: "v".into(), version: 0 };
        let (get, missing) = (VersionedInput::Get { key: "k".into() }, VersionedOutput::Get(None));
        let (early, now) = (newest.of("k"), Duration::ZERO);
        assert_eq!(newest.enter(early, &put, &VersionedOutput::Put(Ok(())), now), None);
        assert_eq!(newest.enter(early, &get, &missing, now), None);
        assert!(newest.enter(newest.of("k"), &get, &missing, now).unwrap().contains("implied version 1"));
        assert!(newest.enter(newest.of("k"), &put, &VersionedOutput::Put(Ok(())), now).is_some());
    }
}
