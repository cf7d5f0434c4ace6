//! [`Warnings`]: reports the events that an oracle lets pass: a [`Habit`], or a check that is relaxed because of a
//! message that the oracle cannot read.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use super::{Habit, Rule};

type Listener = dyn Fn(Warned<'_>) + Send + Sync;

/// Why an event has passed.
pub(crate) enum Warned<'a> {
    /// The check of this rule was relaxed, for this reason.
    Relaxed(&'a Rule, &'a str),
    /// It shows a habit with this warning.
    Habit(&'static str),
}

/// The receiver of such reports. The default discards them.
#[derive(Clone, Default)]
pub(crate) struct Warnings {
    listener: Option<Arc<Listener>>,
    /// One bit for each habit that was reported.
    habits: Arc<AtomicU32>,
}

impl Warnings {
    pub(crate) fn new(listener: impl Fn(Warned<'_>) + Send + Sync + 'static) -> Warnings {
        Warnings { listener: Some(Arc::new(listener)), habits: Arc::default() }
    }

    /// Reports a habit, once in a run.
    pub(super) fn habit(&self, habit: Habit) {
        let bit = 1 << habit as u32;
        let is_new = self.habits.fetch_or(bit, Ordering::Relaxed) & bit == 0;
        if let Some(listener) = self.listener.as_ref().filter(|_| is_new) {
            listener(Warned::Habit(habit.warning()));
        }
    }

    /// Returns `applies`. If it is true, reports that `rule` would be broken unless a message has carried `what`.
    pub(super) fn relax(&self, applies: bool, rule: &Rule, what: &str) -> bool {
        if let Some(listener) = self.listener.as_ref().filter(|_| applies) {
            let why = format!("the tests assumed that an added RPC or field carried {what}");
            listener(Warned::Relaxed(rule, &why));
        }
        applies
    }
}
