//! [`Finding`]: a fact that explains a failure, with its evidence and the code that it points to.

use std::ops::RangeInclusive;

use labcluster::events::{Event, Number, Place};
use labcluster::rule::Rule;

use crate::facts::requests::life::Life;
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
    /// The fact in one sentence.
    pub(crate) text: String,
    /// Further lines: the messages, the values, and the paper's demand.
    pub(crate) evidence: Vec<String>,
    /// The report cites the step of the guide that teaches this rule. Without one, the failure's rule decides.
    pub(crate) rule: Option<&'static Rule>,
    pub(crate) origin: Origin,
    /// Whether the run shows that the origin's inputs were right. If not, the origin is only where the bug showed.
    pub(crate) has_right_inputs: bool,
    /// The contract's type of the message that is due. If the thread that makes it still wakes, no wake-up was lost,
    /// and that thread is the first place.
    pub(crate) overdue: Option<&'static str>,
    /// The objection of the check, if the finding is a wrong step that the variables show.
    pub(crate) step: Option<RejectedStep>,
    /// The way of the request, if the finding is about one. Its lines are in the evidence.
    pub(crate) life: Option<Life>,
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
    /// Only the message that the failure objects to is known. The text says what its handler or sender did.
    Decision,
    /// The text continues the failure's own, and singles out no code.
    Cause,
}

/// A stage on the way of a command, from the client's request to the answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Link {
    Asked,
    Appended,
    Sent,
    Accepted,
    Counted,
    Committed,
    Announced,
    Applied,
    Answered,
    /// The caller of another group must go on after the answer.
    ActedOn,
}

/// The code that a fact points to.
#[derive(Clone)]
pub(crate) enum Origin {
    Unknown,
    /// The line that gave a variable its value, in the step with this position.
    Write(usize, Variable, Blame),
    /// The function that handled the message which arrived in this event.
    Handler(Event),
    /// The function that owns a stage of a request. It ran directly before one of these events.
    Stage(Stage, RangeInclusive<Number>),
    /// The function that made the message, or the applied entry, of this event.
    Sender(Event),
    /// The tested lab's line that made the call of this event.
    Call(Event),
    /// This call of the persister.
    Save(Place),
    /// The code that starts a server in this event.
    Start(Event),
    /// This function of the contract, or its call if it belongs to an earlier lab.
    Function(&'static str),
    /// The line at which a thread waits within the function of this name.
    Thread(String),
}

/// The work of a function in the life of a request.
#[derive(Clone, Debug)]
pub(crate) enum Stage {
    /// It creates the clerk, and so its id.
    Creates,
    /// It builds a message whose literal begins like this, such as `GetArgs {`.
    Builds(String),
    /// It is the clerk's loop over its attempts.
    Retries,
    /// It chooses the clerk's result.
    Returns,
    /// It is the handler of this procedure, and must give the request to Raft.
    Proposes(&'static str),
    /// It is the handler of this procedure, and answers when the command is applied.
    Answers(&'static str),
    /// It executes a command. Its code may have one of these names for the command, the most likely one first.
    Executes(Vec<&'static str>),
    /// It takes the state from a snapshot.
    Restores,
    /// It makes a snapshot.
    Snapshots,
}

/// The fault of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Blame {
    /// The function that writes has chosen the value.
    Value,
    /// The handler has decided it. The function that writes may only be a setter.
    Handler,
    /// A restart does not bring the value back.
    Lost,
}

impl Link {
    fn name(self) -> &'static str {
        match self {
            Link::Asked => "asked",
            Link::Appended => "appended",
            Link::Sent => "sent",
            Link::Accepted => "accepted",
            Link::Counted => "counted",
            Link::Committed => "committed",
            Link::Announced => "announced",
            Link::Applied => "applied",
            Link::Answered => "answered",
            Link::ActedOn => "acted on",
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
        let event = match &origin {
            Origin::Handler(event) | Origin::Sender(event) | Origin::Call(event) => event.number + 1,
            _ => Number::MAX,
        };
        let name = name.to_owned();
        let (evidence, rule, overdue, step, life) = Default::default();
        let has_right_inputs = matches!(kind, Kind::WrongStep | Kind::HeldLock | Kind::SharedThread);
        Finding {
            kind,
            name,
            server,
            event,
            text,
            evidence,
            rule,
            origin,
            has_right_inputs,
            overdue,
            step,
            life,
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

    /// The origin is only where the bug showed. That is the default for a decision and for a stuck link.
    pub(crate) fn symptom(self) -> Finding {
        Finding { has_right_inputs: false, ..self }
    }

    /// The origin is the cause, because the run shows that its inputs were right.
    pub(crate) fn with_right_inputs(self) -> Finding {
        Finding { has_right_inputs: true, ..self }
    }

    pub(crate) fn taught_by(self, rule: &'static Rule) -> Finding {
        Finding { rule: Some(rule), ..self }
    }

    /// The link, if a command is stuck at one.
    pub(crate) fn link(&self) -> Option<Link> {
        if let Kind::StuckLink(link) = self.kind { Some(link) } else { None }
    }

    /// The first line of a report, and the line in the list of causes.
    pub(crate) fn headline(&self) -> Option<String> {
        match self.kind {
            Kind::WrongStep => Some(format!("first wrong action: {}", self.text)),
            Kind::StuckLink(link) => Some(format!("not {}: {}", link.name(), self.text)),
            Kind::HeldLock | Kind::SharedThread => Some(self.text.clone()),
            Kind::Decision | Kind::Cause => None,
        }
    }
}
