//! A fake suite of a lab. It sends the same messages as the labs' suites, but does not use their runtime. The code
//! under test, a function `behave`, decides the result of each seed. The tests replace `PACKAGE` and `TESTS`. A text of
//! the form `warns KIND TEXT` becomes a warning, `limitation TEXT` a limitation of the simulator, and `measures NAME` a
//! measurement of as many milliseconds as the seed. A first line `tolerates RULE,RULE` reports these rules as broken
//! before the result. `finds BYTE BYTE ..` sends an encoded counterexample.
//! If a scenario is ordered, `behave` gets its text after the name of the test.

use std::io::{Read, Write};
use std::os::fd::AsFd as _;

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    if arguments.iter().any(|it| it == "--list") {
        TESTS.iter().for_each(|test: &&str| println!("{test}: test"));
        println!("{SELF_TEST}: test");
        return;
    }
    let test = &arguments[2];
    let mut channel = std::fs::File::from(std::io::stdin().as_fd().try_clone_to_owned().unwrap());
    let Request { nonce, seeds, wants_report, attaches_log, scores_by_rule, scenario } = Request::read(&mut channel);
    let count = seeds.len() as u64;
    let mut send = |kind: u32, parts: &[Vec<u8>]| {
        channel.write_all(&[&nonce[..], &VERSION.to_le_bytes(), &kind.to_le_bytes(), &parts.concat()].concat()).unwrap();
    };
    for seed in seeds {
        let (mut result, text, tolerated) = with_tolerated(behave(&format!("{test}{scenario}"), seed), scores_by_rule);
        if result == WAITS {
            send(1, &[]);
            result = 0;
        }
        let is_recorded = wants_report && !attaches_log;
        let output =
            if is_recorded && tolerated.is_empty() { record_run(test, seed, result, &text) } else { String::new() };
        let is_note = ["warns ", "limitation ", "measures "].iter().any(|word| text.starts_with(word));
        let (shown, counterexample) = match text.strip_prefix("finds ") {
            Some(bytes) => ("", bytes.split(' ').map(|byte| byte.parse().unwrap()).collect()),
            None => (if is_note { "" } else { &text }, option(None)),
        };
        // The duration, the trace and the switches.
        let figures = [long(0), short(7), long(0), long(0)].concat();
        let failure = if result == 1 { failure(shown, attaches_log) } else { vec![0; 2] };
        // The parts that only a suite's own process gets are empty.
        let data = [notes(seed, &text, &tolerated), failure, counterexample, vec![0; 29]].concat();
        send(0, &[long(seed), short(result as u32), figures, string(shown), string(&output), data]);
    }
    // No run has run away, and no loop is known.
    send(2, &[long(count), option(None), long(0)]);
}

/// The version of the messages.
const VERSION: u64 = 3;
const SELF_TEST: &str = "simulator_self_test";
/// The text of the self-test's run. A test may replace it.
const OF_SELF_TEST: &str = "found all races";
/// The result of `behave` for a run that first waits for a processor and then passes.
const WAITS: u64 = 6;

/// Asks the fake solution how this seed ends. Returns the kind of result (0 passed, 1 failed, ...) and its text.
fn behave(test: &str, seed: u64) -> (u64, String) {
    if test == SELF_TEST {
        return (0, OF_SELF_TEST.to_owned());
    }
    let (result, text) = PACKAGE::behave(test, seed);
    (result, String::from(text))
}

/// Splits a `tolerates` line off a result. Unless the run is scored by rule, its first enabled rule fails the run.
fn with_tolerated((result, text): (u64, String), scores_by_rule: bool) -> (u64, String, Vec<String>) {
    let Some(text) = text.strip_prefix("tolerates ") else { return (result, text, Vec::new()) };
    let (rules, text) = text.split_once('\n').unwrap_or((text, ""));
    let off = std::env::var("LAB_WITHOUT").unwrap_or_default();
    let rules = Vec::from_iter(rules.split(',').filter(|rule| !off.contains(rule)).map(String::from));
    match rules.first().filter(|_| !scores_by_rule) {
        Some(rule) => (1, format!("it breaks {rule}\nrule {rule}"), Vec::new()),
        None => (result, text.to_owned(), rules),
    }
}

/// The beginning of a request.
struct Request {
    nonce: Vec<u8>,
    seeds: Vec<u64>,
    wants_report: bool,
    attaches_log: bool,
    scores_by_rule: bool,
    scenario: String,
}

impl Request {
    fn read(channel: &mut std::fs::File) -> Request {
        let mut take = |length: u64| {
            let mut bytes = vec![0; length as usize];
            channel.read_exact(&mut bytes).unwrap();
            bytes
        };
        let number = |bytes: Vec<u8>| u64::from_le_bytes(bytes.try_into().unwrap());
        let (nonce, count) = (take(16), number(take(8)));
        let seeds = Vec::from_iter((0..count).map(|_| number(take(8))));
        let [report, _, _, _, attaches_log, _, scores_by_rule, _, has_scenario] = take(9)[..] else { unreachable!() };
        // The name of the scenario's file, and then its text.
        let mut scenario = String::new();
        for _ in 0..2 * has_scenario {
            let length = number(take(8));
            scenario = String::from_utf8(take(length)).unwrap();
        }
        let [wants_report, attaches_log, scores_by_rule] = [report, attaches_log, scores_by_rule].map(|byte| byte != 0);
        Request { nonce, seeds, wants_report, attaches_log, scores_by_rule, scenario }
    }
}

fn long(number: u64) -> Vec<u8> {
    number.to_le_bytes().into()
}

fn short(number: u32) -> Vec<u8> {
    number.to_le_bytes().into()
}

fn string(text: &str) -> Vec<u8> {
    [long(text.len() as u64), text.into()].concat()
}

fn option(text: Option<&str>) -> Vec<u8> {
    text.map_or(vec![0], |text| [vec![1], string(text)].concat())
}

/// Encodes a list of records, each of which is given by its fields.
fn list<const FIELDS: usize>(records: impl IntoIterator<Item = [Vec<u8>; FIELDS]>) -> Vec<u8> {
    let records = Vec::from_iter(records.into_iter().map(|fields| fields.concat()));
    [long(records.len() as u64), records.concat()].concat()
}

/// Writes the files of a recorded run. Returns the output, which ends with the report.
fn record_run(test: &str, seed: u64, result: u64, text: &str) -> String {
    let reports = std::path::PathBuf::from(std::env::var("LAB_TIMELINE").unwrap());
    std::fs::create_dir_all(&reports).unwrap();
    let stem = format!("{}-seed-{seed}", test.replace("::", "."));
    std::fs::write(reports.join(format!("{stem}.ndjson")), LOG).unwrap();
    std::fs::write(reports.join(format!("{stem}.timeline.html")), "<html>").unwrap();
    let logged = format!("logged at {:?}\n", std::env::var("LAB_LOG"));
    if result == 0 {
        return format!("{logged}{test}: ok; 1 peer; seed={seed}");
    }
    format!("{logged}{test}: FAILED with seed {seed}\n{text}\nto see it again:\n  x\n")
}

const LOG: &str = r#"{"build":"ab12"}
{"kind":"failure","t":0,"n":0,"text":"x","stuck":["  thread 'a': waits for a lock"]}
"#;

/// Encodes the notes of a run: warnings, relaxed checks, diagnosis, measurements, tolerated violations and taught rule.
fn notes(seed: u64, text: &str, tolerated: &[String]) -> Vec<u8> {
    let warning = text.strip_prefix("warns ").and_then(|rest| rest.split_once(' '));
    [
        list(warning.map(|(kind, text)| [short(kind.parse().unwrap()), string(text)])),
        list(text.strip_prefix("limitation ").map(|why| [string("simulator"), string(why)])),
        option(None),
        list(text.strip_prefix("measures ").map(|name| [string(name), string("ms"), long(seed.wrapping_mul(1000))])),
        list(tolerated.iter().map(|rule| [string(rule), string(&format!("it breaks {rule}"))])),
        option(None),
    ]
    .concat()
}

/// Encodes the reason of a failure as the harness does: a text, the rule that its second line names, and
/// the location that its third line names. A failure without a rule always has a location.
fn failure(text: &str, attaches_log: bool) -> Vec<u8> {
    let rule = text.lines().nth(1).and_then(|line| line.strip_prefix("rule "));
    let place = text.lines().nth(2).and_then(|line| line.strip_prefix("at "));
    let place = place.or(rule.is_none().then_some("raft/src/lib.rs:1:1"));
    // This is an empty log, packed.
    let log = option(attaches_log.then_some("eJwDAAAAAAE="));
    // The servers, index, term, events, operations and file are left empty.
    [vec![1], string(text), option(rule), option(place), vec![0; 8], vec![0; 2], vec![0; 8 + 8 + 1], log].concat()
}
