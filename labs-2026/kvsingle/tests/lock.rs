//! Lab KV2: the lock.

use std::time::Duration;

use kvsingle::{Lock, LockError, MAX_KEY_BYTES};
use labtest::events::Suspect;
use labtest::rules;

use crate::config::{Answers, Config, Locks, Net, PATIENCE, Workers, lock_test};

/// A free lock is acquired and released.
#[test]
fn lock_basic_KV2() {
    lock_test(Net::Reliable, |cfg| {
        let locks = Locks::as_at_mit(cfg);
        let mut lock = locks.handle(&locks.clerk(Answers::Unchanged), "l");
        lock.acquire();
        lock.release();
    });
}

/// Locks with different names are independent, even if they use the same clerk.
#[test]
fn lock_nested_KV2() {
    lock_test(Net::Reliable, |cfg| {
        let locks = Locks::as_at_mit(cfg);
        let clerk = locks.clerk(Answers::Unchanged);
        let mut handles = ["a", "b"].map(|name| locks.handle(&clerk, name));
        for acquired in [[0, 1], [1, 0]] {
            for released in [[0, 1], [1, 0]] {
                acquired.into_iter().for_each(|lock| handles[lock].acquire());
                released.into_iter().for_each(|lock| handles[lock].release());
            }
        }
    });
}

/// Handles of one lock exclude each other, even if they use the same clerk.
#[test]
fn lock_shared_clerk_KV2() {
    lock_test(Net::Reliable, |cfg| {
        let clerk = Locks::new(cfg).clerk(Answers::Unchanged);
        let [mut first, mut second] = [(); 2].map(|()| Lock::new(clerk.clone(), "l"));
        let is_held = first.acquire().is_ok();
        let waiter = cfg.spawn("second handle", move || second.acquire());
        let is_shared = is_held && waiter.is_done_within(Duration::from_secs(1));
        cfg.check(!is_shared, || {
        cfg.suspect(&Suspect::Function("acquire"));
        "two handles that share a clerk hold the lock at once\nusual causes: handles without ids of their own"
    });
        let _ = first.release();
        cfg.check_under(&rules::CLERKS_ANSWERED, waiter.is_done_within(PATIENCE), || {
        format!("`acquire` has not returned within {PATIENCE:?} after a handle with the same clerk released the lock")
    });
    });
}

/// A wrong use returns an error, and leaves the lock as it is. `acquire` waits while another handle holds it.
#[test]
fn lock_misuse_KV2() {
    lock_test(Net::Reliable, |cfg| {
        let locks = Locks::new(cfg);
        let [mut holder, mut other] = [(); 2].map(|()| locks.handle(&locks.clerk(Answers::Unchanged), "l"));
        holder.acquire();
        holder.check_acquire(Err(LockError::AlreadyHeld));

        cfg.phase("a handle releases a lock that another holds");
        other.check_release(Err(LockError::NotHeld));
        let waiter = other.begin_waiting();
        holder.release();
        waiter.join();
        holder.check_release(Err(LockError::NotHeld));

        cfg.phase("a name is too long for a key");
        let name = "l".repeat(MAX_KEY_BYTES + 1);
        locks.handle(&locks.clerk(Answers::Unchanged), &name).check_acquire(Err(LockError::NameTooLarge));
    });
}

/// Every name that can be a key is the name of a lock.
#[test]
fn lock_longest_name_KV2() {
    lock_test(Net::Reliable, |cfg| {
        let locks = Locks::new(cfg);
        let mut lock = locks.handle(&locks.clerk(Answers::Unchanged), &"l".repeat(MAX_KEY_BYTES));
        lock.acquire();
        lock.release();
    });
}

/// One client takes the lock again and again.
#[test]
fn lock_one_client_reliable_KV2() {
    lock_test(Net::Reliable, |cfg| contend(cfg, &Locks::as_at_mit(cfg), 1, Answers::Unchanged, |_| ()));
}

/// At most one of many clients holds the lock.
#[test]
fn lock_many_clients_reliable_KV2() {
    lock_test(Net::Reliable, |cfg| contend(cfg, &Locks::as_at_mit(cfg), 10, Answers::Unchanged, |_| ()));
}

/// A client must not wait for a lock that it has taken itself with an uncertain put.
#[test]
fn lock_one_client_unreliable_KV2() {
    lock_test(Net::Unreliable, |cfg| {
        contend(cfg, &Locks::as_at_mit(cfg), 1, Answers::Unchanged, Locks::wait_for_maybe)
    });
}

/// At most one of many clients holds the lock, while messages are lost.
#[test]
fn lock_many_clients_unreliable_KV2() {
    lock_test(Net::Unreliable, |cfg| {
        contend(cfg, &Locks::as_at_mit(cfg), 10, Answers::Unchanged, Locks::wait_for_maybe)
    });
}

/// `Maybe` is neither a success nor a failure. Here half of all puts return it.
#[test]
fn lock_often_maybe_KV2() {
    lock_test(Net::Reliable, |cfg| {
        contend(cfg, &Locks::new(cfg), 5, Answers::OftenMaybe, Locks::wait_for_maybe)
    });
}

/// For 2 s and then until `wait` returns, each client acquires the lock, holds it for 10 ms and releases it.
fn contend(cfg: &Config, all: &Locks, clients: usize, answers: Answers, wait: fn(&Locks)) {
    let (locks, clone) = (all.clone(), cfg.clone());
    let workers = Workers::start(cfg, "client", clients, move |_, stop| {
        let mut lock = locks.handle(&locks.clerk(answers), "l");
        while !stop.is_requested() {
            lock.acquire();
            clone.sleep(Duration::from_millis(10));
            lock.release();
        }
    });
    cfg.sleep(Duration::from_secs(2));
    wait(all);
    workers.finish();
}
