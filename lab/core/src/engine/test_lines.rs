//! [`TestLines`]: shows each test while it runs, its first failure at once, and its result at its end.

use std::collections::{BTreeMap, BTreeSet};

use crate::outcome::tally::{FirstFailure, Outcome, Tally};
use crate::outcome::verdict::FailedSeed;
use crate::terminal::progress_display::Board;
use crate::terminal::text::{counted, one_line};

#[derive(Default)]
pub struct TestLines {
    pub board: Board,
    /// The failures whose headlines were printed, with the names of their tests.
    printed: Vec<(FirstFailure, String)>,
    /// The rules and locations of the failures that were shown.
    announced: BTreeSet<String>,
    /// By test, the seed whose failure was printed before the test had ended.
    announced_seeds: BTreeMap<String, u64>,
    /// The tests whose results were printed.
    finished: BTreeSet<String>,
}

impl TestLines {
    /// Prints the failure of a test that `has_seeds_left`, without waiting for those. Prints each rule or location only
    /// once, because one bug often fails many tests.
    pub fn announce(&mut self, name: &str, tally: &Tally, has_seeds_left: bool) {
        let Some(first) = &tally.first else { return };
        if self.announced.insert(first.key.clone()) && has_seeds_left {
            let FailedSeed { seed, headline, .. } = &first.failure;
            self.board.print(&one_line(&format!("failing {name} with seed {seed}: {headline}")));
            self.announced_seeds.insert(name.to_owned(), *seed);
        }
    }

    /// Updates the live line of a test, which it has only while it runs.
    pub fn update(&mut self, name: &str, tally: &Tally, is_running: bool) {
        if !is_running {
            return self.board.idle(name);
        }
        let (tried, cpu) = (tally.tried(), tally.cpu.as_secs_f64());
        let wanted = if tally.wanted > tried { format!(" of {}", tally.wanted) } else { String::new() };
        let failed = if tally.failed > 0 { format!(", {} failed", tally.failed) } else { String::new() };
        self.board.doing(name, format!("{name:<32} {tried:>5}{wanted} seeds{failed}, {cpu:.1} s CPU"));
    }

    /// Prints the result of a test, unless it is printed already.
    pub fn finish(&mut self, name: &str, tally: &Tally) {
        if !self.finished.insert(name.to_owned()) {
            return;
        }
        self.board.idle(name);
        let first = tally.first.as_ref();
        let likeness = self
            .printed
            .iter()
            .find_map(|(known, test)| Some(format!("{} as {test}", first?.shared_with(known)?)));
        let is_announced =
            first.is_some_and(|first| self.announced_seeds.get(name) == Some(&first.failure.seed));
        self.board.print(&line(tally, name, likeness.as_deref().or(is_announced.then_some("see above"))));
        self.printed
            .extend(first.filter(|_| likeness.is_none()).map(|first| (first.clone(), name.to_owned())));
    }
}

/// The final line for a test. `likeness` refers to an earlier failure, and replaces the headline.
pub(super) fn line(tally: &Tally, name: &str, likeness: Option<&str>) -> String {
    let Tally { wanted, passed, failed, .. } = *tally;
    let cpu = tally.cpu.as_secs_f64();
    let remark = tally.warnings.remark(passed.into()).map_or(String::new(), |remark| format!("; {remark}"));
    let seeds = if tally.tried() == 1 { "seed" } else { "seeds" };
    match tally.outcome() {
        Outcome::Passed => format!("ok      {name:<32} {passed:>5} {seeds}, {cpu:.1} s CPU{remark}"),
        Outcome::Untested => format!("untried {name:<32} {passed:>5} {seeds}, {cpu:.1} s CPU{remark}"),
        Outcome::Failed(first) => {
            let left = wanted.saturating_sub(tally.tried() + tally.unknown.len() as u32);
            let left = if left > 0 { format!(" ({left} not tried)") } else { String::new() };
            let share = format!("{failed:>5} of {} {seeds} failed{left}", tally.tried());
            let said = likeness.unwrap_or(&first.failure.headline);
            one_line(&format!("FAILED  {name:<32} {share}; seed {}: {said}", first.failure.seed))
        }
        Outcome::TooSlow(why) => format!("FAILED  {name:<32} {why}"),
        Outcome::Inconclusive { seed: Some(seed), why } => {
            format!(
                "unknown {name:<32} {}; seed {seed}: {why}",
                counted(tally.unknown.len(), "inconclusive seed")
            )
        }
        Outcome::Inconclusive { seed: None, why } => format!("unknown {name:<32} {why}"),
        Outcome::Unfinished => format!("stopped {name:<32} {passed:>5} of {wanted} seeds passed so far"),
    }
}
