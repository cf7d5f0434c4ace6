//! [`Timer`]: lets the futures of one node sleep, on any executor.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};
use std::{fmt, panic, thread};

use parking_lot::{Condvar, Mutex, MutexGuard};

/// The longest wait of a timer's thread. So it notices that all futures were dropped, and no drop has to wake it.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Makes futures that sleep. They work on any executor, and in `async` handlers.
///
/// ```
/// use std::time::{Duration, Instant};
///
/// let timer = labrpc::Timer::new();
/// let begun = Instant::now();
/// futures::executor::block_on(timer.sleep(Duration::from_millis(5)));
/// assert!(begun.elapsed() >= Duration::from_millis(5));
/// ```
///
/// A timer and its clones share one thread. It starts when a future has to wait, and ends by itself within a second
/// when none waits. Give each server or client its own timer, and keep none in a `static`: in a simulation, a
/// thread has the clock of the node that started it, and crashes with that node.
#[derive(Clone, Default)]
pub struct Timer(Arc<Shared>);

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    earlier_deadline: Condvar,
}

/// A deadline, and a number that keeps equal deadlines apart.
type Key = (Instant, u64);

#[derive(Default)]
struct State {
    /// Never wake or drop one of these under the lock: that may drop a task, and a [`Sleep`] in it.
    wakers: BTreeMap<Key, Waker>,
    keys_issued: u64,
    /// The latest time at which the thread looks at `wakers` again. `None` if there is no thread.
    next_look: Option<Instant>,
}

impl Timer {
    /// Creates a timer. This starts no thread yet.
    pub fn new() -> Timer {
        Timer::default()
    }

    /// A future that is ready `duration` after this call. With [`Duration::MAX`], it is never ready.
    pub fn sleep(&self, duration: Duration) -> Sleep {
        Sleep { timer: self.clone(), deadline: Instant::now().checked_add(duration), key: None }
    }

    /// A future that is ready from `deadline` on.
    pub fn sleep_until(&self, deadline: Instant) -> Sleep {
        Sleep { timer: self.clone(), deadline: Some(deadline), key: None }
    }

    /// Makes sure that the thread looks at the wakers by `deadline`.
    fn look_by(&self, deadline: Instant, state: &mut State) {
        match state.next_look {
            Some(next_look) if next_look <= deadline => return,
            Some(_) => _ = self.0.earlier_deadline.notify_one(),
            None => {
                let timer = self.clone();
                let thread = thread::Builder::new().name("labrpc-timer".into()).spawn(move || timer.run());
                thread.expect("cannot start the timer's thread");
            }
        }
        state.next_look = Some(deadline);
    }

    fn run(&self) {
        let mut state = self.0.state.lock();
        let mut last_used = Instant::now();
        loop {
            let now = Instant::now();
            let next_look = match state.wakers.first_entry() {
                Some(first) => {
                    last_used = now;
                    let (deadline, _) = *first.key();
                    if deadline <= now {
                        let waker = first.remove();
                        // The panic hook reports the panic of an executor. It must not stop the other futures.
                        MutexGuard::unlocked(&mut state, || drop(panic::catch_unwind(|| waker.wake())));
                        continue;
                    }
                    deadline.min(now + WAIT_MAX)
                }
                None if now < last_used + WAIT_MAX => last_used + WAIT_MAX,
                None => break,
            };
            state.next_look = Some(next_look);
            self.0.earlier_deadline.wait_until(&mut state, next_look);
        }
        state.next_look = None;
    }
}

impl fmt::Debug for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Timer").finish_non_exhaustive()
    }
}

/// The future of [`Timer::sleep`]. Dropping it cancels it. That is cheap, so a loop may make a new one in each round.
///
/// # Panics
///
/// Polling panics if the system cannot start the timer's thread.
#[derive(Debug)]
#[must_use = "a future sleeps only if you await it"]
pub struct Sleep {
    timer: Timer,
    /// `None` if it is too far away for an `Instant`.
    deadline: Option<Instant>,
    /// The key of its waker, once it has waited.
    key: Option<Key>,
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let Sleep { timer, deadline: Some(deadline), key } = self.get_mut() else { return Poll::Pending };
        if Instant::now() >= *deadline {
            return Poll::Ready(());
        }
        let waker = context.waker().clone();
        let mut state = timer.0.state.lock();
        timer.look_by(*deadline, &mut state);
        let key = *key.get_or_insert_with(|| {
            state.keys_issued += 1;
            (*deadline, state.keys_issued)
        });
        let replaced = state.wakers.insert(key, waker);
        drop(state);
        drop(replaced);
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        let Some(key) = self.key else { return };
        let waker = self.timer.0.state.lock().wakers.remove(&key);
        drop(waker);
    }
}
