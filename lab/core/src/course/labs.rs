//! The labs and their crates, as the file `lab.toml` in each crate declares them. `build.rs` embeds these files.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::str::FromStr;
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

/// The directory of each lab's crate, with its declaration.
const FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/declarations.rs"));

/// The course of the labs that have a `number` outside of any table.
pub(super) const DEFAULT_COURSE: &str = "2023";

/// The contents of a `lab.toml`. `raft/lab.toml` explains each key.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Declaration {
    #[serde(skip)]
    directory: &'static str,
    /// The paths of the student's directory and of its `lib.rs`.
    #[serde(skip)]
    paths: [String; 2],
    number: Option<u32>,
    parts: Vec<String>,
    seeds: u32,
    #[serde(default)]
    builds_on: Vec<String>,
    #[serde(default)]
    needs: Vec<String>,
    graded: Option<bool>,
    extends: Option<String>,
    begun_by: Option<String>,
    #[serde(default)]
    pages: Vec<String>,
    /// For each rule, the short names of the tests that exist for it.
    #[serde(default)]
    own_rules: BTreeMap<String, Vec<String>>,
    /// By the name of the course. [`Declaration::parse`] adds the default course.
    #[serde(default, rename = "course")]
    places: BTreeMap<String, Numbering>,
}

/// The numbering of a crate's labs in one course.
#[derive(Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(deny_unknown_fields)]
pub(super) struct Numbering {
    pub(super) number: u32,
    /// MIT's name for each part. Empty if MIT has no such lab, or the same names.
    #[serde(default)]
    pub(super) mit: Vec<String>,
}

impl Declaration {
    fn parse(directory: &'static str, text: &str) -> Result<Declaration, String> {
        let mut it: Declaration = toml::from_str(text).map_err(|error| error.to_string())?;
        it.places
            .extend(it.number.map(|number| (DEFAULT_COURSE.into(), Numbering { number, mit: Vec::new() })));
        if it.places.is_empty() {
            return Err(
                "the lab is in no course: give it a `number`, or a table such as [course.2026]".into()
            );
        }
        if it.places.values().any(|place| !place.mit.is_empty() && place.mit.len() != it.parts.len()) {
            return Err("`mit` must have one name for each of the `parts`".into());
        }
        if it.extends.is_some() != it.begun_by.is_some() || it.extends.is_some() && it.graded.is_some() {
            return Err("an optional lab has both `extends` and `begun_by`, and no `graded`".into());
        }
        it.builds_on.extend(it.extends.clone());
        let paths = ["src", "src/lib.rs"].map(|path| format!("{directory}/{path}"));
        Ok(Declaration { directory, paths, ..it })
    }

    /// The default course if it has the lab, and otherwise the earliest that has it, with the lab's place there.
    fn home(&self) -> (&String, &Numbering) {
        let default = self.places.get_key_value(DEFAULT_COURSE);
        default.or(self.places.first_key_value()).expect("a lab is in a course")
    }
}

/// The declarations: those of the default course in its order, then those that each other course adds.
static DECLARATIONS: LazyLock<Vec<Declaration>> = LazyLock::new(|| {
    let read = |(directory, text): &(&'static str, &str)| {
        Declaration::parse(directory, text).unwrap_or_else(|error| panic!("{directory}/lab.toml: {error}"))
    };
    let mut all: Vec<Declaration> = FILES.iter().map(read).collect();
    all.sort_by(|a, b| {
        let [a, b] = [a, b].map(|it| (it.home().0 != DEFAULT_COURSE, it.home(), &it.parts));
        a.cmp(&b)
    });
    all
});

/// The crate of one or more labs, with an integration test called `suite`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Package(pub(crate) &'static str);

impl Package {
    /// The packages of all courses, in the order of their labs. Exercises such as lab 0 and optional labs come last,
    /// so that tests are looked for in the other labs first.
    pub fn all() -> impl Iterator<Item = Package> + Clone {
        let of = |graded| {
            DECLARATIONS.iter().map(|it| Package(it.directory)).filter(move |it| it.is_graded() == graded)
        };
        of(true).chain(of(false))
    }

    /// The package whose crate has this name.
    pub fn named(name: &str) -> Option<Package> {
        Package::all().find(|package| package.name() == name)
    }

    fn declaration(self) -> &'static Declaration {
        DECLARATIONS.iter().find(|it| it.directory == self.0).expect("a package is declared")
    }

    /// The name of the crate, which is also that of its directory.
    pub fn name(self) -> &'static str {
        self.0.rsplit_once('/').map_or(self.0, |(_, name)| name)
    }

    /// The path of the crate in a tree.
    pub fn directory(self) -> &'static str {
        self.0
    }

    /// Whether the package is only a suite, whose labs students may add to another crate. Commands and policies leave
    /// it out unless they name it.
    pub fn is_optional(self) -> bool {
        self.declaration().extends.is_some()
    }

    /// For an optional package, a function that only those solutions have which have begun its labs.
    pub fn begun_by(self) -> Option<&'static str> {
        self.declaration().begun_by.as_deref()
    }

    /// The package in whose sources students write these labs: the one that an optional package extends, or else this.
    pub fn written_in(self) -> Package {
        let extended = self.declaration().extends.as_deref();
        extended.map_or(self, |name| Package::named(name).expect("a lab extends a lab's crate"))
    }

    /// The path of the student's files in a tree, such as `raft/src`.
    pub fn sources(self) -> &'static str {
        &self.written_in().declaration().paths[0]
    }

    /// The path of the root of the student's crate, such as `raft/src/lib.rs`.
    pub fn library(self) -> &'static str {
        &self.written_in().declaration().paths[1]
    }

    /// Whether the tree at `root` has this package.
    pub fn is_in(self, root: &Path) -> bool {
        root.join(self.0).join("tests/suite.rs").is_file()
    }

    /// Whether the package's suite in the tree at `root` runs scenarios, and so finds counterexamples.
    pub fn has_scenarios(self, root: &Path) -> bool {
        root.join(self.0).join("tests/play.rs").is_file()
    }

    /// Whether the package's scenarios drive Raft itself, and not a service.
    pub fn is_raft(self) -> bool {
        self.declaration()
            .parts
            .iter()
            .any(|part| suite_protocol::counterexample::LABS.contains(&part.as_str()))
    }

    /// The number of the lab in the first course that has it, such as 2 for 2A to 2D.
    pub fn number(self) -> u32 {
        self.declaration().home().1.number
    }

    /// The names of the courses that have this package.
    pub(super) fn courses(self) -> impl Iterator<Item = &'static str> {
        self.declaration().places.keys().map(String::as_str)
    }

    pub(super) fn numbering_in(self, course: &str) -> Option<&'static Numbering> {
        self.declaration().places.get(course)
    }

    /// The names of the pages in `docs` that belong to this package, besides the guides of its labs.
    pub(crate) fn pages(self) -> impl Iterator<Item = &'static str> {
        self.declaration().pages.iter().map(String::as_str)
    }

    /// The default number of seeds for each test, in virtual time.
    pub fn seeds(self) -> u32 {
        self.declaration().seeds
    }

    /// The packages whose sources this one uses.
    pub fn builds_on(self) -> impl Iterator<Item = Package> {
        Package::all().filter(move |other| self.declaration().builds_on.iter().any(|it| it == other.name()))
    }

    /// The directories of the course's crates that a student's tree has only for this package.
    pub fn needs(self) -> impl Iterator<Item = &'static str> {
        self.declaration().needs.iter().map(String::as_str)
    }

    /// Whether a policy grades its labs by default.
    pub fn is_graded(self) -> bool {
        self.declaration().graded != Some(false) && !self.is_optional()
    }
}

impl Ord for Package {
    fn cmp(&self, other: &Package) -> std::cmp::Ordering {
        let place = |package: &Package| Package::all().position(|it| it == *package);
        place(self).cmp(&place(other))
    }
}

impl PartialOrd for Package {
    fn partial_cmp(&self, other: &Package) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

/// A lab: the tests whose names end in `_` and the lab's name. The labs of the default course come
/// first, in its order. A [`Syllabus`](super::syllabus::Syllabus) has the order of any course.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Lab(usize);

/// The names and packages of the labs, which a [`Lab`] indexes.
static LABS: LazyLock<Vec<(&str, Package)>> = LazyLock::new(|| {
    let parts = |it: &'static Declaration| it.parts.iter().map(|part| (part.as_str(), Package(it.directory)));
    DECLARATIONS.iter().flat_map(parts).collect()
});

impl Lab {
    /// The labs of all courses.
    pub fn all() -> impl Iterator<Item = Lab> {
        (0..LABS.len()).map(Lab)
    }

    /// The labs that a policy grades by default: those of the default course, except exercises and optional labs.
    pub fn graded() -> impl Iterator<Item = Lab> {
        Lab::all().filter(|lab| lab.is_graded() && lab.package().numbering_in(DEFAULT_COURSE).is_some())
    }

    /// Whether the lab is neither an exercise nor optional.
    pub fn is_graded(self) -> bool {
        self.package().is_graded()
    }

    /// See [`Package::is_optional`].
    pub fn is_optional(self) -> bool {
        self.package().is_optional()
    }

    /// The name of the lab's guide in `docs`.
    pub fn guide(self) -> String {
        let number = self.package().number().to_string();
        let name = if self.name() == format!("L{number}") { number } else { self.name().to_lowercase() };
        format!("lab-{name}.md")
    }

    /// Translates a user's filter: `2b` becomes lab 2B, and `0` becomes lab 0.
    pub fn meant(filter: &str) -> &str {
        filter.parse().map_or(filter, |lab: Lab| lab.name())
    }

    pub fn name(self) -> &'static str {
        LABS[self.0].0
    }

    pub fn package(self) -> Package {
        LABS[self.0].1
    }

    /// The lab of a test, by the test's full name.
    pub fn of_test(test: &str) -> Option<Lab> {
        Lab::all().find(|lab| lab.has(test))
    }

    /// Whether a test, by its full name, belongs to this lab.
    pub fn has(self, test: &str) -> bool {
        test.strip_suffix(self.name()).is_some_and(|rest| rest.ends_with('_'))
    }
}

/// The rules that the test with this short name exists for. Breaking one fails the test in any scoring.
pub fn own_rules(test: &str) -> Vec<String> {
    let declared = DECLARATIONS.iter().flat_map(|it| &it.own_rules);
    declared.filter(|(_, tests)| tests.iter().any(|it| it == test)).map(|(rule, _)| rule.clone()).collect()
}

impl fmt::Display for Lab {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl From<Lab> for String {
    fn from(lab: Lab) -> String {
        lab.name().to_owned()
    }
}

impl TryFrom<String> for Lab {
    type Error = String;

    fn try_from(name: String) -> Result<Lab, String> {
        name.parse()
    }
}

impl FromStr for Lab {
    type Err = String;

    /// Accepts any letter case, and a number that only one lab of the default course has, such as `0`.
    fn from_str(name: &str) -> Result<Lab, String> {
        let number = |lab: &Lab| {
            lab.package().numbering_in(DEFAULT_COURSE).map(|numbering| numbering.number.to_string())
        };
        let numbered: Vec<Lab> = Lab::all().filter(|lab| number(lab).as_deref() == Some(name)).collect();
        let found = Lab::all().find(|lab| lab.name().eq_ignore_ascii_case(name));
        found.or(numbered.first().copied().filter(|_| numbered.len() == 1)).ok_or_else(|| {
            let known: Vec<_> = Lab::all().map(Lab::name).collect();
            format!("`{name}` is not a lab; labs are {}", known.join(", "))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_belongs_to_the_lab_that_its_name_ends_in() {
        let lab: Lab = "2B".parse().unwrap();
        assert!(lab.has("lab_2b::backup_2B"));
        assert!(!lab.has("lab_2b::backup_2C") && !lab.has("lab_2b::backup2B") && !lab.has("2B"));
    }

    #[test]
    fn labs_are_known_by_name_and_in_order() {
        assert!(Lab::all().all(|lab| lab.name().parse() == Ok(lab)));
        assert_eq!(["0", "2A", "l0", "4b", "b", "2"].map(Lab::meant), ["L0", "2A", "L0", "4B", "b", "2"]);
        assert!(Lab::graded().all(|lab| lab.name() != "L0"));
        let error = "2z".parse::<Lab>().unwrap_err();
        assert!(error.starts_with("`2z` is not a lab; labs are L0, ") && error.contains("2A, 2B"), "{error}");
    }

    #[test]
    fn an_optional_lab_has_the_sources_of_the_lab_that_it_extends() {
        let package = "2e".parse::<Lab>().unwrap().package();
        assert!(package.is_optional() && !package.is_graded() && !package.written_in().is_optional());
        assert_eq!([package.sources(), package.library()], ["raft/src", "raft/src/lib.rs"]);
        assert!(package.builds_on().eq([package.written_in()]));
        // Otherwise `cargo test` and `cargo lab mutants` would leave the lab out for the course's solution.
        let solution = test_index::Sources::read(Path::new("../../raft"));
        assert!(solution.defines(package.begun_by().unwrap()) && !solution.defines("basic_agree_2B"));
    }

    /// The mistakes in a declaration, compared with its crate's manifest and with the other labs.
    fn mistakes(declaration: &Declaration, manifest: &str) -> Vec<String> {
        let manifest: toml::Table = manifest.parse().unwrap();
        let mut mistakes = Vec::new();
        let name = Package(declaration.directory).name();
        if manifest["package"]["name"].as_str() != Some(name) {
            mistakes.push(format!("the crate must be called {name}, like its directory"));
        }
        let kind = if declaration.extends.is_some() { "dev-dependencies" } else { "dependencies" };
        let dependencies = manifest[kind].as_table().unwrap().keys();
        let direct = dependencies.filter_map(|it| Package::named(it));
        let used = direct.flat_map(|it| it.builds_on().chain([it])).map(Package::name);
        let used = used.filter(|lab| !declaration.builds_on.iter().any(|it| it == lab));
        mistakes.extend(used.map(|lab| format!("`builds_on` lacks {lab}")));
        let unknown = declaration.builds_on.iter().filter(|lab| Package::named(lab).is_none());
        mistakes.extend(unknown.map(|lab| format!("{lab} is no lab's crate")));
        for part in &declaration.parts {
            if test_index::lab_of(&format!("test_{part}")).is_none() {
                mistakes.push(format!("{part} must consist of digits and at least one capital letter"));
            }
            if Lab::all()
                .filter(|lab| part.contains(lab.name()))
                .any(|lab| lab.package().name() != name || lab.name() != part)
            {
                mistakes.push(format!("{part} contains the name of another lab"));
            }
        }
        let sources = test_index::Sources::read(&Path::new("../..").join(declaration.directory));
        let known = Vec::from_iter(sources.tests());
        for (rule, tests) in &declaration.own_rules {
            mistakes
                .extend(suite_protocol::rules::named(rule).is_none().then(|| format!("{rule} is no rule")));
            let unknown = tests.iter().filter(|test| !known.contains(&test.as_str()));
            mistakes.extend(unknown.map(|test| format!("{test} is no test of this crate")));
        }
        mistakes
    }

    #[test]
    fn declarations_agree_with_their_crates() {
        let manifest = |directory| std::fs::read_to_string(format!("../../{directory}/Cargo.toml")).unwrap();
        for declaration in DECLARATIONS.iter() {
            let directory = declaration.directory;
            assert_eq!(mistakes(declaration, &manifest(directory)), [""; 0], "{directory}/lab.toml");
        }
        let wrong = "number = 5\nseeds = 1\nparts = [\"5a\", \"X2A\"]\nbuilds_on = [\"rft\"]";
        let wrong = Declaration::parse("new/store", wrong).unwrap();
        assert_eq!(mistakes(&wrong, &manifest("kvraft")).len(), 5);
        let wrong = "number = 2\nseeds = 1\nparts = []\nown_rules.comit-rule = ['backup_2B', 'basic_3A']";
        assert_eq!(
            mistakes(&Declaration::parse("raft", wrong).unwrap(), &manifest("raft")),
            ["comit-rule is no rule", "basic_3A is no test of this crate"]
        );
        let error =
            |more| Declaration::parse("a", &format!("seeds = 1\nparts = [\"X\"]\n{more}")).unwrap_err();
        assert!(error("").contains("in no course"));
        assert!(error("number = 2\nextends = \"raft\"").contains("both `extends` and `begun_by`"));
        assert!(error("[course.2026]\nnumber = 1\nmit = [\"1A\", \"1B\"]").contains("one name for each"));
    }
}
