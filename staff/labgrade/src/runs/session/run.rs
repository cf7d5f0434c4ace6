//! Runs one test of a submission in its sandbox, within the policy's limits.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use lab_core::engine::protocol::Instructions;
use lab_core::engine::suite::UNRECORDED;
use suite_protocol::limits::WRITTEN_MAX;

use super::GradingSession;
use crate::intake::policy;
use crate::runs::launch;
use crate::runs::trial::SuiteRuns;
use crate::sandbox::isolation::Sandbox;
use crate::sandbox::sandboxed_build::{self, BuiltSuite};

/// Additional time after a run's limit, in which the suite's own process can end the run.
const GRACE: Duration = Duration::from_secs(15);

/// The sandbox has this many times the threads and the disk space of a run. A copy of the run needs threads of its own,
/// those of crashed servers still exist, and the files of earlier runs stay.
const ROOM: u64 = 3;

/// The processes and threads that start and watch a run.
const HARNESS_THREADS: u64 = 16;

/// The number of known loops that a suite is told of. The code under test may have sent them.
const LOOPS_MAX: usize = 2048;

/// With this variable, a run sees all that its sandbox lets it see. The tests of the sandbox set it, because hostile
/// code may get past the isolation of its run.
const ONLY_THE_SANDBOX: &str = "LABGRADE_ONLY_THE_SANDBOX";

impl GradingSession {
    /// Runs a test over some seeds, and ends it at `until`. With `sources`, it runs in that tree.
    pub(crate) fn run(
        &self,
        suite: &BuiltSuite,
        test: &str,
        seeds: &[u64],
        instructions: &Instructions,
        sources: Option<&Path>,
        until: Option<Instant>,
    ) -> io::Result<SuiteRuns> {
        if !suite.is_intact() {
            return Err(io::Error::other(format!("{} is not what was built", suite.binary.display())));
        }
        let limits = self.policy.limits;
        let mut sandbox = self.sandbox(suite);
        if let Some(sources) = sources {
            sandbox.readable.push(sources.to_owned());
            sandbox.directory = sources.join(suite.package.directory());
        }
        let usual = UNRECORDED.into_iter().chain([("CARGO_PKG_NAME", suite.package.name())]);
        let usual = usual.chain(std::env::var_os(ONLY_THE_SANDBOX).map(|_| (suite_protocol::SHOWN, "*")));
        sandbox.environment = usual.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let mut instructions = instructions.clone();
        instructions.order.slots = Some(sandboxed_build::at_once());
        instructions.order.known_loops.get_or_insert_with(|| suite.known_loops.borrow().clone());
        // The limit for each process. A run ends itself earlier. The suite's own process needs time to read
        // the records of all runs.
        sandbox.limits.cpu_s = limits.run_s.saturating_mul(2).saturating_add(60);
        // A run must reach its own limits before those of the sandbox, which parallel runs share.
        let runs = sandboxed_build::at_once() as u64;
        sandbox.limits.processes =
            limits.processes.saturating_mul(ROOM * runs).saturating_add(HARNESS_THREADS * runs);
        sandbox.limits.scratch = WRITTEN_MAX * ROOM * runs;
        sandbox.limits.file_size = sandbox.limits.scratch;
        let limit = Duration::from_secs(limits.test_s.saturating_mul(policy::SLOWEST)) + GRACE;
        let left = until.map_or(limit, |until| until.saturating_duration_since(Instant::now()));
        let (mut answer, ended) = launch::try_seeds(sandbox, test, seeds, &instructions, limit.min(left))?;
        answer.broken = answer.broken.map(|broken| match ended.late {
            true => format!("its runs took more than {} s of real time together", limit.as_secs()),
            false => {
                let last =
                    ended.stderr.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or_default();
                format!("the test's process gave no valid answer: {broken}. {last}")
            }
        });
        let mut known = suite.known_loops.borrow_mut();
        let all = BTreeSet::from_iter(known.iter().chain(&answer.runaways.loops).copied());
        *known = all.into_iter().take(LOOPS_MAX).collect();
        Ok(SuiteRuns { answer, cpu: ended.cpu, is_cut_short: ended.late && left < limit })
    }

    pub(super) fn sandbox(&self, suite: &BuiltSuite) -> Sandbox {
        launch::sandbox_for(&suite.binary, suite.user, self.strength)
    }
}
