//! [`Runs`]: makes the runs of one test, and repeats a failed one until its report is complete.

use std::collections::BTreeSet;
use std::sync::{Mutex, OnceLock, PoisonError};

use labsim::process::real_time_slots::{alone, together};
use labsim::process::terminal::show;
use labsim::process::{Children, Ended, Finished, Obstacle, Verdict};
use suite_protocol::counterexample::Counterexample;
use suite_protocol::{
    FailureSummary, Notes, Order, Outcome, Purpose, RelaxedCheck, Sealed, Status, Warning, WarningKind,
};

/// How often one failed run may be repeated.
const REPETITIONS_MAX: usize = 12;

const DIFFERED: &str = "\nnote: a second run of this seed differed or was cut off, \
                        so the report lacks what that run was to find\n";

/// Searches for the counterexample of a failed run of the test with this full name. It may block.
pub type Searcher = fn(&str, &Outcome) -> Searched;

static SEARCHER: OnceLock<Searcher> = OnceLock::new();

/// The result of a [`Searcher`].
#[derive(Debug)]
pub enum Searched {
    /// The failure is not of a sort that has counterexamples, or the user wants none.
    Skipped,
    /// There is no counterexample within the budget.
    InVain,
    /// It may show another failure.
    Found(Box<Counterexample>),
}

/// Calls `searcher` before the report of a failure in virtual time is shown. If several tests fail together, it is
/// asked about a few of them. Only the first call in a process counts.
pub fn search_with(searcher: Searcher) {
    SEARCHER.get_or_init(|| searcher);
}

/// The settings for the runs of a test.
#[derive(Clone, Debug, Default)]
pub(crate) struct Runs {
    pub(crate) children: Children,
    pub(crate) order: Order,
    /// Whether a failure [becomes a warning](Ran::into_warning).
    pub(crate) only_warns: bool,
}

/// A run that has ended.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ran {
    /// The simulator's account. Its verdict and its text count.
    pub(super) finished: Finished,
    /// The seed, the output, and the harness's account.
    pub(super) outcome: Outcome,
    /// The request of the repetition that gave the text and the summary.
    repeated_with: Option<Sealed>,
}

impl Ran {
    pub(super) fn new(seed: u64, Ended { mut finished, output }: Ended) -> Ran {
        // A run that has lost its process has sent nothing.
        let sent = Outcome::decode(&std::mem::take(&mut finished.payload)).unwrap_or_default();
        Ran { finished, outcome: Outcome { seed, output, ..sent }, repeated_with: None }
    }

    /// Joins both accounts.
    pub(crate) fn into_outcome(self) -> Outcome {
        let Finished { verdict, text, elapsed, trace, switches, limitations, .. } = self.finished;
        let status = match verdict {
            Verdict::Passed => Status::Passed,
            Verdict::Failed => Status::Failed,
            Verdict::Undecided(Obstacle::NoProcess) => Status::NotStarted,
            Verdict::Undecided(Obstacle::Refusal) => Status::Killed,
            Verdict::Undecided(Obstacle::NoTime) => Status::Starved,
        };
        let mut outcome = Outcome { status, text, elapsed, trace, switches, ..self.outcome };
        // The limitations come first, because a message has room for only some relaxed checks.
        outcome.notes.relaxed.splice(..0, limitations.into_iter().map(RelaxedCheck::limitation));
        outcome
    }

    /// The summary of a failed run. One that has lost its process has only the first line of its text.
    pub(super) fn summary_or_first_line(&self) -> FailureSummary {
        self.outcome.summary.clone().unwrap_or_else(|| {
            let headline = self.finished.text.lines().next().unwrap_or_default().to_owned();
            FailureSummary { symptom: headline.clone(), headline, ..FailureSummary::default() }
        })
    }

    /// The result of a test that only warns. A failure becomes a warning, and no broken rule is listed. A run without a
    /// verdict stays as it is.
    pub(super) fn into_warning(mut self) -> Ran {
        self.outcome.notes.tolerated.clear();
        if !self.finished.has_failed() {
            return self;
        }
        let FailureSummary { headline, .. } = self.summary_or_first_line();
        let headline = headline.lines().next().unwrap_or_default();
        let Outcome { seed, output, notes: Notes { warnings, relaxed, .. }, .. } = self.outcome;
        let mut notes = Notes { warnings, relaxed, ..Notes::default() };
        notes.warn(
            WarningKind::Suspicious,
            &format!("this test only warns, and its run ended early: {headline}"),
        );
        let mut finished = self.finished;
        (finished.verdict, finished.text, finished.is_runaway) =
            (Verdict::Passed, "ended early".into(), false);
        Ran { finished, outcome: Outcome { seed, output, notes, ..Outcome::default() }, repeated_with: None }
    }

    /// Says in the report and in its excerpt that a repetition was of no use. Either may be all that the user sees.
    fn note_difference(&mut self) {
        self.finished.text += DIFFERED;
        if let Some(excerpt) = self.outcome.summary.as_mut().and_then(|summary| summary.excerpt.as_mut()) {
            *excerpt += DIFFERED;
        }
    }

    /// If a repetition was the same run as this one, takes its report and returns `true`.
    fn take_report(&mut self, Ran { finished: again, outcome, .. }: Ran, request: Option<Sealed>) -> bool {
        let first = &self.finished;
        // A run that is cut off after its last switch has the same trace.
        let ends_alike = again.trace == first.trace && again.is_late == first.is_late;
        // The first run may have been stopped early on its way to the limit, and the second has gone on.
        let ends_alike = ends_alike || (first.is_at_resource_limit && again.is_at_resource_limit);
        let is_same = again.has_failed() && ends_alike && outcome.summary.is_some();
        if is_same {
            let Outcome { summary, chronicle, log, is_draft, notes, .. } = outcome;
            let log = log.or(self.outcome.log.take());
            self.outcome = Outcome { summary, chronicle, log, is_draft, ..std::mem::take(&mut self.outcome) };
            self.outcome.notes.taught_rule = notes.taught_rule;
            (self.finished.text, self.repeated_with) = (again.text, request);
        }
        is_same
    }
}

impl Runs {
    /// Runs the test with each of `seeds`, started in this order, until `take` returns `false`. Blocks until the last
    /// run has ended. Calls `waits` if other test runs use all processors.
    pub(super) fn for_each(
        &self,
        seeds: &[u64],
        take: &(dyn Fn(Ran) -> bool + Sync),
        waits: &(dyn Fn() + Sync),
    ) {
        let work = |seed| {
            let ran = if self.children.real { self.run_in_real_time(seed) } else { self.run(seed) };
            take(if self.only_warns { ran.into_warning() } else { ran })
        };
        self.children.for_each(seeds, &work, waits);
    }

    /// Makes one run, without waiting for a processor.
    pub(crate) fn run(&self, seed: u64) -> Ran {
        Ran::new(seed, self.children.run(seed, self.order.encode()))
    }

    /// Repeats a failed run alone if other runs [may have delayed it](Warning::busy_machine).
    fn run_in_real_time(&self, seed: u64) -> Ran {
        /// The symptoms of runs that failed alone too. One mistake can make every test late, and repeating them
        /// one by one would take many minutes.
        static CONFIRMED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
        let (first, was_concurrent) = together(|| self.run(seed));
        let is_doubtful = was_concurrent && first.outcome.notes.warnings.contains(&Warning::busy_machine());
        if !first.finished.has_failed() || !is_doubtful {
            return first;
        }
        let FailureSummary { symptom, headline, .. } = first.summary_or_first_line();
        alone(|| {
            let mut confirmed = CONFIRMED.lock().unwrap_or_else(PoisonError::into_inner);
            if confirmed.contains(&symptom) {
                return first;
            }
            let again = self.run(seed);
            if again.finished.has_passed() {
                let text = format!("seed {seed} passed alone, but failed beside other tests: {headline}");
                show(&Warning::line(&self.children.test, &text));
            } else if again.finished.has_failed() {
                confirmed.insert(again.summary_or_first_line().symptom);
            }
            again
        })
    }

    /// Repeats a failed run while its summary asks for that and `is_wanted`. This can change its report, but never its
    /// verdict.
    pub(crate) fn repeat(&self, first: &mut Ran, is_wanted: fn(&FailureSummary) -> bool) {
        if !(first.finished.has_failed() && first.finished.simulated) {
            return;
        }
        for _ in 0..REPETITIONS_MAX {
            let Some(summary) = first.outcome.summary.as_mut().filter(|summary| is_wanted(summary)) else {
                return;
            };
            let Some(request) = summary.repeat_with.take() else { return };
            let fallback = summary.fallback.take();
            let again =
                self.run_again(first, Order { repetition: Some(request.clone()), ..self.order.clone() });
            // A slow or full machine can end a run anywhere, so that is no evidence of a difference.
            let is_cut_off =
                again.finished.verdict.is_undecided() || again.finished.is_late || first.finished.is_late;
            if first.take_report(again, Some(request)) {
                continue;
            }
            match (fallback.filter(|_| !is_cut_off), &mut first.outcome.summary) {
                (Some(fallback), Some(summary)) => summary.repeat_with = Some(fallback),
                _ => return first.note_difference(),
            }
        }
    }

    /// Searches for the counterexample of a run, and keeps it in the run's outcome. Returns `None` if there was no
    /// search, and otherwise whether a counterexample was found.
    pub(super) fn search(&self, ran: &mut Ran) -> Option<bool> {
        let searcher = SEARCHER.get().filter(|_| ran.finished.simulated && ran.finished.has_failed())?;
        match searcher(&self.children.test, &ran.outcome) {
            Searched::Skipped => return None,
            Searched::InVain => {}
            Searched::Found(counterexample) => ran.outcome.counterexample = Some(*counterexample),
        }
        Some(ran.outcome.counterexample.is_some())
    }

    /// Repeats a failed run so that it writes its files, if it was a draft or has got a counterexample.
    pub(super) fn write_report(&self, first: &mut Ran) {
        // A grader's sandbox leaves no file, and the grader shows the counterexample itself.
        let counterexample = first.outcome.counterexample.clone().filter(|_| !self.order.attaches_log);
        if !first.finished.has_failed() || !first.outcome.is_draft && counterexample.is_none() {
            return;
        }
        let (has_differed, repetition) =
            (first.finished.text.ends_with(DIFFERED), first.repeated_with.clone());
        let order = Order {
            purpose: Purpose::Test,
            counterexample,
            repetition: repetition.clone(),
            ..self.order.clone()
        };
        let again = self.run_again(first, order);
        // The note is still true if the text was replaced, and has become true if it was not.
        if first.take_report(again, repetition) == has_differed {
            first.note_difference();
        }
    }

    /// Does all of the above for a run whose report is shown.
    pub(super) fn complete_report(&self, ran: &mut Ran) {
        self.repeat(ran, |_| true);
        self.search(ran);
        self.write_report(ran);
    }

    fn run_again(&self, first: &Ran, order: Order) -> Ran {
        let seed = first.outcome.seed;
        Ran::new(seed, self.children.repeat(seed, &first.finished, order.encode()))
    }
}

#[cfg(test)]
mod tests {
    use suite_protocol::ToleratedViolation;
    use suite_protocol::channel::Message;

    use super::*;

    fn ran(finished: Finished) -> Ran {
        Ran { finished, ..Ran::default() }
    }

    #[test]
    fn a_test_that_only_warns_keeps_no_failure_and_invents_no_verdict() {
        let mut failed = ran(Finished::failed("a deadlock\nof two threads".into()));
        failed.finished.is_runaway = true;
        failed.outcome.notes.tolerated.push(ToleratedViolation { rule: "a".into(), headline: "b".into() });
        let Ran { finished, outcome: Outcome { notes, .. }, .. } = failed.into_warning();
        assert!(finished.has_passed() && !finished.is_runaway && notes.tolerated.is_empty(), "{notes:?}");
        assert!(notes.warnings[0].text.ends_with("ended early: a deadlock"), "{notes:?}");
        let undecided = ran(Finished::undecided(Obstacle::NoTime, "busy".into()));
        assert_eq!(undecided.into_warning().into_outcome().status, Status::Starved);
    }

    #[test]
    fn a_limitation_reaches_a_program_even_after_many_relaxed_checks() {
        let mut limited = Ran::default();
        limited.finished.limitations.push("no breakpoints".into());
        for number in 0..100 {
            limited.outcome.notes.relax(RelaxedCheck { rule: number.to_string(), why: String::new() });
        }
        let sent = Message::Outcome(limited.into_outcome().into()).encode([0; 16]);
        let Ok(Message::Outcome(read)) = Message::read(&mut &sent[..], [0; 16]) else { panic!("refused") };
        assert_eq!(read.notes.relaxed[0], RelaxedCheck::limitation("no breakpoints".into()));
    }
}
