//! The bytes of a journal, and how an unfinished write differs from damage.
//!
//! ```text
//! journal = "raft-labs journal 2\n"  synced:u64  crc:u32  frame...  zeros
//! frame   = MARK  length:u64  crc of changes:u32  crc of header:u32  change...  END
//! change  = kind:u8  length:u64  bytes
//! ```
//!
//! Numbers are little-endian. The reader relies on these rules of the writer:
//!
//! 1. The first frame has all data, and is synced before the file gets its name.
//! 2. A frame is written only after the one before it is synced.
//! 3. A frame is written only over synced zeros, and more zeros follow it.
//! 4. All frames up to the position `synced` are synced. This number lags behind by up to a second.
//!
//! A disk writes a sector whole or not at all. So only the last frame can be unfinished, and then a part of
//! it is still zero. Everything else is damage, and may have hit data that was acknowledged.
//!
//! Format 1 is still read. It has no `synced`, no checksum of a header, no `END` and no [`Identity`], and its
//! writer did not always keep rule 3.

use std::ops::Range;

use super::identity::Identity;

const FORMAT_1: &[u8] = b"raft-labs journal 1\n";
const FORMAT_2: &[u8] = b"raft-labs journal 2\n";
/// The position of the first frame.
pub const HEAD_BYTES: usize = FORMAT_2.len() + 8 + 4;
/// The first bytes of a frame. They never occur in text.
const MARK: [u8; 4] = [0xFF, 0xFE, 0xF5, 0xFF];
/// The last bytes of a frame, so that a complete frame never ends with zeros.
const END: [u8; 2] = [0xF7, 0xFF];
/// The minimum number of zeros after the last frame.
pub const TAIL_BYTES: usize = 32;
/// The smallest unit that a disk writes.
pub const SECTOR_BYTES: usize = 512;

/// Why a journal cannot be read.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    #[error("has another format than this release reads: a newer release may have written it")]
    Newer,
    #[error("is damaged at byte {0} or after it")]
    Damaged(usize),
    #[error("has lost its end: only the first {0} bytes are complete")]
    Truncated(usize),
}

/// The kind of a change.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// Extends the state.
    Appended = 0,
    State = 1,
    Snapshot = 2,
    Identity = 3,
}

/// Adds a change to those of a frame.
pub fn add(changes: &mut Vec<u8>, kind: Kind, bytes: &[u8]) {
    changes.push(kind as u8);
    changes.extend((bytes.len() as u64).to_le_bytes());
    changes.extend(bytes);
}

/// The bytes before the first frame.
pub fn head(synced: usize) -> Vec<u8> {
    let mut head = [FORMAT_2, &(synced as u64).to_le_bytes()].concat();
    head.extend(crc32fast::hash(&head).to_le_bytes());
    head
}

/// The frame for these changes.
pub fn frame(changes: &[u8]) -> Vec<u8> {
    let length = (changes.len() as u64).to_le_bytes();
    let header = [&MARK[..], &length, &crc32fast::hash(changes).to_le_bytes()].concat();
    [&header[..], &crc32fast::hash(&header).to_le_bytes(), changes, &END].concat()
}

/// The contents of a journal.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Contents {
    /// `None` in format 1.
    pub identity: Option<Identity>,
    pub state: Vec<u8>,
    pub snapshot: Vec<u8>,
    /// The length of an unfinished write after the last frame.
    pub unfinished_bytes: usize,
}

impl Contents {
    /// Reads a journal. Returns an error if acknowledged data may be missing from it.
    pub fn read(bytes: &[u8]) -> Result<Contents, FormatError> {
        let (journal, first, synced) = Journal::open(bytes)?;
        let (mut contents, mut end) = (Contents::default(), first);
        while let Some((changes, next)) = journal.frame(end) {
            contents.apply(changes).ok_or(FormatError::Damaged(end))?;
            end = next;
        }
        contents.unfinished_bytes = bytes[end..].iter().rposition(|byte| *byte != 0).map_or(0, |at| at + 1);
        let is_complete = end > first && end >= synced;
        if bytes.len() < synced || journal.is_truncated(end, synced) {
            Err(FormatError::Truncated(end))
        } else if is_complete && journal.is_unfinished(end..end + contents.unfinished_bytes) {
            Ok(contents)
        } else {
            Err(FormatError::Damaged(end))
        }
    }

    fn apply(&mut self, mut changes: &[u8]) -> Option<()> {
        while let Some((kind, rest)) = changes.split_first() {
            let (length, rest) = number(rest)?;
            let (bytes, rest) = rest.split_at_checked(length)?;
            match [Kind::Appended, Kind::State, Kind::Snapshot, Kind::Identity].get(usize::from(*kind))? {
                Kind::Appended => self.state.extend(bytes),
                Kind::State => self.state = bytes.to_vec(),
                Kind::Snapshot => self.snapshot = bytes.to_vec(),
                Kind::Identity => self.identity = Some(Identity::from_bytes(bytes)?),
            }
            changes = rest;
        }
        Some(())
    }
}

fn number(bytes: &[u8]) -> Option<(usize, &[u8])> {
    let (number, rest) = bytes.split_first_chunk()?;
    Some((u64::from_le_bytes(*number).try_into().ok()?, rest))
}

struct Journal<'a> {
    bytes: &'a [u8],
    is_format_1: bool,
}

impl<'a> Journal<'a> {
    /// Returns the journal, the position of its first frame, and `synced`.
    fn open(bytes: &'a [u8]) -> Result<(Journal<'a>, usize, usize), FormatError> {
        if bytes.starts_with(FORMAT_1) {
            return Ok((Journal { bytes, is_format_1: true }, FORMAT_1.len(), 0));
        }
        match bytes.strip_prefix(FORMAT_2).and_then(number) {
            Some((synced, _)) if bytes.starts_with(&head(synced)) => {
                Ok((Journal { bytes, is_format_1: false }, HEAD_BYTES, synced))
            }
            _ if bytes.len() < HEAD_BYTES => Err(FormatError::Truncated(0)),
            None if bytes.starts_with(b"raft-labs journal ") => Err(FormatError::Newer),
            _ => Err(FormatError::Damaged(0)),
        }
    }

    fn header_bytes(&self) -> usize {
        MARK.len() + 8 + if self.is_format_1 { 4 } else { 8 }
    }

    fn trailer(&self) -> &'static [u8] {
        if self.is_format_1 { &[] } else { &END }
    }

    /// The end of the frame that begins at `at`, and the checksum of its changes, if its header is complete.
    fn header(&self, at: usize) -> Option<(usize, u32)> {
        let (length, rest) = number(self.bytes[at..].strip_prefix(&MARK)?)?;
        let (checksum, rest) = rest.split_first_chunk()?;
        let own_checksum = crc32fast::hash(&self.bytes[at..self.bytes.len() - rest.len()]);
        let end = length.checked_add(at + self.header_bytes() + self.trailer().len())?;
        (self.is_format_1 || rest.starts_with(&own_checksum.to_le_bytes()))
            .then_some((end, u32::from_le_bytes(*checksum)))
    }

    /// The changes and the end of the frame that begins at `at`, if it is complete.
    fn frame(&self, at: usize) -> Option<(&'a [u8], usize)> {
        let (end, checksum) = self.header(at)?;
        let changes = self.bytes.get(at + self.header_bytes()..end)?.strip_suffix(self.trailer())?;
        (crc32fast::hash(changes) == checksum).then_some((changes, end))
    }

    /// Whether the file ends where no writer could have left it. The complete frames end at `end`.
    fn is_truncated(&self, end: usize, synced: usize) -> bool {
        let (length, last) = (self.bytes.len(), self.header(end).map_or(end, |(last, _)| last));
        if self.is_format_1 {
            // Its writer extended the file with the first frame after a start, and with a frame longer than
            // its reserve of 512 KiB. An interrupted write extends a file by whole pages.
            last > length && last - end <= 512 << 10 && length % 4096 != 0
        } else {
            let ends_as_synced = last == synced && self.bytes[end..].iter().all(|byte| *byte == 0);
            last.saturating_add(TAIL_BYTES) > length && !ends_as_synced
        }
    }

    /// Whether a write that was interrupted can have left `written`, after which the file has only zeros.
    fn is_unfinished(&self, written: Range<usize>) -> bool {
        let at = written.start;
        if written.clone().any(|later| self.bytes[later] == MARK[0] && self.frame(later).is_some()) {
            return false;
        }
        if written.len() < self.header_bytes() || self.has_blank_sector(at..at + self.header_bytes()) {
            return true;
        }
        // The changes of a complete frame of format 1 may end with a number that is zero.
        let own_zeros = if self.is_format_1 { 8 } else { 0 };
        self.header(at).is_some_and(|(end, _)| {
            written.end <= end && (end - written.end > own_zeros || self.has_blank_sector(at..end))
        })
    }

    /// Whether a sector that `range` touches has only zeros from the start of the range on.
    fn has_blank_sector(&self, range: Range<usize>) -> bool {
        let end = range.end.next_multiple_of(SECTOR_BYTES).min(self.bytes.len());
        let second = (range.start + 1).next_multiple_of(SECTOR_BYTES).min(end);
        let mut sectors =
            self.bytes[second..end].chunks(SECTOR_BYTES).chain([&self.bytes[range.start..second]]);
        sectors.any(|sector| sector.iter().all(|byte| *byte == 0))
    }
}
