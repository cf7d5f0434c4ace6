//! [`Tap`]: records what happens on a network in the event stream.

use labrpc::{AnyMessage, Event, Method, Observer, Step};

use super::Run;
use crate::events::{Content, Place};

/// Observes a network for a run.
pub(crate) struct Tap {
    run: Run,
    neutral: fn(&Method, &dyn AnyMessage) -> Content,
}

impl Tap {
    /// `neutral` translates a message to the paper's terms.
    pub(crate) fn new(run: &Run, neutral: fn(&Method, &dyn AnyMessage) -> Content) -> Tap {
        run.begin_counting_replies();
        Tap { run: run.clone(), neutral }
    }
}

impl Observer for Tap {
    fn observe(&self, event: &Event<'_>) {
        self.record(event, None);
    }

    fn observe_call(&self, event: &Event<'_>, place: Place) {
        self.record(event, Some(place));
    }
}

impl Tap {
    fn record(&self, event: &Event<'_>, place: Option<Place>) {
        if event.step == Step::Sent {
            self.run.count_message();
        }
        self.run.count_reply(event);
        let promise = self.run.note_with(event.envelope.args, |events, at| {
            place.into_iter().for_each(|place| events.called(event.envelope.call, place));
            events.message(at, event, self.neutral)
        });
        if let Some((promise, hook)) = promise {
            hook(&promise, event.envelope.args);
        }
    }
}
