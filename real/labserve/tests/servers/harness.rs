//! Starts the program, and talks to it.

use std::io::{BufRead as _, BufReader, Read, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tempfile::TempDir;

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_labserve");
/// Much longer than any start, election or answer takes.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);
/// For tests that are not about timeouts, so that a busy machine causes none.
pub(crate) const PATIENT: &str = "--timeout=100";

/// Waits until `found` returns something.
pub(crate) fn until<T>(what: &str, mut found: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(found) = found() {
            return found;
        }
        assert!(start.elapsed() < PATIENCE, "not within {PATIENCE:?}: {what}");
        thread::sleep(Duration::from_millis(20));
    }
}

/// The first of three free ports, below those that the program and the system choose.
pub(crate) fn free_ports() -> u16 {
    free_ports_for(3)
}

/// The first of `count` free ports. Ports are handed out in blocks of three.
pub(crate) fn free_ports_for(count: u16) -> u16 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let next = || {
        let block = NEXT.fetch_add(count.div_ceil(3).into(), Ordering::Relaxed);
        10_000 + ((std::process::id() % 2990 * 97 + block) % 2990 * 3) as u16
    };
    let is_free =
        |first: &u16| (*first..first + count).all(|port| TcpStream::connect(("127.0.0.1", port)).is_err());
    std::iter::repeat_with(next).find(is_free).unwrap()
}

/// A listener that takes the first of three ports.
pub(crate) fn taken_port() -> (u16, TcpListener) {
    let port = free_ports();
    (port, TcpListener::bind(("127.0.0.1", port)).unwrap())
}

/// A process that is killed when this is dropped.
pub(crate) struct Process {
    pub(crate) child: Child,
    output: Arc<Mutex<String>>,
    readers: Vec<JoinHandle<()>>,
}

impl Process {
    pub(crate) fn start(command: &mut Command) -> Process {
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let output = Arc::new(Mutex::new(String::new()));
        let pipes: [Box<dyn Read + Send>; 2] =
            [Box::new(child.stdout.take().unwrap()), Box::new(child.stderr.take().unwrap())];
        let readers = pipes.map(|pipe| {
            let output = Arc::clone(&output);
            thread::spawn(move || {
                BufReader::new(pipe).lines().for_each(|line| *output.lock() += &(line.unwrap() + "\n"))
            })
        });
        Process { child, output, readers: readers.into() }
    }

    pub(crate) fn output(&self) -> String {
        self.output.lock().clone()
    }

    /// Waits until the process has printed `text`, and returns all that it has printed.
    pub(crate) fn prints(&mut self, text: &str) -> String {
        until(text, || {
            let has_ended = self.readers.iter().all(JoinHandle::is_finished);
            let output = self.output();
            assert!(output.contains(text) || !has_ended, "it has ended without `{text}`:\n{output}");
            output.contains(text).then_some(output)
        })
    }

    /// Waits until the process ends by itself, and returns its exit code and output.
    pub(crate) fn ends(&mut self) -> (Option<i32>, String) {
        let status = until("the process ends", || self.child.try_wait().unwrap());
        self.readers.drain(..).for_each(|reader| reader.join().unwrap());
        (status.code(), self.output())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let ended = self.child.try_wait().unwrap();
        self.child.kill().unwrap();
        self.child.wait().unwrap();
        if thread::panicking() {
            let state = ended.map_or("still running".to_owned(), |status| status.to_string());
            eprintln!("process {} ({state}) has printed:\n{}", self.child.id(), self.output());
        }
    }
}

/// Servers that a test starts, kills and cuts off one by one.
pub(crate) struct Cluster {
    pub(crate) directory: TempDir,
    /// The first ports for peers and for clients.
    pub(crate) ports: [u16; 2],
    pub(crate) options: Vec<&'static str>,
    /// A shell command that runs before each server, such as `ulimit`.
    pub(crate) before: Option<&'static str>,
    pub(crate) servers: Vec<Option<Process>>,
}

impl Cluster {
    /// A cluster whose servers do not run yet.
    pub(crate) fn new(servers: usize, options: &[&'static str]) -> Cluster {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("secret"), "s".repeat(32)).unwrap();
        let servers = (0..servers).map(|_| None).collect();
        Cluster {
            directory,
            ports: [free_ports(), free_ports()],
            options: options.into(),
            before: None,
            servers,
        }
    }

    pub(crate) fn started(mut self) -> Cluster {
        self.start_all();
        self
    }

    pub(crate) fn start_all(&mut self) {
        (0..self.servers.len()).for_each(|server| _ = self.start(server));
        self.servers.iter_mut().flatten().for_each(|server| _ = server.prints("ready"));
    }

    pub(crate) fn start(&mut self, server: usize) -> &mut Process {
        self.kill(server);
        let mut command = Command::new(self.before.map_or(PROGRAM, |_| "bash"));
        if let Some(before) = self.before {
            command.args(["-c", &format!("{before} && exec \"$@\""), "-", PROGRAM]);
        }
        let peers: Vec<_> =
            (self.ports[0]..).take(self.servers.len()).map(|port| format!("localhost:{port}")).collect();
        command
            .args(["--supervised", "--secret-file=secret", "--peers", &peers.join(",")])
            .args(&self.options);
        command.args([format!("--me={server}"), format!("--directory=server-{server}")]);
        command.arg(format!("--redis=127.0.0.1:{}", self.port(server))).current_dir(self.directory.path());
        self.servers[server].insert(Process::start(&mut command))
    }

    /// Starts a server with `--replace`.
    pub(crate) fn replace(&mut self, server: usize) -> &mut Process {
        self.options.push("--replace");
        self.start(server);
        self.options.pop();
        self.server(server)
    }

    pub(crate) fn kill(&mut self, server: usize) {
        self.servers[server] = None;
    }

    pub(crate) fn kill_all(&mut self) {
        self.servers.fill_with(|| None);
    }

    pub(crate) fn server(&mut self, server: usize) -> &mut Process {
        self.servers[server].as_mut().unwrap()
    }

    /// Cuts a server off from `others`, which are numbers with spaces between them.
    pub(crate) fn cut(&mut self, server: usize, others: &str) {
        self.order(server, others);
    }

    pub(crate) fn order(&mut self, server: usize, line: &str) {
        writeln!(self.server(server).child.stdin.as_mut().unwrap(), "{line}").unwrap();
    }

    pub(crate) fn port(&self, server: usize) -> u16 {
        self.ports[1] + server as u16
    }

    pub(crate) fn client(&self, server: usize) -> Client {
        Client::connect(self.port(server))
    }

    pub(crate) fn journal(&self, server: usize) -> PathBuf {
        journal(self.directory.path(), server)
    }
}

pub(crate) fn journal(directory: &Path, server: usize) -> PathBuf {
    directory.join(format!("server-{server}/journal"))
}

/// A request as client libraries send it.
pub(crate) fn request(words: &[&str]) -> String {
    let words: Vec<String> = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    format!("*{}\r\n{}", words.len(), words.concat())
}

pub(crate) struct Client(pub(crate) BufReader<TcpStream>);

impl Client {
    pub(crate) fn connect(port: u16) -> Client {
        let stream = until("a server listens", || TcpStream::connect(("127.0.0.1", port)).ok());
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        stream.set_write_timeout(Some(PATIENCE)).unwrap();
        Client(BufReader::new(stream))
    }

    pub(crate) fn send(&mut self, bytes: impl AsRef<[u8]>) -> &mut Client {
        self.0.get_mut().write_all(bytes.as_ref()).unwrap();
        self
    }

    /// The next answer: the text of a bulk string, the first line of anything else, or "closed".
    pub(crate) fn answer(&mut self) -> String {
        let mut line = String::new();
        if self.0.read_line(&mut line).unwrap() == 0 {
            return "closed".to_owned();
        }
        let length = line.strip_prefix('$').and_then(|length| length.trim_end().parse::<usize>().ok());
        let Some(length) = length else { return line.trim_end().to_owned() };
        let mut text = vec![0; length + 2];
        self.0.read_exact(&mut text).unwrap();
        text[..length].escape_ascii().to_string()
    }

    pub(crate) fn ask(&mut self, line: &str) -> String {
        self.send(format!("{line}\r\n")).answer()
    }

    pub(crate) fn call(&mut self, words: &[&str]) -> String {
        self.send(request(words)).answer()
    }

    /// Sends each line, and checks how its answer begins.
    pub(crate) fn expect(&mut self, dialogue: &[(&str, &str)]) {
        for (line, expected) in dialogue {
            let answer = self.ask(line);
            assert!(answer.starts_with(expected), "{line}: `{answer}`, expected `{expected}`");
        }
    }

    /// A number from `INFO`.
    pub(crate) fn info(&mut self, field: &str) -> usize {
        let (info, name) = (self.ask("INFO"), format!("{field}:"));
        info.split("\\r\\n").find_map(|line| line.strip_prefix(&name)).expect(&info).parse().unwrap()
    }
}
