//! [`CustomHeartbeats`]: notices a leader whose heartbeats are an RPC of its own, and not AppendEntries.
//!
//! That does no harm to Raft. But tests hold, drop and wait for AppendEntries, so the guide asks for it.

use std::ops::RangeInclusive;
use std::time::Duration;

use litemap::LiteMap;

use super::{Event, EventKind};

/// How many RPCs in a row count as heartbeats.
const CALLS_MIN: u32 = 8;
/// The time between two heartbeats. Retries come sooner, and elections later.
const INTERVAL: RangeInclusive<Duration> = Duration::from_millis(10)..=Duration::from_millis(300);

/// Follows the RPCs of the leaders of one Raft group.
#[derive(Default)]
pub struct CustomHeartbeats {
    /// For each leader and follower, the number of regular custom RPCs since the last AppendEntries, and the time of
    /// the last one.
    leaders: LiteMap<usize, LiteMap<usize, (u32, Duration)>>,
}

impl CustomHeartbeats {
    /// Looks at the next event. Returns whether it sends such a heartbeat.
    pub fn see(&mut self, event: &Event) -> bool {
        let seen = event.seen();
        if let Some((leader, _)) = seen.leads {
            self.leaders.entry(leader.server).or_default();
        }
        let follower = match event.what {
            EventKind::Start { life, .. } | EventKind::State { life, is_leader: false, .. } => Some(life),
            _ => seen.arrival.filter(|_| seen.leads.is_some()).map(|arrival| arrival.to),
        };
        if let Some(follower) = follower {
            self.leaders.remove(&follower.server);
        }
        let Some((from, to, extra)) = seen.extra().filter(|_| seen.answer.is_none()) else { return false };
        let Some(followers) = self.leaders.get_mut(&from) else { return false };
        // An RPC with data may carry entries, or a part of a snapshot.
        if !extra.is_custom || extra.has_data {
            followers.remove(&to);
            return false;
        }
        let (calls, last) = followers.entry(to).or_default();
        *calls = if INTERVAL.contains(&event.at.saturating_sub(*last)) { *calls + 1 } else { 1 };
        *last = event.at;
        *calls >= CALLS_MIN
    }
}
