//! Runs seeds for another program, and sends it their outcomes over a private [channel](suite_protocol::channel).
//!
//! This process never runs the code under test. The output of that code is only in the messages, so a grader need not
//! trust anything on standard output.
//!
//! A run that passes may leave evidence for a [`Review`] in this process: a second check of the recorded events, by
//! code that never shared a process with the code under test. Only the grader orders it, because it takes time.
//!
//! The code under test cannot reach the channel: the child has a different standard input, and a socket
//! cannot be opened again by its name under `/proc`, as a pipe can. The code cannot read the memory of this
//! process or of its own through `/proc` either, because both are set undumpable.

use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, PoisonError};

use labsim::process::{Verdict, known_loops, standard_input, summary};
use suite_protocol::channel::{Message, Request, Runaways};
use suite_protocol::{Outcome, Report};

use super::runs::{Ran, Runs};

/// Checks the evidence of a run that claims to have passed. The error describes a contradiction.
pub(super) type Review = Box<dyn Fn(&[u8]) -> Result<(), String> + Send + Sync>;

/// Runs every seed, whatever the results of the others, and sends the outcomes. If the order has known loops, no seed
/// starts after a runaway run. Returns an error if the program no longer receives the outcomes.
///
/// If the preflight is `undecided`, so is each seed, without a run.
pub(super) fn answer(
    Request { nonce, seeds, order }: &Request,
    runs: &Runs,
    review: Option<&Review>,
    undecided: Option<&Ran>,
) -> io::Result<()> {
    // After its first error, the channel is closed.
    let channel = Mutex::new(standard_input());
    let send = |message: Message| {
        let mut channel = channel.lock().unwrap_or_else(PoisonError::into_inner);
        if let Ok(Err(error)) = channel.as_mut().map(|file| file.write_all(&message.encode(*nonce))) {
            *channel = Err(error);
        }
    };
    // The seed of each run that has ended, and whether that ran away.
    let ended = Mutex::new(Vec::new());
    let take = |ran: Ran| {
        let is_runaway = ran.finished.is_runaway;
        ended.lock().unwrap_or_else(PoisonError::into_inner).push((ran.outcome.seed, is_runaway));
        send(Message::Outcome(outcome(ran, runs, review.filter(|_| order.is_reviewed)).into()));
        !(is_runaway && order.known_loops.is_some())
    };
    match undecided {
        None => runs.for_each(seeds, &take, &|| send(Message::Waiting)),
        Some(preflight) => seeds.iter().for_each(|seed| {
            let mut ran = preflight.clone();
            ran.outcome = Outcome { seed: *seed, ..Outcome::default() };
            take(ran);
        }),
    }
    let ended = ended.into_inner().unwrap_or_else(PoisonError::into_inner);
    let seed = seeds.iter().copied().find(|seed| ended.contains(&(*seed, true)));
    send(Message::End { outcomes: ended.len() as u64, runaways: Runaways { seed, loops: known_loops(&[]) } });
    channel.into_inner().unwrap_or_else(PoisonError::into_inner).map(drop)
}

/// The outcome of a run, with the report that was ordered.
fn outcome(mut ran: Ran, runs: &Runs, review: Option<&Review>) -> Outcome {
    let report = runs.order.report;
    if report != Report::None {
        runs.complete_report(&mut ran);
    }
    if let Some(why) = review.and_then(|review| contradiction(&ran, review)) {
        (ran.finished.verdict, ran.finished.text) = (Verdict::Failed, why);
    }
    let Ran { finished, outcome: Outcome { seed, output, summary, .. }, .. } = &mut ran;
    finished.limitations.iter().for_each(|note| output.insert_str(0, &format!("note: {note}\n")));
    let excerpt = summary.take().and_then(|summary| summary.excerpt);
    if let Some(excerpt) = excerpt.filter(|_| report == Report::FirstScreen) {
        *output = format!("{}\n\n{excerpt}", output.trim_end());
        finished.text = excerpt;
    } else if report != Report::None {
        // The program has its own commands. Ours may not work there, as outside of its container.
        let test = &runs.children.test;
        *output += &match finished.verdict {
            Verdict::Passed => summary::success(test, *seed, 1, finished),
            Verdict::Failed => summary::failure(test, *seed, &finished.text),
            Verdict::Undecided(_) => summary::undecided(test, &finished.text),
        };
    }
    ran.into_outcome()
}

/// The contradiction between a run's evidence and its claim to have passed, if there is one.
fn contradiction(ran: &Ran, review: &Review) -> Option<String> {
    ran.finished.has_passed().then_some(())?;
    // If the review panics, the run does not pass.
    let reviewed = catch_unwind(AssertUnwindSafe(|| review(&ran.outcome.evidence)));
    let why = reviewed.unwrap_or_else(|_| Err("it cannot be read".to_owned())).err()?;
    Some(format!("the run passed by its own account, but what it recorded contradicts that: {why}"))
}
