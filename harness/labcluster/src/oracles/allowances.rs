//! [`Allowances`]: reports the events that an oracle lets pass as a harmless [`Habit`], or only because of a message
//! that it cannot read.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use super::{Habit, Rule};

type Listener = dyn Fn(Allowed<'_>) + Send + Sync;

/// Why an event has passed.
pub(crate) enum Allowed<'a> {
    /// The check of this rule was relaxed, for this reason.
    Relaxed(&'a Rule, &'a str),
    /// It shows a habit with this warning.
    Habit(&'static str),
}

/// The receiver of such reports. The default discards them.
#[derive(Clone, Default)]
pub(crate) struct Allowances {
    listener: Option<Arc<Listener>>,
    /// One bit for each habit that was reported.
    habits: Arc<AtomicU32>,
}

impl Allowances {
    pub(crate) fn new(listener: impl Fn(Allowed<'_>) + Send + Sync + 'static) -> Allowances {
        Allowances { listener: Some(Arc::new(listener)), habits: Arc::default() }
    }

    /// Reports a habit, once in a run.
    pub(super) fn warn(&self, habit: Habit) {
        let bit = 1 << habit as u32;
        let is_new = self.habits.fetch_or(bit, Ordering::Relaxed) & bit == 0;
        if let Some(listener) = self.listener.as_ref().filter(|_| is_new) {
            listener(Allowed::Habit(habit.warning()));
        }
    }

    /// Returns `applies`. If it is true, reports that `rule` would be broken unless a message has carried `what`.
    pub(super) fn allow(&self, applies: bool, rule: &Rule, what: &str) -> bool {
        if let Some(listener) = self.listener.as_ref().filter(|_| applies) {
            let why = format!("the tests assumed that an added call or field carried {what}");
            listener(Allowed::Relaxed(rule, &why));
        }
        applies
    }
}
