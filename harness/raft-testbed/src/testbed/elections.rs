//! Records the leader of each term, and detects elections in a cluster without faults. This is plain data, without
//! threads or a clock.
//!
//! Harm: the oracle `one_leader` has the schedule for two leaders. Each election without a fault interrupts the
//! service, and may drop the commands that are not committed yet.

use labnode::State;
use litemap::LiteMap;
use test_runner::Violation;

/// The leaders and terms that servers have reported. A method that finds a broken rule returns the violation.
#[derive(Default)]
pub(super) struct Elections {
    /// The server that led each term.
    leaders: LiteMap<u64, usize>,
    /// The term that all servers shared at the last check, if one of them led it.
    settled: Option<u64>,
    /// The term that a cluster without failures must keep.
    calm: Option<u64>,
    /// Whether the test has done anything that may cause an election.
    disturbed: bool,
}

impl Elections {
    /// Records that `server` led `term`, because it said so or accepted a command as leader. Returns a
    /// violation if another server has led that term.
    pub(super) fn leads(&mut self, server: usize, term: u64) -> Result<(), Violation> {
        let first = *self.leaders.entry(term).or_insert(server);
        if first == server {
            return Ok(());
        }
        let violation = Violation::new(format!(
            "servers {first} and {server} both said that they lead term {term}, by `state` or `start`"
        ));
        Err(violation.servers([first, server]).term(term))
    }

    /// Whether a server has led a later term than this.
    pub(super) fn has_leader_after(&self, term: u64) -> bool {
        self.leaders.last().is_some_and(|(led, _)| *led > term)
    }

    /// Records that the test has caused a fault, so that elections are allowed from now on.
    pub(super) fn disturb(&mut self) {
        self.disturbed = true;
    }

    /// Whether the test has caused a fault.
    pub(super) fn is_disturbed(&self) -> bool {
        self.disturbed
    }

    /// Whether more checks of the servers are needed to find the term that they must keep.
    pub(super) fn wants_look(&self) -> bool {
        !self.disturbed && self.calm.is_none()
    }

    /// Checks the state of all servers. If two checks in a row find them in the same term, they must keep
    /// it. The first may come before the new leader's first heartbeat, when another server's timeout may
    /// still expire.
    pub(super) fn look(&mut self, states: &[(usize, State)]) {
        if !self.wants_look() {
            return;
        }
        let leader = states.iter().find(|(_, state)| state.is_leader);
        let term = leader
            .map(|(_, leader)| leader.term)
            .filter(|&term| states.iter().all(|(_, state)| state.term == term));
        if term.is_some() && term == self.settled {
            self.calm = term;
        }
        self.settled = term;
    }

    /// The violation if `term`, the highest of all servers, is later than the settled one although nothing
    /// failed.
    pub(super) fn needless(&self, term: u64) -> Option<String> {
        let calm = self.calm.filter(|&calm| !self.disturbed && calm < term)?;
        Some(format!(
            "the term that `state` returns increased from {calm} to {term}, although nothing failed"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The states of servers in these terms. The first server leads.
    fn led_by_the_first(terms: &[u64]) -> Vec<(usize, State)> {
        let state = |(server, &term)| (server, State { term, is_leader: server == 0 });
        terms.iter().enumerate().map(state).collect()
    }

    #[test]
    fn a_second_leader_of_one_term_is_an_error() {
        let mut elections = Elections::default();
        for (server, term) in [(0, 1), (2, 3), (0, 1), (0, 4), (1, 2)] {
            elections.leads(server, term).unwrap();
        }
        let violation = elections.leads(1, 3).unwrap_err().text;
        for part in ["servers 2 and 1", "lead term 3"] {
            assert!(violation.contains(part), "{part:?} is missing in: {violation}");
        }
    }

    #[test]
    fn an_election_after_two_calm_looks_is_needless() {
        let mut elections = Elections::default();
        elections.look(&led_by_the_first(&[2, 2, 2]));
        elections.look(&led_by_the_first(&[2, 2, 2]));
        assert!(!elections.wants_look());
        assert_eq!(elections.needless(2), None);
        let violation = elections.needless(4).unwrap();
        assert!(violation.contains("from 2 to 4"), "{violation}");
        elections.disturb();
        assert_eq!(elections.needless(4), None);
    }

    #[test]
    fn an_election_before_the_term_has_settled_is_not_needless() {
        let leaderless = led_by_the_first(&[5, 2, 2])[1..].to_vec();
        for unsettled in [led_by_the_first(&[2, 1, 2]), led_by_the_first(&[1, 1, 1]), leaderless, vec![]] {
            let mut elections = Elections::default();
            elections.look(&led_by_the_first(&[2, 2, 2]));
            elections.look(&unsettled);
            elections.look(&led_by_the_first(&[2, 2, 2]));
            assert_eq!(elections.needless(3), None, "after {unsettled:?}");
        }
    }
}
