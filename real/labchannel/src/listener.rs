//! [`Listener`]: the port for peers. One thread greets all callers, so an unauthenticated caller costs only a
//! descriptor and a buffer for one line, for a short time.

use std::collections::BTreeMap;
use std::io::{self, Read as _, Write as _};
use std::net;
use std::time::{Duration, Instant};

use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token};

use crate::greeting::{self, Keys, MAX_LINE_BYTES, Refusal, Transcript};
use crate::secret::Secret;

/// Maximum number of callers on the peers' port that have not proved themselves.
pub const MAX_STRANGERS: usize = 64;
/// The time that a caller has for the whole greeting.
const GREETING_TIME: Duration = Duration::from_secs(2);
/// How often we look for callers whose time is up. Refusals are reported at most this often, too.
const TICK: Duration = Duration::from_millis(500);
const LISTENER: Token = Token(0);

/// Accepts the connections of peers that know the secret.
pub struct Listener {
    listener: TcpListener,
    poll: Poll,
    secret: Secret,
    me: usize,
    servers: usize,
    /// The oldest comes first.
    strangers: BTreeMap<Token, Stranger>,
    accepted: usize,
    /// The last refusal that was reported, and its time.
    reported: Option<(Refusal, Instant)>,
}

/// A caller that has not proved anything yet.
struct Stranger {
    stream: TcpStream,
    since: Instant,
    line: Vec<u8>,
    /// The position that it claims, once it has sent its first line.
    greeted: Option<(usize, Transcript)>,
}

impl Stranger {
    /// The next line, if it has arrived. Reads nothing beyond it, because messages follow the last line.
    fn read_line(&mut self) -> io::Result<Option<Vec<u8>>> {
        while self.line.last() != Some(&b'\n') && self.line.len() < MAX_LINE_BYTES {
            let mut byte = [0];
            match self.stream.read_exact(&mut byte) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(None),
                read => read.map(|()| self.line.extend(byte))?,
            }
        }
        Ok(Some(std::mem::take(&mut self.line)))
    }
}

impl Listener {
    /// Listens as server `me` of `servers`.
    pub fn new(listener: net::TcpListener, secret: Secret, me: usize, servers: usize) -> io::Result<Self> {
        listener.set_nonblocking(true)?;
        let (mut listener, poll) = (TcpListener::from_std(listener), Poll::new()?);
        poll.registry().register(&mut listener, LISTENER, Interest::READABLE)?;
        Ok(Listener {
            listener,
            poll,
            secret,
            me,
            servers,
            strangers: BTreeMap::new(),
            accepted: 0,
            reported: None,
        })
    }

    /// Passes each peer that has proved itself to `serve`, with its position. Never returns.
    pub fn run(mut self, mut serve: impl FnMut(usize, net::TcpStream, Keys)) {
        let (mut events, mut is_drained) = (Events::with_capacity(2 * MAX_STRANGERS), true);
        loop {
            // A signal may interrupt the wait.
            let _ = self.poll.poll(&mut events, Some(if is_drained { TICK } else { Duration::ZERO }));
            for token in events.iter().map(mio::event::Event::token) {
                let Some(mut stranger) = self.strangers.remove(&token) else { continue };
                match self.greet(&mut stranger) {
                    Ok(None) => drop(self.strangers.insert(token, stranger)),
                    Ok(Some((from, keys)))
                        if self.poll.registry().deregister(&mut stranger.stream).is_ok() =>
                    {
                        serve(from, stranger.stream.into(), keys);
                    }
                    _ => {}
                }
            }
            self.strangers.retain(|_, stranger| stranger.since.elapsed() < GREETING_TIME);
            is_drained = self.accept().is_err();
        }
    }

    /// Accepts one caller. If too many are waiting, drops the oldest, because a real peer greets within a moment.
    fn accept(&mut self) -> io::Result<()> {
        let (mut stream, _) = self.listener.accept()?;
        self.accepted += 1;
        if self.poll.registry().register(&mut stream, Token(self.accepted), Interest::READABLE).is_ok() {
            if self.strangers.len() == MAX_STRANGERS {
                self.strangers.pop_first();
            }
            let stranger = Stranger { stream, since: Instant::now(), line: Vec::new(), greeted: None };
            self.strangers.insert(Token(self.accepted), stranger);
        }
        Ok(())
    }

    /// Answers the lines that have arrived. Returns the caller's position once it has proved itself.
    fn greet(&mut self, stranger: &mut Stranger) -> io::Result<Option<(usize, Keys)>> {
        while let Some(line) = stranger.read_line()? {
            if let Some((from, transcript)) = &stranger.greeted {
                let keys = transcript.accept(&self.secret, &line);
                return keys.map(|keys| Some((*from, keys))).map_err(|why| self.refuse(stranger, why));
            }
            let from =
                greeting::caller(&line, self.me, self.servers).map_err(|why| self.refuse(stranger, why))?;
            let (answer, transcript) = greeting::answer(&self.secret, &line, rand::random());
            // A line always fits into the empty buffer of a socket.
            stranger.stream.write_all(answer.as_bytes())?;
            stranger.greeted = Some((from, transcript));
        }
        Ok(None)
    }

    fn refuse(&mut self, stranger: &Stranger, why: Refusal) -> io::Error {
        // Closing a socket with unread bytes resets the connection, and the reason could get lost. The caller
        // may have left, too.
        let _ = (&stranger.stream).read(&mut [0; 4096]);
        let _ = (&stranger.stream).write_all(format!("-ERR {why}\r\n").as_bytes());
        if self.reported.as_ref().is_none_or(|(last, time)| *last != why && time.elapsed() > TICK) {
            crate::complain!("note: a connection was refused: {why}");
            self.reported = Some((why, Instant::now()));
        }
        io::ErrorKind::PermissionDenied.into()
    }
}
