//! An observer reads a node's state without changing the run.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::Duration;

use labsim::node::Node;
use labsim::{Test, name_of, sampling};

static OF_STD: Mutex<u8> = Mutex::new(0);
static OF_PARKING_LOT: parking_lot::Mutex<u8> = parking_lot::Mutex::new(0);
static SEEN: Mutex<Vec<u8>> = Mutex::new(Vec::new());

fn read() {
    let one = *OF_STD.lock().unwrap();
    let sum = one + *OF_PARKING_LOT.lock();
    SEEN.lock().unwrap().push(sum);
}

/// Sleeps once with the guard, and once without it.
fn count(mut guard: impl std::ops::DerefMut<Target = u8>) {
    *guard += 10;
    thread::sleep(Duration::from_millis(1));
    *guard -= 9;
    drop(guard);
    thread::sleep(Duration::from_millis(1));
}

#[test]
fn a_read_that_finds_a_lock_held_is_abandoned() {
    Test::new(&name_of(&|| ())).run(|_| {
        sampling::on_rest(|_| _ = sampling::try_read(&mut read));
        let work = || (count(OF_STD.lock().unwrap()), count(OF_PARKING_LOT.lock()));
        Node::new("a").spawn("counter".into(), work).unwrap().join().unwrap();
        assert_eq!(*SEEN.lock().unwrap(), [1, 2]);
        String::new()
    });
}

#[test]
fn only_a_copy_reads_through_held_locks() {
    Test::new(&name_of(&|| ())).run(|_| {
        let mut guards = (OF_STD.lock().unwrap(), OF_PARKING_LOT.lock());
        (*guards.0, *guards.1) = (3, 4);
        assert!(!sampling::read_despite_locks(&mut read));
        let seen = labsim::what_if(|| {
            sampling::read_despite_locks(&mut read);
            SEEN.lock().unwrap().clone()
        });
        assert_eq!(seen.unwrap().unwrap(), [7]);
        String::new()
    });
}

/// The watchdog samples the stack of a thread that computes for long, also during a read. A sample that did not end
/// would fail the run as a busy loop.
#[test]
fn a_sample_of_the_stack_ends_even_if_it_interrupts_a_read() {
    /// The reads of one rest take long enough for a sample. Even in an emulator, they are no busy loop.
    const READS: u32 = 20_000;
    const RESTS: u32 = 10;
    static DONE: AtomicU32 = AtomicU32::new(0);
    Test::new(&name_of(&|| ())).run(|_| {
        sampling::on_rest(|_| {
            for _ in 0..READS {
                sampling::try_read(&mut || _ = DONE.fetch_add(1, Ordering::Relaxed));
            }
        });
        let rest = || (0..RESTS).for_each(|_| thread::sleep(Duration::from_millis(1)));
        Node::new("a").spawn("sleeper".into(), rest).unwrap().join().unwrap();
        assert!(DONE.load(Ordering::Relaxed) >= RESTS * READS);
        String::new()
    });
}
