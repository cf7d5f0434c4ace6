//! For suites of a store whose puts name the version that they replace.

mod attempts;
mod clerk;
mod evidence;
mod load;
mod newest;
pub mod scenarios;

use std::borrow::Cow;

pub use clerk::{TestClerk, TestClerks};
pub use evidence::review;
use linearizability::History;
pub use linearizability::models::{PutError, VersionedInput, VersionedOutput, VersionedStore};
pub use load::{Tally, keep_writing};
use test_runner::events::Outcome;

use crate::history::{Cloned, Recordable, RequestSummary};

/// Executes operations with the student's clerk. [`versioned_store!`](crate::versioned_store) makes one.
pub type Store = Box<dyn FnMut(&VersionedInput) -> VersionedOutput + Send>;

/// Makes a [`Store`](crate::versioned::Store) of a student's clerk, which has the methods `get` and `put`. The
/// first argument is the crate that defines the clerk's `PutError`.
#[macro_export]
macro_rules! versioned_store {
    ($lab:ident, $clerk:expr) => {{
        use $crate::versioned::{PutError, Store, VersionedInput, VersionedOutput};
        #[allow(unused_mut)]
        let mut clerk = $clerk;
        let store: Store = Box::new(move |input: &VersionedInput| match input {
            VersionedInput::Get { key } => {
                VersionedOutput::Get(clerk.get(key).map(|(value, version)| (value.into(), version)))
            }
            VersionedInput::Put { key, value, version } => {
                VersionedOutput::Put(clerk.put(key, value, *version).map_err(|error| match error {
                    $lab::PutError::NoKey => PutError::NoKey,
                    $lab::PutError::Version => PutError::Version,
                    $lab::PutError::Maybe => PutError::Maybe,
                    $lab::PutError::TooLarge => PutError::TooLarge,
                }))
            }
        });
        store
    }};
}

impl Recordable for VersionedStore {
    type Answers = Cloned;

    fn request(input: &VersionedInput) -> RequestSummary<'_> {
        match input {
            VersionedInput::Get { key } => RequestSummary { name: "get", key, value: None },
            VersionedInput::Put { key, value, .. } => RequestSummary { name: "put", key, value: Some(value) },
        }
    }

    fn expected_version(input: &VersionedInput) -> Option<u64> {
        if let VersionedInput::Put { version, .. } = input { Some(*version) } else { None }
    }

    fn shown<'a>(input: &VersionedInput, answer: &'a VersionedOutput) -> Option<Cow<'a, str>> {
        Some(Cow::Owned(match input {
            VersionedInput::Get { .. } => answer.to_string(),
            VersionedInput::Put { version, .. } => format!("{answer} at version {version}"),
        }))
    }

    fn outcome(_: &VersionedInput, answer: &VersionedOutput) -> Option<Outcome> {
        Some(match answer {
            VersionedOutput::Get(None) => Outcome::Read(String::new()),
            VersionedOutput::Get(Some((value, _))) => Outcome::Read(value.as_str().to_owned()),
            VersionedOutput::Put(Ok(())) => Outcome::Done,
            VersionedOutput::Put(Err(PutError::Maybe)) => Outcome::Uncertain,
            VersionedOutput::Put(Err(PutError::Version)) => Outcome::Conflict,
            VersionedOutput::Put(Err(_)) => Outcome::Refused,
        })
    }

    fn needs_reply(_: &VersionedInput, answer: &VersionedOutput) -> bool {
        matches!(answer, VersionedOutput::Get(Some(_)) | VersionedOutput::Put(Ok(())))
    }

    fn evidence(history: &History<VersionedInput, VersionedOutput>) -> Option<Vec<u8>> {
        Some(evidence::encode(history))
    }
}
