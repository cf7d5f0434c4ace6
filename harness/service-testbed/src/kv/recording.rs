//! How the operations of a store are recorded.

use std::borrow::Cow;

use linearizability::models::{KvInput, KvStore};
use linearizability::{History, Operation, Pooled, Text, TextPool};
use test_runner::events::Outcome;

use super::evidence;
use crate::history::{AnswerStore, Recordable, RequestSummary};

impl Recordable for KvStore {
    type Answers = PooledValues;

    fn request(input: &KvInput) -> RequestSummary<'_> {
        match input {
            KvInput::Get { key } => RequestSummary { name: "get", key, value: None },
            KvInput::Put { key, value } => RequestSummary { name: "put", key, value: Some(value) },
            KvInput::Append { key, value } => RequestSummary { name: "append", key, value: Some(value) },
        }
    }

    fn shown<'a>(input: &KvInput, answer: &'a String) -> Option<Cow<'a, str>> {
        matches!(input, KvInput::Get { .. }).then(|| answer.into())
    }

    fn outcome(input: &KvInput, answer: &String) -> Option<Outcome> {
        Some(if matches!(input, KvInput::Get { .. }) { Outcome::Read(answer.clone()) } else { Outcome::Done })
    }

    fn needs_reply(input: &KvInput, _: &String) -> bool {
        !matches!(input, KvInput::Append { value, .. } if value.is_empty())
    }

    fn executed_twice(history: &History<KvInput, Text>, core: &[usize]) -> Option<usize> {
        executed_twice(history, core)
    }

    fn evidence(history: &History<KvInput, Text>) -> Option<Vec<u8>> {
        Some(evidence::encode(history))
    }
}

/// Stores the values that gets have read. Values share memory, because clerks read a growing value thousands of
/// times.
#[derive(Default)]
pub struct PooledValues(TextPool);

impl AnswerStore<KvInput, Text> for PooledValues {
    type Answer = String;
    /// `None` for a write.
    type Stored = Option<Pooled>;

    fn store(&mut self, input: &KvInput, answer: &String) -> Option<Pooled> {
        matches!(input, KvInput::Get { .. }).then(|| self.0.add(input.key(), answer))
    }

    fn restore(self, history: History<KvInput, Option<Pooled>>) -> History<KvInput, Text> {
        let (texts, empty) = (self.0.finish(), Text::from(""));
        history.map(|input| input, |value| value.map_or_else(|| empty.clone(), |value| texts.get(value)))
    }
}

/// Finds an append whose text appears twice in one of these reads, although no other operation has written it. In such
/// a history, the contradicting operations (`core`) are only the read.
fn executed_twice(history: &History<KvInput, Text>, core: &[usize]) -> Option<usize> {
    let operations = history.operations();
    core.iter().find_map(|&read| {
        let KvInput::Get { key: read_key } = &operations[read].input else { return None };
        let value = operations[read].output()?.as_str();
        let text = |op: &Operation<KvInput, Text>| match &op.input {
            KvInput::Put { key, value } | KvInput::Append { key, value } if key == read_key => {
                Some(value.clone())
            }
            _ => None,
        };
        operations.iter().position(|op| {
            let KvInput::Append { key, value: own } = &op.input else { return false };
            let own = own.as_str();
            key == read_key
                && !own.is_empty()
                && value.matches(own).nth(1).is_some()
                && operations.iter().filter_map(text).filter(|text| text.as_str().contains(own)).count() == 1
        })
    })
}

#[cfg(test)]
mod tests {
    use linearizability::{Options, Verdict, check};

    use super::*;

    /// Regression test: the checker names only the read, so the append was not found.
    #[test]
    fn an_append_that_was_executed_twice_is_found() {
        let of = |writes: [KvInput; 2], read: &str| {
            let [first, second] = writes.map(|write| (write, ""));
            let calls = [first, second, (KvInput::get("k"), read)].into_iter().zip(0..);
            let operations = calls
                .map(|((input, output), at)| Operation::new(at, 10 * at, input, 10 * at + 1, output.into()));
            let history = History::new(operations.collect()).unwrap();
            let verdict = check(&KvStore, &history, &Options::default());
            let Verdict::Violation(violation) = verdict else { panic!("{verdict:?}") };
            executed_twice(&history, &violation.core)
        };
        let append = |key: &str, text: &str| KvInput::append(key, text);
        assert_eq!(of([append("k", "ab"), append("k", "cd")], "abcdcd"), Some(1));
        assert_eq!(of([append("k", "ab"), append("other", "ab")], "abab"), Some(0));
        // Two appends have written this text, so a third copy cannot be assigned to one of them.
        assert_eq!(of([append("k", "ab"), append("k", "ab")], "ababab"), None);
        assert_eq!(of([append("k", "ab"), append("k", "cd")], "ab"), None, "stale");
    }
}
