//! Lab KV2: the server and its clerk.

use std::time::Duration;

use kvsingle::{Clerk, KvClient, MAX_KEY_BYTES, MAX_VALUE_BYTES};
use labkit::Workers;
use labkit::versioned::{PutError, Tally, keep_writing, scenarios};
use labtest::rules;

use crate::config::limits::MEMORY;
use crate::config::{Config, Net, server_test};

/// A put creates a key with version 0, and with no other.
#[test]
fn reliable_put_KV2() {
    server_test(Net::Reliable, |cfg| {
        let mut clerk = cfg.clerk();
        clerk.check_put("k", "first", 0, Ok(()), "version 0 creates a key");
        clerk.check("k", "first", 1);
        clerk.check_put("k", "first", 0, Err(PutError::Version), "the key exists, and has version 1");
        clerk.check_put("other", "x", 1, Err(PutError::NoKey), "only version 0 creates a key");
        clerk.check_missing("other");
    });
}

/// The clerk refuses keys and values above the limits. The server refuses a version that is too high, and stores an
/// empty value.
#[test]
fn too_large_KV2() {
    server_test(Net::Reliable, |cfg| {
        let mut clerk = cfg.clerk();
        scenarios::versions(&mut clerk);
        scenarios::limits(&mut clerk, MAX_KEY_BYTES, MAX_VALUE_BYTES);
    });
}

/// Of all clerks that put at one version, one succeeds.
#[test]
fn put_concurrent_reliable_KV2() {
    server_test(Net::Reliable, |cfg| {
        if compete(cfg, Duration::from_secs(1)).uncertain() > 0 {
            let text = "a put returned `Maybe`, although no message was lost: a clerk must wait at least 100 ms for \
                 an answer";
            cfg.fail_if_virtual(&rules::CLERKS_ANSWERED, text);
        }
    });
}

/// Like `put_concurrent_reliable_KV2`, while messages are lost.
#[test]
fn put_concurrent_unreliable_KV2() {
    server_test(Net::Unreliable, |cfg| {
        cfg.reached(compete(cfg, Duration::from_secs(2)).uncertain() > 0, "no put returned `Maybe`");
    });
}

fn compete(cfg: &Config, length: Duration) -> Tally {
    cfg.phase("ten clerks compete for one key");
    let clone = cfg.clone();
    let workers = Workers::start(cfg, "worker", 10, move |_, stop| {
        keep_writing(&mut clone.clerk(), &["k".to_owned()], stop)
    });
    cfg.sleep(length);
    let tally: Tally = workers.finish().into_iter().sum();
    cfg.phase("the version counts the puts that took effect");
    tally.check(&mut cfg.clerk());
    tally
}

/// The server remembers nothing about its clients.
#[test]
fn memory_many_clients_KV2() {
    // The heap is measured exactly, so a tenth of MIT's number is enough.
    const CLERKS: u64 = 2_000;
    const WARM_UP: u64 = 200;
    server_test(Net::Near, |cfg| {
        let server = KvClient::new(cfg.other_host("many clerks").remove(0));
        let value = "v".repeat(1000);
        let heap_after = |versions: std::ops::Range<u64>| {
            for version in versions {
                let result = Clerk::new(server.clone()).put("k", &value, version);
                cfg.check(matches!(result, Ok(()) | Err(kvsingle::PutError::Maybe)), || {
                    format!("a put at the key's version {version} returned {result:?}")
                });
            }
            // The timers of the calls expire meanwhile.
            cfg.sleep(Duration::from_secs(10));
            labtest::heap_bytes()
        };
        let Some(before) = heap_after(0..WARM_UP) else {
            return cfg.skipped("skipped in real time: only the simulation measures the heap");
        };
        cfg.phase("each of many clerks replaces the value of one key, and leaves");
        let after = heap_after(WARM_UP..WARM_UP + CLERKS).expect("it was measured before");
        let each = after.saturating_sub(before) as u64 / CLERKS;
        cfg.check(cfg.is_within(MEMORY, each), || {
            format!(
                "the memory grew by {each} bytes for each of {CLERKS} clerks, more than {MEMORY}: the \
                 server must keep nothing about clients, requests or old values"
            )
        });
    });
}

/// A repeated put that succeeds is certain. One that is refused is not.
#[test]
fn lost_requests_KV2() {
    server_test(Net::Near, |cfg| scenarios::lost_requests(&mut cfg.clerk(), &cfg.control_messages()));
}

/// A put whose reply is lost takes effect once, and returns `Maybe`.
#[test]
fn lost_replies_KV2() {
    server_test(Net::Near, |cfg| scenarios::lost_replies(&mut cfg.clerk(), &cfg.control_messages()));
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
