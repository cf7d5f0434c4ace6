//! Finds the student's tree, and selects its tests by the filters of a command line.

use std::env;
use std::io;
use std::path::{Path, PathBuf};

use crate::course::labs::{Lab, Package};
use crate::course::names::{Filter, Names};
use crate::course::syllabus::Syllabus;
use crate::course::test_names;
use crate::engine::builder::build_shown;
use crate::engine::suite::Suite;

/// The tree of the labs that contains the current directory.
#[derive(Debug)]
pub struct Workspace {
    root: PathBuf,
}

/// The selected tests and their suites.
#[derive(Debug)]
pub struct Selection {
    pub suites: Vec<Suite>,
    /// Ordered by lab, and within a lab as in the suite.
    pub tests: Vec<Test>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Test {
    /// The full name, with its modules.
    pub name: String,
    pub lab: Lab,
    /// The index of its suite in the selection.
    pub suite: usize,
}

/// The minimum similarity for a suggested name, from 0 to 1.
const ALIKE: f64 = 0.8;

/// Whether a directory has the suite of any lab.
pub fn has_lab(root: &Path) -> bool {
    Package::all().any(|package| package.is_in(root))
}

/// The tree of the labs that contains a directory.
pub fn tree_around(directory: &Path) -> Option<PathBuf> {
    let is_tree = |root: &&Path| has_lab(root) && root.join("Cargo.toml").is_file();
    directory.ancestors().find(is_tree).map(Path::to_owned)
}

impl Workspace {
    pub fn find() -> io::Result<Workspace> {
        let root = tree_around(&env::current_dir()?).ok_or_else(|| {
            io::Error::other(
                "this directory is not in a project of the labs: change into yours, or make one: cargo lab new my-raft",
            )
        })?;
        Ok(Workspace { root })
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The course of the tree. Returns an error if this program does not know it.
    pub fn syllabus(&self) -> io::Result<Syllabus> {
        Syllabus::of_tree(&self.root)
    }

    /// The names of the tree's labs and tests.
    pub fn names(&self) -> io::Result<Names> {
        Names::of_tree(&self.root)
    }

    /// The labs of this tree that have this name: at least one.
    pub fn labs(&self, name: &str) -> io::Result<Vec<Lab>> {
        self.names()?.labs_in(&self.root, name).map_err(io::Error::other)
    }

    /// Each word with the tests that it selects.
    fn filters<'a>(&self, words: &'a [String]) -> io::Result<Vec<(&'a str, Filter)>> {
        let names = self.names()?;
        let filter = |word| names.filter(&self.root, word).map(|it| (word, it)).map_err(io::Error::other);
        words.iter().map(String::as_str).map(filter).collect()
    }

    /// Builds the necessary suites and selects the tests that match any of `filters`. Any of the [`Names`]
    /// selects its tests. Any other text selects the tests whose names contain it, in any letter case.
    /// Without filters, selects all tests except those of optional labs. Cargo prints its progress. If a filter
    /// matches nothing, returns an error that names it, before building anything.
    pub fn select(&self, filters: &[String]) -> io::Result<Selection> {
        let mut selection = Selection { suites: Vec::new(), tests: Vec::new() };
        let filters = &self.filters(filters)?;
        let packages = self.packages(filters)?;
        self.left_out(filters, &packages).iter().for_each(|note| eprintln!("note: {note}"));
        for package in packages {
            let binary = build_shown(&self.root, package).map_err(io::Error::other)?;
            test_names::unbuilt(&self.root, package)
                .iter()
                .for_each(|message| eprintln!("warning: {message}"));
            let suite = Suite::open(binary, package, &self.root)?;
            let place = selection.suites.len();
            for lab in Lab::all() {
                let of_lab = suite.of(lab).into_iter();
                selection.tests.extend(of_lab.map(|name| Test { name: name.to_owned(), lab, suite: place }));
            }
            selection.suites.push(suite);
        }
        // The sources may contain a test that is not compiled.
        if let Some((word, _)) =
            filters.iter().find(|(_, filter)| !selection.tests.iter().any(|it| filter.selects(&it.name)))
        {
            let names: Vec<_> = selection.tests.iter().map(|test| test.name.clone()).collect();
            return Err(self.no_match(word, &names)?);
        }
        selection
            .tests
            .retain(|test| filters.is_empty() || filters.iter().any(|(_, it)| it.selects(&test.name)));
        Ok(selection)
    }

    /// The packages whose suites have tests that match the filters. If a part of a name occurs in several
    /// packages, only the first counts, so that a student need not wait for the build of a later lab.
    fn packages(&self, filters: &[(&str, Filter)]) -> io::Result<Vec<Package>> {
        let syllabus = self.syllabus()?;
        let mut there: Vec<Package> = syllabus.labs_then_others().map(Lab::package).collect();
        there.retain(|package| package.is_in(&self.root));
        there.dedup();
        there.sort_by_key(|package| !package.is_graded());
        if filters.is_empty() {
            there.retain(|package| !package.is_optional());
            return Ok(there);
        }
        let mut packages = Vec::new();
        let tests = |package: &Package| test_names::tests(&self.root, *package);
        for (word, filter) in filters {
            // Reading the sources of all labs would delay each `cargo lab run 2B`.
            let may_have = |package: &&Package| match filter {
                Filter::Labs(labs) => labs.iter().any(|lab| lab.package() == **package),
                _ => true,
            };
            let having = there
                .iter()
                .filter(may_have)
                .filter(|package| tests(package).iter().any(|name| filter.selects(name)));
            let having = Vec::from_iter(
                having.take(if matches!(filter, Filter::Part(_)) { 1 } else { usize::MAX }).copied(),
            );
            if having.is_empty() {
                let known = Vec::from_iter(there.iter().flat_map(tests));
                return Err(self.no_match(word, &known)?);
            }
            packages.extend(having);
        }
        there.retain(|package| packages.contains(package));
        Ok(there)
    }

    /// The error for a filter that matches none of `tests`.
    fn no_match(&self, filter: &str, tests: &[String]) -> io::Result<io::Error> {
        let names = self.names()?;
        let why = test_names::why_not_run(&self.root, filter)
            .unwrap_or_else(|| no_such_test(filter, tests, &names));
        Ok(io::Error::other(why))
    }

    /// A note for each filter that also matches tests outside of the `packages` that are built.
    fn left_out(&self, filters: &[(&str, Filter)], packages: &[Package]) -> Vec<String> {
        let note = |(word, filter): &(&str, Filter)| {
            let others =
                Package::all().filter(|package| !packages.contains(package) && !package.is_optional());
            let names = others.flat_map(|package| test_names::tests(&self.root, package));
            let names: Vec<_> = names.filter(|name| filter.selects(name)).collect();
            let (count, example) = (names.len(), short_name(names.first()?));
            Some(format!(
                "{word:?} also matches {count} of another crate's tests, which do not run; name one in \
                 full, as {example}"
            ))
        };
        filters.iter().filter(|(_, filter)| matches!(filter, Filter::Part(_))).filter_map(note).collect()
    }

    /// The labs among `labs` whose suites are in this tree.
    pub fn having(&self, labs: &[Lab]) -> Vec<Lab> {
        let has = |lab: &Lab| test_names::tests(&self.root, lab.package()).iter().any(|name| lab.has(name));
        labs.iter().copied().filter(has).collect()
    }

    /// The [`unique_name`] of the only test that matches a text. Builds nothing.
    pub fn test(&self, text: &str) -> io::Result<String> {
        let words = [text.to_owned()];
        let filters = self.filters(&words)?;
        let packages = self.packages(&filters)?;
        let names: Vec<_> =
            packages.into_iter().flat_map(|package| test_names::tests(&self.root, package)).collect();
        let meant: Vec<&str> =
            names.iter().map(String::as_str).filter(|name| filters[0].1.selects(name)).collect();
        one(text, &meant).map(|place| unique_name(meant[place], names.iter().map(String::as_str)).to_owned())
    }
}

/// The index of the test with this name, with or without its modules, or of the only test in `tests`. A student's own
/// test that has the name of a course's test counts only under its full name.
fn one(name: &str, tests: &[&str]) -> io::Result<usize> {
    let is_it = |test: &&str| [test, short_name(test)].iter().any(|it| it.eq_ignore_ascii_case(name));
    let is_copy = |test: &str| {
        test_names::is_own(test) && tests.iter().any(|other| is_named_by_course(other, short_name(test)))
    };
    let counts = |test: &str| !is_copy(test) || test.eq_ignore_ascii_case(name);
    let places: Vec<usize> = (0..tests.len()).filter(|place| counts(tests[*place])).collect();
    let exact: Vec<usize> = places.iter().copied().filter(|place| is_it(&tests[*place])).collect();
    let names: Vec<&str> = match exact[..] {
        [place] => return Ok(place),
        [] if places.len() == 1 => return Ok(places[0]),
        [] => tests.iter().map(|test| unique_name(test, tests.iter().copied())).collect(),
        _ => exact.iter().map(|place| tests[*place]).collect(),
    };
    Err(io::Error::other(format!("{name:?} matches several tests: {}", names.join(", "))))
}

pub fn short_name(test: &str) -> &str {
    test.rsplit("::").next().unwrap_or(test)
}

/// Whether a step or a grade means `test`, a full name, when it says `name`. They never mean a student's own test.
pub fn is_named_by_course(test: &str, name: &str) -> bool {
    short_name(test) == name && !test_names::is_own(test)
}

/// The name of a test in a command: its short name, or its full name if another of `all` has the same short name.
/// `test` and `all` are full names.
pub fn unique_name<'a>(test: &'a str, all: impl IntoIterator<Item = &'a str>) -> &'a str {
    let is_shared = all.into_iter().any(|other| other != test && short_name(other) == short_name(test));
    if is_shared { test } else { short_name(test) }
}

/// Whether two names are equal, or one is the other without leading modules.
pub fn may_be_same_test(one: &str, other: &str) -> bool {
    let modules = one.strip_suffix(other).or_else(|| other.strip_suffix(one));
    modules.is_some_and(|it| it.is_empty() || it.ends_with("::"))
}

impl Selection {
    /// The test with this name, with or without its modules.
    pub fn one(&self, name: &str) -> io::Result<&Test> {
        let names: Vec<&str> = self.tests.iter().map(|test| &*test.name).collect();
        one(name, &names).map(|place| &self.tests[place])
    }

    /// Selects one test of a suite by its full name.
    pub fn of_one(suite: &Suite, test: &str) -> io::Result<Selection> {
        let lab = Lab::of_test(test)
            .ok_or_else(|| io::Error::other(format!("{test} does not end in the name of a lab")))?;
        Ok(Selection {
            suites: vec![suite.clone()],
            tests: vec![Test { name: test.to_owned(), lab, suite: 0 }],
        })
    }

    /// The [`unique_name`] of a test among all tests of its suite, selected or not.
    pub fn name_of<'a>(&'a self, test: &'a Test) -> &'a str {
        unique_name(&test.name, self.suites.iter().flat_map(|suite| suite.of(test.lab)))
    }

    pub fn suite(&self, test: &Test) -> &Suite {
        &self.suites[test.suite]
    }
}

impl Test {
    pub fn short_name(&self) -> &str {
        short_name(&self.name)
    }
}

/// The error message for a filter that matches none of `tests`.
fn no_such_test(filter: &str, tests: &[String], names: &Names) -> String {
    if let Ok(labs) = names.labs(filter) {
        return format!("this project has no tests of lab {}", labs[0]);
    }
    let has_tests = |lab: &Lab| tests.iter().any(|test| lab.has(test));
    if let Some(lab) = names.syllabus().labs().find(|lab| lab.has(&filter.to_uppercase()) && !has_tests(lab))
    {
        return test_index::not_released(filter, lab.name());
    }
    let said = format!("no test has {filter:?} in its name");
    let bare = filter.strip_prefix("test_").unwrap_or(filter);
    let likeness = |test: &String| strsim::jaro_winkler(bare, short_name(test));
    let of_mit = test_index::mit_tests(names.syllabus().name());
    let of_mit = of_mit.filter(|mit| tests.iter().any(|test| short_name(test) == mit.twin));
    let of_mit = Vec::from_iter(of_mit.map(|mit| format!("Test{}", mit.name)));
    let nearest = tests.iter().chain(&of_mit).max_by(|one, other| likeness(one).total_cmp(&likeness(other)));
    if let Some(test) = nearest.filter(|test| likeness(test) > ALIKE) {
        return format!("{said}; did you mean {}?", short_name(test));
    }
    format!(
        "{said}. A filter is a lab ({}) or a part of a test's name, which the lab's guide in docs lists",
        names.list(names.syllabus().labs().filter(has_tests))
    )
}

impl Selection {
    /// Tests with these full names, and without a suite.
    pub fn invented(names: &[&str]) -> Selection {
        let test =
            |name: &&str| Test { name: (*name).to_owned(), lab: Lab::of_test(name).unwrap(), suite: 0 };
        Selection { suites: Vec::new(), tests: names.iter().map(test).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TESTS: [&str; 3] = ["lab_2b::basic_agree_2B", "lab_2b::agree_2B", "lab_2c::figure8_2C"];

    #[test]
    fn a_filter_without_matches_gets_a_hint() {
        let names = TESTS.map(str::to_owned);
        for (filter, hint) in [
            ("3a", "this project has no tests of lab 3A"),
            ("basic_agre_2B", "no test has \"basic_agre_2B\" in its name; did you mean basic_agree_2B?"),
            ("test_figure_8", "did you mean figure8_2C?"),
            ("test_basic_3a", "`test_basic_3a` is not released yet"),
            ("zzz", "A filter is a lab (2B, 2C) or a part of a test's name"),
        ] {
            let said = no_such_test(filter, &names, &Names::of(Syllabus::DEFAULT));
            assert!(said.contains(hint), "{said}");
        }
    }

    /// `2b` once meant the module `lab_2b`, which contains only a fifth of the lab's tests.
    #[test]
    fn a_filter_with_a_lab_selects_all_its_tests_in_any_letter_case() {
        let means =
            |word, test| Names::of(Syllabus::DEFAULT).filter(Path::new("../.."), word).unwrap().selects(test);
        for filter in ["2b", "2B", "_2b", "AGREE", "agree_2b"] {
            assert!(means(filter, "scenarios::late_agree_2B"), "{filter}");
        }
        assert!(means("lab_2b", "lab_2b::agree_2B") && !means("lab_2b", "scenarios::late_agree_2B"));
        assert!(!means("2b", "scenarios::old_2C") && means("0", "lab_0::one_L0") && !means("0", "a::x0_2A"));
    }

    #[test]
    fn one_test_is_selected_by_its_name_or_by_a_unique_part() {
        assert_eq!([one("agree_2b", &TESTS).unwrap(), one("lab_2b::agree_2B", &TESTS).unwrap()], [1, 1]);
        assert_eq!(one("figure8", &TESTS[2..]).unwrap(), 0);
        let twice = one("a_2A", &["x::a_2A", "y::a_2A"]).unwrap_err().to_string();
        assert!(twice.ends_with("several tests: x::a_2A, y::a_2A"), "{twice}");
        let error = one("agree", &TESTS[..2]).unwrap_err().to_string();
        assert_eq!(error, "\"agree\" matches several tests: basic_agree_2B, agree_2B");
    }

    #[test]
    fn a_copy_of_a_courses_test_is_selected_only_by_its_full_name() {
        let tests = ["own_tests::agree_2B", "lab_2b::agree_2B"];
        let places = ["agree_2B", "agree", "own_tests::agree_2B"].map(|name| one(name, &tests).unwrap());
        assert_eq!(places, [1, 1, 0]);
        assert_eq!(one("agree_2B", &tests[..1]).unwrap(), 0);
    }

    #[test]
    fn only_suites_with_a_selected_test_are_built() {
        let place = tempfile::tempdir().unwrap();
        let put = |package, tests| crate::stand_in::put(&place.path().join(package), "tests/suite.rs", tests);
        put("raft", "fn basic_agree_2B() {}\nfn figure8_2C() {}\n");
        put("kvraft", "fn basic_3A() {}\nfn one_client_3A() {}\n");
        put("ping", "fn first_L0() {}\n");
        put("membership", "fn basic_change_2E() {}\n");
        let workspace = Workspace { root: place.path().to_owned() };
        let packages = |filters: &[&str]| {
            let filters: Vec<_> = filters.iter().map(|it| (*it).to_owned()).collect();
            workspace
                .filters(&filters)
                .and_then(|it| workspace.packages(&it))
                .map_err(|error| error.to_string())
        };
        let [raft, kvraft, ping] = [
            Package::named("raft").unwrap(),
            Package::named("kvraft").unwrap(),
            Package::named("ping").unwrap(),
        ];
        assert_eq!(packages(&["2b", "figure8_2C"]), Ok(vec![raft]));
        assert_eq!(packages(&["one_client"]), Ok(vec![kvraft]));
        assert_eq!(packages(&["2B", "3a"]), Ok(vec![raft, kvraft]));
        assert_eq!(packages(&["basic"]), Ok(vec![raft]), "the first that has such tests");
        let notes =
            workspace.left_out(&workspace.filters(&["basic".into(), "figure8".into()]).unwrap(), &[raft]);
        assert!(notes.len() == 1 && notes[0].ends_with("as basic_3A"), "{notes:?}");
        assert_eq!(packages(&["l0"]), Ok(vec![ping]));
        assert_eq!(packages(&[]), Ok(vec![raft, kvraft, ping]));
        assert!(packages(&["8"]).unwrap_err().starts_with("`8` is not a lab"));
        assert_eq!(packages(&["2"]), Ok(vec![raft]));
        assert_eq!(packages(&["2e", "change"]), Ok(vec![Package::named("membership").unwrap()]));
        assert!(packages(&["2B", "bogus"]).unwrap_err().contains("no test has \"bogus\" in its name"));
        assert_eq!(workspace.test("ONE_CLIENT").unwrap(), "one_client_3A");
        assert!(workspace.test("_3A").unwrap_err().to_string().ends_with("basic_3A, one_client_3A"));
    }
}
