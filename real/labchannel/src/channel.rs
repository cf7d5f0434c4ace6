//! A connection between two servers, after their [greeting].
//!
//! Every message is authenticated with a key from the greeting (HMAC-SHA-256), together with its position in
//! the order of messages. So a program without the secret cannot send, change or repeat messages. Messages
//! are not encrypted: the network can read them.

use std::fmt::Display;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpStream, ToSocketAddrs};
use std::time::Duration;

use crate::greeting::{self, Ends, Keys, MAX_LINE_BYTES};
use crate::secret::Secret;

/// Maximum length of a message, in bytes: enough for a snapshot and the messages queued behind it.
pub const MAX_MESSAGE_BYTES: usize = 80 << 20;
/// A side without messages sends an empty one after this time.
pub const IDLE: Duration = Duration::from_millis(500);
/// After this time without any message, the connection counts as lost.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// The outgoing direction of a connection.
pub struct Sender {
    stream: TcpStream,
    key: Secret,
    sent: u64,
    /// The bytes that the socket has not taken yet.
    unsent: Vec<u8>,
}

/// The incoming direction of a connection.
pub struct Receiver {
    stream: BufReader<TcpStream>,
    key: Secret,
    received: u64,
}

/// The error for a peer that we cannot work with.
pub fn refused(why: impl Display) -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, why.to_string())
}

fn prepare(stream: TcpStream) -> io::Result<BufReader<TcpStream>> {
    stream.set_nonblocking(false)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(SILENCE_MAX))?;
    stream.set_write_timeout(Some(SILENCE_MAX))?;
    Ok(BufReader::with_capacity(64 << 10, stream))
}

fn pair(stream: BufReader<TcpStream>, keys: Keys) -> io::Result<(Sender, Receiver)> {
    let sender =
        Sender { stream: stream.get_ref().try_clone()?, key: keys.sends, sent: 0, unsent: Vec::new() };
    Ok((sender, Receiver { stream, key: keys.receives, received: 0 }))
}

/// Both directions of a connection whose caller has proved itself.
pub fn accepted(stream: TcpStream, keys: Keys) -> io::Result<(Sender, Receiver)> {
    pair(prepare(stream)?, keys)
}

/// Connects to a server, at the first of its addresses that works. A refusal takes precedence over other
/// errors, and has the server's reason.
pub fn connect(name: impl ToSocketAddrs, secret: &Secret, ends: Ends) -> io::Result<(Sender, Receiver)> {
    let mut error = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    for address in name.to_socket_addrs()? {
        match connect_to(address, secret, ends) {
            Ok(connected) => return Ok(connected),
            Err(_) if error.kind() == io::ErrorKind::PermissionDenied => {}
            Err(next) => error = next,
        }
    }
    Err(error)
}

fn connect_to(address: SocketAddr, secret: &Secret, ends: Ends) -> io::Result<(Sender, Receiver)> {
    let mut stream = prepare(TcpStream::connect_timeout(&address, SILENCE_MAX / 4)?)?;
    let greeting = greeting::greet(ends, rand::random());
    stream.get_mut().write_all(greeting.as_bytes())?;
    let mut answer = Vec::new();
    if stream.by_ref().take(MAX_LINE_BYTES as u64).read_until(b'\n', &mut answer)? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let (proof, keys) = greeting::confirm(secret, greeting.as_bytes(), &answer).map_err(refused)?;
    stream.get_mut().write_all(proof.as_bytes())?;
    pair(stream, keys)
}

impl Sender {
    /// Blocks until the socket has taken the message. Fails if the other side stops reading.
    pub fn send(&mut self, message: &[u8]) -> io::Result<()> {
        self.add(message);
        self.stream.write_all(&std::mem::take(&mut self.unsent))
    }

    /// Sends without blocking. Returns false if a part, or an error, is left for the next [`send`](Self::send).
    pub fn try_send(&mut self, message: &[u8]) -> bool {
        self.add(message);
        #[cfg(target_os = "linux")]
        {
            use rustix::net::{SendFlags, send};
            let sent = send(&self.stream, &self.unsent, SendFlags::DONTWAIT | SendFlags::NOSIGNAL);
            self.unsent.drain(..sent.unwrap_or(0));
        }
        self.unsent.is_empty()
    }

    fn add(&mut self, message: &[u8]) {
        self.unsent.extend((message.len() as u32).to_le_bytes());
        self.unsent.extend(self.key.prove(&[&self.sent.to_le_bytes(), message]));
        self.unsent.extend(message);
        self.sent += 1;
    }
}

impl Receiver {
    /// Blocks until a message arrives. Fails if the other side is silent for too long.
    pub fn receive(&mut self) -> io::Result<Vec<u8>> {
        let (mut length, mut proof) = ([0; 4], [0; 32]);
        self.stream.read_exact(&mut length)?;
        self.stream.read_exact(&mut proof)?;
        let length = u32::from_le_bytes(length) as usize;
        if length > MAX_MESSAGE_BYTES {
            return Err(refused("a message is too long"));
        }
        let mut message = vec![0; length];
        self.stream.read_exact(&mut message)?;
        if !self.key.verify(&[&self.received.to_le_bytes(), &message], &proof) {
            return Err(refused("a message was not made with the secret"));
        }
        self.received += 1;
        Ok(message)
    }
}

/// When one direction ends, the whole connection ends.
impl Drop for Sender {
    fn drop(&mut self) {
        let _ = self.stream.shutdown(Shutdown::Both);
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        let _ = self.stream.get_ref().shutdown(Shutdown::Both);
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::thread;

    use super::*;
    use crate::listener::Listener;

    const ENDS: Ends = Ends { from: 2, to: 0, servers: 3 };

    /// Server 0 of 3, which answers each peer's first message with the peer's position.
    fn server() -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let listener = Listener::new(listener, Secret::new(b"ours"), 0, 3).unwrap();
        thread::spawn(move || {
            listener.run(|from, stream, keys| {
                let (mut sender, mut receiver) = accepted(stream, keys).unwrap();
                assert_eq!(receiver.receive().unwrap(), b"hello");
                sender.send(&[from as u8]).unwrap();
            });
        });
        address
    }

    fn talk(name: impl ToSocketAddrs, secret: &[u8], ends: Ends) -> io::Result<Vec<u8>> {
        let (mut sender, mut receiver) = connect(name, &Secret::new(secret), ends)?;
        sender.send(b"hello")?;
        receiver.receive()
    }

    #[test]
    fn servers_with_one_secret_talk_and_others_are_refused() {
        let address = server();
        assert_eq!(talk(address, b"ours", ENDS).unwrap(), [2]);
        for (secret, ends, expected) in [
            (b"else", ENDS, "it has another secret"),
            (b"ours", Ends { to: 1, ..ENDS }, "this is server 0 of 3"),
            (b"ours", Ends { servers: 5, ..ENDS }, "the same list of peers"),
        ] {
            let error = talk(address, secret, ends).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
    }

    /// Regression test: only the first address of a name was tried, which for `localhost` is often `::1`.
    #[test]
    fn all_addresses_of_a_name_are_tried() {
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let addresses = [silent.local_addr().unwrap(), server()];
        thread::spawn(move || drop(silent.accept()));
        assert_eq!(talk(&addresses[..], b"ours", ENDS).unwrap(), [2]);
    }

    #[test]
    fn other_clients_get_the_reason_of_the_refusal() {
        let address = server();
        for (request, expected) in [
            (&b"*1\r\n$4\r\nPING\r\n"[..], "-ERR this port is for the other servers"),
            (b"raft-labs 1 2 0 3\n", "-ERR this server speaks version 3 of the protocol, not 1"),
            (&[0xFF; 300], "-ERR this port"),
            ((greeting::greet(ENDS, 7) + "no proof\n").as_bytes(), "-ERR it has another secret"),
        ] {
            let mut stream = TcpStream::connect(address).unwrap();
            stream.write_all(request).unwrap();
            let mut answer = String::new();
            stream.read_to_string(&mut answer).unwrap();
            assert!(answer.contains(expected), "{answer}");
        }
    }
}
