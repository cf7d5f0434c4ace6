//! The clerks' operations for tests with random faults, and the test of that kind that all replicated stores share.

use std::time::Duration;

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use test_runner::swarm::{Fault, Operation, Swarm, ask_each_replica, warn_of_growth};

use crate::scenarios::{ReplicatedStore, StoreClerk};
use crate::{kv, versioned};

/// The length of a period of random faults. Its longest faults outlast an election.
pub const STORM: Duration = Duration::from_secs(3);

/// A client of a store. The history judges its answers.
pub struct Client<C> {
    clerk: C,
    new_clerk: Box<dyn Fn() -> C + Send>,
    keys: Vec<String>,
    writes: usize,
}

impl<C> Client<C> {
    /// A client that uses these keys, of which there must be at least one.
    pub fn new(keys: &[String], new_clerk: impl Fn() -> C + Send + 'static) -> Client<C> {
        Client { clerk: new_clerk(), new_clerk: Box::new(new_clerk), keys: keys.to_vec(), writes: 0 }
    }

    fn key(&self, random: &mut StdRng) -> String {
        self.keys.choose(random).expect("a client has keys").clone()
    }

    /// A text that no other write has.
    fn text(&mut self, clerk: usize) -> String {
        self.writes += 1;
        kv::appends::text(clerk, self.writes)
    }

    /// Replaces the clerk by a new one, but only rarely, because long-lived clerks must be tested too.
    fn perhaps_renew(&mut self, random: &mut StdRng) {
        if random.random_ratio(1, 50) {
            self.clerk = (self.new_clerk)();
        }
    }
}

/// The operations of a store with get, put and append.
pub fn kv_operations<S: kv::Store>() -> [Operation<Client<kv::TestClerk<S>>>; 4] {
    [
        ("get", |client, random| {
            client.perhaps_renew(random);
            let key = client.key(random);
            client.clerk.get(&key);
        }),
        ("append", |client, random| {
            let clerk = client.clerk.number();
            let (key, text) = (client.key(random), client.text(clerk));
            client.clerk.append(&key, &text);
        }),
        ("get and put", |client, random| {
            let clerk = client.clerk.number();
            let (key, text) = (client.key(random), client.text(clerk));
            client.clerk.get(&key);
            client.clerk.put(&key, if random.random_ratio(1, 4) { "" } else { &text });
        }),
        ("append and get", |client, random| {
            let clerk = client.clerk.number();
            let (key, text) = (client.key(random), client.text(clerk));
            client.clerk.append(&key, &text);
            client.clerk.get(&key);
        }),
    ]
}

/// The operations of a store whose puts name a version.
pub const VERSIONED_OPERATIONS: &[Operation<Client<versioned::TestClerk>>] = &[
    ("get", |client, random| {
        client.perhaps_renew(random);
        client.clerk.get(&client.key(random));
    }),
    ("put", |client, random| {
        let (key, text) = (client.key(random), client.text(client.clerk.number()));
        let version = client.clerk.version(&key);
        let _ = client.clerk.put(&key, &text, version);
    }),
    ("put of an empty or unchanged value", |client, random| {
        let key = client.key(random);
        let (value, version) = client.clerk.get(&key).unwrap_or_default();
        let _ = client.clerk.put(&key, if random.random() { "" } else { &value }, version);
    }),
    ("put at a wrong version", |client, random| {
        let key = if random.random_ratio(1, 4) { "missing".to_owned() } else { client.key(random) };
        let older = client.clerk.version(&key).checked_sub(1).filter(|_| random.random());
        // No key ever reaches this version, so even a late request cannot succeed.
        let _ = client.clerk.put(&key, "refused", older.unwrap_or(1 << 40));
    }),
];

/// Three clerks work on a replicated store in rounds of mixed faults. Each replica is then asked for all
/// keys, and waste is measured. `extra` are the faults that the lab allows beyond the usual ones.
pub fn replicated_store<S>(cfg: &S, extra: &[Fault], operations: &[Operation<Client<S::Clerk>>])
where
    S: ReplicatedStore + Clone + Send + 'static,
{
    let keys = ["a", "b", ""].map(String::from);
    let new_clerk = |cfg: &S| cfg.clerk_at(&Vec::from_iter(cfg.all()));
    let mut swarm = Swarm::new(cfg, cfg.cluster(), &[Fault::USUAL, extra].concat());
    cfg.expect_partitions();
    for _ in 0..3 {
        let cfg = cfg.clone();
        swarm.client(Client::new(&keys, move || new_clerk(&cfg)), operations);
    }
    let mut clerk = new_clerk(cfg);
    for _ in swarm.rounds(3) {
        swarm.round(STORM);
        ask_each_replica(cfg, cfg.cluster(), 0, || keys.iter().for_each(|key| clerk.read(key)));
    }
    swarm.round_with_comeback(0, |_| ());
    swarm.round_without_leaders();
    if cfg.max_raft_state().is_some() {
        let mut version = 0;
        warn_of_growth(cfg, cfg.cluster(), || {
            clerk.write("steady", "value", version);
            clerk.read("steady");
            version += 1;
        });
    }
    cfg.check_logs_trimmed(cfg.all(), cfg.max_raft_state());
}
