//! Passes the [known loops](crate::platform::runaway) on: to each run, back from it, and to the other processes of this
//! test binary that share a cache.

use labsim_protocol::KnownLoops;
use labsim_protocol::variable::KNOWN_LOOPS;

use super::cache::{self, Record};
use crate::platform::runaway::known_loops;

/// The key of the records in the cache.
const KEY: &str = "known loops";

/// The variable that tells a run of all known loops.
pub(super) fn variable() -> (&'static str, String) {
    let mut known = known_loops();
    let texts = cache::read().into_iter().filter(|record| record.key == KEY).filter_map(|record| record.text);
    texts.for_each(|text| known.merge(KnownLoops::decode(&text)));
    (KNOWN_LOOPS, known.encode())
}

/// Adds the loops that a run knew at its end.
pub(super) fn learn(text: &str) {
    let mut known = known_loops();
    let before = known.clone();
    known.merge(KnownLoops::decode(text));
    if *known != before {
        cache::append(&Record { key: KEY.to_owned(), text: Some(known.encode()) });
    }
}
