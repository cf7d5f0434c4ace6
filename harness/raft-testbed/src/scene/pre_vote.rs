//! Gets a real RequestVote from a candidate that would lose its pre-vote (thesis, section 9.6).
//!
//! A server whose log is out of date fails the pre-vote, so it never asks for a vote that must be denied. But
//! the voter's log may grow between the pre-vote and the vote. `nominate` and `campaign` create
//! that moment.

use std::time::Duration;

use labrpc::{Fate, Notice};

use crate::scene::pattern::{Names, pattern};
use crate::scene::stage::Stage;
use crate::testbed::Testbed;

const LOST: Fate = Fate::Drop(Notice::AtOnce);

/// Lets `candidate` win a pre-vote, and holds its RequestVote to `voter`. Returns whether that happened.
pub fn nominate(cfg: &Testbed, stage: &Stage, candidate: usize, voter: usize) -> bool {
    let names = Names::of([("C", candidate), ("V", voter)]);
    in_silence(cfg, stage, &[candidate, voter], || {
        stage.rule(pattern("pre-vote C -> *"), &names, Fate::Deliver);
        stage.rule(pattern("pre-vote-reply * -> C"), &names, Fate::Deliver);
        stage.rule(pattern("vote C -> V"), &names, Fate::Hold);
        stage.wait(&[pattern("vote C -> V held new")], &names, Duration::from_secs(2)).is_some()
    })
}

/// Delivers the held request. Returns whether the voter is then in the candidate's term.
pub fn campaign(cfg: &Testbed, stage: &Stage, candidate: usize, voter: usize) -> bool {
    in_silence(cfg, stage, &[voter], || {
        // A voter may ignore candidates until its election timeout has passed (thesis, section 4.2.3).
        cfg.sleep(Duration::from_millis(400));
        stage.release(Some(&pattern("vote C -> V")), &Names::of([("C", candidate), ("V", voter)]));
        cfg.sleep(Duration::from_millis(20));
        let term = |server| cfg.state(server).map(|state| state.term);
        term(voter) == term(candidate)
    })
}

/// Lets `candidate` depose a healthy leader while `f` runs. Without a pre-vote, a fast clock is enough.
/// With one, the voters must miss their leader too, and must not stand themselves.
pub fn favour<T>(stage: &Stage, candidate: usize, f: impl FnOnce() -> T) -> T {
    if !stage.has_pre_vote() {
        return f();
    }
    let names = Names::of([("C", candidate)]);
    stage.temporarily(|| {
        for kind in ["append", "pre-vote"] {
            stage.rule(pattern(&format!("{kind} * -> *")), &names, LOST);
            stage.rule(pattern(&format!("{kind} C -> *")), &names, Fate::Deliver);
        }
        f()
    })
}

/// Drops all messages while `f` runs. The `hurried` servers have fast clocks, so that they soon miss their leader.
/// The others have slow ones, so that the leader does not step down. Afterwards all clocks are right.
fn in_silence(cfg: &Testbed, stage: &Stage, hurried: &[usize], f: impl FnOnce() -> bool) -> bool {
    for server in cfg.all() {
        cfg.set_drift(server, if hurried.contains(&server) { 2_000_000 } else { -750_000 });
    }
    let result = stage.temporarily(|| {
        stage.rule(pattern("any * -> *"), &Names::default(), LOST);
        f()
    });
    cfg.all().for_each(|server| cfg.set_drift(server, 0));
    result
}
