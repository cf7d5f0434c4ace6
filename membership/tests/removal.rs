//! The removal of the leader, and servers that run on after their removal.

use std::time::Duration;

use labnode::membership::MemberChange::{Add, Remove};
use labrpc::Faults;
use labtest::{Violation, rules};

use crate::config::limits::STEP_DOWN;
use crate::config::{Config, ELECTIONS, members_test};

#[test]
fn remove_leader_2E() {
    members_test(3, 3, |cfg| {
        cfg.begin();
        cfg.phase("the leader removes itself, and steps down after the commit");
        cfg.change(Remove(0));
        cfg.check_steps_down(0, "its own removal is committed");
        cfg.agree_among(&[1, 2], "by the others");
        let calls_within = |time| {
            cfg.links.take_callers();
            cfg.sleep(time);
            cfg.links.take_callers().contains(&0)
        };
        // Its last RPCs as a leader are part of stepping down.
        let keeps_calling = calls_within(STEP_DOWN.duration()) && calls_within(ELECTIONS);
        cfg.check_under(&rules::NO_DISRUPTION, !keeps_calling, || {
            Violation::new("server 0 still sends RPCs, although it knows that its removal is committed")
                .server(0)
        });
    });
}

#[test]
fn leaving_leader_does_not_count_2E() {
    members_test(3, 3, |cfg| {
        cfg.begin();
        cfg.phase("the leader removes itself while server 2 is cut off");
        cfg.partition(&[&[0, 1]]);
        let index = cfg.begin_change(0, Remove(0));
        cfg.check_not_committed(index, "server 2 does not have it, and the members are {1, 2}");
        if !cfg.wait_acknowledged(0, 1, index) {
            return cfg.end_early();
        }
        cfg.phase("it stands after a restart, but its own vote does not count");
        cfg.restart(&[0, 1]);
        let leader = cfg.poll(ELECTIONS, || cfg.leads(0).or(cfg.leads(1)));
        cfg.check_under(
            &rules::ELECTION_MAJORITY,
            leader.is_none(),
            || "a server leads without the vote of server 2, but the members are {1, 2}",
        );
        cfg.crash(&[0]);
        cfg.heal();
        cfg.agree("by the others");
    });
}

#[test]
fn remove_leader_of_two_2E() {
    members_test(2, 2, |cfg| {
        cfg.begin();
        cfg.phase("the leader appends its own removal, but server 1 does not get it");
        cfg.partition(&[]);
        if !cfg.begin_saved_change(0, Remove(0)) {
            return cfg.end_early();
        }
        cfg.phase(
            "after a restart only server 0 can win, because server 1 needs its vote and has the shorter log",
        );
        cfg.restart(&[0, 1]);
        cfg.agree("after the removal");
        cfg.crash(&[0]);
        cfg.agree("by server 1 alone");
    });
}

#[test]
fn replace_all_2E() {
    members_test(3, 6, |cfg| {
        cfg.begin();
        for old in 0..3 {
            cfg.phase(format!("replace server {old} by server {}", old + 3));
            cfg.change(Add(old + 3));
            cfg.retire(old);
        }
        cfg.agree("by the new members");
        cfg.check_members(&[3, 4, 5], &[3, 4, 5], "it has applied this configuration");
    });
}

#[test]
fn removed_server_runs_on_2E() {
    members_test(4, 4, |cfg| {
        cfg.begin();
        cfg.phase("remove server 3 while it is cut off, so that it never learns of it");
        cfg.partition(&[&[0, 1, 2]]);
        let leader = cfg.change(Remove(3));
        // The term of server 3 rises meanwhile.
        cfg.sleep(ELECTIONS);
        cfg.phase("connect server 3: its vote requests change nothing");
        cfg.links.take_callers();
        check_stays_leader(cfg, leader, &rules::NO_DISRUPTION, "the removed server 3 was connected", || {
            cfg.heal()
        });
        cfg.reached(cfg.links.take_callers().contains(&3), "the removed server asked for no vote");
        cfg.phase("add it again, although its term is higher");
        cfg.begin_change(leader, Add(3));
        cfg.agree("last");
    });
}

#[test]
fn leader_without_majority_2E() {
    members_test(5, 5, |cfg| {
        cfg.begin();
        cfg.phase("the leader reaches only server 1, whose vote servers 2 and 3 need");
        cfg.crash(&[4]);
        cfg.links.cut(0, 2);
        cfg.links.cut(0, 3);
        cfg.check_steps_down(0, "only server 1 of its four followers replies to it");
        cfg.agree_among(&[1, 2, 3], "by the connected majority");
    });
}

/// A new leader must not count the time before its election as its members' silence.
#[test]
fn slow_first_replies_2E() {
    // The unreliable network delays some requests as long.
    const DELAY: Duration = Duration::from_millis(25);
    members_test(3, 3, |cfg| {
        cfg.phase(format!("each request takes {DELAY:?}, so a new leader gets no reply before that"));
        cfg.set_faults(Faults {
            long_request_delay: 1.0,
            long_request_delay_range: DELAY..=DELAY,
            ..Faults::reliable()
        });
        cfg.agree("first");
    });
}

/// Fails if `leader` loses its term in the seconds after `event`, which `what` describes.
#[track_caller]
pub(crate) fn check_stays_leader(
    cfg: &Config,
    leader: usize,
    rule: &'static labtest::Rule,
    what: &str,
    event: impl FnOnce(),
) {
    let term = cfg.leads(leader);
    event();
    if cfg.poll(ELECTIONS, || (cfg.leads(leader) != term).then_some(())).is_some() {
        let text = format!("server {leader} has a majority, but stopped leading after {what}");
        cfg.fail_if_virtual(rule, Violation::new(text).server(leader));
    }
}
