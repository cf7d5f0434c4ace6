//! [`Names`]: all names of a course's labs and tests. Ours come first, then the staff's, then MIT's and the
//! numbers.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use test_index::{COURSE_FILE, CourseFile, Meaning, Resolver};

use super::labs::Lab;
use super::syllabus::Syllabus;
use super::test_names;

/// A name, and the labs that it stands for.
type Name = (String, Vec<Lab>);

/// Turns the words that users type into labs and tests, in any letter case.
#[derive(Clone, Debug)]
pub struct Names {
    syllabus: Syllabus,
    of_staff: Vec<Name>,
    resolver: Resolver,
}

/// The tests that a word selects.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Filter {
    Labs(Vec<Lab>),
    /// By their names without modules.
    Tests(Vec<&'static str>),
    /// One test, by its name with modules.
    Test(String),
    /// A part of their names, in lower case.
    Part(String),
}

impl Filter {
    /// The tests that have `word` in their names, or else the test that talent-plan calls so.
    fn of_part(root: &Path, word: &str) -> Filter {
        let part = Filter::Part(word.to_lowercase());
        let Some(lab) = Lab::of_test(&word.to_uppercase()) else { return part };
        let tests = test_names::tests(root, lab.package());
        if tests.iter().any(|test| part.selects(test)) {
            return part;
        }
        test_index::respelled(word, &tests).map_or(part, |test| Filter::Test(test.to_owned()))
    }

    /// Whether it selects the test with this full name.
    pub(crate) fn selects(&self, test: &str) -> bool {
        match self {
            Filter::Labs(labs) => labs.iter().any(|lab| lab.has(test)),
            Filter::Tests(tests) => tests.iter().any(|it| test.rsplit("::").next() == Some(it)),
            Filter::Test(name) => test == name,
            Filter::Part(part) => test.to_lowercase().contains(part),
        }
    }
}

impl Names {
    /// The names in a course whose staff have chosen none.
    pub fn of(syllabus: Syllabus) -> Names {
        Names::with(syllabus, Vec::new())
    }

    /// With the staff's names. Those such as `1A` and `1B` imply the number `1`. Returns an error for a name
    /// that a command line cannot have, or that has a meaning already.
    pub fn new(syllabus: Syllabus, of_staff: &[Name]) -> Result<Names, String> {
        let mut numbers: BTreeMap<String, Vec<Lab>> = BTreeMap::new();
        for (place, (name, labs)) in of_staff.iter().enumerate() {
            if let Some(why) = problem(syllabus, name, labs, &of_staff[..place]) {
                return Err(format!("the name `{name}` {why}"));
            }
            let number = name.strip_suffix(char::is_alphabetic).filter(|it| it.parse::<u32>().is_ok());
            // Our own name for a lab says nothing about the staff's numbers.
            let number = number.filter(|_| !labs[0].name().eq_ignore_ascii_case(name));
            if let Some(number) = number.filter(|number| of_staff.iter().all(|(it, _)| it != number)) {
                numbers.entry(number.to_owned()).or_default().extend(labs);
            }
        }
        Ok(Names::with(syllabus, of_staff.iter().cloned().chain(numbers).collect()))
    }

    /// The names in the tree at `root`. Returns an error if its course file is damaged.
    pub fn of_tree(root: &Path) -> io::Result<Names> {
        let syllabus = Syllabus::of_tree(root)?;
        let (usual, mut of_staff) = (usual(syllabus), Vec::new());
        for (name, labs) in CourseFile::read(root)?.into_iter().flat_map(|file| file.names) {
            let labs: Result<Vec<Lab>, String> = labs.split_whitespace().map(str::parse).collect();
            let wrong =
                |why| io::Error::other(format!("{}: {name}: {why}", root.join(COURSE_FILE).display()));
            let labs = labs.map_err(wrong)?;
            of_staff.extend(Some((name, labs)).filter(|it| !usual.contains(it)));
        }
        Ok(Names::with(syllabus, of_staff))
    }

    fn with(syllabus: Syllabus, of_staff: Vec<Name>) -> Names {
        let line =
            |(name, labs): &Name| (name.clone(), Vec::from_iter(labs.iter().map(|it| it.name())).join(" "));
        let resolver = Resolver {
            course: syllabus.to_string(),
            labs: syllabus.labs().map(String::from).collect(),
            names: of_staff.iter().chain(&usual(syllabus)).map(line).collect(),
        };
        Names { syllabus, of_staff, resolver }
    }

    pub fn syllabus(&self) -> Syllabus {
        self.syllabus
    }

    /// The file that tells a tree its course and these names. The default course needs one only for the
    /// staff's names.
    pub fn file(&self) -> Option<CourseFile> {
        let is_needed = self.syllabus != Syllabus::DEFAULT || !self.of_staff.is_empty();
        is_needed.then(|| CourseFile { name: self.syllabus.to_string(), names: self.resolver.names.clone() })
    }

    /// The labs of the course that a word names, released or not: at least one. A name for several labs
    /// leaves out the optional ones. The error says which labs there are.
    pub fn labs(&self, word: &str) -> Result<Vec<Lab>, String> {
        let mut labs: Vec<Lab> = match self.resolver.meaning(word) {
            Meaning::Labs(labs) => labs.into_iter().map(str::parse).collect::<Result<_, _>>()?,
            _ => Vec::new(),
        };
        if labs.iter().any(|lab| !lab.is_optional()) {
            labs.retain(|lab| !lab.is_optional());
        }
        if labs.is_empty() { Err(self.no_lab(word, self.syllabus.labs())) } else { Ok(labs) }
    }

    /// Our tests for the name of one of MIT's, such as `TestWc`. Empty for any other word.
    pub fn tests(&self, word: &str) -> Vec<&'static str> {
        if let Meaning::Tests(tests) = self.resolver.meaning(word) { tests } else { Vec::new() }
    }

    /// Like [`Names::labs`], but only the labs that the tree at `root` has.
    pub fn labs_in(&self, root: &Path, word: &str) -> Result<Vec<Lab>, String> {
        let there = || self.syllabus.labs_then_others().filter(|lab| lab.package().is_in(root));
        let of_course = self.labs(word).ok();
        let is_meant = |lab: &Lab| match &of_course {
            Some(labs) => labs.contains(lab),
            // The staff's tree has the labs of other courses too.
            None => lab.name().eq_ignore_ascii_case(word) || lab.package().number().to_string() == word,
        };
        let labs: Vec<Lab> = there().filter(is_meant).collect();
        match of_course {
            _ if !labs.is_empty() => Ok(labs),
            Some(labs) => Err(test_index::not_released(word, labs[0].name())),
            None => Err(self.no_lab(word, there())),
        }
    }

    /// The tests that a word selects in the tree at `root`. Returns an error if the tree lacks their lab.
    pub(crate) fn filter(&self, root: &Path, word: &str) -> Result<Filter, String> {
        match self.resolver.meaning(word) {
            Meaning::Part if word.parse::<Lab>().is_err() => Ok(Filter::of_part(root, word)),
            Meaning::Part | Meaning::Labs(_) => self.labs_in(root, word).map(Filter::Labs),
            Meaning::Tests(tests) => match Lab::of_test(tests[0]).filter(|lab| !lab.package().is_in(root)) {
                Some(lab) => Err(test_index::not_released(word, lab.name())),
                None => Ok(Filter::Tests(tests)),
            },
        }
    }

    /// Our name for a lab, with the staff's or MIT's beside it: `2A (pa3)`, `2A (MIT's 3A)`.
    pub fn label(&self, lab: Lab) -> String {
        let of_staff = self.of_staff.iter().filter(|(_, labs)| labs.contains(&lab));
        let means_it = |mit| self.resolver.meaning(mit) == Meaning::Labs(vec![lab.name()]);
        match of_staff.min_by_key(|(_, labs)| labs.len()) {
            Some((name, _)) if name != lab.name() => format!("{lab} ({name})"),
            None if self.syllabus.mit_name(lab).is_some_and(means_it) => self.syllabus.label(lab),
            _ => lab.to_string(),
        }
    }

    /// The labels of these labs, for a message.
    pub fn list(&self, labs: impl Iterator<Item = Lab>) -> String {
        Vec::from_iter(labs.map(|lab| self.label(lab))).join(", ")
    }

    fn no_lab(&self, word: &str, labs: impl Iterator<Item = Lab>) -> String {
        let labs = self.list(labs);
        match word.parse::<Lab>().ok().and_then(|lab| lab.package().courses().next()) {
            Some(other) => {
                format!("`{word}` is a lab of course {other}; course {} has {labs}", self.syllabus)
            }
            None => format!("`{word}` is not a lab; labs are {labs}"),
        }
    }
}

/// MIT's names for the labs of a course, and their numbers.
fn usual(syllabus: Syllabus) -> Vec<Name> {
    let mut names: BTreeMap<String, Vec<Lab>> = BTreeMap::new();
    for lab in syllabus.labs() {
        let number = syllabus.number(lab.package()).map(|number| number.to_string());
        let mit = syllabus.mit_name(lab).map(str::to_owned).filter(|mit| Some(mit) != number.as_ref());
        number.into_iter().chain(mit).for_each(|name| names.entry(name).or_default().push(lab));
    }
    names.into_iter().collect()
}

/// The reason why the staff cannot give this name to these labs.
fn problem(syllabus: Syllabus, name: &str, labs: &[Lab], earlier: &[Name]) -> Option<&'static str> {
    let is_word = name.starts_with(char::is_alphanumeric)
        && name.ends_with(char::is_alphanumeric)
        && name.chars().all(|c| c.is_alphanumeric() || "-._".contains(c));
    let problems = [
        (!is_word, "must be one word of letters and digits, with only `-`, `.` or `_` between them"),
        (name == "course", "is reserved"),
        (Lab::of_test(&name.to_uppercase()).is_some(), "ends like the name of a test"),
        (earlier.iter().any(|(it, _)| it.to_lowercase() == name.to_lowercase()), "is given twice"),
        (
            labs.is_empty() || labs.iter().any(|it| !syllabus.has(it.package())),
            "must stand for labs of the course",
        ),
        (
            syllabus.labs().any(|lab| lab.name().eq_ignore_ascii_case(name) && labs != [lab]),
            "belongs to another lab, whose tests end in it",
        ),
    ];
    problems.into_iter().find_map(|(holds, why)| holds.then_some(why))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(course: &str, of_staff: &[(&str, &str)]) -> Result<Names, String> {
        let labs = |labs: &str| labs.split_whitespace().map(|lab| lab.parse().unwrap()).collect();
        let of_staff = Vec::from_iter(of_staff.iter().map(|(name, it)| ((*name).to_owned(), labs(it))));
        Names::new(course.parse().unwrap(), &of_staff)
    }

    fn labs(names: &Names, word: &str) -> String {
        Vec::from_iter(names.labs(word).into_iter().flatten().map(Lab::name)).join(" ")
    }

    #[test]
    fn a_number_means_the_lab_of_the_course() {
        let words = ["0", "1", "2", "3", "3a", "4", "4B", "2e", "8"];
        let meant = |course| words.map(|word| labs(&names(course, &[]).unwrap(), word));
        assert_eq!(meant("2023"), ["L0", "", "2A 2B 2C 2D", "3A 3B", "3A", "4A 4B", "4B", "2E", ""]);
        assert_eq!(meant("2026"), ["L0", "MR1", "KV2", "2A 2B 2C 2D", "2A", "RSM4 KV4 4C", "KV4", "2E", ""]);
    }

    #[test]
    fn each_of_mits_tests_means_its_twin_in_its_own_course() {
        let present = names("2026", &[]).unwrap();
        for test in test_index::mit_tests("2026") {
            assert_eq!(present.tests(&format!("TEST{}", test.name)), [test.twin]);
        }
        assert_eq!(["wc", "TestRejoin"].map(|it| present.tests(it)), [["word_count_MR1"], ["rejoin_2B"]]);
        assert!(["tests", "test", "indexer", "rejoin"].iter().all(|it| present.tests(it).is_empty()));
        assert!(Names::of(Syllabus::DEFAULT).tests("TestBasic4A").is_empty());
    }

    /// The filters that `cargo test` makes of these words in the tree at `root`.
    fn translated(root: &Path, words: &[&str]) -> Vec<String> {
        test_index::translate(root, &Vec::from_iter(words.iter().map(|word| word.to_string()))).unwrap()
    }

    #[test]
    fn each_of_talent_plans_tests_means_its_twin_alone() {
        let (root, names) = (Path::new("../.."), Names::of(Syllabus::DEFAULT));
        let lines = include_str!("talent-plan.txt").lines().filter(|line| !line.starts_with('#'));
        let words = Vec::from_iter(lines.flat_map(str::split_whitespace));
        assert_eq!(words.len(), 2 * 44);
        for pair in words.chunks(2) {
            let (theirs, twin) = (pair[0], pair[1]);
            assert_eq!(names.filter(root, theirs), Ok(Filter::Test(twin.to_owned())));
            // `make test_NAME` passes the name without `test_`.
            assert_eq!(translated(root, &[theirs, &theirs["test_".len()..]]), [twin; 2]);
        }
    }

    #[test]
    fn another_spelling_never_replaces_a_match_and_never_guesses() {
        let place = tempfile::tempdir().unwrap();
        let (root, names) = (place.path(), Names::of(Syllabus::DEFAULT));
        let put = |name, text| crate::stand_in::put(root, name, text);
        put("Cargo.toml", "members = ['raft']");
        put("raft/lab.toml", "number = 2\nparts = ['2A', '2B']");
        put("raft/src/lib.rs", "#[test]\nfn test_agree_2b() {}");
        put("raft/tests/suite.rs", "");
        put("raft/tests/lab.rs", "fn agree_2B()\nfn fail_agree_2B()\nfn a_bc_2A()\nfn ab_c_2A()");
        assert_eq!(names.filter(root, "agree_2b"), Ok(Filter::Part("agree_2b".into())));
        // If a second translation changed anything, a suite would restart for ever.
        let matches = ["test_agree_2b", "agree_2B", "lab::fail_agree_2B"];
        assert_eq!(translated(root, &matches), matches);
        for word in
            ["test_abc_2a", "test_fail_agree_2a", "test_fail_2b", "TestFailAgree2B", "x::fail_agree_2b"]
        {
            assert_eq!(translated(root, &[word]), [word]);
            assert_eq!(names.filter(root, word), Ok(Filter::Part(word.to_lowercase())));
        }
    }

    #[test]
    fn the_staffs_names_reach_a_tree_and_win_over_mits() {
        let place = tempfile::tempdir().unwrap();
        let written = names("2026", &[("1A", "2A"), ("1b", "2B 2C"), ("Übung", "KV2")]).unwrap();
        std::fs::write(place.path().join(COURSE_FILE), written.file().unwrap().to_string()).unwrap();
        let read = Names::of_tree(place.path()).unwrap();
        assert_eq!(["1", "1B", "übung", "3d"].map(|it| labs(&read, it)), ["2A 2B 2C", "2B 2C", "KV2", "2D"]);
        let labels = read.list(read.syllabus.graded().take(6));
        assert_eq!(labels, "MR1, KV2 (Übung), 2A (1A), 2B (1b), 2C (1b), 2D (MIT's 3D)");
    }

    #[test]
    fn unusable_names_are_refused() {
        for (name, labs, why) in [
            ("lab 1", "2A", "one word"),
            ("-a", "2A", "one word"),
            ("course", "2A", "reserved"),
            ("rejoin_2b", "2A", "name of a test"),
            ("PA1", "2B", "twice"),
            ("x", "MR1", "labs of the course"),
            ("3a", "2A", "another lab"),
        ] {
            let error = names("2023", &[("pa1", "2A"), (name, labs)]).unwrap_err();
            assert!(error.contains(why), "{error}");
        }
    }
}
