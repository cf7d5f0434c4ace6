//! The course's words for clerks and operations, for the checker of histories and for the suites.

use linearizability::{History, Model, Wording};
use suite_protocol::narration::clerk_letter;
use test_cluster::wording::operation_text;

const WORDING: Wording = Wording { client: |clerk| clerk_letter(clerk as usize), operation: operation_text };

/// An operation of the model `M` as a call, such as `append(k, x)`.
pub fn call_text<M: Model + Default>(input: &M::Input) -> String {
    M::default().describe_in(Some(WORDING), input, None)
}

/// Makes the checker speak of "clerk A" and `append(k, x)`, as the rest of a report does.
pub(crate) fn of_clerks<I, O>(history: History<I, O>) -> History<I, O> {
    history.of("clerk").worded(WORDING)
}
