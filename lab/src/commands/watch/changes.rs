//! [`Changes`]: reports when the source files have changed and no more events arrive.
//!
//! Editors write to a new file and rename it, write twice, or save many files at once. All this counts as one
//! change. The caller has to check whether the contents differ.

use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::course::labs::Package;
use notify::{Config, Event, PollWatcher, RecommendedWatcher, RecursiveMode, Watcher};

/// The time without events after which a change is complete.
const QUIET: Duration = Duration::from_millis(150);
/// The polling interval. Events are faster, but a container or WSL gets none for changes outside, and no error either.
const POLL: Duration = Duration::from_millis(500);

pub(crate) struct Changes {
    /// When the latest unreported event arrived.
    last: Arc<Mutex<Option<Instant>>>,
    /// They watch the files until they are dropped.
    _watchers: Vec<Box<dyn Watcher>>,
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
        let poll = |part, config| {
            watching::<PollWatcher>(root, part, on_event.clone(), config).map_err(io::Error::other)
        };
        // Polling compares times in whole seconds, so it needs the contents to notice a second save.
        let mut watchers = vec![poll("", config)?, poll("src", config.with_compare_contents(true))?];
        // Watch the whole package, because `src` itself may be replaced.
        watchers.extend(watching::<RecommendedWatcher>(root, "", on_event, config));
        Ok(Changes { last, _watchers: watchers })
    }

    /// Whether there was a change since the last call, and it is complete.
    pub(crate) fn have_come(&self) -> bool {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|last| last.elapsed() >= QUIET).is_some()
    }
}

/// Watches the directory `part` of each package.
fn watching<W: Watcher + 'static>(
    root: &Path,
    part: &str,
    on_event: impl notify::EventHandler,
    config: Config,
) -> notify::Result<Box<dyn Watcher>> {
    let mut watcher = W::new(on_event, config)?;
    for package in Package::all() {
        let directory = root.join(package.directory()).join(part);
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

    /// A write through another link gives no event, like a save outside a container.
    #[test]
    fn a_save_is_noticed_without_an_event_or_a_new_time() {
        let place = tempfile::tempdir().unwrap();
        crate::stand_in::put(place.path(), "raft/src/raft.rs", "1");
        let link = place.path().join("link");
        fs::hard_link(place.path().join("raft/src/raft.rs"), &link).unwrap();
        let time = fs::metadata(&link).unwrap().modified().unwrap();
        let changes = Changes::of(place.path()).unwrap();
        fs::write(&link, "2").unwrap();
        fs::File::options().write(true).open(&link).unwrap().set_modified(time).unwrap();
        while !changes.have_come() {
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}
