//! [`Limits`]: the maximum size, memory and depth of a value.

/// Limits for encoding and decoding.
///
/// # What the limits guarantee
///
/// **`max_bytes`**: the maximum length of an encoded value, for encoding and decoding. In a stream, it
/// applies to each record.
///
/// **`max_memory`**: while decoding one value, the memory allocated at any time is at most four times this
/// limit, plus 1 MiB that serde reserves for announced elements (2.3 MiB for a hash map). To guarantee this,
/// each value is charged as it is read:
///
/// - a struct, tuple, enum, option, container, string or byte string: its size in memory;
/// - text and byte strings: also their length;
/// - each element of a sequence, and each key and value of a map: also its size;
/// - at least 16 bytes for each charge, so that elements without any bytes are limited too.
///
/// The factor of four covers memory that the decoder cannot see: containers that double as they grow, spare
/// room in hash maps, nodes, boxed integers. The factor reaches 3.64 for a `HashSet<u128>`, and is close to
/// one for most values. A `Vec<u8>` that is not marked `serde_bytes` is charged 16 bytes per byte. Memory
/// that a hand-written `Deserialize` or a conversion allocates is not covered.
///
/// **`max_depth`**: the maximum nesting of values, for encoding and decoding. Each struct, tuple, sequence,
/// map, enum and option is a level. The default of 64 levels fits a thread with a stack of 64 KiB, or 256 KiB
/// without optimisation, unless the types themselves are large.
///
/// ```
/// use labcodec::{DecodeError, Limits};
///
/// const SMALL: Limits = Limits::new().max_bytes(16);
///
/// let bytes = SMALL.encode("raft")?;
/// assert_eq!(SMALL.decode::<String>(&bytes)?, "raft");
/// let bytes = labcodec::encode("more than eight letters")?;
/// assert_eq!(SMALL.decode::<String>(&bytes), Err(DecodeError::TooLarge { offset: 0, limit: 16 }));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    pub(crate) max_bytes: usize,
    pub(crate) max_memory: usize,
    pub(crate) max_depth: usize,
}

impl Limits {
    /// The default limits.
    pub const fn new() -> Self {
        Limits { max_bytes: 64 << 20, max_memory: 256 << 20, max_depth: 64 }
    }

    /// Sets the maximum length of an encoded value in bytes; 64 MiB by default.
    #[must_use]
    pub const fn max_bytes(self, max_bytes: usize) -> Self {
        Limits { max_bytes, ..self }
    }

    /// Sets the maximum memory charge of one decoded value in bytes, as described for [`Limits`]; 256 MiB by
    /// default.
    #[must_use]
    pub const fn max_memory(self, max_memory: usize) -> Self {
        Limits { max_memory, ..self }
    }

    /// Sets the maximum nesting of values, for encoding and decoding; 64 by default.
    #[must_use]
    pub const fn max_depth(self, max_depth: usize) -> Self {
        Limits { max_depth, ..self }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self::new()
    }
}
