//! `--torture`: clients use real servers, which are killed, paused, cut off and replaced, and get slow disks,
//! while groups join and leave. The history of the clients must be linearizable, as in Jepsen's tests.

mod faults;

use std::fs;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use linearizability::models::{KvInput, KvRecorder, KvStore};
use linearizability::{History, Mark, Options, Text, Verdict, check, page, report};

use crate::adapter::Adapter;
use crate::cluster::Cluster;
use crate::layout::{Lab, Layout, REPLICAS};
use crate::ports;
use crate::redis::client::Client;
use faults::{CHANGED, OVER, RECOVERY_MAX, REPLACED, await_move, cause_faults};

const CLIENTS: usize = 8;
/// Few keys, so that clients meet. A sharded store needs more, so that each move takes some of them along.
const KEYS: [&str; 4] = ["k0", "k1", "k2", "k3"];
const KEYS_WITH_SHARDS: [&str; 10] = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"];
/// The pause between two operations of a client, so that several tortures can run on one machine.
const PAUSE: Duration = Duration::from_millis(2);
/// A short log, so that the service makes snapshots often.
const MAX_LOG_BYTES: usize = 5_000;
/// The number of faults shown before a violation. They also determine which test the report suggests.
const FAULTS_SHOWN: usize = 6;

/// The test in virtual time that causes the same kinds of faults.
fn similar_test(lab: Lab, faults: &[Mark]) -> &'static str {
    match lab {
        Lab::Lab3 => similar_test_of_lab_3(faults),
        Lab::Lab4B => "random_faults_4B",
        Lab::Kv4 => "mixed_faults_4C",
        Lab::Lab5 => "mixed_faults_5B",
    }
}

fn similar_test_of_lab_3(faults: &[Mark]) -> &'static str {
    let any = |kind| faults.iter().any(|fault| fault.text.contains(kind));
    if any(REPLACED) {
        return "2E";
    }
    match (any("killed"), any("paused") || any("slow disk"), any("cut off")) {
        (false, false, false) => "concurrent_3A",
        (false, true, false) => "stalled_leader_3A",
        (false, false, true) => "many_partitions_many_clients_3A",
        (true, false, false) => "snapshot_recover_many_clients_3B",
        (true, true, false) => "persist_concurrent_unreliable_3A",
        (_, _, true) => "snapshot_unreliable_recover_concurrent_partition_3B",
    }
}

/// The result of a torture, with its exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TortureResult {
    Passed = 0,
    Failed = 1,
    Unknown = 3,
}

/// Runs a torture on a new cluster for `time` and prints the result. After a failure, `directory` has a page
/// with the history, and the servers' data.
pub(crate) fn run(adapter: Adapter, time: Duration, directory: &Path) -> io::Result<TortureResult> {
    let place = directory.join(format!("torture-{}", std::process::id()));
    let ports = ports::any(Layout::new(adapter.lab, REPLICAS).servers().len(), &[])?;
    let keys: &[&str] = if adapter.lab.is_sharded() { &KEYS_WITH_SHARDS } else { &KEYS };
    // A short timeout, so that commands are also abandoned during faults. A move of shards needs more time.
    let timeout = if adapter.lab.is_sharded() { 2 } else { 1 };
    let options = vec![format!("--max-log={MAX_LOG_BYTES}"), format!("--timeout={timeout}")];
    let mut cluster = Cluster::start(adapter, &place, &ports, options)?;
    let (recorder, over, names) = (KvRecorder::new(), AtomicBool::new(false), AtomicU64::new(0));
    // After an operation without an answer, a client continues under a new name.
    let next_name = || names.fetch_add(1, Ordering::Relaxed);
    // Before the first groups have joined, clients would only keep the controller busy with their queries.
    let started = await_move(&mut cluster);
    let ended = thread::scope(|scope| {
        started?;
        for _ in 0..CLIENTS {
            scope.spawn(|| {
                while !over.load(Ordering::Relaxed) {
                    let name = next_name();
                    let inputs = (0..).take_while(|_| !over.load(Ordering::Relaxed));
                    let inputs = inputs.map(|count| random_input(keys, name, count));
                    let _ = use_store(ports[name as usize % ports.len()], name, &recorder, inputs);
                    thread::sleep(PAUSE);
                }
            });
        }
        let ended = cause_faults(&mut cluster, time, &recorder);
        over.store(true, Ordering::Relaxed);
        ended
    });
    // Every server must answer again.
    let ended = ended.and_then(|()| {
        ports.iter().enumerate().try_for_each(|(server, &port)| {
            let start = Instant::now();
            let reads = || keys.iter().map(|key| KvInput::get(*key));
            while use_store(port, next_name(), &recorder, reads()).is_err() {
                if start.elapsed() > RECOVERY_MAX {
                    return Err(format!(
                        "server {server} does not answer, {RECOVERY_MAX:?} after the last fault"
                    ));
                }
                thread::sleep(PAUSE);
            }
            Ok(())
        })
    });
    drop(cluster);

    let history = recorder.finish().of("client");
    let verdict = check(&KvStore, &history, &Options::default());
    let (outcome, text) = judge(adapter.lab, &history, &verdict, ended);
    labchannel::say!("{text}");
    if outcome == TortureResult::Passed {
        fs::remove_dir_all(place)?;
    } else {
        let file = place.join("history.html");
        fs::write(&file, page(&KvStore, &history, &verdict, "cargo lab serve --torture"))?;
        labchannel::say!("All {} operations: {}", history.len(), file.display());
    }
    Ok(outcome)
}

/// The result of a torture, and its report. `ended` is an error if a server ended by itself or did not
/// answer.
fn judge(
    lab: Lab,
    history: &History<KvInput, Text>,
    verdict: &Verdict,
    ended: Result<(), String>,
) -> (TortureResult, String) {
    let outcome = match (&ended, verdict) {
        (Err(_), _) | (_, Verdict::Violation(_)) => TortureResult::Failed,
        (_, Verdict::Unknown(_)) => TortureResult::Unknown,
        (_, Verdict::Linearizable(_)) => TortureResult::Passed,
    };
    let mut text = ended.err().map_or(String::new(), |why| why + "\n");
    text += &report(&KvStore, history, verdict);
    if outcome == TortureResult::Passed {
        let count = |kind| history.marks().iter().filter(|mark| mark.text.contains(kind)).count();
        text += &format!("passed, with {} faults", count(OVER) + count(REPLACED));
        if count(REPLACED) > 0 {
            text += &format!(", {} of them replacements", count(REPLACED));
        }
        if lab.is_sharded() {
            text += &format!(" and {} joins or leaves", count(CHANGED));
        }
        return (outcome, text);
    }
    let before = before(history, verdict);
    text += "\nBefore that:\n";
    before.iter().for_each(|mark| text += &format!("  {}\n", mark.text));
    let test = similar_test(lab, before);
    text += &format!("\nThe most similar test in virtual time: cargo lab stress {test}");
    (outcome, text)
}

/// The last faults before all operations of a violation had returned. Without a violation, the last faults of
/// all.
fn before<'a>(history: &'a History<KvInput, Text>, verdict: &Verdict) -> &'a [Mark] {
    let end = match verdict {
        Verdict::Violation(violation) => {
            let operations = violation.core.iter().map(|&id| &history.operations()[id]);
            operations.map(|operation| operation.returned.as_ref().map_or(operation.call, |it| it.at)).max()
        }
        _ => None,
    };
    let count = history.marks().partition_point(|mark| end.is_none_or(|end| mark.at < end));
    &history.marks()[count.saturating_sub(FAULTS_SHOWN)..count]
}

fn random_input(keys: &[&str], name: u64, count: u64) -> KvInput {
    let key = keys[rand::random_range(0..keys.len())];
    // Each written text is unique.
    let value = format!("{name}.{count};");
    match rand::random_range(0..10) {
        0..5 => KvInput::get(key),
        5..9 => KvInput::append(key, value),
        _ => KvInput::put(key, value),
    }
}

/// Executes operations at one server and records them. Returns an error if one gets no answer.
fn use_store(
    port: u16,
    name: u64,
    recorder: &KvRecorder,
    inputs: impl Iterator<Item = KvInput>,
) -> io::Result<()> {
    let mut client = Client::connect(port)?;
    let log = recorder.client(name);
    for input in inputs {
        let request = match &input {
            KvInput::Get { key } => format!("GET {key}"),
            KvInput::Put { key, value } => format!("SET {key} {value}"),
            KvInput::Append { key, value } => format!("APPEND {key} {value}"),
        };
        let call = log.call(input);
        let answer = client.ask(&request)?;
        if request.starts_with("GET") {
            call.returned_value(&answer)
        } else {
            call.returned()
        }
        thread::sleep(PAUSE);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_write_is_reported_with_the_faults_before_it() {
        let recorder = KvRecorder::new();
        let client = recorder.client(1);
        client.put("k", "a", || ());
        let killed = "1.0 s: server 0 was killed";
        recorder.mark(killed);
        client.get("k", String::new);
        recorder.mark("2.0 s: server 1 was paused");
        let history = recorder.finish();
        let verdict = check(&KvStore, &history, &Options::default());
        let (outcome, text) = judge(Lab::Lab3, &history, &verdict, Ok(()));
        assert_eq!(outcome, TortureResult::Failed);
        assert!(text.starts_with("not linearizable") && text.contains(killed), "{text}");
        assert!(!text.contains("paused") && text.contains("snapshot_recover_many_clients_3B"), "{text}");

        let history = KvRecorder::new().finish();
        let verdict = check(&KvStore, &history, &Options::default());
        assert_eq!(judge(Lab::Lab3, &history, &verdict, Ok(())).0, TortureResult::Passed);
        assert_eq!(
            judge(Lab::Lab3, &history, &verdict, Err("server 1 has ended".into())).0,
            TortureResult::Failed
        );
    }
}
