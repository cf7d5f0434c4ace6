//! The limits of a run that a grader must know, because its sandbox must allow more.

/// The number of threads that an isolated run may have at once.
pub const THREADS_MAX: u64 = 2048;
/// The bytes that an isolated run may write to files.
pub const WRITTEN_MAX: u64 = 64 << 20;
/// The memory of a run in the labs, at home and in a grade, unless `LAB_MEMORY` sets another limit.
pub const MEMORY_MIB: u64 = 512;
