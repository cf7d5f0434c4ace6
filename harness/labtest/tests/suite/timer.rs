//! [`labrpc::Timer`] in virtual time, where its times are exact and its thread belongs to a node.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};
use std::thread::{self, ThreadId, sleep};
use std::time::{Duration, Instant};

use labrpc::{Sleep, Timer};
use labsim::node::Node;
use parking_lot::Mutex;

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);
/// Longer than the simulation delays the end of a wait.
const TICK: Duration = Duration::from_millis(50);

/// A task that owns its future, as those of a thread pool do.
struct Task {
    future: Mutex<Sleep>,
    woken_by: Mutex<Vec<ThreadId>>,
}

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        self.woken_by.lock().push(thread::current().id());
    }
}

impl Task {
    fn waiting_for(future: Sleep) -> Arc<Task> {
        let task = Arc::new(Task { future: Mutex::new(future), woken_by: Mutex::default() });
        assert!(!is_ready(&mut task.future.lock(), &task.clone().into()));
        task
    }

    fn is_woken(&self) -> bool {
        !self.woken_by.lock().is_empty()
    }
}

fn is_ready(future: &mut Sleep, waker: &Waker) -> bool {
    Pin::new(future).poll(&mut Context::from_waker(waker)).is_ready()
}

#[test]
fn each_future_is_woken_at_its_deadline() {
    labtest::run(|_| {
        let (timer, begun, ticks) = (Timer::new(), Instant::now(), [50, 12, 8, 8, 30]);
        // The thread already waits when an earlier deadline comes.
        let tasks = ticks.map(|due| {
            sleep(TICK / 2);
            Task::waiting_for(timer.sleep_until(begun + due * TICK))
        });
        for now in (5..53).step_by(2) {
            sleep(begun + now * TICK - Instant::now());
            assert_eq!(tasks.each_ref().map(|task| task.is_woken()), ticks.map(|due| due < now), "at {now}");
        }
        assert!(tasks.iter().all(|task| is_ready(&mut task.future.lock(), Waker::noop())));
    });
}

#[test]
fn no_time_and_endless_time_need_no_thread() {
    labtest::run(|_| {
        let (node, timer) = (Node::new("node"), Timer::new());
        let mut futures = node.visit(|| [timer.sleep(Duration::ZERO), timer.sleep(Duration::MAX)]);
        let ready = node.visit(|| futures.each_mut().map(|future| is_ready(future, Waker::noop())));
        assert_eq!((ready, node.alive().len()), ([true, false], 0));
    });
}

#[test]
fn the_last_waker_counts_and_no_other_task_stops_the_timer() {
    struct Broken;
    impl Wake for Broken {
        fn wake(self: Arc<Self>) {
            std::panic::resume_unwind(Box::new(()));
        }
    }
    labtest::run(|_| {
        let timer = Timer::new();
        // The timer's thread drops this task, and so a future of its own.
        drop(Task::waiting_for(timer.sleep(TICK)));
        let (mut broken, mut moved) = (timer.sleep(TICK), timer.sleep(2 * TICK));
        assert!(!is_ready(&mut broken, &Arc::new(Broken).into()) && !is_ready(&mut moved, Waker::noop()));
        let task = Task::waiting_for(moved);
        drop(timer);
        sleep(3 * TICK);
        assert!(task.is_woken());
    });
}

/// The test's own thread calls into all servers, so a timer for each thread would fail here.
#[test]
fn a_timer_has_the_clock_and_the_fate_of_its_node() {
    labtest::run(|_| {
        let nodes = ["crashed", "stopped", "fast", "usual"].map(Node::new);
        nodes[2].set_clock(0, 200_000);
        let tasks =
            nodes.each_ref().map(|node| node.visit(|| Task::waiting_for(Timer::new().sleep(10 * SECOND))));
        let woken_after = |seconds: u32| {
            sleep(seconds * SECOND);
            tasks.each_ref().map(|task| task.is_woken())
        };
        assert_eq!(woken_after(1), [false; 4]);
        nodes[0].crash_hard();
        nodes[1].set_clock_stopped(true);
        assert_eq!(woken_after(8), [false, false, true, false]);
        assert_eq!(woken_after(2), [false, false, true, true]);
        nodes[1].set_clock_stopped(false);
        assert_eq!(woken_after(8), [false, false, true, true]);
        assert_eq!(woken_after(2), [false, true, true, true]);
    });
}

#[test]
fn the_thread_ends_after_the_last_future_and_starts_again() {
    labtest::run(|_| {
        let (node, timer) = (Node::new("node"), Timer::new());
        for _ in 0..2 {
            let mut future = timer.sleep(HOUR);
            assert!(!node.visit(|| is_ready(&mut future, Waker::noop())));
            sleep(5 * SECOND + TICK);
            assert_eq!(node.alive(), ["labrpc-timer"]);
            drop(future);
            sleep(SECOND + TICK);
            assert_eq!(node.alive(), [""; 0]);
        }
    });
}

#[test]
fn a_loop_needs_one_thread_and_its_dropped_futures_leave_nothing() {
    labtest::run(|_| {
        let timer = Timer::new();
        let task = Task::waiting_for(timer.sleep(Duration::MAX));
        for _ in 0..40 {
            let mut futures = [timer.sleep(TICK), timer.sleep(4 * TICK), timer.sleep(HOUR)];
            assert!(!futures.iter_mut().any(|future| is_ready(future, &task.clone().into())));
            sleep(2 * TICK);
        }
        let woken_by = task.woken_by.lock();
        assert_eq!(*woken_by, [woken_by[0]; 40]);
        assert_eq!(Arc::strong_count(&task), 1);
    });
}
