//! [`Admission`]: decides when an operation may start, so that neither the store nor the memory of a server
//! overflows.

use std::thread;
use std::time::{Duration, Instant};

use labrpc::Client;
use parking_lot::{Condvar, Mutex};

use super::capacity::{CapacityClient, LEASE_BYTES, Room};
use crate::job::{Job, StoreError};

/// How long the leader's answer that there is room stays valid.
const LEASE_TIME: Duration = Duration::from_millis(100);
/// How long we wait for a server's answer before we ask the next one.
const ROOM_TIMEOUT: Duration = Duration::from_millis(500);
/// The pause before a job checks again whether it can go on.
pub(super) const PAUSE: Duration = Duration::from_millis(10);

/// Bytes that the operations in progress share.
struct Budget {
    free: Mutex<usize>,
    returned: Condvar,
}

/// A part of a budget, until it is dropped.
pub(super) struct Permit<'a> {
    budget: &'a Budget,
    bytes: usize,
}

impl Budget {
    fn new(bytes: usize) -> Budget {
        Budget { free: bytes.into(), returned: Condvar::new() }
    }

    /// Blocks until `bytes` are free, and returns how many others are free then.
    fn take(&self, job: &Job, bytes: usize) -> Result<(Permit<'_>, usize), StoreError> {
        let mut free = self.free.lock();
        while *free < bytes {
            job.waits(StoreError::Late)?;
            self.returned.wait_for(&mut free, 10 * PAUSE);
        }
        *free -= bytes;
        Ok((Permit { budget: self, bytes }, *free))
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        *self.budget.free.lock() += self.bytes;
        self.budget.returned.notify_all();
    }
}

pub(super) struct Admission {
    /// Operations wait in line for these locks, so that small ones cannot keep a large one waiting.
    lease: Mutex<Option<Lease>>,
    readers: Mutex<()>,
    writes: Budget,
    reads: Budget,
    read_bytes: usize,
}

/// The leader's permission to write.
struct Lease {
    /// The server that led last comes first.
    servers: Vec<CapacityClient>,
    bytes: usize,
    until: Instant,
}

impl Admission {
    /// The values of all reads in progress stay below `read_bytes`. With `servers`, a write needs their leader's
    /// permission.
    pub(super) fn new(servers: Option<Vec<Client>>, read_bytes: usize) -> Admission {
        let servers = servers.map(|servers| servers.into_iter().map(CapacityClient::new).collect());
        let lease = servers.map(|servers| Lease { servers, bytes: 0, until: Instant::now() }).into();
        let (writes, reads) = (Budget::new(LEASE_BYTES), Budget::new(read_bytes));
        Admission { lease, readers: Mutex::new(()), writes, reads, read_bytes }
    }

    /// Blocks until an operation may start that needs memory for `bytes`, but no room in the store.
    pub(super) fn read(&self, job: &Job, bytes: usize) -> Result<Permit<'_>, StoreError> {
        let _first_in_line = self.readers.lock();
        Ok(self.reads.take(job, bytes.min(self.read_bytes / 2))?.0)
    }

    /// Blocks until a write that adds up to `bytes` may start.
    pub(super) fn write(&self, job: &Job, bytes: usize) -> Result<Permit<'_>, StoreError> {
        let mut lease = self.lease.lock();
        let (permit, free) = self.writes.take(job, bytes)?;
        let Some(lease) = &mut *lease else { return Ok(permit) };
        if lease.bytes < bytes || lease.until < Instant::now() {
            lease.bytes = 0;
            lease.renew(job)?;
            // The leader's answer may not include the writes in progress, so they count against the lease.
            (lease.bytes, lease.until) = (free + bytes, Instant::now() + LEASE_TIME);
        }
        lease.bytes -= bytes;
        Ok(permit)
    }
}

impl Lease {
    fn renew(&mut self, job: &Job) -> Result<(), StoreError> {
        job.waits(StoreError::Late)?;
        loop {
            match self.servers[0].room(&()).timeout(ROOM_TIMEOUT).wait() {
                Ok(Room::Free) => return Ok(()),
                Ok(Room::Full) => return Err(StoreError::Full),
                Ok(Room::Measuring) => job.waits(StoreError::Full)?,
                Ok(Room::NotLeader) | Err(_) => {
                    self.servers.rotate_left(1);
                    job.waits(StoreError::Late)?;
                }
            }
            thread::sleep(PAUSE);
        }
    }
}
