//! Controls single messages by their sender and receiver. Tests cannot select them by content, because the student
//! defines their format.

use labrpc::{Envelope, Fate, Kind};
use service_testbed::{Endpoint, HeldMessages};

use super::{CONTROLLER, Config, SERVERS};

/// The sender or the receiver of a message, with its role in this lab.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// A clerk of the store, by its number.
    Clerk(usize),
    /// A server of the controller.
    Controller,
    /// A server of a group: the group's id, and its number among all servers.
    Member(u64, usize),
    /// The test itself.
    Other,
}

impl End {
    pub(crate) fn of(endpoint: Endpoint) -> End {
        match endpoint {
            Endpoint::Clerk(clerk) => End::Clerk(clerk),
            Endpoint::Server(server) => match SERVERS.id_of(server) {
                CONTROLLER => End::Controller,
                id => End::Member(id, server),
            },
            Endpoint::Other => End::Other,
        }
    }
}

/// A message, described by its sender and receiver.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Letter {
    pub(crate) from: End,
    pub(crate) to: End,
    pub(crate) kind: Kind,
    pub(crate) bytes: usize,
    /// Whether it goes from one group to another, and is no idle repetition: see [`Config::expect_hand_over`].
    pub(crate) is_of_hand_over: bool,
}

impl Letter {
    pub(super) fn of(envelope: &Envelope<'_>) -> Letter {
        Letter {
            from: End::of(Endpoint::of(envelope.from)),
            to: End::of(Endpoint::of(envelope.to)),
            kind: envelope.kind,
            bytes: envelope.size(),
            is_of_hand_over: false,
        }
    }

    /// Whether the message goes from one group to another.
    pub(crate) fn is_between_groups(&self) -> bool {
        matches!((self.from, self.to), (End::Member(from, _), End::Member(to, _)) if from != to)
    }

    /// Whether the message goes from one server of the group to another. Then it belongs to Raft.
    pub(crate) fn is_within(&self, id: u64) -> bool {
        matches!((self.from, self.to), (End::Member(from, _), End::Member(to, _)) if from == id && to == id)
    }
}

impl Config {
    /// Lets `decide` set the fate of each message from now on. It replaces any earlier `decide`.
    #[track_caller]
    pub(crate) fn decide(&self, decide: impl Fn(Letter) -> Fate + Send + Sync + 'static) {
        // With the box, the network's rules are compiled once, and not for each closure.
        self.decide_boxed(Box::new(decide));
    }

    #[track_caller]
    fn decide_boxed(&self, decide: Box<dyn Fn(Letter) -> Fate + Send + Sync>) {
        let contact = self.last_contact.clone();
        self.network().intercept(move |envelope| {
            decide(Letter { is_of_hand_over: contact.is_of_hand_over(envelope), ..Letter::of(envelope) })
        });
    }

    /// Like [`decide`](Config::decide): gives this fate to the messages for which `selects` returns true.
    #[track_caller]
    pub(crate) fn decide_for(&self, fate: Fate, selects: impl Fn(Letter) -> bool + Send + Sync + 'static) {
        self.decide(move |letter| if selects(letter) { fate } else { Fate::Default });
    }

    /// Collects the messages that are held from now on.
    pub(crate) fn put_aside(&self) -> HeldMessages {
        HeldMessages::watch(self)
    }

    /// Delivers the held messages, and returns their number.
    pub(crate) fn release(&self, held: &HeldMessages) -> usize {
        held.release()
    }
}
