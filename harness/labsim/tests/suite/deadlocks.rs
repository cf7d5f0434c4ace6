//! Threads that wait for each other's locks while other threads continue: such a run must end soon, and no
//! other run may.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use crate::common::{fails_saying, inner, is_inner};
use labsim::node::Node;
use labsim::{Options, RunInfo, Test};
use parking_lot::{Condvar, FairMutex, Mutex, MutexGuard, ReentrantMutex, RwLock};

/// Set to run a test without the search for deadlocks.
const OFF: &str = "LABSIM_TEST_OFF";

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn named(name: &str, body: impl FnOnce() + Send + 'static) -> thread::JoinHandle<()> {
    thread::Builder::new().name(name.into()).spawn(body).expect("a thread")
}

/// A test that runs for a virtual minute beside the threads of `begin`. Does nothing in an ordinary run.
fn minute(name: &str, begin: impl FnOnce() + Send + 'static) {
    minute_with(name, Duration::MAX, begin);
}

fn minute_with(name: &str, stuck_max: Duration, begin: impl FnOnce() + Send + 'static) {
    if is_inner() {
        let options = Options { deadlocks: std::env::var_os(OFF).is_none(), stuck_max, ..Options::new(0) };
        Test::new(name).options(options).run(|_: RunInfo| {
            begin();
            println!("it has begun");
            (0..60).for_each(|_| thread::sleep(seconds(1)));
            String::from("a minute has passed")
        });
    }
}

#[inline(never)]
fn lock_both(one: &Mutex<u32>, other: &Mutex<u32>) {
    let _one = one.lock();
    thread::sleep(Duration::from_millis(1));
    let _other = other.lock();
}

#[test]
fn bad_twice() {
    minute("deadlocks::bad_twice", || {
        drop(named("twice", || {
            let lock = Mutex::new(0);
            lock_both(&lock, &lock);
        }));
    });
}

#[test]
fn bad_twice_std() {
    minute("deadlocks::bad_twice_std", || {
        drop(named("twice", || {
            let lock = std::sync::Mutex::new(0);
            let _once = lock.lock().unwrap();
            drop(lock.lock());
        }));
    });
}

#[test]
fn a_thread_that_locks_a_mutex_twice_ends_the_run() {
    let says =
        ["FAILED", "thread 'twice': waits for a lock or a signal since 0.0", "; it holds that lock itself\n"];
    for seed in ["1", "2", "3", "4"] {
        for name in ["deadlocks::bad_twice", "deadlocks::bad_twice_std"] {
            fails_saying(name, &[("LAB_SEED", seed)], &says);
        }
    }
}

#[test]
fn bad_circle() {
    minute("deadlocks::bad_circle", || {
        let locks: Arc<[Mutex<u32>; 3]> = Arc::default();
        for at in 0..3 {
            let theirs = Arc::clone(&locks);
            named(&format!("lock {at}"), move || lock_both(&theirs[at], &theirs[(at + 1) % 3]));
        }
        named("outside", move || *locks[0].lock() += 1);
    });
}

#[test]
fn threads_that_wait_for_each_other_end_the_run() {
    let says = [
        "FAILED",
        "thread 'lock 0': waits for a lock or a signal since 0.001",
        "; thread 'lock 1' holds that lock\n",
        "lock_both at ",
        "; thread 'lock 2' holds that lock\n",
        "; thread 'lock 0' holds that lock\n",
    ];
    for handover in ["fast", "futex"] {
        let run =
            fails_saying("deadlocks::bad_circle", &[("LAB_SEED", "1"), ("LAB_HANDOVER", handover)], &says);
        assert_eq!(run.text.matches("it has begun").count(), 1, "{}", run.text);
    }
}

/// Deadlocks through a reader-writer lock. `SHARED` selects one.
macro_rules! bad_shared {
    ($name:ident, $lock:ty) => {
        #[test]
        fn $name() {
            minute(concat!("deadlocks::", stringify!($name)), || {
                let locks = Arc::new((<$lock>::new(0), Mutex::new(0)));
                let start = |name: &str, after_ms: u64, body: fn(&$lock, &Mutex<u32>)| {
                    let locks = Arc::clone(&locks);
                    named(name, move || {
                        thread::sleep(Duration::from_millis(after_ms));
                        body(&locks.0, &locks.1);
                    });
                };
                match std::env::var("SHARED").as_deref() {
                    Ok("upgrade") => start("first", 1, |lock, _| drop((lock.read(), lock.write()))),
                    Ok("downgrade") => start("first", 1, |lock, _| drop((lock.write(), lock.read()))),
                    Ok("reads twice") => {
                        start("first", 1, |lock, _| drop((lock.read(), pause(), lock.read())));
                        start("second", 2, |lock, _| drop(lock.write()));
                    }
                    _ => {
                        start("innocent", 1, |lock, _| drop((lock.read(), thread::sleep(seconds(100)))));
                        start("first", 2, |lock, mutex| drop((lock.read(), pause(), mutex.lock())));
                        start("second", 3, |lock, mutex| drop((mutex.lock(), lock.write())));
                    }
                }
            });
        }
    };
}

bad_shared!(bad_shared, RwLock<u32>);
bad_shared!(bad_shared_std, std::sync::RwLock<u32>);

fn pause() {
    thread::sleep(Duration::from_millis(10));
}

#[test]
fn a_deadlock_through_a_reader_writer_lock_ends_the_run() {
    let first = "thread 'first': waits for a lock or a signal since 0.0";
    let itself = ["FAILED", first, "; it holds that lock itself\n"];
    let circle =
        ["FAILED", first, "; thread 'second' holds that lock\n", "; thread 'first' holds that lock\n"];
    for name in ["deadlocks::bad_shared", "deadlocks::bad_shared_std"] {
        for (case, says) in
            [("upgrade", &itself[..]), ("downgrade", &itself), ("reads twice", &itself), ("circle", &circle)]
        {
            fails_saying(name, &[("LAB_SEED", "1"), ("SHARED", case)], says);
        }
    }
}

#[test]
fn bad_long_wait() {
    minute_with("deadlocks::bad_long_wait", seconds(30), || {
        let lock = Arc::new(RwLock::new(0));
        std::mem::forget(lock.read());
        named("writes", move || *lock.write() += 1);
    });
}

#[test]
fn a_wait_without_a_circle_is_found_by_the_limit_for_locks() {
    let says =
        ["FAILED", "thread 'writes': waits for a lock or a signal since 0.0", "; thread 'main' holds that"];
    fails_saying("deadlocks::bad_long_wait", &[("LAB_SEED", "1")], &says);
}

/// These waits look like deadlocks, but all of them end.
#[test]
fn good_waits() {
    minute("deadlocks::good_waits", || {
        let lock = Arc::new(Mutex::new(0));
        // One thread sleeps while it holds the lock for a long time. Others wait, and some receive the lock
        // directly from it.
        for _ in 0..4 {
            let lock = Arc::clone(&lock);
            named("patient", move || {
                for _ in 0..3 {
                    let guard = lock.lock();
                    thread::sleep(seconds(2));
                    MutexGuard::unlock_fair(guard);
                }
            });
        }
        // The threads wait for each other's mutexes, but with a timeout.
        let pair: Arc<[Mutex<u32>; 2]> = Arc::default();
        for at in 0..2 {
            let pair = Arc::clone(&pair);
            named("gives up", move || {
                let _one = pair[at].lock();
                thread::sleep(Duration::from_millis(1));
                while pair[1 - at].try_lock_for(seconds(5)).is_none() && at == 0 {}
            });
        }
        // Each thread waits for a signal and holds a mutex that the other one needs to send it.
        let signal = Arc::new((
            Mutex::new(false),
            Condvar::new(),
            std::sync::Mutex::new(0),
            std::sync::Condvar::new(),
        ));
        let theirs = Arc::clone(&signal);
        named("waits for a signal", move || {
            let mut given = theirs.0.lock();
            while !*given {
                theirs.1.wait(&mut given);
            }
            drop(theirs.3.wait_while(theirs.2.lock().unwrap(), |count| *count < 3));
        });
        named("gives it", move || {
            thread::sleep(seconds(4));
            *signal.0.lock() = true;
            signal.1.notify_one();
            for _ in 0..3 {
                thread::sleep(seconds(4));
                *signal.2.lock().unwrap() += 1;
                signal.3.notify_one();
            }
        });
        // A thread locks a reentrant mutex twice.
        let again = ReentrantMutex::new(0);
        named("again", move || {
            let _once = again.lock();
            let _twice = again.lock();
            thread::sleep(seconds(3));
        });
        // Readers and writers take turns, and receive the lock from each other.
        let turns = Arc::new((RwLock::new(0), std::sync::RwLock::new(0)));
        for number in 0..8 {
            let turns = Arc::clone(&turns);
            named("takes turns", move || {
                for round in 0..4 {
                    match (number % 2, (number / 2 + round) % 2) {
                        (0, 0) => drop((turns.0.read(), thread::sleep(seconds(2)))),
                        (0, _) => drop((turns.0.write(), thread::sleep(seconds(2)))),
                        (_, 0) => drop((turns.1.read(), thread::sleep(seconds(2)))),
                        (_, _) => drop((turns.1.write(), thread::sleep(seconds(2)))),
                    }
                }
            });
        }
        // Two threads read, and one of them lets the writer wait.
        let shared = Arc::new((RwLock::new(0), FairMutex::new(0)));
        for reads in [true, true, false] {
            let shared = Arc::clone(&shared);
            named("shares", move || {
                if reads {
                    let _read = shared.0.read();
                    let _fair = shared.1.lock();
                    thread::sleep(seconds(3));
                } else {
                    thread::sleep(Duration::from_millis(1));
                    *shared.0.write() += 1;
                }
            });
        }
    });
}

/// The search repeats a run with such waits, and must not affect it.
#[test]
fn the_search_for_deadlocks_ignores_long_waits_and_does_not_change_the_run() {
    for seed in ["1", "2", "3", "4", "5", "6"] {
        let [with, without] =
            [&[("LAB_SEED", seed)][..], &[("LAB_SEED", seed), (OFF, "1")]].map(|environment| {
                let run = inner("deadlocks::good_waits", environment);
                assert!(run.passed, "{}", run.text);
                run.value("trace").to_owned()
            });
        assert_eq!(with, without);
    }
}

#[test]
fn good_end_of_a_node() {
    minute("deadlocks::good_end_of_a_node", || {
        let node = Node::new("killed");
        let lock = Mutex::new(0);
        node.spawn("twice".into(), move || lock_both(&lock, &lock)).expect("a thread");
        node.abandon();
    });
}

#[test]
fn a_deadlock_of_an_abandoned_node_is_no_failure() {
    let run = inner("deadlocks::good_end_of_a_node", &[]);
    assert!(run.passed, "{}", run.text);
}
