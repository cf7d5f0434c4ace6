//! Checks that a client's result follows from a reply, and not from memory that all machines of a run share.

use labrpc::{Event, Kind, Step};
use litemap::LiteMap;

use super::Run;
use crate::events::is_of_the_paper;
use crate::oracles::rules::ANSWERS_HAVE_CAUSES;
use crate::rule::Violation;
use crate::wording::machine_name;

#[derive(Default)]
pub(crate) struct ReplyCounts {
    /// The number of replies by their receiver, without those of Raft. `None` if no network is watched.
    replies: Option<LiteMap<String, u64>>,
    /// The violation in the first result that a client returned without having been sent a reply.
    violation: Option<Violation>,
}

/// The number of replies that servers had sent to a machine at some moment.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct RepliesSoFar(Option<u64>);

impl Run {
    fn reply_counts<T>(&self, f: impl FnOnce(&mut ReplyCounts) -> T) -> T {
        labsim::observe(|| f(&mut self.shared.reply_counts.lock()))
    }

    pub(super) fn begin_counting_replies(&self) {
        self.reply_counts(|counts| counts.replies = counts.replies.take().or(Some(LiteMap::new())));
    }

    /// Counts a reply when it is sent, which is certainly before its receiver acts on it.
    pub(super) fn count_reply(&self, Event { envelope, step }: &Event<'_>) {
        if (envelope.kind, *step) == (Kind::Reply, Step::Sent) && !is_of_the_paper(envelope.method) {
            self.reply_counts(|counts| {
                if let Some(replies) = &mut counts.replies {
                    *replies.entry(envelope.to.to_owned()).or_default() += 1;
                }
            });
        }
    }

    /// Counts the replies to the machine with this name. Call it before an operation, and
    /// [`check_replied`](Run::check_replied) afterwards.
    pub fn replies_to(&self, machine: &str) -> RepliesSoFar {
        RepliesSoFar(
            self.reply_counts(|counts| Some(counts.replies.as_ref()?.get(machine).map_or(0, |count| *count))),
        )
    }

    /// Makes the run fail at its end, unless a server has replied to `machine` since `before`. `result` describes the
    /// result that needs a reply: "put(k, x) returned". The run goes on, since a wrong answer is easier to debug.
    pub fn check_replied(&self, machine: &str, before: RepliesSoFar, result: &dyn Fn() -> String) {
        if before.0.is_some() && before.0 == self.replies_to(machine).0 {
            let text =
                || format!("{}, although no call of {} was answered for it", result(), machine_name(machine));
            self.reply_counts(|counts| {
                counts.violation.get_or_insert_with(|| ANSWERS_HAVE_CAUSES.broken(text()));
            });
        }
    }

    /// The violation in the first result without a cause. Call it when the run is over.
    pub fn uncaused_result(&self) -> Option<Violation> {
        self.reply_counts(|counts| counts.violation.take())
    }
}
