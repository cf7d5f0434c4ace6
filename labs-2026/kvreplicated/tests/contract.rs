//! The public contract of the `kvreplicated` crate: each item once, with its type.
//!
//! The suites use nothing else of the crate. If the crate does not compile with this file, the error names
//! the item whose signature has changed. You may add anything. Students define the messages between servers
//! and clerks; the suites only carry them.
// This file is about types, however complex they are.
#![allow(clippy::type_complexity)]

use kvreplicated::{Clerk, KvClient, KvServer, KvService};
use kvsingle::PutError;
use labnode::Persister;
use labrpc::{Client, Service};
use raft::{Raft, RaftClient};

// A server.
const _: fn(Vec<RaftClient>, usize, Persister, Option<usize>) -> KvServer = KvServer::new;
const _: fn(&KvServer) -> Raft = KvServer::raft;
const _: fn(&KvServer) = KvServer::kill;

// Its service and its client.
const _: fn(KvServer) -> Service = <KvServer as KvService>::into_service;
const _: fn(Client) -> KvClient = KvClient::new;

// A clerk.
const _: fn(Vec<KvClient>) -> Clerk = Clerk::new;
const _: fn(&mut Clerk, &str) -> Option<(String, u64)> = Clerk::get;
const _: fn(&mut Clerk, &str, &str, u64) -> Result<(), PutError> = Clerk::put;

// The traits that these types implement.
const _: () = {
    const fn handle<T: Clone + Send + Sync + 'static>() {}
    const fn movable<T: Send + 'static>() {}
    handle::<KvServer>();
    handle::<KvClient>();
    movable::<Clerk>();
};
