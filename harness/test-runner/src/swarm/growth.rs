//! Finds memory and disks that grow with the number of operations.

use std::time::Duration;

use crate::{Cluster, Node, Run, rules};

/// The operations before each measurement. The first batch fills buffers and caches. Each later one more than
/// doubles the total, so that a collection which keeps everything has to grow in each.
const BATCHES: [usize; 4] = [30, 60, 120, 240];

/// Bytes for each operation, on all servers together, from which growth counts. Three replicas that keep an
/// id need more.
const BYTES_MIN: usize = 20;

/// The network keeps the timer of each call for this long.
const SETTLE: Duration = Duration::from_millis(7200);

/// No operation begins after this time, so that a slow solution stays well within the time limit of a test.
const LAST_OPERATION: Duration = Duration::from_secs(75);

/// Repeats an `operation` that adds nothing to the service's data, and warns if the heap or the snapshots
/// grow in each of three batches. Only virtual time measures the heap, so real time gets only a note.
pub fn warn_of_growth<N: Node>(run: &Run, cluster: &Cluster<N>, mut operation: impl FnMut()) {
    if crate::heap_bytes().is_none() {
        return run.check_relaxed(&rules::LOG_TRIMMED, "in real time the growth of memory is not measured");
    }
    run.phase("the same operation repeats, and memory and disks must not grow");
    let (mut before, mut grows) = ([0; 2], [true; 2]);
    for batch in BATCHES {
        let logs = untrimmed_logs(cluster);
        for _ in 0..batch {
            if run.elapsed() > LAST_OPERATION {
                return run.check_relaxed(
                    &rules::LOG_TRIMMED,
                    "the test had no time left to measure the growth of memory",
                );
            }
            operation();
        }
        run.sleep(SETTLE);
        let snapshots = (0..cluster.servers()).map(|server| cluster.disk(server).snapshot_size());
        let sizes = [snapshots.sum(), crate::heap_bytes().unwrap_or(0)];
        log::debug!(target: "labtest::growth", "bytes of snapshots and heap after {batch} more: {sizes:?}");
        grows = [0, 1].map(|place| grows[place] && sizes[place] >= before[place] + batch * BYTES_MIN);
        if grows[1] && batch != BATCHES[0] && untrimmed_logs(cluster) > logs {
            run.check_relaxed(
                &rules::LOG_TRIMMED,
                "the growth of memory is not judged while a log without snapshots grows",
            );
            grows[1] = false;
        }
        if grows == [false; 2] {
            return;
        }
        before = sizes;
    }
    let what = if grows[0] { "the snapshots grow" } else { "memory grows" };
    run.warn(format!("{what} with each operation, although the data does not (docs/rules/log-trimmed.md)"));
}

/// The bytes of Raft state on the servers without a snapshot. A shard controller makes none, and may log each
/// query.
fn untrimmed_logs<N: Node>(cluster: &Cluster<N>) -> usize {
    let disks = (0..cluster.servers()).map(|server| cluster.disk(server));
    disks.filter(|disk| disk.snapshot_size() == 0).map(|disk| disk.state_size()).sum()
}
