//! A whole suite on the kit, for a service without Raft: one server with a counter. Copy it to begin a new suite.
//! Some of its servers and clerks make mistakes, which the kit must detect.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use labnode::Persister;
use labrpc::{Fate, Kind, RpcError};
use labtest::events::Suspect;
use labtest::{Node, NodeContext, Run, TestName};
use linearizability::Model;
use parking_lot::Mutex;
use service_testbed::{
    Actor, Cast, Clerks, Cloned, End, Groups, MessageControl, Net, Recordable, RequestSummary, Round, Setup,
    Testbed,
};

#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

// The service, which a student would write.

labrpc::service! {
    service "counter" {
        trait CounterService; client CounterClient;
        rpc increment(u64) -> u64;
    }
}

#[derive(Clone)]
struct Server {
    /// The count that each request has received, by its id.
    counts: Arc<Mutex<BTreeMap<u64, u64>>>,
    disk: Option<Persister>,
}

impl CounterService for Server {
    fn increment(&self, id: u64) -> Result<u64, RpcError> {
        let mut counts = self.counts.lock();
        let next = counts.len() as u64 + 1;
        let count = *counts.entry(id).or_insert(next);
        if let Some(disk) = &self.disk {
            disk.save(labcodec::encode(&*counts).expect("a small map"), None);
        }
        Ok(count)
    }
}

// The model: each increment returns the number of increments so far.

#[derive(Default)]
struct Counter;

impl Model for Counter {
    type Input = ();
    type Output = u64;
    type State = u64;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, count: u64, (): &(), answer: Option<&u64>, next: &mut Vec<u64>) {
        next.extend(answer.is_none_or(|&answer| answer == count + 1).then_some(count + 1));
    }

    fn describe(&self, (): &(), answer: Option<&u64>) -> String {
        answer.map_or("increment".to_owned(), |answer| format!("increment -> {answer}"))
    }
}

impl Recordable for Counter {
    type Answers = Cloned;

    fn request((): &()) -> RequestSummary<'_> {
        RequestSummary { name: "increment", key: "", value: None }
    }

    fn shown<'a>((): &(), answer: &'a u64) -> Option<Cow<'a, str>> {
        Some(answer.to_string().into())
    }

    fn needs_reply((): &(), _: &u64) -> bool {
        true
    }
}

// The harness.

impl Node for Server {
    fn services(&self) -> Vec<labrpc::Service> {
        vec![self.clone().into_service()]
    }

    fn kill(&self) {}
}

#[derive(Clone)]
struct Config {
    testbed: Testbed<Server>,
    clerks: Arc<Clerks<Counter>>,
}

struct TestClerk {
    clerk: service_testbed::Clerk<Counter>,
    server: CounterClient,
    requests: u64,
}

impl Config {
    fn new(run: &Run, setup: Setup, persists: bool) -> Config {
        let testbed = Testbed::new(run, setup, move |context: NodeContext| Server {
            counts: Arc::new(Mutex::new(labcodec::decode(&context.disk.state()).unwrap_or_default())),
            disk: persists.then_some(context.disk),
        });
        let clerks = Clerks::new(&testbed, TestName::of::<Config>());
        testbed.start_all();
        Config { testbed, clerks }
    }

    fn clerk(&self, reach: &[usize]) -> TestClerk {
        let clerk = self.clerks.clerk(self.testbed.clerk_host(reach));
        TestClerk { server: CounterClient::new(clerk.clients().remove(0)), clerk, requests: 0 }
    }
}

impl TestClerk {
    #[track_caller]
    fn increment(&mut self) -> u64 {
        self.requests += 1;
        let id = (self.clerk.number() as u64) << 32 | self.requests;
        let attempts = || std::iter::repeat_with(|| self.server.increment(&id).wait().ok());
        self.clerk.execute(&(), || attempts().flatten().next().expect("the attempts do not end"))
    }
}

// The tests.

fn round_with_restart(cfg: &Config, title: &str) -> u64 {
    let round = Round { workers: 3, length: Duration::from_millis(300), partitions: false, restarts: true };
    let clone = cfg.clone();
    let done = round.run(&cfg.testbed, title, move |_, stop| {
        let mut clerk = clone.clerk(&[0]);
        (0..).take_while(|_| !stop.is_requested()).map(|_| clerk.increment()).count() as u64
    });
    done.into_iter().sum()
}

#[test]
fn a_correct_server_passes_with_losses_and_restarts() {
    labtest::run(|run| {
        let cfg = Config::new(run, Setup::new(1, Net::Unreliable), true);
        let done = round_with_restart(&cfg, "round 1") + round_with_restart(&cfg, "round 2");
        assert_eq!(cfg.clerk(&[0]).increment(), done + 1);
    });
}

#[test]
fn a_held_request_is_executed_only_after_its_release() {
    labtest::run(|run| {
        let cfg = Config::new(run, Setup::new(1, Net::Near), true);
        let (control, mut held) = (MessageControl::new(&cfg.clerks), cfg.clerk(&[0]));
        control.next(Kind::Request, End::Clerk(0), End::AnyServer, Fate::Hold);
        let first = run.spawn("held", move || held.increment());
        control.wait("the first request");
        assert_eq!(cfg.clerk(&[0]).increment(), 1);
        assert_eq!((control.release(), first.join(), control.release()), (1, 2, 0));
    });
}

#[test]
fn cutting_a_server_from_its_group_leaves_its_other_links() {
    labtest::run(|run| {
        let cfg = Config::new(run, Setup::in_groups(Groups::new(&[(7, 2), (8, 1)]), Net::Near), true);
        let reaches = |to| {
            let client = cfg.testbed.cluster().client(0, to).expect("server 0 runs");
            CounterClient::new(client).increment(&0).wait().is_ok()
        };
        cfg.testbed.set_group_links(0, false);
        assert_eq!([1, 2].map(reaches), [false, true]);
        cfg.testbed.set_group_links(0, true);
        assert_eq!([1, 2].map(reaches), [true, true]);
        assert_eq!(cfg.testbed.cluster().leader(7), None, "a server without Raft never leads");
    });
}

/// Asserts that a test with one server fails, and that its report contains all `parts`.
#[track_caller]
fn assert_fails<F: FnOnce(&Config) + Send + 'static>(persists: bool, parts: &[&str], body: F) {
    let test = move |run: &Run| body(&Config::new(run, Setup::new(1, Net::Near), persists));
    let report = labtest::failure_report(TestName::of::<F>(), None, test).expect("the test passed");
    for part in parts {
        assert!(report.contains(part), "{part:?} is missing in: {report}");
    }
    for foreign in ["leader", "kit/src"] {
        assert!(!report.contains(foreign), "{foreign:?} is in: {report}");
    }
}

/// The report of a test that must fail.
fn report_of<F: FnOnce(&Run) + Send + 'static>(test: F) -> String {
    labtest::failure_report(TestName::of::<F>(), None, test).expect("the test passed")
}

#[test]
fn an_answer_after_the_failure_is_not_in_the_report() {
    let test = |run: &Run| {
        let cfg = Config::new(run, Setup::new(1, Net::Near), true);
        let mut counter = cfg.clerk(&[0]);
        let first = counter.increment();
        counter.clerk.execute(&(), || {
            let _ = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| run.fail("the failure")));
            first
        });
    };
    let report = report_of(test);
    assert!(report.contains("the failure") && !report.contains("not linearizable"), "{report}");
}

#[test]
fn a_server_that_forgets_its_count_is_not_linearizable() {
    assert_fails(false, &["not linearizable", "increment -> 1", "server 0 crashes"], |cfg| {
        let mut clerk = cfg.clerk(&[0]);
        clerk.increment();
        cfg.testbed.shut_down(0);
        cfg.testbed.start_server(0);
        clerk.increment();
    });
}

#[test]
fn a_clerk_without_an_answer_is_reported_at_the_line_of_the_test() {
    let parts =
        ["increment of clerk A, called at", "tests/counter.rs:", "within 30 s", "it reaches no server"];
    assert_fails(true, &parts, |cfg| {
        cfg.clerk(&[]).increment();
    });
}

#[test]
fn a_right_answer_without_a_reply_has_no_cause() {
    assert_fails(true, &["increment returned, although no call of clerk A", "answers-have-causes"], |cfg| {
        let mut clerk = cfg.clerk(&[0]);
        clerk.increment();
        clerk.clerk.execute(&(), || 2);
    });
}

#[test]
fn a_state_that_outgrows_its_limit_is_reported() {
    assert_fails(true, &["the Raft state of server 0 has", "8 times `max_raft_state` (1)"], |cfg| {
        let mut clerk = cfg.clerk(&[0]);
        (0..20).for_each(|_| _ = clerk.increment());
        cfg.testbed.check_logs_trimmed([0], Some(1));
    });
}

#[test]
fn a_report_shows_the_calls_in_the_words_of_the_lab() {
    let parts = ["clerk A -> till  increment 7 -> 1 (30 times, until ", "door: open\n", "till crashes"];
    assert_fails(true, &parts, |cfg| {
        cfg.testbed.set_cast(|| Cast::of([Actor::named("till")]));
        let client = CounterClient::new(cfg.testbed.clerk_host(&[0]).into_clients().remove(0));
        (0..30).for_each(|_| _ = client.increment(&7).wait());
        cfg.testbed.begin_activity(&"door", &"open");
        cfg.testbed.shut_down(0);
        cfg.testbed.fail("it is wrong");
    });
}

#[test]
fn a_late_request_is_not_crowded_out_by_later_calls() {
    assert_fails(true, &[" -> 2 (late, sent at ", " rows"], |cfg| {
        let (control, mut held) = (MessageControl::new(&cfg.clerks), cfg.clerk(&[0]));
        control.next(Kind::Request, End::Clerk(0), End::AnyServer, Fate::Hold);
        let first = cfg.testbed.spawn("held", move || held.increment());
        control.wait("the first request");
        let mut busy = cfg.clerk(&[0]);
        busy.increment();
        control.release();
        first.join();
        (0..100).for_each(|_| _ = busy.increment());
        cfg.testbed.fail("it is wrong");
    });
}

#[test]
fn the_event_log_says_where_the_page_opens_and_what_repeats() {
    fn log_of<F: FnOnce(&Run) + Send + 'static>(test: F) -> String {
        let files = Path::new(env!("CARGO_TARGET_TMPDIR")).join("focus");
        let report =
            labtest::failure_report(TestName::of::<F>(), Some(files), test).expect("the test passed");
        let path = report.lines().find_map(|line| line.strip_prefix("event by event: "));
        fs::read_to_string(path.expect(&report)).expect("the log was written")
    }
    let log = log_of(|run| {
        let cfg = Config::new(run, Setup::new(1, Net::Near), true);
        let client = CounterClient::new(cfg.testbed.clerk_host(&[0]).into_clients().remove(0));
        (0..30).for_each(|_| _ = client.increment(&7).wait());
        cfg.testbed.fail("it is wrong");
    });
    let (_, focus) = log.split_once(r#""focus":"#).expect(&log);
    for part in [r#""event":"#, r#""times":30"#, r#""raft":false"#] {
        assert!(focus.contains(part), "{part} is missing in: {focus}");
    }
}

#[test]
fn a_suspect_is_recorded_with_the_stack_of_its_thread() {
    labtest::run(|run| {
        let clone = run.clone();
        let _sleeper = run.spawn("a thread with a long name", move || clone.sleep(Duration::from_secs(9)));
        run.sleep(Duration::from_millis(1));
        run.suspect(&Suspect::Waiting("a thread with a long name".into()));
        run.suspect(&Suspect::Caller);
        let suspicions = labtest::observe(|| run.shared.events.lock().suspicions().to_vec());
        for (position, name) in ["a thread with a long name", "test"].into_iter().enumerate() {
            let thread = suspicions[position].thread.as_ref().filter(|thread| !thread.stack.is_empty());
            assert_eq!(thread.map(|thread| &*thread.name), labtest::is_simulated().then_some(name));
        }
    });
}
