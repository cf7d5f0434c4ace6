//! [`TestClerk`]: the operations and checks with which tests use a store with versions.

use std::ops::Deref;
use std::sync::Arc;

use labrpc::Client;
use test_runner::{Node, Rule, Run, TestName, observe, rules};

use super::attempts::Attempts;
use super::newest::Newest;
use super::{PutError, Store, VersionedInput, VersionedOutput, VersionedStore};
use crate::clerks::{Clerk, Clerks};
use crate::hosts::Host;
use crate::message_control::End;
use crate::testbed::Testbed;
use crate::{call_text, clerk_name};

/// The clerks of a run. Clones refer to the same ones.
#[derive(Clone)]
pub struct TestClerks {
    clerks: Arc<Clerks<VersionedStore>>,
    attempts: Arc<Attempts>,
    newest: Arc<Newest>,
}

impl Deref for TestClerks {
    type Target = Arc<Clerks<VersionedStore>>;

    fn deref(&self) -> &Self::Target {
        &self.clerks
    }
}

impl TestClerks {
    /// Supervises clerks from now on, as [`Clerks::new`] does, and watches the requests of their puts.
    pub fn new<N: Node>(testbed: &Testbed<N>, name: TestName) -> TestClerks {
        let attempts = Arc::new(Attempts::default());
        testbed.network().observe(attempts.clone());
        TestClerks { clerks: Clerks::new(testbed, name), attempts, newest: Arc::default() }
    }

    /// Adds the clerk that runs on this machine. `make` receives a client for each server, in a random order. It
    /// runs in the clerk's first operation.
    pub fn clerk(&self, host: Host, make: impl FnOnce(Vec<Client>) -> Store + Send + 'static) -> TestClerk {
        let clerk = self.clerks.clerk(host);
        TestClerk { store: clerk.defer(make), clerk, all: self.clone() }
    }
}

/// The student's clerk, with every operation recorded and supervised. When it is dropped, its connections close.
pub struct TestClerk {
    clerk: Clerk<VersionedStore>,
    store: crate::Deferred<Store>,
    all: TestClerks,
}

impl TestClerk {
    /// The clerk's number, from 0.
    pub fn number(&self) -> usize {
        self.clerk.number()
    }

    /// The clerk as a sender or receiver, for a [`MessageControl`](crate::MessageControl).
    pub fn end(&self) -> End {
        End::Clerk(self.number())
    }

    pub(super) fn run(&self) -> &Run {
        &self.all.run
    }

    #[track_caller]
    fn execute(&mut self, input: &VersionedInput) -> VersionedOutput {
        let known = self.all.newest.of(input.key());
        let output = self.clerk.execute(input, || match self.store.made()(input) {
            VersionedOutput::Get(Some((value, version))) => {
                observe(|| VersionedOutput::Get(Some((value.as_str().into(), version))))
            }
            other => other,
        });
        if let Some(violation) = self.all.newest.enter(known, input, &output, self.run().elapsed()) {
            let text = format!("{} returned {output}, {violation}", self.describe(input));
            self.run().fail_under(&rules::LINEARIZABLE, text);
        }
        output
    }

    /// Returns the value and the version of a key.
    #[track_caller]
    pub fn get(&mut self, key: &str) -> Option<(String, u64)> {
        let input = observe(|| VersionedInput::Get { key: key.into() });
        let VersionedOutput::Get(read) = self.execute(&input) else {
            unreachable!("a store answers a get with a value")
        };
        read.map(|(value, version)| (value.as_str().to_owned(), version))
    }

    /// The version of a key, or 0 if it is missing.
    #[track_caller]
    pub fn version(&mut self, key: &str) -> u64 {
        self.get(key).map_or(0, |(_, version)| version)
    }

    /// Writes a key if it has this version, and leaves it to the history to check the result.
    #[track_caller]
    pub fn put(&mut self, key: &str, value: &str, version: u64) -> Result<(), PutError> {
        let VersionedOutput::Put(result) = self.execute(&put(key, value, version)) else {
            unreachable!("a store answers a put with a result")
        };
        result
    }

    /// Puts a value at a version that no other clerk competes for. Fails unless the result is `Ok` or `Maybe`.
    #[track_caller]
    pub fn write(&mut self, key: &str, value: &str, version: u64) {
        let result = self.put(key, value, version);
        if !matches!(result, Ok(()) | Err(PutError::Maybe)) {
            let why = "the key had this version, and no other clerk wrote it";
            let (put, shown) = (self.describe(&put(key, value, version)), VersionedOutput::Put(result));
            self.run().fail_under(
                rule_against(result),
                format!("{put} returned {shown}, expected Ok or Maybe: {why}"),
            );
        }
    }

    /// Writes a key that no other clerk writes now, whatever its version. Returns the new version.
    #[track_caller]
    pub fn set(&mut self, key: &str, value: &str) -> u64 {
        let version = self.version(key);
        self.write(key, value, version);
        version + 1
    }

    /// Fails unless a put has the `expected` result. `why` gives the reason for that result.
    ///
    /// Pass the true result, such as `Ok` for a put whose reply is lost. `Maybe` then passes too, if the requests that
    /// the clerk has sent leave it in doubt. An `expected` of `Maybe` fails a clerk that has learnt the true result.
    #[track_caller]
    pub fn check_put(
        &mut self,
        key: &str,
        value: &str,
        version: u64,
        expected: Result<(), PutError>,
        why: &str,
    ) {
        self.all.attempts.begin(self.number());
        let result = self.put(key, value, version);
        let why_certain = self.all.attempts.end(self.number(), expected);
        if result == expected {
            return;
        }
        let (rule, why) = match (result, why_certain) {
            (Err(PutError::Maybe), None) => return,
            (Err(PutError::Maybe), Some(why_certain)) => (Some(&rules::UNCERTAIN_PUT), why_certain),
            // The result may be true, and only the history can tell.
            _ if expected == Err(PutError::Maybe) => (None, why),
            _ if expected == Err(PutError::TooLarge) => (None, why),
            _ => (rule_against(result), why),
        };
        let or_maybe =
            if why_certain.is_none() && expected != Err(PutError::Maybe) { " or Maybe" } else { "" };
        let [result, expected] = [result, expected].map(VersionedOutput::Put);
        let put = self.describe(&put(key, value, version));
        self.run().fail_under(rule, format!("{put} returned {result}, expected {expected}{or_maybe}: {why}"));
    }

    /// Fails unless `key` has this value and this version.
    #[track_caller]
    pub fn check(&mut self, key: &str, value: &str, version: u64) {
        self.check_get(key, Some((value, version)), "that is the result of the test's puts");
    }

    /// Fails if `key` exists.
    #[track_caller]
    pub fn check_missing(&mut self, key: &str) {
        self.check_get(key, None, "no put has created this key");
    }

    /// Fails unless a get has the `expected` result. `why` gives the reason for that result.
    #[track_caller]
    pub fn check_get(&mut self, key: &str, expected: Option<(&str, u64)>, why: &str) {
        let read = self.get(key);
        let read = read.as_ref().map(|(value, version)| (value.as_str(), *version));
        if read != expected {
            let [read, expected] = [read, expected]
                .map(|entry| VersionedOutput::Get(entry.map(|(value, version)| (value.into(), version))));
            let get = self.describe(&VersionedInput::Get { key: key.into() });
            self.run().fail_under(
                &rules::LINEARIZABLE,
                format!("{get} returned {read}, expected {expected}: {why}"),
            );
        }
    }

    fn describe(&self, input: &VersionedInput) -> String {
        format!("{}'s {}", clerk_name(self.number()), call_text::<VersionedStore>(input))
    }
}

/// The rule that a put breaks with this unexpected result. `TooLarge` has no effect, and so fits any history.
pub(super) fn rule_against(result: Result<(), PutError>) -> Option<&'static Rule> {
    (result != Err(PutError::TooLarge)).then_some(&rules::LINEARIZABLE)
}

/// The history keeps inputs and answers. An observer makes them, so that they do not count as the run's heap.
fn put(key: &str, value: &str, version: u64) -> VersionedInput {
    observe(|| VersionedInput::Put { key: key.into(), value: value.into(), version })
}
