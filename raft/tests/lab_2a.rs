//! Lab 2A: leader election (section 5.2), on a reliable network.

use labtest::rules;

use crate::config::{ELECTION, Net, limits, raft_test};

/// A leader is elected, and stays the leader if nothing fails.
///
/// "If a follower receives no communication over a period of time called the election timeout, then it
/// assumes there is no viable leader" (section 5.2). Heartbeats must prevent that.
#[test]
fn initial_election_2A() {
    raft_test(3, Net::Reliable, |cfg| {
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

        cfg.phase("the leader stays");
        cfg.sleep(2 * ELECTION);
        // If the leader was deposed and the term is newer, `raft_test` reports it.
        cfg.check_terms();
        cfg.check_one_leader();
    });
}

/// If the leader is cut off, another one is elected. The old leader follows it when it comes back. A minority
/// elects no leader.
///
/// "A candidate wins an election if it receives votes from a majority of the servers in the full cluster"
/// (section 5.2).
#[test]
fn re_election_2A() {
    raft_test(3, Net::Reliable, |cfg| {
        cfg.phase("elect a leader");
        let first = cfg.check_one_leader();

        cfg.phase("cut the leader off: another is elected");
        cfg.disconnect(first);
        cfg.check_one_leader();

        cfg.phase("the old leader reconnects: there is still one leader");
        cfg.connect(first);
        // Until the old leader hears of the new term, it may rightly believe that it leads.
        cfg.check_terms();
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

        // MIT's test ends here. Its elections may all be won by servers that have never led.
        cfg.phase("only the first leader still runs: it has an election timer again");
        cfg.all().filter(|&server| server != first).for_each(|server| cfg.kill(server));
        cfg.sleep(ELECTION);
        let before = cfg.calls();
        let (limit, calls) = (limits::HINDERED_ELECTION, || (cfg.calls() > before).then_some(()));
        cfg.must(limit, calls, || {
            let text = format!(
                "server {first} has heard from no leader for {limit}, but starts no election: a leader that \
                 steps down must run its election timer again (figure 2, rules for followers)"
            );
            rules::ELECTION_TIMEOUT.broken(text).server(first)
        });
    });
}

/// Up to three of seven servers are cut off, nine times. The remaining four keep their leader or elect one.
#[test]
fn many_elections_2A() {
    raft_test(7, Net::Reliable, |cfg| {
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
