//! The part of [`Cluster`] for members that change (lab 2E). It tells the oracles what the test asks of a server.

use std::sync::Arc;

use labnode::Start;
use labnode::membership::{self, MemberChange, Members, Refused};

use super::{Cluster, Node};
use crate::events::{EventKind, Request};
use crate::run::Incarnation;

impl<N: Node> Cluster<N> {
    /// Declares that the members can change, and are these at first. Call it after [`watch`](Cluster::watch), and
    /// before any server is started.
    pub fn set_initial_members(&self, initial: &Members) {
        self.run().note(|events, at| events.beside(at, EventKind::Members { initial: initial.into() }));
    }

    /// Asks `incarnation` for a change by calling `call`, and records the answer. `after` is the configuration that the
    /// server appends if it accepts.
    pub fn change(
        &self,
        incarnation: &Arc<Incarnation>,
        change: MemberChange,
        after: &Members,
        call: impl FnOnce() -> Result<Start, Refused>,
    ) -> Result<Start, Refused> {
        let request = match change {
            MemberChange::Add(server) => Request::Add(server),
            MemberChange::Remove(server) => Request::Remove(server),
        };
        let asked = self.run().events(|events| events.next());
        let start = self.ask(incarnation, request, "change()", call)?;
        self.accepted(incarnation, asked, start, &membership::encode(after));
        Ok(start)
    }

    /// Asks `incarnation` to hand its leadership to `target` by calling `call`, and records a refusal.
    pub fn transfer(
        &self,
        incarnation: &Arc<Incarnation>,
        target: usize,
        call: impl FnOnce() -> Result<(), Refused>,
    ) -> Result<(), Refused> {
        self.ask(incarnation, Request::Transfer(target), "transfer()", call)
    }

    fn ask<T>(
        &self,
        incarnation: &Arc<Incarnation>,
        request: Request,
        function: &'static str,
        call: impl FnOnce() -> Result<T, Refused>,
    ) -> Result<T, Refused> {
        let server = incarnation.server();
        self.inner.note_of(server, |life| EventKind::Ask { life, request });
        let answer = self.run().calling(incarnation, function, call).unwrap_or(Err(Refused::NotLeader));
        if let Err(why) = answer {
            self.inner.note_of(server, |life| EventKind::Refuse { life, why });
        }
        answer
    }
}
