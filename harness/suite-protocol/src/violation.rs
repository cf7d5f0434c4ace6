//! [`Violation`]: why a run of a test failed, as data.
//!
//! The check that fails creates it once: a check in a test, an oracle, the panic hook, or the checker of client
//! histories. The report, the event log, the page and the commands all show this record. So no program has to parse a
//! sentence to find out which servers it is about.

use std::fmt::Display;

use serde::{Deserialize, Serialize};

/// Why a run failed. `R` is the rule: the full record within the run, and only its name elsewhere.
///
/// Any text can be converted to a violation. A check that knows more adds it:
///
/// ```
/// use suite_protocol::Violation;
///
/// let plain: Violation = "no leader was elected".into();
/// let more: Violation = Violation::new("server 2 went back to term 3").server(2).term(3);
/// assert_eq!((plain.servers, more.servers, more.term), (vec![], vec![2], Some(3)));
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation<R = String> {
    /// A sentence that names the server, its action, and the fact that this contradicts. The first line is complete by
    /// itself; further lines add details.
    pub text: String,
    /// The rule that was broken, if there is one.
    pub rule: Option<R>,
    /// File, line and column of the panic, or of the test's check.
    pub place: Option<String>,
    /// The servers concerned.
    pub servers: Vec<usize>,
    /// The log index concerned.
    pub index: Option<u64>,
    /// The term concerned.
    pub term: Option<u64>,
    /// The numbers of the events that show the failure.
    pub evidence: Vec<u64>,
    /// The numbers of the client operations that contradict each other, if that is the failure.
    pub core: Vec<u64>,
    /// A description and the path of a file with more details.
    pub file: Option<String>,
}

impl<R> Default for Violation<R> {
    fn default() -> Violation<R> {
        Violation {
            text: String::new(),
            rule: None,
            place: None,
            servers: Vec::new(),
            index: None,
            term: None,
            evidence: Vec::new(),
            core: Vec::new(),
            file: None,
        }
    }
}

// This conversion is the reason why `Violation` does not implement `Display`.
impl<T: Display, R> From<T> for Violation<R> {
    fn from(text: T) -> Violation<R> {
        Violation { text: text.to_string(), ..Violation::default() }
    }
}

impl<R> Violation<R> {
    /// Creates a violation that consists only of a text.
    pub fn new(text: impl Display) -> Violation<R> {
        text.into()
    }

    /// Adds a server concerned.
    pub fn server(self, server: usize) -> Violation<R> {
        self.servers([server])
    }

    /// Adds servers concerned.
    pub fn servers(mut self, servers: impl IntoIterator<Item = usize>) -> Violation<R> {
        self.servers.extend(servers);
        self
    }

    /// Sets the log index concerned.
    pub fn index(mut self, index: u64) -> Violation<R> {
        self.index = Some(index);
        self
    }

    /// Sets the term concerned.
    pub fn term(mut self, term: u64) -> Violation<R> {
        self.term = Some(term);
        self
    }

    /// Adds events that show the failure.
    pub fn shown_by(mut self, events: impl IntoIterator<Item = u64>) -> Violation<R> {
        self.evidence.extend(events);
        self
    }

    /// Prefixes the violation's text with `words`.
    pub fn after(mut self: Box<Self>, words: &str) -> Box<Violation<R>> {
        self.text.insert_str(0, words);
        self
    }

    /// Turns the violation into the result of a check.
    pub fn err<T>(self) -> Result<T, Box<Violation<R>>> {
        Err(Box::new(self))
    }

    /// A text that is equal for failures with the same symptom: the rule, or else the location, or else the headline
    /// without its numbers. Grades store it, so its form must not change.
    pub fn key(&self) -> String
    where
        R: AsRef<str>,
    {
        /// The code under test can make a headline of any length.
        const CHARS_MAX: usize = 200;
        match (&self.rule, &self.place) {
            (Some(rule), _) => format!("rule {}", rule.as_ref()),
            (None, Some(place)) => format!("failure at {place}"),
            (None, None) => self.headline().chars().filter(|c| !c.is_ascii_digit()).take(CHARS_MAX).collect(),
        }
    }

    /// The violation with only the name of its rule, as it leaves its run.
    pub fn with_rule_name(self) -> Violation
    where
        R: AsRef<str>,
    {
        let Violation { text, rule, place, servers, index, term, evidence, core, file } = self;
        let rule = rule.map(|rule| rule.as_ref().to_owned());
        Violation { text, rule, place, servers, index, term, evidence, core, file }
    }

    /// The location to show to a student. A line of the harness says nothing about the mistake.
    pub fn shown_place(&self) -> Option<&str> {
        self.place.as_deref().filter(|place| !is_in_harness(place))
    }

    /// The first line of the text.
    pub fn headline(&self) -> &str {
        self.text.trim_start().lines().next().unwrap_or("no reason given")
    }
}

/// Whether a location is in the shared harness or in that of a lab, and so in neither a test nor a solution.
pub fn is_in_harness(place: &str) -> bool {
    let place = format!("/{}", place.replace('\\', "/"));
    // Stored results of earlier releases have locations in the last two folders.
    let is_shared =
        ["/harness/", "/labrpc/", "/labtest/", "/labsim/"].iter().any(|folder| place.starts_with(folder));
    is_shared && place.contains("/src/")
        || place.contains("/tests/config/")
        || place.contains("/tests/config.rs")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn full() -> Violation {
        let violation = Violation::new("server 2 voted twice\nfor 0 and for 1").server(2).term(5).index(7);
        let (rule, place) = (Some("one-vote-per-term".to_owned()), Some("raft/src/raft.rs:12:9".to_owned()));
        Violation { rule, place, core: vec![3], file: Some("a page".into()), ..violation.shown_by([8, 9]) }
    }

    #[test]
    fn only_locations_in_tests_and_solutions_are_shown() {
        for place in [
            "harness/service-testbed/src/watchdog.rs:1:1",
            r"raft\tests\config\leaders.rs:1:1",
            "ping/tests/config.rs:1",
        ] {
            assert!(is_in_harness(place), "{place}");
        }
        for place in [
            "raft/src/config.rs:1:1",
            "shardctrler/tests/configurations.rs:1",
            "harness/service-testbed/tests/counter.rs",
        ] {
            assert!(!is_in_harness(place), "{place}");
        }
    }

    #[test]
    fn the_key_is_the_rule_or_the_location_or_the_headline() {
        let mut violation = full();
        assert_eq!(violation.key(), "rule one-vote-per-term");
        violation.rule = None;
        assert_eq!(violation.key(), "failure at raft/src/raft.rs:12:9");
        violation.place = None;
        assert_eq!(violation.key(), "server  voted twice");
        assert_eq!(Violation::<String>::default().key(), "no reason given");
    }
}
