//! A demand of the harness lapses with its premise.

use labrpc::{Fate, Notice};

use crate::config::ELECTION;
use crate::real_cluster::test;
use crate::scene::pattern::{Names, pattern};
use crate::scene::stage::Stage;

/// A leader that loses its term owes no commit. Its successor may keep the entry, so the command is applied twice.
#[test]
fn a_command_is_repeated_if_its_leader_loses_its_term() {
    test(3, |cfg| {
        let stage = Stage::on(cfg);
        cfg.one_at(1, "first", 3);
        let leader = cfg.check_one_leader();
        let names = Names::of([("L", leader)]);
        stage.rule(pattern("append-reply * -> L"), &names, Fate::Drop(Notice::AtOnce));
        let cut = cfg.spawn("the end of the term", move |cfg| {
            cfg.sleep(ELECTION / 5);
            cfg.disconnect(leader);
        });
        cfg.one_at(2, "second", 2);
        cut.join();
        cfg.one_at(3, "third", 2);
        cfg.reached(cfg.index_of_command(4) > 4, "the next leader did not keep the entry");
    });
}
