//! Lab 5B: a change waits for groups that are down, and a new controller finishes what a dead one has begun.

use kvsharded::{Config as Configuration, Gid, SHARDS};
use labtest::rules;

use crate::config::limits::RESUMED_CHANGE;
use crate::config::{Background, Config, NO_SNAPSHOTS, Net, sharded_test};
use crate::load::Keys;

/// A join waits for the group that has the shards, and a leave for the group that gets them.
#[test]
fn join_leave_5B() {
    sharded_test(Net::Near, 2, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::sixty(&mut clerk, 0);
        cfg.phase("group 2 joins while group 1 restarts");
        cfg.shut_down_group(1);
        cfg.start_group(2);
        check_resumes(cfg, cfg.begin_change(&cfg.toggled(&cfg.latest(), 2)), 1);

        cfg.phase("group 1 leaves while group 2 is down");
        cfg.shut_down_group(2);
        let controller = cfg.begin_change(&cfg.toggled(&cfg.latest(), 1));
        cfg.sleep_ms(2000);
        controller.check_is_waiting(2);
        check_resumes(cfg, controller, 2);
        keys.check(&mut clerk);
    });
}

/// Starts the group `down`. Fails unless the controller then finishes its change in time.
#[track_caller]
fn check_resumes(cfg: &Config, controller: Background, down: Gid) {
    cfg.phase(format!("group {down} is back"));
    cfg.start_group(down);
    cfg.leader(1);
    cfg.leader(2);
    controller.must_return(RESUMED_CHANGE, "both groups had a leader when that time began");
    controller.check_succeeds();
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
    stuck.wait_until_stuck_at(2);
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
    let found = cfg.successor().query().num;
    cfg.check_under(&rules::CHANGES_FINISH, found == new.num, || {
        format!(
            "configuration {found} is current after `init_controller`, although another controller had \
             begun the change to configuration {}",
            new.num
        )
    });
}

/// Five times, a controller dies in the middle of a change.
#[test]
fn recover_controller_5B() {
    sharded_test(Net::Reliable, 2, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::in_shards(&mut clerk, 0..SHARDS);
        cfg.phase("a new controller finds nothing to do");
        let calls = cfg.group_calls().len();
        cfg.successor();
        cfg.warn_if(
            cfg.group_calls().len() > calls,
            "`init_controller` calls a group although no change is unfinished",
        );
        for round in 0..5 {
            replace_controller(cfg, round);
            keys.check(&mut clerk);
        }
    });
}
