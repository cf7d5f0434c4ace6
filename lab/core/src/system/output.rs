//! Ends a command quietly when the reader of its output is gone, as after `| head`.
//!
//! A Rust program ignores `SIGPIPE`, so `println!` panics instead. Unwinding is the right way to end, because
//! it stops child processes and removes temporary files. Only its message and its exit code are wrong.

use std::panic::{self, AssertUnwindSafe};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};

use super::exit;

static IS_CLOSED: AtomicBool = AtomicBool::new(false);

/// Runs the `main` of a program. Returns [`exit::OUTPUT_CLOSED`] if it ended because it could not print.
pub fn until_closed(main: impl FnOnce() -> ExitCode) -> ExitCode {
    let usual = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        let said = panic.payload().downcast_ref::<String>().map_or("", String::as_str);
        // The second text is that of Windows.
        let is_pipe = ["Broken pipe", "(os error 232)"].iter().any(|cause| said.contains(cause));
        if said.starts_with("failed printing to std") && is_pipe {
            IS_CLOSED.store(true, Ordering::Relaxed);
        }
        // Other threads may panic because the first one is gone.
        if !IS_CLOSED.load(Ordering::Relaxed) {
            usual(panic);
        }
    }));
    panic::catch_unwind(AssertUnwindSafe(main)).unwrap_or_else(|panic| {
        if !IS_CLOSED.load(Ordering::Relaxed) {
            panic::resume_unwind(panic);
        }
        ExitCode::from(exit::OUTPUT_CLOSED)
    })
}
