//! Records the share of each [`Limit`] that a run uses, and warns of the closest one.

use std::time::Duration;

use super::Run;
use super::busy_machine::IS_OVER_LIMIT;
use crate::limit::Limit;

/// A run that uses more of a limit gets a warning, because another seed may exceed it.
const CLOSE_PERCENT: f64 = 80.0;

/// The largest share of each limit so far, in percent.
#[derive(Default)]
pub(super) struct Shares(Vec<(Limit, f64)>);

impl Shares {
    fn add(&mut self, limit: Limit, percent: f64) {
        match self.0.iter_mut().find(|(known, _)| known.name() == limit.name()) {
            Some((_, largest)) => *largest = largest.max(percent),
            None => self.0.push((limit, percent)),
        }
    }

    /// The text has no figure of this run, so that it is shown once for all tests and seeds.
    fn warning(&self) -> Option<String> {
        let (limit, percent) = self.0.iter().max_by(|one, other| one.1.total_cmp(&other.1))?;
        let [subject, _] = limit.subject();
        (*percent > CLOSE_PERCENT).then(|| {
            format!(
                "a run used over {CLOSE_PERCENT} % of the limit for {subject}, so another seed may fail: see \
                 \"Limits\" in the guide"
            )
        })
    }
}

impl Run {
    /// Whether `used` is within `limit`. If so, records its share of the limit. If not, the caller fails the run.
    #[must_use]
    pub fn is_within(&self, limit: Limit, used: u64) -> bool {
        let is_within = used <= limit.amount();
        IS_OVER_LIMIT.set(!is_within);
        if is_within {
            self.note_share(limit, used);
        }
        is_within
    }

    /// Like [`is_within`](Run::is_within), for a time that was measured while there were no faults.
    #[must_use]
    pub fn is_in_time(&self, limit: Limit, used: Duration) -> bool {
        self.is_within(limit, used.as_nanos() as u64)
    }

    pub(super) fn note_time(&self, limit: Limit, used: Duration) {
        self.note_share(limit, used.as_nanos() as u64);
    }

    fn note_share(&self, limit: Limit, used: u64) {
        let percent = 100.0 * used as f64 / limit.amount().max(1) as f64;
        labsim::observe(|| self.shared.shares.lock().add(limit, percent));
    }

    /// Puts the shares into the run's notes. The runner calls it after a pass. In real time it does nothing,
    /// because the shares depend on the machine.
    pub fn report_margins(&self) {
        if !self.shared.is_simulated {
            return;
        }
        self.note_time(Limit::TEST, self.elapsed());
        labsim::observe(|| {
            let shares = self.shared.shares.lock();
            if let Some(warning) = shares.warning() {
                self.warn(warning);
            }
            if crate::order::order().measures_limits {
                for (limit, percent) in &shares.0 {
                    self.report_cost(&format!("limit {}", limit.name()), "%", *percent);
                }
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_closest_limit_gets_a_warning() {
        let mut shares = Shares::default();
        shares.add(Limit::CALL, 80.0);
        assert_eq!(shares.warning(), None);
        shares.add(Limit::CALL, 85.0);
        shares.add(Limit::TEST, 90.0);
        shares.add(Limit::TEST, 10.0);
        assert!(shares.warning().unwrap().contains("the limit for a whole test,"));
    }
}
