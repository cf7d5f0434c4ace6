//! Clusters whose servers are cut off, paused or killed.

use std::process::Command;

use crate::harness::{Client, Cluster, PATIENT, PROGRAM, Process, until};

/// Repeats a command that may be repeated until it gets no error.
fn insist(client: &mut Client, line: &str) -> String {
    until(line, || {
        let answer = client.ask(line);
        eprintln!("{line}: {answer}");
        (!answer.starts_with('-')).then_some(answer)
    })
}

fn cluster(servers: usize) -> Cluster {
    let cluster = Cluster::new(servers, &["--timeout=1"]).started();
    (0..servers).for_each(|server| _ = insist(&mut cluster.client(server), "SET started yes"));
    cluster
}

/// Regression test: clients got no answer, sent their command again, and all copies were executed after the
/// network had healed.
#[test]
fn without_a_majority_commands_are_refused_and_never_executed() {
    let mut cluster = cluster(3);
    cluster.cut(1, "0 2");
    let mut client = cluster.client(1);
    until("the cut takes effect", || client.ask("GET once").starts_with("-CLUSTERDOWN").then_some(()));
    cluster.client(1).send("APPEND once left\r\n");
    // One timeout after the other would take longer than the test waits.
    client.send("APPEND once waited\r\n".repeat(500));
    for _ in 0..500 {
        let answer = client.answer();
        assert!(answer.starts_with("-CLUSTERDOWN") && answer.ends_with("nothing was executed"), "{answer}");
    }
    assert_eq!(client.info("server"), 1);

    cluster.cut(1, "");
    insist(&mut client, "SET healed yes");
    assert_eq!(insist(&mut client, "GET once"), "$-1");
}

/// The follower stops in the middle of writes, so the leader cannot know what will become of them. Two servers
/// have fixed members, so their leader does not step down, and its log shows each command that is sent again.
#[cfg(unix)]
#[test]
fn a_write_without_an_answer_has_an_unknown_outcome_and_is_not_sent_again() {
    use rustix::process::{Pid, Signal, kill_process};
    let mut cluster = cluster(2);
    let signal = |cluster: &mut Cluster, leader: usize, signal| {
        kill_process(Pid::from_child(&cluster.server(1 - leader).child), signal).unwrap();
    };
    // The stop may also come between two writes, or during an election. Then the test begins again.
    let leader = until("a write is interrupted", || {
        let leader = (0..2).find(|server| cluster.client(*server).info("leads") == 1)?;
        let mut client = cluster.client(leader);
        let first = client.send("SET k unknown\r\n".repeat(1000)).answer();
        signal(&mut cluster, leader, Signal::STOP);
        let mut answers = std::iter::once(first).chain((1..1000).map(|_| client.answer()));
        if answers.find(|answer| answer != "+OK").is_some_and(|answer| answer.starts_with("-UNKNOWN")) {
            assert!(answers.all(|answer| answer.ends_with("nothing was executed")));
            return Some(leader);
        }
        signal(&mut cluster, leader, Signal::CONT);
        None
    });

    // A clerk that went on would add its command to the leader's log every half second.
    let mut client = cluster.client(leader);
    let mut log_after_a_timeout = || (client.ask("SET k refused"), client.info("log_bytes")).1;
    until("the follower counts as lost", || {
        cluster.client(leader).ask("GET k").contains("DOWN").then_some(())
    });
    assert_eq!(log_after_a_timeout(), (log_after_a_timeout(), log_after_a_timeout()).1);

    signal(&mut cluster, leader, Signal::CONT);
    insist(&mut client, "SET k later");
    assert_eq!(insist(&mut client, "GET k"), "later");
}

#[test]
fn a_server_that_has_missed_much_gets_a_snapshot() {
    let mut cluster = Cluster::new(3, &[PATIENT, "--max-log=1000"]);
    (0..2).for_each(|server| _ = cluster.start(server));
    let mut client = cluster.client(0);
    (0..3).for_each(|key| assert_eq!(client.call(&["SET", &key.to_string(), &"v".repeat(500_000)]), "+OK"));
    cluster.start(2);
    until("it has the snapshot", || {
        // A new leader commits nothing before it has a command.
        assert_eq!(client.ask("SET k 1"), "+OK");
        (cluster.client(2).info("snapshot_bytes") > 1_500_000).then_some(())
    });
}

/// Regression test: each vote came after its election, and the servers did not say why.
#[test]
fn slow_disks_are_named_and_a_dead_leader_is_replaced() {
    let mut cluster = Cluster::new(3, &[]).started();
    insist(&mut cluster.client(0), "SET k fast");
    let leader = until("a server leads", || (0..3).find(|server| cluster.client(*server).info("leads") == 1));
    (0..3).for_each(|server| cluster.order(server, "delay 400"));
    cluster.kill(leader);
    let other = (leader + 1) % 3;
    insist(&mut cluster.client(other), "SET k slow");
    assert!(cluster.client(other).info("slow_disk_sync_ms") >= 400);
    cluster.server(other).prints("warning: slow disk");
}

#[test]
fn a_short_torture_is_passed() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(PROGRAM);
    let (code, text) =
        Process::start(command.args(["--torture", "5", "--directory"]).arg(directory.path())).ends();
    assert!(
        code == Some(0) && text.contains("linearizable") && text.contains("of them replacements"),
        "{text}"
    );
}
