//! Damaged encodings: decoding gives the same value as `bincode`, or an error with an offset inside the
//! input.
//!
//! `make check ONLY=codec` tries other damage, and more of it.

use std::fmt::Debug;

use bincode::Options;
use labcodec::{DecodeError, Limits, decode_stream, encode};
use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{Everything, everything};

fn from_env(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |value| value.parse().expect(name))
}

fn damage(bytes: &mut Vec<u8>, rng: &mut StdRng) {
    let at = rng.random_range(0..bytes.len());
    match rng.random_range(0..5) {
        0 => rng.fill_bytes(&mut bytes[at..]),
        1 => bytes.truncate(at),
        2 => bytes.extend_from_within(..at),
        3 => bytes[at] ^= 1 << rng.random_range(0..8),
        _ => {
            let len = 1u64 << rng.random_range(0..64);
            bytes.splice(at..bytes.len().min(at + 8), len.to_le_bytes());
        }
    }
}

/// Returns the kind of error, or `None` if the bytes can be decoded.
fn check<T: Serialize + DeserializeOwned + Debug>(bytes: &[u8]) -> Option<String> {
    let expected = bincode::DefaultOptions::new().with_fixint_encoding().deserialize::<T>(bytes);
    let records = decode_stream::<T>(bytes).count();
    assert!(records <= bytes.len());
    match (Limits::new().decode::<T>(bytes), expected) {
        // Compared as bytes, because a NaN is not equal to itself.
        (Ok(value), Ok(expected)) => {
            assert_eq!(encode(&value), encode(&expected));
            None
        }
        (Err(error), expected) => {
            let limited = matches!(error, DecodeError::TooMuchMemory { .. } | DecodeError::TooDeep { .. });
            assert!(limited || expected.is_err(), "{error}, where bincode reads {expected:?}");
            let error = format!("{error:?}");
            Some(error.split(' ').next().unwrap().to_owned())
        }
        (Ok(value), Err(error)) => panic!("{value:?}, where bincode says {error}"),
    }
}

#[test]
fn damaged_values() {
    let valid = encode(&everything()).unwrap();
    let (seed, cases) = (from_env("LABCODEC_SEED", 1), from_env("LABCODEC_CASES", 20_000));
    let mut rng = StdRng::seed_from_u64(seed);
    let mut kinds = std::collections::BTreeMap::<_, u32>::new();
    for _ in 0..cases {
        let mut bytes = valid.clone();
        damage(&mut bytes, &mut rng);
        let outcome = std::panic::catch_unwind(|| check::<Everything>(&bytes));
        let kind = outcome.unwrap_or_else(|_| panic!("LABCODEC_SEED={seed}, with these bytes: {bytes:?}"));
        *kinds.entry(kind).or_default() += 1;
    }
    // The damage must cover all kinds of errors, or the test proves nothing.
    println!("{kinds:?}");
    for kind in [
        None,
        Some("TooMuchMemory"),
        Some("Truncated"),
        Some("TrailingBytes"),
        Some("InvalidBool"),
        Some("InvalidOption"),
        Some("InvalidChar"),
        Some("InvalidUtf8"),
        Some("UnknownVariant"),
    ] {
        assert!(kinds.get(&kind.map(str::to_owned)).is_some_and(|&times| times > 10), "{kind:?}: {kinds:?}");
    }
}
