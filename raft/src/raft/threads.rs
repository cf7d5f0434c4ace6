//! The threads of one peer: the election thread, a replicator for each other peer, and the applier.
//!
//! They and the handlers all take the same steps: lock the mutex, run one rule of the core, settle, unlock.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use crossbeam_channel::Sender;
use labnode::ApplyMsg;
use parking_lot::MutexGuard;

use super::{Locked, Shared};
use crate::apply::ToApply;
use crate::election::ELECTION_TIMEOUT_MIN;
use crate::messages::{AppendEntriesArgs, InstallSnapshotArgs, RequestVoteArgs};
use crate::progress::Sent;

/// A message to a follower.
enum Outgoing {
    AppendEntries(AppendEntriesArgs, Sent),
    /// The data is copied into the arguments once the lock is released.
    InstallSnapshot(InstallSnapshotArgs, Arc<Vec<u8>>),
}

/// Marks a peer as dead if its thread panics. Declare it after the mutex's guard, so that it is dropped first, and no
/// other thread sees a state that is not saved.
pub(super) struct DeadOnPanic<'a>(pub(super) &'a Shared);

impl Drop for DeadOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.dead.store(true, Ordering::Release);
        }
    }
}

impl Shared {
    pub(super) fn spawn(self: &Arc<Self>, task: &str, run: impl FnOnce(&Arc<Self>) + Send + 'static) {
        let shared = Arc::clone(self);
        std::thread::Builder::new()
            .name(format!("raft-{}-{task}", self.me))
            .spawn(move || {
                catch_unwind(AssertUnwindSafe(|| run(&shared))).unwrap_or_else(|panic| shared.die(panic))
            })
            .expect("the system gives us a thread");
    }

    pub(super) fn is_dead(&self) -> bool {
        self.dead.load(Ordering::Acquire)
    }

    /// Locks the state. Returns `None` if this peer was killed.
    pub(super) fn lock(&self) -> Option<MutexGuard<'_, Locked>> {
        let locked = self.locked.lock();
        (!self.is_dead()).then_some(locked)
    }

    /// Locks the state, runs one rule and settles. Returns `None` if this peer was killed.
    pub(super) fn run<T>(&self, rule: impl FnOnce(&mut Locked, Instant) -> T) -> Option<T> {
        let mut locked = self.lock()?;
        let result = catch_unwind(AssertUnwindSafe(|| {
            let now = Instant::now();
            let result = rule(&mut locked, now);
            self.settle(&mut locked, now);
            Some(result)
        }));
        result.unwrap_or_else(|panic| {
            // No other thread may see the state that half a rule has left.
            self.dead.store(true, Ordering::Release);
            drop(locked);
            self.die(panic)
        })
    }

    /// Stops this peer after a panic, which then goes on. Otherwise the peer could lead without ever
    /// committing again. The service sees its apply channel close.
    fn die(&self, panic: Box<dyn Any + Send>) -> ! {
        log::error!("server {} stops, because one of its threads has panicked", self.me);
        self.kill();
        resume_unwind(panic)
    }

    pub(super) fn kill(&self) {
        let mut locked = self.locked.lock();
        locked.core.end_reads();
        self.dead.store(true, Ordering::Release);
        self.election.notify_all();
        self.applier.notify_all();
        self.supervisor.notify_all();
        self.replicators.iter().for_each(|replicator| {
            replicator.notify_all();
        });
    }

    /// Runs after every rule, before the mutex is released: saves the changes, then wakes the threads that
    /// have work. They start when the mutex is released.
    pub(super) fn settle(&self, locked: &mut Locked, now: Instant) {
        let Locked { core, storage } = locked;
        storage.save_changes(core);
        self.try_hand_over(core);
        if core.has_something_to_apply() {
            self.applier.notify_one();
        }
        for peer in core.others().filter(|&peer| core.wants_to_send(peer, now)) {
            self.replicators[peer].notify_one();
        }
        if core.timeout_now_is_due(now) {
            self.supervisor.notify_one();
        }
        if core.deposed {
            self.election.notify_one();
        }
        core.answer_reads();
    }

    /// The election thread: "if election timeout elapses without receiving AppendEntries RPC from current
    /// leader or granting vote to candidate: convert to candidate" (rules for followers).
    pub(super) fn run_elections(self: &Arc<Self>) {
        let mut locked = self.locked.lock();
        let _dead_on_panic = DeadOnPanic(self);
        while !self.is_dead() {
            let now = Instant::now();
            if std::mem::take(&mut locked.core.deposed) {
                if let Some(on_deposed) = self.on_deposed.get() {
                    MutexGuard::unlocked(&mut locked, on_deposed);
                }
            } else if locked.core.election_is_due(now) {
                if let Some(args) = locked.core.become_candidate(now) {
                    self.settle(&mut locked, now);
                    MutexGuard::unlocked(&mut locked, || self.request_votes(&args));
                }
            } else if locked.core.is_leader() {
                self.election.wait(&mut locked);
            } else {
                // A restart of the timer may move the deadline earlier, but never into the shortest timeout.
                let deadline = locked.core.election_deadline.min(now + ELECTION_TIMEOUT_MIN);
                self.election.wait_until(&mut locked, deadline);
            }
        }
    }

    /// "It ... issues RequestVote RPCs in parallel to each of the other servers" (section 5.2).
    pub(super) fn request_votes(self: &Arc<Self>, args: &RequestVoteArgs) {
        let members = self.locked.lock().core.members().clone();
        let (sent, answers) = (Instant::now(), Arc::new(AtomicUsize::new(0)));
        for peer in members.into_iter().filter(|&peer| peer != self.me) {
            let (shared, asked, answers) = (Arc::clone(self), args.clone(), Arc::clone(&answers));
            self.peers[peer].request_vote(args).on_reply(move |reply| {
                let Ok(reply) = reply else { return };
                shared.run(|locked, now| {
                    locked.core.time_votes(answers.fetch_add(1, Ordering::Relaxed) + 1, now - sent);
                    locked.core.handle_request_vote_reply(peer, &asked, &reply, now);
                });
            });
        }
    }

    /// A replicator thread: while this server leads, it sends `peer` the entries that it lacks, and
    /// heartbeats.
    pub(super) fn replicate_to(self: &Arc<Self>, peer: usize) {
        let mut locked = self.locked.lock();
        while !self.is_dead() {
            let now = Instant::now();
            if locked.core.wants_to_send(peer, now) {
                let message = Self::message_for(&mut locked, peer, now);
                MutexGuard::unlocked(&mut locked, || match message {
                    Some(Outgoing::AppendEntries(args, sent)) => self.send_append_entries(peer, &args, sent),
                    Some(Outgoing::InstallSnapshot(args, data)) => {
                        self.send_install_snapshot(peer, args, &data)
                    }
                    None => {}
                });
            } else if let Some(due) = locked.core.heartbeat_due(peer) {
                self.replicators[peer].wait_until(&mut locked, due);
            } else {
                self.replicators[peer].wait(&mut locked);
            }
        }
    }

    /// The next message to `peer`: a snapshot if the log no longer has the entries that it needs, otherwise
    /// an AppendEntries.
    fn message_for(locked: &mut Locked, peer: usize, now: Instant) -> Option<Outgoing> {
        if let Some(args) = locked.core.install_snapshot_for(peer, now) {
            return Some(Outgoing::InstallSnapshot(args, locked.storage.snapshot()));
        }
        let (args, sent) = locked.core.append_entries_for(peer, now)?;
        Some(Outgoing::AppendEntries(args, sent))
    }

    pub(super) fn send_append_entries(self: &Arc<Self>, peer: usize, args: &AppendEntriesArgs, sent: Sent) {
        let shared = Arc::clone(self);
        self.peers[peer].append_entries(args).on_reply(move |reply| {
            shared.run(|locked, now| match reply {
                Ok(reply) => locked.core.handle_append_entries_reply(peer, sent, &reply, now),
                Err(_) => locked.core.handle_append_entries_lost(peer, sent),
            });
        });
    }

    fn send_install_snapshot(self: &Arc<Self>, peer: usize, mut args: InstallSnapshotArgs, data: &[u8]) {
        let shared = Arc::clone(self);
        args.data = data.to_vec();
        let answer = self.peers[peer].install_snapshot(&args);
        // The handler of the reply needs the other arguments, but not the data.
        args.data = Vec::new();
        answer.on_reply(move |reply| {
            shared.run(|locked, now| match reply {
                Ok(reply) => locked.core.handle_install_snapshot_reply(peer, &args, &reply, now),
                Err(_) => locked.core.handle_install_snapshot_lost(peer, args.term, now),
            });
        });
    }

    /// The applier thread: hands committed commands and snapshots to the service, one at a time. It does not
    /// hold the lock meanwhile, because the service may be slow, and may call `Raft::snapshot` before it
    /// receives the next message.
    pub(super) fn apply_to(self: &Arc<Self>, apply_ch: &Sender<ApplyMsg>) {
        let mut locked = self.locked.lock();
        while !self.is_dead() {
            match locked.core.next_to_apply() {
                None => self.applier.wait(&mut locked),
                Some(ToApply::Snapshot { index, term }) => {
                    let data = locked.storage.snapshot();
                    let message = || ApplyMsg::Snapshot { index, term, data: data.to_vec() };
                    MutexGuard::unlocked(&mut locked, || self.hand_over(apply_ch, index, message()));
                }
                Some(ToApply::Commands { first, commands }) => MutexGuard::unlocked(&mut locked, || {
                    for (index, command) in (first..).zip(commands) {
                        if !self.hand_over(apply_ch, index, ApplyMsg::Command { index, command }) {
                            break;
                        }
                    }
                }),
            }
        }
    }

    /// Sends the service its next message. Returns false if this server is dead.
    fn hand_over(&self, apply_ch: &Sender<ApplyMsg>, index: u64, message: ApplyMsg) -> bool {
        self.handed_over.store(index, Ordering::Release);
        if apply_ch.send(message).is_err() {
            // The service has dropped its receiver. A server that cannot apply anything must not run.
            self.kill();
        }
        !self.is_dead()
    }
}

/// Tests of the threads, in real time. The rules have their tests in their own modules.
#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests {
    use std::collections::HashMap;
    use std::sync::atomic::AtomicU64;
    use std::time::Duration;

    use crossbeam_channel::{Receiver, bounded};
    use futures::channel::oneshot;
    use futures::executor::block_on;
    use labnode::{NotLeader, Persister, membership};
    use labrpc::{
        AnyMessage, CallId, Client, Event, Network, NetworkOptions, Observer, Server, Spawn, Step, Threads,
    };
    use parking_lot::Mutex;

    use super::*;
    use crate::messages::{
        AppendEntriesReply, InstallSnapshotReply, RaftClient, RaftService, RequestVoteReply,
    };
    use crate::persist::Storage;
    use crate::raft::{MAX_SNAPSHOT_BYTES, Raft};

    /// A timeout that is much longer than any step of these tests.
    const SOON: Duration = Duration::from_secs(30);

    struct Cluster {
        network: Network,
        clients: Vec<Vec<Client>>,
        disks: Vec<Persister>,
        rafts: Vec<Raft>,
        applied: Vec<Receiver<ApplyMsg>>,
    }

    impl Cluster {
        /// Starts peers `0`, `1`, ..., all connected.
        fn start(size: usize) -> Cluster {
            let network = Network::new(NetworkOptions::default());
            let disks: Vec<Persister> = (0..size).map(|_| Persister::new()).collect();
            let (mut clients, mut rafts, mut applied) = (Vec::new(), Vec::new(), Vec::new());
            for (me, disk) in disks.iter().enumerate() {
                let node: Arc<dyn Spawn> = Arc::new(Threads);
                let own: Vec<Client> = (0..size)
                    .map(|to| network.client(&me.to_string(), &to.to_string(), node.clone()))
                    .collect();
                own.iter().for_each(|client| network.enable(client, true));
                let (apply, messages) = bounded(0);
                let peers = own.iter().cloned().map(RaftClient::new).collect();
                let raft = Raft::new(peers, me, disk.clone(), apply);
                let mut server = Server::new(&me.to_string(), node);
                server.add(raft.clone().into_service());
                network.add_server(server);
                clients.push(own);
                rafts.push(raft);
                applied.push(messages);
            }
            Cluster { network, clients, disks, rafts, applied }
        }

        fn leader(&self) -> usize {
            let mut leader = None;
            until("a leader is elected", || {
                leader = self.rafts.iter().position(|raft| raft.state().is_leader);
                leader.is_some()
            });
            leader.unwrap()
        }

        fn connect(&self, peer: usize, yes: bool) {
            for other in 0..self.rafts.len() {
                self.network.enable(&self.clients[peer][other], yes);
                self.network.enable(&self.clients[other][peer], yes);
            }
        }
    }

    fn until(what: &str, mut holds: impl FnMut() -> bool) {
        let start = Instant::now();
        while !holds() {
            assert!(start.elapsed() < SOON, "not within {SOON:?}: {what}");
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Checks the sender's disk whenever a message is sent. A sender that has reached a later term is exempt.
    struct Auditor {
        disks: Vec<Persister>,
        asked: Mutex<HashMap<CallId, Box<dyn AnyMessage>>>,
        /// Number of promises of each kind; `broken` lists those that were not on disk when they were sent.
        made: Mutex<HashMap<&'static str, usize>>,
        broken: Mutex<Vec<String>>,
    }

    impl Auditor {
        fn check(&self, kind: &'static str, message: &dyn AnyMessage, saved: bool) {
            *self.made.lock().entry(kind).or_default() += 1;
            if !saved {
                self.broken.lock().push(format!("{kind} left before it was saved: {message:?}"));
            }
        }
    }

    impl Observer for Auditor {
        fn observe(&self, event: &Event<'_>) {
            let (Step::Sent, Some(message)) = (event.step, event.envelope.message()) else { return };
            let sender: usize = event.envelope.from.parse().unwrap();
            let disk = Storage::load(self.disks[sender].fork()).unwrap().1;
            let mut asked = self.asked.lock();
            let request = asked.get(&event.envelope.call);
            if let Some(args) = message.downcast_ref::<RequestVoteArgs>() {
                let saved = (disk.current_term, disk.voted_for) == (args.term, Some(sender));
                self.check("a candidacy", &*message, saved || disk.current_term > args.term);
            } else if let Some(args) = message.downcast_ref::<AppendEntriesArgs>() {
                let saved = disk.log.last_index() >= args.prev_log_index + args.entries.len() as u64;
                self.check("an entry", &*message, saved || disk.current_term > args.term);
            } else if let Some(reply) = message.downcast_ref::<RequestVoteReply>() {
                let args = request.unwrap().downcast_ref::<RequestVoteArgs>().unwrap();
                let saved = (disk.current_term, disk.voted_for) == (args.term, Some(args.candidate_id));
                self.check(
                    "a vote",
                    &*message,
                    !reply.vote_granted || saved || disk.current_term > args.term,
                );
            } else if let Some(reply) = message.downcast_ref::<AppendEntriesReply>() {
                let args = request.unwrap().downcast_ref::<AppendEntriesArgs>().unwrap();
                let saved = disk.log.last_index() >= args.prev_log_index + args.entries.len() as u64;
                self.check(
                    "an acknowledgement",
                    &*message,
                    !reply.success || saved || disk.current_term > args.term,
                );
            } else if message.downcast_ref::<InstallSnapshotReply>().is_some() {
                let args = request.unwrap().downcast_ref::<InstallSnapshotArgs>().unwrap();
                let saved = disk.log.snapshot_index() >= args.last_included_index;
                self.check("an installed snapshot", &*message, saved || disk.current_term > args.term);
            }
            asked.entry(event.envelope.call).or_insert(message);
        }
    }

    /// Figure 2: "Updated on stable storage before responding to RPCs".
    #[test]
    fn nothing_leaves_before_what_it_promises_is_saved() {
        let cluster = Cluster::start(3);
        let auditor = Arc::new(Auditor {
            disks: cluster.disks.clone(),
            asked: Mutex::default(),
            made: Mutex::default(),
            broken: Mutex::default(),
        });
        cluster.network.observe(auditor.clone());
        let ends: Vec<Arc<AtomicU64>> = (0..3).map(|_| Arc::default()).collect();
        for (peer, end) in ends.iter().enumerate() {
            let (raft, messages, end) =
                (cluster.rafts[peer].clone(), cluster.applied[peer].clone(), end.clone());
            std::thread::spawn(move || {
                for message in messages {
                    let index = match message {
                        ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. } => index,
                    };
                    end.store(index, Ordering::Relaxed);
                    if index % 10 == 0 {
                        raft.snapshot(index, b"state".to_vec());
                    }
                }
            });
        }
        // On a busy machine the leader may change at any time, so the test proposes commands until enough are
        // applied.
        let reached = |index: u64| ends.iter().filter(|end| end.load(Ordering::Relaxed) >= index).count();
        let propose =
            |peers: &[usize]| peers.iter().any(|&peer| cluster.rafts[peer].start(b"x".to_vec()).is_ok());
        until("all servers apply 5 commands", || propose(&[0, 1, 2]) && reached(5) == 3);
        let late = (cluster.leader() + 1) % 3;
        let others = [(late + 1) % 3, (late + 2) % 3];
        cluster.connect(late, false);
        let end = cluster.rafts[late].shared.locked.lock().core.log.last_index() + 30;
        until("the majority applies 30 commands more", || propose(&others) && reached(end) == 2);
        cluster.connect(late, true);
        until("the server that was cut off catches up", || reached(end) == 3);

        cluster.rafts.iter().for_each(Raft::kill);
        assert_eq!(*auditor.broken.lock(), [""; 0]);
        let made = auditor.made.lock();
        for kind in ["a candidacy", "a vote", "an entry", "an acknowledgement", "an installed snapshot"] {
            assert!(made.contains_key(kind), "{kind} was never seen: {made:?}");
        }
    }

    #[test]
    fn the_largest_snapshot_is_saved_and_a_larger_one_is_refused() {
        let cluster = Cluster::start(1);
        let raft = &cluster.rafts[cluster.leader()];
        let index = raft.start(b"x".to_vec()).unwrap().index;
        cluster.applied[0].recv_timeout(SOON).unwrap();
        let larger = || raft.snapshot(index, vec![7; MAX_SNAPSHOT_BYTES + 1]);
        let refusal = catch_unwind(AssertUnwindSafe(larger)).unwrap_err();
        let expected = "a snapshot of 33554433 bytes is above the limit of 33554432";
        let said = refusal.downcast_ref::<String>();
        assert!(said.is_some_and(|said| said.contains(expected)), "{said:?}");
        raft.snapshot(index, vec![7; MAX_SNAPSHOT_BYTES]);
        assert_eq!(cluster.disks[0].snapshot_size(), MAX_SNAPSHOT_BYTES);
        raft.kill();
    }

    /// The test sends the message itself, in a far later term. On a busy machine it may travel for longer than
    /// an election timeout, and a real leader's term could be over when it arrives.
    #[test]
    fn the_largest_snapshot_reaches_a_follower() {
        let cluster = Cluster::start(2);
        let args = InstallSnapshotArgs {
            term: 1_000_000,
            leader_id: 0,
            last_included_index: 5,
            last_included_term: 1,
            data: vec![7; MAX_SNAPSHOT_BYTES],
            members: None,
        };
        let _reply = RaftClient::new(cluster.clients[0][1].clone()).install_snapshot(&args);
        let applied = cluster.applied[1].recv_timeout(SOON).unwrap();
        assert!(matches!(applied, ApplyMsg::Snapshot { data, .. } if data == args.data));
        cluster.rafts.iter().for_each(Raft::kill);
    }

    /// A service must not wait for ever for its commands and reads: a deposed leader may never apply anything
    /// again.
    #[test]
    fn a_service_learns_that_its_server_has_ceased_to_lead() {
        let cluster = Cluster::start(3);
        // Only server 0 may campaign at first, so it stays the leader however late its heartbeats are.
        let set_members_of_others = |members: &[usize]| {
            for raft in &cluster.rafts[1..] {
                raft.shared.run(|locked, _| locked.core.initial_members = members.iter().copied().collect());
            }
        };
        let old = 0;
        set_members_of_others(&[old]);
        cluster.rafts[old].shared.run(|locked, now| locked.core.observe_term(1000, now));
        until("it leads", || cluster.rafts[old].state().is_leader);
        let (deposed, news) = bounded(1);
        cluster.rafts[old].on_deposed(move || deposed.send(()).unwrap());
        cluster.applied.iter().for_each(|messages| {
            let messages = messages.clone();
            std::thread::spawn(move || messages.iter().count());
        });
        cluster.rafts[old].start(b"x".to_vec()).unwrap();
        until("the command is committed", || cluster.rafts[old].read_index().is_ok());
        let confirmed = cluster.rafts[old].read_index().unwrap();
        assert_eq!(block_on(confirmed), Ok(1));

        cluster.connect(old, false);
        let unconfirmed = cluster.rafts[old].read_index().unwrap();
        set_members_of_others(&[0, 1, 2]);
        until("another leads", || (0..3).any(|peer| peer != old && cluster.rafts[peer].state().is_leader));
        cluster.connect(old, true);
        news.recv_timeout(SOON).expect("the service is told");
        assert_eq!(block_on(unconfirmed), Err(oneshot::Canceled));
        cluster.rafts.iter().for_each(Raft::kill);
    }

    /// A killed server does not hand over the rest of its batch.
    #[test]
    fn kill_ends_the_threads_and_nothing_more_is_applied() {
        let cluster = Cluster::start(1);
        let raft = &cluster.rafts[cluster.leader()];
        for _ in 0..100 {
            raft.start(b"x".to_vec()).unwrap();
        }
        cluster.applied[0].recv_timeout(SOON).unwrap();
        raft.kill();
        raft.kill();
        // The message that was being handed over may still arrive.
        let rest = cluster.applied[0].iter().count();
        assert!(rest <= 1, "{rest} messages after kill");
        cluster.network.delete_server("0");
        until("all threads have ended", || Arc::strong_count(&raft.shared) == 1);
        assert_eq!((raft.start(Vec::new()), raft.state().is_leader), (Err(NotLeader), false));
    }

    /// Only `change` may change the members: such a command would bypass its checks.
    #[test]
    fn start_refuses_a_configuration_and_the_server_runs_on() {
        let network = Network::new(NetworkOptions::default());
        let peers = ["0", "1"].map(|to| RaftClient::new(network.client("0", to, Arc::new(Threads))));
        let (apply_ch, _applied) = bounded(1);
        let raft = Raft::with_members(peers.into(), 0, [0].into(), Persister::new(), apply_ch);
        until("it leads", || raft.state().is_leader);
        let start = || raft.start(membership::encode(&[1].into()));
        assert!(catch_unwind(AssertUnwindSafe(start)).is_err());
        assert_eq!((raft.members(), raft.start(Vec::new()).unwrap().index), ([0].into(), 1));
        raft.kill();
    }

    #[test]
    fn a_panic_in_a_thread_or_a_rule_stops_the_server() {
        let [first, second] = [1, 1].map(Cluster::start);
        first.rafts[0].shared.spawn("faulty", |_| panic!("on purpose"));
        let rule = || second.rafts[0].shared.run(|_, _| panic!("on purpose"));
        assert!(catch_unwind(AssertUnwindSafe(rule)).is_err());
        for cluster in [first, second] {
            assert!(cluster.applied[0].recv_timeout(SOON).unwrap_err().is_disconnected());
        }
    }

    /// The test calls the threads' functions itself, because `spawn` would kill the server a moment later anyway.
    #[test]
    fn a_server_whose_save_fails_is_dead_before_its_mutex_is_free() {
        for thread in [Shared::run_elections, Shared::run_supervisor] {
            let cluster = Cluster::start(1);
            let shared = &cluster.rafts[cluster.leader()].shared;
            let (mut locked, now) = (shared.locked.lock(), Instant::now());
            cluster.disks[0].on_write(|_| panic!("on purpose"));
            locked.core.observe_term(9, now);
            locked.core.election_deadline = now;
            drop(locked);
            _ = catch_unwind(AssertUnwindSafe(|| thread(shared)));
            assert!(shared.is_dead());
        }
    }

    /// A server that cannot apply anything must not go on leading.
    #[test]
    fn a_server_whose_service_is_gone_is_dead() {
        let mut cluster = Cluster::start(1);
        let leader = cluster.leader();
        cluster.applied.clear();
        cluster.rafts[leader].start(b"x".to_vec()).unwrap();
        until("the server has noticed", || !cluster.rafts[leader].state().is_leader);
    }
}
