//! [`Endpoint`]: the sender or the receiver of a message. Only this file knows how its name is spelt.

use std::fmt;

const SERVER: &str = "server ";
const CLERK: &str = "clerk ";

/// A machine on the network. It is displayed as its name there, such as `server 3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Endpoint {
    /// The server with this number, counted over all groups.
    Server(usize),
    /// The clerk with this number.
    Clerk(usize),
    /// A machine with any other name.
    Other,
}

impl Endpoint {
    /// The machine with this name, such as the `from` or `to` of a [`labrpc::Envelope`].
    pub fn of(name: &str) -> Endpoint {
        let number = |prefix| name.strip_prefix(prefix)?.parse().ok();
        number(SERVER)
            .map(Endpoint::Server)
            .or_else(|| number(CLERK).map(Endpoint::Clerk))
            .unwrap_or(Endpoint::Other)
    }

    /// The server's number, if this is a server.
    pub fn server(self) -> Option<usize> {
        match self {
            Endpoint::Server(server) => Some(server),
            _ => None,
        }
    }

    /// The clerk's number, if this is a clerk.
    pub fn clerk(self) -> Option<usize> {
        match self {
            Endpoint::Clerk(clerk) => Some(clerk),
            _ => None,
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Endpoint::Server(server) => write!(f, "{SERVER}{server}"),
            Endpoint::Clerk(clerk) => write!(f, "{CLERK}{clerk}"),
            Endpoint::Other => f.write_str("another machine"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_gives_its_endpoint_back() {
        for (endpoint, name) in [(Endpoint::Server(11), "server 11"), (Endpoint::Clerk(0), "clerk 0")] {
            assert_eq!((endpoint.to_string().as_str(), Endpoint::of(name)), (name, endpoint));
        }
    }

    #[test]
    fn other_names_are_neither_servers_nor_clerks() {
        for name in ["", "admin", "server", "server ", "server x", "server -1", "clerks 1", "server 1 pool"] {
            assert_eq!(Endpoint::of(name), Endpoint::Other, "{name:?}");
        }
    }
}
