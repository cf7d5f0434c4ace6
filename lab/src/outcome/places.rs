//! The places in the student's code that a failure comes from, as the event log has them (`docs/event-log.md`).

use serde::{Deserialize, Serialize};

/// The fields that we need of a line of the event log.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct LogLine {
    kind: String,
    pub(crate) build: Option<String>,
    pub(crate) stuck: Vec<String>,
    #[serde(flatten)]
    pub(crate) located: Located,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Located {
    /// The likeliest first.
    pub(crate) places: Vec<Place>,
    /// Whether the evidence clearly points to the first place.
    pub(crate) clear: bool,
    pub(crate) saves: Vec<Save>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Place {
    /// File, line and column.
    pub(crate) at: String,
    pub(crate) function: String,
    did: String,
    pub(crate) call: Option<Call>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Call {
    occasion: String,
    /// The first and the last line of the function.
    pub(crate) extent: [u32; 2],
    /// The number of other calls with which this one is compared.
    pub(crate) others: usize,
    lines: Vec<(u32, u8, usize)>,
    pub(crate) stop: Option<Stop>,
}

/// A breakpoint for the debugger: `thread` reaches `line` directly before `event`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Stop {
    event: u64,
    thread: u32,
    line: u32,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Save {
    /// The time in microseconds.
    pub(crate) t: u64,
    pub(crate) server: usize,
    pub(crate) at: String,
    /// The saved state. If it is long, only its beginning and its end.
    pub(crate) state: Vec<u8>,
    pub(crate) state_bytes: usize,
    pub(crate) snapshot_bytes: usize,
}

/// The likeliest place of the failure in an event log, as file, line and column, and whether the evidence clearly
/// points to it. The code under test may have written the log.
pub fn first_place(event_log: &str) -> Option<(String, bool)> {
    let Located { places, clear, .. } = LogLine::failure(event_log)?.located;
    Some((places.into_iter().next()?.at, clear))
}

impl LogLine {
    pub(crate) fn parse(line: &str) -> Option<LogLine> {
        serde_json::from_str(line).ok()
    }

    /// The line with the failure, which is near the end of the log.
    pub(crate) fn failure(event_log: &str) -> Option<LogLine> {
        event_log.lines().rev().filter_map(LogLine::parse).find(|line| line.kind == "failure")
    }
}

impl Place {
    /// The function, what it did, and when.
    pub(crate) fn sentence(&self) -> String {
        let occasion = self.call.as_ref().map(|call| format!(" ({})", call.occasion)).unwrap_or_default();
        format!("`{}` {}{occasion}", self.function, self.did)
    }

    /// The file and the line.
    pub(crate) fn line(&self) -> Option<(&str, u32)> {
        let (file, line) = self.at.rsplit_once(':')?.0.rsplit_once(':')?;
        Some((file, line.parse().ok()?))
    }
}

impl Call {
    /// Whether a line ran, and in how many of the other calls. `None` if that is not known.
    pub(crate) fn line(&self, number: u32) -> Option<(bool, usize)> {
        self.lines.iter().find(|it| it.0 == number).map(|&(_, has_run, in_others)| (has_run != 0, in_others))
    }
}
