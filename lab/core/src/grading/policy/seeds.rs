//! The seeds of a graded test: the published ones, and those that follow from the secret.

use std::time::Duration;

use hmac_sha256::HMAC;
use serde::{Deserialize, Serialize};

use super::Policy;
use crate::engine::batches::Batches;
use crate::engine::workspace::short_name;
use crate::grading::scoring::Scoring;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SeedPolicy {
    pub published: Published,
    /// The number of seeds derived from the secret.
    pub derived: u32,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Published {
    pub first: u64,
    pub count: u32,
}

impl Default for SeedPolicy {
    fn default() -> SeedPolicy {
        SeedPolicy { published: Published { first: 1, count: 10 }, derived: 20 }
    }
}

impl SeedPolicy {
    /// The seeds of a test without duplicates: first the published ones, then those derived from the secret.
    pub fn seeds(self, secret: &str, assignment: &str, test: &str) -> Vec<u64> {
        let Published { first, count } = self.published;
        let mut seeds: Vec<u64> = (first..first.saturating_add(count.into())).collect();
        let wanted = seeds.len() + self.derived as usize;
        for number in 0_u64.. {
            if seeds.len() >= wanted {
                break;
            }
            let seed = derive(secret, assignment, short_name(test), number);
            if !seeds.contains(&seed) {
                seeds.push(seed);
            }
        }
        seeds
    }
}

/// Derives a seed with HMAC-SHA256. Without the secret, neither the test's name nor other seeds reveal it. It
/// has 33 bits, so that it is short enough to type.
fn derive(secret: &str, assignment: &str, test: &str, number: u64) -> u64 {
    let mut mac = HMAC::new(secret);
    for part in ["labgrade seeds 1", assignment, test] {
        // Include the lengths, so that different lists of parts never give the same bytes.
        mac.update((part.len() as u64).to_le_bytes());
        mac.update(part);
    }
    mac.update(number.to_le_bytes());
    let digest = mac.finalize();
    digest.iter().take(8).fold(0, |seed, byte| seed << 8 | u64::from(*byte)) >> 31
}

impl Policy {
    /// The seeds of a test without duplicates, the published ones first.
    pub fn seeds_of(&self, test: &str) -> Vec<u64> {
        self.seeds.seeds(self.secret.as_deref().unwrap_or_default(), &self.assignment, test)
    }

    /// The batches in which the seeds of a test are tried.
    pub fn batches_of(&self, test: &str) -> Batches {
        let cpu_max = Duration::from_secs(self.limits.test_s);
        let mut batches = Batches::graded(&self.seeds_of(test), self.seeds.published.count as usize, cpu_max);
        batches.own_rules = (self.scoring == Scoring::ByRule).then(|| self.own_rules_of(test));
        batches
    }

    /// Whether this may be the students' copy of a policy with secret seeds, which does not say so.
    pub fn may_lack_seeds(&self) -> bool {
        self.secret.is_none()
    }
}
