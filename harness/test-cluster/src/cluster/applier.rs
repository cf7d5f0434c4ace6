//! The service above a Raft peer. It checks every message as strictly as possible, and records it.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use crossbeam_channel::{Receiver, Sender, never, select_biased};
use labnode::ApplyMsg;
use parking_lot::Mutex;

use super::{Applied, applied_events};
use crate::events::{Command, EventKind, Number};
use crate::run::Incarnation;

/// Receives the messages that a peer applies, on its own thread, and enters them into the record. A message that breaks
/// a rule fails the run.
pub struct Applier {
    /// Nothing is ever sent on this channel. Dropping the sender ends the thread, which drops the receiver of the apply
    /// channel.
    stop: Mutex<Option<Sender<Infallible>>>,
}

impl Applier {
    /// Starts to receive messages. `snapshot` is the service's initial state: the snapshot that was on disk before the
    /// peer was made, or empty if there was none. After each command, the applier's thread calls `applied(index)`
    /// before it takes the next message. There a service makes its snapshots.
    pub fn start(
        incarnation: &Arc<Incarnation>,
        record: Arc<Mutex<Applied>>,
        snapshot: &[u8],
        messages: Receiver<ApplyMsg>,
        applied: impl Fn(u64) + Send + 'static,
    ) -> Applier {
        let begun = labsim::no_preempt(|| record.lock().begin(incarnation.server(), snapshot));
        if let Err(violation) = begun {
            incarnation.run().fail_server(incarnation, *violation);
        }
        let (stop, stopped) = crossbeam_channel::bounded(0);
        let whose = incarnation.clone();
        incarnation.spawn("applier".to_string(), move || take(&whose, &record, messages, &stopped, applied));
        Applier { stop: Mutex::new(Some(stop)) }
    }

    /// Stops receiving messages: a peer that still sends gets an error. Does not wait for a message that is being
    /// processed.
    pub fn stop(&self) {
        *self.stop.lock() = None;
    }
}

fn take(
    incarnation: &Incarnation,
    record: &Mutex<Applied>,
    mut messages: Receiver<ApplyMsg>,
    stopped: &Receiver<Infallible>,
    applied: impl Fn(u64),
) {
    loop {
        let message = select_biased! {
            recv(stopped) -> _ => return,
            recv(messages) -> message => message,
        };
        let Ok(message) = message else {
            // The peer has dropped its sender, which it may do once it is killed. Now wait only for `stop`.
            messages = never();
            continue;
        };
        log::trace!(target: "labtest::cluster", "applies {message:?}");
        // The record's lock also decides whether this life still counts.
        let result = labsim::no_preempt(|| {
            let mut record = record.lock();
            incarnation.is_alive().then(|| {
                // The oracles see the message first, since they can often name the rule that a wrong message breaks.
                (note(incarnation, &message), record.apply(incarnation.server(), &message))
            })
        });
        let Some((event, judged)) = result else { return };
        if let Err(violation) = judged {
            incarnation.has_lost_applier.store(true, Ordering::Relaxed);
            let run = incarnation.run();
            let marked = run.events(|events| Some(applied_events::compared_with(event?, &violation, events)));
            return run.fail_server(incarnation, violation.shown_by(marked.unwrap_or_default()));
        }
        incarnation.run().notify();
        // A crash is recorded before the server loses its disk, and no event shows what it applies in between. A
        // snapshot of such an entry would survive the crash, and the oracles would take it for one that names a wrong
        // index.
        if let (ApplyMsg::Command { index, .. }, Some(_)) = (message, event) {
            applied(index);
        }
    }
}

/// Records a received message in the run's event stream, and returns the number of its event. Returns `None` if
/// the stream already has the server's crash.
fn note(incarnation: &Incarnation, message: &ApplyMsg) -> Option<Number> {
    let what = |life| match message {
        ApplyMsg::Command { index, command } => {
            EventKind::Apply { life, index: *index, command: Command::of(command) }
        }
        ApplyMsg::Snapshot { index, term, .. } => {
            EventKind::ApplySnapshot { life, index: *index, term: *term }
        }
    };
    let mut recorded = None;
    incarnation.run().note(|events, at| {
        let number = events.next();
        events.of_living(at, incarnation.server(), |life| {
            recorded = Some(number);
            what(life)
        })
    });
    recorded
}
