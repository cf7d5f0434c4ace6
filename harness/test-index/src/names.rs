//! [`Resolver`]: decides which labs or tests a word on a command line means, for `cargo lab` and `cargo test`
//! alike.

use std::path::Path;
use std::{fs, io};

use crate::{CourseFile, is_lab, members};

/// One of MIT's tests.
#[derive(Clone, Copy, Debug)]
pub struct MitTest {
    /// MIT's name for its lab.
    pub lab: &'static str,
    /// Its name without `Test`.
    pub name: &'static str,
    /// The test that ports it, without modules. Empty if there is none.
    pub twin: &'static str,
}

/// MIT's tests of a course, in the order of its labs. Empty for a course without such a list.
pub fn mit_tests(course: &str) -> impl Iterator<Item = MitTest> + use<> {
    let list = if course == "2026" { include_str!("mit-2026.txt") } else { "" };
    list.lines().filter(|line| !line.starts_with('#')).filter_map(|line| {
        let mut words = line.split_whitespace();
        Some(MitTest { lab: words.next()?, name: words.next()?, twin: words.next().unwrap_or_default() })
    })
}

impl MitTest {
    /// Whether a word in lower case is the test's name. It may lack either `Test` or the lab at the end.
    fn is_called(&self, word: &str) -> bool {
        let name = self.name.to_lowercase();
        match word.strip_prefix("test") {
            Some(rest) => name == rest || name == rest.to_owned() + &self.lab.to_lowercase(),
            // A part of our own name may select further tests, so it stays a part.
            None => name == word && !self.twin.contains(word),
        }
    }
}

/// The meaning of a word.
#[derive(Debug, PartialEq, Eq)]
pub enum Meaning<'a> {
    /// These labs, by our names. Empty for a number that no lab has.
    Labs(Vec<&'a str>),
    /// Exactly these tests, without their modules.
    Tests(Vec<&'static str>),
    /// The tests that have the word in their names.
    Part,
}

/// All names of a course's labs and tests.
#[derive(Clone, Debug, Default)]
pub struct Resolver {
    pub course: String,
    /// Our names for the labs. They win over all other names.
    pub labs: Vec<String>,
    /// As in [`CourseFile::names`].
    pub names: Vec<(String, String)>,
}

impl Resolver {
    /// Reads the names in the tree at `root`: those of its course file, or else the numbers that its labs
    /// declare.
    pub fn read(root: &Path) -> io::Result<Resolver> {
        let mut resolver = Resolver::default();
        // For each crate: whether the default course lacks it, its number, and its labs.
        let mut crates = Vec::new();
        for member in members(root)?.iter().filter(|member| is_lab(root, member)) {
            let text = fs::read_to_string(root.join(member).join("lab.toml")).unwrap_or_default();
            let above_tables = text.split("\n[").next().unwrap_or_default();
            let labs = parts(&text);
            let number = value(&text, "number").unwrap_or_default().to_owned();
            crates.push((value(above_tables, "number").is_none(), number, labs.join(" ")));
            resolver.labs.extend(labs);
        }
        if let Some(file) = CourseFile::read(root)? {
            resolver.labs.extend(file.names.iter().flat_map(|it| it.1.split_whitespace()).map(str::to_owned));
            return Ok(Resolver { course: file.name, names: file.names, ..resolver });
        }
        crates.sort();
        for group in crates.chunk_by(|a, b| (a.0, &a.1) == (b.0, &b.1)) {
            let labs = Vec::from_iter(group.iter().map(|it| it.2.as_str()));
            resolver.names.push((group[0].1.clone(), labs.join(" ")));
        }
        Ok(resolver)
    }

    /// The meaning of a word in any letter case. A number never is a part of a name.
    pub fn meaning(&self, word: &str) -> Meaning<'_> {
        let word = word.to_lowercase();
        let is_number = |word: &str| word.bytes().all(|byte| byte.is_ascii_digit());
        // `_2B` is how the names of a lab's tests end, but `_2` is only a part of them.
        let bare = Some(word.trim_matches('_')).filter(|bare| !is_number(bare)).unwrap_or(&word);
        if word.is_empty() {
            return Meaning::Part;
        }
        if let Some(lab) = self.labs.iter().find(|lab| lab.eq_ignore_ascii_case(bare)) {
            return Meaning::Labs(vec![lab]);
        }
        if let Some((_, labs)) = self.names.iter().find(|(name, _)| name.to_lowercase() == bare) {
            return Meaning::Labs(labs.split_whitespace().collect());
        }
        if is_number(&word) {
            return Meaning::Labs(Vec::new());
        }
        let twins =
            Vec::from_iter(mit_tests(&self.course).filter(|it| it.is_called(&word)).map(|it| it.twin));
        if twins.is_empty() { Meaning::Part } else { Meaning::Tests(twins) }
    }
}

/// The message for a word that means a `lab`, or a test of it, which the course has and the tree lacks.
pub fn not_released(word: &str, lab: &str) -> String {
    format!(
        "`{word}` is not released yet: this project has no tests of lab {lab}. Once your course releases it, \
         run `cargo lab update`"
    )
}

/// The labs that the text of a `lab.toml` declares.
pub(crate) fn parts(text: &str) -> Vec<String> {
    value(text, "parts")
        .unwrap_or_default()
        .split(['"', '\''])
        .skip(1)
        .step_by(2)
        .map(str::to_owned)
        .collect()
}

/// The first value of a key in the text of a `lab.toml`, as it is written.
pub(crate) fn value<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    let (_, value) = text.lines().filter_map(|line| line.split_once('=')).find(|(it, _)| it.trim() == key)?;
    value.split('#').next().map(str::trim)
}
