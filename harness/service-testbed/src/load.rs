//! Load: clerks that keep working whatever the network and the servers do.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use test_runner::{Node, Run, Task};

use crate::ELECTION;
use crate::testbed::Testbed;

/// Tells threads of the test that they should end. Clones refer to the same signal.
#[derive(Clone, Default)]
pub struct Stop(Arc<AtomicBool>);

impl Stop {
    fn request(&self) {
        self.0.store(true, Ordering::SeqCst);
    }

    /// Whether the thread should end.
    pub fn is_requested(&self) -> bool {
        self.0.load(Ordering::SeqCst)
    }
}

/// Threads of the test that work until they are stopped. Each returns a `T`.
pub struct Workers<T> {
    stop: Stop,
    tasks: Vec<Task<T>>,
}

impl<T: Send + 'static> Workers<T> {
    /// Starts `count` threads, named `name` and a number. Each calls `work` once, with its number.
    pub fn start(
        run: &Run,
        name: &str,
        count: usize,
        work: impl Fn(usize, &Stop) -> T + Send + Sync + 'static,
    ) -> Workers<T> {
        let (stop, work) = (Stop::default(), Arc::new(work));
        let spawn = |worker: usize| {
            let (stop, work) = (stop.clone(), work.clone());
            run.spawn(format!("{name} {worker}"), move || work(worker, &stop))
        };
        let tasks = (0..count).map(spawn).collect();
        Workers { stop, tasks }
    }

    /// Stops the workers, waits for them, and returns their results in their order.
    pub fn finish(self) -> Vec<T> {
        self.stop.request();
        self.tasks.into_iter().map(Task::join).collect()
    }
}

/// Runs `f` with a clone of a suite's `cfg` on a new thread of the test. The box saves compiling this for each closure.
pub fn spawn_with<C: Clone + Send + 'static, T: Send + 'static>(
    run: &Run,
    cfg: &C,
    name: String,
    f: Box<dyn FnOnce(&C) -> T + Send>,
) -> Task<T> {
    let cfg = cfg.clone();
    run.spawn(name, move || f(&cfg))
}

/// Gives a suite's `Config` the method `spawn`. A trait would make every file of tests import it.
#[macro_export]
macro_rules! impl_spawn {
    ($config:ty) => {
        impl $config {
            /// Runs `f` at the same time as the rest of the test.
            pub(crate) fn spawn<T: Send + 'static>(
                &self,
                name: impl Into<String>,
                f: impl FnOnce(&Self) -> T + Send + 'static,
            ) -> ::labtest::Task<T> {
                $crate::spawn_with(self, self, name.into(), Box::new(f))
            }
        }
    };
}

/// A period in which workers keep a service busy, and the faults that happen meanwhile.
#[derive(Clone, Copy)]
pub struct Round {
    /// Number of workers.
    pub workers: usize,
    /// How long they work. With partitions, they first work for 1 s without.
    pub length: Duration,
    /// The partitions change every 1 to 1.2 s, and some clerks reach only one side.
    pub partitions: bool,
    /// All servers crash at the end, and start again 1 s later.
    pub restarts: bool,
}

impl Round {
    /// Runs the round, in phases whose titles begin with `title`. Each worker calls `work` once, with its number.
    /// Returns their results. All servers are then connected, if they were before.
    pub fn run<N: Node, T: Send + 'static>(
        self,
        testbed: &Testbed<N>,
        title: &str,
        work: impl Fn(usize, &Stop) -> T + Send + Sync + 'static,
    ) -> Vec<T> {
        testbed.phase(format!("{title}: the clerks begin"));
        let workers = Workers::start(testbed, "worker", self.workers, work);
        self.run_faults(testbed, title, &workers.stop);
        testbed.phase(format!("{title}: the clerks end"));
        workers.finish()
    }

    pub(crate) fn run_faults<N: Node>(self, testbed: &Testbed<N>, title: &str, stop: &Stop) {
        let partitioner = self.partitions.then(|| {
            testbed.sleep(Duration::from_secs(1));
            testbed.phase(format!("{title}: partitions"));
            let (clone, stop) = (testbed.clone(), stop.clone());
            testbed.spawn("partitions", move || partition_at_random(&clone, &stop))
        });
        testbed.sleep(self.length);
        stop.request();
        if let Some(partitioner) = partitioner {
            partitioner.join();
            testbed.phase(format!("{title}: the partitions end"));
            testbed.connect_all();
            testbed.sleep(ELECTION);
        }
        if self.restarts {
            testbed.phase(format!("{title}: all servers crash"));
            testbed.all().for_each(|server| testbed.shut_down(server));
            testbed.sleep(ELECTION);
            testbed.phase(format!("{title}: all servers are back"));
            testbed.all().for_each(|server| testbed.start(server));
            testbed.connect_all();
        }
    }
}

fn partition_at_random<N: Node>(testbed: &Testbed<N>, stop: &Stop) {
    while !stop.is_requested() {
        let (one, other): (Vec<usize>, Vec<usize>) =
            testbed.all().partition(|_| testbed.random_below(2) == 0);
        testbed.partition(&[&one, &other]);
        testbed.scatter_clerks([&one, &other]);
        testbed.sleep(ELECTION + Duration::from_millis(testbed.random_below(200)));
    }
}
