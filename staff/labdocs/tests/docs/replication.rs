//! Checks the times in the chapter about log replication, which describes a recorded run.

use std::collections::BTreeSet;
use std::fs;

use labdocs::workspace::root;

use crate::check;

/// The times in a text, such as `600.541 ms`, in microseconds.
fn times(text: &str) -> Vec<u64> {
    let before_unit =
        text.match_indices(" ms").map(|(at, _)| text[..at].rsplit([' ', '(', '\n']).next().unwrap_or(""));
    let exact =
        before_unit.filter_map(|number| number.split_once('.')).filter(|(_, decimals)| decimals.len() == 3);
    exact.filter_map(|(whole, decimals)| format!("{whole}{decimals}").parse().ok()).collect()
}

fn record() -> String {
    fs::read_to_string(root().join("docs/runs/rejoin_2B.ndjson")).unwrap()
}

#[test]
fn times_in_the_chapter_occur_in_the_recorded_run() {
    let record = record();
    let recorded: BTreeSet<u64> = record
        .lines()
        .filter_map(|line| line.split_once("\"t\":")?.1.split(',').next()?.parse().ok())
        .collect();
    let chapter = fs::read_to_string(root().join("docs/log-replication.md")).unwrap();
    let told = times(&chapter);
    assert!(told.len() > 10, "only {} times were read", told.len());
    let strange = told.iter().filter(|time| !recorded.contains(time));
    check(strange.map(|time| format!("nothing happened {time} us after the beginning")).collect());
}

#[test]
fn the_link_to_the_timeline_opens_at_a_time_of_the_chapter() {
    let chapter = fs::read_to_string(root().join("docs/log-replication.md")).unwrap();
    let (event, _) = chapter.split_once(".html#n=").and_then(|(_, rest)| rest.split_once('&')).unwrap();
    let record = record();
    let is_at = |time: &u64| record.contains(&format!("\"t\":{time},\"n\":{event},"));
    assert!(times(&chapter).iter().any(is_at), "the chapter does not describe event {event}");
}

#[test]
fn times_are_read() {
    assert_eq!(times("At 600.541 ms (12.000 ms), after 1.4 ms and 100 ms."), [600_541, 12_000]);
}
