//! Checks that each name of a scenario has a meaning where it is used. Otherwise a misspelt name would select
//! nothing, and its line could never fail.

use super::language::{Fact, Line, Statement};
use super::pattern::{Command, Names};

/// Returns the number of the first line with an unknown name, and what was expected there.
pub(super) fn check(lines: &[Line], servers: usize) -> Result<(), (usize, String)> {
    for has_pre_vote in [false, true] {
        let mut known = Known(Names { count: servers, ..before_start(lines) });
        for line in lines.iter().filter(|line| line.pre_vote.is_none_or(|wanted| wanted == has_pre_vote)) {
            known.read(line).map_err(|why| (line.number, why))?;
        }
    }
    Ok(())
}

/// The names before the first line: all commands of the scenario, which no leader has accepted yet.
fn before_start(lines: &[Line]) -> Names {
    let commands = lines.iter().flat_map(|line| match &line.statement {
        Statement::Agree { command, .. } | Statement::Offer { command, .. } => std::slice::from_ref(command),
        Statement::Start { commands, .. } => commands,
        _ => &[],
    });
    let mut names = Names::default();
    names.commands.extend(commands.map(|name| (name.clone(), Command::default())));
    names
}

/// The names that earlier lines have introduced. The meanings themselves are made up.
struct Known(Names);

impl Known {
    fn read(&mut self, line: &Line) -> Result<(), String> {
        // The violation of a line that waits is reported if no new name got a meaning.
        self.check_failure_text(&line.failure_text)?;
        // A command that `try` may not give is known only to `holds`, like one that is given later.
        match &line.statement {
            Statement::Start { leader, .. } if line.is_optional => self.check_servers([leader])?,
            statement => self.read_statement(statement)?,
        }
        self.check_servers(self.0.servers.keys())?;
        if let Some(number) = self.0.terms.keys().find(|name| name.parse::<u64>().is_ok()) {
            return Err(format!("expected a name for the term, found `{number}`"));
        }
        let servers = self.0.count;
        match self.0.servers.len() {
            named if named > servers => {
                Err(format!("expected at most {servers} names of servers, found {named}"))
            }
            _ => Ok(()),
        }
    }

    fn read_statement(&mut self, statement: &Statement) -> Result<(), String> {
        use Statement::*;

        use super::language::Move;
        match statement {
            Leader { leader, term, others } => self.add(others.iter().chain([leader]), term),
            MustLeader { leader, term } => self.add([leader], term),
            Agree { servers, .. }
            | Fill { servers: Some(servers), .. }
            | WaitFact(Fact::Applied { servers, .. })
            | Expect(Fact::Applied { servers, .. })
            | MustFact(Fact::Applied { servers, .. })
            | MustPromptly(Fact::Applied { servers, .. })
                if *servers > self.0.count =>
            {
                return Err(format!("expected at most {} servers, found {servers}", self.0.count));
            }
            Agree { command, .. } => self.add_command(command),
            Start { leader, commands } => {
                self.check_servers([leader])?;
                commands.iter().for_each(|command| self.add_command(command));
            }
            Rule(_, pattern) | Release(pattern) | Never(pattern) => pattern.check_names(&self.0)?,
            Trap { server, pattern } => self.check_servers([server]).and(pattern.check_names(&self.0))?,
            Wait(patterns) => patterns.iter().try_for_each(|pattern| pattern.introduce(&mut self.0))?,
            MustMessage(pattern) => pattern.introduce(&mut self.0)?,
            Nominate { candidate, voter } | Campaign { candidate, voter } => {
                self.check_servers([candidate, voter])?
            }
            Isolate(servers) => self.check_servers(servers)?,
            CutLink(ends) | JoinLink(ends) => self.check_servers(ends)?,
            Crash(servers)
            | Restart(servers)
            | Cut(servers)
            | Join(servers)
            | Tempo { servers, .. }
            | Hoard(servers)
            | Busy(servers)
            | Stall(servers) => self.check_servers(servers.iter().filter(|_| servers != &["all"]))?,
            WaitFact(fact) | Expect(fact) | MustFact(fact) | MustPromptly(fact) => self.check_fact(fact)?,
            LateSnapshot { server, command } => {
                self.check_servers([server])?;
                self.0.check_command(command)?;
            }
            Partition(sides) => {
                let all = sides.concat();
                self.check_servers(&all)?;
                if let Some(at) = (1..all.len()).find(|at| all[..*at].contains(&all[*at])) {
                    return Err(format!("expected each server on one side, found `{}` twice", all[at]));
                }
            }
            Statement::Move(Move::Message { pattern, .. }) | Exchange(pattern) => {
                pattern.check_names(&self.0)?
            }
            Statement::Move(Move::Timeout(server))
            | Snapshot(server)
            | Preempt { server, .. }
            | Resume(server)
            | Offer { server, .. } => self.check_servers([server])?,
            Statement::Move(Move::Next)
            | Fill { .. }
            | Calm
            | Sleep(_)
            | Goal(_)
            | Pause
            | CheckPromises
            | Recover => {}
        }
        Ok(())
    }

    fn add<'a>(&mut self, servers: impl IntoIterator<Item = &'a String>, term: &Option<String>) {
        self.0.servers.extend(servers.into_iter().map(|name| (name.clone(), 0)));
        self.0.terms.extend(term.clone().map(|name| (name, 0)));
    }

    fn add_command(&mut self, name: &str) {
        self.0.commands.insert(name.to_owned(), Command { index: 1, ..Command::default() });
    }

    fn check_servers<'a>(&self, names: impl IntoIterator<Item = &'a String>) -> Result<(), String> {
        names.into_iter().try_for_each(|name| self.0.server(name).map(drop))
    }

    fn check_fact(&self, fact: &Fact) -> Result<(), String> {
        match fact {
            Fact::Leads { server, term } => self.check_servers([server]).and(self.0.term(term).map(drop)),
            Fact::LeadsNot { server, term } => {
                self.check_servers([server]).and(term.iter().try_for_each(|term| self.0.term(term).map(drop)))
            }
            Fact::Nowhere(command) | Fact::Applied { command, .. } => self.0.check_command(command),
            Fact::AppliedNot { command, server } => {
                self.0.check_command(command).and(self.check_servers([server]))
            }
        }
    }

    fn check_failure_text(&self, text: &str) -> Result<(), String> {
        let is_known = |name: &&str| {
            let command = name.strip_suffix(".index").unwrap_or(name);
            self.0.server(name).is_ok() || self.0.term(name).is_ok() || self.0.check_command(command).is_ok()
        };
        let mut names = text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
        match names.find(|name| !is_known(name)) {
            Some(name) => Err(format!("expected an earlier name in the indented text, found `{{{name}}}`")),
            None => Ok(()),
        }
    }
}
