//! The solution's Raft on slow disks, with its threads, in virtual time. The labs do not demand this.

use std::sync::{Arc, Mutex};
use std::thread::sleep;
use std::time::{Duration, Instant};

use labrpc::{Fate, Kind, Network, NetworkOptions, Server, Threads};
use raft::{Persister, Raft, RaftClient, RaftService as _};

#[global_allocator]
static ALLOC: labsim::Alloc = labsim::Alloc;

/// As in `cargo lab serve`, each message but AppendEntries waits until its sender's writes are synced.
fn slow_down(network: &Network, disks: [Persister; 3], sync: Duration) {
    let syncs = Mutex::new(disks.each_ref().map(|disk| (disk.state_size(), Instant::now())));
    network.intercept(move |message| {
        let (sender, now): (usize, _) = (message.from.parse().unwrap(), Instant::now());
        let (bytes, end) = &mut syncs.lock().unwrap()[sender];
        // Writes share a sync that has not begun yet.
        if std::mem::replace(bytes, disks[sender].state_size()) != *bytes && *end <= now + sync {
            *end = now.max(*end) + sync;
        }
        let is_append = message.kind == Kind::Request && message.method.method == "append_entries";
        if is_append { Fate::Deliver } else { Fate::Delay(*end - now) }
    });
}

/// Proposes commands until the leader has committed one more entry. Returns that leader and its term.
fn commit(rafts: &[Raft]) -> (usize, u64) {
    let (start, before) = (Instant::now(), rafts.iter().map(Raft::commit_index).max().unwrap());
    while start.elapsed() < Duration::from_secs(30) {
        let leader = rafts.iter().position(|raft| raft.start(Vec::new()).is_ok());
        sleep(Duration::from_millis(200));
        if let Some(leader) = leader.filter(|&leader| rafts[leader].commit_index() > before) {
            return (leader, rafts[leader].state().term);
        }
    }
    panic!("no commit in 30 s: {:?}", Vec::from_iter(rafts.iter().map(Raft::state)));
}

/// With syncs of 400 ms every vote came too late, and with 1 s a leader stepped down at its first write.
#[test]
fn a_leader_stays_and_gets_a_successor() {
    labsim::Test::new("a_leader_stays_and_gets_a_successor").runs(20).run(|run| {
        let network = Network::new(NetworkOptions::default());
        let disks = [(); 3].map(|()| Persister::new());
        let (apply_ch, _applied) = crossbeam_channel::unbounded();
        let rafts = [0, 1, 2].map(|me| {
            let clients = ["0", "1", "2"].map(|to| network.client(&me.to_string(), to, Arc::new(Threads)));
            clients.iter().for_each(|client| network.enable(client, true));
            let peers = clients.map(RaftClient::new).into();
            let raft = Raft::with_members(peers, me, [0, 1, 2].into(), disks[me].clone(), apply_ch.clone());
            let mut server = Server::new(&me.to_string(), Arc::new(Threads));
            server.add(raft.clone().into_service());
            network.add_server(server);
            raft
        });
        let (leader, term) = commit(&rafts);
        let sync = Duration::from_millis([200, 300, 400, 1000][run.seed as usize % 4]);
        slow_down(&network, disks, sync);
        assert_eq!(commit(&rafts), (leader, term), "the leader has changed");
        rafts[leader].kill();
        let death = Instant::now();
        commit(&rafts);
        rafts.iter().for_each(Raft::kill);
        format!("syncs of {sync:?}: a commit {:.1?} after the leader's death", death.elapsed())
    });
}
