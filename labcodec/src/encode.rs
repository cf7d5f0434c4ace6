//! Encoding: `bincode` writes into an [`Output`], which limits the number of bytes, and [`DepthLimited`]
//! limits the nesting.

use std::cell::Cell;
use std::io;

use bincode::ErrorKind;
use serde_core::Serialize;

use crate::depth_limited::DepthLimited;
use crate::format::{Format, format};
use crate::{EncodeError, Limits};

/// Space for the first attempt, in bytes. Most messages fit.
const FIRST_SPACE: usize = 128;

type Serializer<'a, 'out> = DepthLimited<'a, &'a mut bincode::Serializer<&'a mut Output<'out>, Format>>;

impl Limits {
    /// [`encode`](crate::encode()) within these limits.
    #[inline]
    pub fn encode<T: Serialize + ?Sized>(&self, value: &T) -> Result<Vec<u8>, EncodeError> {
        let mut out = Vec::new();
        self.encode_into(&mut out, value)?;
        Ok(out)
    }

    /// [`encode_into`](crate::encode_into()) within these limits.
    #[inline]
    pub fn encode_into<T: Serialize + ?Sized>(
        &self,
        out: &mut Vec<u8>,
        value: &T,
    ) -> Result<(), EncodeError> {
        write(self, out, &|serializer| value.serialize(serializer))
    }
}

/// Appends the encoding of a value to `out`. On an error, `out` is unchanged.
///
/// A value that does not fit into the free space is first only measured. So a long one takes a single
/// allocation of the right size, and one above the limit takes none.
///
/// Not generic, so that it is compiled once and not for each of the students' types.
fn write(
    limits: &Limits,
    out: &mut Vec<u8>,
    serialize: &dyn Fn(Serializer<'_, '_>) -> bincode::Result<()>,
) -> Result<(), EncodeError> {
    let (start, is_new) = (out.len(), out.capacity() == 0);
    if is_new {
        out.reserve(FIRST_SPACE);
    }
    let mut space = out.capacity() - start;
    loop {
        let (mut output, too_deep) = (Output { out, size: 0, space }, Cell::new(false));
        let mut serializer = bincode::Serializer::new(&mut output, format());
        let result = serialize(DepthLimited::new(&mut serializer, limits.max_depth, &too_deep));
        let size = output.size;
        if result.is_ok() && size <= space.min(limits.max_bytes) {
            return Ok(());
        }
        out.truncate(start);
        result.map_err(|error| match *error {
            _ if too_deep.get() => EncodeError::TooDeep { limit: limits.max_depth },
            ErrorKind::SequenceMustHaveLength => EncodeError::UnknownLength,
            other => EncodeError::Refused(other.to_string()),
        })?;
        if size > limits.max_bytes {
            return Err(EncodeError::TooLarge { limit: limits.max_bytes });
        }
        if is_new {
            // Growing would copy the first attempt.
            *out = Vec::new();
        }
        out.reserve(size);
        // A value behind a lock can grow after it was measured. This attempt is the last one in any case.
        space = limits.max_bytes;
    }
}

/// Counts all bytes, and stores the first `space` of them.
struct Output<'a> {
    out: &'a mut Vec<u8>,
    size: usize,
    space: usize,
}

impl io::Write for Output<'_> {
    #[inline]
    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.size = self.size.saturating_add(bytes.len());
        if self.size <= self.space {
            self.out.extend_from_slice(bytes);
        }
        Ok(())
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
