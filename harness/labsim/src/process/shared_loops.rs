//! Passes the [known loops](crate::platform::runaway) on: to each run, back from it, and to the other processes of this
//! test binary that share a cache.

use labsim_protocol::KnownLoops;
use labsim_protocol::variable::KNOWN_LOOPS;

use super::preflight;
use crate::platform::runaway::known_loops;

/// The key of the records in the cache.
const KEY: &str = "known loops";

/// The variable that tells a run of all known loops.
pub(super) fn variable() -> (&'static str, String) {
    let mut known = known_loops();
    preflight::cached(KEY).iter().for_each(|text| known.merge(KnownLoops::decode(text)));
    (KNOWN_LOOPS, known.encode())
}

/// Adds the loops that a run knew at its end.
pub(super) fn learn(text: &str) {
    let mut known = known_loops();
    let before = known.clone();
    known.merge(KnownLoops::decode(text));
    if *known != before {
        preflight::add_to_cache(KEY, &known.encode());
    }
}
