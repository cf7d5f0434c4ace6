//! The channel between a program and a suite.
//!
//! The program starts the suite for one test, with the [`VARIABLE`] set and a Unix socket as standard input. It writes
//! a [`Request`], and reads one [`Message`] for each seed and one for the end. Where there are no such sockets,
//! standard input is a file, in which the messages follow the request.
//!
//! Both are encoded with `bincode`, with numbers of fixed size. The request's nonce and the [`VERSION`] come before
//! each message, so that a reader of another version can tell.
//!
//! The suite contains the code under test, so readers treat all input as hostile: every length is bounded.

use std::io::{self, Read, Write as _};
use std::process::{Child, Command, Stdio};

use bincode::Options;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::outcome::PART_MAX;
use crate::{Order, Outcome};

/// Says that standard input has a request. Its value is the program's [`VERSION`]. Suites of all releases know this
/// name, and so can say that the versions differ.
pub const VARIABLE: &str = "LABSIM_JUDGE";
/// The version of the messages and of the records in them.
pub const VERSION: u64 = 3;
/// The error of both ends if their versions differ.
pub const MISMATCH: &str = "this command and the project's tests come from different versions of the labs: install \
                            the command again, or run `cargo lab update`";

/// The maximum size of a request, in bytes: a million seeds, and the order.
const REQUEST_MAX: usize = 9 << 20;
/// The maximum size of a message, in bytes: three parts, and room for the notes.
const MESSAGE_MAX: usize = 3 * PART_MAX + (1 << 20);

/// A random number that ties the answers to one request.
pub type Nonce = [u8; 16];

/// A program's request to try seeds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// Each answer repeats it.
    pub nonce: Nonce,
    /// The seeds, in the order in which their runs start. Without any, the test chooses them and prints its result as
    /// for a user, and sends no message.
    pub seeds: Vec<u64>,
    /// The instructions for each run.
    pub order: Order,
}

/// A test's answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// A run has ended.
    Outcome(Box<Outcome>),
    /// No run can start, because other test runs use all processors.
    Waiting,
    /// No more outcomes follow.
    End {
        /// The number of outcomes.
        outcomes: u64,
        /// The runs that did not end by themselves.
        runaways: Runaways,
    },
}

/// A test's remark on its *runaway* runs: those that failed by a deadlock, by a limit of time or memory, or
/// after they had filled much memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Runaways {
    /// The first seed of the request whose run ran away. The later seeds may have no outcome.
    pub seed: Option<u64>,
    /// All [loops](Order::known_loops) that the test knows now.
    pub loops: Vec<u64>,
}

impl Request {
    /// The bytes to send. Returns an error if a path of the order is not Unicode.
    pub fn encode(&self) -> io::Result<Vec<u8>> {
        bincode::serialize(self).map_err(io::Error::other)
    }

    /// Blocks until the request is complete. Returns an error if it is cut short or too long.
    pub fn read(from: &mut dyn Read) -> io::Result<Request> {
        take(from, REQUEST_MAX)
    }
}

/// Starts a suite that follows `order`, and otherwise runs as for a user.
pub fn spawn_with(suite: &mut Command, order: Order) -> io::Result<Child> {
    let request = Request { order, ..Request::default() }.encode()?;
    let mut child = suite.env(VARIABLE, VERSION.to_string()).stdin(Stdio::piped()).spawn()?;
    // A suite without such a test ends without reading, and its output says so.
    let _ = child.stdin.take().map(|mut input| input.write_all(&request));
    Ok(child)
}

impl Message {
    /// The bytes to send. An outcome is first cut to the size that a reader accepts.
    pub fn encode(mut self, nonce: Nonce) -> Vec<u8> {
        if let Message::Outcome(outcome) = &mut self {
            outcome.cut();
        }
        bincode::serialize(&(nonce, VERSION, self)).expect("numbers and texts can be written to memory")
    }

    /// Blocks until a message is complete. Returns an error if it is cut short, is malformed or too long, or has
    /// another nonce or version.
    pub fn read(from: &mut dyn Read, nonce: Nonce) -> io::Result<Message> {
        let (their_nonce, version): (Nonce, u64) = take(from, size_of::<(Nonce, u64)>())?;
        if their_nonce != nonce {
            return Err(io::Error::other("its answer belongs to another request"));
        }
        if version != VERSION {
            return Err(io::Error::other(MISMATCH));
        }
        let mut message = take(from, MESSAGE_MAX)?;
        if let Message::Outcome(outcome) = &mut message {
            outcome.cut();
        }
        Ok(message)
    }
}

/// Reads a value. Refuses one of more than `max` bytes before it allocates that much.
fn take<T: DeserializeOwned>(from: &mut dyn Read, max: usize) -> io::Result<T> {
    let format = bincode::options().with_fixint_encoding().with_limit(max as u64);
    format.deserialize_from(from).map_err(|error| match *error {
        bincode::ErrorKind::Io(error) => error,
        bincode::ErrorKind::SizeLimit => io::Error::other(format!("it sent more than {max} bytes at once")),
        other => io::Error::other(other),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Notes, RelaxedCheck, Status, Violation, WarningKind};

    const NONCE: Nonce = *b"sixteen bytes...";

    fn bytes(numbers: &[u64]) -> Vec<u8> {
        NONCE.into_iter().chain(numbers.iter().flat_map(|number| number.to_le_bytes())).collect()
    }

    fn failed(notes: Notes) -> Outcome {
        Outcome {
            seed: 9,
            text: "told".into(),
            violation: Some(Violation::new("why")),
            notes,
            ..Outcome::default()
        }
    }

    fn read(bytes: &[u8]) -> Result<Message, String> {
        Message::read(&mut &bytes[..], NONCE).map_err(|error| error.to_string())
    }

    #[test]
    fn a_message_is_read_whole_or_not_at_all() {
        let mut notes = Notes { diagnosis: Some("idle".into()), ..Notes::default() };
        notes.warn(WarningKind::Skipped, "läuft");
        notes.measure("läuft", "ms", 1.5);
        notes.relax(RelaxedCheck::limitation("no stalls".into()));
        let end = Message::End { outcomes: 5, runaways: Runaways { seed: Some(7), loops: vec![31] } };
        for message in [Message::Outcome(failed(notes).into()), Message::Waiting, end] {
            let encoded = message.clone().encode(NONCE);
            assert_eq!(read(&encoded), Ok(message));
            assert!((0..encoded.len()).all(|end| read(&encoded[..end]).is_err()));
        }
        let request = Request { nonce: NONCE, seeds: vec![1, 2], order: Order::default() };
        let encoded = request.encode().unwrap();
        assert_eq!(Request::read(&mut &encoded[..]).unwrap(), request);
        assert!((0..encoded.len()).all(|end| Request::read(&mut &encoded[..end]).is_err()));
    }

    /// In version 2, the number after the nonce was 256 times the version, plus the kind of the message.
    #[test]
    fn both_ends_detect_another_version() {
        assert_eq!(read(&bytes(&[0x200, 9, 3, 0, 0, 0])), Err(MISMATCH.to_owned()));
        let ours = Message::Waiting.encode(NONCE);
        assert_ne!(u64::from_le_bytes(ours[16..24].try_into().unwrap()) >> 8, 2);
    }

    #[test]
    fn forged_messages_are_refused() {
        assert!(read(&bytes(&[VERSION, 9])).unwrap_err().contains("variant index"));
        let mut endless = Message::Outcome(failed(Notes::default()).into()).encode(NONCE);
        let text = endless.windows(4).position(|bytes| bytes == b"told").unwrap();
        endless[text - 8..text].fill(0xff);
        assert!(read(&endless).unwrap_err().contains("bytes at once"));
        assert!(read(&Message::Waiting.encode([0; 16])).unwrap_err().contains("another request"));
        assert!(Request::read(&mut &bytes(&[u64::MAX])[..]).is_err());
    }

    /// A failure with a very long message must not be refused, or it would count as inconclusive.
    #[test]
    fn a_long_outcome_is_cut_by_its_writer_and_by_its_reader() {
        let mut notes = Notes::default();
        for number in 0..100 {
            notes.warn(WarningKind::Suspicious, &format!("{}{}", number / 2, "ä".repeat(1000)));
            notes.measure(&"ä".repeat(1000), "", 1.0);
        }
        notes.warn(WarningKind::Skipped, "the last one");
        let long = Outcome { text: "ä".repeat(PART_MAX), log: Some("A".repeat(PART_MAX)), ..failed(notes) };
        let uncut = bincode::serialize(&(NONCE, VERSION, Message::Outcome(long.clone().into()))).unwrap();
        let longer = Outcome { output: "a".repeat(MESSAGE_MAX), ..long };
        for encoded in [uncut, Message::Outcome(longer.into()).encode(NONCE)] {
            let Ok(Message::Outcome(read)) = read(&encoded) else { panic!("refused") };
            assert_eq!((read.status, read.text.len(), read.log), (Status::Failed, PART_MAX, None));
            let Notes { warnings, measurements, .. } = read.notes;
            assert_eq!((measurements.len(), measurements[0].name.len()), (64, 1000));
            assert_eq!((warnings.len(), warnings[15].kind), (16, WarningKind::Skipped));
        }
    }
}
