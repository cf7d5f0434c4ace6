//! [`Speed`]: measures commands that are given one after the other, for speed tests and the table of costs.

use std::fmt::Write;
use std::time::Duration;

use super::Run;
use crate::costs::stages::Stages;
use crate::events::{Event, Life};
use crate::limit::Limit;

/// The latency, the stages and the traffic of some commands.
pub struct Speed<'a> {
    run: &'a Run,
    commands: u32,
    took: Duration,
    stages: Stages,
}

impl<'a> Speed<'a> {
    /// Begins a measurement, without commands.
    pub fn new(run: &'a Run) -> Speed<'a> {
        Speed { run, commands: 0, took: Duration::ZERO, stages: Stages::default() }
    }

    /// Measures `command`, which gives the cluster one command and waits until the leader has applied it, or makes one
    /// write of a clerk. No other command may be under way.
    pub fn measure<T>(&mut self, command: impl FnOnce() -> T) -> T {
        let (begun, first) = (self.run.elapsed(), self.run.events(|events| events.next()));
        let result = command();
        self.add(begun, first);
        result
    }

    fn add(&mut self, begun: Duration, first: u64) {
        let ended = self.run.elapsed();
        self.commands += 1;
        self.took += ended - begun;
        self.run.events(|events| {
            let meanwhile: Vec<&Event> = (first..events.next()).filter_map(|it| events.get(it)).collect();
            let majority = |leader: Life| {
                events.groups().map_or(events.servers(), |it| it.members(it.id_of(leader.server)).len()) / 2
            };
            self.stages.add((begun, ended), &meanwhile, &majority);
        });
    }

    /// The mean latency of a command.
    pub fn latency(&self) -> Duration {
        self.took / self.commands.max(1)
    }

    /// The proven facts about the slowest stage, as a part of a sentence. It has no number of this run.
    pub fn slowest_stage(&self) -> &'static str {
        self.stages.slowest()
    }

    /// Reports the costs of a command to `cargo lab run`. `latency` names the row of the whole latency.
    pub fn report(&self, latency: &str) {
        let (run, commands) = (self.run, self.commands.max(1));
        run.report_cost("RPCs for a command", "", self.stages.calls as f64 / f64::from(commands));
        run.report_cost("bytes for a command", "", self.stages.bytes as f64 / f64::from(commands));
        run.report_time(latency, self.latency());
        labsim::observe(|| {
            self.stages
                .times()
                .for_each(|(name, time)| run.report_time(&format!("  {name}"), time / commands));
        });
    }
}

impl Run {
    /// Calls `operation` with the numbers below `operations`. Each call makes one write of the same clerk, and no other
    /// clerk works meanwhile. Fails if they take more than `limit` each on average, and names the slowest stage.
    /// Reports their costs to `cargo lab run`.
    #[track_caller]
    pub fn check_latency(&self, operations: usize, limit: Limit, mut operation: impl FnMut(usize)) {
        let mut speed = Speed::new(self);
        for number in 0..operations {
            speed.measure(|| operation(number));
            // Fail early: a slow service would use up the time of the whole test, and the report would not say why.
            if speed.took > limit.duration() * operations as u32 {
                self.fail(too_slow(&speed, limit.duration()));
            }
        }
        self.note_time(limit, speed.latency());
        speed.report("latency of an operation");
    }

    /// Reports a cost for the table of `cargo lab run`. Does nothing in real time, where it depends on the machine.
    pub fn report_cost(&self, name: &str, unit: &str, value: f64) {
        if labsim::is_simulated() {
            labsim::observe(|| self.shared.notes.lock().measure(name, unit, value));
        }
    }

    /// Like [`report_cost`](Run::report_cost), for a time.
    pub fn report_time(&self, name: &str, time: Duration) {
        self.report_cost(name, "ms", milliseconds(time));
    }
}

fn too_slow(speed: &Speed<'_>, limit: Duration) -> String {
    let mut text = format!(
        "{} operations, one after the other, took {:.1?} each, but may take at most {limit:.1?} each: {}.\n\
         The stages of an operation, on average:",
        speed.commands,
        speed.latency(),
        speed.slowest_stage()
    );
    for (name, time) in speed.stages.times().filter(|(_, time)| !time.is_zero()) {
        let _ = write!(text, "\n  {:>7.1} ms  {name}", milliseconds(time / speed.commands));
    }
    text
}

fn milliseconds(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}
