//! [`LateMessages`]: delivers the messages that a scenario has held.

use std::time::Duration;

use labrpc::Client;
use test_cluster::wording::LATE_COPY;
use test_runner::observe;

use super::servers::Servers;
use super::wire::{LateRequest, Wire};
use crate::{AnyServer, HeldMessages, Testbed};

/// Time between two messages, so that they arrive in their order.
const GAP: Duration = Duration::from_millis(5);

pub(super) struct LateMessages<'a> {
    testbed: &'a Testbed<AnyServer>,
    wire: Wire,
    held: HeldMessages,
    /// A client for each server, from which a request goes to a new leader.
    echo: Vec<Client>,
}

impl<'a> LateMessages<'a> {
    pub(super) fn new(testbed: &'a Testbed<AnyServer>, wire: &Wire) -> LateMessages<'a> {
        let (held, echo) = (HeldMessages::watch(testbed), testbed.other_host(LATE_COPY));
        LateMessages { testbed, wire: wire.clone(), held, echo }
    }

    pub(super) fn are_waiting(&self) -> bool {
        !self.testbed.network().script().held().is_empty() || self.wire.with(|links| !links.late.is_empty())
    }

    /// Delivers all of them. A caller sends its request to one server after the other, so a request whose server no
    /// longer leads also goes to the present leader. Returns those, each with its new server.
    pub(super) fn release(&self, servers: &Servers) -> Vec<LateRequest> {
        let late = self.wire.with(|links| std::mem::take(&mut links.late));
        self.held.release_each(|| self.testbed.sleep(GAP));
        let redirected = observe(|| redirected(late, servers));
        for LateRequest { method, args, server, .. } in &redirected {
            drop(self.echo[*server].call_raw(method, args.clone()));
            self.testbed.sleep(GAP);
        }
        redirected
    }
}

/// The requests that no present leader has got, each once, with that leader as their server.
fn redirected(late: Vec<LateRequest>, servers: &Servers) -> Vec<LateRequest> {
    let (mut delivered, mut missed) = (Vec::new(), Vec::new());
    for request in late {
        let Some(leader) = servers.leader(servers.group_of(request.server)) else { continue };
        let has_arrived = request.server == leader && !request.is_dropped;
        let list = if has_arrived { &mut delivered } else { &mut missed };
        list.push(LateRequest { server: leader, ..request });
    }
    let mut redirected: Vec<LateRequest> = Vec::new();
    for request in missed {
        let is_same = |other: &LateRequest| {
            (other.server, other.method.method, &other.args)
                == (request.server, request.method.method, &request.args)
        };
        if !delivered.iter().chain(&redirected).any(is_same) {
            redirected.push(request);
        }
    }
    redirected
}
