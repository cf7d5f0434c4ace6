//! Configurations survive truncation, restarts and snapshots.

use labnode::membership::MemberChange::{Add, Remove};

use crate::config::{ELECTIONS, members_test};

#[test]
fn truncated_change_2E() {
    members_test(4, 6, |cfg| {
        cfg.begin();
        cfg.change(Add(4));
        cfg.phase("only server 1 gets the addition of server 5");
        cfg.partition(&[&[0, 1], &[2, 3, 4]]);
        let index = cfg.begin_change(0, Add(5));
        let holders: &[usize] = if cfg.wait_acknowledged(0, 1, index) { &[0, 1] } else { &[0] };
        cfg.agree_among(&[2, 3, 4], "in its place");
        cfg.check_members(holders, &[0, 1, 2, 3, 4, 5], "this configuration is in its log");
        cfg.phase("connect them: a later leader deletes that entry");
        cfg.heal();
        cfg.agree("last");
        cfg.check_members(&[0, 1], &[0, 1, 2, 3, 4], "the entry that added server 5 was deleted");
    });
}

#[test]
fn restart_during_change_2E() {
    members_test(3, 5, |cfg| {
        cfg.begin();
        cfg.change(Add(3));
        cfg.phase("only server 1 gets the addition of server 4, and all restart");
        cfg.partition(&[&[0, 1]]);
        let index = cfg.begin_change(0, Add(4));
        if !cfg.wait_acknowledged(0, 1, index) {
            return cfg.end_early();
        }
        cfg.restart(&[0, 1, 2, 3, 4]);
        cfg.check_members(
            &[1],
            &[0, 1, 2, 3, 4],
            "it had acknowledged this configuration before its restart",
        );
        cfg.check_members(&[2, 3], &[0, 1, 2, 3], "it had applied this configuration before its restart");
        cfg.agree("after the restart");
    });
}

#[test]
fn truncated_after_restart_2E() {
    members_test(4, 6, |cfg| {
        cfg.begin();
        cfg.change(Add(4));
        cfg.phase("only server 1 gets the addition of server 5, and restarts");
        cfg.partition(&[&[0, 1], &[2, 3, 4]]);
        let index = cfg.begin_change(0, Add(5));
        if !cfg.wait_acknowledged(0, 1, index) {
            return cfg.end_early();
        }
        cfg.crash(&[0, 1]);
        cfg.agree_among(&[2, 3, 4], "in its place");
        cfg.restart(&[0, 1]);
        cfg.phase("a later leader deletes that entry");
        cfg.heal();
        cfg.agree("last");
        cfg.check_members(&[0, 1], &[0, 1, 2, 3, 4], "the entry that added server 5 was deleted");
    });
}

#[test]
fn members_in_own_snapshot_2E() {
    members_test(3, 4, |cfg| {
        cfg.begin();
        cfg.change(Add(3));
        cfg.retire(2);
        cfg.phase("snapshots replace both changes; restart after each of two snapshots");
        for command in ["after the changes", "after the first snapshot"] {
            cfg.agree(command);
            [0, 1, 3].into_iter().for_each(|server| cfg.snapshot(server));
            [0, 1, 3].into_iter().for_each(|server| cfg.expect_snapshot(server));
            cfg.restart(&[0, 1, 3]);
            cfg.check_members(&[0, 1, 3], &[0, 1, 3], "this is the configuration of its snapshot");
        }
        cfg.agree("last");
    });
}

#[test]
fn members_in_leaders_snapshot_2E() {
    members_test(3, 5, |cfg| {
        cfg.begin();
        cfg.phase("add two servers while server 2 is down, and make snapshots");
        cfg.crash(&[2]);
        cfg.change(Add(3));
        cfg.change(Add(4));
        cfg.agree("after the changes");
        cfg.all().for_each(|server| cfg.snapshot(server));
        cfg.phase("server 2 learns of both changes only from a snapshot");
        cfg.restart(&[2]);
        cfg.agree("with server 2");
        cfg.expect_snapshot(2);
        cfg.phase("it still knows them after a restart");
        cfg.restart(&[2]);
        cfg.check_members(
            &[2],
            &[0, 1, 2, 3, 4],
            "this is the configuration of the snapshot that it was sent",
        );
        cfg.crash(&[0, 1]);
        cfg.agree("last");
    });
}

#[test]
fn change_behind_snapshot_2E() {
    members_test(5, 5, |cfg| {
        cfg.begin();
        cfg.crash(&[1]);
        cfg.agree("without server 1");
        cfg.phase("the leader appends a change, makes a snapshot before it, and sends both only to server 1");
        cfg.partition(&[&[0]]);
        cfg.begin_change(0, Remove(4));
        cfg.snapshot(0);
        cfg.restart(&[1]);
        cfg.partition(&[&[0, 1], &[2, 3, 4]]);
        let missed = "server 0 stepped down before it had sent server 1 its snapshot";
        let _ = cfg.prepare(ELECTIONS, missed, || cfg.last_applied(1).filter(|&index| index > 1));
        cfg.phase("a later leader deletes the change, and both fall back to their snapshots");
        cfg.agree_among(&[2, 3, 4], "in its place");
        cfg.heal();
        cfg.agree("last");
        cfg.restart(&[0, 1]);
        cfg.check_members(
            &[0, 1],
            &[0, 1, 2, 3, 4],
            "the removal of server 4 was deleted, and is in no snapshot",
        );
    });
}
