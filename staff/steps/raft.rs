//! A Raft peer as a student might write it: the starter's file, completed in the order of `raft/steps`.
//!
//! `make check ONLY=steps` puts it into the starter tree and stops it after each step, to check that the tests of
//! a step pass when the step is done, and not before. `STEP=2B.3` is the peer after the third step of lab 2B.
//! Without `STEP` the peer is complete.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;
use labnode::Role;
use labrpc::RpcError;
use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::messages::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, LogEntry, RaftClient,
    RaftService, RequestVoteArgs, RequestVoteReply,
};
use crate::{ApplyMsg, NotLeader, Persister, Start, State};

const HEARTBEAT: Duration = Duration::from_millis(100);
const SNAPSHOT_PATIENCE: Duration = Duration::from_millis(500);
const COMMAND_MAX: usize = 1 << 20;
const SNAPSHOT_MAX: usize = 32 << 20;

/// Whether the peer includes a step.
fn done(step: &str) -> bool {
    static LAST: OnceLock<Option<String>> = OnceLock::new();
    LAST.get_or_init(|| std::env::var("STEP").ok()).as_ref().is_none_or(|last| step <= last.as_str())
}

#[derive(Clone)]
pub struct Raft {
    shared: Arc<Shared>,
}

struct Shared {
    peers: Vec<RaftClient>,
    me: usize,
    persister: Persister,
    state: Mutex<RaftState>,
    /// Signalled when the deadline is brought forward, or the server is killed.
    timer: Condvar,
    /// Signalled when there is something to apply, or the server is killed.
    applier: Condvar,
    dead: AtomicBool,
}

struct RaftState {
    current_term: u64,
    voted_for: Option<usize>,
    log: Log,
    role: Role,
    votes: usize,
    /// When a leader sends its next heartbeats, or any other peer starts an election.
    deadline: Instant,
    commit_index: u64,
    last_applied: u64,
    /// A snapshot from the leader was saved, and the service does not have it yet.
    has_new_snapshot: bool,
    followers: Vec<Follower>,
}

/// A leader's view of another server.
#[derive(Clone, Default)]
struct Follower {
    next_index: u64,
    match_index: u64,
    /// Entries were sent and have no reply yet. The next heartbeat sends them again.
    is_sent_entries: bool,
    /// When we sent the snapshot that has no reply yet.
    sent_snapshot: Option<Instant>,
}

impl Follower {
    /// Whether a snapshot is on its way. We stop assuming so after 500 ms, because an RPC to an unreachable
    /// server takes seconds to fail.
    fn is_sent_snapshot(&self) -> bool {
        self.sent_snapshot.is_some_and(|at| at.elapsed() < SNAPSHOT_PATIENCE)
    }
}

/// The entries after the snapshot, and the index and term of the last entry that the snapshot covers.
struct Log {
    snapshot_index: u64,
    snapshot_term: u64,
    entries: Vec<LogEntry>,
}

impl Log {
    fn last_index(&self) -> u64 {
        self.snapshot_index + self.entries.len() as u64
    }

    fn last_term(&self) -> u64 {
        self.entries.last().map_or(self.snapshot_term, |entry| entry.term)
    }

    /// The position in `entries` of the entry at `index`, which must be after the snapshot.
    fn place(&self, index: u64) -> usize {
        (index - self.snapshot_index - 1) as usize
    }

    /// `None` if the entry does not exist or was discarded.
    fn term_at(&self, index: u64) -> Option<u64> {
        match index.checked_sub(self.snapshot_index)? {
            0 => Some(self.snapshot_term),
            _ => self.entries.get(self.place(index)).map(|entry| entry.term),
        }
    }

    fn entries_from(&self, index: u64) -> Vec<LogEntry> {
        self.entries[self.place(index)..].to_vec()
    }

    /// Stores entries from a leader. Returns an error if they do not fit: the index from which the leader
    /// should try again.
    fn store(&mut self, before: (u64, u64), entries: Vec<LogEntry>) -> Result<(), u64> {
        let (index, term) = before;
        if index > self.last_index() {
            return Err(self.last_index() + 1);
        }
        // Entries that the snapshot covers are committed, and therefore the same in all logs.
        if index >= self.snapshot_index && self.term_at(index) != Some(term) {
            let wrong = self.term_at(index);
            let first = (self.snapshot_index + 1..index).rev().find(|&it| self.term_at(it) != wrong);
            return Err(first.unwrap_or(self.snapshot_index) + 1);
        }
        for (index, entry) in (index + 1..).zip(entries) {
            if index <= self.snapshot_index || self.term_at(index) == Some(entry.term) {
                continue;
            }
            self.entries.truncate(self.place(index));
            self.entries.push(entry);
        }
        Ok(())
    }

    /// Discards the entries that a snapshot up to `index` covers, and any later ones that do not follow from
    /// it.
    fn begin_after(&mut self, index: u64, term: u64) {
        self.entries =
            if self.term_at(index) == Some(term) { self.entries_from(index + 1) } else { Vec::new() };
        (self.snapshot_index, self.snapshot_term) = (index, term);
    }
}

/// A message to another server.
enum Request {
    Vote(RequestVoteArgs),
    Append(AppendEntriesArgs),
    Snapshot(InstallSnapshotArgs),
}

fn election_deadline() -> Instant {
    Instant::now() + rand::random_range(Duration::from_millis(350)..Duration::from_millis(700))
}

impl Raft {
    pub fn new(peers: Vec<RaftClient>, me: usize, persister: Persister, apply_ch: Sender<ApplyMsg>) -> Raft {
        assert!(!peers.is_empty(), "Raft::new: `peers` is empty");
        assert!(me < peers.len(), "Raft::new: `me` is {me}, but there are {} peers", peers.len());
        let restarted = persister.state_size() > 0;
        let state = Mutex::new(RaftState {
            current_term: 0,
            voted_for: None,
            log: Log { snapshot_index: 0, snapshot_term: 0, entries: Vec::new() },
            role: Role::Follower,
            votes: 0,
            deadline: election_deadline(),
            commit_index: 0,
            last_applied: 0,
            has_new_snapshot: false,
            followers: vec![Follower::default(); peers.len()],
        });
        let (timer, applier, dead) = (Condvar::new(), Condvar::new(), AtomicBool::new(false));
        let raft = Raft { shared: Arc::new(Shared { peers, me, persister, state, timer, applier, dead }) };
        if restarted {
            raft.read_persisted();
        }
        let elections = raft.clone();
        thread::Builder::new()
            .name(format!("raft-{me}-election"))
            .spawn(move || elections.run_elections())
            .expect("a thread");
        let applier = raft.clone();
        thread::Builder::new()
            .name(format!("raft-{me}-applier"))
            .spawn(move || applier.run_applier(apply_ch))
            .expect("a thread");
        raft
    }

    fn run_elections(&self) {
        if !done("2A.2") {
            return;
        }
        let mut state = self.shared.state.lock();
        while !self.is_dead() {
            let deadline = state.deadline;
            if Instant::now() < deadline {
                self.shared.timer.wait_until(&mut state, deadline);
                continue;
            }
            let requests = if state.role == Role::Leader {
                state.deadline = Instant::now() + HEARTBEAT;
                if done("2A.5") { self.appends(&mut state, true) } else { Vec::new() }
            } else {
                self.stand(&mut state)
            };
            MutexGuard::unlocked(&mut state, || self.send(requests));
        }
    }

    /// Starts an election.
    fn stand(&self, state: &mut RaftState) -> Vec<(usize, Request)> {
        state.current_term += 1;
        state.voted_for = Some(self.shared.me);
        state.role = Role::Candidate;
        state.votes = 1;
        state.deadline = election_deadline();
        self.persist(state);
        let (last_log_index, last_log_term) =
            if done("2B.3") { (state.log.last_index(), state.log.last_term()) } else { (0, 0) };
        let (term, candidate_id) = (state.current_term, self.shared.me);
        let args = RequestVoteArgs { term, candidate_id, last_log_index, last_log_term };
        if self.majority() == 1 {
            self.lead(state);
        }
        self.others().map(|peer| (peer, Request::Vote(args.clone()))).collect()
    }

    fn lead(&self, state: &mut RaftState) {
        state.role = Role::Leader;
        let next_index = state.log.last_index() + 1;
        state.followers.fill(Follower { next_index, ..Follower::default() });
        state.deadline = Instant::now();
        self.shared.timer.notify_all();
    }

    /// "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to follower."
    fn observe(&self, state: &mut RaftState, term: u64) {
        if term <= state.current_term || (state.role == Role::Leader && !done("2A.6")) {
            return;
        }
        if state.role == Role::Leader {
            state.deadline = election_deadline();
        }
        state.current_term = term;
        state.voted_for = None;
        state.role = Role::Follower;
        self.persist(state);
    }

    /// Makes AppendEntries for the other peers: a heartbeat for each of them, or new entries for those that
    /// can take them now.
    fn appends(&self, state: &mut RaftState, is_heartbeat: bool) -> Vec<(usize, Request)> {
        self.others().filter_map(|peer| Some((peer, self.append_for(state, peer, is_heartbeat)?))).collect()
    }

    fn append_for(&self, state: &mut RaftState, peer: usize, is_heartbeat: bool) -> Option<Request> {
        let (term, leader_id) = (state.current_term, self.shared.me);
        if !done("2B.2") {
            let args = AppendEntriesArgs { term, leader_id, ..Default::default() };
            return is_heartbeat.then_some(Request::Append(args));
        }
        let (log, follower) = (&state.log, &mut state.followers[peer]);
        let is_behind = follower.next_index <= log.last_index();
        let can_send = !follower.is_sent_entries && !follower.is_sent_snapshot();
        if !is_heartbeat && !(is_behind && can_send) {
            return None;
        }
        if follower.next_index <= log.snapshot_index && !follower.is_sent_snapshot() && done("2D.3") {
            follower.sent_snapshot = Some(Instant::now());
            return Some(Request::Snapshot(InstallSnapshotArgs {
                term,
                leader_id,
                last_included_index: log.snapshot_index,
                last_included_term: log.snapshot_term,
                data: self.shared.persister.snapshot(),
            }));
        }
        let next_index = follower.next_index.max(log.snapshot_index + 1);
        let entries = if follower.is_sent_snapshot() { Vec::new() } else { log.entries_from(next_index) };
        follower.is_sent_entries = !entries.is_empty();
        let prev_log_index = next_index - 1;
        Some(Request::Append(AppendEntriesArgs {
            term,
            leader_id,
            prev_log_index,
            prev_log_term: log.term_at(prev_log_index).expect("the entry before what is sent"),
            entries,
            leader_commit: state.commit_index,
        }))
    }

    /// Sends requests without waiting for the replies. Call it without holding the lock.
    fn send(&self, requests: Vec<(usize, Request)>) {
        for (peer, request) in requests {
            let (raft, client) = (self.clone(), &self.shared.peers[peer]);
            match request {
                Request::Vote(args) => client.request_vote(&args).on_reply(move |reply| {
                    if let Ok(reply) = reply {
                        raft.on_vote(&args, &reply);
                    }
                }),
                Request::Append(args) => client.append_entries(&args).on_reply(move |reply| {
                    raft.on_appended(peer, &args, reply.ok());
                }),
                Request::Snapshot(args) => client.install_snapshot(&args).on_reply(move |reply| {
                    raft.on_installed(peer, &args, reply.ok());
                }),
            }
        }
    }

    fn on_vote(&self, asked: &RequestVoteArgs, reply: &RequestVoteReply) {
        let Some(mut state) = self.lock().filter(|_| done("2A.4")) else { return };
        self.observe(&mut state, reply.term);
        if state.role == Role::Candidate && state.current_term == asked.term && reply.vote_granted {
            state.votes += 1;
            if state.votes >= self.majority() {
                self.lead(&mut state);
            }
        }
    }

    /// `reply` is `None` if the request or its reply was lost.
    fn on_appended(&self, peer: usize, asked: &AppendEntriesArgs, reply: Option<AppendEntriesReply>) {
        let Some(mut state) = self.lock().filter(|_| done("2A.6")) else { return };
        if let Some(reply) = &reply {
            self.observe(&mut state, reply.term);
        }
        if state.role != Role::Leader || state.current_term != asked.term {
            return;
        }
        let follower = &mut state.followers[peer];
        if !asked.entries.is_empty() {
            follower.is_sent_entries = false;
        }
        // A peer that does not include this step yet ignores the reply and waits for the next heartbeat.
        let is_known = |reply: &AppendEntriesReply| done(if reply.success { "2B.4" } else { "2B.7" });
        let Some(reply) = reply.filter(is_known) else { return };
        if reply.success {
            // Count only the entries that this request contained, because the log may have grown since.
            let has = asked.prev_log_index + asked.entries.len() as u64;
            follower.match_index = follower.match_index.max(has);
            follower.next_index = follower.next_index.max(has + 1);
            self.commit(&mut state);
        } else {
            // If a request is rejected several times, only the first rejection counts.
            if asked.prev_log_index + 1 == follower.next_index && !follower.is_sent_snapshot() {
                let back = reply.retry_from;
                follower.next_index = back.min(asked.prev_log_index).max(follower.match_index + 1);
                follower.is_sent_entries = false;
            }
        }
        let request = self.append_for(&mut state, peer, false);
        drop(state);
        self.send(request.map(|request| (peer, request)).into_iter().collect());
    }

    fn on_installed(&self, peer: usize, asked: &InstallSnapshotArgs, reply: Option<InstallSnapshotReply>) {
        let Some(mut state) = self.lock() else { return };
        if let Some(reply) = &reply {
            self.observe(&mut state, reply.term);
        }
        if state.role != Role::Leader || state.current_term != asked.term {
            return;
        }
        let follower = &mut state.followers[peer];
        follower.sent_snapshot = None;
        if reply.is_some() {
            follower.match_index = follower.match_index.max(asked.last_included_index);
            follower.next_index = follower.next_index.max(asked.last_included_index + 1);
            let request = self.append_for(&mut state, peer, false);
            drop(state);
            self.send(request.map(|request| (peer, request)).into_iter().collect());
        }
    }

    /// "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and log[N].term ==
    /// currentTerm."
    fn commit(&self, state: &mut RaftState) {
        state.followers[self.shared.me].match_index = state.log.last_index();
        let mut indexes: Vec<u64> = state.followers.iter().map(|follower| follower.match_index).collect();
        indexes.sort_unstable();
        let index = indexes[indexes.len() - self.majority()];
        if index > state.commit_index && state.log.term_at(index) == Some(state.current_term) {
            state.commit_index = index;
            self.shared.applier.notify_all();
        }
    }

    fn run_applier(&self, apply_ch: Sender<ApplyMsg>) {
        if !done("2B.5") {
            return;
        }
        let mut state = self.shared.state.lock();
        while !self.is_dead() {
            let messages: Vec<ApplyMsg> = if state.has_new_snapshot {
                state.has_new_snapshot = false;
                let (index, term) = (state.log.snapshot_index, state.log.snapshot_term);
                state.last_applied = index;
                vec![ApplyMsg::Snapshot { index, term, data: self.shared.persister.snapshot() }]
            } else if state.last_applied < state.commit_index {
                let first = state.last_applied + 1;
                let places = state.log.place(first)..=state.log.place(state.commit_index);
                state.last_applied = state.commit_index;
                let commands = state.log.entries[places].iter().map(|entry| entry.command.clone());
                (first..).zip(commands).map(|(index, command)| ApplyMsg::Command { index, command }).collect()
            } else {
                self.shared.applier.wait(&mut state);
                continue;
            };
            let sent = MutexGuard::unlocked(&mut state, || {
                messages.into_iter().all(|message| !self.is_dead() && apply_ch.send(message).is_ok())
            });
            if !sent {
                return;
            }
        }
    }

    pub fn start(&self, command: Vec<u8>) -> Result<Start, NotLeader> {
        if !done("2B.1") {
            todo!("2B: write Raft::start in raft/src/raft.rs: append the command to the leader's log")
        }
        let length = command.len();
        assert!(
            length <= COMMAND_MAX,
            "Raft::start: a command of {length} bytes, above the limit of {COMMAND_MAX}"
        );
        let mut state = self.lock().filter(|state| state.role == Role::Leader).ok_or(NotLeader)?;
        let term = state.current_term;
        state.log.entries.push(LogEntry { term, command });
        self.persist(&state);
        let index = state.log.last_index();
        let requests = if done("2B.2") { self.appends(&mut state, false) } else { Vec::new() };
        if done("2B.4") {
            self.commit(&mut state);
        }
        drop(state);
        self.send(requests);
        Ok(Start { index, term })
    }

    pub fn state(&self) -> State {
        let state = self.shared.state.lock();
        State { term: state.current_term, is_leader: state.role == Role::Leader && !self.is_dead() }
    }

    pub fn snapshot(&self, index: u64, snapshot: Vec<u8>) {
        if !done("2D.1") {
            todo!(
                "2D: write Raft::snapshot in raft/src/raft.rs: trim the log, save state and snapshot together"
            )
        }
        let length = snapshot.len();
        assert!(length <= SNAPSHOT_MAX, "Raft::snapshot: {length} bytes, above the limit of {SNAPSHOT_MAX}");
        let Some(mut state) = self.lock() else { return };
        let last = state.last_applied;
        assert!(index <= last, "Raft::snapshot: index {index} is beyond {last}, the last one applied");
        if index > state.log.snapshot_index {
            let term = state.log.term_at(index).expect("what was applied is in the log");
            state.log.begin_after(index, term);
            self.save(&state, Some(snapshot));
        }
    }

    pub fn kill(&self) {
        let _state = self.shared.state.lock();
        self.shared.dead.store(true, Ordering::SeqCst);
        self.shared.timer.notify_all();
        self.shared.applier.notify_all();
    }

    fn is_dead(&self) -> bool {
        self.shared.dead.load(Ordering::SeqCst)
    }

    /// Locks the state. Returns `None` if the server was killed.
    fn lock(&self) -> Option<MutexGuard<'_, RaftState>> {
        let state = self.shared.state.lock();
        (!self.is_dead()).then_some(state)
    }

    fn others(&self) -> impl Iterator<Item = usize> + use<> {
        let me = self.shared.me;
        (0..self.shared.peers.len()).filter(move |&peer| peer != me)
    }

    fn majority(&self) -> usize {
        self.shared.peers.len() / 2 + 1
    }

    /// Saves the term, the vote and the log, and keeps the snapshot.
    fn persist(&self, state: &RaftState) {
        if done("2C.1") {
            self.save(state, None);
        }
    }

    fn save(&self, state: &RaftState, snapshot: Option<Vec<u8>>) {
        let log = &state.log;
        let entries: &[LogEntry] = if done("2C.1") { &log.entries } else { &[] };
        let kept = (state.current_term, state.voted_for, log.snapshot_index, log.snapshot_term, entries);
        self.shared.persister.save(labcodec::encode(&kept).expect("plain data"), snapshot);
    }

    fn read_persisted(&self) {
        let me = self.shared.me;
        let kept: (u64, Option<usize>, u64, u64, Vec<LogEntry>) =
            labcodec::decode(&self.shared.persister.state()).unwrap_or_else(|error| {
                panic!("server {me} cannot read its disk: expected term, vote and log: {error}")
            });
        let mut state = self.shared.state.lock();
        let (current_term, voted_for, snapshot_index, snapshot_term, entries) = kept;
        (state.current_term, state.voted_for) = (current_term, voted_for);
        state.log = Log { snapshot_index, snapshot_term, entries };
        if done("2D.2") {
            (state.commit_index, state.last_applied) = (snapshot_index, snapshot_index);
        }
    }
}

impl labnode::Inspect for Raft {
    fn inspect(&self) -> labnode::Variables {
        let state = self.shared.state.lock();
        labnode::Variables {
            current_term: state.current_term,
            role: Some(state.role),
            voted_for: state.voted_for,
            election_due: done("2A.2").then_some(state.deadline),
            votes: done("2A.4").then_some(state.votes),
            log_terms: state.log.entries.iter().map(|entry| entry.term).collect(),
            next_index: state.followers.iter().filter(|_| done("2B.2")).map(|it| it.next_index).collect(),
            match_index: state.followers.iter().filter(|_| done("2B.4")).map(|it| it.match_index).collect(),
            commit_index: state.commit_index,
            last_applied: state.last_applied,
            snapshot_index: state.log.snapshot_index,
            snapshot_term: state.log.snapshot_term,
            ..Default::default()
        }
    }
}

impl RaftService for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> labrpc::Result<RequestVoteReply> {
        if !done("2A.3") {
            todo!(
                "2A: write request_vote in raft/src/raft.rs: grant or reject a candidate's vote request"
            )
        }
        let mut state = self.lock().ok_or(RpcError::Stopped)?;
        self.observe(&mut state, args.term);
        let last = (state.log.last_term(), state.log.last_index());
        let is_up_to_date = !done("2B.6") || (args.last_log_term, args.last_log_index) >= last;
        let is_free = state.voted_for.is_none_or(|voted| voted == args.candidate_id);
        let vote_granted = args.term == state.current_term && is_free && is_up_to_date;
        if vote_granted {
            state.voted_for = Some(args.candidate_id);
            state.deadline = election_deadline();
            self.persist(&state);
        }
        Ok(RequestVoteReply { term: state.current_term, vote_granted })
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> labrpc::Result<AppendEntriesReply> {
        if !done("2A.5") {
            todo!("2A: write append_entries in raft/src/raft.rs: heartbeats first, log entries in 2B")
        }
        let mut state = self.lock().ok_or(RpcError::Stopped)?;
        self.observe(&mut state, args.term);
        let refused = |state: &RaftState, retry_from| {
            Ok(AppendEntriesReply { term: state.current_term, success: false, retry_from })
        };
        if args.term != state.current_term {
            return refused(&state, 0);
        }
        state.role = Role::Follower;
        state.deadline = election_deadline();
        if done("2B.3") {
            let last_new = args.prev_log_index + args.entries.len() as u64;
            let brings_entries = !args.entries.is_empty();
            if let Err(retry_from) = state.log.store((args.prev_log_index, args.prev_log_term), args.entries)
            {
                return refused(&state, retry_from);
            }
            if brings_entries {
                self.persist(&state);
            }
            let commit_index = args.leader_commit.min(last_new);
            if commit_index > state.commit_index && done("2B.5") {
                state.commit_index = commit_index;
                self.shared.applier.notify_all();
            }
        }
        Ok(AppendEntriesReply { term: state.current_term, success: true, retry_from: 0 })
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> labrpc::Result<InstallSnapshotReply> {
        if !done("2D.3") {
            todo!(
                "2D: write install_snapshot in raft/src/raft.rs: replace the log's beginning by the snapshot"
            )
        }
        let mut state = self.lock().ok_or(RpcError::Stopped)?;
        self.observe(&mut state, args.term);
        if args.term == state.current_term {
            state.role = Role::Follower;
            state.deadline = election_deadline();
            if args.last_included_index > state.commit_index {
                state.log.begin_after(args.last_included_index, args.last_included_term);
                state.commit_index = args.last_included_index;
                state.has_new_snapshot = true;
                self.save(&state, Some(args.data));
                self.shared.applier.notify_all();
            }
        }
        Ok(InstallSnapshotReply { term: state.current_term })
    }
}
