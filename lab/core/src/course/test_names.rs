//! Finds the names of the labs' tests in the sources of the suites, so that no build is necessary.

use std::path::Path;

use test_index::Sources;

use crate::course::labs::{Lab, Package};

/// The tests of a package in the tree at `root`, with their modules.
pub fn tests(root: &Path, package: Package) -> Vec<String> {
    let sources = Sources::read(&root.join(package.directory()));
    sources.of_suite().filter(|test| Lab::of_test(test).is_some()).collect()
}

/// Whether a test, by its full name, is one of the student's own.
pub fn is_own(test: &str) -> bool {
    test.split_once("::").is_some_and(|(module, _)| module == test_index::OWN_TESTS)
}

/// Whether a test, by its full or its short name, only warns.
pub fn is_advice(test: &str) -> bool {
    test.rsplit("::").next().is_some_and(|name| name.starts_with("advice_"))
}

/// A message for each file of a package whose tests are not built.
pub fn unbuilt(root: &Path, package: Package) -> Vec<String> {
    let sources = Sources::read(&root.join(package.directory()));
    sources.unbuilt().iter().map(|file| file.message(package.directory())).collect()
}

/// The reason why the commands cannot run a test that the student has written, if `filter` matches such a test.
pub(crate) fn why_not_run(root: &Path, filter: &str) -> Option<String> {
    Package::all().find_map(|package| {
        let sources = Sources::read(&root.join(package.directory()));
        if let Some(file) = sources.unbuilt().iter().find(|file| file.has_test(filter)) {
            return Some(file.message(package.directory()));
        }
        let test = sources
            .of_suite()
            .find(|test| is_own(test) && test.contains(filter) && Lab::of_test(test).is_none())?;
        let lab = Lab::all().find(|lab| lab.package() == package)?;
        Some(format!("{test} belongs to no lab: end its name in one, as in {test}_{lab}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_and_scenarios_are_tests_but_mentions_are_not() {
        let place = tempfile::tempdir().unwrap();
        let put = |name, text| crate::stand_in::put(&place.path().join("raft/tests"), name, text);
        put("suite.rs", "mod lab_2b;\r\n#[test]\r\nfn top_2A() {}\r\n");
        put(
            "lab_2b.rs",
            "// fn old_2B()\n#[test]\nfn agree_2B() {\n    let x = \"rejoin_2B\";\n}\nfn help() {}\n",
        );
        put("more/mod.rs", "scenarios! {\n    one_vote_2A\n}\n");
        put("more/deep.rs", "    fn inner_2C() {}\n");
        put("more/old.txt", "text_2A\n");
        put("scenarios/late_2B.txt", "servers 3\n");
        let names =
            ["lab_2b::agree_2B", "more::deep::inner_2C", "more::one_vote_2A", "scenarios::late_2B", "top_2A"];
        assert_eq!(super::tests(place.path(), Package::named("raft").unwrap()), names);
        assert!(super::tests(place.path(), Package::named("kvraft").unwrap()).is_empty());
    }

    /// Commands find tests by these names, so a test that is missing here could not be run.
    #[test]
    fn every_lab_has_tests_in_its_sources() {
        for lab in Lab::all() {
            // Cargo runs tests in the directory of their package.
            let names = super::tests(Path::new("../.."), lab.package());
            assert!(names.iter().any(|name| lab.has(name)), "{lab}");
        }
    }
}
