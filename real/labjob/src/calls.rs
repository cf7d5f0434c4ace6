//! Carries the workers' calls to the coordinator. Each call has its own connection, so a worker that was
//! paused or killed leaves no state behind.

use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::{io, thread};

use labchannel::greeting::{Ends, Keys};
use labchannel::{Listener, Secret, channel};
use labrpc::{Client, LocalServer, Network, RawCall, RpcError, Server, Service, Threads};

/// All workers use the same position in their greeting, because the coordinator need not tell them apart.
const ENDS: Ends = Ends { from: 1, to: 0, servers: 2 };
const COORDINATOR: &str = "coordinator";

/// Executes the calls that arrive at `port`. Blocks for ever.
pub(crate) fn serve(port: Listener, service: Service) {
    let mut server = Server::new(COORDINATOR, Arc::new(Threads));
    server.add(service);
    let server = Arc::new(LocalServer::new(server));
    port.run(|_, stream, keys| {
        let server = Arc::clone(&server);
        // After an error the connection closes, and the worker sees a lost call.
        thread::spawn(move || execute(&server, stream, keys));
    });
}

/// Opens a free port that only this machine can reach, and returns its number too.
pub(crate) fn listen(secret: &str) -> io::Result<(Listener, u16)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let port = listener.local_addr()?.port();
    Ok((Listener::new(listener, Secret::new(secret.as_bytes()), ENDS.to, ENDS.servers)?, port))
}

fn execute(server: &LocalServer, stream: TcpStream, keys: Keys) -> io::Result<()> {
    let (mut sender, mut receiver) = channel::accepted(stream, keys)?;
    let (service, method, args): (String, String, Vec<u8>) =
        labcodec::decode(&receiver.receive()?).map_err(io::Error::other)?;
    let (answer, answered) = mpsc::channel();
    server.call(&service, &method, args, move |reply| drop(answer.send(reply)));
    loop {
        match answered.recv_timeout(channel::IDLE) {
            // Keeps the connection alive while a handler waits. An encoded reply is never empty.
            Err(RecvTimeoutError::Timeout) => sender.send(&[])?,
            Ok(Ok(reply)) => return sender.send(&labcodec::encode(&reply).map_err(io::Error::other)?),
            _ => return Ok(()),
        }
    }
}

/// A client on `network` whose calls go to the coordinator at `port`.
pub(crate) fn client(network: &Network, port: u16, secret: &str) -> Client {
    let secret = Secret::new(secret.as_bytes());
    network.add_server(Server::forwarding(COORDINATOR, Arc::new(Threads), move |call| {
        let secret = secret.clone();
        thread::spawn(move || {
            let reply = send(&call, port, &secret);
            call.answer(reply.map_err(|_| RpcError::Lost));
        });
    }));
    let client = network.client("worker", COORDINATOR, Arc::new(Threads));
    network.enable(&client, true);
    client
}

fn send(call: &RawCall, port: u16, secret: &Secret) -> io::Result<Vec<u8>> {
    let (mut sender, mut receiver) = channel::connect((Ipv4Addr::LOCALHOST, port), secret, ENDS)?;
    let request = (call.method().service, call.method().method, call.args());
    sender.send(&labcodec::encode(&request).map_err(io::Error::other)?)?;
    loop {
        let message = receiver.receive()?;
        if !message.is_empty() {
            return labcodec::decode(&message).map_err(io::Error::other);
        }
    }
}
