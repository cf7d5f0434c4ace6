//! A client of the service.

use std::time::Duration;

use labrpc::{Message, RpcError, RpcFuture};

use crate::messages::{PingArgs, PingClient, TallyArgs, TallyReply};

/// How long the client waits for a reply before it asks again: many times a message's round trip.
const PATIENCE: Duration = Duration::from_millis(100);

/// A client of the service.
pub struct Pinger {
    name: String,
    server: PingClient,
}

impl Pinger {
    /// Creates a client called `name`, which reaches the server through `server`.
    pub fn new(name: &str, server: PingClient) -> Pinger {
        Pinger { name: name.to_owned(), server }
    }

    /// Pings the server and returns the ping's number.
    ///
    /// # Panics
    /// If the server has no room for this name. All names together may have 64 MiB.
    pub fn ping(&mut self) -> u64 {
        let args = PingArgs { from: self.name.clone() };
        self.ask_until_answered(|server| server.ping(&args)).number
    }

    /// Returns the total number of pings.
    pub fn tally(&mut self) -> TallyReply {
        self.ask_until_answered(|server| server.tally(&TallyArgs {}))
    }

    /// Repeats a request until the server answers. An error does not tell whether the request was lost, its
    /// answer was lost or the server is down, so a ping may count twice.
    fn ask_until_answered<T: Message>(&self, send: impl Fn(&PingClient) -> RpcFuture<T>) -> T {
        loop {
            match send(&self.server).timeout(PATIENCE).wait() {
                Ok(reply) => return reply,
                Err(RpcError::Encode(why)) => panic!("Pinger: the request was refused: {why}"),
                Err(error) => log::debug!("{} asks again: {error}", self.name),
            }
        }
    }
}
