//! [`Allowances`]: reports each event that an oracle lets pass only because of a message that it cannot read.

use std::sync::Arc;

use super::Rule;

type Listener = dyn Fn(&Rule, &str) + Send + Sync;

/// The receiver of such reports. The default discards them.
#[derive(Clone, Default)]
pub(crate) struct Allowances(Option<Arc<Listener>>);

impl Allowances {
    pub(crate) fn new(listener: impl Fn(&Rule, &str) + Send + Sync + 'static) -> Allowances {
        Allowances(Some(Arc::new(listener)))
    }

    /// Returns `applies`. If it is true, reports that `rule` would be broken unless a message has carried `what`.
    pub(super) fn allow(&self, applies: bool, rule: &Rule, what: &str) -> bool {
        if let Some(listener) = self.0.as_ref().filter(|_| applies) {
            listener(rule, &format!("the tests assumed that an added call or field carried {what}"));
        }
        applies
    }
}
