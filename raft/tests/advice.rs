//! The guides' demands beyond the paper's rules. The harness turns any failure of these tests into a warning.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use labrpc::{Fate, Notice, Priority};
use labtest::events::Endpoint;
use labtest::{Rule, panic_message, rules};

use crate::config::{Config, ELECTION, Peer, advice_test};
use crate::misuse::panic_in_copy;
use crate::scene::message::Kind;
use crate::scene::pattern::{Names, pattern};
use crate::scene::stage::Stage;

const LOST: Fate = Fate::Drop(Notice::AtOnce);

/// More time than any solution needs for an election or a message.
const SOON: Duration = Duration::from_secs(5);

/// Time for a message and its reply.
const MOMENT: Duration = Duration::from_millis(20);

/// Runs a check that has a precondition, and says so if that was not met.
fn try_to_check(cfg: &Config, rule: &Rule, what: &str, check: impl FnOnce() -> Option<()>) {
    cfg.phase(what);
    if check().is_none() {
        cfg.check_relaxed(rule, format!("this did not come about: {what}"));
    }
}

fn term(cfg: &Config, server: usize) -> u64 {
    cfg.state(server).map_or(0, |state| state.term)
}

#[test]
fn advice_2A() {
    labtest::needs_virtual_time("it measures times");
    advice_test(false, |cfg| {
        warn_of_heartbeat_rate(cfg);
        warn_of_short_timeouts(cfg);
        let stage = Stage::on(cfg);
        try_to_check(cfg, &rules::HEARTBEATS, "three leaders are elected", || {
            warn_of_late_heartbeats(cfg, &stage)
        });
        try_to_check(cfg, &rules::ONE_VOTE, "a granted request arrives again", || {
            warn_of_second_answer(cfg, &stage)
        });
        try_to_check(cfg, &rules::STEP_DOWN, "a candidate is many terms behind", || {
            warn_of_stale_candidacy(cfg, &stage)
        });

        let leader = cfg.check_one_leader();
        let leads = holds_after_kill(cfg, leader, |raft| raft.state().is_leader);
        cfg.warn_if(leads, "a server says that it leads after `kill`");
        // After this time, the harness warns of threads that are still there.
        cfg.sleep(2 * SOON);
    });
}

/// Kills all servers, and then asks one. It need not reply any more.
fn holds_after_kill(cfg: &Config, server: usize, ask: fn(&Peer) -> bool) -> bool {
    cfg.phase("all servers are killed");
    let raft = cfg.peer(server);
    cfg.all().for_each(|server| cfg.kill(server));
    cfg.sleep(ELECTION);
    let answer = cfg.spawn("an RPC after `kill`", move |_| {
        let mut holds = None;
        panic_message(|| holds = Some(ask(&raft)));
        holds
    });
    let holds = answer.is_done_within(SOON).then(|| answer.join()).flatten();
    if holds.is_none() {
        cfg.check_relaxed(&rules::KILL_ENDS, "an RPC after `kill` gave no reply");
    }
    holds == Some(true)
}

fn warn_of_heartbeat_rate(cfg: &Config) {
    let follower = cfg.after(cfg.check_one_leader(), 1);
    cfg.phase("nothing fails");
    let before = cfg.calls_to(follower);
    cfg.sleep(2 * ELECTION);
    let rate = (cfg.calls_to(follower) - before) / 2;
    cfg.warn_if(
        !(5..=35).contains(&rate),
        format!("a follower gets {rate} heartbeats a second, but about ten are enough"),
    );
}

fn warn_of_short_timeouts(cfg: &Config) {
    const ROUNDS: usize = 6;
    let rules = cfg.network().rules();
    let elections = (0..ROUNDS).filter(|_| {
        let follower = cfg.after(cfg.check_one_leader(), 1);
        let (before, seen) = (term(cfg, follower), AtomicU32::new(0));
        rules.replace(
            Priority::Normal,
            format!("drop two heartbeats for server {follower}"),
            move |message| {
                let is_meant = message.kind == labrpc::Kind::Request
                    && Endpoint::of(message.to).server() == Some(follower);
                (is_meant && seen.fetch_add(1, Ordering::Relaxed) < 2).then_some(LOST)
            },
        );
        cfg.sleep(ELECTION / 2);
        term(cfg, follower) > before
    });
    let is_hasty = 2 * elections.count() > ROUNDS;
    rules.clear();
    cfg.warn_if(
        is_hasty,
        "two lost heartbeats in a row cause an election. Usual cause: short election timeouts",
    );
}

fn warn_of_late_heartbeats(cfg: &Config, stage: &Stage) -> Option<()> {
    let (mut leader, mut late) = (cfg.check_one_leader(), 0);
    for _ in 0..3 {
        let old = leader;
        cfg.disconnect(old);
        let elected = cfg.wait_for_leader(SOON, |_| true);
        cfg.connect(old);
        let mut names = Names::of([("L", elected?.0)]);
        names.terms.insert("T".into(), elected?.1);
        let heartbeat = [pattern("append L -> * in T")];
        late += u32::from(stage.wait(&heartbeat, &names, 3 * MOMENT).is_none());
        // A leader that sends no AppendEntries at all has another mistake, which other tests report.
        stage.wait(&heartbeat, &names, SOON)?;
        leader = cfg.check_one_leader();
    }
    cfg.warn_if(
        late == 3,
        "a new leader waits before its first heartbeat, which figure 2 sends upon election",
    );
    Some(())
}

fn warn_of_second_answer(cfg: &Config, stage: &Stage) -> Option<()> {
    stage.clear();
    stage.temporarily(|| {
        stage.drop_all(&[Kind::Append]);
        stage.rule(pattern("vote * -> *"), &Names::default(), Fate::Keep);
        let names = stage.wait(&[pattern("vote-reply V -> C in T granted")], &Names::default(), SOON)?;
        stage.release(Some(&pattern("vote C -> V in T")), &names);
        let refuses = stage.wait(&[pattern("vote-reply V -> C in T denied")], &names, MOMENT).is_some();
        let warning =
            "a server rejects the candidate that it has voted for when the request comes again (figure 2)";
        cfg.warn_if(refuses && term(cfg, names.servers["V"]) == names.terms["T"], warning);
        Some(())
    })
}

/// With a pre-vote, no server gets ahead of the others.
fn warn_of_stale_candidacy(cfg: &Config, stage: &Stage) -> Option<()> {
    let ahead = cfg.after(cfg.check_one_leader(), 1);
    let behind = cfg.after(ahead, 1);
    let names = Names::of([("A", ahead), ("B", behind)]);
    let checked = stage.temporarily(|| {
        stage.rule(pattern("any * -> *"), &names, LOST);
        cfg.set_drift(ahead, 19_000_000);
        let far = cfg
            .wait_until_asked(2 * SOON, || Some(term(cfg, ahead)).filter(|it| *it > term(cfg, behind) + 100));
        cfg.set_drift(ahead, 0);
        let far = far?;
        cfg.set_drift(behind, 3_000_000);
        stage.rule(pattern("vote B -> A"), &names, Fate::Deliver);
        cfg.sleep(ELECTION);
        let stands = stage.wait(&[pattern("vote A -> * new")], &names, 3 * ELECTION).is_some();
        cfg.warn_if(!stands, "a rejected vote request resets the election timer: only a granted one may");
        stage.rule(pattern("vote-reply A -> B"), &names, Fate::Deliver);
        stage.wait(&[pattern("vote-reply A -> B delivered new")], &names, SOON)?;
        cfg.sleep(MOMENT);
        // Some rejections only repeat the candidate's term.
        let answered = stage.messages(|message| {
            (message.kind == Kind::VoteReply && message.to == behind).then_some(message.term)
        });
        cfg.warn_if(
            term(cfg, behind) < far && answered.iter().any(|term| *term >= far),
            "a candidate ignores a higher term in the reply to its vote request",
        );
        Some(())
    });
    cfg.set_drift(behind, 0);
    checked
}

#[test]
fn advice_2B() {
    advice_test(false, |cfg| {
        let stage = Stage::on(cfg);
        try_to_check(cfg, &rules::RPC_BUDGET, "a follower catches up", || {
            warn_of_single_entries(cfg, &stage)
        });
        try_to_check(cfg, &rules::RPC_BUDGET, "the leader is replaced", || warn_of_whole_log(cfg, &stage));

        let leader = cfg.check_one_leader();
        let accepts = holds_after_kill(cfg, leader, |raft| raft.start(Vec::new()).is_ok());
        cfg.warn_if(accepts, "`start` accepts a command after `kill`");
    });
}

fn warn_of_single_entries(cfg: &Config, stage: &Stage) -> Option<()> {
    let leader = cfg.check_one_leader();
    let away = cfg.after(leader, 1);
    cfg.disconnect(away);
    let last = (0..20).fold(None, |_, command| cfg.start(leader, command).ok());
    cfg.connect(away);
    cfg.wait_in_term(last?.index, 3, last?.term).ok()?;
    let most = stage.messages(|it| (it.to == away).then_some(it.commands.len())).into_iter().max();
    cfg.warn_if(
        most == Some(1),
        "a follower that lacks 20 entries gets them one by one, although one message can carry many",
    );
    Some(())
}

fn warn_of_whole_log(cfg: &Config, stage: &Stage) -> Option<()> {
    let end = cfg.one_retry("last", 3);
    let old = cfg.check_one_leader();
    cfg.disconnect(old);
    let elected = cfg.wait_for_leader(SOON, |_| true);
    cfg.connect(old);
    let (_, term) = elected?;
    cfg.sleep(ELECTION);
    let first =
        *stage.messages(|it| (it.kind == Kind::Append && it.term == term).then_some(it.prev.0)).first()?;
    cfg.warn_if(
        2 * first < end,
        "a new leader sends its whole log. Usual cause: a `next_index` that does not begin one past its end",
    );
    Some(())
}

#[test]
fn advice_2C() {
    advice_test(false, |cfg| {
        cfg.one_retry("first", 3);
        let leader = cfg.check_one_leader();
        cfg.phase("the leader restarts, and reaches no other server");
        cfg.restart(leader);
        let leads = cfg.state(leader).is_some_and(|state| state.is_leader);
        cfg.warn_if(leads, "a server says that it leads right after its restart. Usual cause: a saved role");
    });
}

#[test]
fn advice_2D() {
    advice_test(true, |cfg| {
        cfg.one_retry("first", 3);
        cfg.phase("a snapshot for an index that was not applied");
        let raft = cfg.peer(0);
        let panic = panic_in_copy(cfg, || panic_message(|| raft.snapshot(999, b"too new".to_vec())));
        cfg.warn_if(panic == Some(None), "`snapshot` does not panic for an index that was not applied yet");
    });
}
