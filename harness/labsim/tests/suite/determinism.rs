//! One seed gives one run: the same trace in every process, for programs that use features which often
//! differ.
//!
//! Each program is also an ordinary test. The tests at the end run them repeatedly and compare the traces.
//! For more repetitions, use `LABSIM_REPEAT=1000 cargo test -p labsim determinism::`.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Barrier, Condvar, Mutex, RwLock, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use labsim::{RunInfo, Test};
use rand::RngExt;

fn ms(n: u64) -> Duration {
    Duration::from_millis(n)
}

/// Adds a program's result to the trace, so that equal schedules with different results are found too.
fn saw(value: u64) -> String {
    labsim::trace_event(value);
    String::new()
}

fn mix(acc: u64, value: u64) -> u64 {
    (acc ^ value).wrapping_mul(0x100_0000_01b3).rotate_left(7)
}

/// Eight threads that sleep, lock, wait with a timeout, and send. The result also depends on hash order and
/// random numbers.
#[test]
fn world() {
    Test::new("determinism::world").run(|_: RunInfo| {
        let shared = Arc::new((parking_lot::Mutex::new(0u64), parking_lot::Condvar::new()));
        let (sender, receiver) = crossbeam_channel::unbounded();
        let start = Instant::now();
        let workers: Vec<_> = (0..8)
            .map(|i| {
                let (shared, sender) = (Arc::clone(&shared), sender.clone());
                thread::spawn(move || {
                    let mut rng = rand::rng();
                    for k in 0..50 {
                        thread::sleep(ms(rng.random_range(1..50)));
                        let mut guard = shared.0.lock();
                        *guard = mix(*guard, i * 1000 + k);
                        if k % 7 == 0 {
                            thread::sleep(Duration::from_micros(300));
                        }
                        drop(guard);
                        shared.1.notify_all();
                        sender.send(i).unwrap();
                    }
                })
            })
            .collect();
        drop(sender);
        let mut acc = 0;
        let mut counts: HashMap<u64, u64> = HashMap::new();
        loop {
            match receiver.recv_timeout(ms(3)) {
                Ok(i) => *counts.entry(mix(0, i)).or_default() += 1,
                Err(crossbeam_channel::RecvTimeoutError::Timeout) => {
                    let guard = &mut shared.0.lock();
                    acc = mix(acc, u64::from(shared.1.wait_for(guard, ms(5)).timed_out()));
                }
                Err(crossbeam_channel::RecvTimeoutError::Disconnected) => break,
            }
        }
        acc = counts.iter().fold(acc, |acc, (k, v)| mix(acc, k ^ v));
        workers.into_iter().for_each(|worker| worker.join().unwrap());
        acc = mix(acc, *shared.0.lock());
        saw(mix(acc, start.elapsed().as_nanos() as u64))
    });
}

static STATIC_LOCKS: [parking_lot::Mutex<u64>; 4] = [const { parking_lot::Mutex::new(0) }; 4];

/// Contended `parking_lot` locks in statics, on the heap and on a stack. Their addresses determine their
/// queues.
#[test]
fn locks() {
    Test::new("determinism::locks").run(|_: RunInfo| {
        let on_heap: Vec<Box<parking_lot::Mutex<u64>>> = (0..4).map(|_| Box::default()).collect();
        let on_stack: [parking_lot::Mutex<u64>; 4] = Default::default();
        let acc = AtomicU64::new(0);
        thread::scope(|scope| {
            for i in 0..6 {
                let (on_heap, on_stack, acc) = (&on_heap, &on_stack, &acc);
                scope.spawn(move || {
                    let mine: [parking_lot::RwLock<u64>; 4] = Default::default();
                    for k in 0..120usize {
                        let at = (i + k / 20) % 4;
                        let hold = |slot: &mut u64| {
                            *slot = mix(*slot, i as u64);
                            // Close to 0.5 ms, after which `parking_lot` hands a lock to the thread that has
                            // waited longest. It draws the exact time per queue.
                            thread::sleep(Duration::from_micros(((i * 13 + k * 7) % 400) as u64));
                            acc.store(mix(acc.load(Ordering::Relaxed), *slot), Ordering::Relaxed);
                        };
                        match (k / 5) % 3 {
                            0 => hold(&mut STATIC_LOCKS[at].lock()),
                            1 => hold(&mut on_heap[at].lock()),
                            _ => hold(&mut on_stack[at].lock()),
                        }
                        *mine[k % 4].write() += 1;
                    }
                });
            }
        });
        saw(acc.into_inner())
    });
}

/// Maps whose keys are addresses on the heap, on a stack and in thread-locals, with the standard hasher.
#[test]
fn addresses() {
    thread_local!(static LOCAL: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) });
    Test::new("determinism::addresses").run(|_: RunInfo| {
        let seen: Mutex<HashMap<usize, u64>> = Mutex::default();
        thread::scope(|scope| {
            for i in 0..8u64 {
                let seen = &seen;
                scope.spawn(move || {
                    let on_stack = 0u8;
                    let on_heap: Vec<Box<u64>> = (0..50).map(Box::new).collect();
                    LOCAL.with(|local| local.borrow_mut().resize(100 + i as usize, 1));
                    let of_local = LOCAL.with(|local| std::ptr::from_ref(local) as usize);
                    let mut seen = seen.lock().unwrap();
                    seen.insert(std::ptr::from_ref(&on_stack) as usize, i);
                    seen.insert(of_local, i);
                    seen.extend(on_heap.iter().map(|b| (std::ptr::from_ref(&**b) as usize, i)));
                });
            }
        });
        let seen = seen.into_inner().unwrap();
        saw(seen.iter().fold(0, |acc, (address, i)| mix(mix(acc, *address as u64), *i)))
    });
}

/// Detached and joined threads that start and end, with thread-local destructors that lock and send.
#[test]
fn births_and_deaths() {
    struct Farewell(mpsc::Sender<u64>, u64);
    impl Drop for Farewell {
        fn drop(&mut self) {
            thread::sleep(Duration::from_micros(self.1 % 5));
            let _ = self.0.send(self.1);
        }
    }
    thread_local!(static FAREWELL: RefCell<Option<Farewell>> = const { RefCell::new(None) });
    Test::new("determinism::births_and_deaths").run(|_: RunInfo| {
        let (sender, receiver) = mpsc::channel();
        let handles: Vec<_> = (0..200)
            .map(|i| {
                let sender = sender.clone();
                let handle = thread::spawn(move || {
                    FAREWELL.set(Some(Farewell(sender, i)));
                    if i % 3 == 0 {
                        thread::yield_now();
                    }
                    i
                });
                (i % 2 == 0).then_some(handle)
            })
            .collect();
        drop(sender);
        let joined = handles.into_iter().flatten().map(|handle| handle.join().unwrap()).sum::<u64>();
        let order = receiver.iter().fold((0, 0), |(acc, n), i| (mix(acc, i), n + 1));
        assert_eq!((joined, order.1), (9900, 200));
        saw(order.0)
    });
}

/// Panics that unwind through locks and are caught by `join`.
#[test]
fn panics() {
    Test::new("determinism::panics").run(|_: RunInfo| {
        let lock = Arc::new(Mutex::new(0u64));
        let handles: Vec<_> = (0..20)
            .map(|i| {
                let lock = Arc::clone(&lock);
                thread::spawn(move || {
                    let mut guard = lock.lock().unwrap_or_else(|poison| poison.into_inner());
                    *guard = mix(*guard, i);
                    thread::sleep(ms(1));
                    assert!(i % 4 != 0, "number {i} gives up");
                })
            })
            .collect();
        let failed = handles.into_iter().filter_map(|handle| handle.join().err()).count();
        assert_eq!(failed, 5);
        let value = *lock.lock().unwrap_or_else(|poison| poison.into_inner());
        saw(value)
    });
}

/// `std::sync` and `std::thread`: mutex, condition variable, read-write lock, barrier, channel, park, scope.
#[test]
fn std_sync() {
    Test::new("determinism::std_sync").run(|_: RunInfo| {
        let shared = (Mutex::new(0u64), Condvar::new(), RwLock::new(1u64), Barrier::new(6));
        let (sender, receiver) = mpsc::channel();
        let start = Instant::now();
        thread::scope(|scope| {
            for i in 0..6u64 {
                let (shared, sender) = (&shared, sender.clone());
                scope.spawn(move || {
                    for k in 0..30 {
                        let mut guard = shared.0.lock().unwrap();
                        *guard = mix(*guard, i);
                        if k % 10 == 0 {
                            thread::sleep(ms(1));
                        }
                        shared.1.notify_one();
                        drop(shared.1.wait_timeout(guard, Duration::from_micros(700 + i)).unwrap());
                        let mut writer = shared.2.write().unwrap();
                        *writer = mix(*writer, i);
                        drop(writer);
                        thread::yield_now();
                        thread::park_timeout(Duration::from_micros(50));
                        shared.3.wait();
                    }
                    sender.send(i).unwrap();
                });
            }
        });
        drop(sender);
        let acc = receiver.iter().fold(start.elapsed().as_nanos() as u64, mix);
        saw(mix(acc, mix(*shared.0.lock().unwrap(), *shared.2.read().unwrap())))
    });
}

/// `futures`: a thread pool, timers, `block_on`, one-shot channels.
#[test]
fn futures() {
    use ::futures::channel::oneshot;
    use ::futures::executor::{ThreadPool, block_on};
    Test::new("determinism::futures").run(|_: RunInfo| {
        let pool = ThreadPool::builder().pool_size(4).create().unwrap();
        let start = Instant::now();
        let mut acc = 0;
        for i in 0..50 {
            let (sender, receiver) = oneshot::channel();
            pool.spawn_ok(async move {
                futures_timer::Delay::new(ms(20 + i % 7)).await;
                let _ = sender.send(i);
            });
            acc = mix(acc, block_on(receiver).unwrap());
        }
        saw(mix(acc, start.elapsed().as_nanos() as u64))
    });
}

/// A multi-threaded `tokio` runtime with time.
#[test]
fn tokio() {
    Test::new("determinism::tokio").run(|_: RunInfo| {
        let runtime =
            ::tokio::runtime::Builder::new_multi_thread().worker_threads(3).enable_time().build().unwrap();
        let order = Arc::new(Mutex::new(0));
        let start = Instant::now();
        runtime.block_on(async {
            let tasks: Vec<_> = (0..20)
                .map(|i| {
                    let order = Arc::clone(&order);
                    ::tokio::spawn(async move {
                        for k in 0..5 {
                            ::tokio::time::sleep(ms(i * k)).await;
                            let mut order = order.lock().unwrap();
                            *order = mix(*order, i);
                        }
                    })
                })
                .collect();
            for task in tasks {
                task.await.unwrap();
            }
        });
        let order = *order.lock().unwrap();
        saw(mix(order, start.elapsed().as_nanos() as u64))
    });
}

/// Threads of a node that stalls, also where they release a mutex that no other thread waits for.
#[test]
fn stalls() {
    Test::new("determinism::stalls").run(|_: RunInfo| {
        let node = labsim::node::Node::new("n");
        node.set_stalls(3, ms(5));
        let values = Arc::new((parking_lot::Mutex::new(0), Mutex::new(0)));
        let work = |i| {
            let values = Arc::clone(&values);
            move || {
                for _ in 0..50 {
                    thread::sleep(ms(1));
                    let read = *values.0.lock();
                    *values.0.lock() = mix(read, i);
                    let read = *values.1.lock().unwrap();
                    *values.1.lock().unwrap() = mix(read, i);
                }
            }
        };
        let threads: Vec<_> = (0..4).map(|i| node.spawn(format!("t{i}"), work(i)).unwrap()).collect();
        threads.into_iter().for_each(|thread| thread.join().unwrap());
        let values = (*values.0.lock(), *values.1.lock().unwrap());
        saw(mix(values.0, values.1))
    });
}

/// Threads start while another one holds a bucket of `parking_lot`'s table, as a preempted thread may.
#[test]
fn held_buckets() {
    Test::new("determinism::held_buckets").run(|_: RunInfo| {
        let locks = [0u8; 64];
        for lock in &locks {
            let start_thread = |_| {
                thread::spawn(|| {});
                thread::sleep(ms(1));
                parking_lot_core::DEFAULT_UNPARK_TOKEN
            };
            // SAFETY: no lock has this address, and the closure neither panics nor calls `parking_lot`.
            unsafe { parking_lot_core::unpark_one(std::ptr::from_ref(lock).addr(), start_thread) };
            thread::sleep(ms(1));
        }
        String::new()
    });
}

const PROGRAMS: [&str; 9] = [
    "determinism::world",
    "determinism::locks",
    "determinism::addresses",
    "determinism::births_and_deaths",
    "determinism::panics",
    "determinism::std_sync",
    "determinism::stalls",
    "determinism::futures",
    "determinism::tokio",
];

/// The number of different traces of one seed in several processes.
fn traces(program: &str, seed: u64, repeats: usize, environment: &[(&str, &str)]) -> usize {
    let first = crate::common::trace(program, seed, environment);
    let others = (1..repeats).map(|_| crate::common::trace(program, seed, environment));
    1 + others.filter(|trace| *trace != first).count()
}

#[test]
fn one_seed_is_one_run() {
    let repeats = crate::common::repeats();
    for (program, seed) in PROGRAMS.iter().zip(1..) {
        assert_eq!(traces(program, seed, repeats, &[]), 1, "{program}, {repeats} runs of seed {seed}");
    }
}

#[test]
fn other_seeds_are_other_runs() {
    for program in PROGRAMS {
        assert_ne!(crate::common::trace(program, 1, &[]), crate::common::trace(program, 2, &[]), "{program}");
    }
}

#[test]
fn both_hand_overs_are_the_same_run() {
    for program in PROGRAMS {
        for seed in 1..5 {
            let fast = crate::common::trace(program, seed, &[("LAB_HANDOVER", "fast")]);
            let futex = crate::common::trace(program, seed, &[("LAB_HANDOVER", "futex")]);
            assert_eq!(fast, futex, "{program} with seed {seed}");
        }
    }
}

/// Regression test: a new thread chose its bucket by the address of a static. That address differs between builds in
/// two directories, so a student could get another run than the grader.
#[test]
fn our_own_statics_do_not_affect_a_run() {
    assert_eq!(traces("determinism::held_buckets", 1, 10, &[("LABSIM_KEEP_RANDOMIZATION", "1")]), 1);
}

/// Shows that the tests above can fail. With address randomisation on, locks in statics have different
/// addresses each time, and the runs differ. `examples/non_pie.rs` shows another way to fix these addresses.
#[test]
fn randomised_statics_are_noticed() {
    let randomised = std::fs::read_to_string("/proc/sys/kernel/randomize_va_space").unwrap_or_default();
    if randomised.trim() != "0" {
        let keep = [("LABSIM_KEEP_RANDOMIZATION", "1")];
        assert!(traces("determinism::locks", 5, 10, &keep) > 1);
        assert!(
            crate::common::again("determinism::locks", &keep)
                .text
                .contains("address randomisation cannot be switched off")
        );
        assert!(!crate::common::again("determinism::locks", &[]).text.contains("address randomisation"));
    }
}

/// Part of the test below.
#[test]
fn address_on_a_stack() {
    if crate::common::is_inner() {
        let address = || {
            let variable = 0_u8;
            std::hint::black_box(&raw const variable).addr()
        };
        let report =
            labsim::run(labsim::Options::new(1), move || (address(), thread::spawn(address).join().unwrap()));
        let (first, second) = report.result.unwrap();
        println!("\naddresses={first:x},{second:x}");
    }
}

/// Versions of the C library keep different amounts of data at the top of a stack. A setting of glibc imitates that.
#[test]
#[cfg(all(simulated, target_arch = "x86_64"))]
fn addresses_on_stacks_do_not_depend_on_the_c_library() {
    let [usual, larger] = [512, 2048].map(|bytes| {
        let setting = format!("glibc.rtld.optional_static_tls={bytes}");
        crate::common::inner("determinism::address_on_a_stack", &[("GLIBC_TUNABLES", &setting)])
    });
    assert_eq!(usual.value("addresses"), larger.value("addresses"));
}
