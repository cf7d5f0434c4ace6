//! The grader's second check of a history, for any model.

use labcodec::Limits;
use linearizability::{History, Options, Verdict, check};

use crate::history::{CONFIGURATIONS, Recordable};
use crate::wording::of_clerks;

/// Size limits for an encoded history. An operation takes some hundred bytes, so no run comes near them.
pub(crate) const LIMITS: Limits = Limits::new().max_bytes(1 << 28).max_memory(1 << 29);

/// Checks whether a decoded history is linearizable. The error says why not.
pub(crate) fn check_again<M: Recordable>(
    history: Option<History<M::Input, M::Output>>,
) -> Result<(), String> {
    let history = of_clerks(history.ok_or("the clerks' history cannot be read")?);
    let options = Options { configurations: CONFIGURATIONS, ..Options::default() };
    match check(&M::default(), &history, &options) {
        Verdict::Linearizable(_) => Ok(()),
        Verdict::Violation(violation) => {
            Err(format!("the clerks' answers contradict each other: {}", violation.sentence))
        }
        Verdict::Unknown(why) => Err(format!("the check of the clerks' answers was inconclusive: {why}")),
    }
}
