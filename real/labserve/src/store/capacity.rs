//! [`Capacity`]: the leader decides whether the store is full.
//!
//! The store must fit into a snapshot, and the contract does not tell its size. But the snapshot and the log
//! after it are together at least as long as the store. When they approach the limit, the leader measures: it
//! pads the log until the service makes a snapshot, whose length is exact.

use std::io::{self, Read as _, Write as _};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use labnode::{Change, Persister, Storage};
use labrpc::{Network, NetworkOptions, Server, Spawn, Threads};
use parking_lot::Mutex;
use raft::{Raft, RaftClient, RaftService as _};
use serde::{Deserialize, Serialize};

use crate::adapter::{Adapter, Clerk, Servers, Setup};
use crate::job::Connector;
use crate::layout::{Lab, Layout, MAX_VALUE_BYTES};
use crate::peers::Peers;
use crate::threads::{FAILED, spawn};

/// The longest snapshot that the reference solution takes. A student's limit is that of a message, which is
/// higher.
const MAX_SNAPSHOT_BYTES: usize = 32 << 20;
/// How many bytes each server may write on one answer of the leader. At least the longest command.
pub(super) const LEASE_BYTES: usize = 1 << 20;
/// The key whose value pads the log. Clients cannot use it.
pub(crate) const PADDING_KEY: &str = "\0labserve padding";
const PADDING_BYTES: usize = 256 << 10;
/// A store that is not full has at least this much room, so that it is not measured after every write.
const SLACK_BYTES: usize = 512 << 10;
/// How long a service may take for its snapshot.
const SNAPSHOT_TIME: Duration = Duration::from_secs(10);
/// How long a measurement counts if nothing is written. It may have missed the last deletions before its end.
const GAUGE_TIME: Duration = Duration::from_secs(30);
/// How long a rehearsal may take.
const REHEARSAL_TIME: Duration = Duration::from_secs(60);

labrpc::service! {
    pub(crate) service "labserve" {
        trait CapacityService; client CapacityClient;
        rpc room(()) -> Room;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Room {
    Free,
    Full,
    Measuring,
    NotLeader,
}

/// The size above which a store of `servers` servers is full. It leaves room for the writes in progress.
pub(crate) fn max_bytes(servers: usize) -> usize {
    MAX_SNAPSHOT_BYTES.saturating_sub(servers * LEASE_BYTES + 2 * SLACK_BYTES).max(LEASE_BYTES)
}

/// An upper bound for the size of the store, in bytes.
pub(crate) fn stored_bytes(persister: &Persister) -> usize {
    // In this order, a snapshot in between can only make the sum too high.
    persister.state_size() + persister.snapshot_size()
}

/// The `max_raft_state` for a service that starts from `persister`. A store that may be too large for a
/// snapshot must not make one while it replays its log.
pub(crate) fn snapshot_threshold(persister: &Persister, max_log_bytes: usize) -> usize {
    max_log_bytes + if stored_bytes(persister) > MAX_SNAPSHOT_BYTES { persister.state_size() } else { 0 }
}

#[derive(Clone)]
pub(crate) struct Capacity {
    pub(crate) raft: Raft,
    pub(crate) persister: Persister,
    pub(crate) peers: Arc<Peers>,
    pub(crate) connector: Connector,
    /// The service's `max_raft_state`.
    pub(crate) threshold: usize,
    pub(crate) gauge: Arc<Mutex<Gauge>>,
}

/// The last measurement.
#[derive(Default)]
pub(crate) struct Gauge {
    is_full: bool,
    /// The number of writes to the disk at its end, and the time.
    ended: Option<(u64, Instant)>,
    is_measuring: bool,
    clerk: Option<Box<dyn Clerk>>,
}

impl CapacityService for Capacity {
    fn room(&self, (): ()) -> labrpc::Result<Room> {
        if !self.raft.state().is_leader || !self.peers.reaches_majority() {
            return Ok(Room::NotLeader);
        }
        let mut gauge = self.gauge.lock();
        let (stored, max) = (stored_bytes(&self.persister), max_bytes(self.peers.servers()));
        gauge.is_full &= stored > max;
        let is_in_doubt = gauge.is_full || stored > max + SLACK_BYTES;
        let is_current = |(written, time): (u64, Instant)| {
            written == self.peers.disk.written() && time.elapsed() < GAUGE_TIME
        };
        if is_in_doubt && !gauge.ended.is_some_and(is_current) {
            let capacity = self.clone();
            // Without a thread, the next request tries again.
            gauge.is_measuring = gauge.is_measuring || spawn("measure", move || capacity.measure()).is_ok();
            return Ok(Room::Measuring);
        }
        Ok(if gauge.is_full { Room::Full } else { Room::Free })
    }
}

impl Capacity {
    fn measure(&self) {
        let Capacity { persister, peers, .. } = self;
        let clerk = self.gauge.lock().clerk.take();
        let mut clerk = clerk.unwrap_or_else(|| self.connector.clerk());
        let before = peers.disk.snapshots();
        let has_snapshot = || peers.disk.snapshots() > before;
        if stored_bytes(persister) <= MAX_SNAPSHOT_BYTES || self.passes_rehearsal().unwrap_or(false) {
            let is_done = || has_snapshot() || !self.raft.state().is_leader;
            pad(self.connector.adapter.lab, &mut *clerk, persister, self.threshold, is_done);
        }
        let is_full = !has_snapshot() || persister.snapshot_size() > max_bytes(peers.servers());
        let ended = Some((peers.disk.written(), Instant::now()));
        *self.gauge.lock() = Gauge { is_full, ended, is_measuring: false, clerk: Some(clerk) };
    }

    /// Whether a snapshot is safe. An oversize snapshot may end the server, so a child process tries first.
    fn passes_rehearsal(&self) -> io::Result<bool> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["--rehearse", &self.peers.servers().to_string()]);
        let mut process = command.stdin(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let copy = self.persister.fork();
        let parts = [copy.state_size().to_le_bytes().to_vec(), copy.state(), copy.snapshot()];
        let sent =
            process.stdin.take().map(|mut input| parts.iter().try_for_each(|part| input.write_all(part)));
        Ok(process.wait()?.success() && matches!(sent, Some(Ok(()))))
    }
}

/// Extends the log beyond `threshold`, and waits until `is_done` or until the service has had its time.
fn pad(lab: Lab, clerk: &mut dyn Clerk, persister: &Persister, threshold: usize, is_done: impl Fn() -> bool) {
    let padding = " ".repeat(if lab.allows(0, PADDING_BYTES) { PADDING_BYTES } else { MAX_VALUE_BYTES });
    // A service may compress its log, so the number of attempts is limited too.
    for _ in 0..2 + 2 * threshold / padding.len() {
        if is_done() || persister.state_size() > threshold {
            break;
        }
        // Only the length of the log matters, not whether a write took effect.
        let _ = clerk.put(PADDING_KEY, &padding);
    }
    let _ = clerk.put(PADDING_KEY, "");
    let start = Instant::now();
    while !is_done() && start.elapsed() < SNAPSHOT_TIME {
        thread::sleep(Duration::from_millis(10));
    }
}

struct NotesSnapshot(Arc<AtomicBool>);

impl Storage for NotesSnapshot {
    fn written(&mut self, change: Change<'_>, _: &[u8], _: &[u8]) {
        self.0.fetch_or(change == Change::StateAndSnapshot, Ordering::Relaxed);
    }
}

/// `--rehearse`: runs `servers` copies of the disk on standard input, in memory, and lets the first make a
/// snapshot. Returns whether it is short enough. A panic ends the process.
pub(crate) fn rehearse(adapter: Adapter, servers: usize) -> io::Result<bool> {
    std::panic::set_hook(Box::new(|_| std::process::exit(FAILED)));
    spawn("deadline", || {
        thread::sleep(REHEARSAL_TIME);
        std::process::exit(FAILED);
    })?;
    let (mut length, mut state) = ([0; size_of::<usize>()], Vec::new());
    io::stdin().read_exact(&mut length)?;
    io::stdin().read_to_end(&mut state)?;
    let snapshot = state.split_off(usize::from_le_bytes(length).min(state.len()));
    let (threshold, has_snapshot) = (state.len() + PADDING_BYTES / 2, Arc::default());
    let first = Persister::stored(state, snapshot, NotesSnapshot(Arc::clone(&has_snapshot)));

    let (network, node): (_, Arc<dyn Spawn>) = (Network::new(NetworkOptions::default()), Arc::new(Threads));
    let clients = |enabled| {
        let clients = (0..servers).map(|to| network.client("here", &to.to_string(), Arc::clone(&node)));
        clients.inspect(|client| network.enable(client, enabled)).collect::<Vec<_>>().into_iter()
    };
    let all = || Servers { layout: Layout::new(adapter.lab, servers), clients: clients(true).collect() };
    for me in (0..servers).rev() {
        // The others cannot call, so the first one leads.
        let (disk, threshold) = if me == 0 { (first.clone(), Some(threshold)) } else { (first.fork(), None) };
        let peers = clients(me == 0).map(RaftClient::new).collect();
        let setup = Setup { peers, me, persister: disk, max_raft_state: threshold, group: 0, servers: all() };
        let started = (adapter.server)(setup);
        let mut server = Server::new(&me.to_string(), Arc::clone(&node));
        started.raft.into_iter().for_each(|raft| server.add(raft.into_service()));
        server.add((started.service)());
        network.add_server(server);
    }
    let mut clerk = (adapter.clerk)(&all());
    // The log is replayed before this write, and so before the snapshot.
    let _ = clerk.put(PADDING_KEY, "");
    let has_snapshot = || has_snapshot.load(Ordering::Relaxed);
    pad(adapter.lab, &mut *clerk, &first, threshold, has_snapshot);
    Ok(has_snapshot() && first.snapshot_size() <= max_bytes(servers))
}
