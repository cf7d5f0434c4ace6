//! Properties of drawn values. The seed is fixed; `make check ONLY=codec` sets another through `LABCODEC_SEED`.

use bincode::Options;
use labcodec::{DecodeError, EncodeError, Limits, decode, decode_stream, encode, encode_into};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::RngSeed;

use crate::shapes::{Everything, Tree, everything, tree};

fn config() -> ProptestConfig {
    let seed = std::env::var("LABCODEC_SEED").map_or(1, |seed| seed.parse().expect("LABCODEC_SEED"));
    ProptestConfig { rng_seed: RngSeed::Fixed(seed), failure_persistence: None, ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn every_value_comes_back(value in everything()) {
        prop_assert_eq!(decode::<Everything>(&encode(&value)?)?, value);
    }

    #[test]
    fn the_limits_do_not_change_the_bytes(value in everything()) {
        let bare = bincode::DefaultOptions::new().with_fixint_encoding().serialize(&value)?;
        prop_assert_eq!(encode(&value)?, bare);
    }

    /// Compares bits, because a NaN is not equal to itself.
    #[test]
    fn floats_come_back_bit_by_bit(double in any::<f64>(), single in any::<u32>()) {
        let floats = (double, f32::from_bits(single), -f64::NAN);
        let back: (f64, f32, f64) = decode(&encode(&floats)?)?;
        prop_assert_eq!((back.0.to_bits(), back.1.to_bits()), (double.to_bits(), single));
        prop_assert_eq!(back.2.to_bits(), floats.2.to_bits());
    }

    #[test]
    fn appended_records_come_back_in_order(records in vec(tree(), 0..8)) {
        let mut file = Vec::new();
        for record in &records {
            encode_into(&mut file, record)?;
        }
        prop_assert_eq!(decode_stream(&file).collect::<Result<Vec<Tree>, _>>()?, records);
    }

    #[test]
    fn a_cut_value_reports_the_missing_bytes(value in everything(), cut in any::<Index>()) {
        let bytes = encode(&value)?;
        let cut = cut.index(bytes.len());
        let result = decode::<Everything>(&bytes[..cut]);
        let Err(DecodeError::Truncated { offset, expected, left }) = result else {
            return Err(TestCaseError::fail(format!("{result:?}")));
        };
        prop_assert_eq!(offset + left, cut);
        prop_assert!(left < expected && offset + expected <= bytes.len());
    }

    /// Otherwise a server could save a state that it cannot read after a restart.
    #[test]
    fn encoding_and_decoding_count_the_same_levels(value in everything(), limit in 0..12_usize) {
        let (bytes, limits) = (encode(&value)?, Limits::new().max_depth(limit));
        match (limits.encode(&value), limits.decode::<Everything>(&bytes)) {
            (Ok(_), Ok(_)) | (Err(EncodeError::TooDeep { .. }), Err(DecodeError::TooDeep { .. })) => {}
            other => prop_assert!(false, "{:?}", other),
        }
    }
}
