//! [`Store`]: the shared files, in memory. As on Unix, a writer keeps its file even if the file is renamed or replaced.

use std::collections::BTreeMap;
use std::io;

#[derive(Default)]
pub(super) struct Store {
    /// The place in `files` for each name.
    names: BTreeMap<String, usize>,
    files: Vec<File>,
}

#[derive(Default)]
pub(super) struct File {
    pub(super) bytes: Vec<u8>,
    /// Number of writers that have begun and not finished. One that has crashed counts for ever.
    pub(super) writers: usize,
}

/// A file that is being written.
pub(super) struct Handle {
    file: usize,
    offset: usize,
}

fn not_found(name: &str) -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, format!("there is no file {name:?}"))
}

impl Store {
    pub(super) fn with(files: &[(String, String)]) -> Store {
        let names = files.iter().enumerate().map(|(place, (name, _))| (name.clone(), place)).collect();
        let files = files.iter().map(|(_, text)| File { bytes: text.clone().into_bytes(), writers: 0 });
        Store { names, files: files.collect() }
    }

    pub(super) fn get(&self, name: &str) -> io::Result<&File> {
        self.names.get(name).map(|file| &self.files[*file]).ok_or_else(|| not_found(name))
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.names.keys().cloned().collect()
    }

    /// Creates a file, or empties the one that has this name.
    pub(super) fn create(&mut self, name: &str) -> Handle {
        let file = *self.names.entry(name.to_owned()).or_insert_with(|| {
            self.files.push(File::default());
            self.files.len() - 1
        });
        self.files[file].bytes.clear();
        self.files[file].writers += 1;
        Handle { file, offset: 0 }
    }

    /// Writes the next piece. If another writer has emptied the file meanwhile, zeros fill the gap.
    pub(super) fn write(&mut self, handle: &mut Handle, piece: &[u8]) {
        let (bytes, end) = (&mut self.files[handle.file].bytes, handle.offset + piece.len());
        bytes.resize(bytes.len().max(end), 0);
        bytes[handle.offset..end].copy_from_slice(piece);
        handle.offset = end;
    }

    pub(super) fn close(&mut self, handle: Handle) {
        self.files[handle.file].writers -= 1;
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        let file = self.names.remove(from).ok_or_else(|| not_found(from))?;
        self.names.insert(to.to_owned(), file);
        Ok(())
    }

    pub(super) fn remove(&mut self, name: &str) -> io::Result<()> {
        self.names.remove(name).map(drop).ok_or_else(|| not_found(name))
    }
}
