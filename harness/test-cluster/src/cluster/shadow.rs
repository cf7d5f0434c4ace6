//! [`Shadow`]: a server started from a copy of another server's disk. The copy is made when that server sends a
//! *promise*: a vote or an acknowledgement. The test then checks that the shadow remembers the promise.
//!
//! A vote or an acknowledgement must be on disk before the reply is sent (figure 2: "updated on stable storage before
//! responding to RPCs"). Only the code under test can read its disk. So we copy the run, start a server from the disk
//! in the copy, on a network without other servers, and ask it. The run itself does not notice ([`labsim::what_if`]).
//! Real time has no copies of runs, so there is no such check.
//!
//! Harm: the server crashes just after its reply. Without its term or vote it elects a second leader, and without its
//! entries it elects one that lacks a committed entry. If it panics at its own disk, it never comes back.
//!
//! Why it has no false positives: the copy is made when the reply is handed to the network, and by then
//! everything that the reply relies on must be saved. The questions are asked by the suite of the lab, which knows how
//! a server may have changed in the meantime.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use labrpc::{Client, Network, NetworkOptions, Server, Spawn};
use litemap::LiteMap;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{Applied, Cluster, Node, NodeContext};
use crate::events::{Promise, Promised, is_vote_spare};
use crate::oracles::DisabledRules;
use crate::oracles::rules::PERSIST_BEFORE_ANSWER as RULE;
use crate::run::threads::NodeThreads;
use crate::run::{Incarnation, Run};

/// How long we wait for the shadow's reply.
const PATIENCE: Duration = Duration::from_secs(5);

/// The server that was started from the disk, in the copy of the run.
pub struct Shadow<N> {
    /// The vote or acknowledgement that the shadow must remember.
    pub promise: Promise,
    /// The encoded request that the promise belongs to.
    pub request: Vec<u8>,
    /// The last vote that the server promised earlier in the same life, and the encoded request for it.
    pub vote: Option<(Promised, Vec<u8>)>,
    /// The snapshot on the disk.
    pub snapshot: Vec<u8>,
    /// The server.
    pub node: N,
    /// A client of the server.
    pub client: Client,
    /// The network, which ends when this value is dropped.
    _network: Network,
    run: Run,
    /// Whether [`experiment`](Shadow::experiment) runs its closure.
    experiments: bool,
    is_undecided: AtomicBool,
}

impl<N> Shadow<N> {
    /// Whether the server may forget its vote of `term`: see [`is_vote_spare`].
    pub fn is_vote_spare(&self, term: u64) -> bool {
        self.run.events(|events| is_vote_spare(events.kept(), self.promise.life.server, term))
    }

    /// Asks with a changed request that the server may find malformed, because no peer would send it. If `ask` returns
    /// `None` or the server panics, the promise counts as kept, and the run notes that the check was relaxed.
    pub fn experiment(&self, ask: impl FnOnce() -> Option<Result<(), String>>) -> Result<(), String> {
        let answer = self.experiments.then(ask).flatten();
        self.is_undecided.fetch_or(answer.is_none(), Ordering::Relaxed);
        answer.unwrap_or(Ok(()))
    }
}

/// The result of a question, as the copy of the run returns it.
#[derive(Serialize, Deserialize)]
enum Verdict {
    Kept,
    Forgotten(String),
    Undecided,
    Silent,
}

/// A check of a server's shadow. The error says what the shadow has forgotten. It completes a sentence that begins with
/// "started again from its disk at that instant, ".
pub type Question<N> = fn(&Shadow<N>) -> Result<(), String>;

impl<N: Node> Cluster<N> {
    /// Checks that promises are on disk: asks a [`Shadow`] the `question` at the n-th promise of the run (from 1) if
    /// `asks(n)` is true. A repetition in the same life is not counted. Each question costs a few ms of CPU time.
    pub fn hold_to_promises(
        &self,
        asks: impl Fn(u64) -> bool + Send + Sync + 'static,
        question: Question<N>,
    ) {
        if DisabledRules::here().has(&RULE) {
            return;
        }
        labsim::observe(|| {
            // This must not keep the cluster alive after the end of the run.
            let cluster = self.downgrade();
            let made: Mutex<(_, LiteMap<_, _>, LiteMap<_, _>)> = Mutex::default();
            self.run().on_promise(move |promise, request| {
                let asked = labsim::observe(|| {
                    let (count, last, votes) = &mut *made.lock();
                    if last.insert(promise.life, promise.what) == Some(promise.what) {
                        return None;
                    }
                    *count += 1;
                    let vote = votes.get(&promise.life).cloned();
                    if let Promised::Vote { .. } = promise.what {
                        votes.insert(promise.life, (promise.what, request.to_vec()));
                    }
                    asks(*count).then_some(vote)
                });
                if let Some(vote) = asked {
                    let Some(cluster) = cluster() else { return };
                    labsim::observe(|| cluster.hold_to(promise, request, vote, question));
                }
            });
        });
    }

    /// Asks the question in a copy of the run. Returns `None` in real time.
    fn ask_shadow(
        &self,
        promise: &Promise,
        request: &[u8],
        vote: Option<(Promised, Vec<u8>)>,
        question: Question<N>,
        experiments: bool,
    ) -> Option<Result<Verdict, labsim::NoAnswer>> {
        let answer = labsim::what_if(|| {
            // Only this thread exists in the copy. If another thread held a lock when the copy was made, the lock is
            // never released, so starting or asking the server may take for ever. It would also start threads until the
            // system has none left. So another thread does this, and we wait for its answer for a limited time.
            let (cluster, promise, request) = (self.clone(), *promise, request.to_vec());
            let (answers, answer) = mpsc::channel();
            thread::spawn(move || {
                // If another thread held the lock on the list of servers, it is held for ever in the copy, and there is
                // no shadow.
                let Some(shadow) = cluster.shadow(&promise, &request, vote) else { return };
                let shadow = Shadow { experiments, ..shadow };
                let _ = answers.send(match question(&shadow) {
                    Err(forgotten) => Verdict::Forgotten(forgotten),
                    Ok(()) if shadow.is_undecided.load(Ordering::Relaxed) => Verdict::Undecided,
                    Ok(()) => Verdict::Kept,
                });
            });
            let verdict = answer.recv_timeout(PATIENCE).unwrap_or_else(|why| match why {
                mpsc::RecvTimeoutError::Timeout => Verdict::Silent,
                mpsc::RecvTimeoutError::Disconnected => Verdict::Kept,
            });
            labcodec::encode(&verdict).unwrap_or_default()
        });
        Some(answer?.map(|bytes| labcodec::decode(&bytes).unwrap_or(Verdict::Silent)))
    }

    fn hold_to(
        &self,
        promise: &Promise,
        request: &[u8],
        vote: Option<(Promised, Vec<u8>)>,
        question: Question<N>,
    ) {
        const SILENT: &str = "a server that was started from a copy of a disk gave no reply";
        const UNDECIDED: &str = "the tests ask a restarted server with a heartbeat of their own making, an \
            AppendEntries without entries, and the server panics or finds it invalid";
        let server = promise.life.server;
        let ask = |experiments| self.ask_shadow(promise, request, vote.clone(), question, experiments);
        let answer = match ask(true) {
            // A panic counts only if it also happens without the experiments.
            Some(Err(labsim::NoAnswer::Panicked(_))) => ask(false),
            answer => answer,
        };
        let forgotten = match answer {
            None | Some(Ok(Verdict::Kept)) => return,
            Some(Ok(Verdict::Undecided)) => return self.run().check_relaxed(&RULE, UNDECIDED),
            Some(Ok(Verdict::Silent)) => return self.run().check_relaxed(&RULE, SILENT),
            Some(Ok(Verdict::Forgotten(forgotten))) => forgotten,
            Some(Err(labsim::NoAnswer::Panicked(panic))) => format!("it panics: {panic}"),
            Some(Err(why)) => {
                log::warn!(target: "labtest::cluster",
                    "server {server} was restarted from its disk to check what it had saved, but gave no reply: {why}"
                );
                return self.run().check_relaxed(&RULE, SILENT);
            }
        };
        let promised = promise.what;
        let violation = RULE.broken(format!(
            "server {server} {promised}, but would forget this in a crash: after a restart from its disk, \
             {forgotten}"
        ));
        // The latest event is the reply with the promise.
        let answer = self.run().events(|events| events.next() - 1);
        if !self.run().tolerates(&violation) {
            self.run().object(violation.server(server).shown_by([answer]));
        }
    }

    /// Starts the server in the copy, on a network without other servers. Returns `None` if its disk is not available.
    fn shadow(
        &self,
        promise: &Promise,
        request: &[u8],
        vote: Option<(Promised, Vec<u8>)>,
    ) -> Option<Shadow<N>> {
        let server = promise.life.server;
        let (servers, disk) = self.try_disk(server)?;
        let disk = disk.fork();
        let snapshot = disk.snapshot();
        let network = Network::new(NetworkOptions { seed: 1, ..NetworkOptions::default() });
        let incarnation = Incarnation::new(self.run(), server);
        let on: Arc<dyn Spawn> = Arc::new(NodeThreads(incarnation.clone()));
        // The links to its peers stay closed.
        let peer = |to| network.client(&Self::name(server), &Self::name(to), on.clone());
        let peers = (0..servers).map(peer).collect();
        let applied = Arc::new(Mutex::new(Applied::new(servers)));
        let node = self.make(NodeContext { me: server, peers, disk, incarnation, applied });
        let mut host = Server::new(&Self::name(server), on.clone());
        node.services().into_iter().for_each(|service| host.add(service));
        network.add_server(host);
        let client = network.client("questioner", &Self::name(server), Arc::new(labrpc::Threads));
        network.enable(&client, true);
        Some(Shadow {
            promise: *promise,
            request: request.to_vec(),
            vote,
            snapshot,
            node,
            client,
            _network: network,
            run: self.run().clone(),
            experiments: true,
            is_undecided: AtomicBool::new(false),
        })
    }
}
