//! The tests of one clerk that a store with versions must pass, on one server or on several.
//!
//! They need a reliable network, and most an empty store. Each begins with a get, so that there is a leader. They do
//! not rely on the clerk to ask that leader first.

use labrpc::{Fate, Kind, Notice, Priority};
use test_runner::Node;

use super::{PutError, TestClerk};
use crate::ELECTION;
use crate::Endpoint;
use crate::message_control::{End, MessageControl};
use crate::testbed::Testbed;

/// A put takes effect only if it names the key's current version.
pub fn versions(clerk: &mut TestClerk) {
    clerk.check_missing("k");
    clerk.check_put("k", "first", 0, Ok(()), "version 0 creates a key");
    clerk.check("k", "first", 1);
    clerk.check_put("k", "old", 0, Err(PutError::Version), "the key exists, and has version 1");
    clerk.check_put("k", "early", 2, Err(PutError::Version), "the key has only version 1");
    clerk.check("k", "first", 1);
    clerk.check_put("k", "", 1, Ok(()), "the key has version 1");
    clerk.check_get("k", Some(("", 2)), "an empty value is a value like any other");
    clerk.check_put("other", "x", 1, Err(PutError::NoKey), "only version 0 creates a key");
    clerk.check_missing("other");
}

/// Keys and values up to these lengths in bytes are stored, and longer ones are refused.
pub fn limits(clerk: &mut TestClerk, max_key: usize, max_value: usize) {
    let (key, value) = ("k".repeat(max_key), "v".repeat(max_value));
    clerk.check_missing(&key);
    clerk.check_put(&key, &value, 0, Ok(()), "key and value are just within their limits");
    let (refused, why) = (Err(PutError::TooLarge), "a clerk must call `check_size` before it sends a put");
    let (run, name) = (clerk.run().clone(), Endpoint::Clerk(clerk.number()).to_string());
    let replies = run.replies_to(&name);
    clerk.check_put(&format!("{key}k"), "", 0, refused, why);
    clerk.check_put(&key, &format!("{value}v"), 1, refused, why);
    run.warn_if(
        run.replies_to(&name) != replies,
        "a put that is too large is sent to a server, but needs no request",
    );
    clerk.check(&key, &value, 1);
    clerk.check_missing(&format!("{key}k"));
}

/// The first request of each operation is lost. A put that then succeeds is certain. A refused one need not be.
pub fn lost_requests(clerk: &mut TestClerk, control: &MessageControl) {
    let from = clerk.end();
    let lose = |notice| control.next(Kind::Request, from, End::AnyServer, Fate::Drop(notice));
    clerk.check_missing("k");
    for (version, notice) in [(0, Notice::AtOnce), (1, Notice::ByTimeout)] {
        lose(notice);
        clerk.check_put("k", "new", version, Ok(()), "the key had this version, and no other clerk wrote it");
        let why = "an earlier put has replaced this version";
        lose(notice);
        clerk.check_put("k", "old", version, Err(PutError::Version), why);
        clerk.check_put("k", "old", version, Err(PutError::Version), why);
        lose(notice);
        clerk.check_put("other", "x", 1, Err(PutError::NoKey), "only version 0 creates a key");
        lose(notice);
        clerk.check("k", "new", version + 1);
    }
}

/// In each operation, the first reply of each server is lost, and so that of the server that executes it. A put takes
/// effect once, and returns `Ok` or `Maybe`.
pub fn lost_replies(clerk: &mut TestClerk, control: &MessageControl) {
    let to = clerk.end();
    clerk.check_missing("k");
    for (version, notice) in [(0, Notice::AtOnce), (1, Notice::ByTimeout)] {
        control.lose_first_replies(to, notice);
        clerk.write("k", "v", version);
        control.lose_first_replies(to, notice);
        clerk.check("k", "v", version + 1);
    }
    control.calm();
}

/// A leader is deposed after it has passed a put of `key` on, and answers that it does not lead. The next leader
/// commits the put, so its repetition is refused. No message of the clerk is lost.
///
/// The three servers are the group that has the key, beginning with its leader. Returns the clerk.
#[track_caller]
pub fn deposed_leader<N: Node>(
    testbed: &Testbed<N>,
    [leader, follower, outsider]: [usize; 3],
    mut clerk: TestClerk,
    key: &str,
) -> TestClerk {
    let term = |server| testbed.cluster().state(server).map(|state| state.term);
    let prepare = |missed: &str, is_ready: &dyn Fn() -> bool| {
        testbed.prepare(3 * ELECTION, missed, || is_ready().then_some(())).is_some()
    };
    testbed.phase(format!("server {outsider} is cut off, and its term rises"));
    testbed.set_group_links(outsider, false);
    // With pre-vote (thesis, section 9.6), the term stays. The follower must then depose the leader, before the clerk
    // gives up waiting. So its clock runs fast.
    let has_risen = (0..300).any(|_| {
        testbed.sleep(ELECTION / 100);
        term(outsider) > term(leader)
    });
    let version = clerk.version(key);

    testbed.phase(format!("server {follower} receives a put, but the leader does not learn that"));
    let rules = testbed.network().rules();
    rules.add(
        Priority::High,
        format!("drop each reply from server {follower} to server {leader}"),
        move |message| {
            let ends = [message.from, message.to].map(|name| Endpoint::of(name).server());
            (message.kind == Kind::Reply && ends == [Some(follower), Some(leader)])
                .then_some(Fate::Drop(Notice::AtOnce))
        },
    );
    if !has_risen {
        testbed.set_drift(follower, 9_000_000);
    }
    let saved = || testbed.cluster().disk(follower).state_size();
    let (saved_before, old_term, written) = (saved(), term(leader), key.to_owned());
    let put = testbed.spawn("put", move || {
        clerk.write(&written, "new", version);
        clerk
    });
    prepare("the leader did not pass the put on", &|| saved() != saved_before);

    testbed.phase(format!("server {outsider} returns, and the leader is deposed"));
    if !has_risen {
        rules.add(Priority::High, format!("drop each request of server {leader}"), move |message| {
            let is_its = message.kind == Kind::Request && Endpoint::of(message.from).server() == Some(leader);
            is_its.then_some(Fate::Drop(Notice::AtOnce))
        });
    }
    testbed.set_group_links(outsider, true);
    prepare("the leader was not deposed", &|| term(leader) > old_term);
    if !has_risen {
        testbed.set_drift(follower, 0);
    }
    rules.clear();
    let mut clerk = put.join();
    clerk.check(key, "new", version + 1);
    clerk
}
