//! Waits with a time limit end slightly after it, as on a real system. So a loop that waits for the remaining
//! time, until more than the whole time has passed, ends.
//!
//! Each way to wait has its own test, and therefore its own process.

use std::collections::BTreeSet;
use std::sync::{Condvar, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use labsim::node::Node;
use labsim::{RunInfo, Test};

const TIMEOUT: Duration = Duration::from_millis(300);

/// A thread that repeatedly waits for the rest of its timeout must finish soon.
fn waits_for_the_rest<W: FnMut(Duration)>(name: &str, make: impl FnOnce() -> W + Send + 'static) {
    Test::new(name).runs(12).run(move |_: RunInfo| {
        let mut wait = make();
        let start = Instant::now();
        let mut waits = 0;
        while let Some(rest) = TIMEOUT.checked_sub(start.elapsed()) {
            assert!(waits < 10_000, "no end: {rest:?} are left");
            wait(rest);
            waits += 1;
        }
        assert!(start.elapsed() < TIMEOUT + Duration::from_millis(2), "{:?}", start.elapsed());
        format!("{waits} waits")
    });
}

#[test]
fn sleeping() {
    waits_for_the_rest("waits::sleeping", || thread::sleep);
}

#[test]
fn parking() {
    waits_for_the_rest("waits::parking", || thread::park_timeout);
}

#[test]
fn condvar_of_std() {
    waits_for_the_rest("waits::condvar_of_std", || {
        let pair = (Mutex::new(()), Condvar::new());
        move |time| drop(pair.1.wait_timeout(pair.0.lock().unwrap(), time))
    });
}

#[test]
fn condvar_of_parking_lot() {
    waits_for_the_rest("waits::condvar_of_parking_lot", || {
        let pair = (parking_lot::Mutex::new(()), parking_lot::Condvar::new());
        move |time| {
            pair.1.wait_for(&mut pair.0.lock(), time);
        }
    });
}

#[test]
fn channel_of_std() {
    waits_for_the_rest("waits::channel_of_std", || {
        let (sender, receiver) = mpsc::channel::<()>();
        move |time| {
            assert!(receiver.recv_timeout(time).is_err());
            let _ = &sender;
        }
    });
}

#[test]
fn channel_of_crossbeam() {
    waits_for_the_rest("waits::channel_of_crossbeam", || {
        let (sender, receiver) = crossbeam_channel::bounded::<()>(0);
        move |time| {
            assert!(receiver.recv_timeout(time).is_err());
            let _ = &sender;
        }
    });
}

#[test]
fn timer_of_futures() {
    waits_for_the_rest("waits::timer_of_futures", || {
        |time| futures::executor::block_on(futures_timer::Delay::new(time))
    });
}

/// Another thread keeps the time, as in asynchronous code. `round` is the precision of its timer.
fn timer_thread(round: fn(Duration) -> Duration) -> impl FnMut(Duration) {
    let (ask, asked) = mpsc::channel::<Duration>();
    let (tell, told) = mpsc::channel();
    thread::spawn(move || {
        for time in asked {
            let until = Instant::now() + round(time);
            while let Some(left) = until.checked_duration_since(Instant::now()).filter(|left| !left.is_zero())
            {
                thread::sleep(left);
            }
            if tell.send(()).is_err() {
                return;
            }
        }
    });
    move |time| {
        ask.send(time).unwrap();
        told.recv().unwrap();
    }
}

#[test]
fn a_thread_that_keeps_the_time() {
    waits_for_the_rest("waits::a_thread_that_keeps_the_time", || timer_thread(|time| time));
}

/// This timer ends up to a millisecond early. The remaining time is then rounded to zero, and the timer
/// answers at once, again and again. No thread sleeps, so only reading the clock takes time.
#[test]
fn a_thread_that_counts_milliseconds() {
    waits_for_the_rest("waits::a_thread_that_counts_milliseconds", || {
        timer_thread(|time| Duration::from_millis(time.as_millis() as u64))
    });
}

/// Calls the kernel's functions directly, on clocks of different speeds, for times in the future, the present
/// and the past.
#[test]
fn every_wait_ends_after_its_deadline() {
    fn clock_of(clock: libc::clockid_t) -> Duration {
        let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: writes the time.
        assert_eq!(unsafe { libc::clock_gettime(clock, &mut now) }, 0);
        Duration::new(now.tv_sec as u64, now.tv_nsec as u32)
    }

    fn sleep(clock: libc::clockid_t, flags: i32, time: Duration) {
        let time = libc::timespec { tv_sec: time.as_secs() as _, tv_nsec: time.subsec_nanos().into() };
        // SAFETY: reads the time.
        assert_eq!(unsafe { libc::clock_nanosleep(clock, flags, &time, std::ptr::null_mut()) }, 0);
    }

    /// Waits at a futex that no thread wakes.
    fn wait(clock: libc::clockid_t, absolute: bool, time: Duration) {
        let time = libc::timespec { tv_sec: time.as_secs() as _, tv_nsec: time.subsec_nanos().into() };
        let wall = if clock == libc::CLOCK_REALTIME { libc::FUTEX_CLOCK_REALTIME } else { 0 };
        let op = if absolute { libc::FUTEX_WAIT_BITSET | wall } else { libc::FUTEX_WAIT };
        let word = 0u32;
        let nobody = std::ptr::null::<u32>();
        // SAFETY: reads the word and the time.
        let result = unsafe {
            libc::syscall(libc::SYS_futex, &word, op | libc::FUTEX_PRIVATE_FLAG, 0, &time, nobody, !0u32)
        };
        assert_eq!(result, -1);
        assert_eq!(std::io::Error::last_os_error().raw_os_error(), Some(libc::ETIMEDOUT));
    }

    Test::new("waits::every_wait_ends_after_its_deadline").runs(12).run(|_: RunInfo| {
        let on_clock = |drift_ppm: i64| {
            for nanos in [0, 1, 999, 1_000, 1_001, 1_000_000] {
                let time = Duration::from_nanos(nanos);
                for clock in [libc::CLOCK_MONOTONIC, libc::CLOCK_REALTIME] {
                    let ends = |how: &str, wait: &dyn Fn(Duration)| {
                        let start = clock_of(clock);
                        wait(start);
                        let took = clock_of(clock) - start;
                        assert!(took > time, "{how}: {took:?} for {time:?}, drift {drift_ppm}");
                        assert!(took < time + Duration::from_millis(2), "{how}: {took:?} for {time:?}");
                    };
                    ends("sleep", &|_| sleep(clock, 0, time));
                    ends("sleep until", &|start| sleep(clock, libc::TIMER_ABSTIME, start + time));
                    ends("futex", &|_| wait(clock, false, time));
                    ends("futex until", &|start| wait(clock, true, start + time));
                }
            }
            let start = Instant::now();
            sleep(libc::CLOCK_MONOTONIC, libc::TIMER_ABSTIME, Duration::from_secs(1));
            wait(libc::CLOCK_REALTIME, true, Duration::from_secs(1));
            assert!(!start.elapsed().is_zero(), "a wait until a time that is past takes time");
        };
        for drift_ppm in [0, 400_000, -900_000, -333_333] {
            let node = Node::new("n");
            node.set_clock(0, drift_ppm);
            node.spawn("waits".into(), move || on_clock(drift_ppm)).unwrap().join().unwrap();
        }
        String::new()
    });
}

/// Programs use the time as a unique name, or its last digits as a random number.
#[test]
fn threads_that_read_the_clock_at_the_same_moment_see_different_times() {
    const THREADS: usize = 8;
    Test::new("waits::threads_that_read_the_clock_at_the_same_moment_see_different_times").runs(12).run(
        |_: RunInfo| {
            let look = |wait: Duration| {
                let look = move || {
                    thread::sleep(wait);
                    Instant::now()
                };
                let threads: Vec<_> = (0..THREADS).map(|_| thread::spawn(look)).collect();
                threads.into_iter().map(|thread| thread.join().unwrap()).collect::<BTreeSet<_>>()
            };
            assert_eq!(look(Duration::ZERO).len(), THREADS);
            let woken = look(TIMEOUT);
            assert_eq!(woken.len(), THREADS);
            assert!(*woken.last().unwrap() - *woken.first().unwrap() > Duration::from_micros(5), "{woken:?}");
            format!("{woken:?}")
        },
    );
}
