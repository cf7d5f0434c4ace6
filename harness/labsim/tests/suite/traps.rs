//! One test for each known or expected problem of ordinary threads in virtual time.

use std::cell::{Cell, RefCell};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use crate::common::own_process::alone;
use crate::common::{fails_saying, inner, is_inner, trace};
use labsim::{Handover, Options, RunInfo, Schedule, Test};

fn ms(n: u64) -> Duration {
    Duration::from_millis(n)
}

/// Preempts at every second allocation and every second synchronising call.
fn nervous() -> Options {
    Options { schedule: Schedule::Uniform { alloc_one_in: 2, sync_one_in: 2 }, ..Options::new(0) }
}

/// Libraries keep state for the life of a process, so every run must be the first of its process.
#[test]
fn every_run_has_a_process_of_its_own() {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let here = std::process::id();
    Test::new("traps::every_run_has_a_process_of_its_own").runs(5).run(move |_: RunInfo| {
        assert_eq!(RUNS.fetch_add(1, Ordering::Relaxed), 0);
        assert_eq!(
            std::process::id(),
            here,
            "the body runs in the process that built it, which is the child"
        );
        String::new()
    });
    assert_eq!(RUNS.load(Ordering::Relaxed), 0, "nothing ran here");
}

/// The heap, stacks and thread-locals of run threads have the same addresses in each process, even if the
/// system randomises addresses.
#[test]
fn addresses_are_fixed() {
    thread_local!(static LOCAL: AtomicU64 = const { AtomicU64::new(0) });
    Test::new("traps::addresses_are_fixed").run(|_: RunInfo| {
        let (heap, stack, local) = thread::spawn(|| {
            let (heap, stack) = (Box::new(0u8), 0u8);
            let local = LOCAL.with(|local| std::ptr::from_ref(local) as usize);
            (std::ptr::from_ref(&*heap) as usize, std::ptr::from_ref(&stack) as usize, local)
        })
        .join()
        .unwrap();
        labsim::trace_event(heap as u64 ^ (stack as u64).rotate_left(20) ^ (local as u64).rotate_left(40));
        String::new()
    });
}

#[test]
fn addresses_are_fixed_though_randomised() {
    let traces: Vec<_> = (0..5)
        .map(|_| trace("traps::addresses_are_fixed", 1, &[("LABSIM_KEEP_RANDOMIZATION", "1")]))
        .collect();
    assert!(traces.iter().all(|trace| *trace == traces[0]), "{traces:?}");
    assert_eq!(trace("traps::addresses_are_fixed", 1, &[]), traces[0]);
}

/// The end of a thread, with its thread-local destructors, is part of the run: it wakes other threads and
/// waits for them.
#[test]
fn thread_locals_are_dropped_inside_the_run() {
    struct Last(mpsc::Sender<Instant>);
    impl Drop for Last {
        fn drop(&mut self) {
            thread::sleep(ms(1000));
            self.0.send(Instant::now()).unwrap();
        }
    }
    thread_local!(static LAST: std::cell::RefCell<Option<Last>> = const { std::cell::RefCell::new(None) });
    Test::new("traps::thread_locals_are_dropped_inside_the_run").runs(4).run(|_: RunInfo| {
        let (sender, receiver) = mpsc::channel();
        let start = Instant::now();
        thread::spawn(move || LAST.set(Some(Last(sender))));
        let dropped = receiver.recv().unwrap() - start;
        assert!(dropped >= ms(1000) && dropped < ms(1010), "{dropped:?}");
        String::new()
    });
}

/// The standard library drops a thread's own handle in the destructor of a key. When libc called it, it ran
/// at the same time as the next thread. A block was then free in some runs but not in others, and later locks
/// had different addresses.
#[test]
fn destructors_of_keys_run_inside_the_run() {
    unsafe extern "C" fn farewell(sender: *mut libc::c_void) {
        // SAFETY: made by `Box::into_raw` below, and given here once.
        let sender = unsafe { Box::from_raw(sender.cast::<mpsc::Sender<bool>>()) };
        thread::sleep(ms(1000));
        sender.send(labsim::is_simulated()).unwrap();
    }
    Test::new("traps::destructors_of_keys_run_inside_the_run").runs(4).run(|_: RunInfo| {
        let mut key = 0;
        // SAFETY: writes the key.
        assert_eq!(unsafe { libc::pthread_key_create(&mut key, Some(farewell)) }, 0);
        let (sender, receiver) = mpsc::channel();
        let start = Instant::now();
        thread::spawn(move || {
            let sender = Box::into_raw(Box::new(sender));
            // SAFETY: the key was made above.
            assert_eq!(unsafe { libc::pthread_setspecific(key, sender.cast()) }, 0);
        });
        assert_eq!(receiver.recv(), Ok(true));
        assert!(start.elapsed() >= ms(1000));
        String::new()
    });
}

/// Threads use the same stack one after the other, with the same addresses for their thread-locals. Each
/// thread must find them as if it were the first.
#[test]
fn every_thread_finds_new_thread_locals() {
    struct Loud(mpsc::Sender<u64>, u64);
    impl Drop for Loud {
        fn drop(&mut self) {
            // This destructor runs last, so it may be the first code to access another thread-local.
            self.0.send(self.1 + COUNT.get()).unwrap();
            COUNT.set(1_000);
        }
    }
    thread_local! {
        static COUNT: Cell<u64> = const { Cell::new(7) };
        static ZERO: Cell<u64> = const { Cell::new(0) };
        static LAZY: Cell<u64> = Cell::new(Instant::now().elapsed().as_secs() + 3);
        static LOUD: RefCell<Option<Loud>> = const { RefCell::new(None) };
    }
    Test::new("traps::every_thread_finds_new_thread_locals").runs(4).run(|_: RunInfo| {
        let mut key = 0;
        // SAFETY: writes the key.
        assert_eq!(unsafe { libc::pthread_key_create(&mut key, None) }, 0);
        let (sender, receiver) = mpsc::channel();
        let lives: Vec<_> = (0..5)
            .map(|i| {
                let sender = sender.clone();
                let life = move || {
                    // SAFETY: the key was made above.
                    let found = unsafe { libc::pthread_getspecific(key) } as u64;
                    // SAFETY: the address of the thread's own errno.
                    let errno = unsafe { *libc::__errno_location() };
                    let found = [found, COUNT.get(), ZERO.get(), LAZY.get(), errno as u64];
                    assert!(LOUD.with_borrow(Option::is_none));
                    // SAFETY: as above; no thread uses the value.
                    unsafe {
                        assert_eq!(libc::pthread_setspecific(key, 99 as *const _), 0);
                        *libc::__errno_location() = libc::EINTR;
                    }
                    [&COUNT, &ZERO, &LAZY].into_iter().for_each(|local| local.set(local.get() + 100));
                    LOUD.set(Some(Loud(sender, i)));
                    let name = thread::current().name().map(str::to_owned);
                    (std::ptr::from_ref(&COUNT.with(Cell::as_ptr)) as usize, found, name)
                };
                thread::Builder::new().name(format!("life {i}")).spawn(life).unwrap().join().unwrap()
            })
            .collect();
        for (i, (address, found, name)) in lives.iter().enumerate() {
            assert_eq!((*address, found, name), (lives[0].0, &[0, 7, 0, 3, 0], &Some(format!("life {i}"))));
        }
        drop(sender);
        assert_eq!(receiver.iter().collect::<Vec<_>>(), [107, 108, 109, 110, 111]);
        String::new()
    });
}

/// A debugger shows the names that the system knows.
#[test]
fn kernel_threads_bear_the_names_of_their_threads() {
    if is_inner() {
        return Test::new("traps::kernel_threads_bear_the_names_of_their_threads").run(|_: RunInfo| {
            let names = ["one", "another"].map(|name| {
                let comm = || std::fs::read_to_string("/proc/thread-self/comm").unwrap().trim().to_owned();
                thread::Builder::new().name(name.into()).spawn(comm).unwrap().join().unwrap()
            });
            names.join("-and-")
        });
    }
    let again = inner("traps::kernel_threads_bear_the_names_of_their_threads", &[("LAB_HANDOVER", "futex")]);
    assert!(again.passed && again.text.contains("ok; one-and-another;"), "{}", again.text);
}

/// With several runs in one process, each run leaves its first thread, which waits for ever. The idle kernel
/// threads of its other threads must end.
#[test]
fn runs_in_one_process_leave_few_kernel_threads() {
    const AT_ONCE: usize = 40;
    const RUNS: usize = 6;
    if is_inner() {
        for seed in 0..RUNS as u64 {
            let handover = if seed % 2 == 0 { Handover::Fast } else { Handover::Futex };
            let report = labsim::run(Options { handover, ..Options::new(seed) }, || {
                let threads: Vec<_> = (0..AT_ONCE).map(|_| thread::spawn(|| thread::sleep(ms(1)))).collect();
                threads.into_iter().for_each(|thread| thread.join().unwrap());
            });
            report.result.unwrap();
        }
        let kernel_threads = || std::fs::read_dir("/proc/self/task").unwrap().count();
        let start = Instant::now();
        while kernel_threads() > AT_ONCE + RUNS + 4 && start.elapsed() < ms(20_000) {
            thread::sleep(ms(10));
        }
        println!("kernel_threads={}", kernel_threads());
        return;
    }
    let again = inner("traps::runs_in_one_process_leave_few_kernel_threads", &[]);
    let left: usize = again.value("kernel_threads").parse().unwrap();
    assert!(again.passed && (AT_ONCE..=AT_ONCE + RUNS + 4).contains(&left), "{left}");
}

/// Reading the clock takes almost no time unless a thread does nothing else.
#[test]
fn reading_the_clock_takes_almost_no_time() {
    Test::new("traps::reading_the_clock_takes_almost_no_time").options(nervous()).runs(4).run(
        |_: RunInfo| {
            for _ in 0..100 {
                let start = Instant::now();
                assert!(
                    (0..10).all(|_| start.elapsed() < Duration::from_micros(1)),
                    "a few looks at the clock are cheap"
                );
                thread::sleep(ms(1));
            }
            let start = Instant::now();
            while start.elapsed() < ms(10_000) {}
            String::new()
        },
    );
}

/// New threads register their stacks under a spin lock and allocate while they hold it. If one is preempted
/// there, the next one spins for ever.
#[test]
fn starting_threads_under_preemption_does_not_spin() {
    Test::new("traps::starting_threads_under_preemption_does_not_spin").options(nervous()).runs(8).run(
        |_: RunInfo| {
            let started = AtomicU64::new(0);
            thread::scope(|scope| {
                for _ in 0..10 {
                    scope.spawn(|| {
                        thread::scope(|scope| {
                            for _ in 0..20 {
                                scope.spawn(|| started.fetch_add(1, Ordering::Relaxed));
                            }
                        });
                    });
                }
            });
            assert_eq!(started.into_inner(), 200);
            String::new()
        },
    );
}

/// This thread asks for its stack as the standard library does for a new thread. Regression test: such a
/// thread was never preempted or stopped afterwards.
#[test]
fn a_thread_that_asks_for_its_stack_is_like_any_other() {
    Test::new("traps::a_thread_that_asks_for_its_stack_is_like_any_other").runs(4).run(|_: RunInfo| {
        let node = labsim::node::Node::new("n");
        let work = || {
            let mut attributes = std::mem::MaybeUninit::uninit();
            // SAFETY: the attributes are for this call to fill.
            assert_eq!(unsafe { libc::pthread_getattr_np(libc::pthread_self(), attributes.as_mut_ptr()) }, 0);
            loop {
                thread::sleep(ms(1));
            }
        };
        node.spawn("t".into(), work).unwrap();
        thread::sleep(ms(10));
        node.crash_hard();
        thread::sleep(ms(10));
        assert_eq!(node.alive(), [""; 0]);
        String::new()
    });
}

/// A thread allocates, or wakes no other thread, until another one has run. Regression test: with schedules
/// that do not preempt, it did so for ever.
#[test]
fn a_thread_that_spins_until_another_one_has_run_is_preempted_in_time() {
    // The limit is a number of rounds instead of CPU time, because each wake is a system call, and an emulator
    // makes those very slow.
    const ROUNDS_MAX: u32 = 1_000_000;
    let options = Options { busy_max: Duration::MAX, ..Options::new(0) };
    let test = Test::new("traps::a_thread_that_spins_until_another_one_has_run_is_preempted_in_time");
    test.options(options).runs(24).run(|_: RunInfo| {
        let condition = std::sync::Condvar::new();
        let allocate = || drop(std::hint::black_box(Box::new(1)));
        let wake = || condition.notify_all();
        for spin in [&allocate as &dyn Fn(), &wake] {
            let other_ran = AtomicBool::new(false);
            thread::scope(|scope| {
                scope.spawn(|| other_ran.store(true, Ordering::SeqCst));
                let mut rounds = 0;
                while !other_ran.load(Ordering::SeqCst) {
                    assert!(rounds < ROUNDS_MAX, "the other thread has not run");
                    spin();
                    rounds += 1;
                }
            });
        }
        String::new()
    });
}

/// Any process may send the signal that asks a busy thread for its stack. Regression test: a thread that
/// received it stopped for good.
#[test]
fn a_signal_from_another_process_does_not_stop_a_thread() {
    for handover in ["fast", "futex"] {
        trace("traps::signalled", 1, &[("LAB_HANDOVER", handover), ("LAB_TIMEOUT", "10")]);
    }
}

#[test]
fn signalled() {
    Test::new("traps::signalled").run(|_: RunInfo| {
        // SAFETY: sends the calling thread a signal that is ignored by default.
        let raise = || assert_eq!(unsafe { libc::raise(libc::SIGURG) }, 0);
        thread::spawn(raise).join().unwrap();
        raise();
        String::new()
    });
}

/// Backtraces call back into the program under a lock of the C library.
#[test]
fn backtraces_and_panics_under_preemption() {
    Test::new("traps::backtraces_and_panics_under_preemption").options(nervous()).runs(4).run(
        |_: RunInfo| {
            thread::scope(|scope| {
                for i in 0..4 {
                    scope.spawn(move || {
                        let trace = std::backtrace::Backtrace::force_capture().to_string();
                        assert!(trace.contains("backtraces_and_panics"));
                        let caught = std::panic::catch_unwind(|| assert!(i > 10, "never"));
                        assert!(caught.is_err());
                    });
                }
            });
            String::new()
        },
    );
}

/// The thread that waits for the run is not part of it, so the run must wait in the kernel for locks held by
/// that thread. The lock of standard output is an example, if runs share a process with the test harness.
#[test]
fn outsiders_are_woken() {
    alone(|| {
        let (held, released) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicBool::new(false)));
        let (lock, theirs) = (Arc::new(std::sync::Mutex::new(())), Arc::clone(&held));
        let (starts, started) = mpsc::channel();
        let outsider = thread::spawn({
            let (lock, released) = (Arc::clone(&lock), Arc::clone(&released));
            move || {
                starts.send(()).unwrap();
                while !theirs.load(Ordering::SeqCst) {
                    thread::sleep(ms(1));
                }
                drop(lock.lock().unwrap());
                released.store(true, Ordering::SeqCst);
            }
        });
        started.recv().unwrap();
        let report = labsim::run(Options::new(1), move || {
            let guard = lock.lock().unwrap();
            held.store(true, Ordering::SeqCst);
            // Takes real time, so that the outside thread starts to wait. Virtual sleeps take none.
            let spin = std::hint::black_box(300_000_000u64);
            (0..spin).for_each(|i| {
                std::hint::black_box(i);
            });
            drop(guard);
        });
        assert!(report.result.is_ok());
        outsider.join().unwrap();
        assert!(released.load(Ordering::SeqCst));
    });
}

/// The test's name comes from its code. The thread has another name with `--test-threads=1`.
#[test]
fn names_come_from_the_code() {
    let name = labsim::name_of(&|| ());
    assert_eq!(name, "traps::names_come_from_the_code");
}

/// Observing a run must not change it.
#[test]
fn watched() {
    // Read before the run, because whatever a run reads and allocates is part of it.
    let lines = std::env::var("LABSIM_TEST_LINES").map_or(0, |n| n.parse().unwrap());
    Test::new("traps::watched").run(move |_: RunInfo| {
        let log = Arc::new(std::sync::Mutex::new(Vec::new()));
        let value = Arc::new(parking_lot::Mutex::new(0u64));
        let threads: Vec<_> = (0..4u64)
            .map(|i| {
                let (log, value) = (Arc::clone(&log), Arc::clone(&value));
                thread::spawn(move || {
                    for k in 0..20 {
                        let read = *value.lock();
                        let boxed = Box::new(read + i);
                        labsim::observe(|| {
                            for line in 0..lines {
                                let text = format!("{:?} {line} {:?}", Instant::now(), rand::random::<u64>());
                                println!("{text}");
                                log.lock().unwrap().push(text);
                            }
                        });
                        *value.lock() = boxed.wrapping_mul(31);
                        thread::sleep(Duration::from_micros(k % 3 * 100));
                    }
                    let _ = thread::Builder::new().spawn(|| panic!("on purpose")).unwrap().join();
                })
            })
            .collect();
        threads.into_iter().for_each(|thread| thread.join().unwrap());
        labsim::trace_event(*value.lock());
        String::new()
    });
}

#[test]
fn watching_leaves_no_trace() {
    for seed in 1..6 {
        let plain = trace("traps::watched", seed, &[("RUST_BACKTRACE", "0")]);
        for environment in [
            [("RUST_BACKTRACE", "1"), ("LABSIM_TEST_LINES", "0")],
            [("RUST_BACKTRACE", "full"), ("LABSIM_TEST_LINES", "0")],
            [("RUST_BACKTRACE", "0"), ("LABSIM_TEST_LINES", "1")],
            [("RUST_BACKTRACE", "1"), ("LABSIM_TEST_LINES", "7")],
        ] {
            assert_eq!(trace("traps::watched", seed, &environment), plain, "seed {seed}, {environment:?}");
        }
    }
}

/// Standard input does not follow virtual time.
#[test]
fn bad_input() {
    if is_inner() {
        Test::new("traps::bad_input").run(|_: RunInfo| {
            let refused = std::net::TcpListener::bind("127.0.0.1:0").unwrap_err();
            assert_eq!(refused.kind(), std::io::ErrorKind::PermissionDenied);
            assert!(std::os::unix::net::UnixStream::pair().is_err());
            std::io::stdin().read_line(&mut String::new()).unwrap();
            String::new()
        });
    }
}

#[test]
fn real_input_is_refused_clearly() {
    let says = ["cannot use the network", "cannot use sockets", "cannot read standard input", "FAILED"];
    fails_saying("traps::bad_input", &[], &says);
}

/// The size of a thread pool depends on the number of processors, so this number is always the same.
#[test]
fn the_number_of_processors_is_fixed() {
    Test::new("traps::the_number_of_processors_is_fixed").run(|_: RunInfo| {
        assert!(thread::available_parallelism().unwrap().get() <= 4);
        String::new()
    });
}

/// Thousands of short threads, detached and joined, with frequent preemption.
#[test]
fn thousands_of_threads() {
    Test::new("traps::thousands_of_threads").runs(2).run(|_: RunInfo| {
        let (sender, receiver) = crossbeam_channel::unbounded();
        for round in 0..50u64 {
            let handles: Vec<_> = (0..100u64)
                .map(|i| {
                    let sender = sender.clone();
                    thread::spawn(move || {
                        if i % 3 == 0 {
                            thread::sleep(Duration::from_micros(i));
                        }
                        sender.send(round * i).unwrap();
                    })
                })
                .collect();
            // The others are detached.
            handles.into_iter().step_by(2).for_each(|handle| handle.join().unwrap());
        }
        drop(sender);
        let sum = receiver.iter().sum::<u64>();
        assert_eq!(sum, (0..50).sum::<u64>() * (0..100).sum::<u64>());
        String::from("5,000 threads")
    });
}

/// A thousand threads at once.
#[test]
fn a_thousand_at_once() {
    Test::new("traps::a_thousand_at_once").run(|_: RunInfo| {
        let handles: Vec<_> = (0..1000)
            .map(|i| {
                thread::spawn(move || {
                    thread::sleep(ms(i % 37));
                    i
                })
            })
            .collect();
        assert_eq!(handles.into_iter().map(|handle| handle.join().unwrap()).sum::<u64>(), 499_500);
        String::new()
    });
}
