//! One run: its body, its end, and its time limits.

use std::mem::take;
use std::panic::{self, AssertUnwindSafe};
use std::time::{Duration, Instant};

use test_cluster::explainer::explainer;
use test_cluster::style::Style;

use crate::oracles::rules;
use crate::rule::Violation;
use crate::run::{Failure, Limits, Over, Run, ServerCall, set_active, threads};

/// How long a failed test's body may take to unwind, and its servers to be killed. After that they are abandoned.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// Time between two looks at a slow call, so that stalls go on soon after it has returned.
const SLOW_CALL_POLL: Duration = Duration::from_millis(100);

/// Executes one run. Returns its summary if it passes, and its report if it fails.
pub(super) fn run_once(
    run: &Run,
    style: Style,
    body: impl FnOnce(&Run) + Send + 'static,
) -> Result<String, String> {
    set_active(Some(run.clone()));
    let the_run = run.clone();
    threads::spawn("test".to_string(), run.clone(), None, move || run_body(&the_run, body));
    let outcome = if wait_for_end(run) {
        Ok(run.summary())
    } else {
        // Collect the state of the servers and their threads before anything is ended.
        let report = explainer().report(run, style);
        if test_cluster::order::is_draft() && !may_hang_elsewhere(run) {
            labsim::diagnose_locks();
        } else {
            labsim::diagnose();
        }
        abandon(run);
        Err(report)
    };
    set_active(None);
    // The run refers to its subjects and incarnations, and they refer to the run. Break the cycle, so that everything
    // is freed.
    let subjects = run.attached(|attached| take(&mut attached.subjects));
    let (lives, births) = run.lives(|lives| (take(&mut lives.all), take(&mut lives.births)));
    // Stop threads that outlive their server, since they may be making calls in a loop. Calls on a network that no
    // longer exists take no time, so the loop would keep the end of the run waiting.
    lives.iter().for_each(|incarnation| incarnation.node().crash_hard());
    drop((subjects, lives, births));
    outcome
}

/// Whether a thread that waits for something other than a lock may explain the failure: one in a call into a server, or
/// one of a killed server. Threads that wait never explain a wrong message.
fn may_hang_elsewhere(run: &Run) -> bool {
    // This runs as an observer, because only a draft asks, and its run must equal the one that is shown.
    labsim::observe(|| {
        let progress = run.shared.progress.try_lock();
        let rule = progress.and_then(|progress| progress.failure.as_ref()?.violation.rule);
        let lives = run.shared.lives.try_lock();
        !rule.is_some_and(rules::is_of_safety)
            && lives.is_none_or(|lives| !lives.calls.is_empty() || !lives.overdue.is_empty())
    })
}

/// Runs the body, on its own thread.
fn run_body(run: &Run, body: impl FnOnce(&Run)) {
    if let Some(number) = threads::current_number() {
        run.shared.first_thread.get_or_init(|| number);
    }
    let result = panic::catch_unwind(AssertUnwindSafe(|| {
        body(run);
        run.report_margins();
        run.warn_of_stuck_handlers();
        let overdue = run.overdue_threads();
        if !overdue.is_empty() {
            log::warn!(target: "labtest::runner::single_run", "{}", overdue.join("; "));
            run.warn("servers killed 10 s ago, or longer, still have threads: does kill() end them all?");
        }
        let subjects = run.attached(|attached| attached.subjects.clone());
        let summary = subjects.iter().map(|subject| subject.summary()).collect();
        labsim::observe(|| run.shared.events.lock().begin_teardown());
        subjects.iter().for_each(|subject| subject.shut_down());
        run.attached(|attached| attached.summary = summary);
    }));
    if let Err(payload) = result {
        // The hook has already recorded a panic. But it is not called for unwinding without a panic (`resume_unwind`).
        if !payload.is::<Over>() {
            run.record(Failure {
                thread: Some(threads::current_name()),
                ..Failure::new(labsim::text_limits::panic_text(&*payload), run.elapsed())
            });
        }
    }
    run.progress(|progress| {
        progress.body_ended = true;
        run.end(progress);
    });
}

/// Waits for the end of the body or the first failure. Returns whether the run has passed.
fn wait_for_end(run: &Run) -> bool {
    let limits = run.shared.limits;
    let mut no_stalls = None;
    let mut progress = run.shared.progress.lock();
    while !progress.over {
        let now = run.elapsed();
        let oldest_call = run.lives(|lives| lives.calls.first().cloned());
        // A call into a server's code does not wake this thread when it begins. So assume that one began just now.
        let begun = oldest_call.as_ref().map_or(now, |call| call.since);
        // Like a demand, a call counts from the end of the last stall, and suspends stalls after half its limit.
        let halfway = begun + limits.call / 2;
        let call_due = begun.max(run.last_stall_end()) + limits.call;
        let is_held_up = now >= halfway && run.last_stall_end() > begun;
        no_stalls = is_held_up.then(|| no_stalls.unwrap_or_else(labsim::node::suspend_stalls));
        let overdue_call = oldest_call.as_ref().filter(|_| now >= call_due);
        if let Some(violation) = limit_passed(limits, overdue_call, now) {
            progress.failure = Some(Failure::new(violation, run.elapsed()));
            run.end(&mut progress);
        } else {
            let next_look = if now < halfway { halfway } else { call_due.min(now + SLOW_CALL_POLL) };
            run.shared.news.wait_until(&mut progress, run.shared.started + next_look.min(limits.test));
        }
    }
    progress.failure.is_none()
}

/// The violation if a limit has been exceeded.
fn limit_passed(limits: Limits, overdue_call: Option<&ServerCall>, now: Duration) -> Option<Violation> {
    if let Some(call) = overdue_call {
        return Some(rules::CALLS_RETURN.broken(call.overdue(limits.call)).server(call.server));
    }
    (now >= limits.test)
        .then(|| Violation::new(format!("the test has not ended within {:?} of its clock", limits.test)))
}

/// Gives a failed test's body a short time to unwind, and its servers a short time to end. Then abandons them.
fn abandon(run: &Run) {
    let mut progress = run.shared.progress.lock();
    let deadline = Instant::now() + GRACE_PERIOD;
    while !progress.body_ended && !run.shared.news.wait_until(&mut progress, deadline).timed_out() {}
    drop(progress);
    let subjects = run.attached(|attached| attached.subjects.clone());
    let (done, ended) = crossbeam_channel::bounded(1);
    threads::spawn("end of the test".to_string(), run.clone(), None, move || {
        subjects.iter().for_each(|subject| subject.shut_down());
        // Sending fails if the receiver has stopped waiting.
        let _ = done.send(());
    });
    if ended.recv_timeout(GRACE_PERIOD).is_err() {
        labsim::eprint(&format!("{}: some servers could not be ended and are abandoned\n", run.shared.name));
    }
}
