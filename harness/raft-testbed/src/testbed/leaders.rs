//! Finds the leader, and checks the terms and roles that servers report.

use std::time::Duration;

use labnode::State;
use test_runner::events::{Content, Event, EventKind, Party};
use test_runner::{Violation, count, rules, servers};

use super::Testbed;
use crate::limits::{ELECT, RESPONSE};

impl Testbed {
    /// Waits until a connected server leads, and returns the leader with the highest term. Fails if two
    /// servers lead the same term, or if there is no leader within [`ELECT`].
    #[track_caller]
    pub fn check_one_leader(&self) -> usize {
        let demand = self.demand(ELECT);
        while !demand.is_overdue() {
            self.sleep(Duration::from_millis(450 + self.random_below(100)));
            let states = self.connected_states();
            self.elections.lock().look(&states);
            let leaders = states.iter().filter(|(_, state)| state.is_leader);
            if let Some(&(leader, state)) = leaders.max_by_key(|(_, state)| state.term) {
                demand.met();
                self.assume_leader(leader, state.term);
                return leader;
            }
        }
        let connected: Vec<usize> = self.all().filter(|&server| self.is_connected(server)).collect();
        self.fail_under(&rules::NO_AGREEMENT, format!(
            "no server said that it leads within about {ELECT}, although {} are connected, a majority of {}\n\
             this test is about: a server starts an election when its timeout expires, and leads once a majority has \
             voted for it (section 5.2)",
            servers(&connected),
            count(self.servers(), "server")
        ))
    }

    /// Waits until a connected server that is `wanted` leads, and a majority is in its term. Returns the
    /// leader and its term, or `None` after `limit`.
    pub fn wait_for_leader(&self, limit: Duration, wanted: impl Fn(usize) -> bool) -> Option<(usize, u64)> {
        self.wait_until_asked(limit, || self.followed_leader(&wanted))
    }

    /// A connected server that is `wanted`, leads, and has a majority in its term; and that term.
    pub(crate) fn followed_leader(&self, wanted: &dyn Fn(usize) -> bool) -> Option<(usize, u64)> {
        self.followed_leader_among(&self.connected_states(), wanted)
    }

    /// Like [`followed_leader`](Testbed::followed_leader), for these answers of the connected servers.
    pub(crate) fn followed_leader_among(
        &self,
        states: &[(usize, State)],
        wanted: &dyn Fn(usize) -> bool,
    ) -> Option<(usize, u64)> {
        let leaders = states.iter().filter(|(server, state)| state.is_leader && wanted(*server));
        let &(leader, its) = leaders.max_by_key(|(_, state)| state.term)?;
        let followers = states.iter().filter(|(_, state)| state.term == its.term).count();
        (followers > self.servers() / 2).then(|| {
            self.assume_leader(leader, its.term);
            (leader, its.term)
        })
    }

    /// Whether `server` says that it leads `term`.
    #[track_caller]
    pub fn leads_term(&self, server: usize, term: u64) -> bool {
        self.state(server) == Some(State { term, is_leader: true })
    }

    /// Fails if a connected server claims to lead, unless it was replaced and no message has told it so.
    #[track_caller]
    pub fn check_no_leader(&self) {
        for (server, state) in self.connected_states() {
            if state.is_leader && self.elections.lock().has_leader_after(state.term) {
                self.check_under(&rules::STEP_DOWN, !self.has_heard_beyond(server, state.term), || {
                    let text = format!(
                        "server {server} still says that it leads term {}, although a message with a higher term has \
                         reached it",
                        state.term
                    );
                    Violation::new(text).server(server).term(state.term)
                });
                continue;
            }
            self.check_under(&rules::ELECTION_MAJORITY, !state.is_leader, || {
                Violation::new(format!(
                    "server {server} says that it leads term {}, but too few of the {} are connected to elect it",
                    state.term,
                    count(self.servers(), "server")
                ))
                .server(server)
                .term(state.term)
            });
        }
    }

    /// Whether a message with a higher term than `term` has reached a server.
    fn has_heard_beyond(&self, server: usize, term: u64) -> bool {
        let tells = |event: &Event| {
            let EventKind::Message(message) = &event.what else { return false };
            let is_to_server = matches!(message.to, Party::Server(life) if life.server == server);
            // A server may ignore a candidate (thesis, section 4.2.3).
            let is_of_candidate = matches!(*message.content, Content::RequestVote(_));
            message.step == labrpc::Step::Delivered
                && is_to_server
                && !is_of_candidate
                && message.content.term() > Some(term)
        };
        self.base.events(|events| events.kept().any(tells))
    }

    /// Returns the term of the connected servers. Fails unless they reach the same one within [`RESPONSE`].
    #[track_caller]
    pub fn check_terms(&self) -> u64 {
        let mut seen: Option<(u64, usize)> = None;
        let mut states = Vec::new();
        // If the time runs out, the loop below names two servers that differ.
        let _ = self.demand(RESPONSE).wait(&mut || {
            states = self.connected_states();
            states.windows(2).all(|pair| pair[0].1.term == pair[1].1.term)
        });
        self.elections.lock().look(&states);
        for (server, state) in states {
            let (term, first) = *seen.get_or_insert((state.term, server));
            let (lower, behind) = (term, first).min((state.term, server));
            // A server that no message has told of the higher term has broken no rule of safety.
            let was_told = term != state.term && self.has_heard_beyond(behind, lower);
            let rule = if was_told { &rules::STEP_DOWN } else { &rules::HEARTBEATS };
            self.check_under(rule, term == state.term, || {
                Violation::new(format!(
                    "`state` returned term {term} on server {first} and term {} on server {server}, although they \
                     have been connected for {RESPONSE}\n\
                     this test is about: a leader reaches all servers in that time, and a server adopts each higher \
                     term that it sees (section 5.1)",
                    state.term
                ))
                .servers([first, server])
                .term(term)
            });
        }
        match seen {
            Some((term, _)) => term,
            None => self.fail("the test asks for the term of connected servers, but none is connected"),
        }
    }

    /// Returns an error if a living server is not in `term`. The error names the server.
    #[track_caller]
    pub fn all_in_term(&self, term: u64) -> Result<(), String> {
        for server in self.all() {
            if let Some(state) = self.state(server).filter(|state| state.term != term) {
                return Err(format!("server {server} is in term {}, not {term}", state.term));
            }
        }
        Ok(())
    }

    /// The state that a server reports, or `None` if it is crashed. Fails if it claims to lead a term that
    /// another server has led.
    #[track_caller]
    pub fn state(&self, server: usize) -> Option<State> {
        let state = self.cluster().state(server)?;
        if state.is_leader {
            self.note_leader(server, state.term);
        }
        Some(state)
    }

    /// Records a leader. Fails if another server has led this term.
    #[track_caller]
    pub(super) fn note_leader(&self, server: usize, term: u64) {
        let noted = self.elections.lock().leads(server, term);
        if let Err(violation) = noted {
            self.fail_under(&rules::ONE_LEADER, violation);
        }
    }

    #[track_caller]
    pub(crate) fn connected_states(&self) -> Vec<(usize, State)> {
        let mut states = Vec::new();
        for server in self.all().filter(|&server| self.is_connected(server)) {
            states.extend(self.state(server).map(|state| (server, state)));
        }
        states
    }
}
