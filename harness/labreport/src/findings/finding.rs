//! [`Finding`]: a fact that explains a failure, with its evidence and the code that it points to.

use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use labcluster::events::{Event, Number, Place};
use labcluster::oracles::rules;
use labcluster::rule::Rule;
use labcluster::text::seconds;

use crate::facts::action::{Action, Trigger};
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
    /// The end of the wrong action in `text`. It stays when `event` and `origin` move to earlier code.
    pub(crate) action: Option<ActionEnd>,
    /// The fact in one sentence.
    pub(crate) text: String,
    /// Further lines: the messages, the values, and the paper's demand.
    pub(crate) evidence: Vec<String>,
    /// The report cites the step of the guide that teaches this rule. Without one, the failure's rule decides.
    pub(crate) rule: Option<&'static Rule>,
    pub(crate) origin: Origin,
    /// Whether the run shows that the action's inputs were right. If not, the origin may not be the cause.
    pub(crate) has_right_inputs: bool,
    /// Whether the origin is in the action that a check has rejected. Only then has the bug shown there.
    pub(crate) is_witness: bool,
    /// Whether the origin is only the likeliest of the server's earlier actions.
    pub(crate) is_guess: bool,
    /// Whether the run shows that the failure follows from it. If not, the report only says that it was also found.
    pub(crate) is_linked: bool,
    /// The last event in this matter that no check objects to. The server's later actions are suspects too.
    pub(crate) last_right: Option<Number>,
    /// Those actions in one line, which is in the evidence too.
    pub(crate) suspects: Option<String>,
    /// The contract's type of the message that is due. If the thread that makes it still wakes, no wake-up was lost,
    /// and that thread is the first location.
    pub(crate) overdue: Option<&'static str>,
    /// The violation found by the check, if the finding is a wrong step that the variables show.
    pub(crate) step: Option<RejectedStep>,
    /// The way of the request, if the finding is about one. Its lines are in the evidence.
    pub(crate) life: Option<Life>,
    /// The code in which an operation that hangs is waiting.
    pub(crate) waits: Waits,
    /// The events before which the origin's handler ran beside one other, if the failure is about both results.
    pub(crate) overlap: Option<Range<Number>>,
}

/// The moment at which an action has ended. A timer's action may cause no event, so it needs its own time.
#[derive(Clone, Copy)]
pub(crate) struct ActionEnd {
    pub(crate) at: Duration,
    pub(crate) next_event: Number,
}

/// The code in which an operation waits when the run ends.
#[derive(Clone, Default)]
pub(crate) struct Waits {
    /// The thread of its client.
    pub(crate) client: Option<labsim::ThreadDump>,
    /// The server and the procedure of a handler that has not answered it.
    pub(crate) handler: Option<(usize, &'static str)>,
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
    /// Whether the run shows that the mistake is in the code which this one step has run.
    pub(crate) is_isolated: bool,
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
    Call(Event),
    /// This call of the persister.
    Save(Place),
    /// The code that starts a server in this event.
    Start(Event),
    /// The code that reads the disk in this event, and the save that it reads.
    Restart(Event),
    /// This function of the contract, or its call if it belongs to an earlier lab.
    Function(&'static str),
    /// The line at which a thread waits within the function of this name.
    Thread(String),
    /// The lines in this thread's stack.
    Stack(labsim::ThreadDump),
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
    /// It does most of the work for a command, below the function that only tells the commands apart.
    Changes,
    /// It is a controller's outermost function with a decision.
    Steers,
    /// It encodes the state for a snapshot.
    Encodes,
    /// It takes the state from a snapshot.
    Restores,
    /// It makes a snapshot.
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
    /// The number of the first event after the origin's own, if it has one.
    fn next_event(&self) -> Number {
        match self {
            Origin::Handler(event) | Origin::Sender(event) | Origin::Call(event) | Origin::Restart(event) => {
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
        let (evidence, rule, last_right, suspects, overdue, step, life, waits, overlap) = Default::default();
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
            is_witness: false,
            is_guess: false,
            // The other kinds are found by starting from the failure.
            is_linked: !has_right_inputs,
            last_right,
            suspects,
            overdue,
            step,
            life,
            waits,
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
        Finding {
            server: Some(server),
            event: origin.next_event(),
            origin,
            is_witness: false,
            ..self.symptom()
        }
    }

    /// The earlier wrong action from which this finding follows. `action` ends a sentence that begins with the server.
    pub(crate) fn caused_by(
        &self,
        server: usize,
        event: &Event,
        origin: Origin,
        action: &str,
        paper: &'static str,
    ) -> Finding {
        let sentence = format!("server {server} {action}");
        let text = format!("at {}, {sentence}", seconds(event.at));
        // One mistake has one name, whatever its servers, indexes and times are.
        let name = action.replace(|sign: char| sign.is_ascii_digit(), "");
        Finding {
            event: event.number + 1,
            action: Some(ActionEnd { at: event.at, next_event: event.number + 1 }),
            evidence: vec![paper.to_owned()],
            is_linked: self.is_linked,
            // A counterexample is still recognised by the check that has failed.
            step: self.step.as_ref().map(|step| RejectedStep {
                check: step.check,
                sentence,
                paper,
                rule: None,
                is_isolated: false,
            }),
            ..Finding::new(Kind::WrongStep, &name, Some(server), text, origin)
        }
    }

    /// The origin is only where the bug showed. That is the default for a decision and for a stuck link.
    pub(crate) fn symptom(self) -> Finding {
        Finding { has_right_inputs: false, ..self }
    }

    /// The origin is the cause, because the run shows that its inputs were right.
    pub(crate) fn with_right_inputs(self) -> Finding {
        Finding { has_right_inputs: true, ..self }
    }

    /// Whether a location of this finding may be called the cause. For Raft, only its variables can establish that,
    /// because a message does not show the state from which it was made.
    pub(crate) fn may_be_cause(&self) -> bool {
        let is_of_raft = self.kind == Kind::WrongStep && self.life.is_none();
        self.has_right_inputs && (!is_of_raft || self.step.as_ref().is_some_and(|step| step.is_isolated))
    }

    /// Adds the rule or the usual causes, which must begin with that label.
    pub(crate) fn with_note(mut self, note: &str) -> Finding {
        match self.kind {
            Kind::Cause => self.text = format!("{}\n{note}", self.text),
            _ => self.evidence.push(note.to_owned()),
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
