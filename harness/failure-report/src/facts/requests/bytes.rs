//! Finds texts and numbers in bytes that `labcodec` has encoded.

/// The size of an encoded length.
const LENGTH: usize = size_of::<u64>();

/// Where `wanted` begins in `bytes`, from the end.
pub(crate) fn rfind(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    let first = wanted.first()?;
    bytes.windows(wanted.len()).rposition(|window| window[0] == *first && window == wanted)
}

/// Whether the bytes have exactly this text, with its length before it.
pub(crate) fn has_text(bytes: &[u8], text: &str) -> bool {
    after_text(bytes, text).next().is_some()
}

/// The bytes that follow each occurrence of an encoded text.
pub(crate) fn after_text<'a>(bytes: &'a [u8], text: &'a str) -> impl Iterator<Item = &'a [u8]> {
    let length = (text.len() as u64).to_le_bytes();
    let starts = (0..bytes.len()).filter(move |&start| bytes[start] == length[0]);
    starts.filter_map(move |start| bytes[start..].strip_prefix(&length)?.strip_prefix(text.as_bytes()))
}

/// The values that a table in these bytes may have for a key: the texts after the key, or after the key and one number.
pub(crate) fn values_of<'a>(bytes: &'a [u8], key: &'a str) -> Vec<&'a str> {
    let value = |rest: &'a [u8]| text_at(rest).or_else(|| text_at(rest.get(LENGTH..)?));
    after_text(bytes, key).filter_map(value).collect()
}

/// The encoded text with which the bytes begin. A number that only looks like a length is followed by zeros.
fn text_at(bytes: &[u8]) -> Option<&str> {
    let (length, rest) = bytes.split_first_chunk()?;
    let text = std::str::from_utf8(rest.get(..usize::try_from(u64::from_le_bytes(*length)).ok()?)?).ok()?;
    (text.len() < 2 || !text[..].contains('\0')).then_some(text)
}

/// The first encoded text with this length, and the bytes after it.
pub(crate) fn next_text(bytes: &[u8], length: usize) -> Option<(&str, &[u8])> {
    (0..bytes.len()).find_map(|start| {
        // A serial number may equal the length, and the byte after it is then the next small number.
        let is_it = |text: &&str| text.len() == length && !text.starts_with(char::is_control);
        Some((text_at(&bytes[start..]).filter(is_it)?, &bytes[start + LENGTH + length..]))
    })
}

/// Whether the bytes have this number, in any signed or unsigned type. `None` if it could occur by chance.
pub(crate) fn has_number(bytes: &[u8], number: u64) -> Option<bool> {
    const BYTES_MIN: usize = 3;
    let significant = LENGTH - number.leading_zeros().max(number.leading_ones()) as usize / 8;
    (significant >= BYTES_MIN).then(|| rfind(bytes, &number.to_le_bytes()[..significant]).is_some())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn a_text_is_found_only_as_a_whole() {
        let command = labcodec::encode(&(7_u64, "key", Some("value"))).unwrap();
        assert_eq!(
            ["key", "value", "ke", "val", "keys"].map(|text| has_text(&command, text)),
            [true, true, false, false, false]
        );
    }

    #[test]
    fn a_value_is_found_before_or_after_its_version() {
        let plain = labcodec::encode(&BTreeMap::from([("j", "one"), ("k", "two")])).unwrap();
        let before = labcodec::encode(&BTreeMap::from([("k", ("two", 3_u64))])).unwrap();
        let after = labcodec::encode(&BTreeMap::from([("k", (3_u64, "two"))])).unwrap();
        for table in [plain, before, after] {
            assert_eq!((values_of(&table, "k"), values_of(&table, "l")), (vec!["two"], vec![]));
        }
    }

    #[test]
    fn only_a_large_number_is_searched_for() {
        let table = labcodec::encode(&(3_000_000_000_u32, 5_u64)).unwrap();
        assert_eq!(
            [3_000_000_000, 3_000_000_001, 5].map(|id| has_number(&table, id)),
            [Some(true), Some(false), None]
        );
        let table = labcodec::encode(&(-123_456_789_i32, 5_u64)).unwrap();
        assert_eq!([-123_456_789_i64, -1].map(|id| has_number(&table, id as u64)), [Some(true), None]);
    }
}
