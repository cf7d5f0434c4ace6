//! [`Changes`]: reports when the source files have changed and no more events arrive.
//!
//! Editors write to a new file and rename it, write twice, or save many files at once. All this counts as one
//! change. The caller has to check whether the contents differ.

use std::env;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::course::labs::Package;
use notify::{Config, Event, PollWatcher, RecommendedWatcher, RecursiveMode, Watcher};

/// The time without events after which a change is complete.
const QUIET: Duration = Duration::from_millis(150);
/// The polling interval on systems without file events.
const POLL: Duration = Duration::from_millis(500);

pub(crate) struct Changes {
    /// When the latest unreported event arrived.
    last: Arc<Mutex<Option<Instant>>>,
    /// Watches the files until it is dropped.
    _watcher: Box<dyn Watcher>,
}

impl Changes {
    /// Watches the labs' crates in the tree at `root`.
    pub(crate) fn of(root: &Path) -> io::Result<Changes> {
        let last: Arc<Mutex<Option<Instant>>> = Arc::default();
        let last_event = last.clone();
        let on_event = move |event: notify::Result<Event>| {
            // Ignore read access. Treat an error as a change, because it may hide one.
            if event.is_ok_and(|event| event.kind.is_access()) {
                return;
            }
            *last_event.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
        };
        let config = Config::default().with_poll_interval(POLL);
        // A container gets no events for changes made outside.
        let is_in_container = env::var_os("LAB_CONTAINER").is_some_and(|it| it == "no");
        let native =
            (!is_in_container).then(|| watching::<RecommendedWatcher>(root, on_event.clone(), config));
        let watcher = match native {
            Some(Ok(watcher)) => watcher,
            _ => watching::<PollWatcher>(root, on_event, config).map_err(io::Error::other)?,
        };
        Ok(Changes { last, _watcher: watcher })
    }

    /// Whether there was a change since the last call, and it is complete.
    pub(crate) fn have_come(&self) -> bool {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|last| last.elapsed() >= QUIET).is_some()
    }
}

fn watching<W: Watcher + 'static>(
    root: &Path,
    on_event: impl notify::EventHandler,
    config: Config,
) -> notify::Result<Box<dyn Watcher>> {
    let mut watcher = W::new(on_event, config)?;
    for package in Package::all() {
        // Watch the package, because `src` itself may be replaced.
        let directory = root.join(package.directory());
        if directory.is_dir() {
            watcher.watch(&directory, RecursiveMode::Recursive)?;
        }
    }
    Ok(Box::new(watcher))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Editors write a new file and then rename it.
    #[test]
    fn a_replaced_file_is_reported_once() {
        let place = tempfile::tempdir().unwrap();
        let sources = place.path().join("raft/src");
        fs::create_dir_all(&sources).unwrap();
        fs::write(sources.join("raft.rs"), "1").unwrap();
        let changes = Changes::of(place.path()).unwrap();
        fs::write(sources.join("raft.rs.new"), "2").unwrap();
        fs::rename(sources.join("raft.rs.new"), sources.join("raft.rs")).unwrap();
        // Wait as long as the system needs to report the event.
        while !changes.have_come() {
            std::thread::sleep(Duration::from_millis(10));
        }
        assert!(!changes.have_come(), "it is told once");
    }
}
