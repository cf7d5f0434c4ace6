//! Longer election timeouts on slow disks. No lab requires them.
//!
//! If a vote takes longer than the election timeout, each candidacy is overtaken by the next and no leader is
//! elected. So a server measures its votes, and waits longer until there is a stable leader. Only a server from
//! `Raft::with_members` measures them. For any other, no rule here has an effect.

use std::time::{Duration, Instant};

use super::state::ElectionBackoff;
use crate::core::Core;
use crate::election::ELECTION_TIMEOUT_MIN;
use crate::messages::RequestVoteArgs;

/// Slower votes count as this time, so that a long stall does not postpone the next election by as much.
const VOTE_TIME_MAX: Duration = Duration::from_secs(5);

impl Core {
    /// Postpones the election deadline that was just drawn, if votes take too long for it.
    pub(crate) fn back_off_if_votes_are_slow(&mut self) {
        if let Some(delay) = self.vote_delay() {
            // Slow requests often cross and split the vote, so the best candidate gets a head start.
            let wait = if self.backoff.saw_better_candidate { 4 * delay } else { delay };
            self.election_deadline += rand::random_range(wait..wait + delay);
        }
    }

    /// The time that votes take, if it is too long for the election timeout. Raft needs "broadcastTime ≪
    /// electionTimeout" (section 5.6), and a vote waits for two disks in a row. Only repeated late answers count.
    /// Missing ones do not, so a partition lengthens no timeout. The slower of two votes is the safer estimate.
    pub(super) fn vote_delay(&self) -> Option<Duration> {
        let [earlier, later] = self.backoff.vote_times;
        (earlier.min(later) > ELECTION_TIMEOUT_MIN).then_some(earlier.max(later))
    }

    /// Notes whether a candidate is better than this server.
    pub(crate) fn note_rival(&mut self, rival: &RequestVoteArgs) {
        let own = (self.log.last_term(), self.log.last_index(), self.me);
        self.backoff.saw_better_candidate |=
            (rival.last_log_term, rival.last_log_index, rival.candidate_id) > own;
    }

    /// Notes that a candidacy, which may be over, has got its reply number `answers` after `time`. A server
    /// from `Raft::new` ignores this: lab 2A demands a leader within 5 s, however late earlier votes were.
    pub(crate) fn time_votes(&mut self, answers: usize, time: Duration) {
        if self.membership.is_some() && answers + 1 == self.quorum().majority() {
            self.backoff.vote_times = [self.backoff.vote_times[1], time.min(VOTE_TIME_MAX)];
        }
    }

    /// Notes that this term has a leader. The rivals are forgotten, because it may have been one of them.
    pub(crate) fn note_leader(&mut self, now: Instant) {
        self.backoff.saw_better_candidate = false;
        if self.backoff.leader_since.is_none_or(|(term, _)| term != self.current_term) {
            self.backoff.leader_since = Some((self.current_term, now));
        }
    }

    /// Returns to the short timeout if the latest leader has committed an entry, or has led for as long as a
    /// vote takes. Until then, a slow candidacy of a later term may be about to depose it.
    pub(crate) fn reset_backoff_if_stable(&mut self, now: Instant) {
        let Some((term, since)) = self.backoff.leader_since else { return };
        let has_committed = self.log.term_at(self.commit_index) == Some(term);
        if has_committed || self.backoff.vote_times.iter().all(|&time| now >= since + time) {
            self.backoff = ElectionBackoff::default();
        }
    }
}

#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::tests::core;
    use crate::election::ELECTION_TIMEOUT_MAX;

    /// After held votes, a server must still stand within the 5 s that `stalled_votes_2A` allows.
    #[test]
    fn late_votes_do_not_lengthen_the_timeout_with_fixed_members() {
        let (mut core, now) = (core(0, 3, 4, &[]), Instant::now());
        (0..2).for_each(|_| core.time_votes(1, Duration::from_secs(3)));
        core.restart_election_timer(now);
        assert!(core.election_deadline <= now + ELECTION_TIMEOUT_MAX);
    }

    /// Server 0 of three, whose last two candidacies got their replies after 2 s and 3 s.
    fn after_slow_votes(now: Instant) -> Core {
        let mut core = core(0, 3, 4, &[3, 4]).with_members([0, 1, 2].into(), now);
        for seconds in [2, 3] {
            core.time_votes(1, Duration::from_secs(seconds));
        }
        core
    }

    /// If each short-lived leader shortened the timeouts, the failed elections would begin again and again.
    #[test]
    fn slow_votes_are_remembered_until_one_leader_has_lasted() {
        let start = Instant::now();
        let mut core = after_slow_votes(start);
        let mut delay_after_heartbeat = |term, seconds| {
            let now = start + Duration::from_secs(seconds);
            core.observe_term(term, now);
            core.hear_from_leader(now);
            core.vote_delay().map(|delay| delay.as_secs())
        };
        assert_eq!(delay_after_heartbeat(5, 0), Some(3));
        assert_eq!(delay_after_heartbeat(6, 10), Some(3), "another leader");
        assert_eq!(delay_after_heartbeat(6, 12), Some(3));
        assert_eq!(delay_after_heartbeat(6, 13), None);
    }

    #[test]
    fn slow_votes_are_forgotten_once_the_leader_has_committed() {
        let now = Instant::now();
        let mut core = after_slow_votes(now);
        core.commit_index = 1;
        core.hear_from_leader(now);
        assert!(core.vote_delay().is_some(), "that entry is of an earlier term");
        core.commit_index = 2;
        core.hear_from_leader(now);
        assert_eq!(core.vote_delay(), None);
    }

    #[test]
    fn a_deposed_leader_remembers_slow_votes_only_after_a_short_reign() {
        for (seconds, remembers) in [(1, true), (60, false)] {
            let now = Instant::now();
            let mut core = after_slow_votes(now);
            core.become_candidate(now).unwrap();
            core.become_leader(now);
            core.observe_term(9, now + Duration::from_secs(seconds));
            assert_eq!(core.vote_delay().is_some(), remembers, "after {seconds} s");
        }
    }
}
