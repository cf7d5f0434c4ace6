//! A worker's process: this program again, with the same arguments and two environment variables.

use std::path::Path;
use std::process::{self, Child, Command, Stdio};
use std::time::Duration;
use std::{env, io, panic, thread};

use labrpc::{Network, NetworkOptions};
use mapreduce::{Application, CoordinatorClient};

use crate::files::Files;
use crate::options::Args;
use crate::{calls, inputs};

/// The coordinator's port and secret. Other users could read them in an argument, but not in a variable.
const COORDINATOR: &str = "LABJOB_COORDINATOR";
const SCRATCH: &str = "LABJOB_SCRATCH";
/// The exit code after a panic or an error. On Windows, 1 means that the process was killed.
pub(crate) const FAILED: i32 = 101;

/// A running worker. Dropping it kills the process.
pub(crate) struct Worker(pub(crate) Child);

impl Drop for Worker {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The command that starts a worker.
pub(crate) fn command(port: u16, secret: &str, scratch: &Path) -> io::Result<Command> {
    let mut command = Command::new(env::current_exe()?);
    command.args(env::args_os().skip(1)).stdin(Stdio::piped());
    command.env(COORDINATOR, format!("{port} {secret}")).env(SCRATCH, scratch);
    Ok(command)
}

/// If [`command`] has started this process, runs the student's worker and exits.
pub(crate) fn run_if_asked(args: &Args) -> io::Result<()> {
    let (Ok(coordinator), Some(scratch)) = (env::var(COORDINATOR), env::var_os(SCRATCH)) else {
        return Ok(());
    };
    after_panic(|| process::exit(FAILED));
    // Standard input closes when the coordinator's process ends, even by `kill -9`.
    thread::spawn(|| {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        process::exit(FAILED)
    });
    let (port, secret) = coordinator.split_once(' ').unwrap_or_default();
    let network = Network::new(NetworkOptions::default());
    let client = calls::client(&network, port.parse().map_err(io::Error::other)?, secret);
    let files = Files { inputs: inputs::named(&args.inputs)?, scratch: scratch.into() };
    let app = Announced { app: args.app.find()?, delay: Duration::from_secs(args.slow) };
    if let Err(error) = mapreduce::worker(CoordinatorClient::new(client), &files, &app) {
        labchannel::complain!("worker {} returned an error: {error}", process::id());
        process::exit(FAILED);
    }
    process::exit(0)
}

/// Calls `then` after a panic on any thread. `labrpc` would treat a handler's panic as a lost call.
pub(crate) fn after_panic(then: impl Fn() + Send + Sync + 'static) {
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        report(panic);
        then();
    }));
}

/// Shows each map task as it begins. The messages cannot tell us, because the student has designed them.
struct Announced {
    app: &'static dyn Application,
    delay: Duration,
}

impl Application for Announced {
    fn map(&self, name: &str, contents: &str) -> Vec<(String, String)> {
        labchannel::say!("worker {} maps {name:?}", process::id());
        thread::sleep(self.delay);
        self.app.map(name, contents)
    }

    fn reduce(&self, key: &str, values: &[String]) -> String {
        self.app.reduce(key, values)
    }
}
