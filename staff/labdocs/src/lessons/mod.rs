//! Generates `docs/lessons` from the lessons' sources and their recordings: a page for each in both languages, the
//! table of all, and the player. `staff/mutants/lessons/README.md` describes the files.

mod door;
mod pages;
mod player;
mod recording;

use std::fs;
use std::path::{Path, PathBuf};

use lab_core::course::steps::Language::{self, Chinese, English};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::workspace::{files, root};
use door::Door;
use recording::Recording;

/// The file of the player, in `docs/lessons`.
pub(crate) const PLAYER: &str = "player.html";

/// A lesson as it is written.
#[derive(Deserialize)]
struct Source {
    /// Its position among all lessons.
    number: u32,
    lab: String,
    /// The lesson's moves for a lab of 2026, which `cargo lab play` chooses in that course.
    course_2026: Option<IgnoredAny>,
    /// The number of the right choice, from 1.
    right: usize,
    english: Texts,
    chinese: Texts,
}

/// The texts of a lesson in one language.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Texts {
    title: String,
    /// The rule's location in the paper.
    paper: String,
    /// The harm in a few words, for the table.
    short: String,
    rule: String,
    flaw: String,
    question: String,
    choices: Vec<String>,
    explanation: String,
    harm: String,
    outcome: String,
}

struct Lesson {
    name: String,
    source: Source,
    recording: Recording,
}

impl Lesson {
    /// In the order of the course.
    fn all() -> Result<Vec<Lesson>, String> {
        let read = |path: PathBuf| Lesson::read(&path).map_err(|why| format!("{}: {why}", path.display()));
        let sources = files(&directory(English).join("sources"), "toml");
        let mut lessons = sources.into_iter().map(read).collect::<Result<Vec<_>, _>>()?;
        lessons.sort_by_key(|lesson| lesson.source.number);
        Ok(lessons)
    }

    fn read(path: &Path) -> Result<Lesson, String> {
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let text = fs::read_to_string(path).map_err(|error| error.to_string())?;
        let recording = Recording::read(&name)?;
        Lesson::new(name, &text, recording)
    }

    fn new(name: String, text: &str, recording: Recording) -> Result<Lesson, String> {
        let source: Source = toml::from_str(text).map_err(|error| error.to_string())?;
        let choices = source.english.choices.len();
        if source.chinese.choices.len() != choices || !(1..=choices).contains(&source.right) {
            return Err(
                "expected the same number of choices in both languages, and `right` among them".to_owned()
            );
        }
        if !recording.is_of(&toml::from_str(text).map_err(|error| error.to_string())?) {
            return Err(format!("its recording is of other moves: run `make lessons LESSONS={name}`"));
        }
        Ok(Lesson { name, source, recording })
    }

    fn texts(&self, language: Language) -> &Texts {
        if language == Chinese { &self.source.chinese } else { &self.source.english }
    }

    /// The command that tries the lesson on the student's own code.
    fn command(&self) -> String {
        format!("cargo lab play --lesson {}", self.name)
    }

    /// Marks the paragraphs about that command, so that a project which cannot play the lesson lacks them.
    fn where_playable(&self, paragraphs: &str) -> String {
        match self.source.course_2026 {
            Some(_) => format!("{paragraphs}\n"),
            None => format!("<!-- only lab {} -->\n\n{paragraphs}\n\n<!-- end of lab -->\n", self.source.lab),
        }
    }
}

fn directory(language: Language) -> PathBuf {
    root().join(if language == Chinese { "docs/zh/lessons" } else { "docs/lessons" })
}

/// Each generated file with its right text.
pub(crate) fn generated() -> Result<Vec<(PathBuf, String)>, String> {
    let lessons = Lesson::all()?;
    let door = Door::read(&lessons)?;
    let mut all = vec![(directory(English).join(PLAYER), player::page(&door, &lessons))];
    for language in [English, Chinese] {
        let index = directory(language).join("README.md");
        let at = |why: String| format!("{}: {why}", index.display());
        let old = fs::read_to_string(&index).map_err(|error| at(error.to_string()))?;
        all.push((index.clone(), pages::index(&old, &door, &lessons, language).map_err(at)?));
        for lesson in &lessons {
            all.push((
                directory(language).join(format!("{}.md", lesson.name)),
                pages::page(lesson, language)?,
            ));
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_that_does_not_fit_its_recording_or_its_choices_is_refused() {
        let text = fs::read_to_string(directory(English).join("sources/one-vote.toml")).unwrap();
        let refusal = |old: &str, new: &str| {
            assert!(text.contains(old), "{old}");
            Lesson::new("one-vote".to_owned(), &text.replace(old, new), Recording::read("one-vote").unwrap())
                .err()
        };
        assert_eq!(refusal("One vote in a term", "A new title needs no new recording"), None);
        assert!(refusal("timeout 1", "timeout 2").unwrap().contains("make lessons LESSONS=one-vote"));
        assert!(refusal("01-no-voted-for-check", "05-minority-elects").unwrap().contains("other moves"));
        assert!(refusal("right = 2", "right = 4").unwrap().contains("`right`"));
    }
}
