//! Wrong use and hostile input: the promised reaction to each, and no harm beyond it.
//!
//! Plain `cargo test` also runs the tests that belong to no lab, so they demand only what the guides and the starter
//! do. The wording of a panic gets a warning at most, and a server need not run on after one.

use std::sync::Arc;
use std::time::Duration;

use labnode::{NotLeader, Persister};
use labrpc::{
    Client, Event, Kind, Method, Network, NetworkOptions, Observer, RpcError, Server, Step, Threads,
};
use labtest::events::Endpoint;
use labtest::{NoAnswer, panic_message, rules, show};
use parking_lot::Mutex;

use crate::config::{Adapter, Config, ELECTION, Net, Solution, adapter, limits, raft_test};
use crate::real_cluster::MAX_COMMAND_BYTES;

/// Enough time for a server to save a snapshot: `snapshot` need not wait for the disk.
const A_WHILE: Duration = Duration::from_millis(500);

/// A server must not run with persisted state that it cannot read: it might vote twice, or forget its
/// promises.
#[test]
fn damaged_disk_2C() {
    raft_test(3, Net::Reliable, |cfg| {
        cfg.one(100, 3);
        cfg.crash(1);
        let state = cfg.disk(1).state();
        cfg.check(!state.is_empty(), || {
            "server 1 has applied a command, but its disk holds no state".to_string()
        });
        let panic_on = |damaged: &[u8]| {
            let disk = Persister::new();
            disk.save(damaged.to_vec(), None);
            // Numbers that have no other reason to be in a message.
            panic_of_new(41, 37, disk)
        };
        let Some(message) = panic_on(&[0xff; 64]) else {
            cfg.fail("`Raft::new` does not panic on saved bytes that cannot be decoded, so a server can forget its log")
        };
        cfg.warn_if(!names(&message, 37), "the panic about a damaged disk does not name the server");
        // A format of appended records may take this for a write that a crash has interrupted.
        let is_accepted = panic_on(&state[..state.len() - 1]).is_none();
        cfg.warn_if(is_accepted, "`Raft::new` accepts saved state that lacks its last byte");
    });
}

#[test]
fn a_position_that_is_no_peer_is_refused() {
    labtest::run(|run| {
        for (peers, me) in [(3, 3), (3, 7)] {
            let message = panic_of_new(peers, me, Persister::new()).expect("Raft::new accepted the position");
            run.warn_if(!names(&message, me), "the panic about a wrong `me` does not name it");
        }
        panic_of_new(0, 0, Persister::new()).expect("Raft::new accepted a cluster without servers");
    });
}

/// Whether a message contains a number, however the rest is worded.
pub(crate) fn names(message: &str, number: usize) -> bool {
    message.split(|c: char| !c.is_ascii_digit()).any(|digits| digits.parse() == Ok(number))
}

#[test]
fn a_number_is_named_only_as_a_whole() {
    assert!(names("server 37: expected", 37) && names("me=37", 37));
    assert!(!names("371 bytes, 137 records, 3 and 7", 37) && !names("", 37));
}

/// Makes a call in a copy of the run, where its panic harms nothing, and returns the message of that panic. In the
/// copy no other thread of a server runs. So some designs give no reply, and the result is `None`.
pub(crate) fn panic_in_copy(cfg: &Config, call: impl FnOnce() -> Option<String>) -> Option<Option<String>> {
    let answer = match labtest::what_if(|| labcodec::encode(&call()).unwrap_or_default()) {
        Some(Ok(bytes)) => labcodec::decode(&bytes).ok(),
        Some(Err(NoAnswer::Panicked(message))) => Some(Some(message)),
        _ => None,
    };
    if answer.is_none() {
        cfg.check_relaxed(
            &rules::START_AND_STATE,
            "a call that may panic could not be tried in a copy of the run",
        );
    }
    answer
}

/// The message with which `Raft::new` panics, if it does.
pub(crate) fn panic_of_new(peers: usize, me: usize, disk: Persister) -> Option<String> {
    let network = Network::new(NetworkOptions::default());
    let client = |to| network.client("new", &Endpoint::Server(to).to_string(), Arc::new(Threads));
    let peers = (0..peers).map(client).collect();
    let (apply, _messages) = crossbeam_channel::bounded(0);
    panic_message(|| Adapter.new_peer(peers, me, disk, apply).kill())
}

#[test]
fn a_killed_server_is_no_leader_and_ignores_snapshots() {
    raft_test(3, Net::Reliable, |cfg| {
        cfg.one(100, 3);
        let leader = cfg.check_one_leader();
        let (raft, disk) = (cfg.peer(leader), cfg.disk(leader));
        // The harness must not expect heartbeats of a leader that is killed without its knowledge.
        cfg.disconnect(leader);
        raft.kill();
        raft.kill();
        assert_eq!(raft.start(b"101".to_vec()), Err(NotLeader));
        // A living server would take this snapshot.
        raft.snapshot(1, b"snapshot".to_vec());
        cfg.sleep(A_WHILE);
        assert_eq!(disk.snapshot_size(), 0);
        cfg.kill(leader);
    });
}

/// This includes threads that wait for the reply of an unreachable server, which may take 7 s.
#[test]
fn killed_threads_end_2C() {
    raft_test(3, Net::Reliable, |cfg| {
        cfg.one(100, 3);
        let leader = cfg.check_one_leader();
        cfg.phase("cut the leader off: its RPCs go nowhere, and the others elect a new leader");
        cfg.disconnect(leader);
        let _ = cfg.start(leader, 200);
        cfg.sleep(ELECTION);
        cfg.phase("kill all");
        cfg.all().for_each(|server| cfg.kill(server));
        cfg.wait_for_killed_threads();
        cfg.check_killed_threads_ended();
    });
}

/// A server keeps its state on its disk and nowhere else. A `static` survives a simulated crash, but not a
/// real one.
#[test]
fn nothing_but_the_disk_2C() {
    raft_test(3, Net::Reliable, |cfg| {
        const LETTERS: usize = 100;
        const COMMANDS: usize = 20;
        cfg.phase("commands that no server can store in fewer bytes");
        (0..COMMANDS).for_each(|_| {
            cfg.one(cfg.random_text(LETTERS), 3);
        });
        for server in cfg.all() {
            let disk = cfg.disk(server);
            let bytes = || disk.state_size() + disk.snapshot_size();
            // A random letter carries 4.7 bits, so a complete log needs more than half a byte for each
            // letter.
            let mut is_large_enough = || 2 * bytes() >= LETTERS * COMMANDS;
            // A solution may save a while after it applies.
            let is_saved = cfg.demand(limits::RESPONSE).wait(&mut is_large_enough);
            cfg.check_under(&rules::PERSIST_BEFORE_ANSWER, is_saved, || {
                format!(
                    "server {server} has applied {COMMANDS} commands of {LETTERS} random letters each, but has only \
                     {} bytes on its disk\n\
                     this test is about: the disk must contain the whole log (figure 2, log[])",
                    bytes()
                )
            });
        }

        cfg.phase("two elections");
        for command in 1..=2 {
            let leader = cfg.check_one_leader();
            cfg.disconnect(leader);
            cfg.one_retry(command, 2);
            cfg.connect(leader);
        }
        cfg.one_retry(3, 3);

        cfg.phase("another cluster in the same process, on empty disks");
        cfg.check_begins_anew();
    });
}

#[test]
fn a_snapshot_beyond_the_last_applied_entry_panics_and_an_old_one_is_ignored() {
    raft_test(3, Net::Reliable, |cfg| {
        for index in 1..=3 {
            cfg.one_at(index, 100 * index, 3);
        }
        let (raft, disk) = (cfg.peer(0), cfg.disk(0));
        if let Some(panic) = panic_in_copy(cfg, || panic_message(|| raft.snapshot(4, b"too new".to_vec()))) {
            let message = panic.expect("`snapshot` must panic for an index that was not applied yet");
            cfg.warn_if(
                !(names(&message, 4) && names(&message, 3)),
                "the panic of `snapshot` does not name both its index and the last applied one",
            );
        }

        raft.snapshot(2, b"at 2".to_vec());
        cfg.check_saved(&disk, b"at 2");
        raft.snapshot(2, b"again".to_vec());
        raft.snapshot(1, b"older".to_vec());
        cfg.sleep(A_WHILE);
        assert_eq!(disk.snapshot(), b"at 2");
        cfg.one_at(4, 400, 3);
    });
}

#[test]
fn a_command_above_the_limit_panics_and_one_at_the_limit_does_not() {
    raft_test(3, Net::Reliable, |cfg| {
        let leader = cfg.check_one_leader();
        let raft = cfg.peer(leader);
        cfg.one_at(1, "x".repeat(MAX_COMMAND_BYTES), 3);
        let start = || _ = raft.start(vec![b'x'; MAX_COMMAND_BYTES + 1]);
        let Some(panic) = panic_in_copy(cfg, || panic_message(start)) else { return };
        let message = panic.expect("`start` must panic for a command above 1 MiB");
        cfg.warn_if(
            !names(&message, MAX_COMMAND_BYTES + 1),
            "the panic about a long command does not name its size",
        );
    });
}

/// Requests that cannot be decoded get an error as reply and change nothing.
#[test]
fn garbage_requests_do_no_harm() {
    static NO_SUCH: Method = Method::new::<(), ()>("raft", "no_such_procedure");
    raft_test(3, Net::Reliable, |cfg| {
        let overheard = Overheard::listen(cfg);
        cfg.one(100, 3);
        let outsider = cfg.outsider(0);
        for (method, bytes) in overheard.requests() {
            let mut garbage: Vec<Vec<u8>> = (0..bytes.len()).map(|len| bytes[..len].to_vec()).collect();
            garbage.push([bytes.as_slice(), &[0]].concat());
            for bytes in garbage {
                let len = bytes.len();
                let answer = outsider.call_raw(method, bytes).wait();
                cfg.check(matches!(answer, Err(RpcError::Decode(_))), || {
                    format!("{method} with {len} bytes of garbage got the reply {answer:?}")
                });
            }
        }
        assert_eq!(outsider.call_raw(&NO_SUCH, Vec::new()).wait(), Err(RpcError::NoSuchMethod));
        cfg.one(200, 3);
    });
}

/// Replies that cannot be decoded have the same effect as no reply.
#[test]
fn garbage_replies_do_no_harm() {
    raft_test(3, Net::Reliable, |cfg| {
        cfg.phase("server 2 is replaced by one that replies with nonsense");
        cfg.crash(2);
        let mut impostor = Server::new("server 2", Arc::new(Threads));
        impostor.add(adapter::nonsense());
        cfg.network().add_server(impostor);
        cfg.connect(2);
        let leader = cfg.check_one_leader();
        cfg.one_retry(100, 2);

        cfg.phase("the other server is cut off: nonsense counts neither as a vote nor as an acknowledgement");
        let other = 1 - leader;
        cfg.disconnect(other);
        let index = cfg.start_on_leader(leader, 200).index;
        cfg.sleep(Duration::from_secs(1));
        cfg.check_applied_nowhere(index);

        cfg.phase("the real server is back");
        cfg.bring_back(2);
        cfg.connect(other);
        cfg.one_retry(300, 3);
    });
}

/// Indices far beyond the log crash no server and commit nothing. Figure 2 covers these, but not unknown servers or
/// numbers that overflow. A panic in a handler ends the run by itself. The server need not reply: it may drop requests
/// for votes while there is a leader (section 4.2.3 of the thesis).
#[test]
fn absurd_fields_do_no_harm() {
    const FAR: u64 = 1_000_000;
    raft_test(3, Net::Reliable, |cfg| {
        let overheard = Overheard::listen(cfg);
        cfg.one(100, 3);
        let leader = cfg.check_one_leader();
        for server in cfg.all() {
            cfg.phase(format!("absurd requests to server {server}"));
            let (outsider, vote) = (cfg.outsider(server), overheard.last("request_vote"));
            Adapter.resend_vote(&outsider, &vote, &|args| *args.last_log_index = FAR);
            // The leader is not sent these: a second leader in one term is no absurd field, but a broken
            // promise.
            if server != leader {
                let append = overheard.last("append_entries");
                for (prev_log_index, leader_commit) in [(None, FAR), (Some(FAR), FAR), (Some(FAR), 0)] {
                    Adapter.resend_append(&outsider, &append, &|args| {
                        *args.leader_commit = leader_commit;
                        *args.prev_log_index = prev_log_index.unwrap_or(*args.prev_log_index);
                    });
                }
            }
        }
        cfg.phase("the cluster continues");
        cfg.check_applied_nowhere(2);
        cfg.one_retry(200, 3);
    });
}

/// The last request of each kind that went over the network. The code under test made these messages; the
/// tests change them and send them again.
#[derive(Default)]
struct Overheard {
    requests: Mutex<Vec<(&'static Method, Vec<u8>)>>,
}

impl Overheard {
    fn listen(cfg: &Config) -> Arc<Overheard> {
        let overheard = Arc::new(Overheard::default());
        cfg.network().observe(overheard.clone());
        overheard
    }

    fn requests(&self) -> Vec<(&'static Method, Vec<u8>)> {
        self.requests.lock().clone()
    }

    fn last(&self, method: &str) -> Vec<u8> {
        let requests = self.requests.lock();
        let (_, bytes) =
            requests.iter().find(|(its, _)| its.method == method).expect("no such request was sent");
        bytes.clone()
    }
}

impl Observer for Overheard {
    fn observe(&self, event: &Event<'_>) {
        let envelope = &event.envelope;
        if let (Kind::Request, Step::Sent, Some(bytes)) = (envelope.kind, event.step, envelope.bytes) {
            let mut requests = self.requests.lock();
            requests.retain(|(method, _)| method.method != envelope.method.method);
            requests.push((envelope.method, bytes.to_vec()));
        }
    }
}

impl Config {
    /// Fails unless the disk holds this snapshot soon.
    #[track_caller]
    fn check_saved(&self, disk: &Persister, snapshot: &[u8]) {
        let (limit, is_saved) = (limits::RESPONSE, || (disk.snapshot() == snapshot).then_some(()));
        self.must(limit, is_saved, || {
            let (given, saved) = (show(snapshot), show(&disk.snapshot()));
            format!("{limit} after snapshot() was given {given}, the disk holds {saved}").into()
        });
    }

    /// A client of `server` that is not one of its peers.
    fn outsider(&self, server: usize) -> Client {
        let client =
            self.network().client("outsider", &Endpoint::Server(server).to_string(), Arc::new(Threads));
        self.network().enable(&client, true);
        client
    }
}
