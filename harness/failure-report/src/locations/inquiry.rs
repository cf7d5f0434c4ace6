//! [`Inquiry`]: what one run of a failure asks the next one to record.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use test_cluster::events::Values;

use crate::facts::variable::Variable;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Inquiry {
    pub(super) variables: Variables,
    /// Record the lines that run before these events.
    pub(super) lines: Range<u64>,
    /// Record where these threads wait in the end.
    pub(super) threads: Threads,
    pub(super) watchpoint: Option<Watchpoint>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Variables {
    #[default]
    Unread,
    /// They are read. A service has none, and keeps a transcript instead.
    Read,
    /// They are not read, because that has changed the run.
    Disturbing,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Threads {
    #[default]
    None,
    /// Those of one server.
    Of(usize),
    /// Those of all servers that run.
    All,
}

/// Finds the line at which a variable of a server gets a value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Watchpoint {
    pub(super) server: usize,
    /// The step, in nanoseconds of [`labsim::now`].
    pub(super) during: Range<u64>,
    pub(super) variable: Variable,
    pub(super) goal: WatchedValue,
}

/// The state of the variable for which a watchpoint waits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum WatchedValue {
    Value(String),
    /// The log lacks the entry with this index and term.
    Lacks(u64, u64),
}

impl Watchpoint {
    pub(super) fn is_reached(&self, values: &Values) -> bool {
        match &self.goal {
            WatchedValue::Value(value) => self.variable.of(values) == *value,
            WatchedValue::Lacks(index, term) => !values.has(*index, *term),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::script::Script;

    use super::*;

    fn watchpoint(goal: WatchedValue) -> Watchpoint {
        Watchpoint { server: 1, during: 5..9, variable: Variable::Log, goal }
    }

    #[test]
    fn a_deletion_is_seen_at_the_cut_and_not_at_the_last_append() {
        let script = Script::of("servers 1\nshows 0 log 1,1,1\nshows 0 log 1\nshows 0 log 1,1");
        let steps = &script.recorder.inspection().steps;
        let first = |goal: WatchedValue| {
            steps.iter().position(|step| watchpoint(goal.clone()).is_reached(&step.to.values))
        };
        assert_eq!(first(WatchedValue::Lacks(3, 1)), Some(1));
        assert_eq!(first(WatchedValue::Value("[1-2 of term 1]".to_owned())), Some(2));
    }
}
