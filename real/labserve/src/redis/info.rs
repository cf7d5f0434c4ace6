//! [`Status`]: the answer to `INFO`.

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Instant;

use labnode::Persister;
use raft::Raft;

use super::session::{REDIS_VERSION, Settings};
use crate::adapter::Adapter;
use crate::disk::Disk;
use crate::disk::identity::ids;
use crate::replacement::contract;
use crate::sharding::manager::Manager;
use crate::store::capacity::stored_bytes;

/// The parts of a server that `INFO` describes.
pub(crate) struct Status {
    pub(crate) adapter: Adapter,
    /// The server's number in the store, and the size of its Raft cluster.
    pub(crate) me: usize,
    pub(crate) servers: usize,
    pub(crate) port: u16,
    pub(crate) started: Instant,
    pub(crate) raft: Option<Raft>,
    pub(crate) manager: Option<Arc<Manager>>,
    pub(crate) persister: Persister,
    pub(crate) disk: Disk,
}

/// The connections of clients now, and events since the start.
#[derive(Clone, Copy, Default)]
pub(super) struct Counts {
    pub(super) connected: usize,
    pub(super) accepted: usize,
    pub(super) rejected: usize,
    pub(super) evicted: usize,
    pub(super) commands: usize,
}

/// Defaults for methods that the student's [`Raft`] may not have. If it has them, they take precedence.
#[allow(dead_code, reason = "not needed where the student's code has all of it")]
trait Unknown {
    fn commit_index(&self) -> Option<u64> {
        None
    }

    fn last_applied(&self) -> Option<u64> {
        None
    }
}

impl Unknown for Raft {}

impl Status {
    /// The sections with these names, or all if there are none.
    pub(super) fn info(&self, names: &[String], settings: Settings, counts: Counts) -> String {
        let Counts { connected, accepted, rejected, evicted, commands } = counts;
        let Settings { max_clients, max_store_bytes } = settings;
        let (process, uptime) = (std::process::id(), self.started.elapsed().as_secs());
        let sections = [
            (
                "Server",
                format!(
                    "redis_version:{REDIS_VERSION} redis_mode:standalone server_name:raft-labs process_id:{process} \
                     tcp_port:{} uptime_in_seconds:{uptime}",
                    self.port
                ),
            ),
            ("Clients", format!("connected_clients:{connected} maxclients:{max_clients}")),
            ("Memory", format!("used_memory:{} maxmemory:{max_store_bytes}", stored_bytes(&self.persister))),
            // Some clients wait for this line before they continue.
            ("Persistence", "loading:0".to_owned()),
            (
                "Stats",
                format!(
                    "total_connections_received:{accepted} total_commands_processed:{commands} \
                     rejected_connections:{rejected} evicted_clients:{evicted}"
                ),
            ),
            // Every server takes writes.
            ("Replication", "role:master".to_owned()),
            ("Cluster", "cluster_enabled:0".to_owned()),
            ("Raft", self.of_server(commands)),
        ];
        let is_named = |name: &str| names.iter().any(|asked| asked.eq_ignore_ascii_case(name));
        let is_all = names.is_empty() || ["all", "default", "everything"].into_iter().any(is_named);
        let shards = self.manager.as_ref().map(|manager| ("Shards", manager.state().to_fields()));
        let asked = sections.iter().chain(&shards).filter(|(name, _)| is_all || is_named(name));
        let texts = asked.map(|(name, fields)| format!("# {name}\r\n{}\r\n", fields.replace(' ', "\r\n")));
        texts.collect::<Vec<_>>().join("\r\n")
    }

    fn of_server(&self, operations: usize) -> String {
        let raft = self.raft.as_ref().map(|raft| self.of_raft(raft)).unwrap_or_default();
        let slow_sync_ms = self.disk.slow_sync().unwrap_or_default().as_millis();
        let (log, snapshot) = (self.persister.state_size(), self.persister.snapshot_size());
        format!(
            "server:{}{raft} slow_disk_sync_ms:{slow_sync_ms} log_bytes:{log} snapshot_bytes:{snapshot} \
             operations:{operations}",
            self.me
        )
    }

    #[allow(clippy::useless_conversion, reason = "needed if the student's `Raft` has these methods")]
    fn of_raft(&self, raft: &Raft) -> String {
        let state = raft.state();
        let mut fields = format!(" leads:{} term:{}", u8::from(state.is_leader), state.term);
        let indexes: [(&str, Option<u64>); 2] =
            [("commit_index", raft.commit_index().into()), ("last_applied", raft.last_applied().into())];
        for (name, index) in indexes {
            // Writing to a string cannot fail.
            let _ = index.map(|index| write!(fields, " {name}:{index}"));
        }
        if contract::check(self.adapter, self.servers).is_ok() {
            let (ids, members) = (ids(&self.disk.journals()), contract::members(raft));
            // A member does not count if it has a successor.
            let (id, count) = (ids[self.me], ids.iter().filter(|id| members.contains(id)).count());
            fields += &format!(" id:{id} is_member:{} members:{count}", u8::from(members.contains(&id)));
        }
        fields
    }
}
