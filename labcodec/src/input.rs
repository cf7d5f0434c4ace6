//! [`Input`]: the bytes of one value, and the memory and depth that are left for it. `bincode`'s errors have
//! no position, so it also turns them into [`DecodeError`]s.

use std::cell::Cell;
use std::io;

use bincode::{BincodeRead, ErrorKind};
use serde_core::de::{Error, Visitor};

use crate::{DecodeError, Limits};

/// The minimum charge for an element, in bytes of memory. With less, some types would take more than the
/// promised four times their charge: a list of `u8` (one node each), a set of `u128` (which doubles and moves
/// its contents as it grows), or a vector of boxed integers.
const LEAST_COST: usize = 16;

/// The charge for a value of type `T`, in bytes of memory.
pub(crate) const fn cost<T>() -> usize {
    if size_of::<T>() > LEAST_COST { size_of::<T>() } else { LEAST_COST }
}

/// Why decoding stopped, where `bincode`'s error does not say it.
#[derive(Clone, Copy)]
pub(crate) enum StopReason {
    Truncated { expected: usize },
    TooDeep,
    TooMuchMemory,
    UnknownVariant { offset: usize, name: &'static str },
    InvalidUtf8 { offset: usize },
}

pub(crate) struct Input<'de> {
    limits: Limits,
    /// The bytes still to decode, up to the maximum for one value.
    rest: Cell<&'de [u8]>,
    /// Where the value starts and where `rest` ends, as offsets in the caller's bytes.
    start: usize,
    end: usize,
    /// Whether `max_bytes` hides some of the caller's bytes.
    is_cut: bool,
    memory_left: Cell<usize>,
    levels_left: Cell<usize>,
    /// The last cause, and the offset at that time: a type may ignore an error and fail later for another
    /// reason.
    cause: Cell<Option<(StopReason, usize)>>,
}

impl<'de> Input<'de> {
    #[inline]
    pub(crate) fn new(limits: &Limits, bytes: &'de [u8], start: usize) -> Self {
        let end = start + (bytes.len() - start).min(limits.max_bytes);
        Input {
            limits: *limits,
            rest: Cell::new(&bytes[start..end]),
            start,
            end,
            is_cut: end < bytes.len(),
            memory_left: Cell::new(limits.max_memory),
            levels_left: Cell::new(limits.max_depth),
            cause: Cell::new(None),
        }
    }

    #[inline]
    pub(crate) fn bytes_left(&self) -> usize {
        self.rest.get().len()
    }

    #[inline]
    pub(crate) fn offset(&self) -> usize {
        self.end - self.bytes_left()
    }

    #[inline]
    pub(crate) fn charge<E: Error>(&self, memory: usize) -> Result<(), E> {
        let Some(left) = self.memory_left.get().checked_sub(memory) else {
            return Err(self.fail(StopReason::TooMuchMemory));
        };
        self.memory_left.set(left);
        Ok(())
    }

    /// Begins a value with parts, one level deeper, and charges `memory` for it.
    #[inline]
    pub(crate) fn enter<E: Error>(&self, memory: usize) -> Result<(), E> {
        let Some(left) = self.levels_left.get().checked_sub(1) else {
            return Err(self.fail(StopReason::TooDeep));
        };
        self.charge(memory)?;
        self.levels_left.set(left);
        Ok(())
    }

    #[inline]
    pub(crate) fn leave(&self) {
        self.levels_left.set(self.levels_left.get() + 1);
    }

    #[inline]
    fn advance(&self, count: usize) -> io::Result<&'de [u8]> {
        let Some((taken, rest)) = self.rest.get().split_at_checked(count) else {
            self.note(StopReason::Truncated { expected: count });
            return Err(io::ErrorKind::UnexpectedEof.into());
        };
        self.rest.set(rest);
        Ok(taken)
    }

    /// Takes the bytes of a text or byte string, and charges `memory` and a copy of them.
    #[inline]
    fn take_string(&self, len: usize, memory: usize) -> bincode::Result<&'de [u8]> {
        let bytes = self.advance(len)?;
        self.charge::<bincode::Error>(memory + len)?;
        Ok(bytes)
    }

    /// Records the cause of the error that is about to be returned.
    #[cold]
    pub(crate) fn note(&self, cause: StopReason) {
        self.cause.set(Some((cause, self.offset())));
    }

    #[cold]
    fn fail<E: Error>(&self, cause: StopReason) -> E {
        self.note(cause);
        E::custom("a limit of the decoder was exceeded")
    }

    /// Adds the position and the cause to the error that ended decoding.
    #[cold]
    #[expect(clippy::boxed_local, reason = "unboxing would be compiled for each of the students' types")]
    pub(crate) fn explain(&self, error: bincode::Error) -> DecodeError {
        let (offset, left) = (self.offset(), self.bytes_left());
        let cause = self.cause.get().filter(|(_, at)| *at == offset).map(|(cause, _)| cause);
        match (*error, cause) {
            (ErrorKind::Io(_) | ErrorKind::InvalidCharEncoding, Some(StopReason::Truncated { .. }))
                if self.is_cut =>
            {
                DecodeError::TooLarge { offset: self.start, limit: self.limits.max_bytes }
            }
            (ErrorKind::Io(_), Some(StopReason::Truncated { expected })) => {
                DecodeError::Truncated { offset, expected, left }
            }
            // `bincode` has already read the first byte of the char.
            (ErrorKind::InvalidCharEncoding, Some(StopReason::Truncated { expected })) => {
                DecodeError::Truncated { offset: offset - 1, expected: expected + 1, left: left + 1 }
            }
            (ErrorKind::InvalidCharEncoding, _) => DecodeError::InvalidChar { offset },
            (ErrorKind::InvalidBoolEncoding(found), _) => {
                DecodeError::InvalidBool { offset: offset - 1, found }
            }
            (ErrorKind::InvalidTagEncoding(found), _) => {
                DecodeError::InvalidOption { offset: offset - 1, found: found as u8 }
            }
            (ErrorKind::DeserializeAnyNotSupported, _) => DecodeError::NotSelfDescribing { offset },
            (_, Some(StopReason::InvalidUtf8 { offset })) => DecodeError::InvalidUtf8 { offset },
            (_, Some(StopReason::TooDeep)) => DecodeError::TooDeep { offset, limit: self.limits.max_depth },
            (_, Some(StopReason::TooMuchMemory)) => {
                DecodeError::TooMuchMemory { offset, limit: self.limits.max_memory }
            }
            (other, Some(StopReason::UnknownVariant { offset, name })) => {
                DecodeError::UnknownVariant { offset, name, reason: other.to_string() }
            }
            (other, _) => DecodeError::Refused { offset, reason: other.to_string() },
        }
    }
}

impl io::Read for &Input<'_> {
    #[inline]
    fn read_exact(&mut self, out: &mut [u8]) -> io::Result<()> {
        out.copy_from_slice(self.advance(out.len())?);
        Ok(())
    }

    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let count = out.len().min(self.bytes_left());
        self.read_exact(&mut out[..count]).map(|()| count)
    }
}

impl<'de> BincodeRead<'de> for &Input<'de> {
    #[inline]
    fn forward_read_str<V: Visitor<'de>>(&mut self, len: usize, visitor: V) -> bincode::Result<V::Value> {
        match std::str::from_utf8(self.take_string(len, cost::<V::Value>())?) {
            Ok(text) => visitor.visit_borrowed_str(text),
            Err(error) => {
                self.note(StopReason::InvalidUtf8 { offset: self.offset() - len + error.valid_up_to() });
                Err(ErrorKind::InvalidUtf8Encoding(error).into())
            }
        }
    }

    #[inline]
    fn forward_read_bytes<V: Visitor<'de>>(&mut self, len: usize, visitor: V) -> bincode::Result<V::Value> {
        visitor.visit_borrowed_bytes(self.take_string(len, cost::<V::Value>())?)
    }

    fn get_byte_buffer(&mut self, len: usize) -> bincode::Result<Vec<u8>> {
        self.take_string(len, cost::<Vec<u8>>()).map(<[u8]>::to_vec)
    }
}
