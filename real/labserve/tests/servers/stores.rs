//! The stores of labs 4B, KV4 and 5, each with all its servers.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::harness::{Client, PATIENT, PROGRAM, Process, free_ports_for, until};

const KV4: &str = env!("CARGO_BIN_EXE_labserve-kvreplicated");
/// The programs of the sharded stores, with their numbers of servers. The last three servers are group 3.
const LAB_4B: (&str, u16) = (env!("CARGO_BIN_EXE_labserve-shardkv"), 13);
const LAB_5: (&str, u16) = (env!("CARGO_BIN_EXE_labserve-kvsharded"), 11);

/// Starts a store, and returns its first port too.
fn start((program, servers): (&str, u16), directory: &Path) -> (Process, u16) {
    let (port, mut command) = (free_ports_for(servers), Command::new(program));
    command.args([PATIENT, &format!("--port={port}"), "--directory"]).arg(directory);
    (Process::start(&mut command), port)
}

/// Waits until the shards have moved, and these groups have them.
fn settle(port: u16, groups: &str) {
    let mut manager = Client::connect(port);
    until(&format!("the groups are {groups}"), || {
        let info = manager.ask("INFO shards");
        (info.contains(&format!("groups:{groups}\\r")) && info.contains("change:none")).then_some(())
    });
}

/// Sets a key. An election can leave a versioned store uncertain, and then the key's value decides.
fn set(client: &mut Client, key: &str, value: &str) -> String {
    let answer = client.call(&["SET", key, value]);
    if answer.contains("Maybe") && client.call(&["GET", key]) == value { "+OK".to_owned() } else { answer }
}

#[test]
fn the_versioned_store_has_the_commands_of_redis_and_its_own_limits() {
    let directory = tempfile::tempdir().unwrap();
    let (_program, port) = start((KV4, 3), directory.path());
    let mut client = Client::connect(port);
    assert_eq!(set(&mut client, "full", &"v".repeat(65_536)), "+OK");
    Client::connect(port + 1).expect(&[
        ("APPEND x 1", ":1"),
        ("APPEND x 23", ":3"),
        ("GET x", "123"),
        ("DEL x y", ":1"),
        ("EXISTS x full", ":1"),
        ("APPEND full v", "-ERR string exceeds maximum allowed size"),
        (&format!("GET {}", "k".repeat(1025)), "-ERR string exceeds maximum allowed size"),
        ("GROUP JOIN 3", "-ERR only server 0 of a sharded store"),
    ]);
}

#[test]
fn the_directory_of_another_store_is_refused_and_stays_as_it_is() {
    let directory = tempfile::tempdir().unwrap();
    let [old, new] = ["old", "new"].map(|name| directory.path().join(name));
    fs::create_dir_all(old.join("server-0")).unwrap();
    fs::copy("tests/data/journal-1/server-0/journal", old.join("server-0/journal")).unwrap();
    let (program, port) = start((KV4, 3), &new);
    assert_eq!(set(&mut Client::connect(port), "x", "1"), "+OK");
    drop(program);
    for (store, directory, why) in [
        (LAB_5, &old, "the store of lab 3, not to that of lab 5"),
        ((PROGRAM, 3), &new, "the store of lab KV4, not to that of lab 3"),
    ] {
        let (code, said) = start(store, directory).0.ends();
        assert!(code == Some(2) && said.contains(why), "{said}");
    }
    assert_eq!(fs::read_dir(old).unwrap().count(), 1);
}

/// Group 3 is paused, so its join is in progress when all processes are killed.
#[cfg(target_os = "linux")]
fn a_move_survives_the_end_of_all_processes(store: (&str, u16)) {
    use labserve::journal::Contents;
    use rustix::process::{Pid, Signal, kill_process};

    let (directory, keys) = (tempfile::tempdir().unwrap(), || ('a'..='z').map(String::from));
    let (program, port) = start(store, directory.path());
    settle(port, "1,2");
    for (key, server) in keys().zip((0..store.1).cycle()) {
        assert_eq!(set(&mut Client::connect(port + server), &key, &key), "+OK");
    }
    let pid = |server| Pid::from_raw(Client::connect(port + server).info("process_id") as i32).unwrap();
    let pids: Vec<Pid> = (0..store.1).map(pid).collect();
    pids.iter().rev().take(3).for_each(|pid| kill_process(*pid, Signal::STOP).unwrap());
    let mut manager = Client::connect(port);
    manager.expect(&[
        ("GROUP JOIN 2", "-ERR group 2 has joined already"),
        ("GROUP JOIN 4", "-ERR GROUP takes"),
        ("GROUP JOIN 3", "+Change started"),
        ("GROUP LEAVE 1", "-TRYAGAIN"),
    ]);
    let journal = directory.path().join("server-0/journal");
    let has_change = || Contents::read(&fs::read(&journal).ok()?).ok().filter(|disk| disk.state == b"join,3");
    until("the change is on the disk", has_change);
    until("the shards are chosen", || {
        (!manager.ask("INFO shards").contains("next_shards:\\r")).then_some(())
    });
    drop(program);
    for server in 0..store.1 {
        let lock = fs::File::open(directory.path().join(format!("server-{server}/lock"))).unwrap();
        until("a server ends", || fs4::FileExt::try_lock(&lock).ok());
    }

    let (_program, port) = start(store, directory.path());
    settle(port, "1,2,3");
    assert_eq!(Client::connect(port).ask("GROUP LEAVE 1"), "+Change started");
    settle(port, "2,3");
    let mut client = Client::connect(port + 1);
    keys().for_each(|key| assert_eq!(client.call(&["GET", &key]), key));
}

#[cfg(target_os = "linux")]
#[test]
fn a_move_of_lab_4b_survives_the_end_of_all_processes() {
    a_move_survives_the_end_of_all_processes(LAB_4B);
}

#[cfg(target_os = "linux")]
#[test]
fn a_move_of_lab_5_survives_the_end_of_all_processes() {
    a_move_survives_the_end_of_all_processes(LAB_5);
}

/// The solution's clerk would panic at this refusal, whether its own process refuses or another one.
#[test]
fn a_full_shard_of_lab_4b_refuses_writes_on_every_port() {
    let (directory, value) = (tempfile::tempdir().unwrap(), "v".repeat(65_536));
    let (_program, port) = start(LAB_4B, directory.path());
    settle(port, "1,2");
    let mut client = Client::connect(port);
    let stored = (0..20).take_while(|key| client.call(&["SET", &format!("k{key}"), &value]) == "+OK").count();
    assert_eq!(stored, 15);
    for server in 0..LAB_4B.1 {
        let answer = Client::connect(port + server).call(&["SET", "k", &value]);
        assert!(answer.starts_with("-OOM the shard"), "{answer}");
    }
    client.expect(&[("SET other 1", "+OK"), ("DEL k0", ":1")]);
    assert_eq!(client.call(&["SET", "k", &value]), "+OK");
}

#[test]
fn a_short_torture_with_moves_is_passed() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(LAB_5.0);
    let (code, text) =
        Process::start(command.args(["--torture=1", "--directory"]).arg(directory.path())).ends();
    assert!(code == Some(0) && text.contains("joins or leaves") && !text.contains(" 0 joins"), "{text}");
}
