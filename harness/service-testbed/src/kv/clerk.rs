//! [`TestClerk`]: the operations and checks with which tests use a store.

use linearizability::models::KvInput;
use test_cluster::wording::clerk_name;
use test_runner::{Rule, observe, rules};

use super::appends;
use crate::message_control::End;

/// A suite's side of a [`TestClerk`]: the student's clerk, with every operation recorded and supervised.
pub trait Store {
    /// The clerk's number.
    fn number(&self) -> usize;

    /// Executes an operation. Returns the value that a get has read, and an empty text for a write.
    #[track_caller]
    fn execute(&mut self, input: &KvInput) -> String;

    /// Fails the run because of a wrong read. A suite that knows the cause adds it to the message.
    #[track_caller]
    fn fail(&self, read: WrongRead<'_>) -> !;
}

/// A get that has returned a wrong value.
pub struct WrongRead<'a> {
    /// The key that was read.
    pub key: &'a str,
    /// The value that was read.
    pub value: &'a str,
    /// The test's expectation.
    pub expected: Expected<'a>,
    /// The rule that was broken.
    pub rule: &'static Rule,
    /// The message for the student.
    pub text: String,
}

/// A test's expectation of a value.
#[derive(Clone, Copy)]
pub enum Expected<'a> {
    /// Exactly this value.
    Value(&'a str),
    /// The first [texts](appends::text) of a worker, each once and in order.
    Appends {
        /// The worker's number.
        client: usize,
        /// Number of its texts.
        count: usize,
    },
}

/// A clerk for tests. It allocates inputs as an observer, outside the run's heap, because the history keeps them.
pub struct TestClerk<S>(S);

impl<S: Store> TestClerk<S> {
    /// Makes a clerk that executes its operations with `store`.
    pub fn new(store: S) -> TestClerk<S> {
        TestClerk(store)
    }

    /// The clerk's number, from 0.
    pub fn number(&self) -> usize {
        self.0.number()
    }

    /// The clerk as a sender or receiver, for a [`MessageControl`](crate::MessageControl).
    pub fn end(&self) -> End {
        End::Clerk(self.number())
    }

    /// Reads a key.
    #[track_caller]
    pub fn get(&mut self, key: &str) -> String {
        self.0.execute(&observe(|| KvInput::get(key)))
    }

    /// Replaces the value of a key.
    #[track_caller]
    pub fn put(&mut self, key: &str, value: &str) {
        self.0.execute(&observe(|| KvInput::put(key, value)));
    }

    /// Appends to the value of a key.
    #[track_caller]
    pub fn append(&mut self, key: &str, value: &str) {
        self.0.execute(&observe(|| KvInput::append(key, value)));
    }

    /// Fails unless `key` has this value.
    #[track_caller]
    pub fn check(&mut self, key: &str, expected: &str) {
        self.check_value(key, expected, None);
    }

    /// Like [`check`](TestClerk::check). `rule` says what the test is about, and is shown if the value is wrong.
    #[track_caller]
    pub fn check_by(&mut self, rule: &str, key: &str, expected: &str) {
        self.check_value(key, expected, Some(rule));
    }

    #[track_caller]
    fn check_value(&mut self, key: &str, expected: &str, advice: Option<&str>) {
        let value = self.get(key);
        if value != expected {
            let difference = appends::difference(expected, &value);
            let advice = advice.map_or_else(String::new, |advice| format!("\nthis test is about: {advice}"));
            let text = format!(
                "{} read the wrong value of {key:?}: {difference}{advice}",
                clerk_name(self.number())
            );
            let (expected, rule) = (Expected::Value(expected), &rules::LINEARIZABLE);
            self.0.fail(WrongRead { key, value: &value, expected, rule, text });
        }
    }

    /// Fails unless `key` holds the first `count` texts that worker `client` has appended, each once and in
    /// order.
    #[track_caller]
    pub fn check_appends(&mut self, key: &str, client: usize, count: usize) {
        let value = self.get(key);
        if let Some((rule, violation)) = appends::violation(&value, client, count) {
            let text = format!("key {key:?} has a wrong value: {violation}");
            self.0.fail(WrongRead {
                key,
                value: &value,
                expected: Expected::Appends { client, count },
                rule,
                text,
            });
        }
    }
}
