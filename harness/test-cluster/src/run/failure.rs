//! The first failure of a run.

use std::backtrace::Backtrace;
use std::fmt;
use std::time::Duration;

use crate::rule::Violation;

/// The maximum length of the text of a failure, in bytes. A check may quote any value of the code under test.
const TEXT_MAX: usize = 32 << 10;

/// The first violation of a run: from a check, an oracle, a panic or an exceeded limit.
#[derive(Debug)]
pub struct Failure {
    pub violation: Violation,
    /// The causes of the failure, one sentence each, the likeliest first.
    pub causes: Vec<String>,
    /// The name of the finder that found the first of the causes.
    pub diagnosis: Option<&'static str>,
    /// The thread that failed; `None` if it was no particular thread.
    pub thread: Option<String>,
    /// The server that the thread belongs to or works for.
    pub server: Option<usize>,
    /// Time since the run began.
    pub at: Duration,
    /// The backtrace, if `RUST_BACKTRACE` asks for one. Resolving the function names takes time, so it is left to the
    /// report.
    pub backtrace: Option<Backtrace>,
}

impl Failure {
    /// A failure that no particular thread caused.
    pub fn new(violation: impl Into<Violation>, at: Duration) -> Failure {
        let mut violation = violation.into();
        if violation.text.len() > TEXT_MAX {
            violation.text = labsim::text_limits::cut(&violation.text, TEXT_MAX);
        }
        violation.evidence.sort_unstable();
        violation.evidence.dedup();
        Failure {
            violation,
            causes: Vec::new(),
            diagnosis: None,
            thread: None,
            server: None,
            at,
            backtrace: None,
        }
    }

    /// The failure in words, with the causes below the first line.
    pub fn text(&self) -> String {
        let (first, rest) = self.violation.text.split_once('\n').unwrap_or((&self.violation.text, ""));
        let causes = self.causes.iter().map(String::as_str);
        let lines: Vec<&str> =
            [first].into_iter().chain(causes).chain(Some(rest).filter(|rest| !rest.is_empty())).collect();
        lines.join("\n")
    }

    /// Adds a cause, and the name of the finder that found it.
    pub fn explain(&mut self, (name, sentence): (&'static str, String)) {
        self.diagnosis.get_or_insert(name);
        self.causes.push(sentence);
    }

    /// Adds a violation, and its causes, that a check found after the run.
    pub fn add(&mut self, found: &Failure) {
        let Violation { rule, core, place, servers, .. } = &found.violation;
        let known = &mut self.violation;
        if known.text.is_empty() {
            (known.place, known.servers) = (place.clone(), servers.clone());
        } else {
            known.text.push_str("\n\n");
        }
        known.text.push_str(found.text().trim_end());
        known.rule = known.rule.or(*rule);
        known.core.extend(core);
        self.diagnosis = self.diagnosis.or(found.diagnosis);
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text())?;
        self.violation.rule.iter().try_for_each(|rule| write!(f, "\n{rule}"))?;
        let Some(thread) = &self.thread else { return Ok(()) };
        let place = self.violation.shown_place();
        if place != self.violation.place.as_deref() && self.server.is_none() && self.violation.rule.is_some()
        {
            // Both the location and the thread belong to the harness.
            return Ok(());
        }
        f.write_str("\n  ")?;
        if let Some(place) = place {
            write!(f, "at {place}, ")?;
        }
        write!(f, "thread `{thread}`")?;
        if let Some(server) = self.server {
            write!(f, " of server {server}")?;
        }
        Ok(())
    }
}
