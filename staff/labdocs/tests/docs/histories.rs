//! Gives the histories that pages draw to the checker of linearizability.
//!
//! A drawing is a code block in the language `history`. Each line has a clerk's letter, a bar and an operation, and
//! the last line is the verdict. A bar that ends in `...` has not returned. A `*` marks when an operation takes effect.

use std::fs;

use labdocs::markdown::blocks;
use labdocs::workspace::{files, root};
use linearizability::models::{KvInput, KvStore, PutError, VersionedInput, VersionedOutput, VersionedStore};
use linearizability::{History, Model, Operation, Options, Wording, report};
use suite_protocol::narration::clerk_letter;
use test_cluster::wording::operation_text;

use crate::check;

/// Turns the words of an operation, such as `get x 1`, into its input and output.
type Parser<M> = fn(&[&str]) -> Option<(<M as Model>::Input, <M as Model>::Output)>;

fn plain(words: &[&str]) -> Option<(KvInput, <KvStore as Model>::Output)> {
    match *words {
        ["get", key, value] => Some((KvInput::get(key), value.into())),
        ["put", key, value] => Some((KvInput::put(key, value), "".into())),
        _ => None,
    }
}

fn versioned(words: &[&str]) -> Option<(VersionedInput, VersionedOutput)> {
    let number = |version: &str| version.strip_prefix('v')?.parse().ok();
    match *words {
        ["get", key, value, version] => {
            let found = Some((value.into(), number(version)?));
            Some((VersionedInput::Get { key: key.into() }, VersionedOutput::Get(found)))
        }
        ["put", key, value, version, result] => {
            let result = match result {
                "Ok" => Ok(()),
                "Version" => Err(PutError::Version),
                "Maybe" => Err(PutError::Maybe),
                _ => return None,
            };
            let put = VersionedInput::Put { key: key.into(), value: value.into(), version: number(version)? };
            Some((put, VersionedOutput::Put(result)))
        }
        _ => None,
    }
}

/// Reads a line, with columns as times. A marked operation shrinks to its mark, so the marks are checked too.
fn operation<M: Model>(line: &str, parse: Parser<M>) -> Option<Operation<M::Input, M::Output>> {
    let clerk = u64::from(line.bytes().next()?.checked_sub(b'A')?);
    let call = line.find('|')?;
    let (bar, text) = line[call..].split_once(' ')?;
    let words = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let (input, output) = parse(&Vec::from_iter(words))?;
    let (from, to) = line.find('*').map_or((call, call + bar.len() - 1), |mark| (mark, mark));
    Some(if bar.ends_with("...") && !bar.contains('*') {
        Operation::pending(clerk, from as u64, input)
    } else {
        Operation::new(clerk, from as u64, input, to as u64, output)
    })
}

/// The checker's report in the labs' words, or `None` if a line is no operation of this model.
fn checked<M: Model>(model: &M, lines: &str, parse: Parser<M>) -> Option<String> {
    let operations = lines.lines().map(|line| operation::<M>(line, parse)).collect::<Option<_>>()?;
    let wording = Wording { client: |clerk| clerk_letter(clerk as usize), operation: operation_text };
    let history = History::new(operations).ok()?.of("clerk").worded(wording);
    Some(report(model, &history, &linearizability::check(model, &history, &Options::default())))
}

/// The checker's report on a drawing, if it agrees with the drawing's verdict.
fn confirmed(drawing: &str) -> Result<String, String> {
    let (lines, verdict) = drawing.trim_end().rsplit_once('\n').ok_or("no verdict")?;
    if verdict != "linearizable" && lines.contains('*') {
        return Err("marks that fail do not show that all marks fail".to_owned());
    }
    let report = checked(&KvStore, lines, plain).or_else(|| checked(&VersionedStore, lines, versioned));
    let report = report.ok_or("a line is no operation")?;
    if report.starts_with(&format!("{verdict}: ")) { Ok(report) } else { Err(report) }
}

#[test]
fn drawn_histories_have_their_verdicts_and_quoted_reports_are_real() {
    let (mut problems, mut count) = (Vec::new(), 0);
    for path in files(&root().join("docs"), "md") {
        let page = fs::read_to_string(&path).unwrap();
        let mut reports = Vec::new();
        for drawing in blocks(&page, "history") {
            count += 1;
            match confirmed(drawing) {
                Ok(report) => reports.push(report),
                Err(why) => problems.push(format!("{}:\n{drawing}{why}", path.display())),
            }
        }
        for quoted in blocks(&page, "text").into_iter().filter(|text| text.starts_with("not linearizable")) {
            if !reports.iter().any(|report| report == quoted) {
                problems.push(format!("{}:\n{quoted}is none of:\n{}", path.display(), reports.concat()));
            }
        }
    }
    assert!(count > 10, "only {count} histories were read");
    check(problems);
}

#[test]
fn a_wrong_history_is_found() {
    let drawing = |get: &str, verdict: &str| {
        confirmed(&format!("A |-|         put(x, 1)\nA     |-*--|  put(x, 2)\n{get}\n{verdict}\n"))
    };
    assert!(drawing("B    |*--|    get(x) -> 1", "linearizable").is_ok());
    for (get, verdict, reason) in [
        ("B    |---*|   get(x) -> 1", "linearizable", "not linearizable"),
        ("B           |-|  get(x) -> 1", "linearizable", "not linearizable"),
        ("B    |---*|   get(x) -> 1", "not linearizable", "marks"),
        ("B    |---|    read(x) -> 1", "linearizable", "no operation"),
    ] {
        assert!(drawing(get, verdict).unwrap_err().contains(reason), "{get}");
    }
    assert!(confirmed("A |-|  put(x, 1)\nB     |-|  get(x) -> 1\nnot linearizable\n").is_err());
}
