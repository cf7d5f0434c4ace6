//! `cargo lab serve 3`: the key/value service of lab 3.
#![forbid(unsafe_code)]

use std::any::{Any, TypeId};
use std::process::ExitCode;

use kvraft::{KvClient, KvServer, KvService as _};
use labnode::Persister;
use labserve::{Adapter, Clerk, Lab, Setup, StartRaft, Started, WriteError};

fn main() -> ExitCode {
    labserve::main(Adapter {
        lab: Lab::Lab3,
        server: |Setup { peers, me, persister, max_raft_state, .. }| {
            started(KvServer::new(peers, me, persister, max_raft_state))
        },
        server_with_raft: has_with_raft().then_some(|me, persister, max_raft_state, start| {
            started(KvServer::with_raft(me, persister, max_raft_state, start))
        }),
        clerk: |servers| Box::new(StudentClerk(kvraft::Clerk::new(servers.all(KvClient::new)))),
        sharding: None,
    })
}

fn started(server: KvServer) -> Started {
    Started { raft: Some(server.raft()), service: Box::new(move || server.clone().into_service()) }
}

/// `KvServer::with_raft` is optional. Rust falls back to this trait if the type has no function of that name.
trait WithoutRaft {
    fn with_raft(_: usize, _: Persister, _: Option<usize>, _: StartRaft) -> KvServer {
        unreachable!("`has_with_raft` has found this function")
    }
}

impl WithoutRaft for KvServer {}

fn has_with_raft() -> bool {
    // Each function has a type of its own. A generic one has a type only when its arguments are known.
    fn type_of(function: impl Fn(usize, Persister, Option<usize>, StartRaft) -> KvServer + Any) -> TypeId {
        function.type_id()
    }
    type_of(KvServer::with_raft) != type_of(<KvServer as WithoutRaft>::with_raft)
}

struct StudentClerk(kvraft::Clerk);

impl Clerk for StudentClerk {
    fn get(&mut self, key: &str) -> String {
        self.0.get(key)
    }

    fn put(&mut self, key: &str, value: &str) -> Result<(), WriteError> {
        self.0.put(key, value);
        Ok(())
    }

    fn append(&mut self, key: &str, value: &str) -> Result<(), WriteError> {
        self.0.append(key, value);
        Ok(())
    }
}
