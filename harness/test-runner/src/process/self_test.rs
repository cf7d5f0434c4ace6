//! The test that shows whether threads stall after unlocks in this build: see [`labsim::self_test`].

use std::sync::OnceLock;

pub use labsim::known_races;
use labsim::self_test::{Race, missed};
use suite_protocol::{Outcome, RelaxedCheck, SELF_TEST};

use super::Test;

/// Defines the test `simulator_self_test`. Call it once, at the root of a test program that depends on `parking_lot`.
///
/// The test runs a known race for each way to release a `Mutex` or an `RwLock` of `std` and `parking_lot`. A race that
/// it misses is no mistake of the code under test, so the test passes, with a note. A program that runs it gets the
/// note as a [limitation](suite_protocol::RelaxedCheck::limitation).
#[macro_export]
macro_rules! self_test {
    () => {
        #[test]
        fn simulator_self_test() {
            $crate::process::self_test::run(|| $crate::process::self_test::known_races!());
        }
    };
}

/// The body of the test that [`self_test!`](crate::self_test!) defines.
pub fn run(races: fn() -> Vec<Race>) {
    static LIMITATION: OnceLock<String> = OnceLock::new();
    let after = Box::new(|_: &mut _| {
        let mut outcome = Outcome::default();
        outcome.notes.relaxed.extend(LIMITATION.get().cloned().map(RelaxedCheck::limitation));
        outcome
    });
    Test { after, is_of_lab: false, ..Test::new(SELF_TEST) }.run(Box::new(move |run| {
        if !run.simulated {
            LIMITATION.get_or_init(|| "threads do not stall in real time, so races may pass".to_owned());
            return "no race was tried".to_owned();
        }
        let races = races();
        let (count, missed) = (races.len(), missed(races, 1));
        if !missed.is_empty() {
            let locks =
                if missed.len() == count { "every kind of lock".to_owned() } else { missed.join(", ") };
            let effect = "threads do not stall after such an unlock, so races may pass";
            LIMITATION.get_or_init(|| format!("the simulator missed its known race for {locks}: {effect}"));
        }
        format!("found {} of {count} known races", count - missed.len())
    }));
}
