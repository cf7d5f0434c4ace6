//! [`Node`]: the state of a server, the task that owns it, and the rules for all servers (figure 2).

mod election;
mod follower;
mod leader;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use labnode::Variables;
use labrpc::RpcFuture;
use parking_lot::Mutex;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::time::{Instant, sleep_until, timeout};

use crate::log::Log;
use crate::messages::RaftClient;
use crate::{ApplyMsg, Persister, State};
use leader::Progress;

const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(350)..Duration::from_millis(700);
/// How long a call waits for its reply. The slowest network delays replies by 2.2 s.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);

type Job = Box<dyn FnOnce(&mut Node) + Send>;
type Callback = Arc<dyn Fn() + Send + Sync>;

/// Sends jobs to a node's task.
#[derive(Clone)]
pub(crate) struct Jobs(UnboundedSender<Job>);

impl Jobs {
    pub(crate) fn channel() -> (Jobs, UnboundedReceiver<Job>) {
        let (jobs, inbox) = mpsc::unbounded_channel();
        (Jobs(jobs), inbox)
    }

    /// Drops the job if the server was killed.
    pub(crate) fn send(&self, job: impl FnOnce(&mut Node) + Send + 'static) {
        let _ = self.0.send(Box::new(job));
    }
}

/// Work for the service, which may block.
pub(crate) enum Output {
    Apply(ApplyMsg),
    Call(Callback),
}

enum Role {
    Follower,
    Candidate { votes: usize },
    Leader { followers: Vec<Progress> },
}

pub(crate) struct Node {
    peers: Vec<RaftClient>,
    me: usize,
    persister: Persister,
    jobs: Jobs,
    outputs: UnboundedSender<Output>,
    on_deposed: Option<Callback>,
    term: u64,
    voted_for: Option<usize>,
    log: Log,
    /// All entries up to this index are also on their way to the service.
    commit_index: u64,
    role: Role,
    /// The time of a leader's next heartbeats, and of any other server's next election.
    deadline: Instant,
    is_killed: bool,
}

impl Node {
    /// A follower with the state that is on the disk.
    pub(crate) fn restore(
        peers: Vec<RaftClient>,
        me: usize,
        persister: Persister,
        jobs: Jobs,
        outputs: UnboundedSender<Output>,
    ) -> Node {
        let (term, voted_for, log) = match persister.state_size() {
            0 => (0, None, Log::default()),
            _ => labcodec::decode(&persister.state())
                .unwrap_or_else(|error| panic!("server {me} cannot read its state: {error}")),
        };
        Node {
            peers,
            me,
            persister,
            jobs,
            outputs,
            on_deposed: None,
            term,
            voted_for,
            commit_index: log.snapshot_index,
            log,
            role: Role::Follower,
            deadline: election_deadline(),
            is_killed: false,
        }
    }

    /// Executes jobs and timeouts until the server is killed.
    pub(crate) async fn run(mut self, mut inbox: UnboundedReceiver<Job>, published: Arc<Mutex<Variables>>) {
        while !self.is_killed {
            tokio::select! {
                Some(job) = inbox.recv() => job(&mut self),
                () = sleep_until(self.deadline) => match self.role {
                    Role::Leader { .. } => self.send_heartbeats(),
                    _ => self.start_election(),
                },
            }
            *published.lock() = self.variables();
        }
    }

    pub(crate) fn variables(&self) -> Variables {
        let (role, votes, followers) = match &self.role {
            Role::Follower => (labnode::Role::Follower, None, &[][..]),
            Role::Candidate { votes } => (labnode::Role::Candidate, Some(*votes), &[][..]),
            Role::Leader { followers } => (labnode::Role::Leader, None, &followers[..]),
        };
        Variables {
            current_term: self.term,
            voted_for: self.voted_for,
            role: Some(role),
            votes,
            election_due: Some(self.deadline.into_std()),
            snapshot_index: self.log.snapshot_index,
            snapshot_term: self.log.snapshot_term,
            log_terms: (self.log.snapshot_index + 1..).map_while(|index| self.log.term_at(index)).collect(),
            commit_index: self.commit_index,
            last_applied: self.commit_index,
            next_index: followers.iter().map(|follower| follower.next_index).collect(),
            match_index: followers.iter().map(|follower| follower.match_index).collect(),
            ..Variables::default()
        }
    }

    pub(crate) fn kill(&mut self) {
        self.is_killed = true;
    }

    pub(crate) fn on_deposed(&mut self, f: impl Fn() + Send + Sync + 'static) {
        self.on_deposed = Some(Arc::new(f));
    }

    pub(crate) fn state(&self) -> State {
        State { term: self.term, is_leader: matches!(self.role, Role::Leader { .. }) }
    }

    /// The error is the commit index, if `index` is beyond it.
    pub(crate) fn take_snapshot(&mut self, index: u64, snapshot: Vec<u8>) -> Result<(), u64> {
        if index > self.commit_index {
            return Err(self.commit_index);
        }
        if let Some(entry) = self.log.get(index) {
            self.log.compact(index, entry.term);
            self.save(Some(snapshot));
        }
        Ok(())
    }

    fn others(&self) -> impl Iterator<Item = usize> + use<> {
        let me = self.me;
        (0..self.peers.len()).filter(move |&peer| peer != me)
    }

    fn save(&self, snapshot: Option<Vec<u8>>) {
        let state =
            labcodec::encode(&(self.term, self.voted_for, &self.log)).expect("the state fits the disk");
        self.persister.save(state, snapshot);
    }

    fn output(&self, output: Output) {
        // This fails only if the service has ended.
        let _ = self.outputs.send(output);
    }

    /// Waits for a reply in a task of its own. `handle` gets it only if this server is still in the same term. A
    /// call that fails is forgotten, because the next timeout repeats it.
    fn await_reply<R: Send + 'static>(
        &self,
        call: RpcFuture<R>,
        term_of: fn(&R) -> u64,
        handle: impl FnOnce(&mut Node, R) + Send + 'static,
    ) {
        let (jobs, asked_in) = (self.jobs.clone(), self.term);
        tokio::spawn(async move {
            let Ok(Ok(reply)) = timeout(CALL_TIMEOUT, call).await else { return };
            jobs.send(move |node| {
                node.observe_term(term_of(&reply));
                if node.term == asked_in {
                    handle(node, reply);
                }
            });
        });
    }

    /// "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to follower."
    fn observe_term(&mut self, term: u64) {
        if term <= self.term {
            return;
        }
        if self.state().is_leader {
            self.deadline = election_deadline();
            if let Some(callback) = &self.on_deposed {
                self.output(Output::Call(callback.clone()));
            }
        }
        (self.term, self.voted_for, self.role) = (term, None, Role::Follower);
        self.save(None);
    }

    fn commit_up_to(&mut self, last: u64) {
        for index in self.commit_index + 1..=last {
            let command = self.log.get(index).expect("a committed entry is in the log").command.clone();
            self.output(Output::Apply(ApplyMsg::Command { index, command }));
            self.commit_index = index;
        }
    }
}

fn election_deadline() -> Instant {
    Instant::now() + rand::random_range(ELECTION_TIMEOUT)
}
