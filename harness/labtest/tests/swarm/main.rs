//! The engine on a toy service: it detects each planted mistake, and passes the correct service.

use std::sync::Arc;
use std::time::Duration;

use labrpc::{Network, NetworkOptions, Threads};
use labtest::swarm::{Fault, Operation, Swarm, warn_of_growth};
use labtest::{Cluster, Node, Run};

mod faults;

#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labrpc::service! {
    service "echo" {
        trait EchoService; client EchoClient;
        rpc echo(u64) -> u64;
    }
}

#[derive(Clone)]
struct Server;

impl EchoService for Server {
    fn echo(&self, number: u64) -> labrpc::Result<u64> {
        Ok(number)
    }
}

impl Node for Server {
    fn services(&self) -> Vec<labrpc::Service> {
        vec![Server.into_service()]
    }

    fn kill(&self) {}
}

/// Three running servers, and a client for each.
fn cluster(run: &Run) -> (Cluster<Server>, Vec<EchoClient>) {
    let network = Network::new(NetworkOptions { seed: run.seed(), ..NetworkOptions::default() });
    let cluster = Cluster::new(run, network, 3, |_| Server);
    let clients = Vec::from_iter((0..3).map(|server| {
        cluster.start(server);
        let client = cluster.network().client("client", &Cluster::<Server>::name(server), Arc::new(Threads));
        cluster.network().enable(&client, true);
        EchoClient::new(client)
    }));
    (cluster, clients)
}

fn has_warned(run: &Run, of: &str) -> bool {
    labtest::observe(|| format!("{:?}", run.shared.notes.lock()).contains(of))
}

/// Asks all servers until `needed` of them answer.
const ASK: &[Operation<(Run, Vec<EchoClient>, usize)>] = &[("ask", |(run, servers, needed), _| {
    while servers.iter().filter(|server| server.echo(&1).wait().is_ok()).count() < *needed {
        run.sleep(Duration::from_millis(100));
    }
})];

#[test]
fn lasting_faults_stop_only_a_client_that_needs_every_server() {
    labtest::run(|run| {
        let (cluster, servers) = cluster(run);
        let mut swarm = Swarm::new(run, &cluster, &[Fault::Crash]);
        let modest = swarm.client((run.clone(), servers.clone(), 2), ASK);
        swarm.client((run.clone(), servers, 3), ASK);
        swarm.storm(Duration::from_secs(1));
        assert_eq!(swarm.keep_majorities().len(), 2);
        swarm.wait_for_client(modest);
        assert!(!swarm.clients_finish_within(Duration::from_secs(10)));
    });
}

#[test]
fn only_calls_without_a_pause_earn_a_warning() {
    const POLL: &[Operation<(Run, EchoClient, Duration)>] = &[("poll", |(run, server, pause), _| {
        for _ in 0..200 {
            let _ = server.echo(&1).wait();
            run.sleep(*pause);
        }
    })];
    labtest::run(|run| {
        let (cluster, servers) = cluster(run);
        for pause in [Duration::from_millis(10), Duration::ZERO] {
            let mut swarm = Swarm::new(run, &cluster, &[]);
            swarm.client((run.clone(), servers[0].clone(), pause), POLL);
            swarm.warn_of_idle_calls();
            swarm.finish();
            assert_eq!(has_warned(run, "none can succeed"), pause.is_zero());
        }
    });
}

#[test]
fn only_memory_without_a_limit_earns_a_warning() {
    labtest::run(|run| {
        let (cluster, _) = cluster(run);
        for limit in [80, usize::MAX] {
            let mut kept = Vec::new();
            warn_of_growth(run, &cluster, || {
                kept.push([0_u64; 4]);
                kept.truncate(limit);
            });
            std::hint::black_box(kept);
            assert_eq!(has_warned(run, "memory grows"), limit == usize::MAX);
        }
    });
}
