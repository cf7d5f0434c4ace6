//! [`Config`]: the cluster that a test gets. Each Raft server has a service, which checks what its peer applies.
//!
//! MIT's tests, in `lab_2a.rs` to `lab_2d.rs`, use these functions of it:
//!
//! | function | what it does |
//! |---|---|
//! | `check_one_leader()` | returns the leader. Fails if two lead one term, or if there is none within about 5 s |
//! | `check_no_leader()` | fails if a connected server claims to lead |
//! | `check_terms()` | returns the term of the connected servers. Fails if they keep differing |
//! | `one(command, n)` | gives a command to the leader, waits until `n` servers have applied it, and returns its index |
//! | `one_retry(command, n)` | the same, but it repeats a command that is not applied soon, even in the same term |
//! | `index_of_command(n)` | `n`, unless an election has made `one` repeat a command |
//! | `start(server, command)` | calls `start` of one server, and does not wait |
//! | `wait(index, n)` | waits until `n` servers have applied `index`, and returns the command |
//! | `check_applied_nowhere(index)` | fails if any server has applied `index` |
//! | `disconnect(server)`, `connect(server)` | cut and restore the links of a server |
//! | `crash(server)`, `restart(server)` | stop a server, and start it from its disk without links |
//! | `bring_back(server)` | restarts and connects a server |
//! | `set_net(net)` | makes the network reliable, unreliable or reordering |
//! | `rpcs()`, `bytes()` | count the traffic so far |
//! | `all()`, `after(server, i)` | all servers, and the `i`-th after one |
//! | `random_server()`, `random_command()` | draw from the seed |
//! | `sleep(time)`, `spawn(name, f)` | wait, and do something at the same time |
//! | `must(limit, ready, violation)` | waits for a result, and fails after one of the `limits` |
//! | `prepare(time, missed, ready)` | waits for a precondition. Without it, the run counts as not exercised |
//! | `phase(title)` | names the next part of the test for the report |
//! | `check_under(rule, holds, text)` | fails under a rule, unless a condition holds |
//!
//! Many threads can use a `Config` at once. Its waits end when the run is over. Its checks fail the run with a message
//! for the student, at the line of the test. The code of these functions, and those for our own tests, are in
//! `harness/raft-testbed/src/testbed`.

pub(crate) mod adapter;
pub(crate) mod backtracking;
pub(crate) mod checks;
pub(crate) mod limits;

use std::ops::Deref;

use labtest::{Task, TestName};
pub(crate) use raft_testbed::{
    ELECTION, Net, Peer, SNAPSHOT_INTERVAL, Server, Solution, run_own_scenarios, run_random_moves,
    run_scenario, scene,
};
use raft_testbed::{Kind, Setup, Testbed};

pub(crate) use adapter::Adapter;

/// A cluster under test. Clones refer to the same cluster. A file of tests may add functions with `impl Config`.
#[derive(Clone)]
pub(crate) struct Config(Testbed);

impl Deref for Config {
    type Target = Testbed;

    fn deref(&self) -> &Testbed {
        &self.0
    }
}

impl Config {
    /// Runs `f` at the same time as the rest of the test.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        name: impl Into<String>,
        f: impl FnOnce(&Config) -> T + Send + 'static,
    ) -> Task<T> {
        let cfg = self.clone();
        self.0.spawn(name, move || f(&cfg))
    }
}

// The functions that take a test's body are inlined. Otherwise the compiler puts all bodies into one unit, and compiles
// them all again if one uses a generic function that the student has just begun to use.

/// Runs a test with this number of servers, all connected. It also fails after a needless election, or if a server does
/// not catch up at the end.
#[inline(always)]
pub(crate) fn raft_test<F: Fn(&Config) + Send + Sync + 'static>(servers: usize, net: Net, body: F) {
    run(TestName::of::<F>(), Setup { kind: Kind::Ordinary, servers, net, snapshots: false }, Box::new(body));
}

/// Like [`raft_test`], with a service that makes snapshots.
#[inline(always)]
pub(crate) fn snapshot_test<F: Fn(&Config) + Send + Sync + 'static>(servers: usize, net: Net, body: F) {
    run(TestName::of::<F>(), Setup { kind: Kind::Ordinary, servers, net, snapshots: true }, Box::new(body));
}

/// Like [`raft_test`], for one of MIT's tests. It adds no demands at the end.
#[inline(always)]
pub(crate) fn mit_test<F: Fn(&Config) + Send + Sync + 'static>(servers: usize, net: Net, body: F) {
    run_mit(
        TestName::of::<F>(),
        Setup { kind: Kind::Ordinary, servers, net, snapshots: false },
        Box::new(body),
    );
}

/// Like [`mit_test`], with a service that makes snapshots.
#[inline(always)]
pub(crate) fn mit_snapshot_test<F: Fn(&Config) + Send + Sync + 'static>(servers: usize, net: Net, body: F) {
    run_mit(
        TestName::of::<F>(),
        Setup { kind: Kind::Ordinary, servers, net, snapshots: true },
        Box::new(body),
    );
}

/// Runs a test that creates one particular schedule, for which the paper prescribes the result. `F`, a closure in the
/// test function, gives the test its name. Elections are allowed at any time. The test has fewer seeds than others,
/// because it hardly depends on chance.
#[inline(always)]
pub(crate) fn targeted_test<F>(
    servers: usize,
    net: Net,
    snapshots: bool,
    body: impl Fn(&Config) + Send + Sync + 'static,
) {
    run_targeted(TestName::of::<F>(), servers, net, snapshots, Box::new(body));
}

pub(crate) fn run_targeted(name: TestName, servers: usize, net: Net, snapshots: bool, body: Body) {
    run(name, Setup { kind: Kind::Targeted, servers, net, snapshots }, body);
}

/// Runs a test that only warns, on three servers. Its findings do not depend on the seed.
#[inline(always)]
pub(crate) fn advice_test<F: Fn(&Config) + Send + Sync + 'static>(snapshots: bool, body: F) {
    let setup = Setup { kind: Kind::Advice, servers: 3, net: Net::Reliable, snapshots };
    run(TestName::of::<F>(), setup, Box::new(body));
}

/// A process runs a body only once. As a `dyn Fn`, each would be compiled twice.
type Body = Box<dyn FnOnce(&Config) + Send>;

fn run(name: TestName, setup: Setup, body: Body) {
    raft_testbed::run(&Adapter, name, setup, Box::new(move |testbed| body(&Config(testbed.clone()))));
}

fn run_mit(name: TestName, setup: Setup, body: Body) {
    raft_testbed::run_mit(&Adapter, name, setup, Box::new(move |testbed| body(&Config(testbed.clone()))));
}
