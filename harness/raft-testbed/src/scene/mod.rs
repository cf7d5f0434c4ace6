//! Runs scenarios: schedules of single messages, written as text, and what the servers must do.
//! `harness/raft-testbed/scenarios.md` describes the language.
//!
//! A scenario never constructs a message: it holds, loses, copies and releases messages that the servers have sent. A
//! schedule waits for the messages that it needs, so that it suits any correct solution. If they do not appear, for
//! example because the wrong server was faster, the faults end and the cluster must recover. Then the schedule starts
//! again, up to five times in all. If no attempt succeeds, the run prints a warning. The same happens if a check does
//! not hold, but the run lacks its premise.

mod chronicle;
mod demands;
mod effects;
mod exchange;
mod goals;
mod history;
pub mod language;
pub mod message;
mod milestones;
mod names;
pub mod pattern;
mod pause;
mod position;
mod possible_logs;
pub mod pre_vote;
mod premises;
#[cfg(test)]
mod questions;
mod sentences;
pub mod stage;
mod telling;
mod violation;
mod witness;

use std::time::Duration;

use labrpc::{Fate, Notice, Priority};
use test_runner::Limit;

use crate::limits::{REACTION, RESPONSE};
use crate::testbed::Testbed;
use chronicle::Chronicler;
pub(crate) use chronicle::standing;
use exchange::Exchanged;
use goals::Watcher;
use language::{Author, Line, Scenario, Statement};
use pattern::{Command, Names, Pattern};
use pause::Pause;
use stage::Stage;

/// Number of attempts in one run.
const ATTEMPTS: u32 = 5;

/// How long a schedule waits for the messages that it needs.
const PATIENCE: Duration = Duration::from_secs(8);

/// In a test of the course, no statement begins later than this. A slow solution then misses the schedule, and still
/// has time for all demands of the recovery.
const LAST_PREPARATION: Duration = Duration::from_secs(70);

/// No statement begins later than this, so that the cluster can recover within the 120 s of a run.
const LAST_BEGINNING: Duration = Duration::from_secs(100);

/// The number of a line that did not apply, and the reason.
pub struct NotSo(pub usize, pub String);

/// A scenario on its cluster.
///
/// A statement must not depend on later lines, not even in its allocations: `cargo lab play` runs the
/// scenario again with each new line, and the beginning must be the same.
pub struct Scene<'a> {
    cfg: &'a Testbed,
    scenario: &'a Scenario,
    stage: Stage,
    names: Names,
    pause: Option<Pause>,
    goal: Watcher,
    attempt: u32,
    /// Only a scenario that stops after its last line has one.
    chronicler: Option<Chronicler>,
}

impl<'a> Scene<'a> {
    pub fn new(cfg: &'a Testbed, scenario: &'a Scenario) -> Scene<'a> {
        Scene::with(cfg, scenario, Stage::on(cfg), None)
    }

    /// Pauses the cluster of a test that was taken over.
    pub fn taking_over(cfg: &'a Testbed, scenario: &'a Scenario) -> Scene<'a> {
        let (stage, pause) = Pause::take_over(cfg);
        stage.record_all();
        Scene::with(cfg, scenario, stage, Some(pause))
    }

    fn with(cfg: &'a Testbed, scenario: &'a Scenario, stage: Stage, pause: Option<Pause>) -> Scene<'a> {
        let (names, goal, attempt, chronicler) = Default::default();
        Scene { cfg, scenario, stage, names, pause, goal, attempt, chronicler }
    }

    /// From now on, notes the moves, so that the report and the page can describe them.
    pub(crate) fn keep_chronicle(&mut self) {
        self.chronicler = Some(Chronicler::begin(self.cfg, &self.stage, self.is_counterexample()));
    }

    pub(crate) fn is_counterexample(&self) -> bool {
        self.scenario.is_counterexample
    }

    /// Executes one more statement after the scenario's own. The error says why it does not apply.
    pub(crate) fn make(&mut self, statement: &str) -> Result<(), String> {
        self.step_in_time(&Line::of(statement)?)
    }

    /// Loses these messages, so that their RPCs fail at once.
    pub(crate) fn discard_now(&self, messages: impl Iterator<Item = labrpc::MessageId>) {
        self.pause.iter().for_each(Pause::run_clocks_of_preempted);
        messages.for_each(|message| _ = self.cfg.network().discard_now(message));
    }

    /// Repeats the schedule until an attempt succeeds. After each attempt the faults end, and the cluster must agree
    /// again. A scenario with a `pause` has one attempt, because its moves name terms by their numbers.
    pub fn complete(mut self, begins: &dyn Fn(&Line)) -> Result<(), NotSo> {
        let attempts = if self.scenario.is_paused() { 1 } else { ATTEMPTS };
        loop {
            let outcome = self.perform(begins).and_then(|()| self.check_goal());
            // Messages that the schedule forbids may be correct after it.
            self.stage.permit();
            let last_line = self.scenario.lines.last().map_or(0, |line| line.number);
            let outcome = outcome.and(self.judge_forbidden().map_err(|why| NotSo(last_line, why)));
            self.cfg.phase("no more faults");
            self.end_faults();
            self.check_recovery();
            if let Err(NotSo(line, why)) = &outcome {
                log::info!(
                    target: "suite::scene",
                    "attempt {}: the schedule did not happen: line {line}: {why}",
                    self.attempt
                );
            }
            if outcome.is_ok() || self.attempt == attempts || self.cfg.elapsed() > LAST_PREPARATION {
                self.cfg.end_in_silence();
                return outcome;
            }
            self.stage.clear();
        }
    }

    fn end_faults(&mut self) {
        self.calm();
        let was_paused = self.pause.take().inspect(|pause| pause.resume(false)).is_some();
        for server in self.cfg.all() {
            self.cfg.make_steady(server);
            if was_paused {
                self.cfg.end_stall(server);
            }
            if !self.cfg.is_alive(server) {
                self.cfg.restart(server);
            }
            if !self.cfg.is_connected(server) {
                self.cfg.connect(server);
            }
        }
        self.cfg.partition(&[&Vec::from_iter(self.cfg.all())]);
        self.stage.release(None, &self.names);
    }

    /// The servers must agree on a command, or in lab 2A on a leader.
    fn check_recovery(&self) {
        // A solution of lab 2A can elect a leader, but not agree on a command.
        let needs_only_2a = match self.scenario.author {
            Author::Course => self.scenario.file.ends_with("_2A.txt"),
            Author::Student => self.names.commands.is_empty() && self.cfg.highest_applied() == 0,
        };
        if needs_only_2a {
            self.cfg.check_one_leader();
        } else {
            self.cfg.one_retry(format!("recovered-{}", self.attempt), self.cfg.servers());
        }
    }

    /// Makes one attempt. Calls `begins` before each line.
    pub fn perform(&mut self, begins: &dyn Fn(&Line)) -> Result<(), NotSo> {
        let Scenario { file, author, lines, .. } = self.scenario;
        self.attempt += 1;
        self.names = Names { count: self.cfg.servers(), ..Names::default() };
        if *author == Author::Course || self.attempt > 1 {
            self.cfg.phase(format!("attempt {}", self.attempt));
            self.names.suffix = format!(".{}", self.attempt);
        }
        let is_head = |line: &&Line| {
            matches!(line.statement, Statement::Goal(_) | Statement::CheckPromises | Statement::Pause)
        };
        let head = lines.iter().take_while(is_head).count();
        for (position, line) in lines.iter().enumerate() {
            if line.pre_vote.is_some_and(|wanted| wanted != self.stage.has_pre_vote()) {
                continue;
            }
            begins(line);
            log::info!(target: "suite::scene", "{file}:{}: {}", line.number, line.text);
            if let Some(chronicler) = self.chronicler.as_ref().filter(|_| position >= head) {
                chronicler.move_begins(position - head + 1, line, self.cfg, &self.stage);
            }
            let done = self.step_in_time(line);
            done.and(self.judge_forbidden()).map_err(|why| NotSo(line.number, why))?;
            if let Some((_, situation)) = self.goal_line() {
                self.cfg.events(|events| self.goal.look(situation, events));
            }
        }
        Ok(())
    }

    fn goal_line(&self) -> Option<(&'a Line, goals::Situation)> {
        self.scenario.lines.iter().find_map(|line| match line.statement {
            Statement::Goal(situation) => Some((line, situation)),
            _ => None,
        })
    }

    fn check_goal(&self) -> Result<(), NotSo> {
        let missed = self.goal_line().filter(|_| self.goal.reached.is_none());
        missed.map_or(Ok(()), |(line, _)| Err(NotSo(line.number, "the goal was not reached".to_owned())))
    }

    /// Executes a line. In a pause, lets as much happen meanwhile as its statement needs.
    fn step_in_time(&mut self, line: &Line) -> Result<(), String> {
        use Statement::*;
        let time = if let Sleep(time) = line.statement { time } else { Duration::ZERO };
        if self.scenario.author == Author::Student && self.cfg.elapsed() + time > LAST_BEGINNING {
            return Err(format!("a scenario can take at most {} s", LAST_BEGINNING.as_secs()));
        }
        if self.scenario.author == Author::Course && self.cfg.elapsed() > LAST_PREPARATION {
            return Err("the time for the schedule is used up".to_owned());
        }
        let waits = matches!(line.statement, Leader { .. } | Agree { .. } | Fill { .. })
            || !time.is_zero()
            || matches!(line.statement, Wait(_) | WaitFact(_) | Nominate { .. } | Campaign { .. })
            || matches!(line.statement, MustLeader { .. } | MustFact(_) | MustPromptly(_) | MustMessage(_));
        match (&self.pause, &line.statement) {
            (Some(pause), _) if waits => pause.resume(self.scenario.names_check || line.is_one_by_one),
            // These call the servers' code, which may have to wait for a thread that sleeps.
            (
                Some(pause),
                Start { .. } | Offer { .. } | Snapshot(_) | LateSnapshot { .. } | Restart(_) | Expect(_),
            ) => pause.run_clocks(|_| true),
            (Some(pause), _) => pause.run_clocks_of_preempted(),
            (None, _) => {}
        }
        self.step(line)?;
        if let Some(pause) = &self.pause {
            if waits {
                pause.hold(Priority::Low);
            }
            pause.settle();
        }
        Ok(())
    }

    /// Begins a pause, unless there is one.
    fn begin_pause(&mut self) {
        if self.pause.is_none() {
            self.pause = Some(Pause::begin(self.cfg));
            self.stage.record_all();
        }
    }

    fn step(&mut self, line: &Line) -> Result<(), String> {
        let cfg = self.cfg;
        match &line.statement {
            Statement::Goal(_) => {}
            Statement::Pause => self.begin_pause(),
            Statement::Move(what) => {
                let pause = self.pause.as_mut().ok_or("there is no pause")?;
                let message = pause.make(what, &self.stage, &self.names)?;
                self.chronicler.iter().for_each(|chronicler| chronicler.move_acts_on(message));
            }
            Statement::Exchange(last) => match self
                .exchange(self.pause.as_ref().ok_or("there is no pause")?, last)?
            {
                Exchanged::Whole => {}
                _ if !line.is_optional => return Err("the two servers exchange no such message".to_owned()),
                Exchanged::Part => {}
                Exchanged::Nothing => self.skip(),
            },
            Statement::Start { leader, .. } if line.is_optional && !self.leads(self.server(leader)?) => {
                self.skip()
            }
            Statement::Snapshot(name) => {
                let server = self.server(name)?;
                cfg.make_snapshot(server, cfg.last_applied(server))?;
            }
            Statement::LateSnapshot { server, command } => {
                cfg.make_snapshot(self.server(server)?, self.names.commands[command].index)?;
            }
            Statement::Offer { server, command } => {
                // The oracles judge the answer.
                let _ = self.give(self.server(server)?, command);
            }
            Statement::Preempt { server, nth } => {
                let server = self.server(server)?;
                cfg.stall_at_release(server, *nth);
                self.pause.iter_mut().for_each(|pause| _ = pause.preempted.insert(server));
            }
            Statement::Resume(server) => {
                let server = self.server(server)?;
                cfg.end_stall(server);
                self.pause.iter_mut().for_each(|pause| _ = pause.preempted.remove(&server));
            }
            Statement::CheckPromises => cfg.check_every_promise(),
            Statement::Recover => {
                self.stage.permit();
                self.end_faults();
                cfg.check_followers_catch_up();
                self.check_recovery();
                cfg.end_in_silence();
            }
            Statement::Partition(sides) => {
                let sides = sides.iter().map(|side| self.several(side)).collect::<Result<Vec<_>, _>>()?;
                cfg.partition(&Vec::from_iter(sides.iter().map(Vec::as_slice)));
            }
            Statement::Leader { leader, term, others } => {
                let found = cfg.wait_until_asked(PATIENCE, || self.leader(leader)).ok_or("no leader")?;
                self.know_leader(leader, term, found);
                for name in others {
                    let free: Vec<usize> =
                        cfg.all().filter(|it| !self.names.servers.values().any(|s| s == it)).collect();
                    let drawn = free[cfg.random_below(free.len() as u64) as usize];
                    self.names.servers.insert(name.clone(), drawn);
                }
            }
            Statement::Agree { command, servers } => {
                let bytes = self.command(command);
                let index = cfg.one_retry(&bytes, *servers);
                let entry = Command { bytes: bytes.into_bytes(), index, term: 0 };
                self.names.commands.insert(command.clone(), entry);
            }
            Statement::Fill { digit, servers } => {
                while cfg.highest_applied() % 10 != *digit {
                    cfg.one_retry(cfg.random_command(), servers.unwrap_or(cfg.servers()));
                }
            }
            Statement::Start { leader, commands } => {
                let server = self.server(leader)?;
                for (position, command) in commands.iter().enumerate() {
                    // Otherwise the order of threads would decide whether two commands share a message.
                    if let Some(pause) =
                        self.pause.as_ref().filter(|_| self.scenario.is_counterexample && position > 0)
                    {
                        pause.settle();
                        pause.run_clocks(|_| true);
                    }
                    self.give(server, command)?;
                }
            }
            Statement::Rule(fate, pattern) => {
                self.stage.rule(pattern.clone(), &self.names, *fate);
            }
            Statement::Isolate(of) => of.iter().try_for_each(|name| self.isolate(name))?,
            Statement::Nominate { candidate, voter } => {
                let won = pre_vote::nominate(cfg, &self.stage, self.server(candidate)?, self.server(voter)?);
                won.then_some(()).ok_or("it did not win the pre-vote")?;
                self.isolate(candidate)?;
            }
            Statement::Campaign { candidate, voter } => {
                let heard =
                    pre_vote::campaign(cfg, &self.stage, self.server(candidate)?, self.server(voter)?);
                heard.then_some(()).ok_or("the voter did not adopt its term")?;
            }
            Statement::Calm => self.calm(),
            Statement::Release(pattern) => {
                if self.stage.release(Some(pattern), &self.names) == 0 {
                    return Err("no such message is held".to_string());
                }
                // The messages that follow a release need a moment.
                cfg.sleep(Duration::from_millis(20));
            }
            Statement::Wait(patterns) => {
                self.names =
                    self.wait_until(self.stage.watch(patterns, &self.names)).ok_or("no such messages")?;
            }
            Statement::WaitFact(fact) => {
                self.wait_until(|| self.observation_against(fact).is_none().then_some(()))
                    .ok_or("it was not applied")?;
            }
            Statement::Trap { .. } if self.pause.is_some() => return Err("a pause has no traps".to_owned()),
            Statement::Trap { server, pattern } => {
                self.stage.trap(self.server(server)?, pattern.clone(), &self.names);
            }
            Statement::Crash(of) => {
                for server in self.several(of)? {
                    if self.pause.is_some() {
                        self.cut_power(server);
                    } else if self.stage.has_trap(server) {
                        let disk = self.stage.sprung(server, PATIENCE).ok_or("the trap did not spring")?;
                        cfg.crash_back_to(server, &disk);
                    } else {
                        cfg.crash(server);
                    }
                }
            }
            Statement::Restart(of) => {
                for server in self.several(of)? {
                    if self.pause.is_some() {
                        self.cut_power(server);
                    }
                    cfg.bring_back(server);
                }
            }
            Statement::Cut(of) => self.several(of)?.into_iter().for_each(|server| cfg.disconnect(server)),
            Statement::Join(of) => self.several(of)?.into_iter().for_each(|server| cfg.connect(server)),
            Statement::CutLink(ends) => self.set_link(ends, true)?,
            Statement::JoinLink(ends) => self.set_link(ends, false)?,
            Statement::Tempo { ppm, servers } => {
                self.several(servers)?.into_iter().for_each(|server| cfg.set_drift(server, *ppm));
            }
            Statement::Hoard(of) => {
                self.several(of)?.into_iter().for_each(|server| cfg.set_hoards(server, true));
            }
            Statement::Busy(of) => {
                self.several(of)?.into_iter().for_each(|server| cfg.set_busy(server, true));
            }
            Statement::Stall(of) => {
                let stall = |server| cfg.set_stalls(server, 2, Duration::from_millis(20));
                self.several(of)?.into_iter().for_each(stall);
            }
            Statement::Sleep(time) => cfg.sleep(*time),
            Statement::Never(pattern) => {
                self.stage.forbid(pattern.clone(), &self.names, self.check_of(line));
            }
            Statement::Expect(fact) => self.expect(fact, line)?,
            Statement::MustLeader { leader, term } => {
                let found = self.must_elect(leader, line)?;
                self.know_leader(leader, term, found);
            }
            Statement::MustFact(fact) => self.must(RESPONSE, fact, line)?,
            Statement::MustPromptly(fact) => self.must(REACTION, fact, line)?,
            Statement::MustMessage(pattern) => self.names = self.must_send(pattern, line)?,
        }
        Ok(())
    }

    /// Waits for something that the schedule needs. It borrows the clock of a demand, so that the scenario's own stalls
    /// do not use up its patience.
    fn wait_until<T>(&self, ready: impl FnMut() -> Option<T>) -> Option<T> {
        let clock = self.cfg.demand(Limit::time("patience", PATIENCE, ["", ""]));
        let answer = clock.wait_until(ready);
        clock.lapse();
        answer
    }

    fn leads(&self, server: usize) -> bool {
        self.cfg.state(server).is_some_and(|state| state.is_leader)
    }

    fn skip(&self) {
        self.chronicler.iter().for_each(Chronicler::move_is_skipped);
    }

    /// Gives a server the command with this name. Returns an error if it refuses.
    fn give(&mut self, server: usize, name: &str) -> Result<(), String> {
        let bytes = self.command(name);
        let refused = |_| format!("server {server} refuses the command");
        let start = self.cfg.start(server, &bytes).map_err(refused)?;
        let entry = Command { bytes: bytes.into_bytes(), index: start.index, term: start.term };
        self.names.commands.insert(name.to_owned(), entry);
        self.chronicler.iter().for_each(|chronicler| chronicler.commands_are(&self.names));
        Ok(())
    }

    /// Crashes a server in a pause. It needs no `kill`, which a student writes late. Its messages can no longer arrive.
    fn cut_power(&self, server: usize) {
        self.cfg.cut_power(server);
        let is_its = |it: &message::Message| (it.from == server || it.to == server).then_some(it.id);
        self.stage.messages(is_its).into_iter().for_each(|id| _ = self.cfg.network().release(id));
    }

    fn calm(&self) {
        self.stage.calm();
        self.chronicler.iter().for_each(|chronicler| chronicler.cut_links_are(&[]));
    }

    fn set_link(&self, [one, other]: &[String; 2], is_cut: bool) -> Result<(), String> {
        let cut_links = self.stage.set_link([self.server(one)?, self.server(other)?], is_cut);
        self.chronicler.iter().for_each(|chronicler| chronicler.cut_links_are(&cut_links));
        Ok(())
    }

    fn isolate(&self, name: &str) -> Result<(), String> {
        for way in [["any", name, "->", "*"], ["any", "*", "->", name]] {
            let pattern = Pattern::parse(&way)?;
            self.stage.rule(pattern, &self.names, Fate::Drop(Notice::AtOnce));
        }
        Ok(())
    }

    /// The server called `name` and its term, if it leads. If the name has no meaning yet, a leader without a name.
    fn leader(&self, name: &str) -> Option<(usize, u64)> {
        self.cfg.followed_leader(&|server| self.may_be_called(name, server))
    }

    fn may_be_called(&self, name: &str, server: usize) -> bool {
        match self.names.known_server(name) {
            Some(known) => server == known,
            None => !self.names.servers.values().any(|&other| other == server),
        }
    }

    fn know_leader(&mut self, name: &str, term: &Option<String>, (server, its): (usize, u64)) {
        self.names.servers.insert(name.to_string(), server);
        if let Some(term) = term {
            self.names.terms.insert(term.clone(), its);
        }
    }

    /// The command as it is given to `start`.
    fn command(&self, name: &str) -> String {
        format!("{name}{}", self.names.suffix)
    }

    fn server(&self, name: &str) -> Result<usize, String> {
        self.names.server(name)
    }

    fn several(&self, names: &[String]) -> Result<Vec<usize>, String> {
        if names == ["all"] {
            return Ok(self.cfg.all().collect());
        }
        names.iter().map(|name| self.server(name)).collect()
    }
}
