//! Promises that servers keep whatever they are asked.

use std::sync::Arc;

use labrpc::{Client, Event, Kind, Method, Observer, RpcError, Step, Threads};
use labtest::{observe, rules};
use parking_lot::Mutex;
use rand::RngExt;

use crate::config::limits::SAVED;
use crate::config::{Config, ELECTION, Endpoint, NO_SNAPSHOTS, Net, THREADS_END, kv_test};
use crate::targeted::{demand_arrival, expect_request};

/// This includes threads that wait for an answer from a majority.
#[test]
fn killed_threads_end_3A() {
    kv_test(3, Net::Reliable, NO_SNAPSHOTS, |cfg| {
        cfg.clerk().put("k", "v");
        let leader = cfg.leader();
        let others: Vec<usize> = cfg.all().filter(|&server| server != leader).collect();

        cfg.phase("no operation can complete");
        cfg.partition(&[&[leader], &others]);
        let control = cfg.control_messages();
        for i in 0..3 {
            let mut clerk = cfg.clerk_at(&[leader]);
            expect_request(&control, &clerk, leader);
            let _waits = cfg.spawn(format!("client {i}"), move |_| clerk.append("k", "more"));
        }
        demand_arrival(cfg, &control, leader);

        cfg.phase("kill all");
        cfg.all().for_each(|server| cfg.kill(server));
        cfg.sleep(THREADS_END.duration());
        cfg.check_killed_threads_ended();
    });
}

/// A server keeps its state on its disk and nowhere else, snapshots included. A `static` survives a simulated
/// crash, but not a real one.
#[test]
fn nothing_but_the_disk_3B() {
    kv_test(3, Net::Reliable, Some(1000), |cfg| {
        const LETTERS: usize = 100;
        const KEYS: usize = 30;
        cfg.phase("values that no server can store in fewer bytes");
        let (mut clerk, mut random) = (cfg.clerk(), cfg.rng("values"));
        for key in 0..KEYS {
            let value: String = (0..LETTERS).map(|_| char::from(random.random_range(b'a'..=b'z'))).collect();
            clerk.put(&key.to_string(), &value);
        }
        // A solution may make its snapshot a while after it applies.
        cfg.sleep(ELECTION);
        for server in cfg.all() {
            // A random letter carries 4.7 bits, so a complete state needs more than half a byte for each
            // letter.
            let is_saved = cfg.demand(SAVED).wait(&mut || 2 * cfg.disk_size(server) >= LETTERS * KEYS);
            cfg.check_under(&rules::PERSIST_BEFORE_ANSWER, is_saved, || {
                let bytes = cfg.disk_size(server);
                format!(
                    "{KEYS} values of {LETTERS} random letters each were put, but server {server} has only \
                     {bytes} bytes on its disk\n\
                     rule: a snapshot contains everything that the log no longer has (section 7)"
                )
            });
        }

        cfg.phase("another cluster in the same process, on empty disks");
        cfg.check_begins_anew("0");
    });
}

/// Requests that cannot be decoded get an error as answer and change nothing.
#[test]
fn garbage_requests_do_no_harm() {
    static NO_SUCH: Method = Method::new::<(), ()>("kv", "no_such_procedure");
    kv_test(3, Net::Reliable, NO_SNAPSHOTS, |cfg| {
        let overheard = Arc::new(Overheard::default());
        cfg.network().observe(overheard.clone());
        let mut clerk = cfg.clerk();
        clerk.put("k", "v");
        clerk.check("k", "v");
        clerk.append("k", "w");

        cfg.phase("requests are cut short, or too long");
        let outsider = outsider(cfg, cfg.leader());
        for (method, bytes) in overheard.requests.lock().clone() {
            let mut garbage: Vec<Vec<u8>> = (0..bytes.len()).map(|len| bytes[..len].to_vec()).collect();
            garbage.push([bytes.as_slice(), &[0]].concat());
            for bytes in garbage {
                let len = bytes.len();
                let answer = outsider.call_raw(method, bytes).wait();
                cfg.check(matches!(answer, Err(RpcError::Decode(_))), || {
                    format!("{method} with {len} bytes of garbage was answered with {answer:?}")
                });
            }
        }
        assert_eq!(outsider.call_raw(&NO_SUCH, Vec::new()).wait(), Err(RpcError::NoSuchMethod));
        clerk.check("k", "vw");
    });
}

/// A client of `server` that is not a clerk.
fn outsider(cfg: &Config, server: usize) -> Client {
    let client = cfg.network().client("outsider", &Endpoint::Server(server).to_string(), Arc::new(Threads));
    cfg.network().enable(&client, true);
    client
}

/// The requests of the first clerk, which the code under test has made.
#[derive(Default)]
struct Overheard {
    requests: Mutex<Vec<(&'static Method, Vec<u8>)>>,
}

impl Observer for Overheard {
    fn observe(&self, event: &Event<'_>) {
        let envelope = &event.envelope;
        if let (Kind::Request, Step::Sent, "clerk 0", Some(bytes)) =
            (envelope.kind, event.step, envelope.from, envelope.bytes)
        {
            observe(|| self.requests.lock().push((envelope.method, bytes.to_vec())));
        }
    }
}
