//! Runs tests in processes: one child for each seed, as many at a time as the machine allows.
//!
//! [`Test`](crate::Test) is enough for most programs. A harness with output of its own builds on the same parts:
//!
//! | part | job |
//! |---|---|
//! | [`Setup`] | reads the user's variables, and makes a run in this process |
//! | [`Children`] | starts a process for each seed. Each gets a [`Task`], and answers with [`Finished`] |
//! | [`Assignment`] | the task of this process, if it is such a child |
//! | [`Host`] | the settings that all runs of a process share |
//! | [`cache`] | results that the processes of one test binary share |

pub(crate) mod build_id;
pub mod cache;
#[cfg_attr(not(target_os = "linux"), path = "child_portable.rs")]
mod child;
mod child_messages;
// Compiled on Linux for its unit test.
#[cfg(all(test, target_os = "linux"))]
mod child_portable;
mod children;
#[cfg(target_os = "linux")]
mod cpu_slots;
pub mod debugger;
mod env_vars;
mod host;
pub mod real_time_slots;
mod setup;
pub mod summary;
pub mod terminal;
pub(crate) mod test;
mod verdict;

pub use build_id::{COMPILER, build_difference};
pub use child::Assignment;
pub use child_messages::{Ended, Finished, Task};
pub use children::Children;
pub use env_vars::EnvVars;
pub use host::{Host, at_exit, known_loops, standard_input};
pub use setup::{After, Body, RunInfo, Setup, fail_test};
pub use verdict::{NOT_JUDGED, Obstacle, Verdict};

/// Marks a child process. On Linux, its value is the id of the parent.
pub(crate) const CHILD: &str = "LABSIM_CHILD";

/// Has the system call a function before `main`, for a test program whose `main` belongs to libtest.
#[macro_export]
macro_rules! before_main {
    ($function:path) => {
        const _: () = {
            extern "C" fn call() {
                $function()
            }
            // SAFETY: the system calls the functions in these sections before `main`. This one needs no arguments.
            #[used]
            #[cfg_attr(target_vendor = "apple", unsafe(link_section = "__DATA,__mod_init_func"))]
            #[cfg_attr(windows, unsafe(link_section = ".CRT$XCU"))]
            #[cfg_attr(not(any(target_vendor = "apple", windows)), unsafe(link_section = ".init_array"))]
            static BEFORE_MAIN: extern "C" fn() = call;
        };
    };
}
