//! [`Journal`]: the points that the workers have reached, and what the test did to them there.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender};
use labtest::seconds;

/// Number of events in the report of a failure.
const SHOWN: usize = 12;

/// A point at which the test can stop a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Point {
    /// In `map`, for the input with this number.
    Map(usize),
    /// In `reduce`, for the smallest key of this reduce task.
    Reduce(usize),
    /// Before a read of an intermediate file, once all inputs have been mapped.
    Read,
    /// In a write, after the first piece.
    Write,
    /// Just after a rename.
    Rename,
}

/// The fate of a worker at a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Go,
    /// It goes on after this time.
    Stall(Duration),
    /// It waits until the test releases it.
    Hold,
    /// It crashes, and a new worker takes its place.
    Crash,
}

/// A worker has reached a point.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Event {
    pub(crate) point: Point,
    /// How many times workers have reached this point, including this time.
    pub(crate) attempt: u32,
    pub(crate) worker: usize,
    pub(crate) at: Duration,
    pub(crate) fate: Fate,
}

/// Decides the fate of an event. The event that it gets has the fate `Go`.
pub(super) type Script = Box<dyn FnMut(&Event) -> Fate + Send>;

#[derive(Default)]
pub(super) struct Journal {
    pub(super) script: Option<Script>,
    /// All events of tasks, and those of files whose fate was not `Go`.
    pub(super) events: Vec<Event>,
    attempts: BTreeMap<Point, u32>,
    /// The events at which workers wait. A worker goes on when its sender is dropped.
    pub(super) waiting: Vec<(Event, Sender<()>)>,
}

impl Point {
    pub(crate) fn is_task(self) -> bool {
        matches!(self, Point::Map(_) | Point::Reduce(_))
    }
}

impl Event {
    /// Whether this is the first attempt at `point`.
    pub(crate) fn is_first(&self, point: Point) -> bool {
        (self.point, self.attempt) == (point, 1)
    }
}

impl Journal {
    /// Records an event. If the worker has to wait, also returns a channel that closes when it may go on.
    pub(super) fn enter(
        &mut self,
        point: Point,
        worker: usize,
        at: Duration,
    ) -> (Event, Option<Receiver<()>>) {
        let attempt = *self.attempts.entry(point).and_modify(|attempts| *attempts += 1).or_insert(1);
        let mut event = Event { point, attempt, worker, at, fate: Fate::Go };
        event.fate = self.script.as_mut().map_or(Fate::Go, |script| script(&event));
        if point.is_task() || event.fate != Fate::Go {
            self.events.push(event);
        }
        let released = matches!(event.fate, Fate::Hold | Fate::Crash).then(|| {
            let (release, released) = crossbeam_channel::bounded(0);
            self.waiting.push((event, release));
            released
        });
        (event, released)
    }

    /// The time at which the last stall ends.
    pub(super) fn end_of_stalls(&self) -> Duration {
        let end = |event: &Event| if let Fate::Stall(time) = event.fate { event.at + time } else { event.at };
        self.events.iter().map(end).max().unwrap_or_default()
    }

    /// The last events, one on each line.
    pub(super) fn tail(&self) -> String {
        let last = &self.events[self.events.len().saturating_sub(SHOWN)..];
        last.iter().map(|event| format!("  {}  {event}\n", seconds(event.at))).collect()
    }
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Point::Map(input) => write!(f, "the map task of input {input}"),
            Point::Reduce(task) => write!(f, "reduce task {task}"),
            Point::Read => f.write_str("a read of an intermediate file"),
            Point::Write => f.write_str("a write"),
            Point::Rename => f.write_str("the return from a rename"),
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "worker {} is in {}", self.worker, self.point)?;
        if self.point.is_task() && self.attempt > 1 {
            write!(f, " (attempt {})", self.attempt)?;
        }
        match self.fate {
            Fate::Go => Ok(()),
            Fate::Stall(time) => write!(f, ", which takes {}", seconds(time)),
            Fate::Hold => f.write_str(", where the test holds it"),
            Fate::Crash => f.write_str(", and crashes"),
        }
    }
}
