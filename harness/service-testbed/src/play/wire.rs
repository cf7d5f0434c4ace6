//! [`Wire`]: decides the fate of each message of a scenario, by the roles of its sender and its receiver.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use labrpc::{Envelope, Fate, Kind, Method, Notice};
use parking_lot::Mutex;
use test_runner::events::{Endpoint, Groups};
use test_runner::observe;

use super::lab::{CONTROLLER, Lab};
use super::moves::{Filter, Messages, Trouble, TroubleKind, Verb};
use crate::{AnyServer, Testbed};

/// The caller learns of the loss soon, so that a scenario does not wait for its timeouts.
const LOST: Fate = Fate::Drop(Notice::AtOnce);

/// The state of the network's rule. Clones refer to the same one, and only observers lock it.
#[derive(Clone)]
pub(super) struct Wire(Arc<Mutex<WireState>>);

pub(super) struct WireState {
    lab: Lab,
    groups: Groups,
    /// The servers that take themselves for leaders.
    pub(super) leaders: BTreeSet<usize>,
    /// The servers that are cut off from their peers.
    pub(super) cut: BTreeSet<usize>,
    /// If several match, the last one decides.
    pub(super) filters: Vec<Filter>,
    /// The calls of each client's last operation, by its name on the network.
    calls: BTreeMap<String, OperationCalls>,
    retired: BTreeSet<String>,
    /// The messages that troubles have hit, by the number of their operation's move.
    pub(super) hits: BTreeMap<usize, TroubledCall>,
    /// The requests that wait for `release`, oldest first.
    pub(super) late: Vec<LateRequest>,
    /// When one group last called another.
    pub(super) last_hand_over: Duration,
}

struct OperationCalls {
    /// The number of the move that began the operation.
    number: usize,
    trouble: Option<Trouble>,
    /// Whether it asks for the configuration on purpose.
    is_of_configuration: bool,
    /// The requests to leaders, and the replies from leaders.
    requests: u32,
    replies: u32,
    /// The groups that have replied, apart from the one with the configurations.
    repliers: BTreeSet<u64>,
    is_cut_off: bool,
}

/// The call that a trouble has hit.
#[derive(Clone, Copy)]
pub(super) struct TroubledCall {
    pub(super) method: &'static str,
    pub(super) server: usize,
    /// The group of that server, if a controller has made the call.
    pub(super) of_controller: Option<u64>,
}

/// A request that is held, or whose copy is.
#[derive(Clone)]
pub(super) struct LateRequest {
    pub(super) method: &'static Method,
    pub(super) args: Vec<u8>,
    pub(super) server: usize,
    /// Whether that server has crashed since. The network then has dropped the request.
    pub(super) is_dropped: bool,
}

impl Wire {
    /// Takes control of the network.
    pub(super) fn control(testbed: &Testbed<AnyServer>, lab: Lab) -> Wire {
        let (leaders, cut, filters, calls, retired, hits, late, last_hand_over) = Default::default();
        let groups = testbed.cluster().groups().clone();
        let links =
            WireState { lab, groups, leaders, cut, filters, calls, retired, hits, late, last_hand_over };
        let wire = Wire(Arc::new(Mutex::new(links)));
        let its = wire.clone();
        testbed
            .network()
            .intercept(move |message| its.with(|links| links.fate(message)).unwrap_or(Fate::Default));
        wire
    }

    pub(super) fn with<T>(&self, look: impl FnOnce(&mut WireState) -> T) -> T {
        observe(|| look(&mut self.0.lock()))
    }
}

impl WireState {
    /// The client with this name on the network begins an operation.
    pub(super) fn begin(
        &mut self,
        client: &str,
        number: usize,
        trouble: Option<Trouble>,
        is_of_configuration: bool,
    ) {
        let (requests, replies, repliers, is_cut_off) = Default::default();
        let calls =
            OperationCalls { number, trouble, is_of_configuration, requests, replies, repliers, is_cut_off };
        self.calls.insert(client.to_owned(), calls);
    }

    /// Ends the lasting trouble of one client, or those of all and the filters.
    pub(super) fn calm(&mut self, client: Option<&str>) {
        for (_, calls) in
            self.calls.iter_mut().filter(|(name, _)| client.is_none_or(|client| client == *name))
        {
            (calls.trouble, calls.is_cut_off) = (None, false);
        }
        if client.is_none() {
            self.filters.clear();
        }
    }

    pub(super) fn note_crash(&mut self, servers: &[usize]) {
        self.leaders.retain(|leader| !servers.contains(leader));
        self.late.iter_mut().for_each(|request| request.is_dropped |= servers.contains(&request.server));
    }

    pub(super) fn retire(&mut self, client: &str) {
        self.retired.insert(client.to_owned());
    }

    /// Whether its trouble keeps a client's operation from returning.
    pub(super) fn blocks(&self, client: &str) -> bool {
        self.calls.get(client).is_some_and(|calls| {
            let kind = calls.trouble.map(|trouble| trouble.kind);
            calls.is_cut_off || kind == Some(TroubleKind::ReachMinority) && !self.cut.is_empty()
        })
    }

    /// Whether a request of the client's operation has been on its way to a leader.
    pub(super) fn has_asked_leader(&self, client: &str) -> bool {
        self.calls.get(client).is_some_and(|calls| calls.requests > 0)
    }

    /// The group that has answered a client's last operation, unless several have replied to it.
    pub(super) fn only_replier(&self, client: &str) -> Option<u64> {
        let repliers = &self.calls.get(client)?.repliers;
        repliers.first().copied().filter(|_| repliers.len() == 1)
    }

    /// Whether a filter keeps these messages from arriving.
    pub(super) fn stops(&self, messages: &[Messages]) -> bool {
        self.filters.iter().any(|filter| filter.verb != Verb::Copy && messages.contains(&filter.messages))
    }

    /// `None` if the message is delivered as usual.
    fn fate(&mut self, message: &Envelope<'_>) -> Option<Fate> {
        let (caller, callee) = match message.kind {
            Kind::Request => (message.from, message.to),
            Kind::Reply => (message.to, message.from),
        };
        let server = Endpoint::of(callee).server()?;
        let fate = match Endpoint::of(caller).server() {
            Some(other) => {
                self.fate_between_groups(message.kind, [other, server].map(|end| self.groups.id_of(end)))
            }
            None if self.retired.contains(caller) => Some(LOST),
            None => self.fate_of_call(message, caller, server),
        };
        if message.kind == Kind::Request && matches!(fate, Some(Fate::Hold | Fate::Keep)) {
            let (method, args) = (message.method, message.args.to_vec());
            self.late.push(LateRequest { method, args, server, is_dropped: false });
        }
        fate
    }

    fn fate_between_groups(&mut self, kind: Kind, [caller, callee]: [u64; 2]) -> Option<Fate> {
        let messages = match kind {
            _ if caller == callee => return None,
            Kind::Request if callee == CONTROLLER => Messages::Queries,
            Kind::Reply if callee == CONTROLLER => return None,
            Kind::Request => Messages::Requests,
            Kind::Reply => Messages::Replies,
        };
        if messages == Messages::Requests {
            self.last_hand_over = test_runner::now();
        }
        let applies =
            |filter: &&Filter| filter.messages == messages && filter.caller.is_none_or(|id| id == caller);
        Some(match self.filters.iter().rfind(applies)?.verb {
            Verb::Drop => LOST,
            Verb::Hold => Fate::Hold,
            Verb::Copy => Fate::Keep,
        })
    }

    fn fate_of_call(&mut self, message: &Envelope<'_>, client: &str, server: usize) -> Option<Fate> {
        use TroubleKind::{
            CopyRequest, CopyRequests, DropLink, DropReply, DropRequest, DropRequests, HoldReply,
            HoldRequest, ReachMajority, ReachMinority,
        };
        let calls = self.calls.get_mut(client)?;
        if calls.is_cut_off {
            return Some(LOST);
        }
        let has_configuration = !self.lab.groups().is_empty() && self.groups.id_of(server) == CONTROLLER;
        if has_configuration && !calls.is_of_configuration {
            return None;
        }
        let (is_request, is_cut) = (message.kind == Kind::Request, self.cut.contains(&server));
        calls.repliers.extend((!is_request).then(|| self.groups.id_of(server)));
        let is_out_of_reach = match calls.trouble.map(|trouble| trouble.kind) {
            Some(ReachMinority) => !is_cut && !self.cut.is_empty(),
            Some(ReachMajority) => is_cut,
            _ => false,
        };
        if is_request && is_out_of_reach {
            return Some(LOST);
        }
        // A single server, such as the store of lab 5's configurations, has no leader.
        let is_single = !self.lab.is_replicated || has_configuration && self.lab.has_controllers();
        if !(is_single || self.leaders.contains(&server)) {
            return None;
        }
        let count = if is_request { &mut calls.requests } else { &mut calls.replies };
        *count += 1;
        let Trouble { kind, nth } = calls.trouble?;
        let fate = match (kind, is_request) {
            (CopyRequests, true) if *count >= nth => Fate::Keep,
            _ if *count != nth => return None,
            (DropRequest | DropRequests, true) | (DropReply | DropLink, false) => LOST,
            (HoldRequest, true) | (HoldReply, false) => Fate::Hold,
            (CopyRequest, true) => Fate::Keep,
            _ => return None,
        };
        calls.is_cut_off = kind.cuts_client_off();
        let of_controller =
            (calls.is_of_configuration && self.lab.has_controllers()).then(|| self.groups.id_of(server));
        self.hits.entry(calls.number).or_insert(TroubledCall {
            method: message.method.method,
            server,
            of_controller,
        });
        Some(fate)
    }
}
