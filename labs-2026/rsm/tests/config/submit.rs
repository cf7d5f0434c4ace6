//! [`Submit`]: a call of `submit`, on a thread of its server.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use labtest::events::Suspect;
use labtest::{Demand, Incarnation, no_preempt, rules};
use rsm::SubmitError;
use service_testbed::play::Submission;

use super::counter::{Counted, EQUAL, Increment};
use super::limits::SUBMIT;
use super::{Config, ELECTION};

/// A call that may still be running. Operations are numbered in the order of their calls.
#[must_use]
pub(crate) struct Submit<'a> {
    cfg: &'a Config,
    server: usize,
    incarnation: Arc<Incarnation>,
    number: u64,
    /// The term in which the server led at the call, if it did.
    term: Option<u64>,
    result: Arc<OnceLock<Result<Counted, SubmitError>>>,
}

fn thread_name(operation: u64) -> String {
    Submission { number: operation, ..Submission::default() }.thread()
}

impl Config {
    /// Begins to submit an increment to a living server.
    pub(crate) fn submit(&self, server: usize) -> Submit<'_> {
        self.submit_padded(server, 0)
    }

    /// Like [`submit`](Config::submit), with an operation that is longer by `bytes`.
    pub(crate) fn submit_padded(&self, server: usize, bytes: usize) -> Submit<'_> {
        self.submit_as(self.ledger.next_number(), server, bytes)
    }

    /// Submits the same operation twice in a row. Returns whether both calls succeeded, but the count grew by less.
    pub(crate) fn filters_repetitions(&self, leader: usize) -> bool {
        let before = self.ledger.count();
        (0..2).all(|_| self.submit_as(EQUAL, leader, 0).succeeds()) && self.ledger.count() < before + 2
    }

    fn submit_as(&self, number: u64, server: usize, bytes: usize) -> Submit<'_> {
        self.begin(Submission { number, server, padding: bytes }).expect("the server runs")
    }

    /// Returns `None` if the server is down.
    pub(super) fn begin(&self, Submission { number, server, padding }: Submission) -> Option<Submit<'_>> {
        let life = self.life(server)?;
        let incarnation = life.incarnation.clone();
        let term = self.led_term(server);
        let result = Arc::new(OnceLock::new());
        let (slot, run) = (result.clone(), incarnation.run().clone());
        log::info!("operation {number} is submitted to server {server}");
        incarnation.spawn(thread_name(number), move || {
            let result = life.rsm.submit(Increment { number, padding: "x".repeat(padding) });
            no_preempt(|| {
                slot.get_or_init(|| result);
                run.notify();
            });
        });
        Some(Submit { cfg: self, server, incarnation, number, term, result })
    }

    /// Kills a server, and then calls its `submit`.
    pub(crate) fn kill_and_submit(&self, server: usize) -> Submit<'_> {
        let life = self.life(server).expect("the server runs");
        let incarnation = life.incarnation.clone();
        self.kill(server);
        let (number, result) = (self.ledger.next_number(), Arc::new(OnceLock::new()));
        let slot = result.clone();
        drop(self.spawn(thread_name(number), move || {
            let result = life.rsm.submit(Increment { number, padding: String::new() });
            slot.get_or_init(|| result);
        }));
        Submit { cfg: self, server, incarnation, number, term: None, result }
    }

    fn led_term(&self, server: usize) -> Option<u64> {
        self.cluster().state(server).filter(|state| state.is_leader).map(|state| state.term)
    }
}

impl Submit<'_> {
    pub(crate) fn has_returned(&self) -> bool {
        self.result.get().is_some()
    }

    /// Whether the call was made on one of these servers, which has not crashed since.
    pub(crate) fn runs_on(&self, servers: &[usize]) -> bool {
        servers.contains(&self.server) && self.incarnation.is_alive()
    }

    /// Waits for the result, and fails if it is the reply to another operation. If `demand` is overdue first,
    /// fails with the reason `why` the call should have returned.
    #[track_caller]
    pub(crate) fn result(&self, demand: &Demand, why: &str) -> Result<(), SubmitError> {
        let Submit { cfg, server, number, .. } = *self;
        let _ = demand.wait(&mut || self.has_returned());
        let Some(&result) = self.result.get() else {
            let text =
                format!("`submit` of operation {number} on server {server} has not returned, although {why}");
            cfg.suspect(&Suspect::Waiting(thread_name(number)));
            cfg.fail_under(&rules::CLERKS_ANSWERED, text)
        };
        let other = result?.number;
        cfg.check_under(&rules::LINEARIZABLE, other == number, || {
            cfg.suspect(&Suspect::Function("submit"));
            format!(
                "`submit` of operation {number} on server {server} returned the reply to operation {other}"
            )
        });
        Ok(())
    }

    /// Whether a call to the leader of a connected majority succeeds. It may fail only if the server loses the lead.
    #[track_caller]
    pub(crate) fn succeeds(&self) -> bool {
        let Submit { cfg, server, number, .. } = *self;
        let why = format!("the server has reached a majority for {SUBMIT}");
        let Err(error) = self.result(&cfg.demand(SUBMIT), &why) else { return true };
        let is_deposed = !self.still_leads();
        cfg.check(error == SubmitError::WrongLeader && is_deposed, || {
            cfg.suspect(&Suspect::Function("submit"));
            match is_deposed {
                true => format!("`submit` of operation {number} returned {error:?}, expected WrongLeader"),
                false => format!(
                    "`submit` of operation {number} returned {error:?}, although server {server} reaches a majority, \
                     and says that it still leads"
                ),
            }
        });
        false
    }

    /// Waits for the result of a move, and checks it. Returns it in words, or `None` if the server crashes first. The
    /// player decides how long a call may wait, unless it `is_alone` on a healthy cluster.
    pub(super) fn outcome(&self, is_alone: bool) -> Option<String> {
        if is_alone {
            self.succeeds();
        }
        let has_ended = || (self.has_returned() || !self.incarnation.is_alive()).then_some(());
        while self.cfg.wait_until(ELECTION, has_ended).is_none() {}
        self.result.get()?;
        Some(match self.result(&self.cfg.demand(SUBMIT), "it has returned") {
            Ok(()) => "Ok".to_owned(),
            Err(error) => format!("{error:?}"),
        })
    }

    /// Whether the call fails within `limit`, although its server still leads the same term.
    pub(crate) fn gives_up_within(&self, limit: Duration) -> bool {
        let result = self.cfg.wait_until(limit, || self.result.get().copied());
        result.is_some_and(|result| result.is_err()) && self.still_leads()
    }

    /// For a call that has failed. Fails the run if the operation was applied, and its server has led all along.
    #[track_caller]
    pub(super) fn check_not_applied(&self) {
        let Submit { cfg, server, number, .. } = *self;
        cfg.check(!(cfg.ledger.is_applied(number) && self.still_leads()), || {
            cfg.suspect(&Suspect::Function("submit"));
            format!(
                "`submit` of operation {number} failed, although it was applied, and server {server} says that it \
                 still leads"
            )
        });
    }

    /// Whether the server led at the call, and still leads that term.
    fn still_leads(&self) -> bool {
        self.term.is_some() && self.cfg.led_term(self.server) == self.term
    }

    /// Fails unless the call returns this error in time, for the reason `why`.
    #[track_caller]
    pub(crate) fn check_error(&self, expected: SubmitError, demand: &Demand, why: &str) {
        let Submit { cfg, server, number, .. } = *self;
        let result = self.result(demand, why);
        cfg.check(result == Err(expected), || {
            cfg.suspect(&Suspect::Function("submit"));
            format!(
                "`submit` of operation {number} on server {server} returned {result:?}, expected \
                 {expected:?}: {why}"
            )
        });
    }
}
