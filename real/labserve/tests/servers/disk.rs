//! Tests that change the servers' files between two starts. Each of these once lost data without a word.

use std::fs;
use std::path::Path;
use std::process::Command;

use labserve::journal::{self, Contents, Kind};

use crate::harness::{self, Client, Cluster, PATIENT, PROGRAM, Process, free_ports};

/// A cluster whose servers have all met, have acknowledged a write, and were killed.
fn used_cluster(servers: usize) -> Cluster {
    let mut cluster = Cluster::new(servers, &[PATIENT]).started();
    assert_eq!(cluster.client(0).call(&["SET", "k", &"v".repeat(100_000)]), "+OK");
    let has_met_all = |server| {
        let identity = Contents::read(&fs::read(cluster.journal(server)).ok()?).ok()?.identity?;
        identity.journals.iter().all(|label| label.number != 0).then_some(())
    };
    (0..servers).for_each(|server| harness::until("the servers have met", || has_met_all(server)));
    cluster.kill_all();
    cluster
}

pub(crate) fn refuses(cluster: &mut Cluster, server: usize, why: &str) -> String {
    let (code, said) = cluster.start(server).ends();
    assert!(matches!(code, Some(1 | 2)) && said.contains(why), "{code:?}: {said}");
    said
}

#[test]
fn a_damaged_journal_stops_its_server_and_stays_as_it_is() {
    let mut cluster = used_cluster(1);
    let whole = fs::read(cluster.journal(0)).unwrap();
    let end = whole.iter().rposition(|byte| *byte != 0).unwrap();
    let flipped = |at: usize| [&whole[..at], &[whole[at] ^ 1], &whole[at + 1..]].concat();
    for (damaged, why) in [
        (whole[..end / 2].to_vec(), "has lost its end"),
        (Vec::new(), "has lost its end"),
        (flipped(60), "is damaged at byte 32"),
        (flipped(end - 1000), "is damaged at byte"),
    ] {
        fs::write(cluster.journal(0), &damaged).unwrap();
        assert!(refuses(&mut cluster, 0, why).contains("Do not start it with an empty directory"));
        assert!(fs::read(cluster.journal(0)).unwrap() == damaged);
    }
}

#[test]
fn a_deleted_journal_is_noticed_and_can_be_replaced_by_a_copy() {
    let mut cluster = used_cluster(3);
    fs::remove_file(cluster.journal(0)).unwrap();
    (1..3).for_each(|server| _ = cluster.start(server));
    refuses(&mut cluster, 0, "remembers another journal for server 0");

    // The steps of "Replace a journal".
    assert_eq!(cluster.client(1).ask("SET repaired yes"), "+OK");
    cluster.kill_all();
    fs::copy(cluster.journal(1), cluster.journal(0)).unwrap();
    refuses(&mut cluster, 0, "belongs to server 1, not to server 0");
    cluster.options.push("--adopt");
    [0, 2].into_iter().for_each(|server| _ = cluster.start(server));
    cluster.client(0).expect(&[("STRLEN k", ":100000"), ("APPEND repaired !", ":4")]);
}

/// Server 2 has never met the deleted journal, so it works with the new one.
#[test]
fn servers_that_have_worked_with_different_journals_of_a_third_refuse_each_other() {
    let mut cluster = Cluster::new(3, &[PATIENT]);
    for (server, write) in [(0, "SET a 1"), (2, "SET b 1")] {
        [server, 1].into_iter().for_each(|server| _ = cluster.start(server));
        assert_eq!(cluster.client(server).ask(write), "+OK");
        cluster.kill_all();
        fs::remove_file(cluster.journal(1)).unwrap();
    }
    cluster.options = vec!["--timeout=1"];
    cluster.start(2);
    cluster.start(0).prints("different journals of server 1");
    [0, 2].into_iter().for_each(|server| cluster.client(server).expect(&[("GET a", "-CLUSTERDOWN")]));

    // The operator chooses the data of server 0.
    cluster.kill_all();
    (1..3).for_each(|server| _ = fs::copy(cluster.journal(0), cluster.journal(server)).unwrap());
    cluster.options = vec![PATIENT, "--adopt"];
    cluster.start_all();
    cluster.client(2).expect(&[("GET a", "1"), ("GET b", "$-1")]);
}

#[test]
fn a_journal_of_another_cluster_is_refused() {
    let (mut cluster, other) = (used_cluster(3), used_cluster(3));
    fs::copy(other.journal(0), cluster.journal(0)).unwrap();
    // Both clusters have the same secret, so only the peers can tell.
    (1..3).for_each(|server| _ = cluster.start(server));
    refuses(&mut cluster, 0, "from another cluster");
    assert_eq!(cluster.client(1).ask("STRLEN k"), ":100000");

    fs::write(cluster.directory.path().join("secret"), "t".repeat(32)).unwrap();
    refuses(&mut cluster, 1, "belongs to another cluster");
    cluster.servers.truncate(1);
    refuses(&mut cluster, 0, "belongs to a cluster of 3 servers, not of 1");
}

#[cfg(unix)]
#[test]
fn a_server_whose_directory_is_deleted_acknowledges_nothing() {
    let mut store = Cluster::new(1, &[PATIENT]).started();
    let mut client = store.client(0);
    assert_eq!(client.ask("SET k 1"), "+OK");
    fs::remove_dir_all(store.journal(0).parent().unwrap()).unwrap();
    // The server may have noticed already, and then resets the connection.
    let _ = std::io::Write::write_all(client.0.get_mut(), b"SET k 2\r\n");
    let (code, said) = store.server(0).ends();
    assert!(code == Some(1) && said.contains("has been deleted") && !said.contains("lost nothing"), "{said}");
    assert_eq!(std::io::Read::read(&mut client.0, &mut [0; 9]).unwrap_or(0), 0);
}

#[test]
fn data_of_another_solution_gets_advice() {
    let mut store = Cluster::new(1, &[]);
    let mut changes = Vec::new();
    journal::add(&mut changes, Kind::State, b"the state of another Raft");
    fs::create_dir(store.journal(0).parent().unwrap()).unwrap();
    fs::write(store.journal(0), [journal::head(0), journal::frame(&changes), vec![0; 99]].concat()).unwrap();
    refuses(&mut store, 0, "start a new cluster with another --directory");
}

/// Writes the journals of the release with format 1, as it left them after a kill.
pub(crate) fn write_format_1(directory: &Path) {
    for server in 0..3 {
        let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/journal-1");
        let mut bytes = fs::read(harness::journal(&kept, server)).unwrap();
        // The repository has the files without the zeros at their ends.
        bytes.resize(1_048_651, 0);
        fs::create_dir_all(directory.join(format!("server-{server}"))).unwrap();
        fs::write(harness::journal(directory, server), bytes).unwrap();
    }
}

#[test]
fn data_of_format_1_opens_whole_and_moves_out_of_target() {
    let tree = tempfile::tempdir().unwrap();
    let old = tree.path().join("target/lab-serve");
    write_format_1(&old);
    let mut unfinished = fs::read(harness::journal(&old, 2)).unwrap();
    let end = unfinished.iter().rposition(|byte| *byte != 0).unwrap() + 1;
    unfinished[end..end + 5].copy_from_slice(b"\xff\xfe\xf5\xff\x40");
    fs::write(harness::journal(&old, 2), unfinished).unwrap();

    let port = free_ports();
    let mut command = Command::new(PROGRAM);
    let mut program =
        Process::start(command.args([PATIENT, &format!("--port={port}")]).current_dir(tree.path()));
    program.prints("note: the data has moved");
    program.prints("server 2: note: 5 bytes of an unfinished write were cut off");
    let mut client = Client::connect(port);
    (2..=60).for_each(|key| assert_eq!(client.ask(&format!("GET key{key}")), format!("value {key}")));
    assert_eq!(client.ask("GET key1"), "value 1, 中文".as_bytes().escape_ascii().to_string());
    client.expect(&[("GET last", "written"), ("APPEND last !", ":8")]);
    assert!(!old.exists());
    assert_eq!(fs::read_to_string(tree.path().join("lab-data/.gitignore")).unwrap(), "*\n");
}
