//! [`Locks`]: the student's locks, with a check that no two handles hold one at the same time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use kvsingle::{Lock, LockError, PutError, Store};
use labtest::events::Suspect;
use labtest::{Task, no_preempt, rules};
use parking_lot::{FairMutex, Mutex};
use rand::RngExt;
use rand::rngs::StdRng;
use service_testbed::versioned::{self, TestClerk};
use service_testbed::{Endpoint, PendingOperation, Watchdog, clerk_name};

use super::Config;
use super::limits::RELEASE;

/// How long a test waits for a precondition that is normally met at once.
const PATIENCE: Duration = Duration::from_secs(5);

/// The locks of a run. Clones refer to the same ones.
#[derive(Clone)]
pub(crate) struct Locks {
    cfg: Config,
    watchdog: Watchdog,
    /// Whether each `acquire` needs a put that takes effect, and not only the first of each handle.
    is_strict: bool,
    /// The clerk whose handle holds a lock, by the lock's name.
    holders: Arc<Mutex<BTreeMap<String, usize>>>,
    /// Number of calls of `release` that have not returned.
    releasing: Arc<AtomicU64>,
    /// Whether the last `release` has returned although none of its puts took effect.
    release_failed: Arc<AtomicBool>,
    /// Whether a put of any lock has returned `Maybe`.
    had_maybe: Arc<AtomicBool>,
}

/// The results that a lock receives for its puts.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Answers {
    /// Those of the student's clerk.
    Unchanged,
    /// Half of all `Ok` and `Version` become `Maybe`, as if the clerk had repeated its request.
    OftenMaybe,
}

/// A clerk as the store of locks. The threads that share it take turns.
pub(crate) struct LockClerk {
    number: usize,
    answers: Answers,
    /// It is locked during each operation. It is fair, so that a handle that never pauses cannot starve the others.
    state: FairMutex<(TestClerk, StdRng)>,
    /// Number of its puts that may have taken effect.
    writes: AtomicU64,
    /// The key, the value and the next version of its last put, if that returned `Version`.
    refused: Mutex<Option<(String, (String, u64))>>,
    /// The key of its last put.
    last_key: Mutex<String>,
    /// Whether the lock got `Maybe` for its last put, and whether the test chose that. No message shows either.
    was_maybe: AtomicBool,
    was_replaced: AtomicBool,
    had_maybe: Arc<AtomicBool>,
}

/// A handle to a lock.
pub(crate) struct TestLock {
    lock: Lock,
    name: String,
    clerk: usize,
    store: Arc<LockClerk>,
    locks: Locks,
    has_acquired: bool,
}

impl Locks {
    pub(crate) fn new(cfg: &Config) -> Locks {
        Locks {
            cfg: cfg.clone(),
            watchdog: Watchdog::start(cfg),
            is_strict: true,
            holders: Arc::default(),
            releasing: Arc::default(),
            release_failed: Arc::default(),
            had_maybe: Arc::default(),
        }
    }

    /// The locks for one of MIT's tests. There, a handle may find the lock still taken by its own earlier put.
    pub(crate) fn as_at_mit(cfg: &Config) -> Locks {
        Locks { is_strict: false, ..Locks::new(cfg) }
    }

    pub(crate) fn clerk(&self, answers: Answers) -> Arc<LockClerk> {
        let clerk = self.cfg.clerk();
        let number = clerk.number();
        let random = self.cfg.rng(&format!("answers to clerk {number}"));
        Arc::new(LockClerk {
            number,
            answers,
            state: FairMutex::new((clerk, random)),
            writes: AtomicU64::new(0),
            refused: Mutex::default(),
            last_key: Mutex::default(),
            was_maybe: AtomicBool::new(false),
            was_replaced: AtomicBool::new(false),
            had_maybe: self.had_maybe.clone(),
        })
    }

    /// Waits until a lock has had to cope with `Maybe`.
    pub(crate) fn wait_for_maybe(&self) {
        let had_maybe = || self.had_maybe.load(Ordering::SeqCst).then_some(());
        let _ = self.cfg.prepare(2 * PATIENCE, "no put of a lock returned `Maybe`", had_maybe);
    }

    pub(crate) fn handle(&self, clerk: &Arc<LockClerk>, name: &str) -> TestLock {
        let lock = Lock::new(clerk.clone(), name);
        TestLock {
            lock,
            name: name.to_owned(),
            clerk: clerk.number,
            store: clerk.clone(),
            locks: self.clone(),
            has_acquired: false,
        }
    }
}

impl Store for LockClerk {
    fn get(&self, key: &str) -> Option<(String, u64)> {
        let (clerk, _) = &mut *self.state.lock();
        let entry = clerk.get(key)?;
        // If a put took effect despite its `Version`, the clerk is wrong and not the lock. The history shows it.
        if self.refused.lock().take().is_some_and(|(its_key, written)| its_key == key && written == entry) {
            self.writes.fetch_add(1, Ordering::SeqCst);
        }
        Some(entry)
    }

    fn put(&self, key: &str, value: &str, version: u64) -> Result<(), PutError> {
        let (clerk, random) = &mut *self.state.lock();
        let doubts = self.answers == Answers::OftenMaybe && random.random_bool(0.5);
        key.clone_into(&mut self.last_key.lock());
        let result = clerk.put(key, value, version);
        if matches!(result, Ok(()) | Err(versioned::PutError::Maybe)) {
            self.writes.fetch_add(1, Ordering::SeqCst);
        }
        let is_refused = result == Err(versioned::PutError::Version);
        *self.refused.lock() =
            is_refused.then(|| (key.to_owned(), (value.to_owned(), version.wrapping_add(1))));
        let answer = match result {
            Ok(()) | Err(versioned::PutError::Version) if doubts => Err(PutError::Maybe),
            Ok(()) => Ok(()),
            Err(versioned::PutError::NoKey) => Err(PutError::NoKey),
            Err(versioned::PutError::Version) => Err(PutError::Version),
            Err(versioned::PutError::Maybe) => Err(PutError::Maybe),
            Err(versioned::PutError::TooLarge) => Err(PutError::TooLarge),
        };
        self.had_maybe.fetch_or(answer == Err(PutError::Maybe), Ordering::SeqCst);
        self.was_maybe.store(answer == Err(PutError::Maybe), Ordering::SeqCst);
        self.was_replaced.store(result != Err(versioned::PutError::Maybe), Ordering::SeqCst);
        answer
    }
}

impl LockClerk {
    /// A further line for a failure, if the lock got `Maybe` for its last put.
    fn last_doubt(&self) -> &'static str {
        match [&self.was_maybe, &self.was_replaced].map(|flag| flag.load(Ordering::SeqCst)) {
            [false, _] => "",
            [true, false] => "\nits last put returned `Maybe`",
            [true, true] => {
                "\nits last put returned `Maybe`, which this test gave it in place of the store's answer"
            }
        }
    }
}

impl TestLock {
    /// Acquires the lock. Fails if another handle holds it then, or if the store knows nothing of it.
    #[track_caller]
    pub(crate) fn acquire(&mut self) {
        let writes = self.store.writes.load(Ordering::SeqCst);
        self.check_acquire(Ok(()));
        let TestLock { name, clerk, store, locks, has_acquired, .. } = self;
        let holder = clerk_name(*clerk);
        locks.cfg.begin_activity(&format_args!("lock {name:?}"), &format_args!("held by {holder}"));
        if let Some(other) = no_preempt(|| locks.holders.lock().insert(name.clone(), *clerk)) {
            locks.cfg.suspect(&Suspect::Function("acquire"));
            let other = clerk_name(other);
            locks.cfg.fail(format!("{holder} has acquired the lock {name:?} while {other} holds it"));
        }
        let needs_put = locks.is_strict || !*has_acquired;
        let has_put = store.writes.load(Ordering::SeqCst) > writes;
        *has_acquired = true;
        locks.cfg.check_under(&rules::ANSWERS_HAVE_CAUSES, has_put || !needs_put, || {
            locks.cfg.suspect(&Suspect::Function("acquire"));
            format!(
                "{holder} has acquired the lock {name:?}, although no put of this `acquire` has taken effect"
            )
        });
        locks.cfg.warn_if(
            *store.last_key.lock() != *name,
            "`acquire` last used another key; rule: a lock is kept in the key with its name",
        );
    }

    /// Begins to acquire a lock that another handle holds. Returns 1 s after the store has first answered this handle.
    pub(crate) fn begin_waiting(mut self) -> Task<()> {
        let (cfg, clerk) = (self.locks.cfg.clone(), Endpoint::Clerk(self.clerk).to_string());
        let before = cfg.replies_to(&clerk);
        let waiter = cfg.spawn("waiting handle", move || self.acquire());
        let has_asked = || (cfg.replies_to(&clerk) != before).then_some(());
        let _ = cfg.prepare(PATIENCE, "`acquire` did not look at the lock while it was held", has_asked);
        cfg.sleep(Duration::from_secs(1));
        waiter
    }

    #[track_caller]
    pub(crate) fn release(&mut self) {
        self.locks.cfg.end_activity(&format_args!("lock {:?}", self.name));
        no_preempt(|| self.locks.holders.lock().remove(&self.name));
        self.locks.releasing.fetch_add(1, Ordering::SeqCst);
        let writes = self.store.writes.load(Ordering::SeqCst);
        self.check_release(Ok(()));
        self.locks.release_failed.store(self.store.writes.load(Ordering::SeqCst) == writes, Ordering::SeqCst);
        self.locks.releasing.fetch_sub(1, Ordering::SeqCst);
        self.locks.cfg.notify();
    }

    /// Keeps the lock for 50 ms, and then until all calls of `release` have returned.
    pub(crate) fn keep(&self) {
        let Locks { cfg, releasing, .. } = &self.locks;
        cfg.sleep(Duration::from_millis(50));
        let have_returned = cfg.demand(RELEASE).wait(&mut || releasing.load(Ordering::SeqCst) == 0);
        cfg.check_under(&rules::CLERKS_ANSWERED, have_returned, || {
            cfg.suspect(&Suspect::Function("release"));
            format!("the lock has passed on, but `release` still waits after the next holder has kept it for {RELEASE}")
        });
    }

    #[track_caller]
    pub(crate) fn check_acquire(&mut self, expected: Result<(), LockError>) {
        self.check("acquire", Lock::acquire, expected);
    }

    #[track_caller]
    pub(crate) fn check_release(&mut self, expected: Result<(), LockError>) {
        self.check("release", Lock::release, expected);
    }

    #[track_caller]
    fn check(
        &mut self,
        function: &'static str,
        call: fn(&mut Lock) -> Result<(), LockError>,
        expected: Result<(), LockError>,
    ) {
        let what = format!(
            "{}'s `{function}` of the lock {}",
            clerk_name(self.clerk),
            labtest::show(self.name.as_bytes())
        );
        let (late, locks) = (what.clone(), self.locks.clone());
        let overdue = move |pending: PendingOperation| {
            if locks.release_failed.load(Ordering::SeqCst) {
                locks.cfg.suspect(&Suspect::Function("release"));
                return pending.overdue(&late, "no put of the last `release` took effect");
            }
            pending.overdue(&late, "it must return once no other clerk holds the lock")
        };
        self.store.was_maybe.store(false, Ordering::SeqCst);
        let result = self.locks.watchdog.call(&rules::CLERKS_ANSWERED, overdue, || call(&mut self.lock));
        self.locks.cfg.check(result == expected, || {
            self.locks.cfg.suspect(&Suspect::Function(function));
            format!("{what} returned {result:?}, expected {expected:?}{}", self.store.last_doubt())
        });
    }
}
