//! `cargo lab serve KV4`: the key/value service of labs KV4 and 4C.
#![forbid(unsafe_code)]

use std::process::ExitCode;

use kvreplicated::{Clerk, KvClient, KvServer, KvService as _};
use kvsingle::PutError;
use labserve::{Adapter, Lab, Setup, Started, Versioned, VersionedClerk, WriteError};

fn main() -> ExitCode {
    labserve::main(Adapter {
        lab: Lab::Kv4,
        server,
        server_with_raft: None,
        clerk: |servers| Box::new(Versioned(StudentClerk(Clerk::new(servers.all(KvClient::new))))),
        sharding: None,
    })
}

fn server(Setup { peers, me, persister, max_raft_state, .. }: Setup) -> Started {
    let server = KvServer::new(peers, me, persister, max_raft_state);
    Started { raft: Some(server.raft()), service: Box::new(move || server.clone().into_service()) }
}

struct StudentClerk(Clerk);

impl VersionedClerk for StudentClerk {
    fn get(&mut self, key: &str) -> Option<(String, u64)> {
        self.0.get(key)
    }

    fn put(&mut self, key: &str, value: &str, version: u64) -> Result<bool, WriteError> {
        match self.0.put(key, value, version) {
            Ok(()) => Ok(true),
            Err(PutError::Version | PutError::NoKey) => Ok(false),
            Err(PutError::Maybe) => Err(WriteError::Maybe),
            Err(PutError::TooLarge) => Err(WriteError::TooLong),
        }
    }
}
