//! [`ClerkHistory`]: the requests of all clerks with their answers and times, checked for linearizability.
//!
//! An observer records the history. It is checked after the run, so the check takes none of the test's time. The search
//! is limited by the number of states (configurations) that it visits, because a time limit would make the verdict
//! depend on the machine.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use linearizability::{ClientLog, History, Model, Options, Recorder, Verdict, check, page, report};
use parking_lot::Mutex;
use test_runner::events::{Endpoint, Outcome};
use test_runner::rules::{EXECUTED_ONCE, LINEARIZABLE};
use test_runner::{Node, Run, TestName, Violation, observe, order, seconds};

use crate::testbed::Testbed;
use crate::wording::{call_text, of_clerks};

/// Maximum number of states that the search for a linearization visits. Each takes some hundred bytes. The exact method
/// for histories of puts, appends and gets needs no search.
pub(crate) const CONFIGURATIONS: u64 = 1_000_000;

/// A model whose operations the harness can record.
pub trait Recordable: Model<Input: Clone + Send + 'static> + Default + 'static {
    /// How answers are stored until the run is over. [`Cloned`] suits most models.
    type Answers: AnswerStore<Self::Input, Self::Output>;

    /// The request as the event log and the timeline show it.
    fn request(input: &Self::Input) -> RequestSummary<'_>;

    /// The version that a put expects, which reports show as its last argument.
    fn expected_version(_input: &Self::Input) -> Option<u64> {
        None
    }

    /// The answer as the event log and the timeline show it. `None` if it only says that the operation is done.
    fn shown<'a>(input: &Self::Input, answer: &'a ClerkResult<Self>) -> Option<Cow<'a, str>>;

    /// The meaning of an answer, if the model is a store of texts under keys. With it, a report follows the request
    /// that went wrong.
    fn outcome(_input: &Self::Input, _answer: &ClerkResult<Self>) -> Option<Outcome> {
        None
    }

    /// Whether a clerk can give this answer only after a server's reply. It needs none to refuse a key that
    /// is too long.
    fn needs_reply(_input: &Self::Input, _answer: &ClerkResult<Self>) -> bool {
        false
    }

    /// Finds an operation that was executed twice, if that explains why the operations `core` contradict each
    /// other. Operations are given by their places in the history.
    fn executed_twice(_history: &History<Self::Input, Self::Output>, _core: &[usize]) -> Option<usize> {
        None
    }

    /// Encodes a history for the grader's review: see [`test_runner::run_reviewed`]. `None` if the suite has no
    /// review.
    fn evidence(_history: &History<Self::Input, Self::Output>) -> Option<Vec<u8>> {
        None
    }
}

/// A request in a few words.
pub struct RequestSummary<'a> {
    /// The name of the operation, such as `put`.
    pub name: &'static str,
    /// The key, or an empty text.
    pub key: &'a str,
    /// The value to write, if there is one.
    pub value: Option<&'a str>,
}

/// Stores the answers to inputs `I` during a run, and turns them into a model's outputs `O` afterwards.
pub trait AnswerStore<I, O>: Default + Send + 'static {
    /// The result of a clerk's operation.
    type Answer;
    /// The stored form of an answer.
    type Stored: Send + 'static;

    /// Stores the answer to `input`.
    fn store(&mut self, input: &I, answer: &Self::Answer) -> Self::Stored;

    /// Replaces the stored answers of a history by outputs.
    fn restore(self, history: History<I, Self::Stored>) -> History<I, O>;
}

/// The results that the operations of the model `M` return to a test.
pub type ClerkResult<M> =
    <<M as Recordable>::Answers as AnswerStore<<M as Model>::Input, <M as Model>::Output>>::Answer;

type Stored<M> =
    <<M as Recordable>::Answers as AnswerStore<<M as Model>::Input, <M as Model>::Output>>::Stored;

/// Stores a clone of each answer, for clerks that return the model's outputs.
#[derive(Default)]
pub struct Cloned;

impl<I, O: Clone + Send + 'static> AnswerStore<I, O> for Cloned {
    type Answer = O;
    type Stored = O;

    fn store(&mut self, _input: &I, answer: &O) -> O {
        answer.clone()
    }

    fn restore(self, history: History<I, O>) -> History<I, O> {
        history
    }
}

/// The history of a run. The run fails at its end unless the history fits the model `M`.
pub struct ClerkHistory<M: Recordable> {
    run: Run,
    name: TestName,
    /// Only observers lock this field, so the thread that holds the lock is never stopped.
    recording: Mutex<OpenHistory<M>>,
}

struct OpenHistory<M: Recordable> {
    recorder: Recorder<M::Input, Stored<M>>,
    answers: M::Answers,
    /// By clerk: the numbers of its operations in the run's stream of events, in their order.
    event_numbers: BTreeMap<u64, Vec<u64>>,
}

impl<M: Recordable> Default for OpenHistory<M> {
    fn default() -> Self {
        OpenHistory {
            recorder: Recorder::new(),
            answers: M::Answers::default(),
            event_numbers: BTreeMap::new(),
        }
    }
}

/// Records the operations of one clerk.
pub struct ClerkLog<M: Recordable> {
    clerk: usize,
    log: ClientLog<M::Input, Stored<M>>,
    history: Arc<ClerkHistory<M>>,
}

impl<M: Recordable> ClerkHistory<M> {
    /// Begins the history of the test `name`, with the [notes](test_runner::testbed::BaseTestbed::note) of its test bed.
    pub fn new<N: Node>(testbed: &Testbed<N>, name: TestName) -> Arc<ClerkHistory<M>> {
        let run = Run::clone(testbed);
        let history = Arc::new(ClerkHistory { run, name, recording: Mutex::default() });
        let (marked, judged) = (history.clone(), history.clone());
        testbed.on_note(move |text| marked.mark(text));
        testbed.judge_afterwards(move || judged.judge());
        history
    }

    /// Makes the log for a clerk.
    pub fn log(self: &Arc<Self>, clerk: usize) -> ClerkLog<M> {
        let log = observe(|| self.recording.lock().recorder.client(clerk as u64));
        ClerkLog { clerk, log, history: self.clone() }
    }

    /// Records an event next to the operations.
    fn mark(&self, text: &str) {
        observe(|| self.recording.lock().recorder.mark(format!("{}: {text}", seconds(self.run.elapsed()))));
    }

    /// Ends the recording and checks the history. Returns an error if the history is impossible, or if the
    /// check is inconclusive.
    fn judge(&self) -> Result<(), Violation> {
        let OpenHistory { recorder, answers, event_numbers } =
            observe(|| std::mem::take(&mut *self.recording.lock()));
        let history = of_clerks(answers.restore(recorder.finish()));
        let options = Options { configurations: CONFIGURATIONS, ..Options::default() };
        let verdict = check(&M::default(), &history, &options);
        let Some(text) = violation::<M>(&history, &verdict) else {
            if let Some(evidence) = order().is_reviewed.then(|| M::evidence(&history)).flatten() {
                self.run.leave_evidence(evidence);
            }
            return Ok(());
        };
        let file = self.write_page(&history, &verdict);
        let Verdict::Violation(violation) = &verdict else {
            return Err(Violation { text, file, ..Violation::default() });
        };
        let twice = M::executed_twice(&history, &violation.core);
        let core: Vec<usize> = violation.core.iter().copied().chain(twice).collect();
        let core = in_event_stream(&history, &core, &event_numbers);
        let rule = if twice.is_some() { &EXECUTED_ONCE } else { &LINEARIZABLE };
        Err(Violation { text, rule: Some(rule), core, file, ..Violation::default() })
    }

    /// Writes the page that shows the whole history, if pages are enabled. Returns a line for the report.
    fn write_page(&self, history: &History<M::Input, M::Output>, verdict: &Verdict) -> Option<String> {
        let title = format!("{} with seed {}", self.name, self.run.seed());
        let count = history.len();
        let written =
            self.run.write_report(".history.html", || page(&M::default(), history, verdict, &title))?;
        Some(match written {
            Ok(path) => format!("all {count} operations, on another: {}", path.display()),
            Err(error) => format!("the timeline with all {count} operations was not written: {error}"),
        })
    }
}

impl<M: Recordable> ClerkLog<M> {
    /// Runs `operation`, which executes `input`. Records it in the history and in the run's stream of events.
    pub fn record(&self, input: &M::Input, operation: impl FnOnce() -> ClerkResult<M>) -> ClerkResult<M> {
        let ClerkHistory { run, recording, .. } = &*self.history;
        run.yield_to_player();
        let clerk = observe(|| Endpoint::Clerk(self.clerk).to_string());
        let replies = run.replies_to(&clerk);
        let (number, call) = observe(|| {
            let RequestSummary { name, key, value } = M::request(input);
            let number = run.client_asks(&clerk, name, key, value);
            if let Some(version) = M::expected_version(input) {
                run.client_expects_version(number, version);
            }
            recording.lock().event_numbers.entry(self.clerk as u64).or_default().push(number);
            (number, self.log.call(input.clone()).note(format!("from {}", seconds(run.elapsed()))))
        });
        let answer = operation();
        run.yield_to_player();
        // The event log ends with a failure, so the report must not quote an answer that came later.
        let is_late = run.has_failed();
        observe(|| {
            if !is_late {
                call.returned_with(|| recording.lock().answers.store(input, &answer));
            }
            run.client_told(number, M::shown(input, &answer).as_deref());
            run.client_got(number, &|| M::outcome(input, &answer));
        });
        if M::needs_reply(input, &answer) {
            run.check_replied(&clerk, replies, &|| format!("{} returned", call_text::<M>(input)));
        }
        answer
    }
}

/// The numbers that the operations `core` have in the stream of events. A clerk has one operation at a time.
fn in_event_stream<I, O>(
    history: &History<I, O>,
    core: &[usize],
    by_clerk: &BTreeMap<u64, Vec<u64>>,
) -> Vec<u64> {
    let operations = history.operations();
    let number = |&id: &usize| {
        let clerk = operations[id].client;
        let before = operations.iter().filter(|op| op.client == clerk && op.call < operations[id].call);
        by_clerk.get(&clerk)?.get(before.count()).copied()
    };
    core.iter().filter_map(number).collect()
}

/// The violation in a history that is impossible or undecided.
fn violation<M: Recordable>(history: &History<M::Input, M::Output>, verdict: &Verdict) -> Option<String> {
    match verdict {
        Verdict::Linearizable(_) => None,
        Verdict::Unknown(why) => {
            Some(format!("no pass: the check of the clerks' answers was inconclusive: {why}\n"))
        }
        Verdict::Violation(_) => Some(report(&M::default(), history, verdict)),
    }
}

#[cfg(test)]
mod tests {
    use linearizability::models::{KvInput, KvStore};
    use linearizability::{Operation, Unknown};

    use super::*;

    #[test]
    fn an_unknown_verdict_is_reported_as_inconclusive() {
        let history = History::new(Vec::new()).unwrap();
        let unknown = Unknown::OutOfConfigurations { configurations: 7, undecided: 1, partitions: 2 };
        let violation = violation::<KvStore>(&history, &Verdict::Unknown(unknown)).unwrap();
        assert!(
            violation.contains("no pass") && violation.contains("inconclusive: undecided after 7"),
            "{violation}"
        );
    }

    #[test]
    fn operations_are_found_in_the_stream_of_events() {
        let get = |client, call| Operation::new(client, call, KvInput::get("k"), call + 1, "");
        let history = History::new(vec![get(7, 20), get(3, 10), get(7, 10), get(3, 30)]).unwrap();
        let by_clerk = BTreeMap::from([(3, vec![100, 200]), (7, vec![101])]);
        // The number of the second operation was never noted.
        assert_eq!(in_event_stream(&history, &[0, 1, 2, 3], &by_clerk), [100, 101, 200]);
    }
}
