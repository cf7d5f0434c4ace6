//! The messages between a test that uses `labsim` and a program that runs it, such as a grader.
//!
//! ```
//! use labsim_protocol::Message;
//!
//! let bytes = Message::End(3).encode([7; 16]);
//! assert_eq!(Message::read(&mut &bytes[..], [7; 16]).unwrap(), Message::End(3));
//! ```
//!
//! Both ends use this crate. It is separate from `labsim`, which replaces functions of the C library in every
//! program that links it.
//!
//! The program starts the test binary for one test, with [`variable::JUDGE`] set and a Unix socket as standard
//! input. It writes a [`Request`], and reads one [`Message`] for each seed and one for the end. Where there are
//! no such sockets, it sets [`variable::WITNESS`] and passes a file, which gets the message for one seed.
//!
//! All numbers have 8 bytes, least significant byte first. The kind of a message is [`VERSION`] times 256 plus
//! its code.
//!
//! | message | code | parts |
//! |---|---|---|
//! | request | | nonce (16 bytes), number of seeds, the seeds |
//! | result | its [`Status`] | nonce, kind, seed, nanoseconds on the run's clock, lengths of text, record and output; text, record, output |
//! | result with notes | 16 plus its [`Status`] | the same, followed by [`Notes`]. Only if [`variable::NOTES`] is set |
//! | end | 4 | nonce, kind, number of results, 0, 0, 0, 0 |
//! | waiting | 6 | nonce, kind, 0, 0, 0, 0, 0. Only if [`variable::SHOWS`] is set |
//! | notes | | number of warnings, plus 256 times the number of measurements, plus 65,536 times that of tolerated violations, plus 2^24 if there is a taught rule; the [`WarningKind`] and the text of each warning; the diagnosis; the name, unit and thousandths of each [`Measurement`]; the rule and the headline of each [`ToleratedViolation`]; the [taught rule](Notes::taught_rule), if there is one. A text is its length and its bytes |
//!
//! The test contains the code under test, so readers treat all input as hostile: every length is bounded.
//!
//! These are the bytes of `bincode`. Trees and commands of earlier releases need exactly them, so a [`Message`] does
//! not derive its format: three lengths come before their three parts, and one number holds version, status and flags.
#![warn(missing_docs)]

/// Internal: may change in any release.
#[doc(hidden)]
pub mod limits;
mod platform;
mod relaxed_check;
mod runaways;

use std::io::{self, Read};
use std::time::Duration;

use bincode::Options;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use platform::Platform;
pub use relaxed_check::RelaxedCheck;
pub use runaways::{KnownLoops, Runaways};

/// The version of the messages and of the records in them.
pub const VERSION: u64 = 2;
/// The error of both ends if their versions differ.
pub const MISMATCH: &str = "this command and the project's tests come from different versions of the labs: install \
                            the command again, or run `lab update`";

/// The name of the test that runs the simulator's known races. It passes with a [limitation](RelaxedCheck::limitation)
/// if it misses one. Test programs of earlier releases lack it.
pub const SELF_TEST: &str = "simulator_self_test";

/// The environment variables by which a program instructs a test.
pub mod variable {
    /// Standard input is the program's socket. The value is the program's [`VERSION`](crate::VERSION).
    pub const JUDGE: &str = "LABSIM_JUDGE";
    /// Standard input is a file for the result of a test that otherwise runs as for a user. The nonce is zero.
    pub const WITNESS: &str = "LABSIM_WITNESS";
    /// The program reads results with [`Notes`](crate::Notes). Tests from before there were notes ignore this.
    pub const NOTES: &str = "LABSIM_NOTES";
    /// The program also reads the [`Measurement`](crate::Measurement)s in the notes. Earlier tests ignore this.
    pub const MEASUREMENTS: &str = "LABSIM_MEASUREMENTS";
    /// The program also reads the [taught rule](crate::Notes::taught_rule) in the notes. Earlier tests ignore this.
    pub const TAUGHT_RULE: &str = "LABSIM_TAUGHT_RULE";
    /// The program scores by rule. A run continues after a [`ToleratedViolation`](crate::ToleratedViolation), and lists
    /// it in its notes.
    pub const BY_RULE: &str = "LABSIM_BY_RULE";
    /// The record of a failure also contains the harness's log of the run.
    pub const ATTACH_LOG: &str = "LABSIM_ATTACH_LOG";
    /// The rules that the harness does not check, separated by commas. Users may set this too.
    pub const WITHOUT: &str = "LAB_WITHOUT";
    /// The variables that an isolated run sees, separated by commas. With `*`, the labs do not isolate their runs.
    /// Users may set this too.
    pub const SHOWN: &str = "LAB_ENV";
    /// Runs that pass must leave evidence, which the test's own process checks again.
    pub const REVIEW: &str = "LABSIM_REVIEW";
    /// The program wants [`Message::Waiting`](crate::Message::Waiting). With the value `all`, the output of each
    /// run also ends with its report, as on a terminal. A failed run may be repeated to complete that report.
    pub const SHOWS: &str = "LABSIM_SHOWS";
    /// With [`SHOWS`] set to `all`: the report of a failure is the excerpt with which `cargo test` would end.
    pub const EXCERPT: &str = "LABSIM_EXCERPT";
    /// The limit of CPU time for a run, in seconds. A run that reaches its limit of real time first is
    /// [`Starved`](crate::Status::Starved).
    pub const CPU: &str = "LABSIM_CPU";
    /// The result of the test's preflight. If a program sets this, the test makes none.
    pub const PREFLIGHT_RESULT: &str = "LABSIM_PREFLIGHT_RESULT";
    /// A file, at first empty, in which all processes of one test binary share the results of their preflights, and
    /// their known loops. The code under test can write to it, so a grader must not set this.
    pub const PREFLIGHT_CACHE: &str = "LABSIM_PREFLIGHT_CACHE";
    /// The [`KnownLoops`](crate::KnownLoops) of this test binary, at first none. If a program sets this, the test
    /// starts no further seed after a runaway run, and prints its [`Runaways`](crate::Runaways).
    pub const KNOWN_LOOPS: &str = "LABSIM_KNOWN_LOOPS";
}

/// The maximum number of seeds in a request.
const SEEDS_MAX: usize = 1 << 20;
/// The maximum length of a run's text, record or output, in bytes.
const PART_MAX: usize = 4 << 20;
/// The maximum number of different warnings of a run.
const WARNINGS_MAX: usize = 16;
/// The maximum number of measurements of a run.
const MEASUREMENTS_MAX: usize = 64;
/// The maximum number of tolerated violations of a run.
const TOLERATED_MAX: usize = 64;
/// The maximum length of a text in the notes, in bytes.
const NOTE_MAX: usize = 1000;

const END: u64 = 4;
const WAITING: u64 = 6;
const WITH_NOTES: u64 = 16;

/// A random number that ties the answers to one request.
pub type Nonce = [u8; 16];

/// A program's request to try seeds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// Each answer repeats it.
    pub nonce: Nonce,
    /// The seeds, in the order in which their runs start.
    pub seeds: Vec<u64>,
}

/// A test's answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant, reason = "nearly every message is a result")]
pub enum Message {
    /// A run has ended.
    Result(SeedResult),
    /// No run can start, because other test runs use all processors.
    Waiting,
    /// All seeds were tried. The number is their count.
    End(u64),
}

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeedResult {
    /// The seed of the run.
    pub seed: u64,
    /// How it ended.
    pub status: Status,
    /// The duration on the run's own clock.
    pub elapsed: Duration,
    /// The summary of a run that passed, or the report of a failure.
    pub text: String,
    /// The failure as data, in the harness's own encoding. For a run that passed, the hash of its trace as a number;
    /// earlier tests send nothing then.
    pub record: Vec<u8>,
    /// All that the run printed.
    pub output: String,
    /// `None` if the program has not asked for notes, or if the test is from before there were any.
    pub notes: Option<Notes>,
}

/// How a run ended. Only `Passed` and `Failed` say anything about the code under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// All checks held.
    Passed = 0,
    /// A check failed, or the process ended by itself before the test did.
    Failed = 1,
    /// The process was killed from outside, or the system refused it a resource, such as a thread or memory.
    Killed = 2,
    /// The system refused to create the process.
    NotStarted = 3,
    /// The run reached its limit of real time before its limit of CPU time, because the machine was busy.
    Starved = 5,
}

/// A harness's findings about a run, beyond its status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notes {
    /// The warnings, each once, in the order in which they arose.
    pub warnings: Vec<Warning>,
    /// The name of the mistake that the harness has recognised in a run that failed.
    pub diagnosis: Option<String>,
    /// The figures that the test has measured, in the order in which to show them.
    pub measurements: Vec<Measurement>,
    /// The first tolerated violation under each rule, in the order in which they happened.
    pub slips: Vec<ToleratedViolation>,
    /// The rule of the harness's finding in a run that failed. The advice comes from the step of the guide that teaches
    /// this rule. The run may have failed under another one.
    pub taught_rule: Option<String>,
}

/// A broken rule that did not end its run, because the program [scores by rule](variable::BY_RULE). Fields that
/// list them are called `slips`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToleratedViolation {
    /// The name of the rule.
    pub rule: String,
    /// The first line of the violation's text.
    pub headline: String,
}

/// The name of earlier releases.
#[doc(hidden)]
pub use ToleratedViolation as Slip;

/// A figure about the code under test, such as a latency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measurement {
    /// What was measured. Leading spaces mark a part of the figure before it.
    pub name: String,
    /// The symbol of the unit, such as `ms`. Empty for a count.
    pub unit: String,
    /// The value, in thousandths of the unit.
    pub thousandths: u64,
}

impl Measurement {
    /// The value, in the unit.
    pub fn value(&self) -> f64 {
        self.thousandths as f64 / 1000.0
    }
}

/// Something that the user should know about a run, although it is no failure.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Warning {
    /// Its meaning for the result.
    pub kind: WarningKind,
    /// A sentence, without the name of the test.
    pub text: String,
}

impl Warning {
    /// Marks a failure in real time that delays can explain, such as a missed deadline. If other runs were in progress,
    /// its seed runs again alone. Any other failure is final.
    pub fn busy_machine() -> Warning {
        Warning {
            kind: WarningKind::NotExercised,
            text: "a busy machine can explain this failure".to_owned(),
        }
    }

    /// The line that shows the warning `text` of a test. The run and its supervisor both print it, and equal lines are
    /// shown only once.
    pub fn line(test: &str, text: &str) -> String {
        format!("warning: {test}: {text}")
    }
}

/// The meaning of a warning for the result of its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum WarningKind {
    /// The code under test did something that is probably a mistake.
    Suspicious = 0,
    /// The test's precondition was not met, so a pass says little.
    NotExercised = 1,
    /// The test cannot run here, and has checked nothing.
    Skipped = 2,
}

impl Request {
    /// The bytes to send.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        put(&mut bytes, self);
        bytes
    }

    /// Blocks until the request is complete. Returns an error if it is cut short or has too many seeds.
    pub fn read(from: &mut dyn Read) -> io::Result<Request> {
        take(from, size_of::<Nonce>() + 8 + 8 * SEEDS_MAX)
    }
}

/// The fixed part of a message, after its nonce and its kind.
#[derive(Default, Serialize, Deserialize)]
struct Header {
    /// The seed of a result, or the number of results at the end.
    number: u64,
    elapsed_ns: u64,
    /// The lengths of text, record and output.
    lengths: [u64; 3],
}

impl Message {
    /// The bytes to send. Texts are cut, and a record is left out, if a reader would refuse their length.
    pub fn encode(&self, nonce: Nonce) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut begin = |code: u64, header| put(&mut bytes, &(nonce, (VERSION << 8) | code, header));
        match self {
            Message::Waiting => begin(WAITING, Header::default()),
            Message::End(count) => begin(END, Header { number: *count, ..Header::default() }),
            Message::Result(SeedResult { seed, status, elapsed, text, record, output, notes }) => {
                let code = *status as u64 | if notes.is_some() { WITH_NOTES } else { 0 };
                let record = if record.len() > PART_MAX { &[] } else { &record[..] };
                let parts = [cut(text, PART_MAX).as_bytes(), record, cut(output, PART_MAX).as_bytes()];
                let lengths = parts.map(|part| part.len() as u64);
                begin(code, Header { number: *seed, elapsed_ns: elapsed.as_nanos() as u64, lengths });
                parts.iter().for_each(|part| bytes.extend_from_slice(part));
                notes.iter().for_each(|notes| notes.write(&mut bytes));
            }
        }
        bytes
    }

    /// Blocks until a message is complete. Returns an error if it is cut short, is malformed, or has another
    /// nonce or version.
    pub fn read(from: &mut dyn Read, nonce: Nonce) -> io::Result<Message> {
        if fixed::<Nonce>(from)? != nonce {
            return Err(io::Error::other("its answer belongs to another request"));
        }
        let kind: u64 = fixed(from)?;
        if kind >> 8 != VERSION {
            return Err(io::Error::other(MISMATCH));
        }
        let Header { number, elapsed_ns, lengths: [text, record, output] } = fixed(from)?;
        let code = match kind & 0xff {
            END => return Ok(Message::End(number)),
            WAITING => return Ok(Message::Waiting),
            code => code,
        };
        let status = [Status::Passed, Status::Failed, Status::Killed, Status::NotStarted, Status::Starved]
            .into_iter()
            .find(|status| *status as u64 == code & !WITH_NOTES)
            .ok_or_else(|| io::Error::other(format!("it sent an unknown message: {code}")))?;
        let text = lossy(&part(from, text)?);
        let record = part(from, record)?;
        let output = lossy(&part(from, output)?);
        let notes = (code & WITH_NOTES != 0).then(|| Notes::read(from)).transpose()?;
        let (seed, elapsed) = (number, Duration::from_nanos(elapsed_ns));
        Ok(Message::Result(SeedResult { seed, status, elapsed, text, record, output, notes }))
    }
}

impl Notes {
    /// Adds a warning, unless it is there already. Beyond 16 warnings, only a new kind is added, in place of one
    /// whose kind occurs twice.
    pub fn warn(&mut self, kind: WarningKind, text: &str) {
        let warning = Warning { kind, text: cut(text, NOTE_MAX).to_owned() };
        let count = |kind| self.warnings.iter().filter(|known| known.kind == kind).count();
        if self.warnings.contains(&warning) {
            return;
        }
        if self.warnings.len() >= WARNINGS_MAX {
            let spare = self.warnings.iter().rposition(|known| count(known.kind) > 1);
            let Some(spare) = spare.filter(|_| count(kind) == 0) else { return };
            self.warnings.remove(spare);
        }
        self.warnings.push(warning);
    }

    /// Adds a measurement, rounded to thousandths. A negative value counts as 0. Only the first 64 are sent.
    pub fn measure(&mut self, name: &str, unit: &str, value: f64) {
        let thousandths = (value * 1000.0).round() as u64;
        self.measurements.push(Measurement { name: name.to_owned(), unit: unit.to_owned(), thousandths });
    }

    /// The part of the notes that the program has asked for, since it would refuse any other. `is_set` says whether
    /// an environment [`variable`] is set.
    pub fn requested(&self, is_set: impl Fn(&str) -> bool) -> Option<Notes> {
        let measurements =
            if is_set(variable::MEASUREMENTS) { self.measurements.clone() } else { Vec::new() };
        let taught_rule = self.taught_rule.clone().filter(|_| is_set(variable::TAUGHT_RULE));
        is_set(variable::NOTES).then(|| Notes { measurements, taught_rule, ..self.clone() })
    }

    fn write(&self, bytes: &mut Vec<u8>) {
        let warnings = &self.warnings[..self.warnings.len().min(WARNINGS_MAX)];
        let measurements = &self.measurements[..self.measurements.len().min(MEASUREMENTS_MAX)];
        let tolerated = &self.slips[..self.slips.len().min(TOLERATED_MAX)];
        let rules = usize::from(self.taught_rule.is_some());
        put(
            bytes,
            &((rules << 24 | tolerated.len() << 16 | measurements.len() << 8 | warnings.len()) as u64),
        );
        for Warning { kind, text } in warnings {
            put(bytes, &(*kind as u64, cut(text, NOTE_MAX)));
        }
        put(bytes, cut(self.diagnosis.as_deref().unwrap_or_default(), NOTE_MAX));
        for Measurement { name, unit, thousandths } in measurements {
            put(bytes, &(cut(name, NOTE_MAX), cut(unit, NOTE_MAX), thousandths));
        }
        for ToleratedViolation { rule, headline } in tolerated {
            put(bytes, &(cut(rule, NOTE_MAX), cut(headline, NOTE_MAX)));
        }
        if let Some(rule) = &self.taught_rule {
            put(bytes, cut(rule, NOTE_MAX));
        }
    }

    fn read(from: &mut dyn Read) -> io::Result<Notes> {
        let counts: u64 = fixed(from)?;
        let (count, measurements, tolerated, rules) =
            (counts & 0xff, counts >> 8 & 0xff, counts >> 16 & 0xff, counts >> 24);
        for (count, max, what) in [
            (count, WARNINGS_MAX, "warnings"),
            (measurements, MEASUREMENTS_MAX, "measurements"),
            (tolerated, TOLERATED_MAX, "slips"),
            (rules, 1, "taught rules"),
        ] {
            if count > max as u64 {
                return Err(io::Error::other(format!("it sent {count} {what} at once")));
            }
        }
        let mut warnings = Vec::new();
        for _ in 0..count {
            let code: u64 = fixed(from)?;
            let kind = [WarningKind::Suspicious, WarningKind::NotExercised, WarningKind::Skipped]
                .into_iter()
                .find(|kind| *kind as u64 == code)
                .ok_or_else(|| io::Error::other(format!("it sent an unknown kind of warning: {code}")))?;
            warnings.push(Warning { kind, text: note(from)? });
        }
        let diagnosis = Some(note(from)?).filter(|name| !name.is_empty());
        let measurement =
            |_| Ok(Measurement { name: note(from)?, unit: note(from)?, thousandths: fixed(from)? });
        let measurements = (0..measurements).map(measurement).collect::<io::Result<_>>()?;
        let tolerated =
            (0..tolerated).map(|_| Ok(ToleratedViolation { rule: note(from)?, headline: note(from)? }));
        let tolerated = tolerated.collect::<io::Result<_>>()?;
        let taught_rule = (rules == 1).then(|| note(from)).transpose()?;
        Ok(Notes { warnings, diagnosis, measurements, slips: tolerated, taught_rule })
    }
}

fn put(bytes: &mut Vec<u8>, value: &(impl Serialize + ?Sized)) {
    bincode::serialize_into(bytes, value).expect("numbers and texts can be written to memory");
}

/// Reads a value. Refuses one of more than `max` bytes before it allocates that much.
fn take<T: DeserializeOwned>(from: &mut dyn Read, max: usize) -> io::Result<T> {
    let format = bincode::options().with_fixint_encoding().with_limit(max as u64);
    format.deserialize_from(from).map_err(|error| match *error {
        bincode::ErrorKind::Io(error) => error,
        bincode::ErrorKind::SizeLimit => io::Error::other(format!("it sent more than {max} bytes at once")),
        other => io::Error::other(other),
    })
}

/// Reads a value that consists of numbers.
fn fixed<T: DeserializeOwned>(from: &mut dyn Read) -> io::Result<T> {
    take(from, size_of::<T>())
}

fn note(from: &mut dyn Read) -> io::Result<String> {
    take(from, 8 + NOTE_MAX)
}

/// The first `max` bytes of a text, up to a whole character.
fn cut(text: &str, max: usize) -> &str {
    (0..=max.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

fn part(from: &mut dyn Read, length: u64) -> io::Result<Vec<u8>> {
    if length > PART_MAX as u64 {
        return Err(io::Error::other(format!("it sent {length} bytes at once")));
    }
    let mut bytes = vec![0; length as usize];
    from.read_exact(&mut bytes).map(|()| bytes)
}

fn lossy(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONCE: Nonce = *b"sixteen bytes...";

    fn bytes(numbers: &[u64], rest: &str) -> Vec<u8> {
        NONCE.into_iter().chain(numbers.iter().flat_map(|it| it.to_le_bytes())).chain(rest.bytes()).collect()
    }

    fn result(notes: Option<Notes>) -> SeedResult {
        let (text, record, output) = ("told".into(), b"why".to_vec(), "printed".into());
        let (status, elapsed) = (Status::Failed, Duration::from_nanos(3));
        SeedResult { seed: 9, status, elapsed, text, record, output, notes }
    }

    fn read(bytes: &[u8]) -> Result<Message, String> {
        Message::read(&mut &bytes[..], NONCE).map_err(|error| error.to_string())
    }

    /// Commands and tests of earlier releases read and write these bytes.
    #[test]
    fn messages_without_notes_have_the_bytes_of_version_2() {
        let request = Request { nonce: NONCE, seeds: vec![7, u64::MAX] };
        assert_eq!(request.encode(), bytes(&[2, 7, u64::MAX], ""));
        assert_eq!(Request::read(&mut &request.encode()[..]).unwrap(), request);
        for (message, encoded) in [
            (Message::Result(result(None)), bytes(&[0x201, 9, 3, 4, 3, 7], "toldwhyprinted")),
            (Message::End(5), bytes(&[0x204, 5, 0, 0, 0, 0], "")),
            (Message::Waiting, bytes(&[0x206, 0, 0, 0, 0, 0], "")),
        ] {
            assert_eq!(message.encode(NONCE), encoded);
            assert_eq!(read(&encoded), Ok(message));
        }
    }

    #[test]
    fn a_program_gets_only_the_notes_that_it_asks_for() {
        let mut notes = Notes::default();
        notes.measure("latency", "ms", 2.0004);
        let sent =
            |set: &[&str]| Message::Result(result(notes.requested(|it| set.contains(&it)))).encode(NONCE);
        assert_eq!(sent(&[]), bytes(&[0x201, 9, 3, 4, 3, 7], "toldwhyprinted"));
        let without = [bytes(&[0x211, 9, 3, 4, 3, 7], "toldwhyprinted"), vec![0; 16]].concat();
        assert_eq!(sent(&[variable::NOTES]), without);
        let Ok(Message::Result(all)) = read(&sent(&[variable::NOTES, variable::MEASUREMENTS])) else {
            panic!("refused")
        };
        assert_eq!(all.notes.unwrap().measurements[0].value(), 2.0);
    }

    /// A program of an earlier release would refuse it.
    #[test]
    fn the_taught_rule_is_sent_only_on_request() {
        let notes = Notes { taught_rule: Some("step-down".into()), ..Notes::default() };
        assert_eq!(notes.requested(|name| name != variable::TAUGHT_RULE), Some(Notes::default()));
        assert_eq!(notes.requested(|_| true), Some(notes));
    }

    #[test]
    fn a_message_is_read_whole_or_not_at_all() {
        let (diagnosis, taught_rule) = (Some("idle".into()), Some("step-down".into()));
        let mut notes = Notes { diagnosis, taught_rule, ..Notes::default() };
        for kind in [WarningKind::Suspicious, WarningKind::NotExercised, WarningKind::Skipped] {
            notes.warn(kind, "läuft");
            notes.measure("läuft", "ms", 1.5);
        }
        let message = Message::Result(result(Some(notes)));
        let encoded = message.encode(NONCE);
        assert_eq!(read(&encoded), Ok(message));
        assert!((0..encoded.len()).all(|end| read(&encoded[..end]).is_err()));
        let request = Request { nonce: NONCE, seeds: vec![1, 2] }.encode();
        assert!((0..request.len()).all(|end| Request::read(&mut &request[..end]).is_err()));
    }

    #[test]
    fn forged_messages_are_refused() {
        for (numbers, why) in [
            (&[0x101, 9, 3, 0, 0, 0][..], "different versions"),
            (&[0x209, 9, 3, 0, 0, 0], "unknown message: 9"),
            (&[0x214, 9, 3, 0, 0, 0], "unknown message: 20"),
            (&[0x200, 9, 3, u64::MAX, 0, 0], "bytes at once"),
            (&[0x210, 9, 3, 0, 0, 0, 17], "17 warnings at once"),
            (&[0x210, 9, 3, 0, 0, 0, 65 << 8], "65 measurements at once"),
            (&[0x210, 9, 3, 0, 0, 0, 2 << 24], "2 taught rules at once"),
            (&[0x210, 9, 3, 0, 0, 0, 1, 3], "unknown kind of warning: 3"),
            (&[0x210, 9, 3, 0, 0, 0, 1, 0, 1001], "more than 1008 bytes at once"),
        ] {
            let error = read(&bytes(numbers, "")).unwrap_err();
            assert!(error.contains(why), "{error}");
        }
        assert!(read(&Message::Waiting.encode([0; 16])).unwrap_err().contains("another request"));
        assert!(Request::read(&mut &bytes(&[u64::MAX], "")[..]).is_err());
    }

    /// Regression test: a failure with a very long message was refused, and so counted as inconclusive.
    #[test]
    fn a_writer_keeps_to_the_limits_of_the_reader() {
        let mut notes = Notes::default();
        for number in 0..100 {
            notes.warn(WarningKind::Suspicious, &format!("{}{}", number / 2, "ä".repeat(NOTE_MAX)));
            notes.measure(&"ä".repeat(NOTE_MAX), "", 1.0);
        }
        notes.warn(WarningKind::Skipped, "the last one");
        let long =
            SeedResult { text: "ä".repeat(PART_MAX), record: vec![0; PART_MAX + 1], ..result(Some(notes)) };
        let Ok(Message::Result(read)) = read(&Message::Result(long).encode(NONCE)) else { panic!("refused") };
        assert_eq!((read.status, read.text.len(), read.record.len()), (Status::Failed, PART_MAX, 0));
        let warnings = read.notes.unwrap().warnings;
        assert_eq!((warnings.len(), warnings[WARNINGS_MAX - 1].kind), (WARNINGS_MAX, WarningKind::Skipped));
        assert_ne!(warnings[0], warnings[1]);
    }
}
