//! [`Recording`]: the two runs of a lesson, as `staff/mutants/lesson_runs` has written them.

#[cfg(test)]
mod narration;

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use lab_core::course::steps::Language;
use serde::Deserialize;
use serde_json::Value;

use crate::workspace::root;

#[derive(Deserialize)]
pub(super) struct Recording {
    /// The fields of the lesson's source that decide the runs.
    source: BTreeMap<String, Value>,
    /// The number of the move that the rule decides.
    pub(super) decisive: usize,
    /// The event logs without the rule, and with it.
    pub(super) flawed: String,
    pub(super) corrected: String,
}

/// The sentence for one or more moves.
pub(super) struct Sentence {
    pub(super) first: usize,
    pub(super) last: usize,
    /// As an item of a list in Markdown, with an inner item for each effect of the moves.
    pub(super) text: String,
}

/// A `move` line of an event log.
#[derive(Deserialize)]
struct Move {
    number: usize,
    #[serde(flatten)]
    words: Words,
    group: Option<Group>,
    #[serde(default)]
    effects: Vec<Words>,
}

#[derive(Deserialize)]
struct Group {
    moves: usize,
    #[serde(flatten)]
    words: Words,
}

#[derive(Deserialize)]
struct Words {
    text: String,
    zh: String,
}

impl Words {
    fn chosen(self, language: Language) -> String {
        if language == Language::Chinese { self.zh } else { self.text }
    }
}

/// The text of a file that gzip has packed.
pub(super) fn unpacked(path: &Path) -> Result<String, String> {
    let ran = Command::new("gzip").arg("-dc").arg(path).output().map_err(|error| format!("gzip: {error}"))?;
    String::from_utf8(ran.stdout).map_err(|error| format!("{}: {error}", path.display()))
}

impl Recording {
    pub(super) fn read(name: &str) -> Result<Recording, String> {
        let path = root().join(format!("staff/mutants/lessons/{name}.json.gz"));
        if !path.is_file() {
            return Err(format!("it has no recording: run `make lessons LESSONS={name}`"));
        }
        serde_json::from_str(&unpacked(&path)?).map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Whether it was recorded from a source with these fields.
    pub(super) fn is_of(&self, source: &Value) -> bool {
        self.source.iter().all(|(field, value)| source[field] == *value)
    }

    /// The sentences of one of its logs. As on the page, the decisive move has a sentence of its own.
    pub(super) fn sentences(&self, log: &str, language: Language) -> Result<Vec<Sentence>, String> {
        let mut sentences = Vec::<Sentence>::new();
        for line in log.lines().filter(|line| line.starts_with(r#"{"kind":"move","#)) {
            let Move { number, words, group, effects } =
                serde_json::from_str(line).map_err(|error| format!("{line}: {error}"))?;
            let effects = effects.into_iter().map(|effect| format!("\n  - {}", effect.chosen(language)));
            if let Some(earlier) = sentences.last_mut().filter(|earlier| number <= earlier.last) {
                earlier.text.extend(effects);
                continue;
            }
            let group = group.filter(|group| !(number..number + group.moves).contains(&self.decisive));
            let (moves, words) = group.map_or((1, words), |group| (group.moves, group.words));
            let text = words.chosen(language) + &String::from_iter(effects);
            sentences.push(Sentence { first: number, last: number + moves - 1, text });
        }
        Ok(sentences)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::workspace::files;

    fn fields(value: &Value, all: &mut BTreeSet<String>) {
        for (name, inner) in value.as_object().into_iter().flatten() {
            all.insert(name.clone());
            fields(inner, all);
        }
    }

    /// The traces of a solution's code in a log: locations, lines, variables' notes, and whole messages.
    fn leaks(log: &str) -> Vec<&str> {
        let is_leak = |line: &&str| {
            let (value, mut names) = (serde_json::from_str::<Value>(line).unwrap(), BTreeSet::new());
            fields(&value, &mut names);
            let kind = value["kind"].as_str().unwrap_or_default();
            ["code", "line", "save", "diagnosis"].contains(&kind)
                || ["place", "places", "notes", "thread"].iter().any(|name| names.contains(*name))
                || kind == "send" && line.contains(" { ")
                || line.contains(".rs")
        };
        log.lines().filter(is_leak).collect()
    }

    #[test]
    fn no_recording_shows_code_of_the_solution() {
        let sources = files(&root().join("docs/lessons/sources"), "toml");
        assert!(sources.len() > 30);
        for source in sources {
            let recording = Recording::read(&source.file_stem().unwrap().to_string_lossy()).unwrap();
            assert_eq!(leaks(&(recording.flawed + &recording.corrected)), [""; 0], "{}", source.display());
        }
        let introduction = unpacked(&root().join("staff/mutants/lessons/introduction.ndjson.gz")).unwrap();
        assert_eq!(leaks(&introduction), [""; 0]);
        for line in [
            r#"{"kind":"send","place":"somewhere"}"#,
            r#"{"kind":"send","text":"AppendEntriesReply { conflict: None }"}"#,
            r#"{"kind":"failure","text":"at raft/src/log.rs:3"}"#,
            r#"{"kind":"code"}"#,
        ] {
            assert_eq!(leaks(line), [line]);
        }
    }
}
