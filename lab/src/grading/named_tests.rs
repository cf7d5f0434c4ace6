//! Checks that the tests which a policy names exist. This reads the suites' sources, and builds nothing.

use std::path::Path;

use labindex::Sources;

use super::policy::Policy;
use crate::course::labs::{Lab, Package};
use crate::course::staff_file;

impl Policy {
    /// Returns an error if the policy names a test that is neither in the tree at `root` nor hidden. Skips
    /// the labs that the tree lacks, because they may not be released yet.
    pub fn check_names(&self, root: &Path) -> Result<(), String> {
        let mut named = self.named_tests();
        named.retain(|name| Lab::of_test(name).is_none_or(|lab| lab.package().is_in(root)));
        // Without the hidden tests, any name may be one of them.
        if named.is_empty() || self.hidden.as_ref().is_some_and(|hidden| !hidden.is_dir()) {
            return Ok(());
        }
        let of_staff = staff_file::folder(root);
        let trees = [root].into_iter().chain(of_staff.as_deref()).chain(self.hidden.as_deref());
        let crates = trees.flat_map(|tree| Package::all().map(|package| tree.join(package.directory())));
        let crates: Vec<Sources> = crates.map(|directory| Sources::read(&directory)).collect();
        let tests = || crates.iter().flat_map(Sources::tests).filter(|test| Lab::of_test(test).is_some());
        // A course's own macro may define a test, as in `story!(long_2B, 100)`.
        let is_argument = |name: &str| {
            let forms = [format!("({name}"), format!(" {name}")];
            let is_name = labindex::lab_of(name).is_some() && !name.contains("::");
            is_name && crates.iter().any(|sources| forms.iter().any(|form| sources.mentions(form)))
        };
        named.retain(|name| !tests().any(|test| test == *name) && !is_argument(name));
        let unknown: Vec<String> = named.iter().map(|name| with_suggestion(name, tests())).collect();
        if unknown.is_empty() {
            Ok(())
        } else {
            Err(format!("there is no such test: {}", unknown.join(", ")))
        }
    }
}

/// An unknown name, followed by the most similar of `tests`.
pub(super) fn with_suggestion<'a>(name: &str, tests: impl Iterator<Item = &'a str>) -> String {
    let nearest = tests.max_by_key(|test| (1e6 * strsim::jaro_winkler(name, test)) as u64);
    nearest.map_or(name.to_owned(), |test| format!("{name} (perhaps {test})"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::files::write_whole;

    #[test]
    fn a_named_test_must_be_in_the_tree_or_hidden() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| write_whole(&place.path().join(name), text).unwrap();
        put("raft/tests/suite.rs", "fn basic_agree_2B() {}\n// fn old_2B() {}\nstory!(long_2B, 100);\n");
        put("hidden/raft/tests/suite.rs", "fn secret_2B() {}\n");
        let check = |name: &str| {
            put(
                "policy.toml",
                &format!("labs = ['2B']\nhidden = 'hidden'\nseeds.derived = 0\n[test.{name}]"),
            );
            Policy::read(&place.path().join("policy.toml")).unwrap().check_names(place.path())
        };
        for name in ["basic_agree_2B", "long_2B", "secret_2B", "not_released_3A"] {
            assert_eq!(check(name), Ok(()), "{name}");
        }
        for name in ["agree_2B", "old_2B", "basic_agree", "basic_agree_2A"] {
            assert!(check(name).unwrap_err().contains(&format!("no such test: {name} (perhaps ")), "{name}");
        }
    }
}
