//! [`Frontend`]: one thread that serves the connections of all clients.
//!
//! It never waits for the student's code, so it can answer when that code does not. The commands of one client
//! are executed one after the other, because other clients must see their effects in order.

use std::collections::{BTreeSet, HashMap};
use std::io::{self, Read as _, Write as _};
use std::net;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Sender, bounded};
use mio::net::TcpListener;
use mio::{Events, Interest, Poll, Token, Waker};
use parking_lot::Mutex;

use super::connection::{Buffers, Connection};
use super::info::{Counts, Status};
use super::reply::Reply;
use super::session::{Action, Session, Settings};
use crate::job::{Job, StoreError};
use crate::layout::MANAGER;
use crate::limits::Limits;
use crate::options::COMMAND_TIMEOUT;
use crate::sharding::manager::Manager;
use crate::sharding::state::Change;
use crate::store::capacity::max_bytes;
use crate::store::{Command, Store};
use crate::threads::spawn;

const LISTENER: Token = Token(0);
const RESULTS: Token = Token(usize::MAX);
/// How often we look for commands and connections whose time is up.
const TICK: Duration = Duration::from_millis(100);
/// The most requests of one client, and the most new connections, that are handled before it is the turn of
/// the others.
const TURN: usize = 256;

/// The result of a client's job.
type Finished = (Token, Arc<Job>, Result<Reply, StoreError>);

/// Carries results from other threads to the frontend.
struct Results {
    finished: Mutex<Vec<Finished>>,
    waker: Waker,
}

impl Results {
    fn push(&self, result: Finished) {
        let mut finished = self.finished.lock();
        finished.push(result);
        if finished.len() == 1 {
            drop(finished);
            // If this fails, the next tick finds the result.
            let _ = self.waker.wake();
        }
    }
}

struct Client {
    connection: Connection,
    /// The command in progress.
    job: Option<Arc<Job>>,
    /// The length of its keys and value.
    job_bytes: usize,
    /// An `APPEND` gets no extra time on a slow disk, because its client might send it again.
    appends: bool,
    /// The answer to overdue commands.
    failure: StoreError,
    /// The connection's share of `Frontend::held_bytes`.
    held_bytes: usize,
}

pub(crate) struct Frontend {
    listener: TcpListener,
    poll: Poll,
    store: Arc<Store>,
    manager: Option<Arc<Manager>>,
    results: Arc<Results>,
    /// Requests for the thread that answers `INFO`.
    infos: Sender<(Token, Arc<Job>, Vec<String>, Counts)>,
    limits: Limits,
    settings: Settings,
    /// How long a command waits for the store, if the operator has chosen that.
    timeout: Option<Duration>,
    clients: HashMap<Token, Client>,
    /// The jobs of clients that are gone. A job gets a moment to finish, so that its clerk can be kept.
    orphans: Vec<Arc<Job>>,
    /// The sockets that have work to do without a new event.
    ready: BTreeSet<Token>,
    held_bytes: usize,
    counts: Counts,
    scratch: Vec<u8>,
}

impl Frontend {
    pub(crate) fn new(
        listener: net::TcpListener,
        store: Arc<Store>,
        status: Status,
        limits: Limits,
        timeout: Option<Duration>,
    ) -> io::Result<Frontend> {
        listener.set_nonblocking(true)?;
        let (mut listener, poll) = (TcpListener::from_std(listener), Poll::new()?);
        poll.registry().register(&mut listener, LISTENER, Interest::READABLE)?;
        let results =
            Arc::new(Results { finished: Mutex::default(), waker: Waker::new(poll.registry(), RESULTS)? });
        // For Redis, 0 means that the store as a whole has no limit.
        let max_store_bytes = if status.adapter.lab.is_sharded() { 0 } else { max_bytes(status.servers) };
        let (settings, manager) =
            (Settings { max_clients: limits.clients, max_store_bytes }, status.manager.clone());
        // `INFO` has its own thread, because it takes Raft's lock, and must work while all clerks wait.
        let ((infos, requests), answers) =
            (bounded::<(_, _, Vec<String>, _)>(limits.clients), Arc::clone(&results));
        spawn("info", move || {
            for (token, job, sections, counts) in requests {
                answers.push((token, job, Ok(Reply::Verbatim(status.info(&sections, settings, counts)))));
            }
        })?;
        Ok(Frontend {
            listener,
            poll,
            store,
            manager,
            results,
            infos,
            limits,
            settings,
            timeout,
            clients: HashMap::new(),
            orphans: Vec::new(),
            ready: BTreeSet::new(),
            held_bytes: 0,
            counts: Counts::default(),
            scratch: vec![0; 64 << 10],
        })
    }

    /// Serves clients until the system cannot report events any more.
    pub(crate) fn run(mut self) -> io::Result<()> {
        let (mut events, mut ticked) = (Events::with_capacity(1024), Instant::now());
        loop {
            match self.poll.poll(&mut events, Some(if self.ready.is_empty() { TICK } else { Duration::ZERO }))
            {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                polled => polled?,
            }
            for event in &events {
                self.clients.entry(event.token()).and_modify(|client| client.connection.notice(event));
                self.ready.insert(event.token());
                if event.is_error() {
                    self.disconnect(event.token());
                }
            }
            let finished = std::mem::take(&mut *self.results.finished.lock());
            finished.into_iter().for_each(|finished| self.finish(finished));
            if ticked.elapsed() >= TICK {
                ticked = Instant::now();
                self.tick();
            }
            for token in std::mem::take(&mut self.ready) {
                if token == LISTENER { self.accept() } else { self.serve(token) }
            }
        }
    }

    fn buffers(&self) -> Buffers {
        if self.held_bytes < self.limits.buffer_bytes / 2 { Buffers::Generous } else { Buffers::Frugal }
    }

    fn accept(&mut self) {
        for _ in 0..TURN {
            // After an error, such as a lack of descriptors, the next tick tries again.
            let Ok((mut stream, _)) = self.listener.accept() else { return };
            if self.clients.len() >= self.limits.clients {
                self.counts.rejected += 1;
                // Unread input would reset the connection. The client may have left, too.
                let _ = stream.read(&mut self.scratch);
                let _ = stream.write_all(b"-ERR max number of clients reached\r\n");
                continue;
            }
            self.counts.accepted += 1;
            let (token, interest) = (Token(self.counts.accepted), Interest::READABLE | Interest::WRITABLE);
            if stream
                .set_nodelay(true)
                .and(self.poll.registry().register(&mut stream, token, interest))
                .is_ok()
            {
                let connection = Connection::new(stream, Session::new(token.0, self.settings));
                self.clients.insert(
                    token,
                    Client {
                        connection,
                        job: None,
                        job_bytes: 0,
                        appends: false,
                        failure: StoreError::Late,
                        held_bytes: 0,
                    },
                );
            }
        }
        self.ready.insert(LISTENER);
    }

    /// Gives a client its turn: reads, starts its next command, and writes.
    fn serve(&mut self, token: Token) {
        let buffers = self.buffers();
        let Some(mut client) = self.clients.remove(&token) else { return };
        let is_connected = self.take_turn(token, &mut client, buffers).is_ok();
        let Client { connection, job, job_bytes, held_bytes, .. } = &mut client;
        let held_now = connection.held_bytes() + if job.is_some() { *job_bytes } else { 0 };
        self.held_bytes = self.held_bytes - std::mem::replace(held_bytes, held_now) + held_now;
        if connection.can_read(buffers) || job.is_none() && connection.can_parse(buffers) {
            self.ready.insert(token);
        }
        if connection.has_left() {
            job.iter().for_each(|job| job.client_has_left());
        }
        let is_over = !is_connected || job.is_none() && connection.is_over();
        self.clients.insert(token, client);
        if is_over {
            self.disconnect(token);
        }
        self.evict();
    }

    fn take_turn(&mut self, token: Token, client: &mut Client, buffers: Buffers) -> io::Result<()> {
        // The answer goes first, because an error shows that the client is gone, and its commands with it.
        client.connection.write()?;
        if client.connection.can_read(buffers) {
            client.connection.read(&mut self.scratch)?;
        }
        for _ in 0..TURN {
            if client.job.is_some() || !client.connection.can_parse(buffers) {
                break;
            }
            if let Some((action, is_overdue)) = client.connection.parse() {
                self.act(token, client, action, is_overdue);
            }
        }
        client.connection.write()
    }

    fn act(&mut self, token: Token, client: &mut Client, action: Action, is_overdue: bool) {
        self.counts.commands += 1;
        match action {
            Action::Reply(reply) => client.connection.reply(&reply),
            Action::Close(reply) => {
                reply.iter().for_each(|reply| client.connection.reply(reply));
                client.connection.close();
            }
            // Each command of a pipeline would wait as long again, and could overtake the one that failed.
            Action::Execute(_) if is_overdue => client.connection.reply(&client.failure.into()),
            Action::Execute(command) => {
                let (job, results) = (Job::new(), Arc::clone(&self.results));
                if client.connection.has_left() {
                    job.client_has_left();
                }
                (client.job, client.job_bytes) = (Some(Arc::clone(&job)), command.bytes());
                client.appends = matches!(command, Command::Append(..));
                self.store.submit(command, Arc::clone(&job), move |result| {
                    results.push((token, job, result.map(Reply::from)));
                });
            }
            Action::Change(change) => client.connection.reply(&self.begin(change)),
            Action::Info(mut sections) => {
                sections.retain(|section| section.len() < 32);
                let counts = Counts { connected: self.clients.len() + 1, ..self.counts };
                // If the queue is full, the request gets no answer until its time is up.
                let _ =
                    self.infos.try_send((token, Arc::clone(client.job.insert(Job::new())), sections, counts));
            }
        }
    }

    fn begin(&self, change: Change) -> Reply {
        match self.manager.as_ref().map(|manager| manager.begin(change)) {
            Some(Ok(())) => Reply::Simple("Change started"),
            Some(Err(refusal)) => Reply::error(refusal.to_string()),
            None => Reply::error(format!(
                "ERR only server {MANAGER} of a sharded store, on its first port, takes GROUP"
            )),
        }
    }

    fn finish(&mut self, (token, job, result): Finished) {
        let Some(client) = self.clients.get_mut(&token) else {
            return self.orphans.retain(|orphan| !Arc::ptr_eq(orphan, &job));
        };
        // The job may have been abandoned and answered.
        if client.job.take_if(|current| Arc::ptr_eq(current, &job)).is_none() {
            return;
        }
        if let Err(failure @ (StoreError::NoMajority | StoreError::Late | StoreError::Unknown)) = result {
            client.failure = if failure == StoreError::Unknown { StoreError::Late } else { failure };
            client.connection.mark_overdue();
        }
        client.connection.reply(&result.unwrap_or_else(Reply::from));
        self.serve(token);
    }

    /// Ends the jobs and connections whose time is up.
    fn tick(&mut self) {
        let (timeout, buffers) = (self.timeout.unwrap_or(COMMAND_TIMEOUT), self.buffers());
        let disk_time = if self.timeout.is_none() { self.store.disk_time() } else { Duration::ZERO };
        let is_late = |job: &Job, has_left, appends| {
            let limit = if appends { timeout } else { timeout + disk_time };
            job.progress().elapsed() > if has_left { timeout / 3 } else { limit }
        };
        self.orphans.retain(|job| {
            let is_late = is_late(job, true, false);
            if is_late {
                self.store.abandon(job);
            }
            !is_late
        });

        let (mut late, mut over) = (Vec::new(), Vec::new());
        self.ready.insert(LISTENER);
        for (token, Client { connection, job, appends, .. }) in &self.clients {
            match job {
                Some(job) if is_late(job, connection.has_left(), *appends) => {
                    late.push((*token, Arc::clone(job)))
                }
                None if connection.is_over() || connection.is_deadlocked(buffers) => over.push(*token),
                // Other clients may have freed memory.
                _ if connection.can_read(buffers) || connection.can_parse(buffers) => {
                    _ = self.ready.insert(*token)
                }
                _ => {}
            }
        }
        over.into_iter().for_each(|token| self.disconnect(token));
        for (token, job) in late {
            let failure = self.store.abandon(&job);
            self.finish((token, job, Err(failure)));
        }
    }

    /// Disconnects the clients that hold the most memory while all together hold too much, as Redis does at
    /// `maxmemory-clients`.
    fn evict(&mut self) {
        while self.held_bytes > self.limits.buffer_bytes {
            let largest = self.clients.iter().max_by_key(|(_, client)| client.held_bytes);
            let Some((&token, _)) = largest else { return };
            self.counts.evicted += 1;
            self.disconnect(token);
        }
    }

    fn disconnect(&mut self, token: Token) {
        if let Some(client) = self.clients.remove(&token) {
            self.held_bytes -= client.held_bytes;
            let started = client.job.filter(|job| !self.store.withdraw(job));
            self.orphans.extend(started.inspect(|job| job.client_has_left()));
        }
    }
}
