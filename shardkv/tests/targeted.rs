//! Moments at which a hand-over can go wrong, and which rarely occur by chance: answers that are lost while a
//! shard moves, shards that arrive twice, leaders that crash at one step or another.
//!
//! No test depends on the format of the messages between groups, on which group asks the other, or on their
//! falling silent after a hand-over.

mod availability;
mod configurations;
mod crashes;
mod deletion;
mod late_messages;
mod mixed_faults;

use labrpc::{Fate, Notice};
use labtest::Task;

use crate::appends;
use crate::config::{Config, End, Letter, TestClerk, shard_of};

/// The key that these tests use.
const KEY: &str = "k";

/// Joins two groups, and gives the shard of `KEY` to the first. Returns the shard.
fn two_groups(cfg: &Config) -> usize {
    cfg.join(&[100, 101]);
    let shard = shard_of(KEY);
    cfg.move_shard(shard, 100);
    shard
}

/// Makes a clerk append, and returns when `group` has executed the append and its answer was lost. `others`
/// decides about all other messages.
#[track_caller]
fn append_unanswered(
    cfg: &Config,
    mut clerk: TestClerk,
    group: u64,
    round: usize,
    others: impl Fn(Letter) -> Fate + Send + Sync + 'static,
) -> Task<TestClerk> {
    let number = clerk.number();
    cfg.decide(move |letter| match (letter.from, letter.to) {
        (End::Member(id, _), End::Clerk(clerk)) if id == group && clerk == number => {
            Fate::Drop(Notice::AtOnce)
        }
        _ => others(letter),
    });
    let append = cfg.spawn("a client", move |_| {
        clerk.append(KEY, &appends::text(0, round));
        clerk
    });
    // The first lost answer may be a follower's refusal, so only a read shows the execution.
    let (mut reader, text) = (cfg.clerk(), appends::text(0, round));
    cfg.prepare_stage("an append without an answer was not executed", &mut || {
        reader.get(KEY).contains(&text)
    });
    append
}
