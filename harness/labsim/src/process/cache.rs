//! The [file](super::Host::cache) in which the processes of one test binary share results, such as their known loops.
//!
//! A cache that cannot be read or written only costs time.

use std::fs::{self, File};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io::Write as _;

use serde_bytes::ByteBuf;

use super::host::Host;

/// A key, a value, and their checksum. A full disk may cut a record short, and the next one must not complete it.
type Record = (String, ByteBuf, u64);

/// The values that all processes have added under this key, oldest first.
pub fn values(key: &str) -> Vec<Vec<u8>> {
    let file = Host::get().cache.as_ref().and_then(|path| fs::read(path).ok());
    values_in(&file.unwrap_or_default(), key)
}

/// Adds a value under this key.
pub fn add(key: &str, value: &[u8]) {
    if let Some(path) = &Host::get().cache {
        let _ =
            File::options().append(true).open(path).and_then(|mut file| file.write_all(&record(key, value)));
    }
}

fn record(key: &str, value: &[u8]) -> Vec<u8> {
    let record = (key, serde_bytes::Bytes::new(value), checksum(key, value));
    bincode::serialize(&record).expect("bytes can be written to memory")
}

fn checksum(key: &str, value: &[u8]) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((key, value))
}

fn values_in(mut file: &[u8], wanted: &str) -> Vec<Vec<u8>> {
    let mut values = Vec::new();
    while let Ok((key, value, sum)) = bincode::deserialize::<Record>(file) {
        if sum != checksum(&key, &value) {
            break;
        }
        file = &file[record(&key, &value).len()..];
        values.extend((key == wanted).then(|| value.into_vec()));
    }
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_that_is_cut_short_gives_no_value() {
        let (whole, cut) = (record("a", b"first"), record("a", b"second"));
        assert_eq!(
            values_in(&[&whole[..], &record("b", b""), &cut].concat(), "a"),
            [&b"first"[..], b"second"]
        );
        for length in 1..cut.len() {
            assert_eq!(values_in(&[&whole, &cut[..length], &whole].concat(), "a"), [b"first"], "{length}");
        }
    }
}
