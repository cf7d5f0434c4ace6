//! [`Lesson`]: the moves of a lesson of `docs/lessons`, to be played on the student's own code.

use std::path::Path;
use std::{fs, io};

use lab_core::system::typed_toml;
use serde::{Deserialize, Serialize};
use suite_protocol::play::{lab_of, read_scenario};

use super::choice::package_of;
use super::script::Script;

/// The directory with one file for each lesson.
const SOURCES: &str = "docs/lessons/sources";
/// The comment that marks the move which the lesson's rule decides.
const DECISIVE: &str = "# decisive";

/// The fields of a lesson's file that matter here. The others are for its pages.
#[derive(Deserialize)]
struct Source {
    scenario: String,
    course_2026: Option<OtherCourse>,
    english: Texts,
    chinese: Texts,
}

/// A lesson's moves for a lab of another course.
#[derive(Deserialize)]
struct OtherCourse {
    scenario: String,
}

#[derive(Deserialize)]
struct Texts {
    rule: String,
}

/// The rule of a lesson, in English and in Chinese.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Rule {
    text: String,
    zh: String,
}

#[derive(Debug)]
pub(super) struct Lesson {
    pub(super) name: String,
    /// A counterexample, so that a wrong action fails it before any harm is done.
    pub(super) scenario: String,
    pub(super) rule: Rule,
}

impl Lesson {
    /// Returns an error if there is no such lesson.
    pub(super) fn read(root: &Path, wanted: &str) -> io::Result<Lesson> {
        let directory = root.join(SOURCES);
        let files = fs::read_dir(&directory).map_err(|error| {
            io::Error::other(format!("{SOURCES}: {error}. `cargo lab update` adds the lessons to a project"))
        })?;
        let stem = |file: fs::DirEntry| Some(file.file_name().to_str()?.strip_suffix(".toml")?.to_owned());
        let mut names = Vec::from_iter(files.flatten().filter_map(stem));
        names.sort();
        let unknown = || io::Error::other(format!("the lessons are {}", names.join(", ")));
        let name = names.iter().find(|name| name.eq_ignore_ascii_case(wanted)).ok_or_else(unknown)?.clone();
        let file = format!("{SOURCES}/{name}.toml");
        let text = read_scenario(&root.join(&file), &file).map_err(io::Error::other)?;
        let Source { scenario: mut moves, course_2026, english, chinese } =
            typed_toml::parse(&text).map_err(|why| io::Error::other(format!("{file}: {why}")))?;
        if let Some(other) =
            course_2026.filter(|other| is_for(root, &other.scenario) && !is_for(root, &moves))
        {
            moves = other.scenario;
        }
        let rule = Rule { text: english.rule, zh: chinese.rule };
        Ok(Lesson { name, scenario: format!("counterexample\n{moves}"), rule })
    }

    /// The number of the decisive move, from 1.
    pub(super) fn decisive(script: &Script) -> Option<usize> {
        script.moves.iter().position(|text| text.contains(DECISIVE)).map(|position| position + 1)
    }

    /// The code that the moves drive.
    fn subject(&self) -> &'static str {
        if lab_of(&self.scenario).is_some() { "service" } else { "Raft" }
    }

    pub(super) fn passed(&self) -> String {
        format!("In the moves of the lesson {}, your {} keeps the rule.", self.name, self.subject())
    }

    pub(super) fn failed(&self) -> String {
        let (subject, name) = (self.subject(), &self.name);
        format!("Your {subject} fails in the moves of this lesson. Its rule: docs/lessons/{name}.md")
    }
}

/// Whether the project at `root` has the lab that plays these moves.
fn is_for(root: &Path, moves: &str) -> bool {
    package_of(root, moves).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(name: &str) -> Result<Lesson, String> {
        Lesson::read(Path::new(".."), name).map_err(|error| error.to_string())
    }

    #[test]
    fn a_lesson_is_a_counterexample_with_a_decisive_move() {
        let script = Script::new(&read("One-Vote").unwrap().scenario, &1.into());
        assert!(script.text(0).starts_with("counterexample\n"));
        let decisive = Lesson::decisive(&script).unwrap();
        assert_eq!(script.statements()[decisive - 1], "exchange vote-reply 2 -> 1");
    }

    #[test]
    fn the_lesson_of_a_service_is_played_on_the_lab_that_the_project_has() {
        let lesson = read("stale-reads").unwrap();
        assert_eq!(lab_of(&lesson.scenario).as_deref(), Some("3A"));
        assert!(lesson.passed().contains("your service keeps"));

        let project = tempfile::tempdir().unwrap();
        for file in [&format!("{SOURCES}/stale-reads.toml"), "labs-2026/kvreplicated/tests/play.rs"] {
            fs::create_dir_all(project.path().join(file).parent().unwrap()).unwrap();
            fs::copy(Path::new("..").join(file), project.path().join(file)).unwrap();
        }
        let lesson = Lesson::read(project.path(), "stale-reads").unwrap();
        assert_eq!(lab_of(&lesson.scenario).as_deref(), Some("KV4"));
    }

    #[test]
    fn a_lesson_that_cannot_be_played_says_what_to_do() {
        assert!(read("one_vote").unwrap_err().contains(", one-vote, "));
        let elsewhere = Lesson::read(Path::new("src"), "one-vote").unwrap_err();
        assert!(elsewhere.to_string().contains("cargo lab update"));
    }
}
