//! Decoding: `bincode` reads from an [`Input`], and [`Metered`] charges it for each value.

use serde_core::de::DeserializeOwned;

use crate::format::format;
use crate::input::Input;
use crate::metered::Metered;
use crate::{DecodeError, Limits};

impl Limits {
    /// [`decode`](crate::decode()) within these limits.
    #[inline]
    pub fn decode<T: DeserializeOwned>(&self, bytes: &[u8]) -> Result<T, DecodeError> {
        let (value, end) = decode_at(self, bytes, 0)?;
        match bytes.len() - end {
            0 => Ok(value),
            left => Err(DecodeError::TrailingBytes { offset: end, left }),
        }
    }
}

/// Decodes one value that starts at `offset`. Returns the value and the offset of its end.
pub(crate) fn decode_at<T: DeserializeOwned>(
    limits: &Limits,
    bytes: &[u8],
    offset: usize,
) -> Result<(T, usize), DecodeError> {
    let input = Input::new(limits, bytes, offset);
    let mut deserializer = bincode::Deserializer::with_bincode_read(&input, format());
    match T::deserialize(Metered::new(&mut deserializer, &input)) {
        Ok(value) => Ok((value, input.offset())),
        Err(error) => Err(input.explain(error)),
    }
}
