//! The checks of a scenario: `expect`, `must` and `never`. A check that does not hold has a [`Witness`], and fails the
//! run only if its premise holds too. Otherwise it returns an error, and the attempt has missed its precondition.

use labnode::State;
use test_runner::events::ServerSet;
use test_runner::{Demand, Limit, Violation};

use super::Scene;
use super::history::EventsSoFar;
use super::language::{Author, Fact, Line};
use super::pattern::{Names, Pattern};
use super::premises::{self, Premise};
use super::stage::Offence;
use super::violation;
use super::witness::{Observation, Witness};
use crate::limits::{ELECT, RESPONSE};

impl Scene<'_> {
    /// Fails the run unless `fact` holds now.
    pub(super) fn expect(&self, fact: &Fact, line: &Line) -> Result<(), String> {
        let Some(observation) = self.observation_against(fact) else { return Ok(()) };
        self.check_no_rival_of(fact)?;
        self.fail_line(line, observation, None)
    }

    /// Fails the run unless `fact` holds within `limit`.
    pub(super) fn must(&self, limit: Limit, fact: &Fact, line: &Line) -> Result<(), String> {
        // Look for a rival now: if the leader has stepped down by mistake, one appears while we wait.
        let no_rival = self.check_no_rival_of(fact);
        let mut last_seen = None;
        let holds = || {
            last_seen = self.observation_against(fact);
            last_seen.is_none().then_some(())
        };
        self.within(limit, holds).or_else(|demand| {
            let observation = last_seen.expect("the fact did not hold");
            let premise = no_rival.and_then(|()| self.check_leader_can_commit(fact));
            premise
                .and_then(|()| self.fail_line(line, observation, Some(limit)))
                .inspect_err(|_| demand.lapse())
        })
    }

    /// Fails the run unless the server called `name` leads within [`ELECT`]. Returns it and its term.
    pub(super) fn must_elect(&self, name: &str, line: &Line) -> Result<(usize, u64), String> {
        let before = self.history(|history| history.newest_leader());
        let is_wanted = |server| self.may_be_called(name, server);
        let mut states = Vec::new();
        let leader = || {
            states = self.cfg.connected_states();
            self.cfg.followed_leader_among(&states, &is_wanted)
        };
        self.within(ELECT, leader).or_else(|demand| {
            let candidates = self.cfg.all().filter(|server| is_wanted(*server)).collect();
            let observation = Observation::NoLeader { candidates, states };
            let premise = self.check_no_other_winner(before, is_wanted);
            premise
                .and_then(|()| self.fail_line(line, observation, Some(ELECT)))
                .inspect_err(|_| demand.lapse())
        })
    }

    /// Fails the run unless such a message is sent within [`RESPONSE`]. Returns all names with their meanings.
    pub(super) fn must_send(&self, pattern: &Pattern, line: &Line) -> Result<Names, String> {
        let before = self.history(|history| history.newest_leader());
        // A leader's message is owed only in the leader's term. Without such a term, the wait is for its election.
        let leader = pattern.leader(&self.names);
        let present_term = before.filter(|(_, server)| Some(*server) == leader).map(|(term, _)| term);
        let reign = leader.zip(pattern.term(&self.names).or(present_term));
        let rivals = reign.map(|(leader, term)| (term, self.rivals(leader, term)));
        let is_sent = self.stage.watch(std::slice::from_ref(pattern), &self.names);
        self.within(RESPONSE, is_sent).or_else(|demand| {
            let premise = match rivals {
                // A rival that is cut off deposes no leader.
                Some((term, rivals)) => {
                    let is_heard =
                        |rival: &usize| self.history(|history| history.term_delivered_from(*rival) > term);
                    self.check_no_rival(term, rivals.iter().filter(is_heard).collect())
                }
                None => {
                    self.check_no_other_winner(before, |winner| leader.is_none_or(|leader| leader == winner))
                }
            };
            let ([from, to], term) = (pattern.ends(&self.names), pattern.term(&self.names));
            let observation = Observation::NotSent { wanted: pattern.in_words(&self.names), from, to, term };
            premise
                .and_then(|()| self.fail_line(line, observation, Some(RESPONSE)))
                .inspect_err(|_| demand.lapse())
        })
    }

    /// Fails the run if a server has sent a message that a `never` forbids.
    pub(super) fn judge_forbidden(&self) -> Result<(), String> {
        let mut outcome = Ok(());
        for Offence { forbidden, violation: check } in self.stage.take_offences() {
            let witness = Witness { observation: Observation::Sent(forbidden), waited: None };
            outcome = outcome.and(self.fail(check, &witness));
        }
        outcome
    }

    /// Waits for a result of `ready`. If the limit is used up first, the caller must fail the run or let the demand
    /// lapse.
    fn within<T>(&self, limit: Limit, mut ready: impl FnMut() -> Option<T>) -> Result<T, Demand> {
        let (demand, mut answer) = (self.cfg.demand(limit), None);
        let _ = demand.wait(&mut || {
            answer = ready();
            answer.is_some()
        });
        answer.ok_or(demand)
    }

    fn fail_line<T>(
        &self,
        line: &Line,
        observation: Observation,
        waited: Option<Limit>,
    ) -> Result<T, String> {
        self.fail(self.check_of(line), &Witness { observation, waited })
    }

    /// Fails the run under the rule that `witness` breaks. It returns only if the premise of that rule is missing.
    /// `check` has the author's rule and text, and the place of the line.
    fn fail<T>(&self, check: Violation, witness: &Witness) -> Result<T, String> {
        let rule = check.rule.map(|named| witness.broken_rule(named));
        let seen = self.history(|history| {
            let premise = match rule {
                Some(rule) => premises::check(history, &witness.observation, rule)
                    .map_err(|missed| format!("the check of {} lacks its premise: {missed}", rule.id))?,
                None => Premise::None,
            };
            Ok::<_, String>(violation::of(history, witness, &premise))
        })?;
        let text = match rule {
            Some(_) => format!("{}\nthis test is about: {}", seen.text, check.text),
            None => format!("{}: {}", check.text, seen.text),
        };
        self.cfg.fail(Violation { text, rule, place: check.place, ..seen })
    }

    /// The rule, the place and the author's text of a line. Scenarios of earlier releases have names in that text.
    pub(super) fn check_of(&self, line: &Line) -> Violation {
        let Names { servers, terms, commands, .. } = &self.names;
        let mut meanings =
            Vec::from_iter(servers.iter().map(|(name, server)| (name.clone(), server.to_string())));
        meanings.extend(terms.iter().map(|(name, term)| (name.clone(), term.to_string())));
        for (name, command) in commands {
            meanings.push((name.clone(), format!("`{}`", String::from_utf8_lossy(&command.bytes))));
            meanings.push((format!("{name}.index"), command.index.to_string()));
        }
        let fill =
            |text: String, (name, meaning): &(String, String)| text.replace(&format!("{{{name}}}"), meaning);
        let text = meanings.iter().fold(line.failure_text.clone(), fill);
        let place = Some(format!("{}:{}", self.scenario.file, line.number));
        Violation { text, place, rule: line.rule, ..Violation::default() }
    }

    fn history<T>(&self, read: impl FnOnce(EventsSoFar<'_>) -> T) -> T {
        self.cfg.events(|events| read(EventsSoFar::of(events)))
    }

    /// Whether a demand lapses if an unplanned election makes it impossible. In a student's own scenario, the moves
    /// decide the elections, and the demand is meant as it is written.
    fn excuses_elections(&self) -> bool {
        self.scenario.author == Author::Course
    }

    fn check_no_rival_of(&self, fact: &Fact) -> Result<(), String> {
        let Fact::Leads { server, term } = fact else { return Ok(()) };
        let term = self.names.term(term)?;
        self.check_no_rival(term, self.rivals(self.server(server)?, term))
    }

    /// The servers beside `leader` that have reached a later term than `term`.
    fn rivals(&self, leader: usize, term: u64) -> ServerSet {
        let others = self.cfg.all().filter(|server| *server != leader);
        self.history(|history| others.filter(|server| history.term_known_by(*server) > term).collect())
    }

    /// A server need not lead a term if another one has reached a later term.
    fn check_no_rival(&self, term: u64, rivals: ServerSet) -> Result<(), String> {
        match rivals.iter().next() {
            Some(rival) if self.excuses_elections() => {
                Err(format!("server {rival} has moved on from term {term}"))
            }
            _ => Ok(()),
        }
    }

    /// Raft promises a leader, but not a certain one. `before` is the newest leader when the wait began.
    fn check_no_other_winner(
        &self,
        before: Option<(u64, usize)>,
        is_wanted: impl Fn(usize) -> bool,
    ) -> Result<(), String> {
        match self.history(|history| history.newest_leader()).filter(|newest| Some(*newest) > before) {
            Some((term, winner)) if !is_wanted(winner) && self.excuses_elections() => {
                Err(format!("server {winner} was elected in term {term}"))
            }
            _ => Ok(()),
        }
    }

    /// A new leader commits nothing before it is given a command (section 5.4.2). So after an election, a command is
    /// owed only if the new leader has applied it.
    fn check_leader_can_commit(&self, fact: &Fact) -> Result<(), String> {
        let (Fact::Applied { command, .. }, true) = (fact, self.excuses_elections()) else {
            return Ok(());
        };
        let last_given_in = self.names.commands.values().map(|command| command.term).max();
        let leaders = self.states().filter(|(_, state)| state.is_leader);
        let (leader, State { term, .. }) =
            leaders.max_by_key(|(_, state)| state.term).ok_or("no server leads")?;
        let has_applied = self.cfg.appliers_of(&self.names.commands[command].bytes).contains(&leader);
        if Some(term) > last_given_in && !has_applied {
            return Err(format!("server {leader} leads term {term}, in which it was given no command"));
        }
        Ok(())
    }

    fn states(&self) -> impl Iterator<Item = (usize, State)> {
        self.cfg.all().filter_map(|server| Some((server, self.cfg.state(server)?)))
    }

    /// The observation that contradicts `fact` now. `None` if it holds.
    pub(super) fn observation_against(&self, fact: &Fact) -> Option<Observation> {
        let cfg = self.cfg;
        let command = |name: &String| &self.names.commands[name];
        let appliers = |name: &String| cfg.appliers_of(&command(name).bytes);
        let server = |name: &String| self.server(name).expect("the names were checked");
        // A line `with pre-vote` that was skipped may have left a term without a meaning. No server leads that one.
        let term = |name: &String| self.names.term(name).unwrap_or(u64::MAX);
        let applied =
            |name: &String, servers| Observation::Applied { command: command(name).clone(), servers };
        match fact {
            Fact::Leads { server: name, term: led } => {
                let (server, term) = (server(name), term(led));
                let returned = cfg.state(server);
                let leads = returned == Some(State { term, is_leader: true });
                (!leads).then_some(Observation::NotLeading { server, term, returned })
            }
            Fact::LeadsNot { server: name, term: led } => {
                let is_meant = |state: &State| led.as_ref().is_none_or(|led| state.term == term(led));
                let state = cfg.state(server(name)).filter(|state| state.is_leader && is_meant(state))?;
                Some(Observation::Leads { server: server(name), term: state.term })
            }
            Fact::Nowhere(name) => {
                cfg.was_applied(&command(name).bytes).then(|| applied(name, appliers(name)))
            }
            Fact::Applied { command: name, servers: wanted } => {
                let progress = cfg.apply_progress(&command(name).bytes);
                (progress.appliers.len() < *wanted).then(|| Observation::NotApplied {
                    command: command(name).clone(),
                    wanted: *wanted,
                    progress,
                })
            }
            Fact::AppliedNot { command: name, server: by } => {
                appliers(name).contains(&server(by)).then(|| applied(name, vec![server(by)]))
            }
        }
    }
}
