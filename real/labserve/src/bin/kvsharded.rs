//! `cargo lab serve 5`: the sharded store of labs 5A to 5C, with its configurations in the server of lab KV2.
#![forbid(unsafe_code)]

use std::process::ExitCode;

use kvsharded::{Clerk, Config, Group, GroupService as _};
use kvsingle::{KvClient, KvServer, KvService as _, PutError};
use labserve::{
    Adapter, Assignment, Change, Controller, Lab, Servers, Setup, Sharding, Started, Versioned,
    VersionedClerk, WriteError,
};

fn main() -> ExitCode {
    labserve::main(Adapter {
        lab: Lab::Lab5,
        server: group_server,
        server_with_raft: None,
        clerk: |servers| {
            Box::new(Versioned(StudentClerk(Clerk::new(controller(servers), servers.make_end()))))
        },
        sharding: Some(Sharding {
            server: configuration_server,
            controller: |servers| {
                Box::new(StudentController { controller: controller(servers), servers: servers.clone() })
            },
        }),
    })
}

fn group_server(Setup { peers, me, persister, max_raft_state, group, .. }: Setup) -> Started {
    let server = Group::new(peers, group, me, persister, max_raft_state);
    Started { raft: Some(server.raft()), service: Box::new(move || server.clone().into_service()) }
}

fn configuration_server(_: Setup) -> Started {
    let server = KvServer::new();
    Started { raft: None, service: Box::new(move || server.clone().into_service()) }
}

fn controller(servers: &Servers) -> kvsharded::Controller {
    kvsharded::Controller::new(servers.of_configurations(KvClient::new).remove(0), servers.make_end())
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
            Err(PutError::TooLarge) => Err(WriteError::ShardFull),
        }
    }
}

struct StudentController {
    controller: kvsharded::Controller,
    servers: Servers,
}

fn assignment(config: &Config) -> Assignment {
    let groups = config.groups.keys().copied().collect();
    Assignment { number: config.num, groups, shards: config.shards.to_vec() }
}

impl Controller for StudentController {
    fn query(&mut self) -> Assignment {
        assignment(&self.controller.query())
    }

    fn change(&mut self, change: Change, announce: &dyn Fn(Assignment)) -> Result<(), String> {
        let current = self.controller.query();
        let next = match change {
            Change::Join(group) if current.num == 0 => {
                let first = Config::first(self.servers.of_group(group));
                return self.controller.init_config(&first).map_err(|why| why.to_string());
            }
            Change::Join(group) => current.join(group, self.servers.of_group(group)),
            Change::Leave(group) => current.leave(group),
        };
        let next = next.map_err(|why| why.to_string())?;
        announce(assignment(&next));
        self.controller.change_config_to(&next).map_err(|why| why.to_string())
    }

    fn resume(&mut self) {
        // Before the first configuration, there is nothing to recover.
        if self.controller.query().num > 0 {
            self.controller.init_controller();
        }
    }
}
