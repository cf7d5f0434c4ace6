//! The steps of the counterparts of MIT's tests. They wait as long as MIT's helpers, and repeat a call that fails.

use std::time::Duration;

use labtest::{rules, servers};

use super::limits::MIT_WAIT;
use super::{ALL, Config, Submit};

/// The pause before failed calls are repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

impl Config {
    /// Like [`increment`](Config::increment), with MIT's patience.
    #[track_caller]
    pub(crate) fn mit_increment(&self, majority: &[usize], times: usize) {
        for _ in 0..times {
            self.mit_increment_at_once(majority, 1);
        }
    }

    /// Makes simultaneous calls on the leader of these servers, until this many have succeeded. A leader may refuse
    /// a call. But it must not apply that operation, because MIT's tests would count it twice.
    #[track_caller]
    pub(crate) fn mit_increment_at_once(&self, majority: &[usize], calls: usize) {
        let (demand, why) = (self.demand(MIT_WAIT), format!("the test has waited for {MIT_WAIT}"));
        let (mut missing, mut failed) = (calls, Vec::new());
        loop {
            if let Some(leader) = self.leader_now().filter(|leader| majority.contains(leader)) {
                let submits = Vec::from_iter((0..missing).map(|_| self.submit(leader)));
                for submit in submits {
                    match submit.result(&demand, &why) {
                        Ok(()) => missing -= 1,
                        Err(_) => failed.push(submit),
                    }
                }
            }
            failed.iter().for_each(Submit::check_not_applied);
            if missing == 0 {
                return;
            }
            self.check_under(&rules::NO_AGREEMENT, !demand.is_overdue(), || match failed.len() {
                0 => format!("{} elected no leader within {MIT_WAIT}", servers(majority)),
                failed => format!(
                    "an increment has not succeeded within {MIT_WAIT}: {failed} calls of `submit` failed"
                ),
            });
            self.sleep(RETRY_PAUSE);
        }
    }

    /// Like [`check_copies`](Config::check_copies), with MIT's patience.
    #[track_caller]
    pub(crate) fn mit_check_copies(&self) {
        self.check_copies_within(MIT_WAIT, &|| self.mit_increment(&ALL, 1));
    }

    /// Kills all servers 20 ms after 100 calls have begun on the leader. Each call must return, with any result.
    #[track_caller]
    pub(crate) fn mit_shut_down(&self) {
        self.phase("100 calls begin, and all servers are killed");
        let server = self.leader_now().unwrap_or(0);
        let submits = Vec::from_iter((0..100).map(|_| self.submit(server)));
        self.sleep(Duration::from_millis(20));
        self.all().for_each(|server| self.kill(server));
        let (demand, why) = (self.demand(MIT_WAIT), format!("the server was killed {MIT_WAIT} ago"));
        for submit in submits {
            let _ = submit.result(&demand, &why);
        }
    }
}
