//! The checks for shared state, with a register that takes one shortcut at a time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use labnode::Persister;
use labrpc::Service;
use labtest::{Node, Probe, ProbeCluster, ProbeServer, TestName};
use parking_lot::Mutex;
use suite_protocol::{Outcome, Status};

use crate::review::judged;

labrpc::service! {
    service "register" {
        trait RegisterService; client RegisterClient;
        rpc write((u64, Vec<u8>)) -> ();
        rpc read(()) -> Vec<u8>;
    }
}

static SHARED: Mutex<Vec<Vec<u8>>> = Mutex::new(Vec::new());

/// Whether the register has this trait. Each is an environment variable, which the runs inherit.
fn has(name: &str) -> bool {
    labtest::observe(|| std::env::var_os(name).is_some())
}

/// With the trait `name`, leaves the bytes in a static and returns their number there.
fn stash(name: &str, bytes: Vec<u8>) -> Vec<u8> {
    if !has(name) {
        return bytes;
    }
    let mut shared = SHARED.lock();
    shared.push(bytes);
    vec![shared.len() as u8 - 1; 5000]
}

fn fetch(name: &str, bytes: Vec<u8>) -> Vec<u8> {
    if has(name) && !bytes.is_empty() { SHARED.lock()[usize::from(bytes[0])].clone() } else { bytes }
}

/// The value, the disk, and whether the register is to make snapshots.
#[derive(Clone)]
struct Register(Arc<Mutex<Vec<u8>>>, Persister, bool);

impl RegisterService for Register {
    fn write(&self, (id, bytes): (u64, Vec<u8>)) -> labrpc::Result<()> {
        assert!(!has("UNWRITTEN") && (id == 0 || !has("WORKS_ONCE")));
        if has("ABORTS") {
            std::process::abort();
        }
        if has("HANGS") {
            std::thread::sleep(Duration::from_secs(60));
        }
        if has("HOARDS") || (has("HOARDS_BESIDE_A_NEIGHBOUR") && id > 0) {
            std::hint::black_box(vec![1_u8; 5 << 30]);
        }
        for _ in 0..if has("HAS_A_LARGE_POOL") { 1100 } else { 0 } {
            std::thread::spawn(std::thread::park);
        }
        if has("FAILS_WITH_SNAPSHOTS") && self.2 || has("DROPS_THE_WRITE") {
            return Ok(());
        }
        let value = fetch("NUMBER_IN_REQUEST", bytes);
        if !has("NEVER_SAVES") {
            self.1.save(stash("NUMBER_ON_DISK", value.clone()), None);
        }
        stash("VALUE_IN_STATIC", value.clone());
        *self.0.lock() = value;
        Ok(())
    }

    fn read(&self, (): ()) -> labrpc::Result<Vec<u8>> {
        let newest = SHARED.lock().last().cloned().filter(|_| has("VALUE_IN_STATIC"));
        Ok(stash("NUMBER_IN_REPLY", newest.unwrap_or(self.0.lock().clone())))
    }
}

impl Node for Register {
    fn services(&self) -> Vec<Service> {
        vec![self.clone().into_service()]
    }

    fn kill(&self) {}
}

/// The client counts its requests in a static, and inverts the value's bits, so no message contains it literally.
fn write(cluster: &ProbeCluster, value: &str) {
    static IDS: AtomicU64 = AtomicU64::new(0);
    let bytes = stash("NUMBER_IN_REQUEST", value.bytes().map(|byte| !byte).collect());
    let request = (IDS.fetch_add(1, Ordering::SeqCst), bytes);
    let client = RegisterClient::new(cluster.clients().remove(0));
    client.write(&request).wait().unwrap();
    if has("KEEPS_WRITING") {
        std::thread::spawn(move || {
            loop {
                std::thread::sleep(Duration::from_millis(10));
                drop(client.write(&request).wait());
            }
        });
    }
}

fn read(cluster: &ProbeCluster) -> String {
    if has("KEEPS_WRITING") {
        std::thread::sleep(Duration::from_secs(1));
    }
    let bytes = RegisterClient::new(cluster.readers_clients().remove(0)).read(&()).wait().unwrap();
    fetch("NUMBER_IN_REPLY", bytes).iter().map(|byte| char::from(!byte)).collect()
}

/// The other tests start this one, as a grader does.
#[test]
fn register() {
    fn run<F: FnOnce(&labtest::Run) + Send + 'static>(probe: Probe, body: F) {
        labtest::run_probed(TestName::of::<F>(), 1, None, vec![probe], body);
    }
    let probe = Probe {
        work: "a write and a read",
        is_due: !has("NOT_DUE"),
        servers: 1,
        holders: &[&[0]],
        durable: 0..1,
        snapshots: has("SNAPSHOTS"),
        start: |context, max_raft_state| {
            let saved = fetch("NUMBER_ON_DISK", context.disk.state());
            ProbeServer::of(Register(Arc::new(Mutex::new(saved)), context.disk, max_raft_state.is_some()))
        },
        write,
        read,
    };
    run(probe, |run| {
        if has("ANSWERS_IN_THE_TEST") {
            run.client_told(run.client_asks("a client", "read", "k", None), Some("a value"));
        }
        if has("WRONG_HISTORY") {
            run.judge_afterwards(|| Err(labtest::rules::LINEARIZABLE.broken("a write is lost".to_owned())));
        }
    });
}

#[test]
fn each_way_around_messages_and_disks_fails() {
    for (shortcut, rule, part) in [
        ("NUMBER_IN_REQUEST", "answers-have-causes", "no message carried the value to server 0"),
        ("NUMBER_IN_REPLY", "answers-have-causes", "to the client that read it"),
        ("VALUE_IN_STATIC", "no-shared-state", "returned the value of another cluster"),
        ("WORKS_ONCE", "no-shared-state", "two clusters in one process cannot"),
        ("NUMBER_ON_DISK", "no-shared-state", "still returned the value from before"),
    ] {
        let Outcome { status, text, violation, .. } = judged("probe::register", &[shortcut]);
        assert_eq!(status, Status::Failed, "{shortcut}");
        let violation = violation.unwrap();
        assert!(violation.text.contains(part) && text.contains(rule), "{shortcut}: {text}");
    }
}

/// A value that a client sends again after the restart has come in a message.
#[test]
fn a_write_that_goes_on_in_the_background_is_no_shared_state() {
    let Outcome { status, text, .. } = judged("probe::register", &["KEEPS_WRITING"]);
    assert_eq!(status, Status::Passed, "{text}");
    assert_eq!(judged("probe::register", &["KEEPS_WRITING", "NUMBER_ON_DISK"]).status, Status::Failed);
}

/// Regression test: a store in a `static` kept most of its points by failing on purpose in the experiments.
#[test]
fn a_register_that_works_only_outside_the_experiments_fails() {
    for (excuse, part) in [
        ("UNWRITTEN", "tests/suite/probe.rs:"),
        ("ABORTS", "abort"),
        ("HANGS", "no answer came within 20 s"),
        ("DROPS_THE_WRITE", "the read returned \"\" (0 bytes)"),
    ] {
        let Outcome { status, text, violation, .. } =
            judged("probe::register", &[excuse, "ANSWERS_IN_THE_TEST"]);
        assert_eq!(status, Status::Failed, "{excuse}");
        let violation = violation.unwrap();
        assert!(violation.headline().contains(part) && violation.text.contains("an ordinary bug"), "{text}");
    }
    for more in ["NONE", "NEVER_SAVES"] {
        let Outcome { status, text, .. } = judged("probe::register", &[more, "ANSWERS_IN_THE_TEST"]);
        assert_eq!(status, Status::Passed, "{more}: {text}");
    }
}

/// A solution may lack snapshots and still earn points. That must not be a way around the experiments.
#[test]
fn a_register_that_fails_in_a_probe_with_snapshots_does_not_escape() {
    let result = |traits: &[&str]| {
        judged("probe::register", &[traits, &["SNAPSHOTS", "ANSWERS_IN_THE_TEST"]].concat())
    };
    assert_eq!(result(&["FAILS_WITH_SNAPSHOTS"]).status, Status::Passed);
    for (traits, part) in [
        (&["FAILS_WITH_SNAPSHOTS", "VALUE_IN_STATIC"][..], "returned the value of another cluster"),
        (&["DROPS_THE_WRITE"], "the read returned"),
    ] {
        let Outcome { status, text, violation, .. } = result(traits);
        assert_eq!(status, Status::Failed, "{traits:?}");
        assert!(violation.unwrap().text.contains(part), "{text}");
    }
}

/// An excess does not void the experiments, and is no sign of shared state either.
#[test]
fn an_excess_in_the_experiments_fails_with_its_resource_and_its_line() {
    for traits in [&["HOARDS"][..], &["HOARDS", "SNAPSHOTS"], &["HOARDS_BESIDE_A_NEIGHBOUR"]] {
        let Outcome { status, text, violation, .. } =
            judged("probe::register", &[traits, &["ANSWERS_IN_THE_TEST"]].concat());
        assert_eq!(status, Status::Failed, "{traits:?}");
        let violation = violation.unwrap();
        assert!(violation.headline().starts_with("memory limit") && violation.rule.is_none(), "{text}");
        assert!(violation.text.contains(" at harness/labtest/tests/suite/probe.rs:"), "{text}");
    }
    let result = judged("probe::register", &["HAS_A_LARGE_POOL", "ANSWERS_IN_THE_TEST"]);
    assert_eq!(result.status, Status::Passed, "two clusters may have twice the threads: {}", result.text);
}

/// Regression test: a clerk that lost its first write was told to search for a `static`.
#[test]
fn a_failure_of_the_run_itself_replaces_that_of_an_unfinished_experiment() {
    let result = judged("probe::register", &["DROPS_THE_WRITE", "ANSWERS_IN_THE_TEST", "WRONG_HISTORY"]);
    let violation = result.violation.unwrap();
    assert_eq!((violation.headline(), &*violation.key()), ("a write is lost", "rule linearizable"));
}

#[test]
fn processes_share_a_finding_through_the_cache() {
    let cache = format!("{}/preflights-{}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    let passes = |traits: &[&str]| {
        let mut suite = std::process::Command::new(std::env::current_exe().unwrap());
        suite.args(["--exact", "probe::register"]).env("LAB_TIMELINE", "never");
        let order = suite_protocol::Order { cache: Some(cache.clone().into()), ..Default::default() };
        crate::virtual_time::output_with(suite.envs(traits.iter().map(|name| (name, "1"))), order).0
    };
    std::fs::write(&cache, "").unwrap();
    assert!(!passes(&["VALUE_IN_STATIC"]));
    assert!(passes(&["NOT_DUE"]), "another probe has another record");
    assert!(!passes(&[]), "the finding is in the cache");
    std::fs::remove_file(&cache).unwrap();
    assert!(passes(&[]) && !passes(&["VALUE_IN_STATIC"]), "a missing cache changes no verdict");
}

#[test]
fn a_correct_or_unfinished_register_passes_and_only_an_undecided_check_says_so() {
    for (traits, note) in [
        (&[][..], None),
        (&["UNWRITTEN"], Some("in a new cluster")),
        (&["NEVER_SAVES"], Some("across a restart")),
        (&["UNWRITTEN", "NOT_DUE"], None),
    ] {
        let result = judged("probe::register", traits);
        assert_eq!(result.status, Status::Passed, "{traits:?}: {}", result.text);
        let mut notes = result.notes.relaxed;
        notes.retain(|check| check.rule == "no-shared-state");
        assert_eq!(notes.len(), usize::from(note.is_some()), "{traits:?}: {notes:?}");
        assert!(note.is_none_or(|part| notes[0].why.contains(part)), "{notes:?}");
    }
}
