//! Encodes a value as one word, for an environment variable or a line of a file: bincode, in hexadecimal digits.

use std::fmt::Write as _;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub(super) fn encode(value: &impl Serialize) -> String {
    let mut text = String::new();
    for byte in bincode::serialize(value).expect("numbers and texts can be written to memory") {
        write!(text, "{byte:02x}").expect("a string takes any text");
    }
    text
}

/// Returns `None` if the text is damaged or cut short.
pub(super) fn decode<T: DeserializeOwned>(text: &str) -> Option<T> {
    let byte = |at: usize| u8::from_str_radix(text.get(at..at + 2)?, 16).ok();
    let bytes: Vec<u8> = (0..text.len()).step_by(2).map(byte).collect::<Option<_>>()?;
    bincode::deserialize(&bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    type Value = (Option<String>, Vec<u64>);

    #[test]
    fn a_value_arrives_as_it_was_sent_or_not_at_all() {
        let value: Value = (Some("two\nlines \0 任".to_owned()), vec![0, u64::MAX]);
        let text = encode(&value);
        assert_eq!(decode(&text), Some(value));
        for damaged in (0..text.len()).map(|cut| &text[..cut]).chain(["0x", "任任", "01ffffffffffffffff"]) {
            assert_eq!(decode::<Value>(damaged), None, "{damaged}");
        }
    }
}
