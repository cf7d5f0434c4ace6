//! [`DecodeStream`]: reads the records of an append-only file in order.

use std::iter::FusedIterator;
use std::marker::PhantomData;

use serde_core::de::DeserializeOwned;

use crate::{DecodeError, Limits, decode};

/// An iterator over concatenated encodings, created by [`decode_stream`](crate::decode_stream()).
///
/// It ends after an error, because the start of the next record is then unknown.
#[derive(Clone, Debug)]
pub struct DecodeStream<'a, T> {
    limits: Limits,
    bytes: &'a [u8],
    offset: usize,
    failed: bool,
    record: PhantomData<fn() -> T>,
}

impl Limits {
    /// [`decode_stream`](crate::decode_stream()) within these limits, which apply to each record.
    pub fn decode_stream<T: DeserializeOwned>(self, bytes: &[u8]) -> DecodeStream<'_, T> {
        DecodeStream { limits: self, bytes, offset: 0, failed: false, record: PhantomData }
    }
}

impl<T> DecodeStream<'_, T> {
    /// The end of the records returned so far, in bytes from the start. After an error, the bytes before this
    /// offset are complete records, and the record that starts here is not.
    pub fn offset(&self) -> usize {
        self.offset
    }
}

impl<T: DeserializeOwned> Iterator for DecodeStream<'_, T> {
    type Item = Result<T, DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed || self.offset == self.bytes.len() {
            return None;
        }
        let record = match decode::decode_at(&self.limits, self.bytes, self.offset) {
            Ok((_, end)) if end == self.offset => Err(DecodeError::EmptyRecord { offset: end }),
            Ok((record, end)) => {
                self.offset = end;
                Ok(record)
            }
            Err(error) => Err(error),
        };
        self.failed = record.is_err();
        Some(record)
    }
}

impl<T: DeserializeOwned> FusedIterator for DecodeStream<'_, T> {}
