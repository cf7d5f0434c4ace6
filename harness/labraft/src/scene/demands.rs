//! The facts that a scenario demands with `expect` and `must`, and the premises with which those demands lapse.

use labnode::State;
use labrunner::Limit;

use super::Scene;
use super::language::{Author, Fact, Line};

impl Scene<'_> {
    /// Fails the run unless `fact` holds now. Returns an error if the demand has lapsed.
    pub(super) fn expect(&self, fact: &Fact, line: &Line) -> Result<(), String> {
        if !self.holds(fact) {
            self.check_no_rival(fact)?;
            self.cfg.fail(self.violation(line));
        }
        Ok(())
    }

    /// Fails the run unless `fact` holds within `limit`. Returns an error if the demand has lapsed.
    pub(super) fn must(&self, limit: Limit, fact: &Fact, line: &Line) -> Result<(), String> {
        // Look for a rival now: if the leader has stepped down by mistake, one appears while we wait.
        let no_rival = self.check_no_rival(fact);
        let demand = self.cfg.demand(limit);
        if !demand.wait(&mut || self.holds(fact)) {
            no_rival.and_then(|()| self.check_leader_can_commit(fact)).inspect_err(|_| demand.lapse())?;
            self.cfg.fail(self.violation(line));
        }
        Ok(())
    }

    /// A server need not lead a term if another one has reached a later term. In a student's own scenario, the moves
    /// decide that, and the fact is meant as it is written.
    fn check_no_rival(&self, fact: &Fact) -> Result<(), String> {
        let (Fact::Leads { server, term }, Author::Course) = (fact, self.scenario.author) else {
            return Ok(());
        };
        let (leader, term) = (self.server(server)?, self.names.term(term)?);
        match self.states().find(|(server, state)| *server != leader && state.term > term) {
            Some((rival, state)) => Err(format!("server {rival} has moved on to term {}", state.term)),
            None => Ok(()),
        }
    }

    /// A new leader commits nothing before it is given a command (section 5.4.2). So after an election, a command is
    /// owed only if the new leader has applied it.
    fn check_leader_can_commit(&self, fact: &Fact) -> Result<(), String> {
        let (Fact::Applied { command, .. }, Author::Course) = (fact, self.scenario.author) else {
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

    pub(super) fn holds(&self, fact: &Fact) -> bool {
        let cfg = self.cfg;
        let command = |name: &String| &self.names.commands[name];
        let server = |name: &String| self.server(name).expect("the names were checked");
        let leads = |name: &String, term: Option<&String>| {
            let is_meant = |state: &State| term.is_none_or(|term| Ok(state.term) == self.names.term(term));
            cfg.state(server(name)).is_some_and(|state| state.is_leader && is_meant(&state))
        };
        match fact {
            Fact::Leads { server: name, term } => leads(name, Some(term)),
            Fact::LeadsNot { server: name, term } => !leads(name, term.as_ref()),
            Fact::Nowhere(name) => !cfg.was_applied(&command(name).bytes),
            Fact::Applied { command: name, servers } => {
                cfg.appliers_of(&command(name).bytes).len() >= *servers
            }
            Fact::AppliedNot { command: name, server: by } => {
                !cfg.appliers_of(&command(name).bytes).contains(&server(by))
            }
        }
    }
}
