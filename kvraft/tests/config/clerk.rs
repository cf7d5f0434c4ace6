//! A clerk for tests: the student's clerk, with every operation recorded and supervised.

use linearizability::models::{KvInput, KvStore};
use service_testbed::kv::{self, WrongRead};

use super::{Config, adapter};

/// An operation: a key, and the value to write.
#[derive(Clone, Copy)]
pub(crate) enum Op<'a> {
    Get(&'a str),
    Put(&'a str, &'a str),
    Append(&'a str, &'a str),
}

/// Executes a clerk's operations. The tests of the harness itself use stores that make mistakes on purpose.
pub(crate) type Store = Box<dyn FnMut(Op<'_>) -> String + Send>;

/// A clerk of the store. When it is dropped, its connections close.
pub(crate) type TestClerk = kv::TestClerk<Supervised>;

/// A [`Store`] whose operations the harness records and supervises.
pub(crate) struct Supervised {
    cfg: Config,
    clerk: service_testbed::Clerk<KvStore>,
    store: service_testbed::Deferred<Store>,
}

impl Config {
    /// Makes a clerk that reaches all servers.
    pub(crate) fn clerk(&self) -> TestClerk {
        self.clerk_at(&self.all().collect::<Vec<_>>())
    }

    /// Makes a clerk that knows all servers, in a random order, and reaches only these.
    pub(crate) fn clerk_at(&self, servers: &[usize]) -> TestClerk {
        TestClerk::new(self.supervised(servers))
    }

    pub(super) fn supervised(&self, servers: &[usize]) -> Supervised {
        let clerk = self.clerks.clerk(self.clerk_host(servers));
        let make = self.setting.clerk;
        let store = clerk.defer(move |clients| adapter::store(make, clients));
        Supervised { cfg: self.clone(), clerk, store }
    }
}

impl kv::Store for Supervised {
    fn number(&self) -> usize {
        self.clerk.number()
    }

    fn execute(&mut self, input: &KvInput) -> String {
        let op = match input {
            KvInput::Get { key } => Op::Get(key),
            KvInput::Put { key, value } => Op::Put(key, value),
            KvInput::Append { key, value } => Op::Append(key, value),
        };
        let value = self.clerk.execute(input, || self.store.made()(op));
        // A server that was ever in a minority may not have been able to commit, and so to trim its log.
        if self.cfg.setting.max_raft_state.is_some() && !self.cfg.was_partitioned() {
            self.cfg.check_log_sizes();
        }
        value
    }

    fn fail(&self, read: WrongRead<'_>) -> ! {
        self.cfg.fail_under(read.rule, read.text)
    }
}
