//! [`State`]: the results of each test, kept in a file from one session to the next.
//!
//! There is one file for each build of the suites and each kind of time, because the same seed gives another
//! run with another build. The file is written to a temporary name and then renamed, so that killing the
//! command loses no more than a few seconds of work.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use lab_core::engine::suite::Suite;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::Selection;
use lab_core::outcome::run::{FinishedRun, RunResult};
use lab_core::outcome::tally::{FirstFailure, Tally};
use lab_core::outcome::verdict::FailedSeed;
use lab_core::outcome::warnings::Warnings;
use lab_core::system::files::{fingerprint, read_results, write_whole};
use lab_core::terminal::text::folded;
use serde::{Deserialize, Serialize};

/// The number of failing seeds kept for each test and kind of failure. These are the smallest ones.
const SEEDS_MAX: usize = 5;
/// The maximum number of kinds of failure for one test. Further ones are counted together.
const CAUSES_MAX: usize = 50;
/// Their key in the saved state.
const OTHERS: &str = "other causes";
/// The number of files of earlier builds to keep.
const FILES_MAX: usize = 8;

/// The results of all tests.
#[derive(Debug, Default)]
pub(crate) struct State {
    path: PathBuf,
    found: BTreeMap<String, TestRecord>,
}

/// The results of one test.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct TestRecord {
    pub(crate) tried: Seeds,
    failed: u32,
    causes: BTreeMap<String, FailureGroup>,
    #[serde(default, skip_serializing_if = "Warnings::is_empty")]
    warnings: Warnings,
}

/// The failures of one [group](FinishedRun::group).
#[derive(Debug, Default, Serialize, Deserialize)]
struct FailureGroup {
    count: u64,
    /// The smallest seeds, at most [`SEEDS_MAX`].
    seeds: Vec<u64>,
    /// These three are of the [`FailedSeed`] with the smallest seed.
    headline: String,
    rule: Option<String>,
    taught_rule: Option<String>,
}

/// A set of seeds, stored as ranges, because most seeds are consecutive. Each entry maps the first seed of a
/// range to the last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Seeds(BTreeMap<u64, u64>);

impl Seeds {
    pub(crate) fn count(&self) -> u64 {
        self.0.iter().map(|(first, last)| last - first + 1).sum()
    }

    pub(crate) fn has(&self, seed: u64) -> bool {
        self.0.range(..=seed).next_back().is_some_and(|(_, last)| seed <= *last)
    }

    pub(crate) fn add(&mut self, seed: u64) {
        if self.has(seed) {
            return;
        }
        let before = self.0.range(..seed).next_back().filter(|(_, last)| **last + 1 == seed);
        let first = before.map_or(seed, |(first, _)| *first);
        let after = seed.checked_add(1).and_then(|next| self.0.remove(&next));
        self.0.insert(first, after.unwrap_or(seed));
    }
}

impl State {
    /// Reads the results of the selected tests with these builds of their suites. If `fresh`, forgets them.
    pub(crate) fn open(selection: &Selection, time: Time, fresh: bool) -> io::Result<State> {
        let binaries = selection.suites.iter().map(Suite::bytes).collect::<io::Result<Vec<_>>>()?;
        let builds = fingerprint(binaries.iter().map(Vec::as_slice));
        let reports = selection.suites.first().map(|suite| suite.reports()).unwrap_or_default();
        let directory = reports.with_file_name("lab-stress");
        let mut state = State::read(directory.join(format!("{builds:016x}-{time}.json")))?;
        prune(&directory, &state.path)?;
        if fresh {
            state.found.retain(|name, _| selection.tests.iter().all(|test| test.name != *name));
        }
        Ok(state)
    }

    fn read(path: PathBuf) -> io::Result<State> {
        Ok(State { found: read_results(&path)?, path })
    }

    pub(crate) fn write(&self) -> io::Result<()> {
        write_whole(&self.path, serde_json::to_string_pretty(&self.found)?)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn of(&mut self, test: &str) -> &mut TestRecord {
        self.found.entry(test.to_owned()).or_default()
    }
}

impl TestRecord {
    /// The tally with which a session continues.
    pub(crate) fn tally(&self) -> Tally {
        let mut tally = Tally::new(&[]);
        let tried = u32::try_from(self.tried.count()).unwrap_or(u32::MAX);
        (tally.passed, tally.failed) = (tried.saturating_sub(self.failed), self.failed);
        tally.warnings = self.warnings.clone();
        let firsts =
            self.causes.iter().filter_map(|(title, group)| Some((*group.seeds.first()?, title, group)));
        tally.first = firsts.min_by_key(|(seed, ..)| *seed).map(|(seed, title, group)| {
            let mut run = FinishedRun::unknown(&group.headline);
            (run.violation.rule, run.taught_rule) = (group.rule.clone(), group.taught_rule.clone());
            let mut first = FirstFailure::of(seed, run);
            first.group.clone_from(title);
            first
        });
        tally
    }

    /// Adds a run to this record and to its `tally`. The next session tries an inconclusive seed again.
    pub(crate) fn count(&mut self, seed: u64, run: FinishedRun, tally: &mut Tally) {
        if run.result != RunResult::Unknown {
            self.tried.add(seed);
        }
        if run.result == RunResult::Failed {
            self.fail(run.group(), FailedSeed::of(seed, &run));
        }
        tally.count(seed, run);
        self.warnings.clone_from(&tally.warnings);
    }

    fn fail(&mut self, title: String, FailedSeed { seed, rule, headline, taught_rule }: FailedSeed) {
        self.failed += 1;
        let has_room = self.causes.contains_key(&title) || self.causes.len() < CAUSES_MAX;
        let group = self.causes.entry(if has_room { title } else { OTHERS.to_owned() }).or_default();
        group.count += 1;
        let position = group.seeds.partition_point(|known| *known < seed);
        if position == 0 {
            (group.headline, group.rule, group.taught_rule) = (headline, rule, taught_rule);
        }
        group.seeds.insert(position, seed);
        group.seeds.truncate(SEEDS_MAX);
    }

    /// Each group of failures with its smallest seeds, the most frequent first. `name` is the test's name in commands.
    pub(crate) fn failures(&self, name: &str) -> String {
        if self.failed == 0 {
            return String::new();
        }
        let mut text = format!("\nFAILED  {name}: {} of {} seeds\n", self.failed, self.tried.count());
        let mut groups = Vec::from_iter(&self.causes);
        groups.sort_by_key(|(_, group)| std::cmp::Reverse(group.count));
        for (title, FailureGroup { count, seeds, headline, .. }) in groups {
            let title = if title == OTHERS { "other kinds of failure" } else { title };
            let listed = Vec::from_iter(seeds.iter().map(u64::to_string)).join(", ");
            let more = if *count > seeds.len() as u64 { ", .." } else { "" };
            text += &format!("  {count:>6} x  {title}\n            seeds {listed}{more}\n");
            if let Some(seed) = seeds.first() {
                text += &format!(
                    "            {}\n            cargo lab replay {name} {seed}\n",
                    folded(headline, 12)
                );
            }
        }
        text
    }
}

/// Removes all but the newest files of other builds.
fn prune(directory: &Path, own: &Path) -> io::Result<()> {
    let Ok(entries) = fs::read_dir(directory) else { return Ok(()) };
    let mut files = Vec::new();
    for entry in entries {
        let entry = entry?;
        if entry.path() != own {
            files.push((entry.metadata()?.modified()?, entry.path()));
        }
    }
    files.sort();
    let excess = files.len().saturating_sub(FILES_MAX);
    files[..excess].iter().try_for_each(|(_, path)| fs::remove_file(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_a_set_whatever_their_order() {
        let mut seeds = Seeds::default();
        for seed in [5, 3, 4, 10, 1, 2, 4, u64::MAX, 9] {
            seeds.add(seed);
        }
        assert_eq!(seeds, Seeds([(1, 5), (9, 10), (u64::MAX, u64::MAX)].into()));
        assert_eq!(seeds.count(), 8);
        let there: Vec<u64> = (0..12).filter(|seed| seeds.has(*seed)).collect();
        assert_eq!(there, [1, 2, 3, 4, 5, 9, 10]);
    }

    fn failure(seed: u64, headline: &str) -> FailedSeed {
        FailedSeed {
            seed,
            rule: Some("a-rule".into()),
            headline: headline.into(),
            taught_rule: Some("other".into()),
        }
    }

    #[test]
    fn results_are_stored_with_the_smallest_failing_seeds() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("lab-stress/x.json");
        let mut state = State::read(path.clone()).unwrap();
        let record = state.of("lab::a_2A");
        (1..=12).for_each(|seed| record.tried.add(seed));
        for seed in (1..=9).rev() {
            record.fail("it is wrong".into(), failure(seed, &format!("wrong with {seed}")));
        }
        record.fail("it is late".into(), failure(10, "late"));
        state.write().unwrap();

        let mut state = State::read(path).unwrap();
        let (text, tally) = (state.of("lab::a_2A").failures("a_2A"), state.of("lab::a_2A").tally());
        let wrong = "\nFAILED  a_2A: 10 of 12 seeds\n       9 x  it is wrong\n            \
                     seeds 1, 2, 3, 4, 5, ..\n            \
                     wrong with 1\n            cargo lab replay a_2A 1\n       1 x  it is late\n";
        assert!(text.starts_with(wrong), "{text}");
        let first = tally.first.unwrap();
        assert_eq!(
            (tally.passed, first.failure, &*first.group),
            (2, failure(1, "wrong with 1"), "it is wrong")
        );
    }

    #[test]
    fn the_number_of_causes_is_limited() {
        let mut found = TestRecord::default();
        for seed in 0..1000 {
            found.fail(format!("cause {seed}"), failure(seed, ""));
        }
        assert_eq!((found.failed, found.causes.len()), (1000, CAUSES_MAX + 1));
        assert_eq!(found.causes[OTHERS].count, 950);
    }

    #[test]
    fn files_of_old_builds_are_removed() {
        let place = tempfile::tempdir().unwrap();
        for number in 0..12 {
            fs::write(place.path().join(format!("{number:02}.json")), "{}").unwrap();
        }
        prune(place.path(), &place.path().join("00.json")).unwrap();
        assert_eq!(fs::read_dir(place.path()).unwrap().count(), FILES_MAX + 1);
        assert!(place.path().join("00.json").exists());
    }

    #[test]
    fn a_file_from_before_there_were_warnings_is_read() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("x.json");
        let causes = r#"{"rule x": {"count": 1, "seeds": [3], "headline": "wrong"}}"#;
        fs::write(&path, format!(r#"{{"a_2A": {{"tried": {{"1": 20}}, "failed": 1, "causes": {causes}}}}}"#))
            .unwrap();
        let summary = State::read(path).unwrap().of("a_2A").failures("a_2A");
        assert!(summary.starts_with("\nFAILED  a_2A: 1 of 20 seeds\n       1 x  rule x\n"), "{summary}");
    }
}
