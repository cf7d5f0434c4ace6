//! Lab KV2: the server and its clerk.

use std::borrow::Borrow;
use std::time::Duration;

use kvsingle::{Clerk, KvClient, MAX_KEY_BYTES, MAX_VALUE_BYTES};
use labrpc::Faults;
use labtest::rules;

use crate::config::limits::MEMORY;
use crate::config::versioned::scenarios;
use crate::config::{Config, Net, PutError, Tally, Workers, keep_writing, never_gives_up, server_test};

/// A put creates a key with version 0, and with no other.
#[test]
fn reliable_put_KV2() {
    server_test(Net::Near, |cfg| {
        let mut clerk = cfg.clerk();
        clerk.check_put("k", "first", 0, Ok(()), "version 0 creates a key");
        clerk.check("k", "first", 1);
        clerk.check_put("k", "first", 0, Err(PutError::Version), "the key exists, and has version 1");
        clerk.check_put("other", "x", 1, Err(PutError::NoKey), "only version 0 creates a key");
        clerk.check_missing("other");
    });
}

/// The clerk refuses keys and values above the limits. The server refuses a version that is too high, stores an empty
/// value, and remembers nothing about its clients.
#[test]
fn too_large_KV2() {
    server_test(Net::Reliable, |cfg| {
        let mut clerk = cfg.clerk();
        scenarios::versions(&mut clerk);
        scenarios::limits(&mut clerk, MAX_KEY_BYTES, MAX_VALUE_BYTES);
        if !labtest::is_simulated() {
            return cfg
                .check_relaxed(&rules::LOG_TRIMMED, "in real time the growth of memory is not measured");
        }
        let server = client_of_crowd(cfg);
        let new_clerks = (0..500).map(|_| Clerk::new(server.clone()));
        check_memory(cfg, &server, new_clerks, "the server must keep nothing about its clients");
    });
}

/// Of all clerks that put at one version, one succeeds, and knows it.
#[test]
fn put_concurrent_reliable_KV2() {
    server_test(Net::Near, |cfg| {
        let tally = compete(cfg, "k", Duration::from_millis(250));
        let (version, certain) = (cfg.clerk().version("k"), tally.puts() - tally.uncertain());
        if version > certain {
            let text = format!(
                "the key has version {version}, but only {certain} puts returned `Ok`, although no message was lost"
            );
            cfg.fail_if_virtual(&rules::UNCERTAIN_PUT, text);
        }
    });
}

/// Like `put_concurrent_reliable_KV2`, while messages are slow, and then while they are lost.
#[test]
fn put_concurrent_unreliable_KV2() {
    server_test(Net::Reliable, |cfg| {
        if compete(cfg, "slow", Duration::from_millis(500)).uncertain() > 0 {
            let text = "a put returned `Maybe`, although no message was lost, and each took at most 10 ms";
            cfg.fail_if_virtual(&rules::UNCERTAIN_PUT, text);
        }
        cfg.phase("the network begins to lose messages");
        cfg.network().set_faults(Faults::unreliable());
        cfg.reached(compete(cfg, "k", Duration::from_secs(2)).uncertain() > 0, "no put returned `Maybe`");
    });
}

fn compete(cfg: &Config, key: &str, length: Duration) -> Tally {
    cfg.phase("ten clerks compete for one key");
    let (clone, keys) = (cfg.clone(), [key.to_owned()]);
    let workers =
        Workers::start(cfg, "worker", 10, move |_, stop| keep_writing(&mut clone.clerk(), &keys, stop));
    cfg.sleep(length);
    let tally: Tally = workers.finish().into_iter().sum();
    cfg.phase("the version counts the puts that took effect");
    tally.check(&mut cfg.clerk());
    tally
}

/// The server keeps no requests and no old values. As in MIT's test, it has met each clerk before the measurement.
#[test]
fn memory_many_clients_KV2() {
    // The heap is measured exactly, so a tenth of MIT's number is enough.
    const CLERKS: usize = 2_000;
    labtest::needs_virtual_time("only the simulation measures the heap");
    server_test(Net::Near, |cfg| {
        let server = client_of_crowd(cfg);
        let clerks = Vec::from_iter((0..CLERKS).map(|_| Clerk::new(server.clone())));
        // The versions differ, because equal requests would look like one clerk that never pauses.
        clerks.iter().zip(1..).for_each(|(clerk, version)| _ = clerk.put("missing", "", version));
        check_memory(cfg, &server, clerks.iter(), "the server must keep no requests and no old values");
    });
}

/// A connection to the server for many clerks, whose operations are not recorded.
fn client_of_crowd(cfg: &Config) -> KvClient {
    const MACHINE: &str = "many clerks";
    cfg.note_crowd(MACHINE);
    KvClient::new(cfg.other_host(MACHINE).remove(0))
}

/// Each of `clerks` replaces the value of one key. Fails with `advice` if the heap grows meanwhile. Needs virtual time.
#[track_caller]
fn check_memory(
    cfg: &Config,
    server: &KvClient,
    clerks: impl ExactSizeIterator<Item = impl Borrow<Clerk>>,
    advice: &str,
) {
    // These puts fill the buffers of the network.
    const WARM_UP: u64 = 200;
    let value = "v".repeat(1000);
    let put = |clerk: &Clerk, version| {
        let result = clerk.put("shared", &value, version);
        cfg.check(matches!(result, Ok(()) | Err(kvsingle::PutError::Maybe)), || {
            format!("a put at the key's version {version} returned {result:?}")
        });
    };
    let heap_bytes = || {
        // The timers of the calls expire meanwhile.
        cfg.sleep(Duration::from_secs(10));
        labtest::heap_bytes().expect("the simulation measures the heap")
    };
    (0..WARM_UP).for_each(|version| put(&Clerk::new(server.clone()), version));
    let (count, before) = (clerks.len(), heap_bytes());

    cfg.phase("each of many clerks replaces the value of one key");
    clerks.zip(WARM_UP..).for_each(|(clerk, version)| put(clerk.borrow(), version));
    let each = heap_bytes().saturating_sub(before) / count;
    cfg.check(cfg.is_within(MEMORY, each as u64), || {
        format!(
            "the memory grew by {each} bytes for each of {count} clerks, more than {MEMORY}\nrule: {advice}"
        )
    });
}

/// A repeated put that succeeds is certain. One that is refused need not be.
#[test]
fn lost_requests_KV2() {
    server_test(Net::Near, |cfg| scenarios::lost_requests(&mut cfg.clerk(), &cfg.control_messages()));
}

/// A put whose reply is lost takes effect once, and does not return `Version`.
#[test]
fn lost_replies_KV2() {
    server_test(Net::Near, |cfg| scenarios::lost_replies(&mut cfg.clerk(), &cfg.control_messages()));
}

/// A put and a get outlast a long outage.
#[test]
fn clerks_never_give_up_KV2() {
    labtest::needs_virtual_time("the outage is long");
    server_test(Net::Near, |cfg| never_gives_up(cfg, [cfg.clerk(), cfg.clerk()]));
}

/// Each put of a single clerk takes effect once, whichever messages are lost.
#[test]
fn unreliable_net_KV2() {
    server_test(Net::Unreliable, |cfg| {
        let mut clerk = cfg.clerk();
        for version in 0..100 {
            clerk.write("k", &version.to_string(), version);
            clerk.check("k", &version.to_string(), version + 1);
        }
    });
}
