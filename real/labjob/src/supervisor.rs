//! Runs the student's coordinator in this process, starts its workers, and replaces those that are killed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use labchannel::Listener;
use mapreduce::{Coordinator, CoordinatorService as _};

use crate::calls;
use crate::files::{Files, output_name};
use crate::options::Args;
use crate::report::JobError;
use crate::worker::{self, Worker};

/// How often we look at the coordinator, the workers and the outputs.
const POLL: Duration = Duration::from_millis(25);
/// Without a new output, the job's state is shown again after this time. It is longer than a task's timeout.
const REMINDER: Duration = Duration::from_secs(15);
/// Limit for replaced workers. It ends a job whose task kills every worker, for example by using all memory.
const MAX_REPLACEMENTS: usize = 20;

/// Blocks until all outputs are in `files`, or the job has failed. Afterwards no worker is left.
pub(crate) fn run(args: &Args, files: &Files, is_interrupted: &AtomicBool) -> Result<(), JobError> {
    let secret = format!("{:032x}", rand::random::<u128>());
    let (listener, port) = calls::listen(&secret)?;
    let end = start_coordinator(files.inputs.keys().cloned().collect(), args.reduces.into(), listener);
    let mut command = worker::command(port, &secret, &files.scratch)?;
    let mut start = || {
        let child = command.spawn().inspect(|child| labchannel::say!("worker {} starts", child.id()));
        child.map(Worker)
    };
    let mut workers = (0..args.workers).map(|_| start()).collect::<Result<Vec<_>, _>>()?;
    let is_missing = |name: &String| !files.path(name).is_ok_and(|path| path.exists());
    let missing = || (0..args.reduces).map(output_name).filter(is_missing);
    let fail = |why| Err(JobError::Solution(why));
    let check_outputs =
        |event: &str| missing().next().map_or(Ok(()), |name| fail(format!("{event}, but {name} is missing")));
    let (mut replaced, mut shown, mut shown_at) = (0, 0, Instant::now());
    loop {
        let ended = end.recv_timeout(POLL);
        if is_interrupted.load(Ordering::Relaxed) {
            return Err(JobError::Interrupted);
        }
        if let Ok(result) = ended {
            return result.and_then(|()| check_outputs("`done` is true"));
        }
        for worker in &mut workers {
            let (id, Some(status)) = (worker.0.id(), worker.0.try_wait()?) else { continue };
            match status.code() {
                Some(0) => check_outputs(&format!("worker {id} has returned"))?,
                Some(worker::FAILED) => return fail(format!("worker {id} has failed: see above")),
                _ if replaced == MAX_REPLACEMENTS => return fail(format!("workers keep dying ({status})")),
                _ => {
                    labchannel::say!("worker {id} has died ({status}); any task of it must time out");
                    (*worker, replaced) = (start()?, replaced + 1);
                }
            }
        }
        let complete = usize::from(args.reduces) - missing().count();
        if complete != shown || shown_at.elapsed() > REMINDER {
            let reminder =
                if complete == shown { "; `done` is not true yet. Ctrl-C ends the job" } else { "" };
            labchannel::say!("outputs: {complete} of {}{reminder}", args.reduces);
            (shown, shown_at) = (complete, Instant::now());
        }
    }
}

/// The channel tells when `done` is true or the coordinator has panicked. The student's code runs only on
/// other threads, so that Ctrl-C works during a deadlock.
fn start_coordinator(inputs: Vec<String>, n_reduce: usize, port: Listener) -> Receiver<Result<(), JobError>> {
    let (done, end) = mpsc::channel();
    let failed = done.clone();
    worker::after_panic(move || {
        let _ = failed.send(Err(JobError::Solution("the coordinator has panicked: see above".into())));
    });
    thread::spawn(move || {
        let coordinator = Coordinator::new(inputs, n_reduce);
        let service = coordinator.clone().into_service();
        thread::spawn(move || calls::serve(port, service));
        while !coordinator.done() {
            thread::sleep(POLL);
        }
        let _ = done.send(Ok(()));
    });
    end
}
