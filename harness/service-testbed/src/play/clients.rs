//! [`PlayedClients`]: the clerks and controllers of a scenario, each with at most one operation under way.

use std::collections::BTreeMap;
use std::time::Duration;

use linearizability::models::KvInput;
use test_runner::events::Endpoint;
use test_runner::{Task, observe};

use super::lab::{Administrator, Lab, Service, StoreClerk};
use super::moves::{Change, Operation, Submission};
use crate::shards::Configuration;
use crate::versioned::{self, PutError};

pub(super) struct PlayedClients<'a> {
    lab: Lab,
    service: &'a Service,
    idle: BTreeMap<char, PlayedClient>,
    pub(super) busy: BTreeMap<char, RunningOperation>,
    pub(super) retired: Vec<char>,
    /// The version that each key has at least, by the results so far.
    versions: BTreeMap<String, u64>,
    /// The keys with a put that will never return, and so with an unknown version.
    abandoned: Vec<String>,
    /// The number of calls of `submit` so far.
    submitted: u64,
}

enum PlayedClient {
    Clerk(StoreClerk),
    Administrator(Box<dyn Administrator>),
}

/// An operation that is under way.
pub(super) struct RunningOperation {
    pub(super) begun: Begun,
    task: Task<(PlayedClient, OperationResult)>,
}

/// The beginning of an operation.
#[derive(Clone)]
pub(super) struct Begun {
    /// A put of a store with versions has its version here.
    pub(super) operation: Operation,
    /// The number of the latest configuration that was known then.
    pub(super) configuration: u64,
    /// Whether nothing else happens until it returns.
    pub(super) is_alone: bool,
}

/// The result of an operation, as far as later moves depend on it. The history has the rest.
pub(super) enum OperationResult {
    /// The key has at least this version. A store without versions always has 0.
    OfKey(u64),
    /// The refusal of a change, and the latest configuration afterwards.
    OfConfiguration(Option<String>, Configuration),
    /// The result in words, or `None` if the server has crashed.
    Submitted(Option<String>),
}

/// The number of the clerk with this letter.
pub(super) fn number_of(letter: char) -> usize {
    usize::from(letter as u8 - b'A')
}

impl<'a> PlayedClients<'a> {
    pub(super) fn new(lab: Lab, service: &'a Service) -> PlayedClients<'a> {
        let (idle, busy, retired, versions, abandoned) = Default::default();
        PlayedClients { lab, service, idle, busy, retired, versions, abandoned, submitted: 0 }
    }

    /// A client's name on the network.
    pub(super) fn endpoint(&self, client: char) -> String {
        match self.lab.is_controller(client) {
            true => format!("controller {client}"),
            false => Endpoint::Clerk(number_of(client)).to_string(),
        }
    }

    /// The name of the thread that runs a client's operation.
    pub(super) fn thread(&self, client: char) -> String {
        super::sentences::client(&self.lab, client).english
    }

    pub(super) fn exists(&self, client: char) -> bool {
        self.idle.contains_key(&client) || self.busy.contains_key(&client)
    }

    /// Gives a put without a version the highest one that the results so far prove. Gives a `submit` its number, and
    /// the first of these servers.
    pub(super) fn completed(&self, operation: &Operation, servers: &[usize]) -> Operation {
        match operation.clone() {
            Operation::Submit(submission) => {
                Operation::Submit(Submission { number: self.submitted + 1, server: servers[0], ..submission })
            }
            Operation::Put { key, value, version: None } if self.lab.store == super::Store::Versions => {
                Operation::Put { version: Some(self.version(&key)), key, value }
            }
            other => other,
        }
    }

    fn version(&self, key: &str) -> u64 {
        self.versions.get(key).copied().unwrap_or(0)
    }

    /// Begins an operation on a thread of its own. The client must not be busy.
    pub(super) fn begin(&mut self, letter: char, begun: Begun) {
        let mut client = self.idle.remove(&letter).unwrap_or_else(|| self.make(letter, &begun.operation));
        let (operation, change) = (begun.operation.clone(), begun.operation.change(&self.lab));
        let known = operation.key().map_or(0, |key| self.version(key));
        let is_exact = begun.is_alone && operation.key().is_some_and(|key| !self.may_be_written(key));
        let is_alone = begun.is_alone;
        self.submitted += u64::from(matches!(operation, Operation::Submit(_)));
        let task = self.service.testbed.spawn(self.thread(letter), move || {
            let returned = match &mut client {
                PlayedClient::Clerk(StoreClerk::Appends(execute)) => {
                    execute(&observe(|| input(&operation)));
                    OperationResult::OfKey(0)
                }
                PlayedClient::Clerk(StoreClerk::Versions(clerk)) => {
                    OperationResult::OfKey(with_versions(clerk, &operation, known, is_exact))
                }
                PlayedClient::Clerk(StoreClerk::Submissions(submit)) => {
                    let Operation::Submit(submission) = operation else {
                        unreachable!("the parser accepts only the operations that the lab has")
                    };
                    OperationResult::Submitted(submit(submission, is_alone))
                }
                PlayedClient::Administrator(administrator) => administer(&mut **administrator, change),
            };
            (client, returned)
        });
        self.busy.insert(letter, RunningOperation { begun, task });
    }

    fn make(&self, letter: char, operation: &Operation) -> PlayedClient {
        self.service.testbed.hosts().number_next(number_of(letter));
        let made = match operation.is_of_configuration() {
            false => self.service.clerk.as_ref().map(|make| PlayedClient::Clerk(make(None))),
            true => self.service.administrator.as_ref().map(|make| PlayedClient::Administrator(make(letter))),
        };
        made.expect("the parser accepts only the operations that the lab has")
    }

    /// Whether a put to this key may take effect at any moment.
    fn may_be_written(&self, key: &str) -> bool {
        let writes = |busy: &RunningOperation| match &busy.begun.operation {
            Operation::Put { key: written, .. } => written == key,
            _ => false,
        };
        self.busy.values().any(writes) || self.abandoned.iter().any(|other| other == key)
    }

    pub(super) fn has_finished(&self) -> bool {
        self.busy.values().any(|busy| busy.task.is_done_within(Duration::ZERO))
    }

    /// Takes one operation that has returned, and makes its client idle.
    pub(super) fn take_finished(&mut self) -> Option<(char, Begun, OperationResult)> {
        let (&letter, _) = self.busy.iter().find(|(_, busy)| busy.task.is_done_within(Duration::ZERO))?;
        let RunningOperation { begun, task } = self.busy.remove(&letter)?;
        let (client, returned) = task.join();
        self.idle.insert(letter, client);
        if let (Some(key), OperationResult::OfKey(version)) = (begun.operation.key(), &returned) {
            self.versions.insert(key.to_owned(), self.version(key).max(*version));
        }
        Some((letter, begun, returned))
    }

    /// Drops a client, or leaves its operation to itself.
    pub(super) fn retire(&mut self, letter: char) {
        self.retired.push(letter);
        self.idle.remove(&letter);
        if let Some(Operation::Put { key, .. }) = self.busy.remove(&letter).map(|busy| busy.begun.operation) {
            self.abandoned.push(key);
        }
    }
}

fn input(operation: &Operation) -> KvInput {
    match operation {
        Operation::Put { key, value, .. } => KvInput::put(key.as_str(), value.as_str()),
        Operation::Append { key, value } => KvInput::append(key.as_str(), value.as_str()),
        other => KvInput::get(other.key().unwrap_or_default()),
    }
}

/// Executes an operation, and returns the version that its key then has at least. `known` is that version before it.
/// If that `is_exact`, the true result of a put is known, and `Maybe` needs a reason.
fn with_versions(clerk: &mut versioned::TestClerk, operation: &Operation, known: u64, is_exact: bool) -> u64 {
    let Operation::Put { key, value, version: Some(version) } = operation else {
        return clerk.version(operation.key().unwrap_or_default());
    };
    if is_exact {
        let (truth, why) = match known {
            _ if *version == known => (Ok(()), "the key had this version, and no other clerk wrote it"),
            0 => (Err(PutError::NoKey), "only version 0 creates a key"),
            _ => (Err(PutError::Version), "the key has another version"),
        };
        clerk.check_put(key, value, *version, truth, why);
        return known + u64::from(truth.is_ok());
    }
    match clerk.put(key, value, *version) {
        Ok(()) => version + 1,
        // The key has had this version, so it has a later one now, by this put or by another.
        Err(PutError::Version | PutError::Maybe) if *version <= known => version + 1,
        Err(_) => known,
    }
}

fn administer(administrator: &mut dyn Administrator, change: Option<Change>) -> OperationResult {
    let refusal = change.and_then(|change| administrator.change(change).err());
    OperationResult::OfConfiguration(refusal, administrator.query())
}
