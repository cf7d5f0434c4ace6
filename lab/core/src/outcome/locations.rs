//! The locations in the student's code that a failure comes from, as the event log has them
//! (`harness/failure-report/event-log.md`).

use serde::Deserialize;

/// The fields that we need of a line of the event log.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct LogLine {
    kind: String,
    pub(crate) build: Option<String>,
    pub(crate) stuck: Vec<String>,
    #[serde(flatten)]
    pub located: Located,
}

/// The first wrong action, or the link that is stuck.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Diagnosis {
    /// The messages, the values, and the paper's demand.
    pub details: Vec<String>,
    pub advice: Option<InspectAdvice>,
}

/// The advice on `inspect`, if better variables could explain the failure.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct InspectAdvice {
    pub kind: String,
    /// The facts of the run that call for the advice.
    pub reason: String,
    /// The lines of `inspect` to add or to check.
    pub lines: Vec<String>,
    /// The reason and the remedy, in English.
    pub text: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Located {
    /// The likeliest first.
    #[serde(rename = "places")]
    pub locations: Vec<ReportedLocation>,
    /// Whether the first location is the cause, and not only where the bug showed.
    pub clear: bool,
    pub saves: Vec<Save>,
    /// The address of the lesson on the broken rule.
    lesson: Option<String>,
    #[serde(skip)]
    pub diagnosis: Diagnosis,
}

#[derive(Clone, Debug, Deserialize)]
pub struct ReportedLocation {
    /// File, line and column.
    pub at: String,
    pub function: String,
    did: String,
    pub call: Option<Call>,
}

#[derive(Clone, Debug, Deserialize)]
pub struct Call {
    occasion: String,
    /// The first and the last line of the function.
    pub extent: [u32; 2],
    lines: Vec<(u32, u8, usize)>,
}

#[derive(Clone, Debug, Deserialize)]
pub struct Save {
    /// The time in microseconds.
    pub t: u64,
    pub server: usize,
    pub at: String,
    /// The saved state. If it is long, only its beginning and its end.
    pub state: Vec<u8>,
    pub state_bytes: usize,
    pub snapshot_bytes: usize,
}

/// The likeliest location of the failure in an event log, as file, line and column, and whether the evidence clearly
/// points to it. The code under test may have written the log.
pub fn first_location(event_log: &str) -> Option<(String, bool)> {
    let Located { locations, clear, .. } = LogLine::failure(event_log)?.located;
    Some((locations.into_iter().next()?.at, clear))
}

impl LogLine {
    pub(crate) fn parse(line: &str) -> Option<LogLine> {
        serde_json::from_str(line).ok()
    }

    /// The line with the failure, which is near the end of the log.
    pub fn failure(event_log: &str) -> Option<LogLine> {
        let mut lines = event_log.lines().rev();
        let mut failure = lines.by_ref().filter_map(LogLine::parse).find(|line| line.kind == "failure")?;
        let before = lines.next().filter(|it| LogLine::parse(it).is_some_and(|it| it.kind == "diagnosis"));
        failure.located.diagnosis = before.and_then(|it| serde_json::from_str(it).ok()).unwrap_or_default();
        Some(failure)
    }
}

impl Located {
    /// The name of the lesson on the broken rule.
    pub fn lesson(&self) -> Option<&str> {
        Some(self.lesson.as_deref()?.split_once("?lesson=")?.1)
    }
}

impl ReportedLocation {
    /// The function, what it did, and when.
    pub fn sentence(&self) -> String {
        let occasion = self.call.as_ref().map(|call| format!(" ({})", call.occasion)).unwrap_or_default();
        format!("`{}` {}{occasion}", self.function, self.did)
    }
}

impl Call {
    /// Whether a line is known to have run. In optimised code, no line is known not to have run.
    pub fn has_run(&self, number: u32) -> bool {
        self.lines.iter().any(|&(line, has_run, _)| line == number && has_run != 0)
    }
}
