//! [`Contacts`]: when each worker calls the coordinator. The calls are not read, because the student defines them.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::{Event, Kind, Observer, Step};
use labtest::events::Endpoint;
use labtest::{Run, observe};
use parking_lot::Mutex;

pub(super) struct Contacts {
    run: Run,
    /// Only observers lock this field.
    by_worker: Mutex<BTreeMap<usize, Contact>>,
}

/// The calls of one worker, by the run's clock.
#[derive(Clone, Copy, Default)]
pub(super) struct Contact {
    pub(super) last_call: Duration,
    /// The longest time from a reply to the next call.
    pub(super) longest_silence: Duration,
    /// The time of the last reply, if no call has followed it.
    silent_since: Option<Duration>,
}

impl Contacts {
    pub(super) fn new(run: &Run) -> Contacts {
        Contacts { run: run.clone(), by_worker: Mutex::default() }
    }

    pub(super) fn of(&self, worker: usize) -> Contact {
        observe(|| self.by_worker.lock().get(&worker).copied().unwrap_or_default())
    }

    fn update(&self, name: &str, change: fn(&mut Contact, Duration)) {
        let Some(worker) = Endpoint::of(name).server() else { return };
        observe(|| change(self.by_worker.lock().entry(worker).or_default(), self.run.elapsed()));
    }
}

impl Observer for Contacts {
    fn observe(&self, Event { envelope, step }: &Event<'_>) {
        match (envelope.kind, step) {
            (Kind::Request, Step::Sent) => self.update(envelope.from, |contact, now| {
                let silence = now.saturating_sub(contact.silent_since.take().unwrap_or(now));
                contact.longest_silence = contact.longest_silence.max(silence);
                contact.last_call = now;
            }),
            (Kind::Reply, Step::Delivered) => {
                self.update(envelope.to, |contact, now| contact.silent_since = Some(now));
            }
            _ => {}
        }
    }
}
