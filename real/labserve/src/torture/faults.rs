//! The faults of a torture, and their order.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use linearizability::models::KvRecorder;

use crate::cluster::{Cluster, Info};
use crate::disk::identity::GENERATIONS;
use crate::layout::{GROUPS, REPLICAS};
use crate::replacement::contract;
use crate::sharding::state::Change;

/// Maximum time for healthy servers to answer again.
pub(super) const RECOVERY_MAX: Duration = Duration::from_secs(30);
/// The marks in the history for a replacement, for a join or leave, and for the end of any other fault.
pub(super) const REPLACED: &str = "is being replaced";
pub(super) const CHANGED: &str = "shards begin to move";
pub(super) const OVER: &str = "the fault is over";

/// A fault of a server: its description and the function that causes it.
type Fault = (&'static str, fn(&mut Cluster, usize));

const FAULTS: [Fault; 7] = [
    ("was killed", |cluster, server| cluster.kill(server)),
    ("and all others were killed", |cluster, _| cluster.servers().for_each(|server| cluster.kill(server))),
    ("was paused", |cluster, server| cluster.pause(server, true)),
    ("was cut off", Cluster::isolate),
    ("was cut off from one other", cut_one_link),
    ("got a slow disk", slow_disk),
    ("and all others got slow disks", |cluster, _| {
        cluster.servers().for_each(|server| slow_disk(cluster, server))
    }),
];

/// Both servers keep their other connections. They are in the same Raft cluster, unless `server` is alone in its own.
fn cut_one_link(cluster: &mut Cluster, server: usize) {
    let replicas = cluster.layout.replicas_of(server);
    let next = if server + 1 == replicas.end && replicas.len() > 1 { replicas.start } else { server + 1 };
    cluster.cut(server, &[next]);
}

fn slow_disk(cluster: &mut Cluster, server: usize) {
    cluster.delay_syncs(server, rand::random_range(100..=1000));
}

fn wait(ms: Range<u64>) {
    thread::sleep(Duration::from_millis(rand::random_range(ms)));
}

/// Causes faults until the time is up, and repairs each. Returns an error if a server ended by itself, or if a
/// replacement or a move does not end.
pub(super) fn cause_faults(
    cluster: &mut Cluster,
    time: Duration,
    recorder: &KvRecorder,
) -> Result<(), String> {
    let start = Instant::now();
    let mark = |text: &str| recorder.mark(format!("{:.1} s: {text}", start.elapsed().as_secs_f64()));
    let (mut replacements, mut has_moved) = ([0; REPLICAS], false);
    while start.elapsed() < time {
        wait(200..1500);
        // The first fault, and a quarter of the others, come during a replacement.
        let old = rand::random_range(0..REPLICAS);
        let is_due = replacements == [0; REPLICAS] || rand::random_ratio(1, 4);
        let replaces = is_due
            && replacements[old] < GENERATIONS - 1
            && contract::check(cluster.adapter, REPLICAS).is_ok();
        if replaces {
            await_members(cluster)?;
            mark(&format!("server {old} {REPLACED}"));
            cluster.replace(old).map_err(|why| format!("cannot replace server {old}: {why}"))?;
            replacements[old] += 1;
            wait(0..600);
        }
        let server = choose_server(cluster);
        // The first fault, and half of the others, come just after a join or a leave. Clients soon wait for a
        // moving shard, so the remaining faults hit more writes in progress.
        let groups = await_move(cluster)?.filter(|_| !has_moved || rand::random());
        if let Some(change) = groups.as_deref().map(choose_change) {
            has_moved = true;
            mark(&format!("{CHANGED}: {change}"));
            cluster.change(change).map_err(|why| format!("the change \"{change}\" was refused: {why}"))?;
            wait(0..100);
        }
        let (text, cause) = FAULTS[rand::random_range(0..FAULTS.len())];
        mark(&format!("{} {text}", cluster.layout.name(server)));
        cause(cluster, server);
        wait(100..2000);
        check_running(cluster).map_err(|why| format!("{:.1} s: {why}", start.elapsed().as_secs_f64()))?;
        cluster.pause(server, false);
        cluster.heal();
        cluster.servers().for_each(|server| cluster.delay_syncs(server, 0));
        cluster
            .servers()
            .try_for_each(|server| cluster.restart(server))
            .map_err(|error| error.to_string())?;
        mark(OVER);
        if replaces {
            await_members(cluster)?;
            mark("all servers are members");
        }
    }
    await_move(cluster).map(drop)
}

/// A fault on a leader has the most effect, so half of the faults go to the leader of the server's cluster.
fn choose_server(cluster: &Cluster) -> usize {
    let server = rand::random_range(cluster.servers());
    let leads = |server: &usize| cluster.info(*server).is_some_and(|info| info.get("leads") == Some(&1));
    if rand::random() { cluster.layout.replicas_of(server).find(leads).unwrap_or(server) } else { server }
}

/// A change that is possible while these groups have joined.
fn choose_change(groups: &[u64]) -> Change {
    loop {
        match rand::random_range(1..=GROUPS) {
            group if !groups.contains(&group) => return Change::Join(group),
            group if groups.len() > 1 => return Change::Leave(group),
            _ => {}
        }
    }
}

fn check_running(cluster: &mut Cluster) -> Result<(), String> {
    let Some((server, why)) = cluster.ended() else { return Ok(()) };
    Err(format!("{} has ended: {why}", cluster.layout.name(server)))
}

/// Blocks until `attempt` succeeds. Returns an error if a server ends, or the attempt's error after [`RECOVERY_MAX`].
fn recover<T>(cluster: &mut Cluster, attempt: impl Fn(&Cluster) -> Result<T, String>) -> Result<T, String> {
    let start = Instant::now();
    loop {
        match attempt(cluster) {
            Ok(result) => return Ok(result),
            Err(why) if start.elapsed() > RECOVERY_MAX => {
                return Err(format!("{why}, {RECOVERY_MAX:?} after the last fault"));
            }
            Err(_) => check_running(cluster)?,
        }
        thread::sleep(Duration::from_millis(20));
    }
}

/// Blocks until each server has all three among its members.
fn await_members(cluster: &mut Cluster) -> Result<(), String> {
    let has_all = |info: Info| info.get("members") == Some(&(REPLICAS as u64));
    recover(cluster, |cluster| {
        let late = cluster.servers().find(|server| !cluster.info(*server).is_some_and(has_all));
        late.map_or(Ok(()), |late| Err(format!("server {late} lacks a member")))
    })
}

/// Blocks until no shard moves. Returns the groups that have joined, or `None` in a store without shards.
pub(super) fn await_move(cluster: &mut Cluster) -> Result<Option<Vec<u64>>, String> {
    if !cluster.layout.lab.is_sharded() {
        return Ok(None);
    }
    recover(cluster, |cluster| match cluster.shards() {
        Some(state) if state.is_settled() => Ok(Some(state.current.groups)),
        _ => Err("the last join or leave has not ended".to_owned()),
    })
}
