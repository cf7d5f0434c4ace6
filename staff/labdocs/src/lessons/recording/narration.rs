//! Tests that the sentences of Raft's recordings tell their runs.

use std::collections::BTreeMap;
use std::fs;

use lab_core::course::steps::Language::{Chinese, English};
use serde_json::Value;

use super::Recording;
use crate::workspace::{files, root};

/// A `move` line of an event log, and the lines up to the next one.
struct Told {
    line: Value,
    events: Vec<Value>,
}

impl Told {
    fn all(log: &str) -> Vec<Told> {
        let mut all = Vec::<Told>::new();
        for line in log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
            if line["kind"] == "move" {
                all.push(Told { line, events: Vec::new() });
            } else if let Some(last) = all.last_mut() {
                last.events.push(line);
            }
        }
        all
    }

    /// Its sentence and those of its effects. `language` is their field.
    fn sentences(&self, language: &str) -> Vec<&str> {
        let effects = self.line["effects"].as_array().into_iter().flatten();
        [&self.line].into_iter().chain(effects).map(|words| words[language].as_str().unwrap()).collect()
    }

    fn events(&self, kind: &str) -> impl Iterator<Item = &Value> {
        self.events.iter().filter(move |event| event["kind"] == kind)
    }
}

/// Fails with all that `faults` finds in any recording of Raft.
fn assert_none(faults: impl Fn(&Recording) -> Vec<String>) {
    let mut sources = files(&root().join("docs/lessons/sources"), "toml");
    sources.retain(|source| fs::read_to_string(source).unwrap().contains("\nlab = \"2"));
    assert!(sources.len() > 30);
    let mut found = Vec::new();
    for source in sources {
        let name = source.file_stem().unwrap().to_string_lossy();
        found.extend(faults(&Recording::read(&name).unwrap()).iter().map(|fault| format!("{name}: {fault}")));
    }
    assert!(found.is_empty(), "{} faults:\n{}", found.len(), found.join("\n"));
}

fn assert_none_in_runs(faults: impl Fn(&[Told]) -> Vec<String>) {
    assert_none(|recording| {
        [&recording.flawed, &recording.corrected].map(|log| faults(&Told::all(log))).concat()
    });
}

#[test]
fn the_moves_after_the_question_read_differently_with_the_rule() {
    assert_none(|recording| {
        let is_same = |language| {
            let [flawed, corrected] = [&recording.flawed, &recording.corrected].map(|log| {
                let all = recording.sentences(log, language).unwrap().into_iter();
                Vec::from_iter(
                    all.filter(|sentence| sentence.last >= recording.decisive).map(|sentence| sentence.text),
                )
            });
            // It is not enough that the failure ends one run earlier.
            flawed.iter().zip(&corrected).all(|(one, other)| one == other)
        };
        Vec::from_iter((is_same(English) || is_same(Chinese)).then(|| "both runs read the same".to_owned()))
    });
}

#[test]
fn no_sentence_has_words_of_the_engine_or_values_of_tests() {
    const ENGLISH: [&str; 7] =
        ["no such", "should", "some seconds to", "exchange ", "-reply", " 0 0 y", "with ?"];
    const CHINESE: [&str; 3] = ["没有这样的", "应当", "server"];
    let faults = |told: &Told| {
        let with = |language, words: &[&str]| {
            let is_wrong = |sentence: &&str| {
                *sentence == told.line["statement"] || words.iter().any(|word| sentence.contains(word))
            };
            Vec::from_iter(told.sentences(language).into_iter().filter(is_wrong).map(str::to_owned))
        };
        [with("text", &ENGLISH), with("zh", &CHINESE)].concat()
    };
    assert_none_in_runs(|moves| moves.iter().flat_map(faults).collect());
}

#[test]
fn an_exchange_names_each_rejection_and_each_command_that_it_delivers() {
    assert_none_in_runs(|moves| {
        let sent = BTreeMap::from_iter(
            moves
                .iter()
                .flat_map(|told| told.events("send"))
                .map(|message| (message["id"].as_u64(), message)),
        );
        let mut faults = Vec::new();
        for told in moves.iter().filter(|told| told.line["statement"].as_str().unwrap().contains("exchange "))
        {
            let delivered = told.events("deliver").filter_map(|arrival| sent.get(&arrival["id"].as_u64()));
            let entries = delivered.flat_map(|message| message["entries"].as_array().into_iter().flatten());
            let commands = entries.map(|entry| entry[2].as_str().unwrap().trim_matches('`'));
            let rejections = told.events("send").filter(|reply| reply["success"] == false).map(|_| "rejects");
            let sentence = told.sentences("text")[0];
            let missing = commands
                .chain(rejections)
                .filter(|word| !sentence.split([' ', ',', ';']).any(|its| its == *word));
            faults.extend(missing.map(|word| format!("`{word}` is missing in: {sentence}")));
        }
        faults
    });
}

#[test]
fn each_applied_command_is_an_effect_of_its_move() {
    let faults = |told: &Told| {
        let is_told = |apply: &&Value| {
            let command = apply["command"].as_str().unwrap().trim_matches('`');
            let (server, entry) =
                (format!("server {} ", apply["server"]), format!(" {command} at index {}", apply["index"]));
            let says = |sentence: &&str| {
                sentence.starts_with(&server) && sentence.contains("applies") && sentence.contains(&entry)
            };
            told.sentences("text").iter().any(says)
        };
        Vec::from_iter(
            told.events("apply")
                .filter(|apply| !is_told(apply))
                .map(|apply| format!("{apply} has no sentence")),
        )
    };
    assert_none_in_runs(|moves| moves.iter().flat_map(faults).collect());
}
