//! Servers that lose their disk and are replaced by new members.

use std::fs;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use labnode::membership;
use labserve::journal::Contents;

use crate::disk::{refuses, write_format_1};
use crate::harness::{Client, Cluster, PATIENT, PROGRAM, Process, free_ports, until};

const COMPLETE: &str = "the replacement is complete";

fn lose_disk(cluster: &mut Cluster, server: usize) {
    cluster.kill(server);
    fs::remove_dir_all(cluster.journal(server).parent().unwrap()).unwrap();
}

fn is_refused(newcomer: &mut Process, why: &str) {
    let (code, said) = newcomer.ends();
    assert!(
        code == Some(2) && said.contains("cannot replace server") && said.contains(why),
        "{code:?}: {said}"
    );
}

/// Clients that append their counters to keys of their own.
#[derive(Default)]
struct Load {
    acknowledged: [AtomicUsize; 3],
    is_over: AtomicBool,
}

impl Load {
    fn run(&self, name: usize, mut client: Client) {
        for count in (0..).take_while(|_| !self.is_over.load(Ordering::Relaxed)) {
            let answer = client.ask(&format!("APPEND k{name} {count},"));
            assert!(answer.starts_with(':'), "{answer}");
            self.acknowledged[name].store(count + 1, Ordering::Relaxed);
            thread::sleep(Duration::from_millis(5));
        }
    }

    /// Waits until each client has made more writes.
    fn goes_on(&self) {
        for count in &self.acknowledged {
            let goal = count.load(Ordering::Relaxed) + 30;
            until("writes are acknowledged", || (count.load(Ordering::Relaxed) >= goal).then_some(()));
        }
    }
}

/// Ends the load, also if the test fails.
struct Stop<'a>(&'a Load);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.is_over.store(true, Ordering::Relaxed);
    }
}

#[test]
fn a_cluster_under_load_replaces_its_leader_and_loses_no_write() {
    // The log is short, so the newcomer needs a snapshot.
    let mut cluster = Cluster::new(3, &[PATIENT, "--max-log=2000"]).started();
    let lost = until("a server leads", || (0..3).find(|server| cluster.client(*server).info("leads") == 1));
    let (kept, other, load) = ((lost + 1) % 3, (lost + 2) % 3, &Load::default());
    thread::scope(|scope| {
        let _stop = Stop(load);
        for (name, client) in (0..3).map(|name| (name, cluster.client(kept))) {
            scope.spawn(move || load.run(name, client));
        }
        load.goes_on();
        lose_disk(&mut cluster, lost);
        cluster.replace(lost).prints(COMPLETE);
        assert_eq!(cluster.client(lost).info("id"), lost + 3);
        // From here on, no write is committed without the newcomer.
        cluster.kill(other);
        load.goes_on();
    });

    // Only the newcomer has the last writes now, and both learn the members from their disks.
    lose_disk(&mut cluster, kept);
    [lost, other].into_iter().for_each(|server| _ = cluster.start(server));
    for (name, count) in load.acknowledged.iter().enumerate() {
        let expected: String = (0..count.load(Ordering::Relaxed)).map(|count| format!("{count},")).collect();
        assert_eq!(cluster.client(other).ask(&format!("GET k{name}")), expected);
    }
}

#[test]
fn no_id_is_used_twice_and_an_earlier_journal_is_refused() {
    let mut cluster = Cluster::new(3, &[PATIENT]).started();
    assert_eq!(cluster.client(1).ask("SET k 1"), "+OK");
    cluster.kill(1);
    let first = fs::read(cluster.journal(1)).unwrap();
    fs::write(cluster.journal(1), "damaged").unwrap();
    refuses(&mut cluster, 1, "--replace");
    cluster.replace(1).prints("with the id 4");
    assert_eq!(fs::read(cluster.journal(1).with_extension("replaced")).unwrap(), b"damaged");
    let has_all = |cluster: &Cluster, server: usize| cluster.client(server).info("members") == 3;
    until("all know the newcomer", || (0..3).all(|server| has_all(&cluster, server)).then_some(()));
    is_refused(cluster.replace(1), "its journal is intact");

    fs::write(cluster.journal(1), first).unwrap();
    let said = refuses(&mut cluster, 1, "the server has been replaced");
    assert!(said.contains("its successor's journal") && !said.contains("--replace"), "{said}");
    lose_disk(&mut cluster, 1);
    refuses(&mut cluster, 1, "the server has been replaced");

    // All servers end when the old id is removed. On an idle machine, the new one has not been added by then.
    cluster.replace(1).prints("ready");
    let removal = membership::encode(&[0, 2].into());
    until("the second removal is in a journal", || {
        // The file may hold the whole log several times, and the server may be writing it.
        let state = Contents::read(&fs::read(cluster.journal(0)).unwrap()).ok()?.state;
        (state.windows(removal.len()).filter(|bytes| *bytes == removal).count() >= 2).then_some(())
    });
    cluster.kill_all();
    cluster.start_all();
    until("the replacement goes on", || (0..3).all(|server| has_all(&cluster, server)).then_some(()));
    assert_eq!((cluster.client(1).info("id"), cluster.client(1).ask("APPEND k 2")), (7, ":2".into()));

    // A server that adopts a copy of another server's journal continues with its own latest id, not its first one.
    cluster.kill_all();
    fs::copy(cluster.journal(0), cluster.journal(1)).unwrap();
    cluster.options.push("--adopt");
    [1, 2].into_iter().for_each(|server| _ = cluster.start(server));
    assert_eq!((cluster.client(1).info("id"), cluster.client(1).ask("GET k")), (7, "12".into()));
}

/// With a wrong `--me`, a newcomer used to evict a healthy server, whose own vote made the majority for that.
#[test]
fn a_running_server_is_not_replaced() {
    let mut cluster = Cluster::new(3, &[PATIENT]).started();
    lose_disk(&mut cluster, 1);
    assert_eq!(cluster.client(0).ask("SET k 1"), "+OK");
    let first = cluster.ports[0];
    // With the second address, only server 0 can tell that server 2 runs.
    for (port, is_reachable) in [(first + 2, true), (free_ports(), false)] {
        let mut command = Command::new(PROGRAM);
        command.args(["--replace", "--me=2", "--directory=server-1", "--secret-file=secret", "--timeout=1"]);
        command.arg(format!("--peers=localhost:{first},localhost:{},localhost:{port}", first + 1));
        command.arg(format!("--listen=127.0.0.1:{}", first + 1));
        command.arg(format!("--redis=127.0.0.1:{}", cluster.port(1))).current_dir(cluster.directory.path());
        is_refused(&mut Process::start(&mut command), "Check --me, or stop that server first");
        assert!(!is_reachable || !cluster.directory.path().join("server-1").exists());
    }
    assert_eq!((cluster.client(2).ask("APPEND k 2"), cluster.client(2).info("id")), (":2".into(), 2));
    cluster.replace(1).prints("with the id 4");
}

/// The journals of format 1 remember no other journals, so only the newcomer can know that it is not the old server.
#[test]
fn a_replacement_needs_a_majority_and_goes_on_in_a_cluster_of_format_1() {
    let mut cluster = Cluster::new(3, &["--timeout=1"]);
    write_format_1(cluster.directory.path());
    lose_disk(&mut cluster, 0);
    cluster.start(1).prints("ready");
    is_refused(cluster.replace(0), "that needs a majority");
    cluster.server(0).prints("waiting for the other servers to grant a new id: up to 1s");
    is_refused(cluster.start(0), "continuing the replacement");
    is_refused(cluster.replace(2), "start it without --replace");

    cluster.options = vec![PATIENT];
    cluster.start(2);
    cluster.start(0).prints("with the id 3");
    cluster.kill(1);
    let mut client = cluster.client(0);
    (2..=60).for_each(|key| assert_eq!(client.ask(&format!("GET key{key}")), format!("value {key}")));
    client.expect(&[("APPEND last !", ":8")]);

    is_refused(Cluster::new(2, &[]).replace(0), "fewer than three servers");
}
