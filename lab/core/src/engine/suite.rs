//! A built suite: its tests, and the processes that run them.

use std::env;
use std::fmt;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use suite_protocol::Order;

use crate::course::labs::{Lab, Package};
use crate::engine::builder::target_directory;
use crate::engine::launch::{path_of, program};
use crate::engine::protocol::Instructions;
use crate::outcome::verdict::TestVerdict;

/// The arguments with which a suite lists its tests.
pub const LIST_ARGUMENTS: [&str; 3] = ["--list", "--format", "terse"];
/// The environment variables of runs that only need a result. Thousands of pages and backtraces would take time and
/// change no verdict.
pub const UNRECORDED: [(&str, &str); 2] = [("LAB_TIMELINE", "never"), ("RUST_BACKTRACE", "0")];

/// The directory to which the tests of the tree at `root` write their reports.
pub fn reports_of(root: &Path) -> PathBuf {
    target_directory(root).unwrap_or_else(|| root.join("target")).join("lab-reports")
}

/// The full names of the tests in the list that a suite has printed.
pub fn listed_tests(list: &str) -> Vec<String> {
    list.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect()
}

/// The arguments with which a suite runs exactly one test. With a single thread, libtest would print the test's name
/// before the output, and the verdict on the same line.
pub fn test_arguments(test: &str) -> [&str; 4] {
    ["--exact", test, "--nocapture", "--test-threads=2"]
}

/// The built suite of a crate.
#[derive(Clone, Debug)]
pub struct Suite {
    binary: PathBuf,
    /// The open binary. We run and read this file even if the student rebuilds the code in the meantime,
    /// because the same seed gives another run with another build.
    built: Arc<File>,
    /// An anonymous file in which the suite's processes share the results of their preflights, the checks that run once
    /// before all seeds. Preflights exist only in virtual time.
    #[cfg(target_os = "linux")]
    preflights: Arc<File>,
    package: Package,
    /// The working directory of the tests: the crate's directory, as under `cargo test`.
    directory: PathBuf,
    /// Full names, in the order in which the binary lists them.
    tests: Vec<String>,
}

/// A range of consecutive seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seeds {
    pub first: u64,
    pub count: u32,
}

impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.count {
            1 => write!(f, "seed {}", self.first),
            count => write!(f, "seeds {} to {}", self.first, self.first + u64::from(count) - 1),
        }
    }
}

/// Options for running a test.
#[derive(Clone, Debug)]
pub struct RunOptions {
    /// The limit of real time for one seed.
    pub limit: Duration,
    /// Further environment variables.
    pub variables: Vec<(&'static str, String)>,
}

/// The result of one test.
#[derive(Clone, Debug)]
pub struct TestResult {
    pub verdict: TestVerdict,
    /// User and system time of the process and all its descendants.
    pub cpu: Duration,
    pub output: String,
    /// The number of runs that passed although they were skipped or did not meet the test's precondition.
    pub untested_runs: u64,
    pub warnings: Vec<crate::outcome::warnings::CountedWarning>,
}

impl Suite {
    /// Opens `binary`, the suite of `package` in the workspace at `root`, and asks it for its tests.
    pub fn open(binary: PathBuf, package: Package, root: &Path) -> io::Result<Suite> {
        let built = Arc::new(File::open(&binary)?);
        let listed = program(&built, &binary).args(LIST_ARGUMENTS).stdin(Stdio::null()).output()?;
        let list = String::from_utf8(listed.stdout).map_err(io::Error::other)?;
        let tests = listed_tests(&list);
        if !listed.status.success() || tests.is_empty() {
            return Err(io::Error::other(format!("{} lists no tests", binary.display())));
        }
        Ok(Suite {
            binary,
            built,
            #[cfg(target_os = "linux")]
            preflights: Arc::new(tempfile::tempfile()?),
            package,
            directory: root.join(package.directory()),
            tests,
        })
    }

    pub fn package(&self) -> Package {
        self.package
    }

    /// Deletes the binary.
    pub fn remove(&self) {
        // Ignore errors: a leftover binary does no harm.
        let _ = fs::remove_file(&self.binary);
    }

    /// The tests of a lab.
    pub fn of(&self, lab: Lab) -> Vec<&str> {
        self.tests.iter().map(String::as_str).filter(|test| lab.has(test)).collect()
    }

    pub fn has(&self, test: &str) -> bool {
        self.tests.iter().any(|known| known == test)
    }

    /// Whether it runs scenarios, and so can search for the counterexample of a failure.
    pub fn has_scenarios(&self) -> bool {
        self.has(suite_protocol::play::TEST)
    }

    /// The directory for reports, logs and pages: `lab-reports` in the build directory.
    pub fn reports(&self) -> PathBuf {
        reports_of(self.directory.parent().unwrap_or(&self.directory))
    }

    pub fn bytes(&self) -> io::Result<Vec<u8>> {
        fs::read(path_of(&self.built, &self.binary))
    }

    /// A command that runs exactly one test. Of the user's `LAB_` variables, it keeps those for which `keep`
    /// returns true.
    pub fn command(&self, test: &str, keep: impl Fn(&str) -> bool) -> Command {
        let mut command = program(&self.built, &self.binary);
        for (name, _) in env::vars_os() {
            let text = name.to_string_lossy();
            if text.starts_with("LAB_") && !keep(&text) {
                command.env_remove(name);
            }
        }
        command
            .args(test_arguments(test))
            .current_dir(&self.directory)
            .env("CARGO_PKG_NAME", self.package.name())
            .env("CARGO_MANIFEST_DIR", &self.directory);
        command
    }

    /// Lets the processes of this suite share their preflights and their known loops.
    pub fn sharing(&self, instructions: &Instructions) -> Instructions {
        #[cfg(target_os = "linux")]
        let descriptor = Some(std::os::fd::AsRawFd::as_raw_fd(&self.preflights));
        #[cfg(not(target_os = "linux"))]
        let descriptor: Option<i32> = None;
        let cache =
            descriptor.map(|descriptor| format!("/proc/{}/fd/{descriptor}", std::process::id()).into());
        Instructions { order: Order { cache, ..instructions.order.clone() }, ..instructions.clone() }
    }
}
