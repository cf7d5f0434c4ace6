//! Lab 5B: a change waits for groups that are down, and a new controller finishes what a dead one has begun.

use kvsharded::{Config as Configuration, SHARDS};
use labtest::rules;

use crate::config::limits::RESUMED_CHANGE;
use crate::config::{Background, Config, Net, SNAPSHOTS, sharded_test};
use crate::load::Keys;

/// A join waits for the group that has the shards, and a leave for the group that gets them.
#[test]
fn join_leave_5B() {
    sharded_test(Net::Near, 2, SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::sixty(&mut clerk, 0);
        cfg.start_group(2);
        for change in ["joins", "leaves"] {
            cfg.phase(format!("group 2 {change} while group 1 is down"));
            cfg.shut_down_group(1);
            let controller = cfg.begin_change(&cfg.toggled(&cfg.latest(), 2));
            cfg.sleep_ms(1500);
            controller.check_waits_for(1);
            cfg.phase("group 1 is back");
            cfg.start_group(1);
            cfg.leader(1);
            cfg.leader(2);
            controller.must_return(RESUMED_CHANGE, "both groups have had a leader for that long");
            controller.check_succeeds();
            keys.check(&mut clerk);
        }
    });
}

/// Lets a controller begin to add or remove group 2 while that is down, and cuts the controller off. Then the
/// group starts, and a second controller must finish the change. Returns the first controller.
#[track_caller]
pub(crate) fn replace_stuck_controller(cfg: &Config) -> Background {
    let new = cfg.toggled(&cfg.latest(), 2);
    let change = if new.groups.contains_key(&2) { "join" } else { "leave" };
    cfg.phase(format!("group 2 is down and should {change}; the controller waits for it, and is cut off"));
    cfg.shut_down_group(2);
    let stuck = cfg.begin_change(&new);
    stuck.check_waits_for(2);
    stuck.cut_off();
    cfg.phase("group 2 is back, and a new controller takes over");
    cfg.start_group(2);
    check_recovered(cfg, &new);
    stuck
}

/// Like [`replace_stuck_controller`] in even rounds. In odd ones, the group goes down at a random moment of the change.
#[track_caller]
pub(crate) fn replace_controller(cfg: &Config, round: usize) -> Background {
    if round % 2 == 0 {
        return replace_stuck_controller(cfg);
    }
    let new = cfg.toggled(&cfg.latest(), 2);
    cfg.phase("group 2 goes down during a change, and the controller is cut off");
    let old = cfg.begin_change(&new);
    old.wait_for_first_move();
    cfg.sleep_ms(cfg.random_below(400));
    cfg.shut_down_group(2);
    cfg.sleep_ms(500);
    old.cut_off();
    cfg.phase("group 2 is back, and a new controller takes over");
    cfg.start_group(2);
    check_recovered(cfg, &new);
    old
}

/// Fails unless a new controller finishes the change to `new`, for which another one has called a group.
#[track_caller]
pub(crate) fn check_recovered(cfg: &Config, new: &Configuration) {
    let mut successor = cfg.controller();
    successor.init_controller();
    let found = successor.query().num;
    cfg.check_under(&rules::CHANGES_FINISH, found == new.num, || {
        format!(
            "configuration {found} is current after `init_controller`, although another controller had \
             begun to move the shards for configuration {}",
            new.num
        )
    });
}

/// Five times, a controller dies in the middle of a change.
#[test]
fn recover_controller_5B() {
    sharded_test(Net::Reliable, 2, SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let mut keys = Keys::in_shards(&mut clerk, 0..SHARDS);
        cfg.phase("a new controller finds nothing to do");
        let calls = cfg.group_calls().len();
        cfg.controller().init_controller();
        cfg.warn_if(
            cfg.group_calls().len() > calls,
            "`init_controller` calls a group although no change is unfinished",
        );
        for round in 0..5 {
            replace_controller(cfg, round);
            keys.check_and_write(&mut clerk);
        }
    });
}
