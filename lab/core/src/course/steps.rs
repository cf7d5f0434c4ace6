//! The steps of each lab: the next goal, the tests that check it, and hints. The files in the directory
//! `steps` of a lab's crate define them. The guides are generated from the same files.

use std::env;
use std::io;
use std::path::Path;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::course::labs::Lab;
use crate::system::files::read_text;

/// The directory in `steps` with the recipes.
pub(crate) const RECIPES: &str = "recipes";

/// The tags around a part of a guide that has recipes or leads to them. A course without recipes removes such parts.
pub const RECIPE_FOLD: [&str; 2] = ["<details class=\"recipe\">", "</details>"];

/// The path of the file with a lab's recipes, from the top of a tree.
pub fn recipes_file(lab: Lab) -> String {
    format!("{}/steps/{RECIPES}/{}.toml", lab.package().directory(), lab.name().to_lowercase())
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LabSteps {
    title: Both<String>,
    /// In the order in which students do them.
    #[serde(rename = "step")]
    pub steps: Vec<Step>,
    /// Closing questions.
    #[serde(default)]
    check: Both<Vec<String>>,
    /// In the order of their table in `docs/tests.md`.
    #[serde(rename = "test", default)]
    pub tests: Vec<Description>,
}

/// The description of a test.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Description {
    /// The name of the test, without its modules.
    pub name: String,
    en: [String; 2],
    zh: [String; 2],
}

impl Description {
    /// Two cells of that table: what the test does, and the causes of its failure that its own rules' pages lack.
    pub fn cells(&self, language: Language) -> &[String; 2] {
        if language == Language::Chinese { &self.zh } else { &self.en }
    }
}

/// A text in English and Chinese.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Both<T> {
    en: T,
    zh: T,
}

impl<T> Both<T> {
    fn of(&self, language: Language) -> &T {
        language.pick(&self.en, &self.zh)
    }
}

/// One step. `raft/steps/2a.toml` explains each field.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    pub write: Vec<String>,
    /// The names of the tests, without their modules.
    pub tests: Vec<String>,
    #[serde(default)]
    pub rules: Vec<String>,
    pub paper: Option<(String, String)>,
    pub next: Option<String>,
    en: Words,
    zh: Words,
    #[serde(skip)]
    recipe: Option<Both<String>>,
}

/// A file in [`RECIPES`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Recipes {
    recipe: Vec<Recipe>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Recipe {
    /// The English title of its step. A course may replace our steps by others, which then get no recipe.
    step: String,
    en: String,
    zh: String,
}

/// The texts of a step in one language.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Words {
    pub title: String,
    pub task: String,
    pub mistakes: Vec<String>,
    pub hints: [String; 3],
}

/// The languages of the steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    English,
    Chinese,
}

impl Language {
    /// The first of these that is set decides.
    pub const VARIABLES: [&str; 3] = ["LC_ALL", "LC_MESSAGES", "LANG"];

    /// The user's language, from the usual locale variables.
    pub fn of_user() -> Language {
        let set = |name: &&str| env::var(name).ok().filter(|value| !value.is_empty());
        Language::of(&Language::VARIABLES.iter().find_map(set).unwrap_or_default())
    }

    /// The one of two texts that is in this language.
    pub fn pick<T>(self, english: T, chinese: T) -> T {
        if self == Language::Chinese { chinese } else { english }
    }

    /// The directory of the manual.
    pub fn manual(self) -> &'static str {
        self.pick("docs", "docs/zh")
    }

    fn of(locale: &str) -> Language {
        if locale.starts_with("zh") { Language::Chinese } else { Language::English }
    }
}

impl LabSteps {
    /// Reads the steps of a lab from the tree at `root`. Returns `None` if the tree does not contain the lab.
    /// A test that is described but that no step names belongs to the last step.
    pub fn read(root: &Path, lab: Lab) -> io::Result<Option<LabSteps>> {
        let path =
            root.join(lab.package().directory()).join(format!("steps/{}.toml", lab.name().to_lowercase()));
        if !lab.package().is_in(root) || !path.is_file() {
            return Ok(None);
        }
        let recipes = root.join(recipes_file(lab));
        let mut lab: LabSteps = parse(&path)?;
        let has_step = |test: &String| lab.steps.iter().any(|step| step.tests.contains(test));
        let others: Vec<String> =
            lab.tests.iter().map(|it| it.name.clone()).filter(|it| !has_step(it)).collect();
        lab.steps.last_mut().ok_or_else(|| wrong(&path, "there is no step"))?.tests.extend(others);
        if recipes.is_file() {
            lab.add_recipes(parse(&recipes)?);
        }
        Ok(Some(lab))
    }

    fn add_recipes(&mut self, recipes: Recipes) {
        for Recipe { step: title, en, zh } in recipes.recipe {
            if let Some(step) = self.steps.iter_mut().find(|step| step.en.title == title) {
                step.recipe = Some(Both { en, zh });
            }
        }
    }

    /// The subject of the lab.
    pub fn title(&self, language: Language) -> &str {
        self.title.of(language)
    }

    /// Closing questions for the end of the lab, in Markdown, with links to other guides.
    pub fn check(&self, language: Language) -> &[String] {
        self.check.of(language)
    }
}

fn wrong(path: &Path, why: impl std::fmt::Display) -> io::Error {
    io::Error::other(format!("{}: {why}", path.display()))
}

fn parse<T: DeserializeOwned>(path: &Path) -> io::Result<T> {
    let text = read_text(path).map_err(|error| wrong(path, error))?;
    let newer = "If the project is newer than this command, install the command again.";
    toml::from_str(&text).map_err(|error| wrong(path, format!("{error}{newer}")))
}

impl Step {
    /// What to write for this step, which is its last hint. `None` if the course gives no recipe.
    pub fn recipe(&self, language: Language) -> Option<&str> {
        self.recipe.as_ref().map(|recipe| recipe.of(language).as_str())
    }

    pub fn words(&self, language: Language) -> &Words {
        match language {
            Language::English => &self.en,
            Language::Chinese => &self.zh,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_language_comes_from_the_locale() {
        assert_eq!(Language::of("zh_CN.UTF-8"), Language::Chinese);
        assert_eq!([Language::of("C"), Language::of(""), Language::of("de_DE")], [Language::English; 3]);
    }

    #[test]
    fn a_test_without_a_step_belongs_to_the_last_one() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| crate::system::files::write_whole(&place.path().join(name), text);
        let more = "[[test]]\nname = \"new_2A\"\nen = [\"a\", \"b\"]\nzh = [\"c\", \"d\"]\n";
        put("raft/steps/2a.toml", &(read_text(Path::new("../../raft/steps/2a.toml")).unwrap() + more))
            .unwrap();
        put("raft/tests/suite.rs", "").unwrap();
        let lab = LabSteps::read(place.path(), "2A".parse().unwrap()).unwrap().unwrap();
        let tests: Vec<&String> = lab.steps.iter().flat_map(|step| &step.tests).collect();
        assert_eq!((tests.len(), tests.last().unwrap().as_str()), (lab.tests.len(), "new_2A"));
    }

    #[test]
    fn a_file_that_cannot_be_read_is_named() {
        let place = tempfile::tempdir().unwrap();
        let lab: Lab = "2A".parse().unwrap();
        assert!(LabSteps::read(place.path(), lab).unwrap().is_none());
        crate::system::files::write_whole(&place.path().join("raft/tests/suite.rs"), "").unwrap();
        let path = place.path().join("raft/steps/2a.toml");
        crate::system::files::write_whole(&path, "title = { en = \"a\", zh = \"b\" }\nstpe = []\n").unwrap();
        let error = LabSteps::read(place.path(), lab).unwrap_err().to_string();
        assert!(error.contains("2a.toml") && error.contains("stpe"), "{error}");
    }

    #[test]
    fn a_recipe_belongs_only_to_the_step_with_its_title() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| crate::stand_in::put(place.path(), name, text);
        let ours = |name: &str| read_text(&Path::new("../..").join(name)).unwrap();
        put("raft/tests/suite.rs", "");
        put("raft/steps/2a.toml", &ours("raft/steps/2a.toml").replace("A vote is granted", "Our own step"));
        put("raft/steps/recipes/2a.toml", &ours("raft/steps/recipes/2a.toml"));
        let read = || LabSteps::read(place.path(), "2A".parse().unwrap());
        let steps = read().unwrap().unwrap().steps;
        let has_recipe = Vec::from_iter(steps.iter().map(|step| step.recipe(Language::Chinese).is_some()));
        assert_eq!(has_recipe[1..4], [true, false, true]);
        put("raft/steps/recipes/2a.toml", "[[recipes]]");
        assert!(read().unwrap_err().to_string().contains("unknown field `recipes`"));
    }
}
