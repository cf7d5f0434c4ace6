//! Clients that go beyond a limit. Each of these once ended a server.

use std::io::Read as _;
use std::net::TcpStream;
use std::sync::Arc;
use std::{fs, thread};

use kvraft::{Clerk, KvClient, KvServer, KvService as _};
use labnode::Persister;
use labrpc::{Network, NetworkOptions, Server, Threads};
use labserve::journal::{Kind, add};
use raft::RaftClient;

use crate::harness::{Client, Cluster, PATIENT};

fn megabyte() -> String {
    "v".repeat(1_000_000)
}

fn delete(client: &mut Client, keys: &[String]) {
    keys.iter().for_each(|key| assert_eq!(client.ask(&format!("DEL {key}")), ":1"));
}

#[test]
fn a_full_store_refuses_writes_until_values_are_deleted() {
    let mut cluster = Cluster::new(1, &[PATIENT]).started();
    let fill = |name: usize| {
        let mut client = cluster.client(0);
        let keys = (0..60).map(|number| format!("big{name}.{number}"));
        let is_stored = |key: &String| match &*client.call(&["SET", key, &megabyte()]) {
            "+OK" => true,
            answer if answer.starts_with("-OOM") => false,
            answer => panic!("{answer}"),
        };
        keys.take_while(is_stored).collect::<Vec<_>>()
    };
    let keys = thread::scope(|scope| {
        [0, 1, 2].map(|name| scope.spawn(move || fill(name))).map(|filling| filling.join().unwrap()).concat()
    });
    assert!((31..=33).contains(&keys.len()), "{keys:?}");

    cluster.start_all();
    let mut client = cluster.client(0);
    assert_eq!(client.ask(&format!("EXISTS {}", keys.join(" "))), format!(":{}", keys.len()));
    delete(&mut client, &keys[..6]);
    assert_eq!(client.call(&["SET", "again", &megabyte()]), "+OK");
}

/// The state of a server that has 42 MB in its log, more than a snapshot can have.
fn state_that_is_too_large() -> Vec<u8> {
    let (network, disk) = (Network::new(NetworkOptions::default()), Persister::new());
    let client = network.client("here", "0", Arc::new(Threads));
    network.enable(&client, true);
    let kv = KvServer::new(vec![RaftClient::new(client.clone())], 0, disk.clone(), None);
    let mut server = Server::new("0", Arc::new(Threads));
    server.add(kv.clone().into_service());
    network.add_server(server);
    let mut clerk = Clerk::new(vec![KvClient::new(client)]);
    (0..42).for_each(|number| clerk.put(&format!("big{number}"), &megabyte()));
    kv.kill();
    disk.state()
}

#[test]
fn a_store_that_is_too_large_starts_and_can_shrink() {
    let mut cluster = Cluster::new(1, &[PATIENT]);
    let mut changes = Vec::new();
    add(&mut changes, Kind::State, &state_that_is_too_large());
    let (length, checksum) = ((changes.len() as u64).to_le_bytes(), crc32fast::hash(&changes).to_le_bytes());
    fs::create_dir(cluster.journal(0).parent().unwrap()).unwrap();
    let journal = [&b"raft-labs journal 1\n\xff\xfe\xf5\xff"[..], &length, &checksum, &changes].concat();
    fs::write(cluster.journal(0), journal).unwrap();

    cluster.start_all();
    let mut client = cluster.client(0);
    client.expect(&[
        ("STRLEN big41", ":1000000"),
        ("SET x 1", "-OOM"),
        ("APPEND big0 x", "-OOM"),
        ("DEL x", ":0"),
    ]);
    delete(&mut client, &(0..30).map(|number| format!("big{number}")).collect::<Vec<_>>());
    client.expect(&[("SET x 1", "+OK"), ("STRLEN big41", ":1000000")]);
}

#[cfg(target_os = "linux")]
#[test]
fn clients_beyond_the_descriptors_are_refused() {
    let store = Cluster { before: Some("ulimit -n 256"), ..Cluster::new(1, &[PATIENT, "--max-log=100000"]) }
        .started();
    let mut writer = store.client(0);
    let mut idle: Vec<Client> = (0..300).map(|_| store.client(0)).collect();
    assert_eq!(idle[299].answer(), "-ERR max number of clients reached");
    // Enough for a new journal, which needs descriptors.
    (0..5).for_each(|_| assert_eq!(writer.call(&["SET", "k", &megabyte()]), "+OK"));
    drop(idle);
    crate::harness::until("there is room again", || (writer.info("connected_clients") == 1).then_some(()));
    assert_eq!(store.client(0).ask("STRLEN k"), ":1000000");
}

#[cfg(target_os = "linux")]
#[test]
fn idle_clients_and_strangers_cost_no_threads() {
    let mut store = Cluster { before: Some("ulimit -v 2000000"), ..Cluster::new(1, &[PATIENT]) }.started();
    let tasks = format!("/proc/{}/task", store.server(0).child.id());
    let mut clients: Vec<Client> = (0..400).map(|_| store.client(0)).collect();
    let mut strangers: Vec<Client> = (0..100).map(|_| Client::connect(store.ports[0])).collect();
    // A stranger used to get threads and memory after this line, whatever followed.
    strangers[99].send(format!("raft-labs 3 1 0 2 {:032x}\n", 7));
    assert_eq!(clients[399].ask("SET k 1"), "+OK");
    assert!(fs::read_dir(tasks).unwrap().count() < 40);
    strangers[..99].iter_mut().for_each(|stranger| assert_eq!(stranger.answer(), "closed"));

    clients.iter_mut().for_each(|client| _ = client.send("APPEND k x\r\n"));
    clients.iter_mut().for_each(|client| assert!(client.answer().starts_with(':')));
    assert_eq!(clients[0].ask("STRLEN k"), ":401");
}

#[cfg(target_os = "linux")]
#[test]
fn unread_answers_do_not_fill_the_memory() {
    let store = Cluster { before: Some("ulimit -v 1000000"), ..Cluster::new(1, &[PATIENT]) }.started();
    let mut client = store.client(0);
    (0..8).for_each(|_| assert!(client.call(&["APPEND", "k", &megabyte()]).starts_with(':')));
    // These ask for 24 GB, and read nothing.
    let mut deaf: Vec<Client> = (0..30).map(|_| store.client(0)).collect();
    deaf.iter_mut().for_each(|client| _ = client.send("GET k\r\n".repeat(100)));
    crate::harness::until("a client is disconnected", || (client.info("evicted_clients") > 0).then_some(()));
    client.expect(&[("SET other 1", "+OK"), ("STRLEN k", ":8000000")]);
}

#[cfg(target_os = "linux")]
#[test]
fn commands_that_wait_do_not_fill_the_memory() {
    // The second server never starts, so all commands wait.
    let mut cluster = Cluster { before: Some("ulimit -v 300000"), ..Cluster::new(2, &[PATIENT]) };
    cluster.start(0).prints("ready");
    let request = crate::harness::request(&["SET", "k", &megabyte()]);
    let mut clients: Vec<Client> = (0..300).map(|_| cluster.client(0)).collect();
    for client in &mut clients {
        // The client may be disconnected before it has sent everything.
        let _ = std::io::Write::write_all(client.0.get_mut(), request.as_bytes());
    }
    let mut client = cluster.client(0);
    crate::harness::until("most are disconnected", || (client.info("evicted_clients") > 200).then_some(()));
}

#[test]
fn short_connections_leave_nothing_in_the_snapshots() {
    let store = Cluster::new(1, &[PATIENT, "--max-log=1000"]).started();
    for _ in 0..300 {
        let mut client = store.client(0);
        client.send("SET k 1\r\nQUIT\r\n");
        let mut answers = String::new();
        TcpStream::read_to_string(client.0.get_mut(), &mut answers).unwrap();
        assert_eq!(answers, "+OK\r\n+OK\r\n");
    }
    let bytes = store.client(0).info("snapshot_bytes");
    assert!((1..100).contains(&bytes), "{bytes}");
}
