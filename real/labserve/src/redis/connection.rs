//! [`Connection`]: the socket of one client, with its unparsed requests and unread answers. Nothing here
//! blocks.

use std::collections::VecDeque;
use std::io::{self, Read as _, Write as _};
use std::net::Shutdown;
use std::time::{Duration, Instant};

use mio::net::TcpStream;

use super::reply::Reply;
use super::request::Parser;
use super::session::{Action, Session};

/// A client that sends all its requests before it reads must be able to finish sending. So we read far ahead
/// of the commands that we execute, and keep answers for it.
const READ_AHEAD_BYTES: usize = 32 << 20;
const UNREAD_BYTES: usize = 16 << 20;
/// The smaller limit for both input and output, while all clients together hold much memory.
const FRUGAL_BYTES: usize = 16 << 10;
/// A client that can neither send nor has read anything for this time is disconnected.
const DEADLOCK_TIME: Duration = Duration::from_secs(10);
/// How long we discard the input of a client after its last answer. Closing a socket with unread input resets
/// the connection, and the client could lose the answer.
const LINGER_TIME: Duration = Duration::from_secs(1);

/// How much memory a connection may use.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Buffers {
    Generous,
    Frugal,
}

pub(super) struct Connection {
    stream: TcpStream,
    session: Session,
    parser: Parser,
    input: VecDeque<u8>,
    output: VecDeque<u8>,
    /// The socket may have input. The system reports that only once.
    is_readable: bool,
    /// The system has reported the end of the input, which may follow unread bytes.
    is_ending: bool,
    /// All input has been read. The client may still wait for answers, as `nc` does.
    has_ended: bool,
    /// No more requests are accepted.
    is_closing: bool,
    /// The last time that the client sent or received bytes, before it was closing.
    active: Instant,
    /// The number of bytes at the start of `input` that arrived before a command failed for lack of time.
    overdue_bytes: usize,
}

impl Connection {
    pub(super) fn new(stream: TcpStream, session: Session) -> Connection {
        Connection {
            stream,
            session,
            parser: Parser::default(),
            input: VecDeque::new(),
            output: VecDeque::new(),
            is_readable: true,
            is_ending: false,
            has_ended: false,
            is_closing: false,
            active: Instant::now(),
            overdue_bytes: 0,
        }
    }

    pub(super) fn notice(&mut self, event: &mio::event::Event) {
        self.is_ending |= event.is_read_closed() || event.is_error();
        self.is_readable |= event.is_readable() || self.is_ending;
    }

    /// Whether the client has closed at least its side of the connection.
    pub(super) fn has_left(&self) -> bool {
        self.is_ending || self.has_ended
    }

    /// The memory of the buffers, in bytes.
    pub(super) fn held_bytes(&self) -> usize {
        self.input.capacity() + self.output.capacity() + self.parser.held_bytes()
    }

    pub(super) fn can_read(&self, buffers: Buffers) -> bool {
        let max = if buffers == Buffers::Generous { READ_AHEAD_BYTES } else { FRUGAL_BYTES };
        self.is_readable && !self.has_ended && self.input.len() < max
    }

    /// Reads once, so that one client cannot keep the others waiting.
    pub(super) fn read(&mut self, scratch: &mut [u8]) -> io::Result<()> {
        match self.stream.read(scratch) {
            Ok(0) => self.has_ended = true,
            Ok(length) => {
                // On Linux, a short read shows that the socket is empty, which saves a system call.
                self.is_readable = length == scratch.len() || self.is_ending || !cfg!(target_os = "linux");
                if !self.is_closing {
                    self.input.extend(&scratch[..length]);
                    self.active = Instant::now();
                }
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.is_readable = false,
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Whether there is input to parse, and room for an answer.
    pub(super) fn can_parse(&self, buffers: Buffers) -> bool {
        let max = if buffers == Buffers::Generous { UNREAD_BYTES } else { FRUGAL_BYTES };
        !self.input.is_empty() && self.output.len() < max
    }

    /// Parses a part of the input. Returns the action for a request that ends there, and whether the request
    /// is overdue.
    pub(super) fn parse(&mut self) -> Option<(Action, bool)> {
        let mut rest = self.input.as_slices().0;
        let (length, parsed) = (rest.len(), self.parser.parse(&mut rest));
        let used = length - rest.len();
        let is_overdue = used <= self.overdue_bytes;
        self.overdue_bytes = self.overdue_bytes.saturating_sub(used);
        consume(&mut self.input, used);
        let action = match parsed.transpose()? {
            Ok(request) => self.session.handle(request),
            Err(error) => Action::Close(Some(Reply::error(format!("ERR Protocol error: {error}")))),
        };
        Some((action, is_overdue))
    }

    /// Marks the requests that have arrived so far as overdue.
    pub(super) fn mark_overdue(&mut self) {
        self.overdue_bytes = self.input.len();
    }

    pub(super) fn reply(&mut self, reply: &Reply) {
        if let Reply::Bulk(bytes) = reply {
            // Otherwise the last two bytes would double the buffer.
            self.output.reserve(bytes.len() + 32);
        }
        reply.write(self.session.protocol, &mut self.output).expect("a queue in memory takes all bytes");
    }

    /// Ignores all further requests.
    pub(super) fn close(&mut self) {
        (self.is_closing, self.input, self.parser) = (true, VecDeque::new(), Parser::default());
    }

    /// Sends as many answers as the socket takes.
    pub(super) fn write(&mut self) -> io::Result<()> {
        while !self.output.is_empty() {
            match self.stream.write(self.output.as_slices().0) {
                Ok(length) => consume(&mut self.output, length),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            }
            self.active = Instant::now();
        }
        if self.is_closing { self.stream.shutdown(Shutdown::Write) } else { Ok(()) }
    }

    /// Whether a connection without a command in progress has nothing more to do.
    pub(super) fn is_over(&self) -> bool {
        let is_silent = self.has_ended || self.is_closing && self.active.elapsed() > LINGER_TIME;
        is_silent && self.input.is_empty() && self.output.is_empty()
    }

    /// Whether the client waits to send, while we wait for it to read.
    pub(super) fn is_deadlocked(&self, buffers: Buffers) -> bool {
        let is_blocked = self.is_readable && !self.has_ended && !self.can_read(buffers);
        is_blocked && !self.output.is_empty() && self.active.elapsed() > DEADLOCK_TIME
    }
}

/// Removes bytes from the start of a buffer, and frees the memory of a large one that is mostly empty.
fn consume(buffer: &mut VecDeque<u8>, bytes: usize) {
    buffer.drain(..bytes);
    if buffer.capacity() > 1024 && buffer.len() < buffer.capacity() / 4 {
        buffer.shrink_to_fit();
    }
}
