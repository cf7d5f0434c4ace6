//! A fake suite of a lab. It sends the same messages as the labs' suites, but does not use their runtime. The code
//! under test, a function `behave`, decides the result of each seed. The tests replace `PACKAGE` and `TESTS`. A text of
//! the form `warns KIND TEXT` becomes a warning, and `measures NAME` a measurement of as many milliseconds as the seed.
//! A first line `slips RULE,RULE` reports these rules as broken before the result. Without such texts, the messages are
//! those of a release from before there were warnings.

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
    let mut nonce = [0; 16];
    channel.read_exact(&mut nonce).unwrap();
    let mut number = || {
        let mut bytes = [0; 8];
        channel.read_exact(&mut bytes).unwrap();
        u64::from_le_bytes(bytes)
    };
    let count = number();
    let seeds: Vec<u64> = (0..count).map(|_| number()).collect();
    for seed in &seeds {
        let (mut became, text, slips) = with_slips(behave(test, *seed));
        if !slips.is_empty() {
            say(&mut channel, nonce, [WITH_NOTES + became, *seed, 7], [&text, ""]);
            let texts = slips.iter().flat_map(|rule| [string(rule), string(&format!("it breaks {rule}"))]).flatten();
            let counts = [(slips.len() as u64) << 16, 0].into_iter().flat_map(u64::to_le_bytes);
            channel.write_all(&Vec::from_iter(counts.chain(texts))).unwrap();
            continue;
        }
        if became == WAITS {
            say(&mut channel, nonce, [WAITS, 0, 0], ["", ""]);
            became = 0;
        }
        let is_recorded = std::env::var("LABSIM_SHOWS").is_ok_and(|shows| shows == "all") && !attaches_log();
        let output = if is_recorded { record_run(test, *seed, became, &text) } else { String::new() };
        let measures = text.strip_prefix("measures ").filter(|_| std::env::var_os("LABSIM_MEASUREMENTS").is_some());
        if let Some(name) = measures {
            say(&mut channel, nonce, [WITH_NOTES + became, *seed, 7], ["", &output]);
            let [counts, length, two, value] = [256, name.len() as u64, 2, seed * 1000].map(u64::to_le_bytes);
            channel.write_all(&[&counts[..], &[0; 8], &length, name.as_bytes(), &two, b"ms", &value].concat()).unwrap();
            continue;
        }
        match text.strip_prefix("warns ").filter(|_| std::env::var_os("LABSIM_NOTES").is_some()) {
            Some(warning) => {
                let (kind, warning) = warning.split_once(' ').unwrap();
                say(&mut channel, nonce, [WITH_NOTES + became, *seed, 7], ["", &output]);
                let numbers = [1, kind.parse().unwrap(), warning.len() as u64].map(u64::to_le_bytes);
                channel.write_all(&[numbers.as_flattened(), warning.as_bytes(), &[0; 8]].concat()).unwrap();
            }
            None => say(&mut channel, nonce, [became, *seed, 7], [&text, &output]),
        }
    }
    say(&mut channel, nonce, [4, count, 0], ["", ""]);
}

const SELF_TEST: &str = "simulator_self_test";
/// The text of the self-test's run. A test may replace it.
const OF_SELF_TEST: &str = "found all races";
/// The result of `behave` for a run that first waits for a processor and then passes.
const WAITS: u64 = 6;
/// This is added to the kind of a result that notes follow.
const WITH_NOTES: u64 = 16;

/// Asks the fake solution how this seed ends. Returns the kind of result (0 passed, 1 failed, ...) and its text.
fn behave(test: &str, seed: u64) -> (u64, String) {
    if test == SELF_TEST {
        return (0, OF_SELF_TEST.to_owned());
    }
    let (became, text) = PACKAGE::behave(test, seed);
    (became, String::from(text))
}

/// Splits a `slips` line off a result. Unless the run is scored by rule, the first enabled rule in it fails the run.
fn with_slips((became, text): (u64, String)) -> (u64, String, Vec<String>) {
    let Some(text) = text.strip_prefix("slips ") else { return (became, text, Vec::new()) };
    let (rules, text) = text.split_once('\n').unwrap_or((text, ""));
    let off = std::env::var("LAB_WITHOUT").unwrap_or_default();
    let rules = Vec::from_iter(rules.split(',').filter(|rule| !off.contains(rule)).map(String::from));
    match rules.first().filter(|_| std::env::var_os("LABSIM_BY_RULE").is_none()) {
        Some(rule) => (1, format!("it breaks {rule}\nrule {rule}"), Vec::new()),
        None => (became, text.to_owned(), rules),
    }
}

fn attaches_log() -> bool {
    std::env::var_os("LABSIM_ATTACH_LOG").is_some()
}

fn string(text: &str) -> Vec<u8> {
    [&(text.len() as u64).to_le_bytes(), text.as_bytes()].concat()
}

/// Writes the files of a recorded run. Returns the output, which ends with the report.
fn record_run(test: &str, seed: u64, became: u64, text: &str) -> String {
    let reports = std::path::PathBuf::from(std::env::var("LAB_TIMELINE").unwrap());
    std::fs::create_dir_all(&reports).unwrap();
    let stem = format!("{}-seed-{seed}", test.replace("::", "."));
    std::fs::write(reports.join(format!("{stem}.ndjson")), LOG).unwrap();
    std::fs::write(reports.join(format!("{stem}.timeline.html")), "<html>").unwrap();
    let logged = format!("logged at {:?}\n", std::env::var("LAB_LOG"));
    if became == 0 {
        return format!("{logged}{test}: ok; 1 peer; seed={seed}");
    }
    format!("{logged}{test}: FAILED with seed {seed}\n{text}\nto see it again:\n  x\n")
}

const LOG: &str = r#"{"build":"ab12"}
{"kind":"failure","t":0,"n":0,"text":"x","stuck":["  thread 'a': waits for a lock"]}
"#;

/// Writes a message in version 2 of the format.
fn say(to: &mut std::fs::File, nonce: [u8; 16], [became, seed, time]: [u64; 3], [text, output]: [&str; 2]) {
    let record = if became % WITH_NOTES == 1 { record(text) } else { Vec::new() };
    let lengths = [text.len(), record.len(), output.len()].map(|length| length as u64);
    let numbers = [2 << 8 | became, seed, time].into_iter().chain(lengths);
    let numbers: Vec<u8> = numbers.flat_map(u64::to_le_bytes).collect();
    to.write_all(&[&nonce, &numbers[..], text.as_bytes(), &record, output.as_bytes()].concat()).unwrap();
}

/// Encodes the reason of a failure as the harness does: a text, the rule that its second line names, and
/// the location that its third line names. A failure without a rule always has a location.
fn record(text: &str) -> Vec<u8> {
    let option = |text: Option<&str>| text.map_or(vec![0], |text| [&[1], &string(text)[..]].concat());
    let rule = text.lines().nth(1).and_then(|line| line.strip_prefix("rule "));
    let place = text.lines().nth(2).and_then(|line| line.strip_prefix("at "));
    let place = place.or(rule.is_none().then_some("raft/src/lib.rs:1:1"));
    // This is an empty log, packed.
    let log = if attaches_log() { string("eJwDAAAAAAE=") } else { Vec::new() };
    // There are no servers, index, term, events, operations or file.
    [string(text), option(rule), option(place), vec![0; 8], vec![0; 2], vec![0; 8 + 8 + 1], log].concat()
}
