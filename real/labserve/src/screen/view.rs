//! [`View`]: the status of the servers, and its text.

use std::collections::BTreeMap;
use std::time::Instant;

use super::shards;
use crate::cluster::{Cluster, Info};
use crate::layout::{Lab, Role};
use crate::sharding::state::ShardState;

/// The most events on the screen.
const EVENTS: usize = 8;
const KEYS: &str =
    "  0 1 2  choose a server   k  kill it   r  restart it   c  cut it off   h  heal the network   q  end";
const KEY_TO_REPLACE: &str = "                           n  replace it by a new server with an empty disk";
const KEYS_WITH_SHARDS: [&str; 2] = [
    "  ↑ ↓  choose a server   k  kill it   r  restart it   c  cut it off   h  heal",
    "  j  its group joins   l  its group leaves   s  slow motion   q  end",
];

/// A column with a number from `INFO raft`.
struct Column {
    title: &'static str,
    field: &'static str,
    width: usize,
    show: fn(u64) -> String,
    /// A sharded store has fewer columns, so that the names of the groups fit into 80 characters.
    with_shards: bool,
}

const COLUMNS: [Column; 5] = [
    Column { title: "term", field: "term", width: 4, show: plain, with_shards: true },
    Column { title: "commit", field: "commit_index", width: 8, show: plain, with_shards: true },
    Column { title: "applied", field: "last_applied", width: 8, show: plain, with_shards: false },
    Column { title: "log", field: "log_bytes", width: 8, show: kilobytes, with_shards: true },
    Column { title: "snapshot", field: "snapshot_bytes", width: 9, show: kilobytes, with_shards: false },
];

fn plain(number: u64) -> String {
    number.to_string()
}

fn kilobytes(bytes: u64) -> String {
    format!("{} kB", bytes.div_ceil(1000))
}

/// The cluster at the time of the last status request.
pub(super) struct View {
    pub(super) cluster: Cluster,
    pub(super) events: Vec<String>,
    /// The server on which the keys act.
    pub(super) chosen: usize,
    /// Whether the user has slowed all disks.
    pub(super) is_slow: bool,
    /// The manager's last answer. It stays on the screen while the manager is dead.
    pub(super) shards: ShardState,
    infos: Vec<Option<Info>>,
    /// Operations per second.
    rates: Vec<u64>,
    looked: Instant,
    /// The term and the number of the latest leader in each Raft cluster, by the cluster's first server.
    leaders: BTreeMap<usize, (u64, usize)>,
}

impl View {
    pub(super) fn new(cluster: Cluster, events: Vec<String>) -> View {
        let servers = cluster.servers().len();
        View {
            cluster,
            events,
            chosen: 0,
            is_slow: false,
            shards: ShardState::default(),
            infos: vec![None; servers],
            rates: vec![0; servers],
            looked: Instant::now(),
            leaders: BTreeMap::new(),
        }
    }

    pub(super) fn choose(&mut self, server: usize) {
        if self.cluster.servers().contains(&server) {
            self.chosen = server;
        }
    }

    /// A command to try, on a port that one of our servers has.
    pub(super) fn suggestion(&self) -> Option<String> {
        let first = self.cluster.servers().find(|server| self.cluster.is_running(*server));
        let first = first.filter(|first| self.cluster.is_ready(*first))?;
        Some(format!("Try: redis-cli -p {} set x 1", self.cluster.members[first].port))
    }

    /// Requests the status of the servers and records changes.
    pub(super) fn look(&mut self) {
        while let Some((server, why)) = self.cluster.ended() {
            self.events.push(format!("{} has ended: {why}", self.cluster.layout.name(server)));
        }
        let seconds = self.looked.elapsed().as_secs_f64();
        self.looked = Instant::now();
        for server in self.cluster.servers() {
            let name = self.cluster.layout.name(server);
            self.events.extend(self.cluster.notes(server).iter().map(|line| format!("{name}: {line}")));
            let before = self.number(server, "operations");
            self.infos[server] = self.cluster.info(server);
            // Our own requests count as operations too.
            let own = 1 + u64::from(self.cluster.layout.role(server) == Role::Manager);
            let count = self.number(server, "operations").zip(before);
            let count = count.map_or(0, |(now, before)| now.saturating_sub(before + own));
            self.rates[server] = (count as f64 / seconds) as u64;
        }
        self.cluster.servers().for_each(|server| self.look_for_leader(server));
        if let Some(shards) = self.cluster.shards().filter(|shards| !shards.current.shards.is_empty()) {
            self.events.extend(shards::events(&self.shards, &shards));
            self.shards = shards;
        }
    }

    /// Records a new leader among the replicas of `server`.
    fn look_for_leader(&mut self, server: usize) {
        let replicas = self.cluster.layout.replicas_of(server);
        let leaders = replicas.clone().filter(|server| self.number(*server, "leads") == Some(1));
        let leader = leaders.filter_map(|server| Some((self.number(server, "term")?, server))).max();
        let Some((term, leader)) = leader else { return };
        if self.leaders.insert(replicas.start, (term, leader)) != Some((term, leader)) {
            self.events.push(format!("{} leads term {term}", self.cluster.layout.name(leader)));
        }
    }

    fn number(&self, server: usize, name: &str) -> Option<u64> {
        self.infos[server].as_ref()?.get(name).copied()
    }

    /// The whole screen, with as many events as fit into `rows`.
    pub(super) fn text(&self, title: &str, rows: usize) -> String {
        let mut lines = vec![title.to_owned(), self.suggestion().unwrap_or_default(), String::new()];
        let names: String =
            self.columns().map(|column| format!(" {:>1$}", column.title, column.width)).collect();
        lines.push(format!("  server  port   role        {names}  ops/s"));
        for server in self.cluster.servers() {
            lines.push(self.row(server) + &self.remark(server));
        }
        lines.push(String::new());
        match self.cluster.layout.lab {
            Lab::Lab3 => lines.extend([KEYS, KEY_TO_REPLACE].map(String::from)),
            Lab::Kv4 => lines.push(KEYS.to_owned()),
            Lab::Lab4B | Lab::Lab5 => {
                lines.extend(shards::picture(&self.shards));
                lines.push(String::new());
                lines.extend(KEYS_WITH_SHARDS.map(String::from));
            }
        }
        lines.push(String::new());
        if lines.len() >= rows {
            lines.retain(|line| !line.is_empty());
        }
        let shown = EVENTS.min(rows.saturating_sub(lines.len())).min(self.events.len());
        lines.extend(self.events[self.events.len() - shown..].iter().map(|event| format!("  {event}")));
        lines.join("\n")
    }

    fn row(&self, server: usize) -> String {
        let mark = if server == self.chosen { '>' } else { ' ' };
        let port = self.cluster.is_ready(server).then(|| self.cluster.members[server].port.to_string());
        let role = self.role(server).to_owned() + if self.cluster.is_cut(server) { ", cut" } else { "" };
        let cell = |column: &Column| {
            let text = self.number(server, column.field).map_or(String::new(), column.show);
            format!(" {text:>0$}", column.width)
        };
        let cells: String = self.columns().map(cell).collect();
        format!(
            "{mark} {server:<7} {:<6} {role:<12}{cells} {:>6}",
            port.unwrap_or_default(),
            self.rates[server]
        )
    }

    fn columns(&self) -> impl Iterator<Item = &'static Column> {
        let is_sharded = self.cluster.layout.lab.is_sharded();
        COLUMNS.iter().filter(move |column| column.with_shards || !is_sharded)
    }

    /// The text after a server's row.
    fn remark(&self, server: usize) -> String {
        let is_slow = self.number(server, "slow_disk_sync_ms") > Some(0);
        let words = [self.cluster.layout.title(server), if is_slow { "slow disk" } else { "" }.to_owned()];
        words.iter().filter(|word| !word.is_empty()).fold(String::new(), |text, word| text + "  " + word)
    }

    fn role(&self, server: usize) -> &'static str {
        match self.number(server, "leads") {
            _ if !self.cluster.is_running(server) => "dead",
            _ if self.infos[server].is_none() => "silent",
            None => "running",
            // A leader that is cut off does not know yet that there is a new one.
            Some(1) if self.leaders.values().any(|(_, leader)| *leader == server) => "leader",
            Some(1) => "old leader",
            _ if self.number(server, "is_member") == Some(0) => "joining",
            _ => "follower",
        }
    }
}
