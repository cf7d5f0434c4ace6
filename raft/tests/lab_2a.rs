//! Lab 2A: leader election (section 5.2), on a reliable network.

use crate::config::checks::check_leader_stays;
use crate::config::{ELECTION, Net, mit_test, raft_test};

/// A leader is elected, and all servers agree on its term.
#[test]
fn initial_election_2A() {
    mit_test(3, Net::Reliable, |cfg| {
        cfg.phase("elect a leader");
        cfg.check_one_leader();

        cfg.phase("all agree on the term");
        let term = cfg.check_terms();
        cfg.check(term >= 1, || {
            format!(
                "the first leader was elected in term {term}, but terms start at 0 and the first election is \
                     in term 1"
            )
        });

        cfg.phase("there is still a leader");
        cfg.sleep(2 * ELECTION);
        cfg.check_terms();
        cfg.check_one_leader();
    });
}

/// A leader stays the leader if nothing fails. MIT's test above only warns otherwise.
///
/// "If a follower receives no communication over a period of time called the election timeout, then it
/// assumes there is no viable leader" (section 5.2). Heartbeats must prevent that.
#[test]
fn steady_leader_2A() {
    raft_test(3, Net::Reliable, |cfg| {
        check_leader_stays(cfg);
    });
}

/// If the leader is cut off, another one is elected. The old leader follows it when it comes back. A minority
/// elects no leader.
///
/// "A candidate wins an election if it receives votes from a majority of the servers in the full cluster"
/// (section 5.2).
#[test]
fn re_election_2A() {
    mit_test(3, Net::Reliable, |cfg| {
        cfg.phase("elect a leader");
        let first = cfg.check_one_leader();

        cfg.phase("cut the leader off: another is elected");
        cfg.disconnect(first);
        cfg.check_one_leader();

        cfg.phase("the old leader reconnects: there is still one leader");
        cfg.connect(first);
        let second = cfg.check_one_leader();

        cfg.phase("cut two servers off: no server can lead");
        cfg.disconnect(second);
        cfg.disconnect(cfg.after(second, 1));
        cfg.sleep(2 * ELECTION);
        cfg.check_no_leader();

        cfg.phase("a majority is back: a leader is elected");
        cfg.connect(cfg.after(second, 1));
        cfg.check_one_leader();

        cfg.phase("the last server reconnects: there is still one leader");
        cfg.connect(second);
        cfg.check_one_leader();
    });
}

/// Up to three of seven servers are cut off, nine times. The remaining four keep their leader or elect one.
#[test]
fn many_elections_2A() {
    mit_test(7, Net::Reliable, |cfg| {
        cfg.phase("elect a leader");
        cfg.check_one_leader();
        for round in 1..=9 {
            let cut_off = [cfg.random_server(), cfg.random_server(), cfg.random_server()];
            cfg.phase(format!("round {round}: cut {cut_off:?} off"));
            cut_off.iter().for_each(|&server| cfg.disconnect(server));
            // Either the leader is among the remaining four, or they elect one.
            cfg.check_one_leader();
            cut_off.iter().for_each(|&server| cfg.connect(server));
        }
        cfg.phase("all are back");
        cfg.check_one_leader();
    });
}
