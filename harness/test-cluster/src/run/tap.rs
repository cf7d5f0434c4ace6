//! [`Tap`]: records what happens on a network in the event stream.

use labrpc::{AnyMessage, Event, Method, Observer, RuleId};
use parking_lot::Mutex;

use super::Run;
use crate::events::{Content, Place};

/// Observes a network for a run.
pub(crate) struct Tap {
    run: Run,
    neutral: fn(&Method, &dyn AnyMessage) -> Content,
    /// The rule in force on each lane. A new rule takes the first free one.
    lanes: Mutex<Vec<Option<RuleId>>>,
}

impl Tap {
    /// `neutral` translates a message to the paper's terms.
    pub(crate) fn new(run: &Run, neutral: fn(&Method, &dyn AnyMessage) -> Content) -> Tap {
        run.begin_counting_replies();
        Tap { run: run.clone(), neutral, lanes: Mutex::default() }
    }
}

impl Observer for Tap {
    fn observe(&self, event: &Event<'_>) {
        self.record(event, None);
    }

    fn observe_call(&self, event: &Event<'_>, place: Place) {
        self.record(event, Some(place));
    }

    fn observe_rule(&self, id: RuleId, name: Option<&str>) {
        labsim::observe(|| {
            self.run.note_fault();
            let mut lanes = self.lanes.lock();
            if !lanes.contains(&None) {
                lanes.push(None);
            }
            let wanted = name.is_none().then_some(id);
            // A rule that is older than the tap has no lane.
            let Some(lane) = lanes.iter().position(|rule| *rule == wanted) else { return };
            lanes[lane] = name.map(|_| id);
            let lane = format!("rule {}", lane + 1);
            match name {
                Some(name) => self.run.begin_activity(&lane, &name),
                None => self.run.end_activity(&lane),
            }
        });
    }
}

impl Tap {
    fn record(&self, event: &Event<'_>, place: Option<Place>) {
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
