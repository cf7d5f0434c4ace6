//! [`Admin`]: the student's clerk of the controller, with every answer checked and every call timed.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use test_cluster::wording::machine_name;
use test_runner::events::Endpoint;
use test_runner::rules;

use super::configurations::{Configuration, Configurations};
use crate::deferred::Deferred;
use crate::watchdog::{PendingOperation, Watchdog};

/// The names of each group's servers, by the group's id.
type Members = BTreeMap<u64, Vec<String>>;

/// The functions of a controller's clerk `K`, which returns configurations `C` and refusals `R`.
pub struct Contract<K, C, R> {
    /// Returns the configuration with this number, or the latest.
    pub query: fn(&mut K, Option<u64>) -> C,
    /// Adds groups.
    pub join: fn(&mut K, Members) -> Result<(), R>,
    /// Removes groups.
    pub leave: fn(&mut K, &[u64]) -> Result<(), R>,
    /// Moves a shard to a group.
    pub move_shard: fn(&mut K, usize, u64) -> Result<(), R>,
    /// Copies the fields of a configuration that the checks read.
    pub configuration: fn(&C) -> Configuration,
}

/// A clerk of the controller for tests.
pub struct Admin<K, C, R> {
    name: String,
    clerk: Deferred<K>,
    contract: Contract<K, C, R>,
    configurations: Arc<Configurations>,
    watchdog: Watchdog,
}

impl<K, C, R: Debug> Admin<K, C, R> {
    /// Wraps a clerk. Messages call it `name`.
    pub fn new(
        name: String,
        clerk: Deferred<K>,
        contract: Contract<K, C, R>,
        configurations: &Arc<Configurations>,
        watchdog: &Watchdog,
    ) -> Self {
        Admin { name, clerk, contract, configurations: configurations.clone(), watchdog: watchdog.clone() }
    }

    /// The clerk's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The fields of a configuration that the contract names.
    pub(super) fn neutral(&self, config: &C) -> Configuration {
        (self.contract.configuration)(config)
    }

    /// The latest configuration.
    #[track_caller]
    pub fn latest(&mut self) -> C {
        self.query(None)
    }

    /// The configuration with this number, or the latest one if `number` is `None`.
    #[track_caller]
    pub fn query(&mut self, number: Option<u64>) -> C {
        let query = self.contract.query;
        let replies = self.configurations.run.replies_to(&self.name);
        let answer = self.call(format!("query({number:?}) of {}", self.name), |clerk| query(clerk, number));
        // A clerk may remember a numbered configuration, but must ask for the latest.
        if number.is_none() && Endpoint::of(&self.name).clerk().is_some() {
            self.configurations.run.check_replied(&self.name, replies, &|| "query(None) returned".to_owned());
        }
        let config = (self.contract.configuration)(&answer);
        // A lower number is right if the configuration does not exist yet.
        if let Some(asked) = number.filter(|&asked| asked < config.number) {
            let text = format!(
                "{} asked for configuration {asked} and got configuration {}",
                machine_name(&self.name),
                config.number
            );
            self.configurations.run.fail_under(&rules::SAME_CONFIGURATION, text);
        }
        self.configurations.check_and_add(&self.name, &config);
        answer
    }

    /// Asks for every configuration that no clerk has asked for yet, so that each is checked. Returns the
    /// latest.
    #[track_caller]
    pub fn query_all(&mut self) -> C {
        let latest = self.latest();
        for number in self.configurations.first_unknown()..(self.contract.configuration)(&latest).number {
            self.query(Some(number));
        }
        latest
    }

    /// Asks the controller to add groups, and returns its answer.
    #[track_caller]
    pub fn try_join(&mut self, groups: Members) -> Result<(), R> {
        let (join, ids) = (self.contract.join, Vec::from_iter(groups.keys().copied()));
        self.call(format!("join of {ids:?} by {}", self.name), |clerk| join(clerk, groups))
    }

    /// Asks the controller to remove groups, and returns its answer.
    #[track_caller]
    pub fn try_leave(&mut self, ids: &[u64]) -> Result<(), R> {
        let leave = self.contract.leave;
        self.call(format!("leave of {ids:?} by {}", self.name), |clerk| leave(clerk, ids))
    }

    /// Asks the controller to move a shard, and returns its answer.
    #[track_caller]
    pub fn try_move(&mut self, shard: usize, id: u64) -> Result<(), R> {
        let move_shard = self.contract.move_shard;
        self.call(format!("move of shard {shard} to {id} by {}", self.name), |clerk| {
            move_shard(clerk, shard, id)
        })
    }

    /// Adds groups that do not exist yet.
    #[track_caller]
    pub fn join(&mut self, groups: Members) {
        let result = self.try_join(groups);
        self.check_accepted("join", result);
    }

    /// Removes groups that exist.
    #[track_caller]
    pub fn leave(&mut self, ids: &[u64]) {
        let result = self.try_leave(ids);
        self.check_accepted("leave", result);
    }

    /// Moves an existing shard to an existing group.
    #[track_caller]
    pub fn move_shard(&mut self, shard: usize, id: u64) {
        let result = self.try_move(shard, id);
        self.check_accepted("move", result);
    }

    #[track_caller]
    fn call<T>(&mut self, operation: String, call: impl FnOnce(&mut K) -> T) -> T {
        let endpoint = Endpoint::of(&self.name);
        let message = move |pending: PendingOperation| {
            // `operation` is formatted in every run, where a text of another length can change the schedule. So the
            // clerk gets its letter only now.
            let name = endpoint.to_string();
            let operation = operation.replace(&name, &machine_name(&name));
            pending.overdue(&operation, "the controller must answer every clerk")
        };
        self.watchdog.call(&rules::CLERKS_ANSWERED, message, || call(self.clerk.made()))
    }

    #[track_caller]
    fn check_accepted(&self, what: &str, result: Result<(), R>) {
        if let Err(refused) = result {
            let text = format!(
                "a {what} by {} was refused ({refused:?}), although it is valid",
                machine_name(&self.name)
            );
            self.configurations.run.fail_under(&rules::EXECUTED_ONCE, text);
        }
    }
}
