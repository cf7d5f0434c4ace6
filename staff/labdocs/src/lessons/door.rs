//! [`Door`]: what a reader sees before any lesson. It has the introduction, a short path of lessons, and the chapters.

use std::fs;

use lab_core::course::steps::Language;
use serde::Deserialize;

use super::Lesson;
use super::recording::unpacked;
use crate::workspace::root;

const SOURCE: &str = "staff/mutants/lessons/introduction.toml";
const RECORDING: &str = "staff/mutants/lessons/introduction.ndjson.gz";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Door {
    /// The names of the lessons that a new reader takes first.
    pub(super) path: Vec<String>,
    pub(super) chapters: Vec<Chapter>,
    pub(super) scenes: Vec<Scene>,
    /// The event log of the scenes' moves.
    #[serde(skip)]
    pub(super) log: String,
}

/// The lessons of a lab, or of labs that build the same service.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Chapter {
    labs: Vec<String>,
    pub(super) english: String,
    pub(super) chinese: String,
}

/// A step of the introduction.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Scene {
    pub(super) moves: Vec<String>,
    pub(super) english: Caption,
    pub(super) chinese: Caption,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Caption {
    pub(super) title: String,
    pub(super) text: String,
}

impl Chapter {
    pub(super) fn title(&self, language: Language) -> &str {
        if language == Language::Chinese { &self.chinese } else { &self.english }
    }

    fn has(&self, lesson: &Lesson) -> bool {
        self.labs.contains(&lesson.source.lab)
    }
}

impl Door {
    pub(super) fn read(lessons: &[Lesson]) -> Result<Door, String> {
        let at = |why: String| format!("{SOURCE}: {why}");
        let text = fs::read_to_string(root().join(SOURCE)).map_err(|error| at(error.to_string()))?;
        Door::new(&text, lessons).map_err(at)
    }

    fn new(text: &str, lessons: &[Lesson]) -> Result<Door, String> {
        let mut door: Door = toml::from_str(text).map_err(|error| error.to_string())?;
        door.log = unpacked(&root().join(RECORDING))?;
        if !door.scenes.iter().flat_map(|scene| &scene.moves).eq(&statements(&door.log)) {
            return Err("its recording is of other moves: run `make lessons LESSONS=introduction`".to_owned());
        }
        if let Some(name) = door.path.iter().find(|name| !lessons.iter().any(|lesson| lesson.name == **name))
        {
            return Err(format!("the path has {name}, which is no lesson"));
        }
        let has_chapter = |lesson: &Lesson| door.chapters.iter().any(|chapter| chapter.has(lesson));
        if let Some(Lesson { name, source, .. }) = lessons.iter().find(|lesson| !has_chapter(lesson)) {
            return Err(format!("no chapter has lab {}, which is that of the lesson {name}", source.lab));
        }
        Ok(door)
    }

    /// The chapters that have lessons, each with its lessons.
    pub(super) fn grouped<'a>(&self, lessons: &'a [Lesson]) -> Vec<(&Chapter, Vec<&'a Lesson>)> {
        let lessons_of =
            |chapter: &Chapter| Vec::from_iter(lessons.iter().filter(|lesson| chapter.has(lesson)));
        let all = self.chapters.iter().map(|chapter| (chapter, lessons_of(chapter)));
        all.filter(|(_, lessons)| !lessons.is_empty()).collect()
    }
}

/// The moves of an event log, as its scenario has them.
fn statements(log: &str) -> Vec<String> {
    let lines = log.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let moves = lines.filter(|line| line["kind"] == "move");
    moves.filter_map(|line| line["statement"].as_str().map(str::to_owned)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_door_that_does_not_fit_its_recording_or_the_lessons_is_refused() {
        let text = fs::read_to_string(root().join(SOURCE)).unwrap();
        let lessons = Lesson::all().unwrap();
        let refusal = |old: &str, new: &str| {
            assert!(text.contains(old), "{old}");
            Door::new(&text.replace(old, new), &lessons).err()
        };
        assert_eq!(refusal("A new term", "A new title needs no new recording"), None);
        assert!(refusal("timeout 0", "timeout 1").unwrap().contains("LESSONS=introduction"));
        assert!(refusal("figure-8", "figure-9").unwrap().contains("figure-9, which is no lesson"));
        assert!(refusal(r#"["2C"]"#, "[]").unwrap().contains("no chapter has lab 2C"));
    }
}
