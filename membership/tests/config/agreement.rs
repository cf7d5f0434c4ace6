//! Elections and agreement among the members.

use std::time::Duration;

use labnode::Start;
use labnode::membership::{self, Members};
use labtest::{Demand, Rule, Violation, rules, servers, show};

use super::limits::{CHANGE, CHOSEN_LEADER, MEMBERS_AGREE};
use super::tenure::LeaderCall;
use super::{Config, ELECTIONS};

/// How often a test elects its first leader. A server whose requests were lost may have a higher term, and depose it.
const FIRST_ELECTIONS: usize = 5;

/// The drift of the slowed clocks, in parts per million: they run at a quarter of the normal speed.
const SLOW_PPM: i64 = -750_000;

/// The drift of a clock that runs at twice the normal speed. With it, even a server with long timeouts stands about six
/// times in its turn, so lost votes seldom cost it the turn.
const FAST_PPM: i64 = 1_000_000;

impl Config {
    /// Lets `server` win an election, and returns at once when it leads. No other server's requests arrive meanwhile.
    #[track_caller]
    pub(crate) fn elect(&self, server: usize) -> u64 {
        self.links.set_speaker(Some(server));
        self.favour(Some(server));
        let not_elected = || {
            let text = format!(
                "server {server} did not say that it leads within {CHOSEN_LEADER}. Its `members` returns {:?}\n\
                 this test is about: the only candidate wins if its log is up to date, and it reaches a majority of \
                 the latest configuration in that log",
                self.members(server)
            );
            rules::NO_AGREEMENT.broken(text).server(server)
        };
        let term = self.must(CHOSEN_LEADER, || self.leads(server), not_elected);
        self.favour(None);
        self.links.set_speaker(None);
        term
    }

    /// Slows down the clocks of all other servers, so that `server` is the first to time out. `None` ends this.
    fn favour(&self, server: Option<usize>) {
        for other in self.all() {
            self.cluster.set_drift(other, if server.is_some_and(|it| it != other) { SLOW_PPM } else { 0 });
            self.tenures.forget(other);
        }
    }

    /// Waits for a leader among `side`, until `demand` is overdue.
    ///
    /// With changing members, chance alone can take very long. A voter with an old configuration starts elections that
    /// it cannot win, and does not ask the only candidate that can. That candidate learns each new term too late. So
    /// after a few elections, each server in turn is favoured.
    fn wait_for_leader(&self, side: &[usize], demand: &Demand) -> Option<usize> {
        let leader = || Some(side.iter().filter_map(|&it| Some((self.leads(it)?, it))).max()?.1);
        let mut turns = side.iter().cycle().take_while(|_| !demand.is_overdue());
        self.poll(ELECTIONS, leader).or_else(|| {
            let leader = turns.find_map(|&server| {
                self.favour(Some(server));
                self.cluster.set_drift(server, FAST_PPM);
                self.poll(ELECTIONS, leader)
            });
            self.favour(None);
            leader
        })
    }

    /// The usual beginning: server 0 is elected, and commits a command, so that it is ready for a change.
    #[track_caller]
    pub(crate) fn begin(&self) {
        self.phase("elect server 0, and commit a command in its term");
        for _ in 0..FIRST_ELECTIONS {
            self.elect(0);
            if self.agree("first") == 0 {
                return;
            }
        }
        let text = format!(
            "server 0 was elected {FIRST_ELECTIONS} times, and each time lost its lead without a fault"
        );
        self.fail_under(&rules::NO_AGREEMENT, Violation::new(text).server(0));
    }

    /// Gives a command to a server. Returns `None` if it refuses or is crashed.
    pub(crate) fn start(&self, server: usize, command: &str) -> Option<Start> {
        let (node, incarnation) = self.cluster.node(server)?;
        let offer =
            || self.cluster.offer(&incarnation, command.as_bytes(), || node.raft.start(command.into()));
        self.request(server, LeaderCall::Start, offer).ok()
    }

    /// Gives a command to the leader until all running and connected members have applied it. Returns the leader.
    #[track_caller]
    pub(crate) fn agree(&self, command: &str) -> usize {
        self.agree_among(
            &Vec::from_iter(self.all().filter(|&server| self.cluster.is_connected(server))),
            command,
        )
    }

    /// Like [`agree`](Config::agree), for the servers on one side of a partition.
    #[track_caller]
    pub(crate) fn agree_among(&self, side: &[usize], command: &str) -> usize {
        self.agree_under(&rules::NO_AGREEMENT, side, command)
    }

    /// Like [`agree_among`](Config::agree_among), but its failure names `rule`.
    #[track_caller]
    pub(crate) fn agree_under(&self, rule: &'static Rule, side: &[usize], command: &str) -> usize {
        let mut last = "none of them said that it leads".to_string();
        let demand = self.demand(MEMBERS_AGREE);
        let mut attempt = || {
            let leader = self.wait_for_leader(side, &demand)?;
            last = format!("server {leader} said that it leads, but `start` refused the command");
            let Start { index, term } = self.start(leader, command)?;
            let applied = self.wait_applied(side, index, command.as_bytes());
            applied
                .map_err(|why| {
                    last = format!("server {leader} accepted it at index {index} in term {term}, but {why}")
                })
                .ok()?;
            Some(leader)
        };
        let mut agreed = None;
        let _ = demand.wait(&mut || {
            agreed = attempt();
            agreed.is_some()
        });
        let Some(leader) = agreed else {
            let (command, side) = (show(command.as_bytes()), servers(side));
            self.fail_under(rule, format!("{side} did not agree on {command} within {MEMBERS_AGREE}: {last}"))
        };
        self.all().for_each(|server| self.check_configuration(server));
        leader
    }

    /// Waits until the running members in `side` have applied `command` at `index`. The error says what
    /// happened instead.
    pub(super) fn wait_applied(&self, side: &[usize], index: u64, command: &[u8]) -> Result<(), String> {
        let outcome = || {
            let applied = self.cluster.applied().lock().command(index).map(<[u8]>::to_vec);
            match applied {
                None => Err("no server has applied that index".to_string()),
                Some(other) if other != command => Err(format!("{} was applied there", show(&other))),
                Some(_) => {
                    let members = self.committed_members(index);
                    let lags = |it: &usize| {
                        members.contains(it) && self.last_applied(*it).is_some_and(|last| last < index)
                    };
                    match &Vec::from_iter(side.iter().copied().filter(lags))[..] {
                        [] => Ok(()),
                        lagging => Err(format!(
                            "it was not applied by {} of the members {members:?}",
                            servers(lagging)
                        )),
                    }
                }
            }
        };
        self.wait_until(CHANGE.duration(), || outcome().ok()).map_or_else(outcome, Ok)
    }

    /// The configuration as of an index that some server has applied.
    pub(super) fn committed_members(&self, index: u64) -> Members {
        let applied = self.cluster.applied().lock();
        let latest = (1..=index).rev().find_map(|index| membership::decode(applied.command(index)?));
        latest.unwrap_or_else(|| self.initial.clone())
    }

    /// The configurations in which a majority may still be needed: the committed one, and all that were
    /// accepted after it.
    pub(crate) fn possible_configurations(&self) -> Vec<Members> {
        let applied = self.cluster.applied().lock().highest();
        let mut possible = vec![self.committed_members(applied)];
        possible.extend(self.accepted.lock().iter().filter(|it| it.0 > applied).map(|it| it.1.clone()));
        possible
    }

    /// Fails if any server applies `index` within the next second. `why` says why none may.
    #[track_caller]
    pub(crate) fn check_not_committed(&self, index: u64, why: &str) {
        self.sleep(Duration::from_secs(1));
        let appliers = self.cluster.applied().lock().ever(index);
        self.check_under(&rules::COMMIT, appliers.is_empty(), || {
            let appliers = servers(&appliers);
            Violation::new(format!(
                "{appliers} applied index {index}, although the test has kept it from a majority\n\
                 this test is about: no commit while {why}"
            ))
            .index(index)
        });
    }
}
