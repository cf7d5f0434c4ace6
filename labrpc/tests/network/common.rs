//! A service whose behaviour depends on its arguments, a network to run it on, and nodes that count their
//! threads.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use labrpc::{Client, Network, NetworkOptions, Result, RpcError, RpcFuture, Server, Spawn, Threads};
use parking_lot::{Condvar, Mutex};
use serde::{Deserialize, Serialize};

/// A time limit that separates fast calls from slow ones: a call that should not wait takes much less,
/// one that should takes much more.
pub(crate) const SOON: Duration = Duration::from_millis(1500);

/// More than the two seconds after which an idle thread ends.
const IDLE: Duration = Duration::from_secs(3);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Text(pub(crate) String);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Number(pub(crate) u64);

labrpc::service! {
    /// The service that the tests call.
    pub(crate) service "test" {
        trait TestService; client TestClient;
        /// Returns a text of this length.
        rpc letters(Number) -> Text;
        /// Returns the text reversed.
        rpc reverse(Text) -> Text;
        /// Returns the number plus one, from an `async` handler.
        async rpc next(Number) -> Number;
        /// Returns the number once the gate with this number is open.
        rpc gate(Number) -> Number;
        /// Like `gate`, without blocking a thread.
        async rpc async_gate(Number) -> Number;
        /// Sends no answer.
        rpc refuse(Number) -> Number;
        /// Panics.
        rpc panic(Number) -> Number;
        /// Panics in an `async` handler.
        async rpc async_panic(Number) -> Number;
    }
}

/// Gates at which handlers wait. Those below `open` are open.
#[derive(Default)]
pub(crate) struct Gates {
    state: Mutex<GateState>,
    changed: Condvar,
}

#[derive(Default)]
struct GateState {
    open: u64,
    waiting: usize,
    wakers: Vec<std::task::Waker>,
}

impl Gates {
    /// Opens all gates below `number`.
    pub(crate) fn open(&self, number: u64) {
        let mut state = self.state.lock();
        state.open = number;
        let wakers = std::mem::take(&mut state.wakers);
        self.changed.notify_all();
        drop(state);
        wakers.into_iter().for_each(std::task::Waker::wake);
    }

    /// Waits until this number of handlers wait at a gate.
    pub(crate) fn until_waiting(&self, count: usize) {
        let mut state = self.state.lock();
        while state.waiting < count {
            let late = self.changed.wait_for(&mut state, SOON * 10).timed_out();
            assert!(!late, "{} of {count} handlers have come", state.waiting);
        }
    }

    /// Waits until the gate is open.
    pub(crate) fn pass(&self, number: u64) {
        let mut state = self.state.lock();
        state.waiting += 1;
        self.changed.notify_all();
        while state.open <= number {
            self.changed.wait(&mut state);
        }
        state.waiting -= 1;
    }
}

/// The implementation of the service.
#[derive(Clone, Default)]
pub(crate) struct Tester {
    pub(crate) gates: Arc<Gates>,
    /// The number of handlers that have started.
    pub(crate) started: Arc<AtomicUsize>,
}

impl TestService for Tester {
    fn letters(&self, Number(count): Number) -> Result<Text> {
        self.started.fetch_add(1, SeqCst);
        Ok(Text("a".repeat(count as usize)))
    }

    fn reverse(&self, Text(text): Text) -> Result<Text> {
        self.started.fetch_add(1, SeqCst);
        Ok(Text(text.chars().rev().collect()))
    }

    async fn next(&self, Number(number): Number) -> Result<Number> {
        self.started.fetch_add(1, SeqCst);
        Ok(Number(number + 1))
    }

    fn gate(&self, Number(number): Number) -> Result<Number> {
        self.started.fetch_add(1, SeqCst);
        self.gates.pass(number);
        Ok(Number(number))
    }

    async fn async_gate(&self, Number(number): Number) -> Result<Number> {
        self.started.fetch_add(1, SeqCst);
        std::future::poll_fn(|context| {
            let mut state = self.gates.state.lock();
            if state.open > number {
                return std::task::Poll::Ready(());
            }
            state.wakers.push(context.waker().clone());
            std::task::Poll::Pending
        })
        .await;
        Ok(Number(number))
    }

    fn refuse(&self, _: Number) -> Result<Number> {
        Err(RpcError::Stopped)
    }

    fn panic(&self, _: Number) -> Result<Number> {
        panic!("on purpose")
    }

    async fn async_panic(&self, _: Number) -> Result<Number> {
        panic!("on purpose")
    }
}

/// A node that counts its threads.
#[derive(Default)]
pub(crate) struct Node {
    pub(crate) alive: Arc<AtomicUsize>,
    pub(crate) started: AtomicUsize,
}

impl Spawn for Node {
    fn spawn(&self, name: String, f: Box<dyn FnOnce() + Send>) {
        self.started.fetch_add(1, SeqCst);
        self.alive.fetch_add(1, SeqCst);
        let alive = Arc::clone(&self.alive);
        let run = move || {
            f();
            alive.fetch_sub(1, SeqCst);
        };
        Threads.spawn(name, Box::new(run));
    }
}

impl Node {
    pub(crate) fn until_no_threads(&self) {
        until_within(IDLE, || self.alive.load(SeqCst) == 0);
    }
}

/// A network with one server, `server`, and one client, `client`.
pub(crate) struct World {
    pub(crate) network: Network,
    pub(crate) tester: Tester,
    pub(crate) server: Arc<Node>,
    pub(crate) caller: Arc<Node>,
    /// The client, to enable and disable it; initially enabled.
    pub(crate) client: Client,
    pub(crate) calls: TestClient,
}

impl World {
    pub(crate) fn new() -> Self {
        Self::with(NetworkOptions::default())
    }

    pub(crate) fn instant() -> Self {
        Self::with(NetworkOptions { latency: Duration::ZERO..=Duration::ZERO, ..Default::default() })
    }

    pub(crate) fn with(options: NetworkOptions) -> Self {
        let network = Network::new(options);
        let (server, caller) = (Arc::new(Node::default()), Arc::new(Node::default()));
        let client = network.client("client", "server", caller.clone());
        network.enable(&client, true);
        let calls = TestClient::new(client.clone());
        let world = World { network, tester: Tester::default(), server, caller, client, calls };
        world.start_server();
        world
    }

    /// Starts or restarts the server.
    pub(crate) fn start_server(&self) {
        let mut server = Server::new("server", self.server.clone());
        server.add(self.tester.clone().into_service());
        self.network.add_server(server);
    }

    /// Another client of the server; enabled.
    pub(crate) fn client(&self, from: &str) -> TestClient {
        let client = self.network.client(from, "server", self.caller.clone());
        self.network.enable(&client, true);
        TestClient::new(client)
    }

    pub(crate) fn started(&self) -> usize {
        self.tester.started.load(SeqCst)
    }
}

/// Runs the body of a test on a clock that moves only while all threads wait. Outside Linux, time stays real.
pub(crate) fn in_virtual_time(test: impl FnOnce() + Send + 'static) {
    labsim::Test::new(&labsim::name_of(&test)).run(|_| {
        test();
        String::new()
    });
}

pub(crate) fn text(text: &str) -> Text {
    Text(text.to_owned())
}

/// A channel that will receive the result of the call.
pub(crate) fn received<T: Send + 'static>(reply: RpcFuture<T>) -> mpsc::Receiver<Result<T>> {
    let (sender, receiver) = mpsc::channel();
    reply.on_reply(move |reply| sender.send(reply).unwrap());
    receiver
}

/// Runs `f`, and returns its result and duration.
pub(crate) fn timed<T>(f: impl FnOnce() -> T) -> (T, Duration) {
    let start = Instant::now();
    let result = f();
    (result, start.elapsed())
}

/// Waits until `condition` holds.
pub(crate) fn until(condition: impl Fn() -> bool) {
    until_within(SOON * 10, condition);
}

fn until_within(time: Duration, condition: impl Fn() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < time, "it does not come true");
        thread::sleep(Duration::from_millis(1));
    }
}
