//! An experiment on a failed run of a store: at a chosen event, the test stands still and a new clerk reads a key.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use super::Run;
use crate::events::Number;

/// The time for the new clerk. It allows several elections, and a call that fails only after 7 s.
const PATIENCE: Duration = Duration::from_secs(10);

/// Makes a clerk that reaches all servers, and lets it read a key as a recorded operation.
pub(super) type Reader = Arc<dyn Fn(&str) + Send + Sync>;

impl Run {
    /// Tells the harness how a new clerk reads a key. `read` gets a clone of `config`. Only an experiment calls it.
    pub fn offer_reader<C: Clone + Send + Sync + 'static>(&self, config: &C, read: fn(&C, &str)) {
        self.keep_reader(&|| {
            let config = config.clone();
            Arc::new(move |key| read(&config, key))
        });
    }

    /// This is not generic, so that no suite compiles it.
    fn keep_reader(&self, reader: &dyn Fn() -> Reader) {
        labsim::observe(|| {
            // The reader keeps the suite's objects alive, which changes how a run ends. So only an experiment has one.
            self.shared.reader.get_or_init(|| self.shared.take_over.get().map(|_| reader()));
        });
    }

    /// Whether the suite has [offered](Run::offer_reader) a reader.
    pub fn has_reader(&self) -> bool {
        self.shared.reader.get().is_some()
    }

    /// [Takes the run over](Run::take_over) after this event, lets a new clerk read the key of the operation that began
    /// with the event `operation`, and ends the run. It needs a transcript.
    pub fn read_anew(&self, event: Number, operation: Number) {
        let run = self.clone();
        self.take_over(event, move || {
            let key = run.events(|events| Some(events.transcript()?.operation(operation)?.key.clone()));
            let Some((read, key)) = run.shared.reader.get().and_then(Option::as_ref).zip(key) else { return };
            let limited = run.clone();
            thread::spawn(move || {
                thread::sleep(PATIENCE);
                limited.stop();
            });
            read(&key);
        });
    }
}
