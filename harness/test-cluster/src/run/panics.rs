//! Catches panics in all threads of a run, and makes them failures of the run.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::Once;

use labsim::text_limits::panic_text;

use super::{Failure, active, threads};
use crate::rule::Violation;

thread_local! {
    /// Whether this thread is inside [`panic_message`].
    static EXPECTED: Cell<bool> = const { Cell::new(false) };
}

/// The message of the panic in `f`, or `None` if `f` does not panic. It is for tests that expect a panic: the panic
/// does not fail the run.
pub fn panic_message(f: impl FnOnce()) -> Option<String> {
    let before = EXPECTED.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(f));
    EXPECTED.set(before);
    result.err().map(|payload| panic_text(&*payload))
}

/// Installs a panic hook that fails the run if one of its threads panics. All other panics go to the previous hook.
pub fn install_hook() {
    // Install the hook before the first run. The simulation then wraps it in its own hook, which lets it run as an
    // observer.
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let expected = EXPECTED.try_with(Cell::get).unwrap_or(false);
            if !expected && !caught(info) {
                previous(info);
            }
        }));
    });
}

/// Ends the text of a panic inside `snapshot()`.
const IN_SNAPSHOT: &str = "\nin snapshot(), which the service may call as soon as it receives a command";

/// Handles a panic if the thread belongs to the active run. Returns whether it did.
fn caught(info: &PanicHookInfo<'_>) -> bool {
    let Some(run) = active() else { return false };
    let Some(owner) = threads::owner_in(&run) else { return false };
    let backtrace = Backtrace::capture();
    let place = info.location().map(ToString::to_string);
    let mut violation = Violation { place, ..Violation::new(panic_text(info.payload())) };
    // The text is the student's own claim, and must not read like one of ours. That of a `todo!()` explains itself.
    if owner.incarnation.is_some() && !violation.text.starts_with("not yet implemented") {
        violation.text.insert_str(0, "a server panicked: ");
    }
    if run.present_call() == Some("snapshot()") {
        violation.text += IN_SNAPSHOT;
    }
    // Reports leave out locations in the harness, but a panic there may be our own bug.
    if let Some(place) = violation.place.as_ref().filter(|place| suite_protocol::is_in_harness(place)) {
        violation.text += &format!("\n(the harness panicked at {place})");
    }
    let failure = Failure {
        thread: Some(threads::current_name()),
        server: owner.incarnation.as_ref().map(|incarnation| incarnation.server()),
        backtrace: (backtrace.status() == BacktraceStatus::Captured).then_some(backtrace),
        ..Failure::new(violation, run.elapsed())
    };
    if owner.incarnation.is_some_and(|incarnation| !incarnation.is_alive()) {
        labsim::eprint(&format!("a killed server panicked, which does not count as a failure: {failure}\n"));
    } else if let Some(later) = run.record(failure) {
        // This panic is probably a consequence of the failure that the report is about.
        log::warn!(target: "labtest::run", "a panic after the failure: {later}");
    }
    true
}
