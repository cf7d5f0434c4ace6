//! The self-test: one known race for each way to release a lock.
//!
//! The simulation finds releases in the machine code, so a new compiler or another optimisation level can hide them.
//! Threads then do not stall there, and code with a race passes its tests. Only an experiment shows whether that has
//! happened. The races are macros, because they must be compiled with the settings of the crate under test.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use crate::node::Node;

/// The number of increments by the thread that stalls. The other thread makes three times as many, so that it is still
/// at work during the stalls.
const ROUNDS: u32 = 200;
/// The pause of both threads before each increment.
const PAUSE: Duration = Duration::from_millis(1);
/// The longest stall. Most stalls are longer than [`PAUSE`], so the other thread makes an increment meanwhile.
const STALL_MAX: Duration = Duration::from_millis(5);

/// A vector with a [`Race`] for each way to release a lock. The crate must depend on `parking_lot`.
#[macro_export]
macro_rules! known_races {
    () => {{
        // With a type of its own, the crate cannot reuse generic functions that another crate has compiled.
        struct Count(u32);
        ::std::vec![
            $crate::known_races!("std::sync::Mutex", ::std::sync::Mutex::new(Count(0)), lock, lock, unwrap),
            $crate::known_races!("std::sync::RwLock (read)", ::std::sync::RwLock::new(Count(0)), read, write, unwrap),
            $crate::known_races!("std::sync::RwLock (write)", ::std::sync::RwLock::new(Count(0)), write, write, unwrap),
            $crate::known_races!("parking_lot::Mutex", ::parking_lot::Mutex::new(Count(0)), lock, lock),
            $crate::known_races!("parking_lot::RwLock (read)", ::parking_lot::RwLock::new(Count(0)), read, write),
            $crate::known_races!("parking_lot::RwLock (write)", ::parking_lot::RwLock::new(Count(0)), write, write),
        ]
    }};
    ($name:literal, $new:expr, $first_hold:ident, $second_hold:ident $(, $unwrap:ident)?) => {{
        let lock = $new;
        let increment = move || {
            let before = lock.$first_hold()$(.$unwrap())?.0;
            lock.$second_hold()$(.$unwrap())?.0 = before + 1;
            before
        };
        $crate::self_test::Race::new($name, ::std::boxed::Box::new(increment))
    }};
}

/// A counter with a lost update.
pub struct Race {
    lock: &'static str,
    increment: Box<dyn Fn() -> u32 + Send + Sync>,
}

impl Race {
    /// `increment` reads the counter under one hold of the `lock`, writes it under the next, and returns the value that
    /// it has read. It must make no call in between, so that only a stall after the release can lose an update.
    pub fn new(lock: &'static str, increment: Box<dyn Fn() -> u32 + Send + Sync>) -> Race {
        Race { lock, increment }
    }
}

/// Lets two threads increment the counters. One of them stalls at one in `one_in` of the places where it may, or never
/// for 0. Returns the locks of the races that have lost no update. Call it in a simulated run.
pub fn missed(races: Vec<Race>, one_in: u32) -> Vec<&'static str> {
    let increment_all = |races: &[Race]| races.iter().for_each(|race| _ = (race.increment)());
    let races = Arc::new(races);
    let node = Node::new("self-test");
    node.set_stalls(one_in, STALL_MAX);
    let theirs = Arc::clone(&races);
    let increments = move || {
        for _ in 0..ROUNDS {
            thread::sleep(PAUSE);
            increment_all(&theirs);
        }
    };
    let stalling = node.spawn("stalling".into(), increments).expect("a run can start a thread");
    for _ in 0..3 * ROUNDS {
        thread::sleep(PAUSE);
        // A release by this thread would otherwise use up the place where the other one is to stall.
        crate::no_preempt(|| increment_all(&races));
    }
    stalling.join().expect("an increment does not panic");
    races.iter().filter(|race| (race.increment)() == 4 * ROUNDS).map(|race| race.lock).collect()
}
