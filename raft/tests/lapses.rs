//! A demand of the harness, or a check of a scenario, lapses with its premise.

use labrpc::{Fate, Notice};

use crate::config::{Config, ELECTION};
use crate::real_cluster::test;
use crate::scene::language::{Author, Scenario};
use crate::scene::pattern::{Names, pattern};
use crate::scene::stage::Stage;
use crate::scene::{NotSo, Scene};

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

/// Plays a scenario whose last check assumes a state that its lines do not create. So the check does not hold for a
/// correct solution, and must lapse for this `reason`.
fn check_lapses(cfg: &Config, lines: &str, reason: &str) {
    let text = format!("servers 3\nleader L in T others A B\nagree first 3\n{lines}");
    let scenario = Scenario::parse("careless.txt", &text, Author::Course, None).expect("it is a scenario");
    cfg.check_one_leader();
    let missed = Scene::new(cfg, &scenario).perform(&|_| ()).err();
    cfg.reached(missed.is_some_and(|NotSo(_, why)| why.contains(reason)), "the last check did not lapse");
}

#[test]
fn a_vote_is_right_if_the_candidate_has_caught_up() {
    let lines = "drop append L -> A\nslow A\nstart L x\nwait applied x by 2\ncalm\nwait applied x by 3\n\
                 cut L\nfast A\nslow B\n\
                 never vote-reply B -> A after T granted\n  rule election-restriction: {A} lacks {x}\n\
                 wait vote-reply B -> A after T";
    test(3, move |cfg| check_lapses(cfg, lines, "was not seen to have more"));
}

#[test]
fn a_candidate_may_name_an_entry_that_it_has_received_since() {
    let lines = "start L x y\nwait applied y by 3\ncut A\n\
                 never candidacy A -> * after T not-ends-at x\n  rule acknowledged-entries-stay: {A} lost {x}\n\
                 wait candidacy A -> * after T";
    test(3, move |cfg| check_lapses(cfg, lines, "may rightly end with"));
}

#[test]
fn a_command_may_be_applied_if_it_has_reached_a_majority() {
    let lines =
        "start L x\ncut B\nwait applied x by 2\nexpect nowhere x\n  rule commit-rule: only {L} has {x}";
    test(3, move |cfg| check_lapses(cfg, lines, "was rightly committed"));
}

#[test]
fn a_leader_need_not_step_down_before_it_hears_of_a_later_term() {
    let lines = "must promptly not leads L\n  rule step-down: {L} still leads";
    test(3, move |cfg| check_lapses(cfg, lines, "or a later one has reached"));
}

#[test]
fn a_server_need_not_be_elected_if_another_one_is() {
    let lines =
        "cut L\nfast A\nslow B\nmust append B -> A after T\n  rule election-timeout: only {B} can win";
    test(3, move |cfg| check_lapses(cfg, lines, "was elected in term"));
}
