//! Gives the server of lab KV2 a disk, so that the configurations of lab 5 survive a crash.
//!
//! That server cannot save its state, and its messages are the student's. So its calls are executed one at a time,
//! recorded as bytes, and executed again after a restart. A call is recorded only if the same call has not had the
//! same reply before. This leaves out most gets, and no put that took effect, because such a put has used up its
//! version.

use std::collections::HashSet;
use std::io;
use std::sync::Arc;

use crossbeam_channel::{bounded, unbounded};
use labnode::Persister;
use labrpc::{LocalServer, RpcError};
use serde::{Deserialize, Serialize};

use crate::peers::{Execute, LIMITS, Respond, encode};
use crate::threads::spawn;

#[derive(Serialize, Deserialize)]
struct Call {
    service: String,
    method: String,
    #[serde(with = "serde_bytes")]
    args: Vec<u8>,
}

/// Executes the recorded calls on a new `server`, and returns the function for further ones. Returns an error if the
/// server gives another reply than it did.
pub(crate) fn start(server: LocalServer, persister: Persister) -> io::Result<Arc<Execute>> {
    let mut recorded = HashSet::new();
    for record in LIMITS.decode_stream(&persister.state()) {
        let (call, reply): (Call, Vec<u8>) = record.map_err(io::Error::other)?;
        if execute(&server, &call).as_ref() != Ok(&reply) {
            return Err(io::Error::other(format!(
                "your server of lab KV2 gives another reply to a recorded call of `{}` than it did before. If \
                 you have changed its messages, go back to that code, or use another --directory",
                call.method
            )));
        }
        recorded.insert(encode(&(call, reply)));
    }
    let (calls, waiting) = unbounded::<(Call, Respond)>();
    spawn("recorder", move || {
        for (call, respond) in waiting {
            let reply = execute(&server, &call);
            let record = reply.as_ref().ok().map(|reply| encode(&(call, reply)));
            if let Some(record) = record.filter(|record| !recorded.contains(record)) {
                persister.append(&record);
                recorded.insert(record);
            }
            respond(reply);
        }
    })?;
    Ok(Arc::new(move |service: &str, method: &str, args, respond| {
        let call = Call { service: service.to_owned(), method: method.to_owned(), args };
        calls.send((call, respond)).expect("the recorder never ends");
    }))
}

fn execute(server: &LocalServer, call: &Call) -> labrpc::Result<Vec<u8>> {
    let (sender, reply) = bounded(1);
    server.call(&call.service, &call.method, call.args.clone(), move |reply| drop(sender.send(reply)));
    reply.recv().unwrap_or(Err(RpcError::Lost))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use labrpc::{Server, Service, Threads};

    use super::*;

    /// Starts a server that keeps the highest number, beginning with `first`, and returns the one before each call.
    fn maximum(first: u64, persister: &Persister) -> io::Result<impl Fn(u64) -> u64> {
        let (mut server, highest) = (Server::new("", Arc::new(Threads)), AtomicU64::new(first));
        server.add(Service::new("s").plain("raise", move |to| Ok(highest.fetch_max(to, Ordering::Relaxed))));
        let execute = start(LocalServer::new(server), persister.clone())?;
        Ok(move |to: u64| {
            let (sender, reply) = bounded(1);
            execute("s", "raise", encode(&to), Box::new(move |reply| sender.send(reply).unwrap()));
            crate::peers::decode(&reply.recv().unwrap().unwrap()).unwrap()
        })
    }

    #[test]
    fn writes_survive_and_repeated_reads_take_no_room_and_another_server_is_refused() {
        let persister = Persister::new();
        let raise = maximum(0, &persister).unwrap();
        assert_eq!([5, 0, 7, 0].map(&raise), [0, 5, 5, 7]);
        let bytes = persister.state_size();
        assert_eq!((raise(0), maximum(0, &persister).unwrap()(0)), (7, 7));
        assert_eq!(persister.state_size(), bytes);
        assert!(maximum(1, &persister).is_err_and(|error| error.to_string().contains("another reply")));
    }
}
