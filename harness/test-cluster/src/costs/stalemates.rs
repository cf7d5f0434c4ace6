//! [`Stalemates`]: finds a leader that never gets past a follower's rejection.
//!
//! A follower that has lost entries may reject the same request for ever. If the leader retries at once after each
//! rejection, and each heartbeat begins another such exchange, the run makes millions of RPCs. Only the machine's limit
//! of time would end it, so the verdict would depend on the machine.
//!
//! A solution that is merely wasteful never gets here: RPCs that are lost or accepted do not count, and a leader that
//! backtracks asks about another index each time.
//!
//! Harm: the follower never catches up. With one more server down, nothing is committed.

use labrpc::Step;
use rustc_hash::FxHashMap;

use crate::events::{Content, Event, EventKind, Party};
use crate::oracles::rules;
use crate::rule::Violation;

/// How often a leader may get the same rejection. The longest runs of the reference solution make 15,000 RPCs in all.
const REFUSALS_MAX: u32 = 20_000;

/// The rejections that have reached leaders.
#[derive(Default)]
pub(crate) struct Stalemates {
    refusals: FxHashMap<Refusal, u32>,
}

/// A failed consistency check.
#[derive(PartialEq, Eq, Hash)]
struct Refusal {
    leader: usize,
    follower: usize,
    term: u64,
    prev_log_index: u64,
}

impl Stalemates {
    /// Looks at the latest event. Returns a violation if it is one rejection too many.
    pub(crate) fn see(&mut self, event: &Event) -> Option<Violation> {
        let refusal = Refusal::of(event)?;
        let Refusal { leader, follower, term, prev_log_index } = refusal;
        let count = self.refusals.entry(refusal).or_default();
        *count += 1;
        if *count != REFUSALS_MAX {
            return None;
        }
        let text = format!(
            "server {follower} has rejected the entries after index {prev_log_index} {REFUSALS_MAX} times in term \
             {term}, and server {leader} keeps sending them"
        );
        let violation = rules::RPC_BUDGET.broken(text).servers([follower, leader]);
        Some(violation.term(term).index(prev_log_index).shown_by([event.number]))
    }
}

impl Refusal {
    fn of(event: &Event) -> Option<Refusal> {
        let EventKind::Message(message) = &event.what else { return None };
        let (Content::AppendEntries(request), Content::AppendEntriesReply(reply)) =
            (&*message.answers.as_ref()?.request, &*message.content)
        else {
            return None;
        };
        let (Party::Server(follower), Party::Server(leader)) = (message.from, message.to) else {
            return None;
        };
        // A reply of a higher term rejects the leader, and not its entries.
        let is_refusal = message.step == Step::Delivered && !reply.success && reply.term <= request.term;
        is_refusal.then_some(Refusal {
            leader: leader.server,
            follower: follower.server,
            term: request.term,
            prev_log_index: request.prev_log_index,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::Script;

    /// The first violation in a history that has these lines `times` times.
    fn violation(lines: &str, times: u32) -> Option<String> {
        let mut script = Script::of("servers 3");
        lines.lines().for_each(|line| script.line(line));
        let mut stalemates = Stalemates::default();
        let mut events = (0..times).flat_map(|_| &script.events);
        events.find_map(|event| stalemates.see(event)).map(|violation| violation.text)
    }

    #[test]
    fn the_same_refusal_without_end_ends_the_run() {
        let refused = "0>1 append 1 after 7/1 no";
        assert_eq!(violation(refused, REFUSALS_MAX - 1), None);
        let text = violation(refused, REFUSALS_MAX).unwrap();
        assert!(text.starts_with("server 1 has rejected the entries after index 7 "), "{text}");
    }

    #[test]
    fn waste_is_no_stalemate() {
        assert_eq!(
            violation("0>1 append 1 after 0/0 ok\n0>2 append 1 after 0/0 lost", 2 * REFUSALS_MAX),
            None
        );
        let different = "0>1 append 1 after 7/1 no\n0>1 append 1 after 6/1 no\n0>2 append 1 after 7/1 no";
        assert_eq!(violation(different, REFUSALS_MAX - 1), None);
    }
}
