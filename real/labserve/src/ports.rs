//! Finds free ports on this machine.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener};

/// The size of a cluster on one machine.
pub(crate) const SERVERS: usize = 3;
/// One port for each server.
pub(crate) type Ports = [u16; SERVERS];

/// The port of Redis, which its clients try first.
const REDIS_PORT: u16 = 6379;
/// From here up to 32,000, most machines have no services, and no system uses these ports for outgoing
/// connections. So the port of a killed server stays free for its restart.
const FIRST_OWN_PORT: u16 = 20_000;
const BLOCKS: u32 = 1500;

fn from(first: u16) -> Ports {
    std::array::from_fn(|server| first + server as u16)
}

/// A client of `localhost` may try IPv6 first, and would find another program there.
fn check(port: u16) -> io::Result<()> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
    match TcpListener::bind((Ipv6Addr::LOCALHOST, port)) {
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => Err(error),
        _ => Ok(()),
    }
}

fn first_free(mut candidates: impl Iterator<Item = Ports>) -> io::Result<Ports> {
    let free = candidates.find(|ports| ports.iter().all(|port| check(*port).is_ok()));
    free.ok_or_else(|| io::Error::other("this machine has no free ports for the servers"))
}

/// The ports for clients, and a note if they are not the usual ones. Returns an error if the user has chosen
/// a port that is taken.
pub(crate) fn for_clients(chosen: Option<u16>) -> io::Result<(Ports, Option<String>)> {
    let Some(ports) = chosen.map(from) else {
        let ports = first_free((REDIS_PORT..).step_by(10).take(100).map(from))?;
        let note = format!(
            "note: another program has port {REDIS_PORT} or one of the next two; ours begin at {}",
            ports[0]
        );
        return Ok((ports, (ports[0] != REDIS_PORT).then_some(note)));
    };
    for port in ports {
        check(port).map_err(|error| {
            io::Error::other(format!(
                "cannot listen at port {port}: {error}; choose another --port, or leave it out"
            ))
        })?;
    }
    Ok((ports, None))
}

/// Ports that no user needs to know, other than those in `except`. Processes begin their search at different
/// places, so that clusters that start at the same time do not choose the same ones.
pub(crate) fn any(except: &[u16]) -> io::Result<Ports> {
    let blocks =
        (0..BLOCKS).map(|block| FIRST_OWN_PORT + ((std::process::id() % BLOCKS + block) % BLOCKS) as u16 * 8);
    let candidates = blocks.flat_map(|first| [from(first), from(first + 4)]);
    first_free(candidates.filter(|ports| !ports.iter().any(|port| except.contains(port))))
}
