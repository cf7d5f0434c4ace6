//! [`Counterpart`]: a job that is judged as MIT's tests judge it, by its merged output.
//!
//! MIT's tests see neither how a file was written nor why a worker has ended. So a worker's mistake fails no
//! counterpart by itself. If the job then goes wrong, the report names the first such mistake.

use std::ops::Deref;
use std::time::Duration;

use labtest::TestName;
use labtest::events::Suspect;
use rand::rngs::StdRng;

use super::limits::JOB;
use super::shared::Checks;
use super::{COORDINATOR, Event, Fate, Job, POLL, Server, Workload, run_job};

/// MIT's coordinator exits this long after `done` is true, and its tests read the output then.
const LAST_SECOND: Duration = Duration::from_secs(1);

/// The job of one of MIT's tests.
pub(crate) struct Counterpart(Job);

impl Deref for Counterpart {
    type Target = Job;

    fn deref(&self) -> &Job {
        &self.0
    }
}

/// Like [`job_test`](super::job_test), for the counterpart of one of MIT's tests.
pub(crate) fn counterpart_test<F>(workload: fn(&mut StdRng) -> Workload, workers: usize, body: F)
where
    F: Fn(&Counterpart) + Send + Sync + 'static,
{
    run_job(TestName::of::<F>(), Checks::Output, workload, workers, move |job| {
        body(&Counterpart(job.clone()))
    });
}

impl Counterpart {
    /// Starts the workers, and calls `done` until it is true. `script` decides what happens to the workers.
    pub(crate) fn start(&self, script: impl FnMut(&Event) -> Fate + Send + 'static) {
        self.start_workers(script);
        let job = self.0.clone();
        drop(self.spawn("supervisor", move || {
            loop {
                job.replace_doomed_worker();
            }
        }));
        let Some((Server::Coordinator(coordinator), life)) = self.cluster.node(COORDINATOR) else { return };
        let job = self.0.clone();
        life.spawn("caller of done".to_owned(), move || {
            while !coordinator.done() {
                std::thread::sleep(POLL);
            }
            job.shared.state(|state| state.is_done = true);
            job.notify();
        });
    }

    /// From now on, a worker that returns before the job is done starts again, like one that has crashed.
    pub(crate) fn restart_workers_that_return(&self) {
        let job = self.0.clone();
        drop(self.spawn("restarter", move || {
            while !job.is_done_within(POLL) {
                job.returned_workers().into_iter().for_each(|worker| job.run_worker(worker));
            }
        }));
    }

    /// Waits until `done` is true or a worker has returned. In the second case, fails unless the output is complete.
    #[track_caller]
    pub(crate) fn check_first_return(&self) {
        let is_done = || self.shared.state(|state| state.is_done);
        self.within(JOB, || (is_done() || !self.returned_workers().is_empty()).then_some(()));
        let Some(&worker) = self.returned_workers().first() else {
            return self.check_is_done(JOB.duration());
        };
        if let Err(what) = self.shared.check_outputs() {
            self.fail(self.with_first_mistake(format!("worker {worker} has returned, but {what}")));
        }
    }

    /// Waits until the job is done, and checks the output. The workers need not return.
    #[track_caller]
    pub(crate) fn finish(&self) {
        self.within(JOB, || self.shared.state(|state| state.is_done).then_some(()));
        self.check_is_done(JOB.duration());
        self.sleep(LAST_SECOND);
        if let Err(what) = self.shared.check_outputs() {
            let text = self.with_first_mistake(format!("1 s after `done` was true, {what}"));
            self.suspect(&Suspect::Function("done"));
            self.fail(text);
        }
    }
}
