//! `--torture`: clients use real servers, which are killed, paused, cut off and replaced, and get slow disks. The
//! history of the clients must be linearizable, as in Jepsen's tests.

use std::fs;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use linearizability::models::{KvInput, KvRecorder, KvStore};
use linearizability::{History, Mark, Options, Text, Verdict, check, page, report};

use crate::cluster::{Cluster, Info};
use crate::disk::identity::GENERATIONS;
use crate::ports::{self, SERVERS};
use crate::redis::client::Client;
use crate::replacement::contract;

const CLIENTS: usize = 8;
const KEYS: usize = 4;
/// The pause between two operations of a client, so that several tortures can run on one machine.
const PAUSE: Duration = Duration::from_millis(2);
/// A short log, so that the service makes snapshots often.
const MAX_LOG_BYTES: usize = 5_000;
/// Maximum time for healthy servers to answer again.
const RECOVERY_MAX: Duration = Duration::from_secs(30);
/// The number of faults shown before a violation. They also determine which test the report suggests.
const FAULTS_SHOWN: usize = 6;
/// The description of a replacement.
const REPLACED: &str = "is being replaced";

/// A fault of a server: its description and the function that causes it.
type Fault = (&'static str, fn(&mut Cluster, usize));

const FAULTS: [Fault; 7] = [
    ("was killed", |cluster, server| cluster.kill(server)),
    ("and all others were killed", |cluster, _| (0..SERVERS).for_each(|server| cluster.kill(server))),
    ("was paused", |cluster, server| cluster.pause(server, true)),
    ("was cut off", |cluster, server| cluster.cut(server, &[(server + 1) % SERVERS, (server + 2) % SERVERS])),
    // Both servers keep the connection to the third.
    ("was cut off from one other", |cluster, server| cluster.cut(server, &[(server + 1) % SERVERS])),
    ("got a slow disk", slow_disk),
    ("and all others got slow disks", |cluster, _| (0..SERVERS).for_each(|it| slow_disk(cluster, it))),
];

fn slow_disk(cluster: &mut Cluster, server: usize) {
    cluster.delay_syncs(server, rand::random_range(100..=1000));
}

/// The test in virtual time that causes the same kinds of faults.
fn similar_test(faults: &[Mark]) -> &'static str {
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
pub(crate) fn run(time: Duration, directory: &Path) -> io::Result<TortureResult> {
    let place = directory.join(format!("torture-{}", std::process::id()));
    let ports = ports::any(&[])?;
    // A short timeout, so that commands are also abandoned during faults.
    let mut cluster =
        Cluster::start(&place, ports, vec![format!("--max-log={MAX_LOG_BYTES}"), "--timeout=1".into()])?;
    let (recorder, over, names) = (KvRecorder::new(), AtomicBool::new(false), AtomicU64::new(0));
    // After an operation without an answer, a client continues under a new name.
    let next_name = || names.fetch_add(1, Ordering::Relaxed);
    let ended = thread::scope(|scope| {
        for _ in 0..CLIENTS {
            scope.spawn(|| {
                while !over.load(Ordering::Relaxed) {
                    let name = next_name();
                    let inputs = (0..).take_while(|_| !over.load(Ordering::Relaxed));
                    let inputs = inputs.map(|count| random_input(name, count));
                    let _ = use_store(ports[name as usize % SERVERS], name, &recorder, inputs);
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
        ports.into_iter().enumerate().try_for_each(|(server, port)| {
            let start = Instant::now();
            let reads = || (0..KEYS).map(|key| KvInput::get(format!("k{key}")));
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
    let (outcome, text) = judge(&history, &verdict, ended);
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
        // A fault has two marks: one when it begins and one when it ends.
        text += &format!("passed, with {} faults", history.marks().len() / 2);
        return match history.marks().iter().filter(|mark| mark.text.contains(REPLACED)).count() {
            0 => (outcome, text),
            count => (outcome, format!("{text}, {count} of them replacements")),
        };
    }
    let before = before(history, verdict);
    text += "\nBefore that:\n";
    before.iter().for_each(|mark| text += &format!("  {}\n", mark.text));
    let test = similar_test(before);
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

fn random_input(name: u64, count: u64) -> KvInput {
    let key = format!("k{}", rand::random_range(0..KEYS));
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

/// Causes faults until the time is up, and repairs each. Returns an error if a server ended by itself.
fn cause_faults(cluster: &mut Cluster, time: Duration, recorder: &KvRecorder) -> Result<(), String> {
    let start = Instant::now();
    let wait = |ms: std::ops::Range<u64>| thread::sleep(Duration::from_millis(rand::random_range(ms)));
    let mark = |text: &str| recorder.mark(format!("{:.1} s: {text}", start.elapsed().as_secs_f64()));
    let mut replacements = [0; SERVERS];
    while start.elapsed() < time {
        wait(200..1500);
        // The first fault, and a quarter of the others, come during a replacement.
        let old = rand::random_range(0..SERVERS);
        let is_due = replacements == [0; SERVERS] || rand::random_ratio(1, 4);
        let replaces = is_due && replacements[old] < GENERATIONS - 1 && contract::check(SERVERS).is_ok();
        if replaces {
            await_members(cluster)?;
            mark(&format!("server {old} {REPLACED}"));
            cluster.replace(old).map_err(|why| format!("cannot replace server {old}: {why}"))?;
            replacements[old] += 1;
            wait(0..600);
        }
        let leads = |server: &usize| cluster.info(*server).is_some_and(|info| info.get("leads") == Some(&1));
        // A fault on the leader has the most effect.
        let leader = if rand::random() { (0..SERVERS).find(leads) } else { None };
        let server = leader.unwrap_or_else(|| rand::random_range(0..SERVERS));
        let (text, cause) = FAULTS[rand::random_range(0..FAULTS.len())];
        mark(&format!("server {server} {text}"));
        cause(cluster, server);
        wait(100..2000);
        if let Some((server, why)) = cluster.ended() {
            return Err(format!("{:.1} s: server {server} has ended: {why}", start.elapsed().as_secs_f64()));
        }
        cluster.pause(server, false);
        cluster.heal();
        (0..SERVERS).for_each(|server| cluster.delay_syncs(server, 0));
        (0..SERVERS).try_for_each(|server| cluster.restart(server)).map_err(|error| error.to_string())?;
        mark("the fault is over");
        if replaces {
            await_members(cluster)?;
            mark("all servers are members");
        }
    }
    Ok(())
}

/// Blocks until each server has all three among its members. Returns an error if that takes too long.
fn await_members(cluster: &mut Cluster) -> Result<(), String> {
    let start = Instant::now();
    let has_all = |info: Info| info.get("members") == Some(&(SERVERS as u64));
    while let Some(late) = (0..SERVERS).find(|server| !cluster.info(*server).is_some_and(has_all)) {
        if let Some((server, why)) = cluster.ended() {
            return Err(format!("server {server} has ended: {why}"));
        } else if start.elapsed() > RECOVERY_MAX {
            return Err(format!("server {late} lacks a member, {RECOVERY_MAX:?} after the last fault"));
        }
        thread::sleep(10 * PAUSE);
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
        let (outcome, text) = judge(&history, &verdict, Ok(()));
        assert_eq!(outcome, TortureResult::Failed);
        assert!(text.starts_with("not linearizable") && text.contains(killed), "{text}");
        assert!(!text.contains("paused") && text.contains("snapshot_recover_many_clients_3B"), "{text}");

        let history = KvRecorder::new().finish();
        let verdict = check(&KvStore, &history, &Options::default());
        assert_eq!(judge(&history, &verdict, Ok(())).0, TortureResult::Passed);
        assert_eq!(judge(&history, &verdict, Err("server 1 has ended".into())).0, TortureResult::Failed);
    }
}
