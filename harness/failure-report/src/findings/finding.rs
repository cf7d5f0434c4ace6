//! [`Finding`]: a fact that explains a failure, with its evidence and the code that it points to.

use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use test_cluster::events::{Event, Number, Place};
use test_cluster::oracles::rules;
use test_cluster::rule::Rule;

use crate::facts::action::{Action, Trigger};
use crate::facts::requests::life::RequestTrace;
use crate::facts::variable::Variable;

/// For how many events lines are recorded after a message arrives, and before one is sent. Each takes about 0.3 ms.
pub(crate) const WINDOW: Number = 60;

#[derive(Clone)]
pub(crate) struct Finding {
    pub(crate) kind: Kind,
    /// The check or the link. Failures whose headlines have equal names have one cause.
    pub(crate) name: String,
    pub(crate) server: Option<usize>,
    /// The number of the first event after the fact.
    pub(crate) event: Number,
    /// The end of the wrong action in `text`.
    pub(crate) action: Option<ActionEnd>,
    /// The fact in one sentence.
    pub(crate) text: String,
    /// Further lines: the messages and the values.
    pub(crate) evidence: Vec<String>,
    /// The demand of the paper or the guide, or the usual causes.
    pub(crate) demand: Option<String>,
    /// The report cites the step of the guide that teaches this rule. Without one, the failure's rule decides.
    pub(crate) rule: Option<&'static Rule>,
    pub(crate) origin: Origin,
    /// Whether the run shows that the action's inputs were right. If not, the origin may not be the cause.
    pub(crate) has_right_inputs: bool,
    /// The contract's type of the message that is due. If the thread that makes it still wakes, no wake-up was lost,
    /// and that thread is the first location.
    pub(crate) overdue: Option<&'static str>,
    /// The violation found by the check, if the finding is a wrong step that the variables show.
    pub(crate) step: Option<RejectedStep>,
    /// The way of the request, if the finding is about one. Its lines are in the evidence.
    pub(crate) life: Option<RequestTrace>,
    /// The events before which the origin's handler ran beside one other, if the failure is about both results.
    pub(crate) overlap: Option<Range<Number>>,
}

/// The moment at which an action has ended. A timer's action may cause no event, so it needs its own time.
#[derive(Clone, Copy)]
pub(crate) struct ActionEnd {
    pub(crate) at: Duration,
    pub(crate) next_event: Number,
}

/// The parts of a wrong step that do not depend on the run in which it was found.
#[derive(Clone)]
pub(crate) struct RejectedStep {
    /// The name of the check.
    pub(crate) check: &'static str,
    /// The server and its action, without the time.
    pub(crate) sentence: String,
    /// The demand of the paper.
    pub(crate) paper: &'static str,
    /// The rule that the action breaks. Unlike the finding's own, it is never chosen for its step of the guide.
    pub(crate) rule: Option<&'static Rule>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A step of a server departs from figure 2, or a stage of a request breaks its rule.
    WrongStep,
    /// A command gets no further than one link of its chain.
    StuckLink(Link),
    /// A thread waits while it holds a lock, and that explains why too little happened.
    HeldLock,
    /// Servers share a thread, and that explains why too little happened.
    SharedThread,
    /// Only the message that the failure is about is known. The text says what its handler or sender did.
    Decision,
    /// The text continues the failure's own, and may say where the bug showed.
    Cause,
}

/// A stage on the way of a command, from the client's request to the answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Link {
    Asked,
    Elected,
    Appended,
    Sent,
    Accepted,
    Counted,
    Committed,
    Announced,
    Applied,
    Answered,
}

/// The code that a fact points to.
#[derive(Clone)]
pub(crate) enum Origin {
    Unknown,
    /// The line that gave a variable its value, in the step with this position.
    Write(usize, Variable, WriteFault),
    /// The function that handled the message which arrived in this event.
    Handler(Event),
    /// The function that owns a stage of a request. It ran directly before one of these events.
    Stage(Stage, RangeInclusive<Number>),
    /// The function that made the message, or the applied entry, of this event.
    Sender(Event),
    /// The tested lab's line that sent the RPC of this event.
    Rpc(Event),
    /// This call of the persister.
    Save(Place),
    /// The code that starts a server in this event.
    Start(Event),
    /// The code that reads the disk in this event, and the save that it reads.
    Restart(Event),
    /// This function of the contract, or its call if it belongs to an earlier lab.
    Function(&'static str),
    /// The line at which a thread of the server waits within the function of this name.
    Thread(String),
    /// The lines in this thread's stack.
    Stack(labsim::ThreadDump),
}

/// The work of some code in the life of a request.
#[derive(Clone, Debug)]
pub(crate) enum Stage {
    /// It creates the clerk, and so its id.
    Creates,
    /// It builds a message whose literal begins like this, such as `GetArgs {`.
    Builds(String),
    /// It returns the clerk's result.
    Returns,
    /// It is the handler of this procedure.
    Answers(&'static str),
    /// It runs after a commit, on the thread that applies commands.
    Executes,
    /// It runs when a server gets a snapshot.
    Restores,
    /// It runs before a server saves a snapshot.
    Snapshots,
}

/// The fault of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteFault {
    /// The function that writes has chosen the value.
    Value,
    /// The handler has decided it. The function that writes may only be a setter.
    Handler,
    /// Like `Handler`, but the wrong write is the one that removes an entry. Later ones may add others.
    Deletion,
    /// The write may be right. Something that belongs with it is missing: another change, or a condition.
    Nearby,
    /// A restart does not bring the value back.
    Lost,
}

impl Origin {
    /// The handler of the message that arrives in this event.
    pub(crate) fn handler(event: &Event) -> Origin {
        Origin::Handler(event.clone())
    }

    /// The code that sends the message of this event.
    pub(crate) fn sender(event: &Event) -> Origin {
        Origin::Sender(event.clone())
    }

    /// The number of the first event after the origin's own, if it has one.
    fn next_event(&self) -> Number {
        match self {
            Origin::Handler(event) | Origin::Sender(event) | Origin::Rpc(event) | Origin::Restart(event) => {
                event.number + 1
            }
            _ => Number::MAX,
        }
    }
}

impl From<Action<'_>> for Origin {
    fn from(action: Action<'_>) -> Origin {
        match action.trigger {
            Trigger::Request(_) | Trigger::Reply(_) => Origin::Handler(action.event.clone()),
            Trigger::ElectionTimeout => Origin::Sender(action.event.clone()),
            Trigger::Command => Origin::Function("start"),
            Trigger::Snapshot => Origin::Function("snapshot"),
            Trigger::Restart => Origin::Restart(action.event.clone()),
        }
    }
}

impl Link {
    fn name(self) -> &'static str {
        match self {
            Link::Asked => "asked",
            Link::Elected => "elected",
            Link::Appended => "appended",
            Link::Sent => "sent",
            Link::Accepted => "accepted",
            Link::Counted => "counted",
            Link::Committed => "committed",
            Link::Announced => "announced",
            Link::Applied => "applied",
            Link::Answered => "answered",
        }
    }
}

impl Finding {
    pub(crate) fn new(
        kind: Kind,
        name: &str,
        server: Option<usize>,
        text: String,
        origin: Origin,
    ) -> Finding {
        let event = origin.next_event();
        let name = name.to_owned();
        let (evidence, demand, rule, overdue, step, life, overlap) = Default::default();
        let has_right_inputs = matches!(kind, Kind::WrongStep | Kind::HeldLock | Kind::SharedThread);
        Finding {
            kind,
            name,
            server,
            event,
            action: None,
            text,
            evidence,
            rule,
            origin,
            has_right_inputs,
            demand,
            overdue,
            step,
            life,
            overlap,
        }
    }

    /// A sentence that continues the failure's text.
    pub(crate) fn cause(text: String) -> Finding {
        Finding::new(Kind::Cause, "", None, text, Origin::Unknown)
    }

    /// A link that a command does not pass.
    pub(crate) fn stuck(link: Link, server: Option<usize>, text: String, origin: Origin) -> Finding {
        Finding::new(Kind::StuckLink(link), link.name(), server, text, origin)
    }

    /// The function behind a wrong result. `did` is its action, as the end of a sentence.
    pub(crate) fn decision(server: Option<usize>, did: &str, origin: Origin) -> Finding {
        Finding::new(Kind::Decision, "", server, did.to_owned(), origin)
    }

    /// Points this finding to code that had a part in it.
    pub(crate) fn shown_in(self, server: usize, origin: Origin) -> Finding {
        Finding { server: Some(server), event: origin.next_event(), origin, ..self.symptom() }
    }

    /// The origin is only where the bug showed. That is the default for a decision and for a stuck link.
    pub(crate) fn symptom(self) -> Finding {
        Finding { has_right_inputs: false, ..self }
    }

    /// The evidence, and then the demand.
    pub(crate) fn details(&self) -> impl Iterator<Item = &String> {
        self.evidence.iter().chain(&self.demand)
    }

    /// Adds the rule or the usual causes, which must begin with that label.
    pub(crate) fn with_note(mut self, note: &str) -> Finding {
        match self.kind {
            Kind::Cause => self.text = format!("{}\n{note}", self.text),
            _ => self.demand = Some(note.to_owned()),
        }
        self
    }

    pub(crate) fn taught_by(self, rule: &'static Rule) -> Finding {
        Finding { rule: Some(rule), ..self }
    }

    /// Whether a value was right before a restart and wrong after it. That includes the harness's trial restarts.
    pub(crate) fn is_of_restart(&self) -> bool {
        matches!(self.origin, Origin::Write(.., WriteFault::Lost) | Origin::Restart(_))
            || self.kind == Kind::Decision && self.name == rules::PERSIST_BEFORE_ANSWER.id
    }

    /// The link, if a command is stuck at one.
    pub(crate) fn link(&self) -> Option<Link> {
        if let Kind::StuckLink(link) = self.kind { Some(link) } else { None }
    }

    /// The first line of a report, and the line in the list of causes.
    pub(crate) fn headline(&self) -> Option<String> {
        match self.kind {
            Kind::WrongStep if self.has_right_inputs => Some(format!("first wrong action: {}", self.text)),
            Kind::WrongStep => Some(format!("first wrong result: {}", self.text)),
            // It gets no prefix, because messages do not show that the cluster has no leader.
            Kind::StuckLink(Link::Elected) => Some(self.text.clone()),
            // The stage of a service's request is inferred, and a server may well have answered it.
            Kind::StuckLink(_) if self.life.is_some() => Some(format!("no result: {}", self.text)),
            Kind::StuckLink(link) => Some(format!("not {}: {}", link.name(), self.text)),
            Kind::HeldLock | Kind::SharedThread => Some(self.text.clone()),
            Kind::Decision | Kind::Cause => None,
        }
    }
}
