//! Waits briefly for the lock of a file.

use std::fs::{File, TryLockError};
use std::thread;
use std::time::{Duration, Instant};

/// Locks a file by `try_lock`. Tries for some seconds, because a process that a killed grader has just started can
/// hold the lock a moment longer.
pub(crate) fn lock_soon(
    file: &File,
    try_lock: fn(&File) -> Result<(), TryLockError>,
) -> Result<(), TryLockError> {
    let begun = Instant::now();
    loop {
        match try_lock(file) {
            Err(TryLockError::WouldBlock) if begun.elapsed() < Duration::from_secs(3) => {
                thread::sleep(Duration::from_millis(50));
            }
            locked => return locked,
        }
    }
}
