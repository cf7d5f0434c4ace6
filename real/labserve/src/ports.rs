//! Finds free ports on this machine.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener};

/// One port for each server.
pub(crate) type Ports = Vec<u16>;

/// The port of Redis, which its clients try first.
const REDIS_PORT: u16 = 6379;
/// From here up to 32,000, most machines have no services, and no system uses these ports for outgoing
/// connections. So the port of a killed server stays free for its restart.
const FIRST_OWN_PORT: u16 = 20_000;
const OWN_PORTS: usize = 12_000;

fn from(first: u16, servers: usize) -> Ports {
    (first..=u16::MAX).take(servers).collect()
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
pub(crate) fn for_clients(chosen: Option<u16>, servers: usize) -> io::Result<(Ports, Option<String>)> {
    let Some(ports) = chosen.map(|first| from(first, servers)) else {
        let ports = first_free((REDIS_PORT..).step_by(10).take(100).map(|first| from(first, servers)))?;
        let note = format!(
            "note: another program has port {REDIS_PORT} or one of the next {}; ours begin at {}",
            servers - 1,
            ports[0]
        );
        let note = (ports[0] != REDIS_PORT).then_some(note);
        return Ok((ports, note));
    };
    if ports.len() < servers {
        return Err(io::Error::other(format!("this store needs {servers} ports: choose a lower --port")));
    }
    for &port in &ports {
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
pub(crate) fn any(servers: usize, except: &[u16]) -> io::Result<Ports> {
    // A block has room for two sets of ports, because a torture takes those for its clients from here too.
    let half = servers.next_power_of_two();
    let (blocks, process) = (OWN_PORTS / (2 * half), std::process::id() as usize);
    let halves = (0..2 * blocks).map(|step| (2 * (process % blocks) + step) % (2 * blocks));
    let candidates = halves.map(|place| from(FIRST_OWN_PORT + (place * half) as u16, servers));
    first_free(candidates.filter(|ports| !ports.iter().any(|port| except.contains(port))))
}
