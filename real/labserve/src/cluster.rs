//! [`Cluster`]: the servers of a store on this machine, each a process with its own directory. They can be
//! killed, paused, cut off and replaced.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStderr, Command, Stdio};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use parking_lot::Mutex;

use labchannel::Secret;

use crate::adapter::Adapter;
use crate::directory;
use crate::layout::{Layout, MANAGER, REPLICAS};
use crate::ports::{self, Ports};
use crate::redis::client::Client;
use crate::replacement::contract;
use crate::server::READY;
use crate::sharding::state::{Change, ShardState};

/// Maximum number of lines of a server's error output that are kept until they are shown. A backtrace or a student's
/// debug output has many more.
const MAX_LINES: usize = 6;

pub(crate) struct Cluster {
    pub(crate) adapter: Adapter,
    pub(crate) layout: Layout,
    directory: PathBuf,
    /// Further options for each server.
    options: Vec<String>,
    peers: Ports,
    pub(crate) members: Vec<Member>,
}

/// One of the servers.
#[derive(Default)]
pub(crate) struct Member {
    /// The port for clients.
    pub(crate) port: u16,
    process: Option<Child>,
    /// Reads the server's error output until it ends.
    reader: Option<JoinHandle<()>>,
    output: Arc<Mutex<Output>>,
    /// The servers that it is cut off from.
    cut: Vec<usize>,
}

/// A server's error output.
#[derive(Default)]
struct Output {
    /// Whether the server has opened its ports. Before that, another program may answer there.
    is_ready: bool,
    notes: Vec<String>,
    others: Vec<String>,
}

fn read_output(errors: ChildStderr, output: &Mutex<Output>) {
    for line in BufReader::new(errors).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line).trim_end().to_owned();
        let Output { is_ready, notes, others } = &mut *output.lock();
        let lines = if line.starts_with("note: ") || line.starts_with("warning: ") { notes } else { others };
        if line == READY {
            *is_ready = true;
        } else if !line.is_empty() && !line.contains("RUST_BACKTRACE") {
            // A panic matters more than the debug output before it.
            if line.starts_with("thread '") || line.starts_with("error: ") && lines.len() == MAX_LINES {
                lines.clear();
            }
            lines.extend((lines.len() < MAX_LINES).then_some(line));
        }
    }
}

/// The status values of a server. Unknown values are missing.
pub(crate) type Info = BTreeMap<String, u64>;

impl Cluster {
    /// Starts the servers with their data in `directory`. Clients use the ports in `redis`.
    pub(crate) fn start(
        adapter: Adapter,
        directory: &Path,
        redis: &[u16],
        options: Vec<String>,
    ) -> io::Result<Cluster> {
        let secret = directory.join("secret");
        directory::create(directory)
            .and_then(|()| directory::check_store(directory, adapter.lab))
            .and_then(|()| if secret.exists() { Ok(()) } else { Secret::create(&secret) })
            .map_err(|error| {
                io::Error::other(format!("cannot use the directory {}: {error}", directory.display()))
            })?;
        let members = redis.iter().map(|&port| Member { port, ..Member::default() }).collect();
        let (layout, peers) = (Layout::new(adapter.lab, REPLICAS), ports::any(redis.len(), redis)?);
        let mut cluster =
            Cluster { adapter, layout, directory: directory.to_owned(), options, peers, members };
        cluster.servers().try_for_each(|server| cluster.restart(server))?;
        Ok(cluster)
    }

    pub(crate) fn servers(&self) -> Range<usize> {
        self.layout.servers()
    }

    /// Starts a server if it is not running.
    pub(crate) fn restart(&mut self, server: usize) -> io::Result<()> {
        self.launch(server, &[])
    }

    /// Kills a server, and starts a new member without data in its place. Does not wait for the others to admit it.
    /// Returns an error, and changes nothing, if they cannot.
    pub(crate) fn replace(&mut self, server: usize) -> io::Result<()> {
        contract::check(self.adapter, REPLICAS)?;
        let is_member = |other| self.info(other).is_some_and(|info| info.get("is_member") == Some(&1));
        if let Some(other) = self.servers().find(|other| *other != server && !is_member(*other)) {
            return Err(io::Error::other(format!(
                "that needs a majority, so server {other} must run as a member"
            )));
        } else if self.servers().any(|server| self.is_cut(server)) {
            return Err(io::Error::other("heal the network first"));
        }
        self.kill(server);
        self.launch(server, &["--replace"])
    }

    fn launch(&mut self, server: usize, options: &[&str]) -> io::Result<()> {
        let member = &mut self.members[server];
        if member.process.is_some() {
            return Ok(());
        }
        let address = |port: &u16| format!("127.0.0.1:{port}");
        let mut command = Command::new(std::env::current_exe()?);
        command.args([
            "--supervised",
            "--discard",
            "--peers",
            &self.peers.iter().map(address).collect::<Vec<_>>().join(","),
            "--me",
            &server.to_string(),
        ]);
        command.args(["--redis", &address(&member.port)]).args(&self.options).args(options);
        command.arg("--secret-file").arg(self.directory.join("secret"));
        command.arg("--directory").arg(self.directory.join(format!("server-{server}")));
        // Each server has its own process group, because the system sends SIGHUP to a group with a paused
        // process when the parent of its leader ends.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let mut process =
            command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        // The errors go through a pipe and not into a file, so that a full disk is reported too.
        member.output = Arc::default();
        let (errors, output) = (process.stderr.take(), Arc::clone(&member.output));
        member.reader = errors.map(|errors| thread::spawn(move || read_output(errors, &output)));
        member.process = Some(process);
        self.send_partition(server);
        Ok(())
    }

    /// Ends a server at once, as a power cut does.
    pub(crate) fn kill(&mut self, server: usize) {
        if let Some(mut process) = self.members[server].process.take() {
            // The server may have ended by itself.
            let _ = process.kill();
            let _ = process.wait();
        }
    }

    /// If a server has ended by itself, returns its number and the reason.
    pub(crate) fn ended(&mut self) -> Option<(usize, String)> {
        for server in self.servers() {
            let process = self.members[server].process.as_mut();
            if let Some(Ok(Some(status))) = process.map(Child::try_wait) {
                self.members[server].process = None;
                // A reader that has failed has no more lines.
                let _ = self.members[server].reader.take().map(JoinHandle::join);
                let Output { notes, others, .. } = std::mem::take(&mut *self.members[server].output.lock());
                let said = [others, notes].concat().join("\n  ");
                return Some((server, if said.is_empty() { status.to_string() } else { said }));
            }
        }
        None
    }

    /// The notes and warnings of a server since the last call.
    pub(crate) fn notes(&self, server: usize) -> Vec<String> {
        std::mem::take(&mut self.members[server].output.lock().notes)
    }

    /// Whether a server runs and has its port for clients.
    pub(crate) fn is_ready(&self, server: usize) -> bool {
        self.is_running(server) && self.members[server].output.lock().is_ready
    }

    pub(crate) fn is_running(&self, server: usize) -> bool {
        self.members[server].process.is_some()
    }

    pub(crate) fn is_cut(&self, server: usize) -> bool {
        !self.members[server].cut.is_empty()
    }

    /// Pauses or resumes a server.
    #[cfg(unix)]
    pub(crate) fn pause(&self, server: usize, yes: bool) {
        use rustix::process::{Pid, Signal, kill_process};
        let signal = if yes { Signal::STOP } else { Signal::CONT };
        let process = self.members[server].process.as_ref();
        if let Some(pid) = process.and_then(|process| Pid::from_raw(process.id() as i32)) {
            // The server may have ended by itself.
            let _ = kill_process(pid, signal);
        }
    }

    #[cfg(not(unix))]
    pub(crate) fn pause(&self, _: usize, _: bool) {}

    /// Blocks all messages between a server and `others`, in both directions.
    pub(crate) fn cut(&mut self, server: usize, others: &[usize]) {
        self.members[server].cut = others.to_vec();
        self.send_partition(server);
    }

    /// Blocks all messages between a server and all others.
    pub(crate) fn isolate(&mut self, server: usize) {
        self.cut(server, &Vec::from_iter(self.servers().filter(|other| *other != server)));
    }

    pub(crate) fn heal(&mut self) {
        for server in self.servers() {
            self.members[server].cut.clear();
            self.send_partition(server);
        }
    }

    /// Sends a server the list of those it is cut off from.
    fn send_partition(&mut self, server: usize) {
        let others: Vec<_> = self.members[server].cut.iter().map(usize::to_string).collect();
        self.order(server, &others.join(" "));
    }

    /// Makes each sync of a server take longer, until it restarts.
    pub(crate) fn delay_syncs(&mut self, server: usize, ms: u64) {
        self.order(server, &format!("delay {ms}"));
    }

    fn order(&mut self, server: usize, line: &str) {
        if let Some(orders) = self.members[server].process.as_mut().and_then(|process| process.stdin.as_mut())
        {
            // The server may have ended by itself.
            let _ = writeln!(orders, "{line}");
        }
    }

    /// The status of a server, or `None` if it does not answer.
    pub(crate) fn info(&self, server: usize) -> Option<Info> {
        let text = self.ask(server, "INFO raft").ok()?;
        let pairs = text.lines().filter_map(|line| line.split_once(':'));
        Some(pairs.filter_map(|(name, value)| Some((name.to_owned(), value.parse().ok()?))).collect())
    }

    /// Where the shards are, or `None` if the store has none or their manager does not answer.
    pub(crate) fn shards(&self) -> Option<ShardState> {
        let text = self.layout.lab.is_sharded().then(|| self.ask(MANAGER, "INFO shards"))?;
        ShardState::from_fields(&text.ok()?)
    }

    /// Begins a join or a leave. The error says why that is impossible.
    pub(crate) fn change(&self, change: Change) -> Result<(), String> {
        let answer = self.ask(MANAGER, &format!("GROUP {}", change.words(' ')));
        answer.map(drop).map_err(|why| why.to_string().trim_start_matches('-').trim_end().to_owned())
    }

    fn ask(&self, server: usize, request: &str) -> io::Result<String> {
        if !self.is_ready(server) {
            return Err(io::Error::other(format!("{} does not run", self.layout.name(server))));
        }
        Client::connect(self.members[server].port)?.ask(request)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.servers().for_each(|server| self.kill(server));
    }
}
