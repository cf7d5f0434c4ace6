//! [`Mix`]: the faults and operations that are switched on, and a count of those that met.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::{Rule, Run, Subject, observe};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

/// The strengths from which each feature draws its own. At 0 it is off.
const STRENGTHS: [u32; 5] = [0, 0, 1, 3, 9];

/// Two features meet if one begins during the other, or within this time after it.
const AFTERMATH: Duration = Duration::from_millis(300);

/// The name of a fault or an operation.
pub(crate) type Feature = &'static str;

/// Only observers lock the state.
#[derive(Default)]
pub(crate) struct Mix(Mutex<State>);

#[derive(Default)]
struct State {
    /// Sets of alternatives, such as the operations of a client. At least one of each set is on.
    choices: Vec<Vec<Feature>>,
    strengths: BTreeMap<Feature, u32>,
    /// The end of each feature's latest occurrence.
    ends: BTreeMap<Feature, Duration>,
    meetings: BTreeMap<(Feature, Feature), u64>,
    /// The faults that have not ended, in words.
    in_force: Vec<String>,
}

impl State {
    fn drawn(&self) -> String {
        let on = self.strengths.iter().filter(|(_, strength)| **strength > 0);
        let on = Vec::from_iter(on.map(|(feature, strength)| format!("{feature} ({strength})")));
        on.join(", ")
    }
}

impl Mix {
    fn with<T>(&self, f: impl FnOnce(&mut State) -> T) -> T {
        observe(|| f(&mut self.0.lock()))
    }

    /// Adds a set of alternatives.
    pub(crate) fn declare(&self, features: Vec<Feature>) {
        self.with(|state| state.choices.push(features));
    }

    /// Draws new strengths.
    pub(crate) fn draw(&self, random: &mut StdRng) {
        self.with(|State { choices, strengths, .. }| {
            for features in choices.iter().filter(|features| !features.is_empty()) {
                features.iter().for_each(|feature| _ = strengths.insert(feature, 0));
                while features.iter().all(|feature| strengths[feature] == 0) {
                    let draw = |feature: &Feature| Some((*feature, *STRENGTHS.choose(random)?));
                    strengths.extend(features.iter().filter_map(draw));
                }
            }
        });
    }

    /// The features that are on, with their strengths.
    pub(crate) fn drawn(&self) -> String {
        self.with(|state| state.drawn())
    }

    /// Chooses one of some declared alternatives by their strengths. `None` if there are none.
    pub(crate) fn choose<'a, T>(
        &self,
        items: &'a [T],
        name: fn(&T) -> Feature,
        random: &mut StdRng,
    ) -> Option<&'a T> {
        self.with(|state| items.choose_weighted(random, |item| state.strengths[name(item)]).ok())
    }

    /// Counts an occurrence that begins now.
    pub(crate) fn count(&self, run: &Run, feature: Feature, length: Duration) {
        self.with(|State { ends, meetings, .. }| {
            let now = run.elapsed();
            for (&other, _) in ends.iter().filter(|(_, end)| now <= **end + AFTERMATH) {
                *meetings.entry((feature.min(other), feature.max(other))).or_default() += 1;
            }
            let end = ends.entry(feature).or_default();
            *end = (now + length).max(*end);
        });
    }

    pub(crate) fn set_faults_in_force(&self, faults: Vec<String>) {
        self.with(|state| state.in_force = faults);
    }
}

impl Subject for Mix {
    fn report(&self, _broken: Option<&'static Rule>) -> String {
        self.with(|state| {
            let faults = if state.in_force.is_empty() { "none".into() } else { state.in_force.join("; ") };
            format!("the last mix, with its strengths: {}\nfaults in force: {faults}\n", state.drawn())
        })
    }

    fn summary(&self) -> String {
        self.with(|state| format!("{} of faults and operations", crate::count(state.meetings.len(), "pair")))
    }

    /// Logs every pair, including those that never met. `make survey WHAT=faults` adds the lines of many seeds.
    fn shut_down(&self) {
        self.with(|State { strengths, meetings, .. }| {
            for &one in strengths.keys() {
                for &other in strengths.keys().filter(|other| **other > one) {
                    let times = meetings.get(&(one, other)).unwrap_or(&0);
                    log::trace!(target: "labtest::pairs", "|{one} + {other}|{times}");
                }
            }
        });
    }
}
