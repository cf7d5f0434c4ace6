//! Writes per second: the store of lab 3, as `cargo lab serve` runs it, beside etcd, in one run.
//!
//! Each is a cluster of three processes on this machine that syncs its disk before it answers. The clients are the same
//! tasks: each writes a value of 64 bytes under one of 1,000 keys, waits for the answer, and writes the next. They ask
//! the leader. Rounds take turns, and the table shows medians and how many times as many writes the labs' store does.
//!
//! `make bench WHAT=stores`, or `cargo run --release -- [seconds per round]` here. `etcd` must be in the path, and
//! `target/release/labserve` built.
#![forbid(unsafe_code)]

use std::error::Error;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const SERVERS: usize = 3;
const CLIENTS: [usize; 4] = [1, 16, 64, 256];
const ROUNDS: usize = 5;
const KEYS: usize = 1000;
const VALUE: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
/// etcd's clients share connections, as its own benchmark has it: each is a stream of HTTP/2.
const ETCD_CONNECTIONS: usize = 16;
const START_MAX: Duration = Duration::from_secs(30);

/// Processes that end with this.
struct Cluster(Vec<Child>);

impl Drop for Cluster {
    fn drop(&mut self) {
        for process in &mut self.0 {
            // It may have ended by itself.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

fn start(command: &mut Command) -> Result<Child> {
    Ok(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?)
}

fn start_ours(program: &Path, directory: &Path, port: u16) -> Result<Cluster> {
    let mut command = Command::new(program);
    command.args(["--port", &port.to_string(), "--directory"]).arg(directory.join("ours"));
    Ok(Cluster(vec![start(&mut command)?]))
}

fn start_etcd(directory: &Path, port: u16) -> Result<Cluster> {
    let url = |port: u16| format!("http://127.0.0.1:{port}");
    let servers = || {
        (0..SERVERS as u16).map(|server| (format!("s{server}"), url(port + server), url(port + 10 + server)))
    };
    let all: Vec<_> = servers().map(|(name, _, peers)| format!("{name}={peers}")).collect();
    let processes = servers().map(|(name, clients, peers)| {
        let mut command = Command::new("etcd");
        command.args(["--name", &name, "--data-dir"]).arg(directory.join(&name));
        command.args(["--listen-client-urls", &clients, "--advertise-client-urls", &clients]);
        command.args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers]);
        start(command.args(["--initial-cluster", &all.join(",")]))
    });
    Ok(Cluster(processes.collect::<Result<_>>()?))
}

/// Asks one server after the other, until one says that it leads.
async fn leader<F: Future<Output = Result<bool>>>(port: u16, leads: impl Fn(u16) -> F) -> Result<u16> {
    let start = Instant::now();
    while start.elapsed() < START_MAX {
        for port in port..port + SERVERS as u16 {
            if leads(port).await.unwrap_or(false) {
                return Ok(port);
            }
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Err("no server leads".into())
}

async fn ours_leads(port: u16) -> Result<bool> {
    let client = redis::Client::open(format!("redis://127.0.0.1:{port}"))?;
    let info: String =
        redis::cmd("INFO").query_async(&mut client.get_multiplexed_async_connection().await?).await?;
    Ok(info.contains("leads:1"))
}

async fn etcd_leads(port: u16) -> Result<bool> {
    let mut client = etcd_client::Client::connect([format!("127.0.0.1:{port}")], None).await?;
    let status = client.status().await?;
    Ok(status.header().is_some_and(|header| header.member_id() == status.leader()))
}

enum Client {
    Redis(redis::aio::MultiplexedConnection),
    Etcd(etcd_client::Client),
}

impl Client {
    async fn write(&mut self, key: String) -> Result<()> {
        match self {
            Client::Redis(client) => redis::cmd("SET").arg(key).arg(VALUE).query_async(client).await?,
            Client::Etcd(client) => drop(client.put(key, VALUE, None).await?),
        }
        Ok(())
    }
}

/// Connections of their own, as clients of Redis have them.
async fn redis_clients(port: u16, count: usize) -> Result<Vec<Client>> {
    let server = redis::Client::open(format!("redis://127.0.0.1:{port}"))?;
    let mut clients = Vec::new();
    for _ in 0..count {
        // A busy machine may take longer than the client's usual half second.
        let patient =
            redis::AsyncConnectionConfig::new().set_response_timeout(None).set_connection_timeout(None);
        clients.push(Client::Redis(server.get_multiplexed_async_connection_with_config(&patient).await?));
    }
    Ok(clients)
}

async fn etcd_clients(port: u16, count: usize) -> Result<Vec<Client>> {
    let mut connections = Vec::new();
    for _ in 0..count.min(ETCD_CONNECTIONS) {
        connections.push(etcd_client::Client::connect([format!("127.0.0.1:{port}")], None).await?);
    }
    Ok(connections.iter().cycle().take(count).cloned().map(Client::Etcd).collect())
}

/// Writes per second.
async fn measure(clients: Vec<Client>, round: Duration) -> Result<f64> {
    let start = Instant::now();
    let mut tasks = JoinSet::new();
    for (place, mut client) in clients.into_iter().enumerate() {
        tasks.spawn(async move {
            let mut count = 0;
            while start.elapsed() < round {
                client.write(format!("key:{}", (place * 7919 + count) % KEYS)).await?;
                count += 1;
            }
            Result::Ok(count)
        });
    }
    let mut writes = 0;
    while let Some(done) = tasks.join_next().await {
        writes += done??;
    }
    Ok(writes as f64 / start.elapsed().as_secs_f64())
}

fn median(mut figures: Vec<f64>) -> f64 {
    figures.sort_by(f64::total_cmp);
    figures[figures.len() / 2]
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let round = std::env::args().nth(1).map_or(Ok(5), |seconds| seconds.parse()).map(Duration::from_secs)?;
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    // On the disk that the tree is on, and not in memory.
    let directory = tempfile::tempdir_in(root.join("target"))?;
    let (ours, etcd) = (21_000, 21_100);
    let _ours = start_ours(&root.join("target/release/labserve"), directory.path(), ours)?;
    let _etcd = start_etcd(directory.path(), etcd)?;
    println!("clients   labs' store        etcd   times as many");
    for count in CLIENTS {
        let mut figures = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            let port = leader(ours, ours_leads).await?;
            figures[0].push(measure(redis_clients(port, count).await?, round).await?);
            let port = leader(etcd, etcd_leads).await?;
            figures[1].push(measure(etcd_clients(port, count).await?, round).await?);
        }
        let [ours, etcd] = figures.map(median);
        println!("{count:>7} {ours:>13.0} {etcd:>11.0} {:>15.1}", ours / etcd);
    }
    Ok(())
}
