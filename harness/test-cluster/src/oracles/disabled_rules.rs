//! Rules that are switched off: to see what fails later in a run that breaks them, or to measure which mutants go
//! unnoticed without an oracle.

use std::env;

use super::rules::{ELECTION_TIMEOUT, HEARTBEATS, PERSIST_BEFORE_ANSWER};
use super::{Judged, RULES, Rule};

/// The environment variable that names the rules to switch off, separated by commas.
pub const VARIABLE: &str = suite_protocol::WITHOUT;
/// The value that switches off all rules.
const ALL: &str = "all";

/// The value that switches off all rules and the recording of events.
const EVENTS: &str = "events";

/// The rules that are switched off.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DisabledRules {
    rules: Vec<&'static str>,
    /// Whether recording is off too.
    events: bool,
}

/// The rules that have an oracle, including the two that judge time.
fn watched() -> impl Iterator<Item = &'static Rule> {
    RULES.into_iter().chain([&ELECTION_TIMEOUT, &HEARTBEATS])
}

impl DisabledRules {
    /// Reads the environment. A malformed value was refused before the run began.
    pub(crate) fn here() -> DisabledRules {
        labsim::observe(|| DisabledRules::read().unwrap_or_default())
    }

    /// Whether this rule is switched off.
    pub(crate) fn has(&self, rule: &Rule) -> bool {
        self.rules.contains(&rule.id)
    }

    /// The rules that are switched off, or cannot be checked in this run, each with the reason.
    pub(crate) fn with_reasons(&self) -> impl Iterator<Item = (&'static Rule, &'static str)> {
        let off = watched().filter(|rule| self.has(rule)).map(|rule| (rule, "LAB_WITHOUT names it"));
        let timed = [&ELECTION_TIMEOUT, &HEARTBEATS, &PERSIST_BEFORE_ANSWER].into_iter();
        off.chain(timed.filter(|_| !labsim::is_simulated()).map(|rule| (rule, "that needs virtual time")))
    }

    /// Whether all rules are switched off.
    pub(crate) fn all(&self) -> bool {
        watched().all(|rule| self.has(rule))
    }

    /// Whether recording is switched off.
    pub(crate) fn events(&self) -> bool {
        self.events
    }

    /// Reads the environment. Returns an error that lists the valid values if the value is malformed.
    pub fn read() -> Result<DisabledRules, String> {
        env::var_os(VARIABLE)
            .map_or(Ok(DisabledRules::default()), |value| DisabledRules::parse(&value.to_string_lossy()))
    }

    fn parse(value: &str) -> Result<DisabledRules, String> {
        let ids = || watched().map(|rule| rule.id);
        if value == ALL || value == EVENTS {
            return Ok(DisabledRules { rules: ids().collect(), events: value == EVENTS });
        }
        let known = |name: &str| ids().find(|id| *id == name.trim());
        let rules = value.split(',').map(known).collect::<Option<_>>().ok_or_else(|| {
            let all = ids().collect::<Vec<_>>().join(", ");
            format!("{VARIABLE}={value:?}: it takes `{ALL}`, `{EVENTS}` or names out of {all}")
        })?;
        Ok(DisabledRules { rules, events: false })
    }

    /// Drops a violation if its rule is switched off.
    #[inline]
    pub(super) fn pass(&self, judged: Judged) -> Judged {
        judged.or_else(|violation| {
            if violation.rule.is_some_and(|rule| self.has(rule)) { Ok(()) } else { Err(violation) }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_violations_under_rules_that_are_off_pass() {
        let [one, other] = [RULES[0], RULES[1]];
        let judged = |rule: &'static super::super::Rule| rule.broken("no".into()).err();
        let off = DisabledRules::parse(one.id).unwrap();
        assert!(off.pass(judged(one)).is_ok() && off.pass(judged(other)).is_err());
        let off = DisabledRules::parse(&format!("{}, {}", other.id, one.id)).unwrap();
        assert!(off.pass(judged(one)).is_ok() && off.pass(judged(other)).is_ok());
        assert!(DisabledRules::default().pass(judged(one)).is_err());
        assert!(RULES.iter().all(|rule| DisabledRules::parse(ALL).unwrap().pass(judged(rule)).is_ok()));
        assert!(!off.all() && DisabledRules::parse(ALL).unwrap().all());
        let events = DisabledRules::parse(EVENTS).unwrap();
        assert!(events.events() && events.all() && !DisabledRules::parse(ALL).unwrap().events());
    }

    #[test]
    fn a_name_that_is_no_rule_is_refused() {
        for malformed in ["", "one-vote-per-term,", "everything"] {
            let error = DisabledRules::parse(malformed).unwrap_err();
            assert!(error.starts_with(&format!(
                "LAB_WITHOUT={malformed:?}: it takes `all`, `events` or names out of "
            )));
        }
    }
}
