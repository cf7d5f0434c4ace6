//! `cargo lab serve 4B`: the sharded store of lab 4B, with the controller of lab 4A.
#![forbid(unsafe_code)]

use std::process::ExitCode;

use labserve::{
    Adapter, Assignment, Change, Clerk, Controller, Lab, Servers, Setup, Sharding, Started, WriteError,
};
use shardctrler::{CtrlerClient, CtrlerService as _, SHARDS, ShardCtrler};
use shardkv::{ShardKv, ShardService as _};

fn main() -> ExitCode {
    labserve::main(Adapter {
        lab: Lab::Lab4B,
        server: group_server,
        server_with_raft: None,
        clerk: |servers| Box::new(StudentClerk::new(servers)),
        sharding: Some(Sharding { server: controller_server, controller: Admin::boxed }),
    })
}

fn group_server(Setup { peers, me, persister, max_raft_state, group, servers }: Setup) -> Started {
    let controllers = servers.of_configurations(CtrlerClient::new);
    let server = ShardKv::new(peers, me, persister, max_raft_state, group, controllers, servers.make_end());
    Started { raft: Some(server.raft()), service: Box::new(move || server.clone().into_service()) }
}

fn controller_server(Setup { peers, me, persister, .. }: Setup) -> Started {
    let server = ShardCtrler::new(peers, me, persister);
    Started { raft: Some(server.raft()), service: Box::new(move || server.clone().into_service()) }
}

struct StudentClerk(shardkv::Clerk);

impl StudentClerk {
    fn new(servers: &Servers) -> StudentClerk {
        StudentClerk(shardkv::Clerk::new(servers.of_configurations(CtrlerClient::new), servers.make_end()))
    }
}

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

/// A client of the controller. The groups move the shards by themselves, so it only waits for that.
struct Admin {
    clerk: shardctrler::Clerk,
    servers: Servers,
}

impl Admin {
    fn boxed(servers: &Servers) -> Box<dyn Controller> {
        let clerk = shardctrler::Clerk::new(servers.of_configurations(CtrlerClient::new));
        Box::new(Admin { clerk, servers: servers.clone() })
    }

    /// Reads a key of each shard. A new clerk knows no earlier configuration, so it asks only the new owners.
    fn await_shards(&self) {
        let mut clerk = StudentClerk::new(&self.servers);
        // A key's first byte decides its shard.
        (b'a'..).take(SHARDS).for_each(|first| drop(clerk.get(&char::from(first).to_string())));
    }
}

impl Controller for Admin {
    fn query(&mut self) -> Assignment {
        let config = self.clerk.query(None);
        let groups = config.groups.keys().copied().collect();
        Assignment { number: config.number, groups, shards: config.shards.to_vec() }
    }

    fn change(&mut self, change: Change, announce: &dyn Fn(Assignment)) -> Result<(), String> {
        let result = match change {
            Change::Join(group) => self.clerk.join([(group, self.servers.of_group(group))].into()),
            Change::Leave(group) => self.clerk.leave(&[group]),
        };
        result.map_err(|why| format!("{why:?}"))?;
        announce(self.query());
        self.await_shards();
        Ok(())
    }

    fn resume(&mut self) {
        // Before the first join, no group would answer.
        if !self.query().groups.is_empty() {
            self.await_shards();
        }
    }
}
