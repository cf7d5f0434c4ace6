//! [`Cluster`]: the servers' own variables at the end of an event log, and their drawing as a table.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};

pub(crate) struct Cluster {
    servers: Vec<Server>,
    /// The command of each entry that a leader has created, by index and term.
    commands: BTreeMap<(u64, u64), String>,
}

/// The fields of the lines `variables` in `harness/failure-report/event-log.md`.
#[derive(Deserialize)]
struct Server {
    role: String,
    current_term: u64,
    voted_for: Option<usize>,
    /// The last index and its term.
    snapshot: (u64, u64),
    /// The last index and the term of each series of entries with one term.
    log: Vec<(u64, u64)>,
    commit_index: u64,
    last_applied: u64,
    next_index: Vec<u64>,
    match_index: Vec<u64>,
}

const CRASHED: &str = "crashed";

impl Cluster {
    pub(crate) fn at_end_of(log: &str) -> Cluster {
        let mut variables: BTreeMap<u64, Map<String, Value>> = BTreeMap::new();
        let mut commands = BTreeMap::new();
        for line in log.lines() {
            let line: Map<String, Value> = serde_json::from_str(line).unwrap();
            let number = |field: &str| line[field].as_u64().unwrap();
            match line.get("kind").and_then(Value::as_str) {
                Some("variables") => variables.entry(number("server")).or_default().extend(line.clone()),
                Some("crash") => {
                    variables.entry(number("server")).or_default().insert("role".into(), CRASHED.into());
                }
                Some("accept") => {
                    let command = line["command"].as_str().unwrap().trim_matches('`');
                    commands.insert((number("index"), number("term")), command.to_owned());
                }
                _ => {}
            }
        }
        let servers = variables.into_values().map(|fields| serde_json::from_value(fields.into()).unwrap());
        Cluster { servers: servers.collect(), commands }
    }

    /// A row for each server, with its role, its term, these further columns, and its log.
    pub(crate) fn table(&self, columns: &[&str]) -> Result<String, String> {
        let columns = [&["server", "role", "term"], columns].concat();
        let ends = self.servers.iter().filter_map(|server| server.log.last());
        let indexes = 1..=ends.map(|(index, _)| *index).max().unwrap_or(0);
        let titles = columns.iter().map(|column| column.to_string());
        let mut rows =
            vec![Vec::from_iter(titles.chain(indexes.clone().map(|index| format!("index {index}"))))];
        for (number, server) in self.servers.iter().enumerate() {
            let cells = columns.iter().map(|column| self.cell(number, column));
            let mut row = cells.collect::<Result<Vec<_>, _>>()?;
            row.extend(indexes.clone().map(|index| self.entry(server, index)));
            rows.push(row);
        }
        Ok(aligned(&rows))
    }

    fn cell(&self, number: usize, column: &str) -> Result<String, String> {
        let server = &self.servers[number];
        // Volatile state is lost in a crash.
        let running = Some(server).filter(|server| server.role != CRASHED);
        let leaders = self.servers.iter().filter(|other| other.role == "leader");
        let latest_leader = leaders.max_by_key(|leader| leader.current_term);
        let its_leader = latest_leader.filter(|leader| !std::ptr::eq(*leader, server));
        let (snapshot_index, snapshot_term) = server.snapshot;
        let text = match column {
            "server" => Some(number.to_string()),
            "role" => Some(server.role.clone()),
            "term" => Some(server.current_term.to_string()),
            "vote" => server.voted_for.map(|candidate| candidate.to_string()),
            "commit" => running.map(|server| server.commit_index.to_string()),
            "applied" => running.map(|server| server.last_applied.to_string()),
            "next" => its_leader.map(|leader| leader.next_index[number].to_string()),
            "match" => its_leader.map(|leader| leader.match_index[number].to_string()),
            "snapshot" => {
                (snapshot_index > 0).then(|| format!("index {snapshot_index}, term {snapshot_term}"))
            }
            _ => return Err(format!("there is no column {column}")),
        };
        Ok(text.unwrap_or("-".to_owned()))
    }

    /// An entry as `[term command]`, or nothing if the server's log does not have this index.
    fn entry(&self, server: &Server, index: u64) -> String {
        let series = server.log.iter().find(|(last, _)| index <= *last).filter(|_| index > server.snapshot.0);
        series.map(|&(_, term)| format!("[{term} {}]", self.commands[&(index, term)])).unwrap_or_default()
    }
}

fn aligned(rows: &[Vec<String>]) -> String {
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or(0);
    let line = |row: &Vec<String>| {
        let cells = row.iter().enumerate().map(|(column, cell)| format!("{cell:0$}", width(column)));
        format!("{}\n", Vec::from_iter(cells).join("  ").trim_end())
    };
    rows.iter().map(line).collect()
}
