//! The history of the clerks at the end of a run, and its review, for which a grader may ask. The review runs
//! in a process of its own, without any code under test.

use std::collections::HashMap;

use linearizability::models::{KvInput, KvStore};
use linearizability::{History, Operation, Returned, Text, TextPool};
use serde::{Deserialize, Serialize};

use crate::review::{self, LIMITS};

/// Maximum length of a value, in bytes. No test has longer ones.
const VALUE_MAX: usize = 1 << 24;

/// An operation and its answer.
#[derive(Debug, Serialize, Deserialize)]
struct StoredOperation {
    client: u64,
    call: u64,
    input: StoredInput,
    key: String,
    returned: Option<StoredAnswer>,
}

#[derive(Debug, Serialize, Deserialize)]
enum StoredInput {
    Get,
    Put(String),
    Append(String),
}

/// A value that was read: the first `shared` bytes of the value that was last read of that key, followed by
/// `more`. Most reads continue where another has ended.
#[derive(Debug, Serialize, Deserialize)]
struct StoredAnswer {
    at: u64,
    shared: usize,
    more: String,
}

/// Encodes the history as evidence.
pub(super) fn encode(history: &History<KvInput, Text>) -> Vec<u8> {
    let mut last: HashMap<&str, &str> = HashMap::new();
    let stored: Vec<StoredOperation> = history.operations().iter().map(|op| stored(op, &mut last)).collect();
    // A history beyond the limits leaves empty evidence, and the review will say so.
    LIMITS.encode(&stored).unwrap_or_default()
}

fn stored<'a>(op: &'a Operation<KvInput, Text>, last: &mut HashMap<&'a str, &'a str>) -> StoredOperation {
    let key = op.input.key().as_str();
    let input = match &op.input {
        KvInput::Get { .. } => StoredInput::Get,
        KvInput::Put { value, .. } => StoredInput::Put(value.to_string()),
        KvInput::Append { value, .. } => StoredInput::Append(value.to_string()),
    };
    let returned = op.returned.as_ref().map(|returned| {
        let output = returned.output.as_str();
        let before = last.insert(key, output).unwrap_or_default();
        let same = before.bytes().zip(output.bytes()).take_while(|(one, other)| one == other).count();
        let shared = (0..=same).rev().find(|&at| output.is_char_boundary(at)).unwrap_or(0);
        StoredAnswer { at: returned.at, shared, more: output[shared..].to_owned() }
    });
    StoredOperation { client: op.client, call: op.call, input, key: key.to_owned(), returned }
}

/// Checks whether the history in a run's evidence is linearizable, for [`test_runner::run_reviewed`]. The error says
/// why not.
pub fn review(evidence: &[u8]) -> Result<(), String> {
    review::check_again::<KvStore>(decode(evidence))
}

fn decode(evidence: &[u8]) -> Option<History<KvInput, Text>> {
    let stored: Vec<StoredOperation> = LIMITS.decode(evidence).ok()?;
    let mut pool = TextPool::default();
    let mut last: HashMap<&str, String> = HashMap::new();
    let mut outputs = Vec::new();
    for StoredOperation { key, returned, .. } in &stored {
        let Some(answer) = returned else {
            outputs.push(None);
            continue;
        };
        let value = last.entry(key).or_default();
        if !value.is_char_boundary(answer.shared) || answer.shared + answer.more.len() > VALUE_MAX {
            return None;
        }
        value.truncate(answer.shared);
        value.push_str(&answer.more);
        outputs.push(Some((answer.at, pool.add(key, value))));
    }
    let texts = pool.finish();
    let operation = |(stored, output): (StoredOperation, Option<_>)| Operation {
        client: stored.client,
        call: stored.call,
        input: match stored.input {
            StoredInput::Get => KvInput::get(stored.key),
            StoredInput::Put(value) => KvInput::put(stored.key, value),
            StoredInput::Append(value) => KvInput::append(stored.key, value),
        },
        returned: output.map(|(at, value)| Returned { at, output: texts.get(value) }),
        note: String::new(),
    };
    History::new(stored.into_iter().zip(outputs).map(operation).collect()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(read: &str) -> History<KvInput, Text> {
        let operations = vec![
            Operation::new(1, 1, KvInput::put("k", "ä"), 2, "".into()),
            Operation::new(1, 3, KvInput::append("k", "ö"), 4, "".into()),
            Operation::new(2, 5, KvInput::get("k"), 6, read.into()),
            Operation::new(2, 7, KvInput::get("k"), 8, "äö".into()),
            Operation::new(3, 7, KvInput::get("other"), 9, "".into()),
            Operation::pending(1, 9, KvInput::append("k", "z")),
        ];
        History::new(operations).unwrap()
    }

    #[test]
    fn the_stored_history_is_judged_again() {
        for read in ["äö", "ä", "äü", "", "something else"] {
            let history = history(read);
            let evidence = encode(&history);
            assert_eq!(decode(&evidence).unwrap().operations(), history.operations());
            assert_eq!(review(&evidence).is_ok(), read == "äö", "{read}");
        }
        let why = review(&encode(&history("ä"))).unwrap_err();
        assert!(why.starts_with("the clerks' answers contradict each other: "), "{why}");
    }

    #[test]
    fn an_incomplete_history_is_refused() {
        let evidence = encode(&history("äö"));
        for cut in 0..evidence.len() {
            assert_eq!(review(&evidence[..cut]).unwrap_err(), "the clerks' history cannot be read");
        }
        for at in 0..evidence.len() {
            let mut bytes = evidence.clone();
            bytes[at] ^= 0xff;
            let _ = review(&bytes);
        }
    }
}
