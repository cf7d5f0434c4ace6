//! Records what a [`Inquiry`] asks for, while a failed run is repeated.

use std::thread::ThreadId;
use std::time::Duration;
use std::{env, thread};

use labsim::ThreadDump;
use labsim::coverage::{self, Coverage, Line, Stretch};
use suite_protocol::play::Beginning;
use test_cluster::events::Endpoint;
use test_cluster::order::order;
use test_cluster::out_of_line::{Acquire, Slot};
use test_cluster::run::Run;

use super::inquiry::{Inquiry, Threads, Variables};
use super::sources::Sources;

/// For measurements: `never` ignores `Inspect`, and `always` fails a run that passes with a wrong step.
const SETTING: &str = "LABREPORT_INSPECT";
/// How many lines a watchpoint looks at. Each takes a copy of the run.
const LOOKS_MAX: usize = 800;
/// The time in which the servers finish the step in which the run has failed.
const LAST_STEP: Duration = Duration::from_millis(1);

/// A counterexample with more events before its fault ends in a long recovery. Each event takes about 0.3 ms to record.
const MOVES_EVENTS_MAX: u64 = 1000;

/// Only observers lock it during the run.
static RECORDING: Slot = Slot::new(None);

pub(super) struct Recording {
    pub(super) request: Inquiry,
    pub(super) setting: String,
    /// The first lines of the student's own scenario, if this is the run of one.
    pub(super) scenario: Beginning,
    pub(super) sources: Sources,
    /// Why no lines are recorded.
    pub(super) lack: Option<&'static str>,
    /// The lines of the watched step with their threads, up to the one that wrote the value.
    pub(super) path: Vec<(ThreadId, Line)>,
    /// The number of the step's saves before the write, once the watchpoint has seen it.
    pub(super) saves_before_write: Option<usize>,
    pub(super) threads: Vec<ThreadDump>,
    run: Option<Run>,
    saves: usize,
}

fn with<T>(f: impl FnOnce(&mut Recording) -> Option<T>) -> Option<T> {
    labsim::observe(|| f(RECORDING.try_acquire()?.as_mut()?.downcast_mut()?))
}

/// Prepares the record. Call it before the run.
pub fn begin() {
    let mut recording = Recording::new();
    let first = if recording.follows_moves() { 0 } else { recording.request.lines.start };
    let Recording { request, sources, lack, .. } = &mut recording;
    if !request.lines.is_empty() {
        let mut wanted = |path: &_| sources.open(path).map(|file| (file, sources.statements(file)));
        *lack = coverage::follow(&mut wanted, first..request.lines.end, |lines| {
            _ = with(|recording| recording.look(lines))
        })
        .err();
    }
    *RECORDING.acquire() = Some(Box::new(recording));
}

/// Call it at the start of the run.
pub fn attach(run: &Run) {
    with(|it| {
        it.run = it.request.watchpoint.as_ref().map(|_| run.clone());
        let is_read = it.request.variables == Variables::Read;
        // A run in real time cannot be repeated, and its messages are few.
        if is_read || !labsim::is_simulated() {
            run.shared.events.acquire().transcribe();
        }
        if is_read {
            run.inspect();
        }
        Some(())
    });
}

/// Call it when the run has failed, before its servers are stopped. Every run of the seed must take the same time here.
pub fn finish(run: &Run) {
    thread::sleep(LAST_STEP);
    run.end_inspection();
    with(|recording| {
        let lives = run.shared.lives.try_acquire()?;
        let is_wanted = |server| [Threads::All, Threads::Of(server)].contains(&recording.request.threads);
        let wanted = lives.all.iter().filter(|life| life.is_alive() && is_wanted(life.server()));
        recording.threads = wanted.flat_map(|life| life.node().threads()).collect();
        Some(())
    });
}

/// The check that the run's counterexample names.
pub(crate) fn demanded_check() -> Option<String> {
    with(|recording| recording.scenario.check.clone())
}

impl Recording {
    fn new() -> Recording {
        let setting = env::var(SETTING).unwrap_or_default();
        let played = order().scenario.as_ref();
        let beginning = played.and_then(|played| Beginning::of(&played.file, &played.text).ok());
        let scenario = beginning.unwrap_or_default();
        let is_shown = scenario.is_counterexample || played.is_some_and(|played| played.pauses);
        let is_read = setting == "always" || setting != "never" && is_shown;
        let first = Inquiry {
            variables: if is_read { Variables::Read } else { Variables::Unread },
            ..Inquiry::default()
        };
        let request = order().repetition.as_ref().map_or(first, |request| {
            request.open().expect("an earlier run of this program has sealed the request")
        });
        let (lack, path, saves_before_write, threads, run, saves) = Default::default();
        Recording {
            request,
            setting,
            scenario,
            sources: Sources::of_tree(),
            lack,
            path,
            saves_before_write,
            threads,
            run,
            saves,
        }
    }

    /// Whether the lines of all moves are recorded, for the page of a counterexample.
    pub(super) fn follows_moves(&self) -> bool {
        self.scenario.is_counterexample
            && !self.request.lines.is_empty()
            && self.request.lines.start <= MOVES_EVENTS_MAX
    }

    /// The recorded code without that of earlier moves, which must not change a location.
    pub(super) fn requested<'a>(
        &self,
        coverage: &'a Coverage,
    ) -> impl DoubleEndedIterator<Item = &'a Stretch> {
        let first = if self.follows_moves() { self.request.lines.start } else { 0 };
        coverage.stretches.iter().filter(move |stretch| stretch.label >= first)
    }

    /// The record, once the run is over.
    pub(super) fn take() -> Recording {
        let recording = RECORDING.try_acquire().and_then(|mut slot| slot.take()?.downcast().ok());
        recording.map_or_else(Recording::new, |recording| *recording)
    }

    /// Called before a thread runs these lines. If the variable has its value now, the previous line has written it.
    fn look(&mut self, lines: &[Line]) -> Option<()> {
        let (watch, run) = self.request.watchpoint.as_ref().zip(self.run.as_ref())?;
        let is_watched = self.saves_before_write.is_none()
            && self.path.len() < LOOKS_MAX
            && self.path.last().map(|(_, line)| line) != lines.last()
            && watch.during.contains(&(labsim::now().as_nanos() as u64))
            && Endpoint::of(labsim::node::current()?.name()) == Endpoint::Server(watch.server);
        is_watched.then_some(())?;
        if run.test_values(&|values| watch.is_reached(values)) == Some(true) {
            self.saves_before_write = Some(self.saves);
        } else {
            self.path.extend(lines.iter().map(|line| (thread::current().id(), *line)));
            self.saves = run.shared.events.try_acquire()?.inspection().saves_in_step(watch.server);
        }
        Some(())
    }
}
