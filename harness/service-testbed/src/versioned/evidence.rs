//! The history of the clerks at the end of a run, for the grader's review.

use linearizability::models::{PutError, VersionedInput, VersionedOutput, VersionedStore};
use linearizability::{History, Operation, Returned};
use serde::{Deserialize, Serialize};

use crate::review::{self, LIMITS};

const PUT_RESULTS: [Result<(), PutError>; 5] =
    [Ok(()), Err(PutError::NoKey), Err(PutError::Version), Err(PutError::Maybe), Err(PutError::TooLarge)];

#[derive(Serialize, Deserialize)]
struct StoredOperation {
    client: u64,
    call: u64,
    key: String,
    /// The value and the version of a put.
    put: Option<(String, u64)>,
    returned: Option<(u64, StoredAnswer)>,
}

#[derive(Serialize, Deserialize)]
enum StoredAnswer {
    Get(Option<(String, u64)>),
    /// An index into [`PUT_RESULTS`].
    Put(usize),
}

/// Encodes the history as evidence. One beyond the limits leaves empty evidence, and the review will say so.
pub(super) fn encode(history: &History<VersionedInput, VersionedOutput>) -> Vec<u8> {
    let answer = |output: &VersionedOutput| match output {
        VersionedOutput::Get(read) => {
            StoredAnswer::Get(read.as_ref().map(|(value, version)| (value.to_string(), *version)))
        }
        VersionedOutput::Put(result) => {
            StoredAnswer::Put(PUT_RESULTS.iter().take_while(|&other| other != result).count())
        }
    };
    let stored = history.operations().iter().map(|op| StoredOperation {
        client: op.client,
        call: op.call,
        key: op.input.key().to_owned(),
        put: match &op.input {
            VersionedInput::Get { .. } => None,
            VersionedInput::Put { value, version, .. } => Some((value.to_string(), *version)),
        },
        returned: op.returned.as_ref().map(|returned| (returned.at, answer(&returned.output))),
    });
    LIMITS.encode(&Vec::from_iter(stored)).unwrap_or_default()
}

/// Checks whether the history in a run's evidence is linearizable, for [`test_runner::run_reviewed`]. The error says
/// why not.
pub fn review(evidence: &[u8]) -> Result<(), String> {
    review::check_again::<VersionedStore>(decode(evidence))
}

fn decode(evidence: &[u8]) -> Option<History<VersionedInput, VersionedOutput>> {
    let operation = |StoredOperation { client, call, key, put, returned }| {
        let input = match put {
            None => VersionedInput::Get { key: key.into() },
            Some((value, version)) => VersionedInput::Put { key: key.into(), value: value.into(), version },
        };
        let returned = match returned {
            None => None,
            Some((at, StoredAnswer::Get(read))) => Some(Returned {
                at,
                output: VersionedOutput::Get(read.map(|(value, version)| (value.into(), version))),
            }),
            Some((at, StoredAnswer::Put(place))) => {
                Some(Returned { at, output: VersionedOutput::Put(*PUT_RESULTS.get(place)?) })
            }
        };
        Some(Operation { client, call, input, returned, note: String::new() })
    };
    let stored: Vec<StoredOperation> = LIMITS.decode(evidence).ok()?;
    History::new(stored.into_iter().map(operation).collect::<Option<_>>()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_history_is_judged_again() {
        let put = |version| VersionedInput::Put { key: "k".into(), value: "ä".into(), version };
        for result in PUT_RESULTS {
            let read = VersionedOutput::Get(Some(("ä".into(), 1)));
            let history = History::new(vec![
                Operation::new(1, 1, put(0), 2, VersionedOutput::Put(result)),
                Operation::new(2, 3, VersionedInput::Get { key: "k".into() }, 4, read),
                Operation::pending(1, 5, put(1)),
            ])
            .unwrap();
            let evidence = encode(&history);
            assert_eq!(decode(&evidence).unwrap().operations(), history.operations());
            assert_eq!(
                review(&evidence).is_ok(),
                matches!(result, Ok(()) | Err(PutError::Maybe)),
                "{result:?}"
            );
            assert!((0..evidence.len()).all(|cut| review(&evidence[..cut]).is_err()));
        }
    }
}
