//! The command's end of the channel to a suite: asks for seeds, and receives each result when the run ends.
//!
//! [`suite_protocol::channel`] defines the messages for both ends. The suite contains the code under test, so a grader
//! must not trust it: each requested seed counts once, and an answer is complete only with its end message.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};

use suite_protocol::channel::{Message, Nonce, Request, Runaways, VARIABLE, VERSION};
use suite_protocol::{Notes, Order, Outcome, Status, Violation};

use crate::outcome::run::{FinishedRun, RunResult};

/// How often a run is tried while it is inconclusive.
pub const ATTEMPTS: usize = 3;

/// All that a suite's process is told beside its test and its seeds.
#[derive(Clone, Debug, Default)]
pub struct Instructions {
    pub order: Order,
    /// Further environment variables, such as those that a user could set too.
    pub variables: Vec<(&'static str, String)>,
}

impl Instructions {
    /// Adds a variable.
    pub fn with(mut self, name: &'static str, value: impl ToString) -> Instructions {
        self.variables.push((name, value.to_string()));
        self
    }

    /// All variables of the process, with the one that makes it read its request.
    pub fn environment(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.variables.iter().cloned().chain([(VARIABLE, VERSION.to_string())])
    }

    /// The request for these seeds, with a fresh nonce.
    pub fn request(&self, seeds: &[u64]) -> io::Result<Request> {
        let mut nonce = Nonce::default();
        getrandom::fill(&mut nonce)?;
        Ok(Request { nonce, seeds: seeds.to_vec(), order: self.order.clone() })
    }
}

/// The answer of a suite.
#[derive(Debug, Default)]
pub struct Answer {
    /// Results by seed.
    pub runs: BTreeMap<u64, FinishedRun>,
    /// `None` if the answer is complete, otherwise the reason.
    pub broken: Option<String>,
    /// The runs that did not end by themselves.
    pub runaways: Runaways,
}

/// Sends a request through the socket that is a suite's standard input, and reads the answer as `read_each` does.
#[cfg(unix)]
pub fn exchange(
    mut socket: std::os::unix::net::UnixStream,
    request: &Request,
    each: impl FnMut(u64, FinishedRun),
    waits: impl Fn(),
) -> Answer {
    let sent = match request.encode() {
        Ok(sent) => sent,
        Err(error) => return Answer { broken: Some(error.to_string()), ..Answer::default() },
    };
    // A suite that does not read the request sends no answer either, and that is reported.
    let _ = io::Write::write_all(&mut socket, &sent);
    read_each(&mut io::BufReader::new(socket), request, each, waits)
}

/// Reads the answer up to its end or its first error, and blocks until then. Passes each run to `each` as soon as it is
/// read, and not with the answer. Calls `waits` when the suite waits for processors.
pub(crate) fn read_each(
    from: &mut impl Read,
    Request { nonce, seeds, .. }: &Request,
    mut each: impl FnMut(u64, FinishedRun),
    waits: impl Fn(),
) -> Answer {
    let mut received = BTreeSet::new();
    let broken = loop {
        match Message::read(from, *nonce) {
            Ok(Message::Outcome(outcome)) => {
                let seed = outcome.seed;
                if !seeds.contains(&seed) || !received.insert(seed) {
                    break format!("it reported seed {seed}, which was not requested or already reported");
                }
                each(seed, run_of(*outcome));
            }
            Ok(Message::Waiting) => waits(),
            Ok(Message::End { outcomes, runaways }) => {
                let complete = outcomes == seeds.len() as u64 && received.len() == seeds.len();
                let broken = (!complete).then(|| "it ended before all seeds were tried".into());
                return Answer { broken, runaways, ..Answer::default() };
            }
            Err(error)
                if matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset) =>
            {
                break "it ended before the tests did".into();
            }
            Err(error) => break error.to_string(),
        }
    };
    Answer { broken: Some(broken), ..Answer::default() }
}

/// Tries inconclusive runs again, up to `attempts` times in all. `attempt` runs some seeds, passes on each
/// result, and returns the reason why the others have none. `each` gets exactly one result for each seed. If
/// an attempt returns an error, `retry` returns it and stops.
pub fn retry(
    attempts: usize,
    seeds: &[u64],
    mut attempt: impl FnMut(&[u64], &mut dyn FnMut(u64, FinishedRun)) -> io::Result<Option<String>>,
    mut each: impl FnMut(u64, FinishedRun),
) -> io::Result<()> {
    let mut left = seeds.to_vec();
    for number in 1..=attempts {
        let mut open: BTreeSet<u64> = left.iter().copied().collect();
        let mut unknown = BTreeMap::new();
        let broken = attempt(&left, &mut |seed, run| {
            open.remove(&seed);
            if run.result == RunResult::Unknown {
                unknown.insert(seed, run);
            } else {
                each(seed, run);
            }
        })?;
        let why = broken.unwrap_or_else(|| "the suite reported no result".into());
        unknown.extend(open.into_iter().map(|seed| (seed, FinishedRun::unknown(&why))));
        if number == attempts {
            unknown.into_iter().for_each(|(seed, run)| each(seed, run));
            break;
        }
        left = unknown.into_keys().collect();
        if left.is_empty() {
            break;
        }
    }
    Ok(())
}

fn run_of(outcome: Outcome) -> FinishedRun {
    let Outcome { status, elapsed, trace, text, output, notes, violation, log, counterexample, .. } = outcome;
    let run_result = match status {
        Status::Passed => RunResult::Passed,
        Status::Failed => RunResult::Failed,
        Status::Killed | Status::NotStarted | Status::Starved => RunResult::Unknown,
    };
    // A process that died has left no record.
    let violation = violation.unwrap_or_else(|| Violation::new(&text));
    let Notes { warnings, relaxed, diagnosis, measurements, tolerated, taught_rule } = notes;
    FinishedRun {
        result: run_result,
        text,
        violation: Box::new(violation),
        output,
        elapsed,
        warnings,
        relaxed,
        diagnosis,
        taught_rule,
        measurements,
        tolerated,
        log,
        counterexample: counterexample.map(Box::new),
        trace: (run_result == RunResult::Passed).then_some(trace),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONCE: [u8; 16] = *b"sixteen bytes...";

    /// A result without a record.
    fn result(seed: u64, status: Status, text: &str, output: &str) -> Vec<u8> {
        let (text, output) = (text.to_owned(), output.to_owned());
        Message::Outcome(Outcome { seed, status, text, output, ..Outcome::default() }.into()).encode(NONCE)
    }

    fn end_after(outcomes: u64) -> Vec<u8> {
        Message::End { outcomes, runaways: Runaways { seed: Some(8), ..Runaways::default() } }.encode(NONCE)
    }

    fn answer_to(messages: &[Vec<u8>]) -> Answer {
        let (request, mut runs) =
            (Request { nonce: NONCE, seeds: vec![7, 8], ..Request::default() }, BTreeMap::new());
        let answer =
            read_each(&mut &messages.concat()[..], &request, |seed, run| drop(runs.insert(seed, run)), || {});
        Answer { runs, ..answer }
    }

    fn good() -> [Vec<u8>; 3] {
        [result(8, Status::Failed, "bad", "hm"), result(7, Status::Passed, "ok", ""), end_after(2)]
    }

    #[test]
    fn a_complete_answer_is_read() {
        let answer = answer_to(&good());
        assert_eq!((&answer.broken, answer.runaways.seed), (&None, Some(8)));
        let (seven, eight) = (&answer.runs[&7], &answer.runs[&8]);
        assert_eq!((seven.result, seven.text.as_str()), (RunResult::Passed, "ok"));
        assert_eq!(
            (eight.result, eight.text.as_str(), eight.output.as_str()),
            (RunResult::Failed, "bad", "hm")
        );
        assert_eq!(*eight.violation, Violation::new("bad"), "there is no record");
    }

    #[test]
    fn an_incomplete_or_forged_answer_is_refused() {
        let [one, two, end] = good();
        let all = [one.clone(), two.clone(), end.clone()].concat();
        for cut in 0..all.len() {
            let answer = answer_to(&[all[..cut].to_vec()]);
            assert_eq!(answer.broken.as_deref(), Some("it ended before the tests did"), "cut at {cut}");
        }
        let broken = |messages: &[Vec<u8>], what: &str| {
            let why = answer_to(messages).broken.unwrap();
            assert!(why.contains(what), "{why}");
        };
        broken(&[one.clone(), end.clone()], "before all seeds");
        broken(&[one.clone(), two.clone(), end_after(1)], "before all seeds");
        broken(&[one.clone(), one.clone(), end.clone()], "seed 8, which was not requested");
        broken(
            &[result(9, Status::Passed, "", ""), one.clone(), two.clone(), end.clone()],
            "seed 9, which was not requested",
        );
        let mut forged = two;
        forged[3] ^= 1;
        broken(&[one, forged, end], "belongs to another request");
    }

    #[test]
    fn each_request_has_another_nonce() {
        let nonce = || Instructions::default().request(&[7]).unwrap().nonce;
        assert_ne!(nonce(), nonce());
    }

    /// Regression test: one command tried an inconclusive run for ever, and another did not try it again.
    #[test]
    fn inconclusive_runs_are_tried_three_times_and_others_once() {
        let passed = || FinishedRun { result: RunResult::Passed, ..FinishedRun::unknown("") };
        let (mut tried, mut results) = (Vec::new(), Vec::new());
        let attempt = |seeds: &[u64], each: &mut dyn FnMut(u64, FinishedRun)| {
            tried.push(seeds.to_vec());
            for seed in seeds.iter().filter(|seed| **seed != 3) {
                each(*seed, if *seed == 2 { FinishedRun::unknown("killed") } else { passed() });
            }
            // The third seed gets its result at the second attempt.
            if tried.len() == 2 {
                each(3, passed());
            }
            Ok(Some("it died".to_owned()))
        };
        retry(ATTEMPTS, &[1, 2, 3, 4], attempt, |seed, run| results.push((seed, run.result, run.text)))
            .unwrap();
        assert_eq!(tried, [vec![1, 2, 3, 4], vec![2, 3], vec![2]]);
        let known = |seed| (seed, RunResult::Passed, String::new());
        assert_eq!(results, [known(1), known(4), known(3), (2, RunResult::Unknown, "killed".into())]);

        let broken = |_: &[u64], _: &mut dyn FnMut(u64, FinishedRun)| Ok(Some("it died".to_owned()));
        let mut results = Vec::new();
        retry(ATTEMPTS, &[5], broken, |seed, run| results.push((seed, run.text))).unwrap();
        assert_eq!(results, [(5, "it died".to_owned())]);
        let interrupted =
            |_: &[u64], _: &mut dyn FnMut(u64, FinishedRun)| Err(io::ErrorKind::Interrupted.into());
        retry(ATTEMPTS, &[5], interrupted, |_, _| panic!("it has no result")).unwrap_err();
    }
}
