//! Controls single messages by their sender and receiver. Their content is not read, because the student defines it.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use labrpc::{Fate, Kind, MessageId, MessageRules, Notice, Priority};
use parking_lot::Mutex;
use test_runner::events::Endpoint;
use test_runner::{Node, Run, no_preempt, rules};

use crate::clerks::Clerks;
use crate::history::Recordable;
use crate::limits::MESSAGE;
use crate::network::SharedNetwork;
use crate::testbed::Testbed;

/// The messages that the test's [script](labrpc::Network::script) holds, by [`Fate::Hold`] or [`Fate::Keep`].
#[derive(Clone)]
pub struct HeldMessages {
    network: SharedNetwork,
    /// The messages that were already held when the watch began. They are ignored.
    earlier: Vec<MessageId>,
}

impl HeldMessages {
    /// Tracks the messages that are held from now on.
    pub fn watch<N: Node>(testbed: &Testbed<N>) -> HeldMessages {
        HeldMessages::on(SharedNetwork::of(testbed.cluster()))
    }

    fn on(network: SharedNetwork) -> HeldMessages {
        HeldMessages { earlier: network.script().held(), network }
    }

    /// Delivers all held messages, oldest first, and returns their number.
    pub fn release(&self) -> usize {
        self.release_each(|| ())
    }

    /// Like [`release`](HeldMessages::release), and calls `after_each` after each message.
    pub fn release_each(&self, mut after_each: impl FnMut()) -> usize {
        self.ids().map(|id| self.network.release(id)).inspect(|_| after_each()).map(usize::from).sum()
    }

    /// Delivers the oldest held message, if there is one.
    pub fn release_oldest(&self) {
        if let Some(id) = self.ids().next() {
            self.network.release(id);
        }
    }

    fn ids(&self) -> impl Iterator<Item = MessageId> {
        self.network.script().held().into_iter().filter(|id| !self.earlier.contains(id))
    }
}

/// The senders or receivers to which a rule of a [`MessageControl`] applies.
#[derive(Clone, Copy, Debug)]
pub enum End {
    /// The clerk with this number.
    Clerk(usize),
    /// The server with this number.
    Server(usize),
    /// Every server.
    AnyServer,
}

impl End {
    fn includes(self, endpoint: Endpoint) -> bool {
        match self {
            End::Clerk(clerk) => endpoint == Endpoint::Clerk(clerk),
            End::Server(server) => endpoint == Endpoint::Server(server),
            End::AnyServer => endpoint.server().is_some(),
        }
    }
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            End::Clerk(clerk) => f.write_str(&crate::clerk_name(*clerk)),
            End::Server(server) => write!(f, "server {server}"),
            End::AnyServer => f.write_str("any server"),
        }
    }
}

/// Writes the test's [script](labrpc::Network::script). If several rules match, the newest decides. Messages without
/// a rule are delivered, whatever the network's faults. Clones refer to the same control.
///
/// A rule is meant for an operation, so it leaves out the `Clerk::new` of a clerk that reaches all servers.
#[derive(Clone)]
pub struct MessageControl {
    run: Run,
    rules: MessageRules,
    /// For each rule of [`next`](MessageControl::next): whether a message has matched it.
    used: Arc<Mutex<Vec<Arc<AtomicBool>>>>,
    held: HeldMessages,
    why_unanswered: Arc<dyn Fn() -> String + Send + Sync>,
    is_of_new: Arc<dyn Fn(&labrpc::Envelope<'_>) -> bool + Send + Sync>,
}

impl MessageControl {
    /// Takes control of the network of these clerks, in place of any earlier control.
    pub fn new<M: Recordable>(clerks: &Arc<Clerks<M>>) -> MessageControl {
        let (waiting, made) = (clerks.clone(), clerks.clone());
        let control = MessageControl {
            run: clerks.run.clone(),
            rules: clerks.network.script(),
            used: Arc::default(),
            held: HeldMessages::on(clerks.network.clone()),
            why_unanswered: Arc::new(move || waiting.why_unanswered()),
            is_of_new: Arc::new(move |message| made.is_of_new(message)),
        };
        control.calm();
        control
    }

    /// Sets the fate of the next message of this kind.
    pub fn next(&self, kind: Kind, from: End, to: End, fate: Fate) {
        let (run, is_used) = (self.run.clone(), Arc::new(AtomicBool::new(false)));
        no_preempt(|| self.used.lock().push(is_used.clone()));
        self.add("the next", (kind, from, to), fate, move || {
            let is_first = !is_used.swap(true, Ordering::SeqCst);
            run.notify();
            is_first
        });
    }

    /// Sets the fate of all messages of this kind from now on.
    pub fn all(&self, kind: Kind, from: End, to: End, fate: Fate) {
        self.add("each", (kind, from, to), fate, || true);
    }

    /// Ends all rules, and then drops each server's first reply to each method. The caller learns of the first loss by
    /// `notice`, and of the others at once, so that it does not wait for a timeout at every server.
    pub(crate) fn lose_first_replies(&self, to: End, notice: Notice) {
        self.calm();
        let (lost, is_of_new) = (Mutex::new(BTreeSet::new()), self.is_of_new.clone());
        self.rules.add(
            Priority::Normal,
            format!("drop the first reply of each server to {to}"),
            move |message| {
                if message.kind != Kind::Reply || !to.includes(Endpoint::of(message.to)) || is_of_new(message)
                {
                    return None;
                }
                no_preempt(|| {
                    let mut lost = lost.lock();
                    let notice = if lost.is_empty() { notice } else { Notice::AtOnce };
                    lost.insert((Endpoint::of(message.from), message.method.method))
                        .then_some(Fate::Drop(notice))
                })
            },
        );
    }

    /// Ends all rules. Held messages stay held.
    pub fn calm(&self) {
        self.rules.replace(Priority::Low, "deliver all other messages", |_| Some(Fate::Deliver));
        no_preempt(|| self.used.lock().clear());
    }

    /// Demands that every rule for a [next](MessageControl::next) message is used within [`MESSAGE`]. Otherwise
    /// fails, and says that `what` has not happened. In real time it only prints a warning, because a loaded machine
    /// may have caused an election.
    #[track_caller]
    pub fn wait(&self, what: &str) {
        if !self.run.demand(MESSAGE).wait(&mut || self.are_all_used()) {
            let why = (self.why_unanswered)();
            self.run.fail_if_virtual(
                &rules::CLERKS_ANSWERED,
                format!("{what} has not happened within {MESSAGE}{why}"),
            );
        }
    }

    /// Like [`wait`](MessageControl::wait), for messages that a correct solution need not send. Returns whether they
    /// came. If not, the run counts as not exercised, with the text `missed`.
    #[must_use]
    pub fn prepare(&self, missed: &str) -> bool {
        self.run.prepare(MESSAGE.duration(), missed, || self.are_all_used().then_some(())).is_some()
    }

    /// Like [`prepare`](MessageControl::prepare), for one of several rounds: it notes nothing.
    #[must_use]
    pub fn comes_within(&self, patience: Duration) -> bool {
        self.run.wait_until(patience, || self.are_all_used().then_some(())).is_some()
    }

    fn are_all_used(&self) -> bool {
        no_preempt(|| self.used.lock().iter().all(|is_used| is_used.load(Ordering::SeqCst)))
    }

    /// Delivers all held messages, oldest first, and returns their number.
    pub fn release(&self) -> usize {
        self.held.release()
    }

    /// Delivers the oldest held message, if there is one.
    pub fn release_oldest(&self) {
        self.held.release_oldest();
    }

    fn add(
        &self,
        which: &str,
        (kind, from, to): (Kind, End, End),
        fate: Fate,
        applies: impl Fn() -> bool + Send + Sync + 'static,
    ) {
        let what = if kind == Kind::Request { "request" } else { "reply" };
        let is_of_new = self.is_of_new.clone();
        self.rules.add(Priority::Normal, format!("{fate} {which} {what} from {from} to {to}"), move |it| {
            let is_meant =
                it.kind == kind && from.includes(Endpoint::of(it.from)) && to.includes(Endpoint::of(it.to));
            (is_meant && !is_of_new(it) && applies()).then_some(fate)
        });
    }
}
