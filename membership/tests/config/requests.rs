//! The functions of lab 2E as the tests call them, and the checks of their results.

use std::fmt::Debug;

use labnode::Start;
use labnode::membership::{self, MemberChange, Members, Refused};
use labtest::{Violation, rules};

use super::Config;
use super::limits::{CHANGE, STEP_DOWN, TRANSFER};
use super::tenure::LeaderCall;

impl Config {
    /// The answer of a server to `members`; empty if it is crashed.
    pub(crate) fn members(&self, server: usize) -> Members {
        let ask = |(node, incarnation): (super::Server, _)| {
            self.run.calling(&incarnation, "members()", || node.raft.membership().members())
        };
        self.cluster.node(server).and_then(ask).unwrap_or_default()
    }

    /// Fails unless each of these servers says that `expected` are the members. `why` says why it must.
    #[track_caller]
    pub(crate) fn check_members(&self, servers: &[usize], expected: &[usize], why: &str) {
        let expected: Members = expected.iter().copied().collect();
        for &server in servers {
            let said = self.members(server);
            self.check_under(&rules::LATEST_CONFIGURATION, said == expected, || {
                Violation::new(format!(
                    "`members` of server {server} returns {said:?}, not {expected:?}\n\
                     this test is about: a server's `members` when {why}"
                ))
                .server(server)
            });
        }
    }

    /// Fails if a running server's members are neither those as of its last applied index, nor a configuration that a
    /// leader has put after that index.
    #[track_caller]
    pub(crate) fn check_configuration(&self, server: usize) {
        let Some(applied) = self.last_applied(server) else { return };
        let (said, committed) = (self.members(server), self.committed_members(applied));
        let is_later =
            self.accepted.lock().iter().any(|(index, members)| *index > applied && *members == said);
        self.check_under(&rules::LATEST_CONFIGURATION, said == committed || is_later, || {
            Violation::new(format!(
                "`members` of server {server} returns {said:?}. But its entries and snapshots up to index \
                 {applied} make {committed:?} the members, and no later entry has the configuration that it \
                 returns."
            ))
            .server(server)
        });
    }

    /// Asks a server for a change. A crashed server answers `NotLeader`.
    #[track_caller]
    pub(crate) fn try_change(&self, server: usize, change: MemberChange) -> Result<Start, Refused> {
        let (node, incarnation) = self.cluster.node(server).ok_or(Refused::NotLeader)?;
        // A server that accepts has committed an earlier command of the test in its term. So it leads already, and its
        // members stay the same until the call.
        let before = self.members(server);
        let after = change.applied_to(&before, self.all().len());
        let call = || {
            let answer = node.raft.membership().change(change);
            self.check_under(&rules::ONE_CHANGE, answer.is_err() || after.is_ok(), || {
                format!("server {server} accepted {change:?} with the members {before:?}, but must answer `Invalid`")
            });
            answer
        };
        let record = || self.cluster.change(&incarnation, change, after.as_ref().unwrap_or(&before), call);
        let start = self.request(server, LeaderCall::Change(change), record)?;
        self.accepted.lock().extend(after.map(|after| (start.index, after)));
        Ok(start)
    }

    /// Asks a leader for a change that it must accept, and returns the index of the configuration.
    #[track_caller]
    pub(crate) fn begin_change(&self, leader: usize, change: MemberChange) -> u64 {
        match self.try_change(leader, change) {
            Ok(start) => start.index,
            Err(why) => self.fail(
                Violation::new(format!(
                    "server {leader} refused {change:?} with `{why:?}`, although it has just committed an \
                     entry as leader, and no other change is in progress"
                ))
                .server(leader),
            ),
        }
    }

    /// Commits a command and then a change, and waits until the running members have applied it. Returns the leader
    /// that accepted it.
    #[track_caller]
    pub(crate) fn change(&self, change: MemberChange) -> usize {
        let leader = self.agree(&format!("before {change:?}"));
        let index = self.begin_change(leader, change);
        let members = self.accepted.lock().last().map(|(_, members)| members.clone()).unwrap_or_default();
        // A leader that leaves need not tell the others of the commit. They learn of it from the next leader's
        // first commit.
        let leaves = !members.contains(&leader);
        let connected =
            Vec::from_iter(self.all().filter(|&server| !leaves && self.cluster.is_connected(server)));
        let demand = self.demand(CHANGE);
        if let Err(why) = self.wait_applied(&connected, index, &membership::encode(&members)) {
            let text = format!("server {leader} accepted {change:?} at index {index}, but {why}");
            self.fail_under(&rules::NO_AGREEMENT, Violation::new(text).server(leader).index(index));
        }
        demand.met();
        self.all().for_each(|server| self.check_configuration(server));
        leader
    }

    /// Demands that a server gives up the lead, if it has it. `why` says why it must.
    #[track_caller]
    pub(crate) fn check_steps_down(&self, server: usize, why: &str) {
        let Some(term) = self.leads(server) else { return };
        let text = format!("server {server} still says that it leads after {STEP_DOWN}, although {why}");
        self.must(
            STEP_DOWN,
            || (self.leads(server) != Some(term)).then_some(()),
            || rules::LEADER_RESIGNS.broken(text).server(server),
        );
    }

    /// Removes a server and then switches it off, so that it cannot disturb the others.
    #[track_caller]
    pub(crate) fn retire(&self, server: usize) {
        self.change(MemberChange::Remove(server));
        self.crash(&[server]);
    }

    /// Fails unless a server refuses a change with this answer. `because` describes the state that calls for it.
    #[track_caller]
    pub(crate) fn check_refuses(
        &self,
        server: usize,
        change: MemberChange,
        expected: Refused,
        because: &str,
    ) {
        let answer = self.try_change(server, change);
        self.check_answer(server, &format!("change({change:?})"), answer, expected, because);
    }

    #[track_caller]
    pub(crate) fn check_answer<T: Debug>(
        &self,
        server: usize,
        call: &str,
        answer: Result<T, Refused>,
        expected: Refused,
        because: &str,
    ) {
        self.check(answer.as_ref().err() == Some(&expected), || {
            Violation::new(format!(
                "`{call}` on server {server} returned {answer:?}, not Err({expected:?}): {because}"
            ))
            .server(server)
        });
    }

    /// Asks a server to transfer its leadership to `target`. A crashed server answers `NotLeader`.
    pub(crate) fn try_transfer(&self, server: usize, target: usize) -> Result<(), Refused> {
        let (node, incarnation) = self.cluster.node(server).ok_or(Refused::NotLeader)?;
        let record =
            || self.cluster.transfer(&incarnation, target, || node.raft.membership().transfer(target));
        self.request(server, LeaderCall::Transfer, record)
    }

    /// Asks a leader for a transfer that it must accept.
    #[track_caller]
    pub(crate) fn begin_transfer(&self, leader: usize, target: usize) {
        if let Err(why) = self.try_transfer(leader, target) {
            let text = format!(
                "server {leader} leads, but refused to hand over to the member {target} with `{why:?}`"
            );
            self.fail_under(&rules::TRANSFER_ENDS, Violation::new(text).servers([leader, target]));
        }
    }

    /// Hands the leadership to a server that can be reached. It must win the very next term.
    #[track_caller]
    pub(crate) fn transfer(&self, leader: usize, target: usize) {
        let next = self.leads(leader).unwrap_or(0) + 1;
        self.begin_transfer(leader, target);
        let is_elected = self.demand(TRANSFER).wait(&mut || self.leads(target).is_some());
        self.check_under(&rules::TRANSFER_ENDS, is_elected && self.leads(target) == Some(next), || {
            let text = format!(
                "server {leader} accepted a transfer, but server {target} was not elected in term {next} \
                 within {TRANSFER}"
            );
            Violation::new(text).servers([leader, target]).term(next)
        });
    }
}
