//! The entry point of every test. It runs the test's body, waits for its end, the first failure or the time limit, and
//! reports the result.

mod filter;
mod ignored;
#[cfg(unix)]
mod no_match;
mod rust_log;
mod single_run;

use std::panic;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use suite_protocol::{Layout, Outcome, Sealed, Warning, counterexample};
use test_cluster::explainer::{Length, explainer};
use test_cluster::logger;
use test_cluster::style::Style;

use crate::Limit;
use crate::name::TestName;
use crate::oracles;
use crate::oracles::evidence::{self, Review};
use crate::probe::{self, Probe};
use crate::process::{Remedy, Test};
use crate::run::{Limits, Run, TimelineSetting, install_hook, timeline_setting};
pub use ignored::{needs_virtual_time, skips_optional};
use single_run::run_once;

/// The limits of the labs for one test and for one call.
pub(crate) const LIMITS: Limits = Limits { test: Limit::TEST.duration(), call: Limit::CALL.duration() };

/// The limit of one run in real time, unless `LAB_TIMEOUT` sets another. It is longer than the lab's own limit, so that
/// the latter is exceeded first in real time.
const WALL_MAX: Duration = Duration::from_secs(150);

/// How many seeds each test runs in virtual time, unless `LAB_RUNS` or `LAB_SEED` says otherwise. With this number, lab
/// 2B passes in about a second.
pub const DEFAULT_SEEDS: u32 = 20;

/// A test whose name begins like this only warns, and is worth no points.
const ADVICE: &str = "advice_";

/// Whether one thread may unlock what another has locked. This is not possible in the labs, where `unsafe` is forbidden
/// too, unless a dependency turns on the feature of `parking_lot` that allows it.
const GUARDS_TRAVEL: bool = Guard::<parking_lot::MutexGuard<'static, ()>>::TRAVELS;

struct Guard<T>(std::marker::PhantomData<T>);

/// Makes `TRAVELS` false for guards that are not `Send`. For the others, the inherent constant below takes precedence.
trait Stays {
    const TRAVELS: bool = false;
}

impl<T> Stays for Guard<T> {}

impl<T: Send> Guard<T> {
    #[allow(dead_code, reason = "no guard can be sent today")]
    const TRAVELS: bool = true;
}

/// The variables that `labsim` does not read itself. The last two are for `cargo lab`.
const VARIABLES: [&str; 6] = [
    logger::VARIABLE,
    oracles::VARIABLE,
    timeline_setting::VARIABLE,
    counterexample::WALKS,
    "LAB_CONTAINER",
    "LAB_IMAGE",
];

/// Runs a test: calls `body` once for each seed. The test is named after the function that contains the closure.
///
/// ```no_run
/// # #![allow(non_snake_case)]
/// // #[test]
/// fn clocks_go_forward_2A() {
///     # use test_runner as labtest;
///     labtest::run(|run| {
///         run.phase("wait a little");
///         let before = run.elapsed();
///         run.sleep(std::time::Duration::from_millis(5));
///         assert!(run.elapsed() > before);
///     });
/// }
/// ```
///
/// # Panics
///
/// Panics if a check of the body fails, if any thread of the run panics, or if a limit is exceeded. A full report is
/// printed first.
pub fn run<F: FnOnce(&Run) + Send + 'static>(body: F) {
    run_named(TestName::of::<F>(), body);
}

/// Does the same as [`run`]. It is for wrappers, whose closure is not written in the test itself.
pub fn run_named(name: TestName, body: impl FnOnce(&Run) + Send + 'static) {
    run_seeds(name, DEFAULT_SEEDS, body);
}

/// Does the same as [`run_named`], with a different default for the number of seeds. It is for very long tests.
pub fn run_seeds(name: TestName, seeds: u32, body: impl FnOnce(&Run) + Send + 'static) {
    run_reviewed(name, seeds, None, body);
}

/// Does the same as [`run_seeds`]. If a grader asks for a review, `review` also checks the evidence that the run left
/// by [`Run::leave_evidence`]. This happens in a separate process, after the oracles there have checked the events.
pub fn run_reviewed(
    name: TestName,
    seeds: u32,
    review: Option<Review>,
    body: impl FnOnce(&Run) + Send + 'static,
) {
    run_probed(name, seeds, review, Vec::new(), body);
}

/// Does the same as [`run_reviewed`]. Every run fails if one of the `probes` finds state outside messages and disks.
pub fn run_probed(
    name: TestName,
    seeds: u32,
    review: Option<Review>,
    probes: Vec<Probe>,
    body: impl FnOnce(&Run) + Send + 'static,
) {
    run_body_of(name, seeds, review, probes, None, Box::new(body));
}

/// Does the same as [`run_seeds`], and gives each run this [plan](suite_protocol::Order::plan).
pub fn run_planned(
    name: TestName,
    seeds: u32,
    plan: Option<Sealed>,
    body: impl FnOnce(&Run) + Send + 'static,
) {
    run_body_of(name, seeds, None, Vec::new(), plan, Box::new(body));
}

type Body = Box<dyn FnOnce(&Run) + Send>;

/// This function is not generic, so it is compiled once and not again for each test.
fn run_body_of(
    name: TestName,
    seeds: u32,
    review: Option<Review>,
    probes: Vec<Probe>,
    plan: Option<Sealed>,
    body: Body,
) {
    let why_skipped = ignored::take_reason();
    if ignored::survey_filters().is_some() {
        return why_skipped.iter().for_each(|why| ignored::answer_survey(name, why));
    }
    filter::restart_if_translated();
    rust_log::note_if_set();
    let (is_probed, is_required) = (!probes.is_empty(), probe::is_required(&probes));
    let body = Box::new(move |run: &Run| {
        if let Some(why) = why_skipped {
            return run.skipped(why);
        }
        if is_probed {
            probe::enforce(run, is_required);
        }
        body(run);
    });
    let (mut test, body) = prepare(name, seeds, Style::of_output(), None, body);
    test.order.plan = plan;
    test.preflight = is_probed.then(|| probe::preflight(probes));
    test.only_warns = name.short().starts_with(ADVICE);
    test.remedy = Some(Remedy(filter::lab_or_name(name.short()).to_owned()));
    test.review = Some(Box::new(move |evidence| evidence::review(evidence, review)));
    test.run(body);
}

/// Runs a test with one seed, and returns the report of its failure, or `None` if it passes. Tests of a harness use it
/// to check that a wrong solution fails. Files are written to the directory `files`, or not at all if it is `None`.
pub fn failure_report(
    name: TestName,
    files: Option<PathBuf>,
    body: impl FnOnce(&Run) + Send + 'static,
) -> Option<String> {
    failure_report_of(name, files, Box::new(body))
}

fn failure_report_of(name: TestName, files: Option<PathBuf>, body: Body) -> Option<String> {
    let files = files.map_or(TimelineSetting::Never, |files| TimelineSetting::Always(Some(files)));
    let (test, body) = prepare(name, 1, Style::default(), Some(files), body);
    test.try_run(body).err()
}

fn prepare(
    name: TestName,
    seeds: u32,
    style: Style,
    files: Option<TimelineSetting>,
    body: Body,
) -> (Test, labsim::process::Body) {
    let read = || {
        logger::install(style)?;
        oracles::DisabledRules::read()?;
        counterexample::walks()?;
        TimelineSetting::read()
    };
    let asked = read().unwrap_or_else(|malformed: String| {
        eprintln!("{malformed}");
        panic::resume_unwind(Box::new(malformed))
    });
    // Only tests of a harness choose the files, and they read the whole report.
    let length = if files.is_some() { Length::Full } else { Length::Short };
    let files = files.unwrap_or(asked);
    // Find the directory once here, not in the process of each run.
    let always = match &files {
        TimelineSetting::Always(None) => {
            files.directory(false).and_then(|found| found.ok()?.into_os_string().into_string().ok())
        }
        _ => None,
    };
    install_hook();
    explainer().begin();
    let options = labsim::Options {
        wall_max: WALL_MAX,
        memory_max: (suite_protocol::limits::MEMORY_MIB << 20) as usize,
        // A killed server may have threads that hang. The harness itself notices when a living server hangs.
        stuck_max: Duration::MAX,
        deadlocks: !GUARDS_TRAVEL,
        isolated: !std::env::var(labsim::SHOWN).is_ok_and(|shown| shown == "*"),
        ..labsim::Options::new(0)
    };
    let the_run: Arc<OnceLock<Run>> = Arc::default();
    let begun = the_run.clone();
    let after = Box::new(move |report: &mut labsim::RunReport<String>| {
        let Some(run) = the_run.get() else { return Outcome::default() };
        let outcome = explainer().complete(run, style, length, report);
        Outcome { notes: notes_of(run), ..outcome }
    });
    let variables = Vec::from_iter(always.map(|directory| (timeline_setting::VARIABLE, directory)));
    let mut test = Test { seeds, options, known: &VARIABLES, variables, after, ..Test::new(name.full()) };
    test.order.layout = Some(Layout { colour: style.colour, width: style.width });
    let body = move |run: labsim::RunInfo| {
        let run = begun.get_or_init(|| Run::new(name, run.seed, LIMITS, files));
        explainer().attach(run);
        run_once(run, style, body).unwrap_or_else(|report| labsim::fail(report))
    };
    (test, Box::new(body))
}

fn notes_of(run: &Run) -> suite_protocol::Notes {
    let mut notes = run.notes();
    if run.may_blame_machine() {
        let Warning { kind, text } = Warning::busy_machine();
        notes.warn(kind, &text);
    }
    notes
}

#[cfg(test)]
pub(crate) mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::thread;
    use std::time::Instant;

    use parking_lot::Mutex;
    use rand::RngExt;

    use super::*;
    use crate::oracles::rules;
    use crate::run::{Incarnation, panic_message, threads};

    /// Long enough for a loaded machine to do almost nothing, and much shorter than the waits in these tests.
    const SOON: Duration = Duration::from_secs(20);
    const NEVER: Duration = Duration::from_secs(3600);

    /// The environment variable that tells a test that it is alone in its process.
    const ALONE: &str = "LABTEST_ALONE";

    /// Runs a test again in a process of its own; the test is the function that contains the closure. No other test may
    /// run beside a simulated run, because they would share locks: the one with which the standard library makes
    /// backtraces, and those of `parking_lot`'s table. A simulated thread would not notice when a thread outside of the
    /// simulation releases such a lock.
    pub(crate) fn alone<F: FnOnce()>(test: F) {
        alone_as(TestName::of::<F>(), test);
    }

    fn alone_as(name: TestName, test: impl FnOnce()) {
        if std::env::var_os(ALONE).is_some() {
            return test();
        }
        let mut again = std::process::Command::new(std::env::current_exe().unwrap());
        let environment = [(ALONE, "1"), ("LAB_INPROCESS", "1"), ("LAB_SEED", "7")];
        let output = again.args(["--exact", name.full(), "--nocapture"]).envs(environment).output().unwrap();
        let [said, complained] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        assert!(output.status.success() && said.contains("1 passed"), "{said}{complained}");
    }

    /// Runs in one process must take turns, because they share global state.
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

    /// The outcome of a run in real time with seed 7. The run must end within `SOON`.
    pub(crate) fn in_real_time(
        limits: Limits,
        body: impl FnOnce(&Run) + Send + 'static,
    ) -> Result<String, String> {
        let _one = ONE_AT_A_TIME.lock();
        install_hook();
        let begun = Instant::now();
        let outcome = run_once(
            &Run::new(TestName::of::<fn()>(), 7, limits, TimelineSetting::Never),
            Style::default(),
            body,
        );
        assert!(begun.elapsed() < SOON, "took {:?}", begun.elapsed());
        outcome
    }

    /// The outcome of a run in virtual time, which must be [alone](alone) in its process.
    fn in_virtual_time(limits: Limits, body: impl FnOnce(&Run) + Send + 'static) -> Result<String, String> {
        assert!(std::env::var_os(ALONE).is_some(), "other tests run in this process");
        install_hook();
        let options = labsim::Options::new(7);
        let report = labsim::run(options, move || {
            run_once(
                &Run::new(TestName::of::<fn()>(), 7, limits, TimelineSetting::Never),
                Style::default(),
                body,
            )
        });
        report.result.expect("the run ends")
    }

    /// The outcomes in virtual and in real time. The test must be [alone](alone) in its process.
    fn outcomes(
        limits: Limits,
        body: impl Fn(&Run) + Send + Sync + 'static,
    ) -> [(&'static str, Result<String, String>); 2] {
        let body = Arc::new(body);
        let its = body.clone();
        [
            ("virtual", in_virtual_time(limits, move |run| its(run))),
            ("real", in_real_time(limits, move |run| body(run))),
        ]
    }

    #[track_caller]
    fn assert_passes<B: Fn(&Run) + Send + Sync + 'static>(limits: Limits, body: B) {
        alone_as(TestName::of::<B>(), || {
            for (time, outcome) in outcomes(limits, body) {
                assert!(outcome.is_ok(), "in {time} time: {}", outcome.unwrap_err());
            }
        });
    }

    #[track_caller]
    fn assert_fails<B: Fn(&Run) + Send + Sync + 'static>(limits: Limits, parts: &[&str], body: B) {
        alone_as(TestName::of::<B>(), || {
            for (time, outcome) in outcomes(limits, body) {
                let report = outcome.expect_err("the run passed");
                for part in parts {
                    assert!(report.contains(part), "{part:?} is missing in {time} time: {report}");
                }
            }
        });
    }

    #[test]
    fn a_body_that_ends_passes() {
        assert_passes(LIMITS, |run| run.sleep(Duration::from_millis(1)));
    }

    #[test]
    fn a_failed_check_is_reported_with_its_location_and_phase() {
        let here = "at raft/tests/lab_2a.rs:1:2, ";
        let parts = ["in phase \"second\"", "it is wrong\n", here, "thread `test`", " s  first"];
        assert_fails(LIMITS, &parts, |run| {
            run.phase("first");
            run.phase("second");
            let place = Some("raft/tests/lab_2a.rs:1:2".to_owned());
            run.fail(crate::Violation { place, .."it is wrong".into() });
        });
    }

    #[test]
    fn a_panic_in_another_thread_ends_the_body_at_once() {
        assert_fails(LIMITS, &["helpless", "thread `helper`"], |run| {
            let helper = run.spawn("helper", || panic!("helpless"));
            let _waits_for_ever: () = helper.join();
        });
        // The harness did not start this thread.
        assert_fails(LIMITS, &["alone", "thread `other`"], |run| {
            thread::Builder::new().name("other".into()).spawn(|| panic!("alone")).unwrap();
            run.sleep(NEVER);
        });
    }

    #[test]
    fn the_first_failure_wins() {
        assert_fails(LIMITS, &["the cause"], |_| {
            let helper = thread::spawn(|| panic!("the cause"));
            let _ = helper.join();
            panic!("a symptom");
        });
    }

    #[test]
    fn the_time_limit_ends_a_body_that_waits() {
        let limits = Limits { test: Duration::from_millis(50), ..LIMITS };
        // A body that waits without the harness is abandoned.
        let waits: [fn(&Run); 2] = [|run| run.sleep(NEVER), |_| thread::park_timeout(NEVER)];
        alone(|| {
            for wait in waits {
                let body = move |run: &Run| {
                    run.phase("wait");
                    wait(run);
                };
                for (time, outcome) in outcomes(limits, body) {
                    let report = outcome.expect_err("the run passed");
                    assert!(
                        report.contains("has not ended within 50ms of its clock"),
                        "{time} time: {report}"
                    );
                    // In real time, the limit can pass before a busy machine has started the body.
                    assert!(time == "real" || report.contains("in phase \"wait\""), "{report}");
                }
            }
        });
    }

    #[test]
    fn a_call_that_does_not_return_is_named() {
        let limits = Limits { call: Duration::from_millis(50), ..LIMITS };
        let parts = ["start() of server 2 has not returned within 50ms", "start() of server 2, since 0."];
        assert_fails(limits, &parts, |run| {
            let server = Incarnation::new(run, 2);
            run.calling(&server, "start()", || thread::park_timeout(NEVER));
        });
    }

    #[test]
    fn a_panic_is_attributed_to_its_server() {
        // The panic happens in a call of the harness.
        assert_fails(LIMITS, &["no idea", "thread `test` of server 2"], |run| {
            run.calling(&Incarnation::new(run, 2), "start()", || panic!("no idea"));
        });
        // The panic happens in a thread of the network.
        assert_fails(LIMITS, &["no idea", "thread `handler` of server 1"], |run| {
            Incarnation::new(run, 1).spawn("handler".to_string(), || panic!("no idea"));
            run.sleep(NEVER);
        });
        // The panic happens in a thread that the server started while it was made.
        assert_fails(LIMITS, &["no idea", "thread `unnamed` of server 3"], |run| {
            let server = Incarnation::new(run, 3);
            let thread = threads::born_during(run, &server, || {
                run.calling(&server, "new()", || {
                    thread::spawn(|| {
                        thread::park_timeout(NEVER);
                        panic!("no idea")
                    })
                })
            });
            thread.unwrap().thread().unpark();
            run.sleep(NEVER);
        });
        // The panic happens in such a thread while the server is still being made.
        assert_fails(LIMITS, &["no idea", "thread `unnamed` of server 4"], |run| {
            let server = Incarnation::new(run, 4);
            threads::born_during(run, &server, || {
                run.calling(&server, "new()", || {
                    let _ = thread::spawn(|| panic!("no idea")).join();
                });
            });
        });
    }

    /// Regression test: a helper thread that called a server disappeared if the server was killed during the call.
    #[test]
    fn a_caller_survives_the_panic_of_a_server_killed_during_the_call() {
        assert_passes(LIMITS, |run| {
            let (server, there) = (Incarnation::new(run, 1), run.clone());
            let caller = run.spawn("caller", move || {
                there.calling::<()>(&server, "start()", || {
                    server.die();
                    panic!("nobody listens")
                })
            });
            assert_eq!(caller.join(), None);
        });
    }

    /// Regression test: if a call had hung for seconds before its server was killed, the report named the kill as the
    /// cause.
    #[test]
    fn a_death_is_named_only_to_a_call_that_met_it() {
        alone(|| {
            for (dies_after, why) in [(0, ", and the server was killed"), (3, "; usual causes: it waits")] {
                let outcome = in_virtual_time(LIMITS, move |run| {
                    let (server, there) = (Incarnation::new(run, 1), run.clone());
                    let called = server.clone();
                    let _calls = run
                        .spawn("caller", move || there.calling(&called, "start()", || thread::sleep(NEVER)));
                    run.sleep(Duration::from_secs(dies_after) + Duration::from_millis(1));
                    server.die();
                    run.sleep(NEVER);
                });
                let report = outcome.unwrap_err();
                assert!(report.contains(&format!("has not returned within 10s{why}")), "{report}");
            }
        });
    }

    /// In virtual time a thread is attributed to its server whenever it was started.
    #[test]
    fn a_panic_of_a_thread_started_late_is_attributed_in_virtual_time() {
        alone(|| {
            let outcome = in_virtual_time(LIMITS, |run| {
                let (first, second) = (Incarnation::new(run, 1), Incarnation::new(run, 1));
                first.die();
                first.spawn("of a killed one".to_string(), || {
                    let _ = thread::spawn(|| panic!("nobody listens")).join();
                });
                run.sleep(Duration::from_millis(1));
                second.spawn("ticker".to_string(), || {
                    thread::sleep(Duration::from_millis(1));
                    let _ = thread::spawn(|| panic!("no idea")).join();
                });
                run.sleep(Duration::from_secs(1));
            });
            let report = outcome.unwrap_err();
            assert!(
                report.contains("no idea") && report.contains("thread `unnamed` of server 1"),
                "{report}"
            );
        });
    }

    #[test]
    fn threads_that_stay_after_the_death_of_their_server_are_named_in_virtual_time() {
        alone(|| {
            let named = Arc::new(Mutex::new(Vec::new()));
            let seen = named.clone();
            let outcome = in_virtual_time(LIMITS, move |run| {
                let server = Incarnation::new(run, 1);
                let lasts = |seconds| move || thread::sleep(Duration::from_secs(seconds));
                server.spawn("short".to_string(), lasts(3));
                server.spawn("long".to_string(), lasts(60));
                server.die();
                for _ in 0..2 {
                    run.sleep(Duration::from_secs(9));
                    seen.lock().push(run.overdue_threads());
                }
            });
            outcome.unwrap();
            let expected = ["server 1, killed at 0.000 s, still has 1 thread: long".to_string()];
            assert_eq!(*named.lock(), [vec![], expected.to_vec()]);
        });
    }

    #[test]
    fn a_panic_of_a_killed_server_is_no_failure() {
        assert_passes(LIMITS, |run| {
            let server = Incarnation::new(run, 0);
            server.die();
            let (done, ended) = crossbeam_channel::bounded::<()>(0);
            server.spawn("late".to_string(), move || {
                let _ends_with_the_thread = done;
                panic!("nobody listens");
            });
            let _ = ended.recv();
        });
    }

    #[test]
    fn errors_of_a_killed_server_do_not_fail_the_run() {
        let body = |dies: bool| {
            move |run: &Run| {
                let server = Incarnation::new(run, 4);
                if dies {
                    server.die();
                }
                run.fail_server(&server, rules::APPLIED_IN_ORDER.broken("wrong".to_string()));
            }
        };
        assert_fails(LIMITS, &["wrong", "of server 4"], body(false));
        assert_passes(LIMITS, body(true));
    }

    #[test]
    fn errors_that_a_slow_machine_may_cause_fail_only_in_virtual_time() {
        alone(|| {
            let [(_, simulated), (_, real)] =
                outcomes(LIMITS, |run| run.fail_if_virtual(&rules::RPC_BUDGET, "too slow"));
            assert!(simulated.unwrap_err().contains("too slow"));
            real.unwrap();
        });
    }

    #[test]
    fn guards_that_may_be_sent_are_distinguished_from_others() {
        const { assert!(!GUARDS_TRAVEL && Guard::<Box<u8>>::TRAVELS && !Guard::<std::rc::Rc<u8>>::TRAVELS) }
    }

    fn name_of<F: FnOnce(&Run)>(_: &F) -> TestName {
        TestName::of::<F>()
    }

    /// The report of a test that must fail, as it is printed in this style. The caller must be [alone](alone) in its
    /// process.
    pub(crate) fn report_of(style: Style, body: impl FnOnce(&Run) + Send + 'static) -> String {
        let (test, body) = prepare(name_of(&body), 1, style, Some(TimelineSetting::Never), Box::new(body));
        test.try_run(body).expect_err("the test passed")
    }

    #[test]
    fn a_violation_that_a_judge_finds_fails_a_run_that_passed() {
        let body = |run: &Run| {
            let run_is_over = run.clone();
            run.judge_afterwards(move || {
                assert!(run_is_over.progress(|progress| progress.over) && !labsim::is_simulated());
                Err("one too many".to_string().into())
            });
            run.judge_afterwards(|| Err("and another".to_string().into()));
            run.judge_afterwards(|| Ok(()));
        };
        let report = failure_report(name_of(&body), None, body).expect("the test passed");
        for part in ["failed a check after the run:\n\none too many\n\nand another\n", "to see it again"] {
            assert!(report.contains(part), "{part:?} is missing in: {report}");
        }
    }

    #[test]
    fn a_judge_adds_to_the_report_of_a_run_that_failed() {
        let body = |run: &Run| {
            run.judge_afterwards(|| Err("the consequence".to_string().into()));
            run.fail("the cause");
        };
        let report = failure_report(name_of(&body), None, body).expect("the test passed");
        let (cause, consequence) = (report.find("the cause"), report.find("\n\nthe consequence\n"));
        assert!(cause.is_some() && cause < consequence, "{report}");
        assert!(!report.contains("a check after the run"), "{report}");
    }

    #[test]
    fn a_run_that_passed_has_no_violation() {
        let body = |run: &Run| run.judge_afterwards(|| Ok(()));
        assert_eq!(failure_report(name_of(&body), None, body), None);
    }

    #[test]
    fn an_expected_panic_is_no_failure() {
        assert_passes(LIMITS, |_| {
            assert_eq!(panic_message(|| panic!("as promised")).as_deref(), Some("as promised"));
            assert_eq!(panic_message(|| ()), None);
        });
    }

    #[test]
    fn a_wait_ends_when_its_condition_holds_or_its_time_is_up() {
        assert_passes(LIMITS, |run| {
            let counter = Arc::new(AtomicU64::new(0));
            let (other, its) = (run.clone(), counter.clone());
            let helper = run.spawn("helper", move || {
                for _ in 0..100 {
                    its.fetch_add(1, Ordering::SeqCst);
                    other.notify();
                }
                "done"
            });
            let full = || (counter.load(Ordering::SeqCst) == 100).then_some("full");
            assert_eq!(run.wait_until(SOON, full), Some("full"));
            assert!(helper.is_done_within(SOON));
            assert_eq!(helper.join(), "done");
            assert!(
                !run.spawn("waits", || thread::park_timeout(NEVER)).is_done_within(Duration::from_millis(1))
            );
            assert_eq!(run.wait_until(Duration::from_millis(1), || None::<()>), None);
        });
    }

    #[test]
    fn random_streams_depend_on_seed_and_purpose_alone() {
        let draw = |seed, purpose| {
            Run::new(TestName::of::<fn()>(), seed, LIMITS, TimelineSetting::Never)
                .rng(purpose)
                .random::<u64>()
        };
        assert_eq!(draw(1, "a"), draw(1, "a"));
        assert_ne!(draw(1, "a"), draw(2, "a"));
        assert_ne!(draw(1, "a"), draw(1, "b"));
    }

    #[test]
    fn the_subjects_speak_in_summary_and_report_and_are_shut_down() {
        alone(|| {
            struct Cat(AtomicU64);
            impl crate::run::Subject for Cat {
                fn report(&self, _broken: Option<&'static crate::Rule>) -> String {
                    "the cat sleeps\n".to_string()
                }
                fn summary(&self) -> String {
                    "1 cat".to_string()
                }
                fn shut_down(&self) {
                    self.0.fetch_add(1, Ordering::SeqCst);
                }
            }
            for fails in [false, true] {
                let cats = Arc::new(Mutex::new(Vec::new()));
                let its = cats.clone();
                let outcomes = outcomes(LIMITS, move |run| {
                    let cat = Arc::new(Cat(AtomicU64::new(0)));
                    its.lock().push(cat.clone());
                    run.attach(cat);
                    assert!(!fails);
                });
                for (_, outcome) in outcomes {
                    match outcome {
                        Ok(summary) => assert_eq!((summary.as_str(), fails), ("1 cat", false)),
                        Err(report) => assert!(fails && report.contains("the cat sleeps"), "{report}"),
                    }
                }
                assert!(cats.lock().iter().all(|cat| cat.0.load(Ordering::SeqCst) == 1));
            }
        });
    }
}
