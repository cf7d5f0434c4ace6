//! [`Client`]: requests from this program to its own servers.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

/// How long this program waits for an answer from its own servers.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Client {
    stream: BufReader<TcpStream>,
}

impl Client {
    pub(crate) fn connect(port: u16) -> io::Result<Client> {
        let stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
        Ok(Client { stream: BufReader::new(stream) })
    }

    /// Sends a request, words with spaces between them, and waits for the answer for up to a few seconds. A
    /// missing value is empty. If the server reports an error, it is returned with the server's text.
    pub(crate) fn ask(&mut self, request: &str) -> io::Result<String> {
        self.stream.get_mut().write_all(format!("{request}\r\n").as_bytes())?;
        let mut line = String::new();
        self.stream.read_line(&mut line)?;
        let Some(length) = line.strip_prefix('$') else {
            return if line.starts_with(['+', ':']) { Ok(line) } else { Err(io::Error::other(line)) };
        };
        // The length of a missing value is -1.
        let Ok(length) = length.trim_end().parse() else { return Ok(String::new()) };
        let mut text = vec![0; length];
        self.stream.read_exact(&mut text)?;
        self.stream.read_exact(&mut [0; 2])?;
        String::from_utf8(text).map_err(io::Error::other)
    }
}
