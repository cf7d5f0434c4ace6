//! [`Writer`]: puts frames into the journal's file, by the rules in [`mod@format`].

use std::io;

use super::files::JournalFile;
use super::format::{self, HEAD_BYTES, TAIL_BYTES};

/// The number of zeros after the last frame. They are filled up when less than half are left. A sync is slow
/// if it must allocate space.
const RESERVED_BYTES: usize = if cfg!(test) { 1500 } else { 1 << 20 };

/// Each method blocks until its bytes would survive a power cut.
pub(super) struct Writer {
    file: Box<dyn JournalFile>,
    /// The end of the last frame.
    end: usize,
    /// The length of the file.
    length: usize,
    /// The position that the head of the file calls synced.
    marked: usize,
}

impl Writer {
    /// Starts with a new journal.
    pub(super) fn new(file: Box<dyn JournalFile>, changes: &[u8]) -> io::Result<Writer> {
        let mut writer = Writer { file, end: 0, length: 0, marked: 0 };
        writer.replace(changes).map(|()| writer)
    }

    /// Starts a new journal. `changes` must contain all data.
    pub(super) fn replace(&mut self, changes: &[u8]) -> io::Result<()> {
        let frame = format::frame(changes);
        self.end = HEAD_BYTES + frame.len();
        (self.marked, self.length) = (self.end, self.end + TAIL_BYTES);
        self.file.replace(&[&format::head(self.end), &frame, &[0; TAIL_BYTES]])
    }

    pub(super) fn append(&mut self, changes: &[u8]) -> io::Result<()> {
        let (at, frame) = (self.end, format::frame(changes));
        self.end += frame.len();
        if self.length < self.end + TAIL_BYTES {
            self.length = self.end + TAIL_BYTES;
            self.file.extend(self.length)?;
        }
        self.file.write(at, &frame)
    }

    /// Whether few zeros are left after the last frame.
    pub(super) fn needs_space(&self) -> bool {
        self.length < self.end + RESERVED_BYTES / 2
    }

    /// Fills up the zeros after the last frame.
    pub(super) fn reserve(&mut self) -> io::Result<()> {
        let from = self.length;
        self.length = from.max(self.end + RESERVED_BYTES);
        self.file.write(from, &vec![0; self.length - from])
    }

    /// Records that all frames are synced, so that the next start notices if one of them is missing.
    pub(super) fn mark(&mut self) -> io::Result<()> {
        self.marked = self.end;
        self.file.write(0, &format::head(self.end))
    }

    pub(super) fn needs_mark(&self) -> bool {
        self.marked != self.end
    }
}
