//! Lets the player of scenarios use a clerk of the controller.

use std::fmt::Debug;

use test_runner::events::{Endpoint, Groups};

use super::admin::Admin;
use super::configurations::Configuration;
use crate::play::{Administrator, Change};

struct ControllerClerk<K, C, R> {
    admin: Admin<K, C, R>,
    groups: Groups,
    asks_for_all: bool,
}

impl<K: Send + 'static, C: 'static, R: Debug + 'static> Admin<K, C, R> {
    /// This clerk for a scenario. `groups` are the servers of the run. If they are only the controller's, the groups
    /// that join have invented names, and each query asks for all configurations again.
    pub fn into_administrator(self, groups: &Groups) -> Box<dyn Administrator> {
        Box::new(ControllerClerk { admin: self, groups: groups.clone(), asks_for_all: groups.is_single() })
    }
}

impl<K: Send, C, R: Debug> Administrator for ControllerClerk<K, C, R> {
    fn change(&mut self, change: Change) -> Result<(), String> {
        let result = match change {
            Change::Join(ids) => {
                self.admin.try_join(ids.into_iter().map(|id| (id, names(&self.groups, id))).collect())
            }
            Change::Leave(ids) => self.admin.try_leave(&ids),
            Change::Move(shard, id) => self.admin.try_move(shard, id),
        };
        result.map_err(|refusal| format!("{refusal:?}"))
    }

    fn query(&mut self) -> Configuration {
        let latest = self.admin.query_all();
        let latest = self.admin.neutral(&latest);
        // The present leader may have computed other configurations than an earlier one.
        for number in (0..latest.number).filter(|_| self.asks_for_all) {
            self.admin.query(Some(number));
        }
        latest
    }
}

fn names(groups: &Groups, id: u64) -> Vec<String> {
    match groups.is_single() {
        true => ["a", "b", "c"].map(|server| format!("{server}{id}")).to_vec(),
        false => groups.members(id).map(|server| Endpoint::Server(server).to_string()).collect(),
    }
}
