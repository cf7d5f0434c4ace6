//! One server: the student's code with a real disk, real peers and clients of Redis.

use std::fmt::Display;
use std::io::{self, BufRead as _, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use labchannel::Secret;
use labnode::Persister;
use labrpc::{Network, NetworkOptions};

use crate::adapter::Adapter;
use crate::directory;
use crate::disk::identity::Owner;
use crate::disk::renewal::{self, Renewal};
use crate::disk::{Disk, SAFE_REPAIR};
use crate::job::Connector;
use crate::layout::{Layout, REPLICAS, Role};
use crate::limits::Limits;
use crate::options::Args;
use crate::peers::Peers;
use crate::redis::frontend::Frontend;
use crate::redis::info::Status;
use crate::replacement::{self, contract, newcomer};
use crate::sharding::manager::Manager;
use crate::store::Store;
use crate::store::capacity::{snapshot_threshold, stored_bytes};
use crate::threads::{FAILED, Node, fail, spawn};
use crate::wiring::Wiring;

/// Runs the server with the number `me` until the process ends. Returns an error if the server cannot start.
pub(crate) fn run(
    adapter: Adapter,
    me: usize,
    secret: Secret,
    directory: &Path,
    args: &Args,
) -> io::Result<()> {
    let (address, layout) = (args.own_address(me)?, layout_of(adapter, args)?);
    let limits = Limits::of_process(args.peers.len())?;
    let ports = || io::Result::Ok((listen(&address)?, listen(&args.redis)?));
    let replicas = layout.replicas_of(me);
    let owner = Owner {
        lab: adapter.lab,
        me: me - replicas.start,
        servers: replicas.len(),
        // The groups of a store share its secret, but must not use each other's journals.
        cluster: secret.fingerprint() ^ replicas.start as u64,
        adopts: args.adopt,
    };
    if args.replace || renewal::is_unfinished(directory) {
        // Check that the ports are free, but close them during the renewal, so that no caller waits for an answer.
        drop(ports()?);
        renew_disk(adapter, directory, owner, &secret, args)
            .map_err(|error| io::Error::other(format!("cannot replace server {me}: {error}")))?;
    }
    let (for_peers, for_clients) = ports()?;
    let (disk, persister) = open_disk(adapter, directory, owner)?;
    report_errors(directory, stored_bytes(&persister) > 0);
    report_slow_syncs(disk.clone())?;

    let peers = Arc::new(Peers::new(&args.peers, &layout, me, secret, disk, args.supervised));
    let latency = Duration::ZERO..=Duration::ZERO;
    let network = Arc::new(Network::new(NetworkOptions { latency, ..NetworkOptions::default() }));
    let threads = Node::new()?;
    let connector = Connector::new(Arc::clone(&network), threads.clone(), adapter, layout.clone(), me);
    let threshold = snapshot_threshold(&persister, args.max_log);
    let wiring =
        Wiring { me, layout, network, node: Arc::new(threads), peers, persister, connector, threshold };
    wiring.add_proxies()?;
    let started = wiring.start_service();
    let execute = wiring.add_own_server(started.as_ref())?;

    let Wiring { layout, peers, persister, connector, .. } = wiring;
    let raft = started.and_then(|started| started.raft);
    peers.serve(
        for_peers,
        execute,
        replacement::start(raft.clone(), Arc::clone(&peers), connector.clone())?,
    )?;
    let sharding = adapter.sharding.filter(|_| layout.role(me) == Role::Manager);
    let manager = sharding.map(|sharding| Manager::start(sharding, connector.servers(), persister.clone()));
    let store = Store::start(Arc::clone(&peers), persister.clone(), connector, limits)?;
    let status = Status {
        adapter,
        me,
        servers: replicas.len(),
        port: for_clients.local_addr()?.port(),
        started: Instant::now(),
        raft,
        manager: manager.transpose()?,
        persister,
        disk: peers.disk.clone(),
    };
    let frontend = Frontend::new(for_clients, store, status, limits, args.timeout)?;
    if args.supervised {
        follow_supervisor(peers)?;
    }
    frontend.run()
}

fn layout_of(adapter: Adapter, args: &Args) -> io::Result<Layout> {
    let is_sharded = adapter.lab.is_sharded();
    let layout = Layout::new(adapter.lab, if is_sharded { REPLICAS } else { args.peers.len() });
    if is_sharded && !(args.supervised && layout.servers().len() == args.peers.len()) {
        return Err(io::Error::other("a sharded store runs on one machine: leave out --peers"));
    }
    Ok(layout)
}

fn listen(address: &str) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(address)
        .map_err(|error| io::Error::new(error.kind(), format!("cannot listen at {address}: {error}")))?;
    // The standard library queues 128 connections. Of a larger burst, the others would wait for a second.
    #[cfg(unix)]
    rustix::net::listen(&listener, 4096)?;
    Ok(listener)
}

fn unusable(directory: &Path, error: impl Display) -> io::Error {
    io::Error::other(format!("cannot use the directory {}: {error}", directory.display()))
}

/// Gives the directory a journal with a new id, which the other servers grant.
fn renew_disk(
    adapter: Adapter,
    directory: &Path,
    owner: Owner,
    secret: &Secret,
    args: &Args,
) -> io::Result<()> {
    contract::check(adapter, owner.servers)?;
    newcomer::check_vacant(owner.me, secret, args)?;
    if !args.replace {
        labchannel::complain!("note: continuing the replacement that has begun in {}", directory.display());
    }
    directory::create(directory).map_err(|error| unusable(directory, error))?;
    let renewal = Renewal::begin(directory, owner).map_err(|error| unusable(directory, error))?;
    let journals = newcomer::ask_for_id(owner.me, renewal.found, secret, args)?;
    renewal.finish(journals).map_err(|error| unusable(directory, error))
}

fn open_disk(adapter: Adapter, directory: &Path, owner: Owner) -> io::Result<(Disk, Persister)> {
    let place = directory.display().to_string();
    directory::create(directory).map_err(|error| unusable(directory, error))?;
    let failed = move |error: io::Error| match error.kind() {
        io::ErrorKind::NotFound => {
            fail(format_args!("the journal in {place} has been deleted. {SAFE_REPAIR}"))
        }
        _ => fail(format_args!(
            "cannot write to {place}: {error}; this server ends, and has lost nothing that it acknowledged"
        )),
    };
    let (disk, persister) =
        Disk::open(directory, owner, failed).map_err(|error| unusable(directory, error))?;
    if disk.journals().iter().any(|label| label.generation > 0) {
        // After a replacement, a Raft that cannot change its members would count the wrong votes.
        contract::check(adapter, owner.servers).map_err(|why| {
            unusable(directory, format_args!("its cluster has replaced a server, and {why}"))
        })?;
    }
    Ok((disk, persister))
}

/// Ends the whole server if a thread panics, and shows the errors that the student's code logs.
fn report_errors(directory: &Path, has_old_data: bool) {
    let advice = format!(
        "note: this server has started from the data in {}. If another solution wrote it, or you have changed \
         how your state, commands or snapshots are encoded, go back to that code, or start a new cluster with \
         another --directory",
        directory.display()
    );
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        if has_old_data {
            labchannel::complain!("{advice}");
        }
        process::exit(FAILED);
    }));
    static LOG: FirstErrors = FirstErrors(AtomicUsize::new(0));
    if log::set_logger(&LOG).is_ok() {
        log::set_max_level(log::LevelFilter::Error);
    }
}

/// Starts a thread that warns of a slow disk, even if its sync never ends, at most once a minute.
fn report_slow_syncs(disk: Disk) -> io::Result<()> {
    let watch = move || {
        loop {
            std::thread::sleep(Duration::from_secs(1));
            if let Some(time) = disk.slow_sync() {
                labchannel::complain!("warning: slow disk: a sync has taken {} ms", time.as_millis());
                std::thread::sleep(Duration::from_secs(60));
            }
        }
    };
    spawn("slow disk", watch).map(drop)
}

/// Prints only the first errors, because one cause may log an error for each command.
struct FirstErrors(AtomicUsize);

impl log::Log for FirstErrors {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        self.0.load(Ordering::Relaxed) < 5
    }

    fn log(&self, record: &log::Record<'_>) {
        if self.enabled(record.metadata()) {
            self.0.fetch_add(1, Ordering::Relaxed);
            labchannel::complain!("note: {} logs: {}", record.target(), record.args());
        }
    }

    fn flush(&self) {}
}

/// The line by which a server tells its supervisor that it has its ports.
pub(crate) const READY: &str = "labserve is ready";

/// Starts to execute the supervisor's orders. Each order is a line with the servers to be cut off from this
/// one, or `delay` and the milliseconds to add to each sync. The input ends when the supervisor ends.
fn follow_supervisor(peers: Arc<Peers>) -> io::Result<()> {
    // Ends this server with its supervisor. A paused server could not read the end of its input.
    #[cfg(target_os = "linux")]
    rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
    spawn("orders", move || {
        for line in io::stdin().lock().lines().map_while(Result::ok) {
            if let Some(ms) = line.strip_prefix("delay ").and_then(|ms| ms.parse().ok()) {
                peers.disk.delay_syncs(Duration::from_millis(ms));
                continue;
            }
            peers.cut(|server| line.split_whitespace().any(|named| named == server.to_string()));
        }
        process::exit(0);
    })?;
    writeln!(io::stderr(), "{READY}")
}
