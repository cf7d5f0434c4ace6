//! [`Versioned`]: the writes of Redis on a store that has only a get and a put with a version.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::adapter::{Clerk, WriteError};
use crate::layout::MAX_VALUE_BYTES;

/// A clerk of the course of 2026.
pub trait VersionedClerk: Send {
    fn get(&mut self, key: &str) -> Option<(String, u64)>;
    /// Returns false if the put has certainly had no effect, because the key has another version.
    fn put(&mut self, key: &str, value: &str, version: u64) -> Result<bool, WriteError>;
}

/// Writes by a get and a put, and repeats both if another client has written in between.
pub struct Versioned<C>(pub C);

impl<C: VersionedClerk> Versioned<C> {
    fn update(&mut self, key: &str, new_value: impl Fn(String) -> String) -> Result<(), WriteError> {
        let lock = lock_of(key);
        let _turn = lock.lock();
        loop {
            let (old, version) = self.0.get(key).unwrap_or_default();
            let value = new_value(old);
            if value.len() > MAX_VALUE_BYTES {
                return Err(WriteError::TooLong);
            }
            // After `Maybe`, another attempt could execute the write twice.
            if self.0.put(key, &value, version)? {
                return Ok(());
            }
        }
    }
}

impl<C: VersionedClerk> Clerk for Versioned<C> {
    fn get(&mut self, key: &str) -> String {
        self.0.get(key).unwrap_or_default().0
    }

    fn put(&mut self, key: &str, value: &str) -> Result<(), WriteError> {
        self.update(key, |_| value.to_owned())
    }

    fn append(&mut self, key: &str, value: &str) -> Result<(), WriteError> {
        self.update(key, |old| old + value)
    }
}

/// The lock on which the writers of a key in this process take turns. Without it, 50 clients of one key would need 50
/// attempts for each write, and some would never succeed.
fn lock_of(key: &str) -> Arc<Mutex<()>> {
    static LOCKS: Mutex<BTreeMap<String, Weak<Mutex<()>>>> = Mutex::new(BTreeMap::new());
    let mut locks = LOCKS.lock();
    locks.get(key).and_then(Weak::upgrade).unwrap_or_else(|| {
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = Arc::default();
        locks.insert(key.to_owned(), Arc::downgrade(&lock));
        lock
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A store whose key grows by a rival's `r` before each get, and whose puts have the given results.
    struct Scripted {
        results: Vec<Result<bool, WriteError>>,
        puts: Vec<(String, u64)>,
    }

    impl VersionedClerk for Scripted {
        fn get(&mut self, _: &str) -> Option<(String, u64)> {
            Some(("r".repeat(self.puts.len()), self.puts.len() as u64))
        }

        fn put(&mut self, _: &str, value: &str, version: u64) -> Result<bool, WriteError> {
            self.puts.push((value.to_owned(), version));
            self.results.remove(0)
        }
    }

    #[test]
    fn a_lost_race_is_repeated_and_an_uncertain_put_is_not() {
        for (last, expected) in [(Ok(true), Ok(())), (Err(WriteError::Maybe), Err(WriteError::Maybe))] {
            let mut clerk = Versioned(Scripted { results: vec![Ok(false), last], puts: Vec::new() });
            assert_eq!(clerk.append("k", "a"), expected);
            assert_eq!(clerk.0.puts, [("a".to_owned(), 0), ("ra".to_owned(), 1)]);
        }
    }
}
