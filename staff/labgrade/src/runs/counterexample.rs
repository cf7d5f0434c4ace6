//! Searches for the counterexample of a submission's first cause. Unlike a seed, a counterexample fails with any
//! compiler and processor.
//!
//! The search comes after all verdicts, and changes none. It begins only from a run whose report the student may read,
//! so its sandbox gets no secret. The code under test may have written any part of the counterexample.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use suite_protocol::Report;
use suite_protocol::counterexample::{Counterexample, LOG_MAX, USUAL_WALKS, WALKS};

use super::evidence::{Evidence, unpacked};
use super::results::{CounterexampleLog, GradedCounterexample, Results};
use super::session::{GradingSession, Watch};
use crate::support::text::{printable_lines, shortened};

/// The limit of real time for the search. Most take a few seconds.
const BUDGET: Duration = Duration::from_secs(30);
/// The part of the submission's time that the search leaves for ending its sandbox and writing the results.
const RESERVE: Duration = Duration::from_secs(5);
/// The limit for the text of a counterexample, and for its moves, in bytes. A line of cmd.exe may have 8,191
/// characters.
const LENGTH_MAX: usize = 4000;

/// Adds a counterexample to complete `results`, if the search finds one in time. Returns an error only if the results
/// cannot be written.
pub(super) fn add(
    session: &GradingSession,
    evidence: &Evidence<'_>,
    results: &mut Results,
    watch: &Watch<'_>,
) -> io::Result<()> {
    let Some((cause, test)) = first_cause(session, results) else { return Ok(()) };
    let Some(suite) = evidence.suite_of(test) else { return Ok(()) };
    let Some(until) = deadline(Instant::now(), session.deadline(RESERVE)) else { return Ok(()) };
    // The grade counts even if its host ends the grader during the search.
    (watch.write)(results)?;
    (watch.doing)("searching for a counterexample");
    let mut instructions = session.policy.instructions_of_replay(&[]).with(WALKS, USUAL_WALKS);
    (instructions.order.report, instructions.order.attaches_log) = (Report::Full, true);
    let cause = &mut results.causes[cause];
    let (test, seed) = (&cause.test, cause.violation.example.seed);
    let search =
        |sources: &Path| session.run(suite, test, &[seed], &instructions, Some(sources), Some(until));
    match evidence.with_sources(suite, search) {
        Ok(attempt) => {
            cause.counterexample =
                attempt.answer.runs.get(&seed).and_then(|run| received(run.counterexample.as_ref()?))
        }
        Err(error) => results.staff_notes.push(format!("the search for a counterexample failed: {error}")),
    }
    results.lead_with_clearest();
    Ok(())
}

/// The positions of the first cause that can have a counterexample, and of its test.
fn first_cause(session: &GradingSession, results: &Results) -> Option<(usize, usize)> {
    results.causes.iter().enumerate().find_map(|(position, cause)| {
        let (place, test) = results.tests.iter().enumerate().find(|(_, test)| test.name == cause.test)?;
        // A saved counterexample runs with all rules, so it would stop at one that this run had broken before.
        let is_first_of_run = cause.violation.after.is_empty();
        (is_first_of_run && session.has_scenarios(test) && results.is_public(test, &cause.violation))
            .then_some((position, place))
    })
}

/// The end of a search that begins `now`. Returns `None` if the `latest` end has passed.
fn deadline(now: Instant, latest: Option<Instant>) -> Option<Instant> {
    latest.into_iter().chain([now + BUDGET]).min().filter(|until| *until > now)
}

fn received(found: &Counterexample) -> Option<GradedCounterexample> {
    let log = found.log.as_deref().filter(|log| log.len() <= LOG_MAX && unpacked(log).is_some());
    let page = log.map(|log| CounterexampleLog { log: log.to_owned(), is_same: found.is_same });
    Some(GradedCounterexample { page, ..checked(found)? })
}

/// Students and staff paste the moves into a shell, between double quotes. So this returns `None` for a counterexample
/// with any character that the search does not use.
fn checked(Counterexample { text, scenario, .. }: &Counterexample) -> Option<GradedCounterexample> {
    let moves = Vec::from_iter(scenario.lines()).join("; ");
    let is_plain = scenario.chars().all(|letter| letter.is_ascii_alphanumeric() || " \n_->".contains(letter));
    let text = shortened(&printable_lines(text), LENGTH_MAX, " [...]");
    let is_scenario = ["servers ", "lab "].iter().any(|head| moves.starts_with(head));
    (is_plain && is_scenario && moves.len() <= LENGTH_MAX).then_some(GradedCounterexample {
        text,
        moves,
        page: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_ends_with_its_budget_or_with_the_time_of_the_submission() {
        let now = Instant::now();
        assert_eq!(deadline(now, None), Some(now + BUDGET));
        assert_eq!(deadline(now, Some(now + BUDGET * 2)), Some(now + BUDGET));
        assert_eq!(deadline(now, Some(now + BUDGET / 2)), Some(now + BUDGET / 2));
        assert_eq!(deadline(now + BUDGET, Some(now)), None);
    }

    #[test]
    fn a_counterexample_begins_with_the_servers_of_raft_or_with_a_lab() {
        let moves = |scenario: &str| {
            let found =
                Counterexample { is_same: true, scenario: scenario.to_owned(), ..Counterexample::default() };
            checked(&found).map(|graded| graded.moves)
        };
        assert_eq!(moves("lab 4B\nmove-shard X k 101\n").unwrap(), "lab 4B; move-shard X k 101");
        assert_eq!([moves("--help\n"), moves("take-over a_2A at 3\n")], [None, None]);
    }

    #[test]
    fn a_counterexample_is_short_and_means_nothing_to_a_shell_or_a_terminal() {
        let with_move = |statement: &str| {
            let text = "\u{1b}[2J\u{202e}\n".repeat(LENGTH_MAX);
            checked(&Counterexample {
                is_same: true,
                text,
                scenario: format!("servers 3\n{statement}\n"),
                ..Counterexample::default()
            })
        };
        let GradedCounterexample { text, moves, .. } = with_move("deliver pre-vote 0 -> 1").unwrap();
        assert_eq!(moves, "servers 3; deliver pre-vote 0 -> 1");
        assert!(text.len() < LENGTH_MAX + 10 && !text.contains(['\u{1b}', '\u{202e}']));
        for statement in ["\"", "\u{201d}", "$A", "`a`", "%A%", "!", "\\", "a\rb", &"a".repeat(LENGTH_MAX)] {
            assert!(with_move(statement).is_none(), "{statement}");
        }
    }
}
