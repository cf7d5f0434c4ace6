//! [`Host`]: the settings that all runs of a process share, and the process's own resources.

use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::platform::runaway;

static HOST: OnceLock<Host> = OnceLock::new();

/// The settings of a test's process. Its children get them too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Host {
    /// Fewer runs at a time than processors, as for a limit of CPU time that is not visible inside a sandbox.
    pub slots: Option<usize>,
    /// Whether several processes make runs in real time at once, so that none of them may take all processors.
    pub shares_processors: bool,
    /// The limit of CPU time for a run. A run that reaches its limit of real time first then has no verdict.
    pub cpu_max: Option<Duration>,
    /// The file of the [cache](super::cache). The code under test can write to it, so a grader must not set this.
    pub cache: Option<PathBuf>,
    /// The directory for the files of a [debugger](super::debugger).
    pub debugger_directory: Option<PathBuf>,
    /// Keeps other processes of the same user from reading this one. Otherwise the code under test could forge a
    /// result through `/proc`.
    pub hides_memory: bool,
}

impl Host {
    /// Makes these the settings of this process. Call it before the first test. Only the first call counts.
    pub fn install(self) {
        #[cfg(target_os = "linux")]
        if self.hides_memory {
            // SAFETY: changes an attribute of this process.
            unsafe { libc::prctl(libc::PR_SET_DUMPABLE, 0) };
        }
        HOST.get_or_init(|| self);
    }

    pub(super) fn get() -> &'static Host {
        HOST.get_or_init(Host::default)
    }
}

/// Adds these hashes to those of the endless loops that this process knows, and returns all of them. They are valid
/// for one test binary.
pub fn known_loops(more: &[u64]) -> Vec<u64> {
    let mut known = runaway::known_loops();
    known.extend(more.iter().copied());
    known.hashes()
}

/// Calls a function when the process ends, and so after the last line of libtest. Returns whether that will happen.
pub fn at_exit(function: extern "C" fn()) -> bool {
    // SAFETY: registers a plain function.
    unsafe { libc::atexit(function) == 0 }
}

/// Standard input as a file without a buffer, which can also be written.
#[cfg(unix)]
pub fn standard_input() -> io::Result<File> {
    use std::os::fd::AsFd as _;
    io::stdin().as_fd().try_clone_to_owned().map(File::from)
}

/// Standard input as a file without a buffer, which can also be written.
#[cfg(windows)]
pub fn standard_input() -> io::Result<File> {
    use std::os::windows::io::AsHandle as _;
    io::stdin().as_handle().try_clone_to_owned().map(File::from)
}
