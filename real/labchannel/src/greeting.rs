//! The three lines with which two servers prove that they know the secret.
//!
//! ```text
//! caller:  raft-labs VERSION FROM TO SERVERS RANDOM
//! called:  +RANDOM PROOF
//! caller:  PROOF
//! ```
//!
//! Each proof covers both random numbers, so it is useless in another connection. The positions in the first
//! line detect servers with different lists. A refused caller gets the reason as a Redis error, because a
//! Redis client is the most likely program to use the wrong port.

use crate::secret::Secret;

/// The version of the protocol between servers. Increase it with every change to the messages.
const VERSION: u32 = 3;
/// Maximum length of a line, in bytes.
pub const MAX_LINE_BYTES: usize = 200;

/// The caller and the called server, by their positions in the list of servers, and the length of this list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ends {
    pub from: usize,
    pub to: usize,
    pub servers: usize,
}

/// Why a greeting has failed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("this port is for the other servers of a raft-labs cluster; clients use another port")]
    Stranger,
    #[error("this server speaks version {VERSION} of the protocol, not {0}: run the same release on all")]
    Version(u32),
    #[error("this is server {me} of {servers}: give all servers the same list of peers")]
    List { me: usize, servers: usize },
    #[error("it has another secret")]
    Secret,
    /// The called server has refused, with this text.
    #[error("{0}")]
    ByPeer(String),
}

/// The keys for the two directions of a connection.
pub struct Keys {
    pub(crate) sends: Secret,
    pub(crate) receives: Secret,
}

/// The first line and the random number of the called server.
pub struct Transcript(Vec<u8>);

impl Transcript {
    fn proof(&self, secret: &Secret, by: &str) -> String {
        secret.prove(&[by.as_bytes(), &self.0]).iter().map(|byte| format!("{byte:02x}")).collect()
    }

    fn verify(&self, secret: &Secret, by: &str, line: &[u8]) -> Result<(), Refusal> {
        // Compare MACs of the two texts, so that the time of the comparison reveals nothing about the expected proof.
        let expected = secret.prove(&[self.proof(secret, by).as_bytes(), b"\n"]);
        if secret.verify(&[line], &expected) { Ok(()) } else { Err(Refusal::Secret) }
    }

    fn keys(&self, secret: &Secret, [own, other]: [&str; 2]) -> Keys {
        let key = |of: &str| Secret::new(&secret.prove(&[b"key of ", of.as_bytes(), &self.0]));
        Keys { sends: key(own), receives: key(other) }
    }

    /// Checks the third line, on the called server.
    pub fn accept(&self, secret: &Secret, line: &[u8]) -> Result<Keys, Refusal> {
        self.verify(secret, "caller", line).map(|()| self.keys(secret, ["called", "caller"]))
    }
}

/// The first line.
pub fn greet(Ends { from, to, servers }: Ends, random: u128) -> String {
    format!("raft-labs {VERSION} {from} {to} {servers} {random:032x}\n")
}

/// The position of the server that sent the first line to server `me` of `servers`.
pub fn caller(greeting: &[u8], me: usize, servers: usize) -> Result<usize, Refusal> {
    let greeting = std::str::from_utf8(greeting).map_err(|_| Refusal::Stranger)?;
    let words: Vec<&str> = greeting.split_whitespace().collect();
    let ["raft-labs", version, ref rest @ ..] = words[..] else { return Err(Refusal::Stranger) };
    match version.parse().map_err(|_| Refusal::Stranger)? {
        VERSION => {}
        other => return Err(Refusal::Version(other)),
    }
    let random =
        rest.last().and_then(|random| u128::from_str_radix(random, 16).ok()).ok_or(Refusal::Stranger)?;
    let is_caller =
        |from: &usize| *from != me && greeting == greet(Ends { from: *from, to: me, servers }, random);
    (0..servers).find(is_caller).ok_or(Refusal::List { me, servers })
}

/// The second line, and what the called server needs to check the third.
pub fn answer(secret: &Secret, greeting: &[u8], random: u128) -> (String, Transcript) {
    let random = format!("+{random:032x} ");
    let transcript = Transcript([greeting, random.as_bytes()].concat());
    (format!("{random}{}\n", transcript.proof(secret, "called")), transcript)
}

/// Checks the second line, on the caller, and returns the third.
pub fn confirm(secret: &Secret, greeting: &[u8], answer: &[u8]) -> Result<(String, Keys), Refusal> {
    if let Some(why) = answer.strip_prefix(b"-") {
        // The text is from an unknown program, and goes to a terminal.
        let why = String::from_utf8_lossy(why.strip_prefix(b"ERR ").unwrap_or(why));
        return Err(Refusal::ByPeer(why.trim_end().replace(char::is_control, " ")));
    }
    let (random, proof) = answer.split_at_checked("+ ".len() + 32).ok_or(Refusal::Secret)?;
    let transcript = Transcript([greeting, random].concat());
    transcript.verify(secret, "called", proof)?;
    Ok((transcript.proof(secret, "caller") + "\n", transcript.keys(secret, ["caller", "called"])))
}
