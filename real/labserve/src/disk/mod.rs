//! [`Disk`]: the file behind a server's [`Persister`].
//!
//! The student's code writes as in the labs and continues at once. A message or an answer leaves the process
//! only when the file has all writes that it depends on ([`Disk::wait`]). So no other process can see that
//! the code did not wait ("Rethink the Sync", Nightingale et al., 2006). The first thread that must wait
//! writes all new data to the file and syncs it, so commands that arrive together share one sync.
//!
//! The file is a journal with one *frame* per sync. When most of it is outdated, a new one replaces it.

pub(crate) mod files;
pub mod format;
pub(crate) mod identity;
pub(crate) mod renewal;
mod writer;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use labnode::{Change, Persister, Storage};
use parking_lot::{Condvar, Mutex, MutexGuard};

use files::{Directory, JOURNAL, JournalFile};
use format::{Contents, FormatError, Kind, add};
use identity::{Foreign, Identity, Label, NOT_MET, Owner, check_lab};
use writer::Writer;

/// The journal is replaced only if it has more outdated bytes than this.
const MIN_OUTDATED_BYTES: usize = if cfg!(test) { 4000 } else { 4 << 20 };
/// The frames are marked as synced after this time without a write, and at this interval while writes go on.
const MARK_WHEN_IDLE: Duration = Duration::from_millis(100);
const MARK_INTERVAL: Duration = Duration::from_secs(1);
/// A mark takes a sync too. A slow disk gets one only after the time of this many syncs.
const SLOW_SYNCS_PER_MARK: u32 = 10;
/// A disk is slow if a sync takes longer. A vote needs two syncs, and election timeouts begin at about twice this.
const SLOW_SYNC: Duration = Duration::from_millis(150);

/// Advice for the operator of a server without a usable journal.
pub(crate) const SAFE_REPAIR: &str = "Do not start it with an empty directory or an older copy, because a \
    server must not forget its votes and entries. Replace it: with the key n on the screen, or with --replace. \
    \"Replace a server\" in real/labserve/README.md explains that, and the way for a solution without lab 2E.";

/// Why a server cannot use its directory.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DiskError {
    #[error("another process uses it")]
    InUse,
    #[error("its journal {}", FormatError::Newer)]
    Newer,
    #[error("its journal {0}. {SAFE_REPAIR}")]
    Damaged(FormatError),
    #[error("its journal {0}")]
    Foreign(#[from] Foreign),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The disk of one process. Clones are handles to the same disk.
#[derive(Clone)]
pub(crate) struct Disk {
    shared: Arc<Shared>,
}

struct Shared {
    journal: Mutex<Journal>,
    has_work: Condvar,
    has_synced: Condvar,
    /// Ends the process after a failed write.
    fail: Box<dyn Fn(io::Error) + Send + Sync>,
}

struct Journal {
    /// `None` while a thread writes to the file, and after a write has failed.
    writer: Option<Writer>,
    /// The disk's own thread has been asked to write.
    is_asked: bool,
    identity: Identity,
    /// The changes for the next frame.
    next: Vec<u8>,
    /// `next` contains all data and starts a new file.
    is_whole: bool,
    /// The length of all changes in the file and in `next`.
    bytes: usize,
    /// The number of writes, and the number of those that are safe on the disk.
    written: u64,
    synced: u64,
    /// The number of writes that had a snapshot.
    snapshots: u64,
    /// The number of writes that include the latest identity.
    identified: u64,
    /// The start of the sync in progress, and the duration of the last one.
    sync_start: Option<Instant>,
    last_sync: Duration,
    /// A fault of the torture: each sync takes this much longer.
    delay: Duration,
}

impl Journal {
    fn add(&mut self, kind: Kind, bytes: &[u8]) {
        let before = self.next.len();
        add(&mut self.next, kind, bytes);
        self.bytes += self.next.len() - before;
    }

    fn start_over(&mut self, state: &[u8], snapshot: &[u8]) {
        (self.is_whole, self.bytes) = (true, 0);
        self.next.clear();
        self.add(Kind::Identity, &self.identity.to_bytes());
        self.add(Kind::State, state);
        self.add(Kind::Snapshot, snapshot);
    }
}

impl Disk {
    /// Opens an existing directory for this process alone. If a write to the disk fails later, calls `fail`,
    /// which ends the process.
    pub(crate) fn open(
        directory: &Path,
        owner: Owner,
        fail: impl Fn(io::Error) + Send + Sync + 'static,
    ) -> Result<(Disk, Persister), DiskError> {
        let file = Directory::open(directory)?.ok_or(DiskError::InUse)?;
        let contents = match file.read()?.map(|journal| Contents::read(&journal)) {
            None => Contents::default(),
            Some(Ok(contents)) => check_lab(contents.identity.as_ref(), owner.lab).map(|()| contents)?,
            Some(Err(FormatError::Newer)) => return Err(DiskError::Newer),
            Some(Err(damage)) => return Err(DiskError::Damaged(damage)),
        };
        let Contents { identity, state, snapshot, unfinished_bytes } = contents;
        let disk = Disk::new(file, owner.claim(identity)?, [&state, &snapshot], fail)?;
        renewal::clear_mark(directory)?;
        if unfinished_bytes > 0 {
            let path = directory.join(JOURNAL);
            labchannel::complain!(
                "note: {unfinished_bytes} bytes of an unfinished write were cut off {}",
                path.display()
            );
        }
        let writing = disk.clone();
        thread::Builder::new().name("disk".into()).spawn(move || writing.sync_in_background())?;
        Ok((disk.clone(), Persister::stored(state, snapshot, disk)))
    }

    /// Starts a new file. The old file may be only in the system's cache: the last process may have ended
    /// before its sync, or its sync may have failed, and then another sync of that file would write nothing.
    fn new(
        file: impl JournalFile,
        identity: Identity,
        [state, snapshot]: [&[u8]; 2],
        fail: impl Fn(io::Error) + Send + Sync + 'static,
    ) -> io::Result<Disk> {
        let mut journal = Journal {
            writer: None,
            is_asked: false,
            identity,
            next: Vec::new(),
            is_whole: true,
            bytes: 0,
            written: 0,
            synced: 0,
            snapshots: 0,
            identified: 0,
            sync_start: None,
            last_sync: Duration::ZERO,
            delay: Duration::ZERO,
        };
        journal.start_over(state, snapshot);
        journal.writer = Some(Writer::new(Box::new(file), &std::mem::take(&mut journal.next))?);
        journal.is_whole = false;
        let (has_work, has_synced, fail) = (Condvar::new(), Condvar::new(), Box::new(fail));
        Ok(Disk { shared: Arc::new(Shared { journal: journal.into(), has_work, has_synced, fail }) })
    }

    /// The number of writes since the start.
    pub(crate) fn written(&self) -> u64 {
        self.shared.journal.lock().written
    }

    /// The number of snapshots since the start.
    pub(crate) fn snapshots(&self) -> u64 {
        self.shared.journal.lock().snapshots
    }

    /// Blocks until the first `written` writes are in the file.
    pub(crate) fn wait(&self, written: u64) {
        let mut journal = self.shared.journal.lock();
        while journal.synced < written {
            if journal.writer.is_some() {
                self.flush(&mut journal);
            } else {
                self.shared.has_synced.wait(&mut journal);
            }
        }
    }

    /// Like [`wait`](Self::wait), but returns false after `limit`. The disk's own thread does the writing.
    pub(crate) fn wait_for(&self, written: u64, limit: Duration) -> bool {
        let mut journal = self.shared.journal.lock();
        if journal.synced < written {
            self.ask(&mut journal);
            self.shared.has_synced.wait_while_for(&mut journal, |journal| journal.synced < written, limit);
        }
        journal.synced >= written
    }

    /// The duration of the last sync or of the one in progress, if the disk is slow.
    pub(crate) fn slow_sync(&self) -> Option<Duration> {
        let journal = self.shared.journal.lock();
        let current = journal.sync_start.map(|start| start.elapsed());
        current.max(Some(journal.last_sync)).filter(|time| *time > SLOW_SYNC)
    }

    pub(crate) fn delay_syncs(&self, delay: Duration) {
        self.shared.journal.lock().delay = delay;
    }

    /// Whether the first `written` writes are in the file.
    pub(crate) fn has_synced(&self, written: u64) -> bool {
        self.shared.journal.lock().synced >= written
    }

    /// Writes all new data, unless another thread is writing.
    pub(crate) fn try_sync(&self) {
        self.flush(&mut self.shared.journal.lock());
    }

    /// Has the disk's own thread write all new data. Does not block.
    pub(crate) fn start_sync(&self) {
        let mut journal = self.shared.journal.lock();
        if !journal.next.is_empty() {
            self.ask(&mut journal);
        }
    }

    fn ask(&self, journal: &mut Journal) {
        journal.is_asked = true;
        self.shared.has_work.notify_one();
    }

    /// The latest journal of each server, as far as this server knows them.
    pub(crate) fn journals(&self) -> Vec<Label> {
        self.shared.journal.lock().identity.journals.clone()
    }

    /// Whether this server knows of a later generation of `server` than `label`.
    pub(crate) fn knows_successor(&self, server: usize, label: Label) -> bool {
        self.shared.journal.lock().identity.journals[server].generation > label.generation
    }

    /// Records the journals that this server did not know, and blocks until they are in the file.
    pub(crate) fn record_journals(&self, labels: &[Label]) {
        let mut journal = self.shared.journal.lock();
        let before = journal.identity.clone();
        for (ours, theirs) in journal.identity.journals.iter_mut().zip(labels) {
            if theirs.generation > ours.generation || ours.number == NOT_MET {
                *ours = *theirs;
            }
        }
        if journal.identity != before {
            let identity = journal.identity.to_bytes();
            journal.add(Kind::Identity, &identity);
            journal.written += 1;
            journal.identified = journal.written;
        }
        let written = journal.identified;
        drop(journal);
        self.wait(written);
    }

    /// The loop of the disk's background thread: syncs on request, reserves file space, and marks frames as synced.
    fn sync_in_background(&self) {
        let (mut journal, mut marked) = (self.shared.journal.lock(), Instant::now());
        loop {
            let before = journal.written;
            self.shared.has_work.wait_while_for(&mut journal, |journal| !journal.is_asked, MARK_WHEN_IDLE);
            self.shared.has_synced.wait_while(&mut journal, |journal| journal.writer.is_none());
            let is_idle = !std::mem::take(&mut journal.is_asked) && journal.written == before;
            self.flush(&mut journal);
            if journal.writer.as_ref().is_some_and(Writer::needs_space) {
                self.write(&mut journal, Writer::reserve);
            }
            let is_due = if journal.last_sync > SLOW_SYNC {
                marked.elapsed() > SLOW_SYNCS_PER_MARK * journal.last_sync
            } else {
                is_idle || marked.elapsed() > MARK_INTERVAL
            };
            if !journal.writer.as_ref().is_some_and(Writer::needs_mark) {
                marked = Instant::now();
            } else if is_due {
                self.write(&mut journal, Writer::mark);
                marked = Instant::now();
            }
        }
    }

    /// Writes all new data to the file, unless another thread is writing.
    fn flush(&self, journal: &mut MutexGuard<'_, Journal>) {
        if journal.next.is_empty() || journal.writer.is_none() {
            return;
        }
        let (changes, written) = (std::mem::take(&mut journal.next), journal.written);
        let write = if std::mem::take(&mut journal.is_whole) { Writer::replace } else { Writer::append };
        if self.write(journal, move |writer| write(writer, &changes)) {
            journal.synced = written;
        }
        if journal.writer.as_ref().is_some_and(Writer::needs_space) {
            self.ask(journal);
        }
    }

    /// Uses the file without the lock. Returns whether that has succeeded.
    fn write(
        &self,
        journal: &mut MutexGuard<'_, Journal>,
        write: impl FnOnce(&mut Writer) -> io::Result<()>,
    ) -> bool {
        let Some(mut writer) = journal.writer.take() else { return false };
        let (start, delay) = (*journal.sync_start.insert(Instant::now()), journal.delay);
        let is_written = MutexGuard::unlocked(journal, || {
            thread::sleep(delay);
            write(&mut writer).map_err(&self.shared.fail).is_ok()
        });
        (journal.sync_start, journal.last_sync) = (None, start.elapsed());
        journal.writer = is_written.then_some(writer);
        self.shared.has_synced.notify_all();
        is_written
    }
}

impl Storage for Disk {
    fn written(&mut self, change: Change<'_>, state: &[u8], snapshot: &[u8]) {
        let mut journal = self.shared.journal.lock();
        let outdated = journal.bytes.saturating_sub(state.len() + snapshot.len());
        match change {
            _ if outdated > MIN_OUTDATED_BYTES.max(journal.bytes / 2) => journal.start_over(state, snapshot),
            Change::Appended(record) => journal.add(Kind::Appended, record),
            Change::State => journal.add(Kind::State, state),
            Change::StateAndSnapshot => {
                journal.add(Kind::State, state);
                journal.add(Kind::Snapshot, snapshot);
            }
        }
        journal.written += 1;
        journal.snapshots += u64::from(change == Change::StateAndSnapshot);
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::format::SECTOR_BYTES;
    use super::*;
    use crate::layout::Lab;

    const OWNER: Owner = Owner { lab: Lab::Lab3, me: 1, servers: 3, cluster: 7, adopts: false };

    /// A file for a test that cuts the power during every operation. It passes the journals that could remain
    /// to `judge`.
    struct Fragile<F> {
        synced: Vec<u8>,
        random: StdRng,
        judge: F,
    }

    impl<F: FnMut(&[u8]) + Send + 'static> JournalFile for Fragile<F> {
        fn replace(&mut self, parts: &[&[u8]]) -> io::Result<()> {
            self.synced = parts.concat();
            (self.judge)(&self.synced);
            Ok(())
        }

        fn write(&mut self, at: usize, bytes: &[u8]) -> io::Result<()> {
            let (mut old, length) = (self.synced.clone(), self.synced.len());
            old.resize(length.max(at + bytes.len()), 0);
            self.synced.clone_from(&old);
            self.synced[at..at + bytes.len()].copy_from_slice(bytes);
            for _ in 0..16 {
                // Any of the sectors remain, and the file has any length between the old one and the new one.
                let sectors = old.chunks(SECTOR_BYTES).zip(self.synced.chunks(SECTOR_BYTES));
                let left: Vec<_> =
                    sectors.map(|(old, new)| if self.random.random() { old } else { new }).collect();
                (self.judge)(&left.concat()[..self.random.random_range(length..=old.len())]);
            }
            Ok(())
        }

        fn extend(&mut self, length: usize) -> io::Result<()> {
            self.synced.resize(length, 0);
            (self.judge)(&self.synced);
            Ok(())
        }
    }

    #[test]
    fn no_acknowledged_write_is_lost_in_a_power_cut() {
        // The contents of the disk after each write that is not older than the last acknowledged one.
        let history = Arc::new(Mutex::new(vec![(Vec::new(), Vec::new())]));
        let allowed = Arc::clone(&history);
        let judge = move |journal: &[u8]| {
            let found = Contents::read(journal).unwrap();
            assert_eq!(found.identity.as_ref().map(|identity| identity.me), Some(OWNER.me));
            assert!(allowed.lock().contains(&(found.state, found.snapshot)));
        };
        let file = Fragile { synced: Vec::new(), random: StdRng::seed_from_u64(8), judge };
        let disk =
            Disk::new(file, OWNER.claim(None).unwrap(), [&[], &[]], |error| panic!("{error}")).unwrap();
        let persister = Persister::stored(Vec::new(), Vec::new(), disk.clone());
        let mut random = StdRng::seed_from_u64(7);
        for _ in 0..2000 {
            let bytes = vec![random.random_range(0..4); random.random_range(0..900)];
            match random.random_range(0..8) {
                0 => persister.save(Vec::new(), Some(bytes)),
                1 | 2 => persister.save(bytes, None),
                _ => persister.append(&bytes),
            }
            history.lock().push((persister.state(), persister.snapshot()));
            if random.random_bool(0.5) {
                disk.wait(disk.written());
                *history.lock() = vec![(persister.state(), persister.snapshot())];
            }
            if random.random_bool(0.4) {
                let chore = if random.random() { Writer::mark } else { Writer::reserve };
                assert!(disk.write(&mut disk.shared.journal.lock(), chore));
            }
        }
    }

    /// Opens a copy of a journal.
    fn open(journal: &[u8], owner: Owner) -> Result<(Vec<u8>, u64), DiskError> {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join(JOURNAL), journal).unwrap();
        let (disk, persister) = Disk::open(directory.path(), owner, drop)?;
        Ok((persister.state(), disk.journals()[owner.me].number))
    }

    #[test]
    fn only_its_owner_opens_a_journal() {
        let directory = tempfile::tempdir().unwrap();
        let (disk, persister) = Disk::open(directory.path(), OWNER, drop).unwrap();
        persister.append(b"state");
        disk.record_journals(&[NOT_MET, 11, 22].map(|number| Label { generation: 0, number }));
        assert!(matches!(Disk::open(directory.path(), OWNER, drop), Err(DiskError::InUse)));

        let journal = fs::read(directory.path().join(JOURNAL)).unwrap();
        assert_eq!(open(&journal, OWNER).unwrap(), (b"state".to_vec(), disk.journals()[1].number));
        for (owner, why) in [
            (Owner { me: 2, ..OWNER }, Foreign::Server(1, 2)),
            (Owner { cluster: 8, ..OWNER }, Foreign::Cluster),
            (Owner { lab: Lab::Kv4, adopts: true, ..OWNER }, Foreign::Lab(Lab::Lab3, Lab::Kv4)),
            (Owner { me: 0, servers: 1, adopts: true, ..OWNER }, Foreign::Size(3, 1)),
        ] {
            assert!(matches!(open(&journal, owner), Err(DiskError::Foreign(found)) if found == why));
        }
        let adopted = open(&journal, Owner { me: 2, cluster: 8, adopts: true, ..OWNER }).unwrap();
        assert_eq!(adopted, (b"state".to_vec(), 22), "the copy has the number that the peers remember");
    }
}
