//! Starts a suite in a sandbox, and hears its answer.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Stdio;
use std::thread;
use std::time::Duration;

use lab_core::engine::protocol::{self, Answer, Instructions};
use lab_core::engine::suite::{LIST_ARGUMENTS, listed_tests, test_arguments};

use crate::sandbox::isolation::{self, Sandbox, SandboxExit, Strength};

/// A sandbox in which `user` can run this suite, and read nothing else.
pub(super) fn sandbox_for(suite: &Path, user: u32, strength: Strength) -> Sandbox {
    let mut sandbox = Sandbox::of(strength, &[&*suite.to_string_lossy()], Path::new("/tmp"));
    sandbox.readable = isolation::system_libraries();
    sandbox.readable.push(suite.to_owned());
    sandbox.user = user;
    sandbox
}

/// Asks the suite of a sandbox for its tests. No student's code may be in it.
pub(super) fn list(mut sandbox: Sandbox) -> io::Result<Vec<String>> {
    sandbox.command.extend(LIST_ARGUMENTS.map(str::to_owned));
    let ended = sandbox.run(Stdio::null(), Duration::from_secs(60))?;
    let tests = listed_tests(&ended.stdout);
    if !ended.success || tests.is_empty() {
        return Err(io::Error::other(format!(
            "{} lists no tests: {}",
            sandbox.command[0],
            ended.stderr.trim()
        )));
    }
    Ok(tests)
}

/// Lets the suite of a sandbox try these seeds of a test, for at most `limit` of real time.
pub(super) fn try_seeds(
    mut sandbox: Sandbox,
    test: &str,
    seeds: &[u64],
    instructions: &Instructions,
    limit: Duration,
) -> io::Result<(Answer, SandboxExit)> {
    sandbox.command.extend(test_arguments(test).map(str::to_owned));
    sandbox.environment.extend(instructions.environment().map(|(name, value)| (name.to_owned(), value)));
    let (request, (ours, theirs)) = (instructions.request(seeds)?, UnixStream::pair()?);
    let running = sandbox.start(Stdio::from(OwnedFd::from(theirs)))?;
    let hear = || {
        let mut runs = BTreeMap::new();
        let answer = protocol::exchange(ours, &request, |seed, run| drop(runs.insert(seed, run)), || {});
        Answer { runs, ..answer }
    };
    thread::scope(|scope| {
        let hearing = scope.spawn(hear);
        let ended = running.wait(limit);
        Ok((hearing.join().map_err(|_| io::Error::other("hearing a suite failed"))?, ended?))
    })
}
