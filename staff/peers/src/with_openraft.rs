//! [`OpenRaft`]: a cluster of `openraft` on its own runtime, with the log in memory and messages encoded by
//! `bincode`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::io::Cursor;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, OnceLock};

use futures::future::{BoxFuture, FutureExt};
use openraft::error::{InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    BasicNode, Config, Entry, EntryPayload, LogId, LogState, OptionalSend, RaftLogReader, RaftMetrics,
    RaftSnapshotBuilder, Snapshot, SnapshotMeta, SnapshotPolicy, StorageError, StoredMembership, Vote,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::runtime::Runtime;

use crate::cluster::{Cluster, PEERS, SNAPSHOT_INTERVAL};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Command(#[serde(with = "serde_bytes")] Vec<u8>);

openraft::declare_raft_types!(
    pub(crate) Types:
        D = Command,
        R = (),
);

type Raft = openraft::Raft<Types>;
type Stored<T> = Result<T, StorageError<u64>>;

pub(crate) struct OpenRaft {
    runtime: Runtime,
    rafts: Arc<OnceLock<Vec<Raft>>>,
    leader: usize,
}

impl OpenRaft {
    pub(crate) fn start() -> OpenRaft {
        let runtime = Runtime::new().expect("a runtime");
        let config = Config {
            snapshot_policy: SnapshotPolicy::LogsSinceLast(SNAPSHOT_INTERVAL),
            // Keep some entries for a follower that is slightly behind.
            max_in_snapshot_log_to_keep: SNAPSHOT_INTERVAL,
            purge_batch_size: SNAPSHOT_INTERVAL,
            ..Config::default()
        };
        let config = Arc::new(config.validate().expect("the configuration is valid"));
        let rafts: Arc<OnceLock<Vec<Raft>>> = Arc::default();
        let leader = runtime.block_on(async {
            let mut all = Vec::new();
            for id in 0..PEERS {
                let peers = Peers(rafts.clone());
                let raft = Raft::new(id, config.clone(), peers, Log::default(), Machine::default()).await;
                all.push(raft.expect("an empty log"));
            }
            let first = &rafts.get_or_init(|| all)[0];
            first.initialize((0..PEERS).collect::<BTreeSet<_>>()).await.expect("nobody has a log");
            let led = |metrics: &RaftMetrics<u64, BasicNode>| metrics.current_leader.is_some();
            first.wait(None).metrics(led, "a leader").await.expect("there is no limit");
            first.current_leader().await.expect("there is one") as usize
        });
        OpenRaft { runtime, rafts, leader }
    }

    fn rafts(&self) -> &[Raft] {
        self.rafts.get().expect("they were started")
    }
}

impl Cluster for OpenRaft {
    fn write(&self, command: Vec<u8>) -> BoxFuture<'static, ()> {
        let raft = self.rafts()[self.leader].clone();
        async move {
            raft.client_write(Command(command)).await.expect("nothing disturbs the leader");
        }
        .boxed()
    }
}

impl Drop for OpenRaft {
    fn drop(&mut self) {
        for raft in self.rafts() {
            self.runtime.block_on(raft.shutdown()).expect("it ends");
        }
    }
}

/// The connection to the other peers. It encodes requests and replies.
struct Peers(Arc<OnceLock<Vec<Raft>>>);

struct Peer(Peers, usize);

fn sent<T: Serialize + DeserializeOwned>(message: &T) -> T {
    let bytes = bincode::serialize(message).expect("it can be encoded");
    bincode::deserialize(&bytes).expect("it was encoded")
}

impl RaftNetworkFactory<Types> for Peers {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _: &BasicNode) -> Peer {
        Peer(Peers(self.0.clone()), target as usize)
    }
}

impl Peer {
    fn raft(&self) -> &Raft {
        &self.0.0.get().expect("all servers are set before the first call")[self.1]
    }
}

type Answer<T, E = openraft::error::Infallible> = Result<T, RPCError<u64, BasicNode, RaftError<u64, E>>>;

/// Peers are stopped one after another, and call each other until then.
fn stopped(error: RaftError<u64>) -> RPCError<u64, BasicNode, RaftError<u64>> {
    RPCError::Unreachable(Unreachable::new(&error))
}

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Answer<AppendEntriesResponse<u64>> {
        let answer = self.raft().append_entries(sent(&request)).await;
        answer.map(|answer| sent(&answer)).map_err(stopped)
    }

    async fn install_snapshot(
        &mut self,
        _: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Answer<InstallSnapshotResponse<u64>, InstallSnapshotError> {
        panic!("a follower is behind the last snapshot");
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Answer<VoteResponse<u64>> {
        self.raft().vote(sent(&request)).await.map(|answer| sent(&answer)).map_err(stopped)
    }
}

#[derive(Clone, Default)]
struct Log(Arc<Mutex<Kept>>);

#[derive(Default)]
struct Kept {
    vote: Option<Vote<u64>>,
    purged: Option<LogId<u64>>,
    entries: BTreeMap<u64, Entry<Types>>,
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> Stored<Vec<Entry<Types>>> {
        Ok(self.0.lock().unwrap().entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> Stored<LogState<Types>> {
        let log = self.0.lock().unwrap();
        let last = log.entries.last_key_value().map(|(_, entry)| entry.log_id);
        Ok(LogState { last_purged_log_id: log.purged, last_log_id: last.or(log.purged) })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Stored<()> {
        self.0.lock().unwrap().vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> Stored<Option<Vote<u64>>> {
        Ok(self.0.lock().unwrap().vote)
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> Stored<()>
    where
        I: IntoIterator<Item = Entry<Types>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        self.0.lock().unwrap().entries.extend(entries.into_iter().map(|entry| (entry.log_id.index, entry)));
        callback.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> Stored<()> {
        self.0.lock().unwrap().entries.split_off(&from.index);
        Ok(())
    }

    async fn purge(&mut self, to: LogId<u64>) -> Stored<()> {
        let mut log = self.0.lock().unwrap();
        log.purged = Some(to);
        log.entries = log.entries.split_off(&(to.index + 1));
        Ok(())
    }
}

/// Only stores the position of the last applied entry and the members.
#[derive(Clone, Default)]
struct Machine {
    applied: Option<LogId<u64>>,
    members: StoredMembership<u64, BasicNode>,
}

impl Machine {
    fn snapshot(&self) -> Snapshot<Types> {
        let (last_log_id, last_membership) = (self.applied, self.members.clone());
        let snapshot_id = format!("{last_log_id:?}");
        let meta = SnapshotMeta { last_log_id, last_membership, snapshot_id };
        Snapshot { meta, snapshot: Box::default() }
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    async fn build_snapshot(&mut self) -> Stored<Snapshot<Types>> {
        Ok(self.snapshot())
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotBuilder = Machine;

    async fn applied_state(&mut self) -> Stored<(Option<LogId<u64>>, StoredMembership<u64, BasicNode>)> {
        Ok((self.applied, self.members.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Stored<Vec<()>>
    where
        I: IntoIterator<Item = Entry<Types>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let answers = entries.into_iter().map(|entry| {
            self.applied = Some(entry.log_id);
            if let EntryPayload::Membership(members) = entry.payload {
                self.members = StoredMembership::new(Some(entry.log_id), members);
            }
        });
        Ok(answers.collect())
    }

    async fn get_snapshot_builder(&mut self) -> Machine {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Stored<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<u64, BasicNode>,
        _: Box<Cursor<Vec<u8>>>,
    ) -> Stored<()> {
        (self.applied, self.members) = (meta.last_log_id, meta.last_membership.clone());
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Stored<Option<Snapshot<Types>>> {
        Ok(None)
    }
}
